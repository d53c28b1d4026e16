/**
 * Writes a server's trace, which `npm run check:traces` replays through the charts: chart steps,
 * relevant packets, and what was logged, applied and persisted. It is off by default; writers hold
 * a `Tracer | null`.
 *
 * A line is a JSON array that begins with its number; see trace.schema.ts. Frequent lines are
 * formatted by hand, and payloads are never written: a packet is represented by its type and zxid.
 */
import type { EventObject } from "xstate";
import type { Vote, Zxid } from "../../../spec/vocabulary.ts";
import type { TraceHeader } from "./trace.schema.ts";

export const TRACE_FORMAT = 1;

/**
 * Traces the packets of one quorum link: "leader", or "learner.SOCKET" on the leader's side. An
 * observer's link to a follower is "master.ID".
 */
export interface LinkTrace {
  received(packet: string, zxid: number): void;
  sent(packet: string, zxid: number): void;
}

/**
 * Caches formatted zxids: each is written several times within a short while, and formatting
 * numbers of more than 31 bits is slow.
 */
class ZxidTexts {
  readonly #zxids = new Float64Array(TEXTS);
  readonly #texts: string[] = new Array<string>(TEXTS).fill("0");

  of(zxid: number): string {
    const at = zxid & (TEXTS - 1);
    if (this.#zxids[at] !== zxid) {
      this.#zxids[at] = zxid;
      this.#texts[at] = String(zxid);
    }
    return this.#texts[at] as string;
  }
}

const TEXTS = 1024;

export class Tracer {
  #write: (line: string) => void;
  readonly #texts = new ZxidTexts();
  #count = 0;

  /** `write` receives complete lines with line ends, in order. */
  constructor(write: (line: string) => void) {
    this.#write = write;
  }

  /**
   * Writes the first line after the start of a server.
   * @internal The type of the header needs effect, which the package's declarations do not import.
   */
  started(header: TraceHeader): void {
    this.#write(`[${++this.#count},"server",${JSON.stringify(header)}]\n`);
  }

  step(chart: string, from: string, event: EventObject, to: string, atMs: number): void {
    const said = JSON.stringify(event);
    this.#write(
      `[${++this.#count},"step","${chart}","${from}",${said},"${to}",${atMs.toFixed(1)}]\n`,
    );
  }

  /** An event that its chart does not handle. */
  unexpected(chart: string, state: string, event: string): void {
    this.#write(`[${++this.#count},"unexpected","${chart}","${state}","${event}"]\n`);
  }

  link(name: string): LinkTrace {
    return {
      received: (packet, zxid) =>
        this.#write(`[${++this.#count},"in","${name}","${packet}",${this.#texts.of(zxid)}]\n`),
      sent: (packet, zxid) =>
        this.#write(`[${++this.#count},"out","${name}","${packet}",${this.#texts.of(zxid)}]\n`),
    };
  }

  /** A txn was passed to the log; LOG_APPENDED reports when it is durable. */
  logged(zxid: Zxid): void {
    this.#write(`[${++this.#count},"log",${this.#texts.of(zxid)}]\n`);
  }

  /** A committed txn was applied to the tree. */
  applied(zxid: Zxid): void {
    this.#write(`[${++this.#count},"apply",${this.#texts.of(zxid)}]\n`);
  }

  /** A fact that the disk has confirmed, with its numbers. */
  persisted(fact: string, ...details: readonly (number | string)[]): void {
    let line = `[${++this.#count},"disk","${fact}"`;
    for (const detail of details) line += `,${typeof detail === "number" ? detail : `"${detail}"`}`;
    this.#write(`${line}]\n`);
  }

  /**
   * A disk operation was requested: its id, `disk.write` or `disk.rename`, the file (its new name),
   * and whether it is synced.
   */
  diskRequested(id: number, operation: string, file: string, sync: boolean): void {
    this.#write(`[${++this.#count},"ask",${id},"${operation}","${file}",${sync}]\n`);
  }

  /** The disk has answered an operation. */
  diskAnswered(id: number): void {
    this.#write(`[${++this.#count},"done",${id}]\n`);
  }

  /** A notification of the election. */
  voted(to: number, state: string, { leader, zxid, electionEpoch, peerEpoch }: Vote): void {
    this.#write(
      `[${++this.#count},"vote",${to},"${state}",${leader},${zxid},${electionEpoch},${peerEpoch}]\n`,
    );
  }

  /** The server shuts down in order; the rest of the trace is not checked. */
  ended(): void {
    this.#write(`[${++this.#count},"end"]\n`);
    this.#write = () => {};
  }
}
