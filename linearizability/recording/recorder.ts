/**
 * Collects the history of a run: one line for each operation, answer, watch event, fault and change
 * of a server (../history/format.ts). Lines are in the order in which their events were observed.
 * An answer whose result is not available yet reserves its position, and fills it later.
 */
import type { Time } from "../../harness/processes/testbed.ts";
import {
  type Fault,
  HISTORY_FORMAT,
  HISTORY_VERSION,
  type Line,
  type Phase,
  type ServerLine,
} from "../history/format.ts";
import { Tally } from "./tally.ts";

/** A position in the history that is filled later in the same turn of the event loop. */
interface Slot {
  line: Line | null;
}

/** Numbers of the lines written so far. `info` counts operations with an unknown outcome. */
export interface Counts {
  invoked: number;
  ok: number;
  fail: number;
  info: number;
  events: number;
  expired: number;
  faults: number;
}

export class Recorder {
  readonly tally = new Tally();
  readonly counts: Counts = {
    invoked: 0,
    ok: 0,
    fail: 0,
    info: 0,
    events: 0,
    expired: 0,
    faults: 0,
  };

  /** Receives each line as soon as it is known. */
  observed: (line: Line) => void = () => {};

  readonly #time: Time;
  readonly #startedMs: number;
  #slots: Slot[] = [];
  #lines = 0;
  #nextId = 1;
  #nextProc = 1;
  #nextFault = 1;

  constructor(time: Time) {
    this.#time = time;
    this.#startedMs = time.nowMs();
    this.write({
      kind: "header",
      format: HISTORY_FORMAT,
      version: HISTORY_VERSION,
      startedAt: time.wallMs(),
    });
  }

  /** Time in µs since the start; all lines use this clock. */
  now(): number {
    return Math.floor((this.#time.nowMs() - this.#startedMs) * 1000);
  }

  /** The id of a new operation. */
  nextId(): number {
    return this.#nextId++;
  }

  /** The number of a new client, which Jepsen calls a process. */
  nextProc(): number {
    return this.#nextProc++;
  }

  /** The id of a new fault, such as `kill-leader#3`. */
  nextFault(nemesis: string): string {
    return `${nemesis}#${this.#nextFault++}`;
  }

  write(line: Line): void {
    this.#slots.push({ line: this.#counted(line) });
  }

  /** Reserves the next position. Returns a function that fills it. */
  reserve(): (line: Line) => void {
    const slot: Slot = { line: null };
    this.#slots.push(slot);
    return (line) => {
      slot.line = this.#counted(line);
    };
  }

  fault(fault: Omit<Fault, "kind" | "t">): void {
    this.write({ kind: "fault", t: this.now(), ...fault });
  }

  server(line: Omit<ServerLine, "kind" | "t">): void {
    this.write({ kind: "server", t: this.now(), ...line });
  }

  phase(phase: Phase["phase"]): void {
    this.write({ kind: "phase", t: this.now(), phase });
  }

  /** Writes the last line; nothing may follow. */
  end(t = this.now()): void {
    this.write({ kind: "end", t, lines: this.#lines + 1 });
  }

  /** Removes and returns the lines before the first position that is still reserved. */
  take(): Line[] {
    const firstReserved = this.#slots.findIndex(({ line }) => line === null);
    const count = firstReserved < 0 ? this.#slots.length : firstReserved;
    return this.#slots.splice(0, count).map(({ line }) => line!);
  }

  #counted(line: Line): Line {
    switch (line.kind) {
      case "invoke":
        this.counts.invoked++;
        break;
      case "ok":
      case "fail":
      case "info":
        this.counts[line.kind]++;
        break;
      case "event":
        this.counts.events++;
        break;
      case "fault":
        if (line.action === "inject" || line.action === "point") this.counts.faults++;
        break;
      case "conn":
        if (line.state === "expired") this.counts.expired++;
    }

    this.#lines++;
    this.tally.line(line);
    this.observed(line);
    return line;
  }
}
