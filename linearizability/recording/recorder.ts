/**
 * Collects the history of a run: one line for each operation, answer, watch event, fault and change
 * of a server (../history/format.ts). Lines are in the order in which their events were observed.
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

  readonly #time: Time;
  readonly #startedMs: number;
  #untaken: Line[] = [];
  #lines = 0;
  #nextId = 1;
  #nextProc = 1;
  #nextFault = 1;

  /** @param isShared whether the clients work among znodes that others have made, and may change */
  constructor(time: Time, { isShared = false } = {}) {
    this.#time = time;
    this.#startedMs = time.nowMs();
    this.write({
      kind: "header",
      format: HISTORY_FORMAT,
      version: HISTORY_VERSION,
      startedAt: time.wallMs(),
      beginsEmpty: !isShared,
      hasOtherWriters: isShared,
      complete: true,
    });
  }

  /** Time in µs since the start; all lines use this clock. */
  now(): number {
    return Math.floor((this.#time.nowMs() - this.#startedMs) * 1000);
  }

  /** Takes consecutive ids for this number of new operations, and returns the first. */
  nextIds(count: number): number {
    this.#nextId += count;
    return this.#nextId - count;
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
    this.#untaken.push(this.#counted(line));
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

  /** Removes and returns the lines that were written since the last call. */
  take(): Line[] {
    const lines = this.#untaken;
    this.#untaken = [];
    return lines;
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
    return line;
  }
}
