/**
 * Writes a server's trace: the steps of its statecharts ("charts"), the relevant packets, and which
 * txns it logged, applied and made durable. `zoetrope explain` finds outages in a trace. Tracing is
 * off by default, so the code that writes to a trace holds a `Tracer | null`.
 *
 * A line is a JSON array that begins with its number; see trace.schema.ts. Frequent lines are
 * formatted by hand, and payloads are never written: a packet is represented by its type and zxid.
 */
import type { EventObject } from "xstate";
import type { Vote, Zxid } from "../../../spec/vocabulary.ts";
import type { TraceHeader } from "./trace.schema.ts";

/** The version of the format, which each trace names in its first line. */
export const TRACE_FORMAT = 1;

/**
 * Traces the packets of one connection between a leader and a learner (a follower or observer).
 */
export interface LinkTrace {
  received(packet: string, zxid: number): void;
  sent(packet: string, zxid: number): void;
}

/** The number of entries in `ZxidTexts`. It is a power of two, so that a mask gives the index. */
const CACHE_SIZE = 1024;

/**
 * Caches formatted zxids: each is written several times within a short while, and formatting
 * numbers of more than 31 bits is slow.
 */
class ZxidTexts {
  readonly #zxids = new Float64Array(CACHE_SIZE);
  readonly #texts: string[] = new Array<string>(CACHE_SIZE).fill("0");

  of(zxid: number): string {
    const at = zxid & (CACHE_SIZE - 1);
    if (this.#zxids[at] !== zxid) {
      this.#zxids[at] = zxid;
      this.#texts[at] = String(zxid);
    }
    return this.#texts[at] as string;
  }
}

/** Each method writes one kind of line. */
export class Tracer {
  #write: (line: string) => void;
  readonly #texts = new ZxidTexts();
  /** The number of the last line. */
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

  /** A chart has processed an event. `from` and `to` are dotted paths of states. */
  step(chart: string, from: string, event: EventObject, to: string, atMs: number): void {
    const eventJson = JSON.stringify(event);
    this.#write(
      `[${++this.#count},"step","${chart}","${from}",${eventJson},"${to}",${atMs.toFixed(1)}]\n`,
    );
  }

  /** An event that its chart does not handle. */
  unexpected(chart: string, state: string, event: string): void {
    this.#write(`[${++this.#count},"unexpected","${chart}","${state}","${event}"]\n`);
  }

  /** A session has got this event in this state, as the first one since its leader began. */
  firstOfSessions(state: string, event: string): void {
    this.#write(`[${++this.#count},"first","session","${state}","${event}"]\n`);
  }

  /**
   * Starts to trace a connection. Its name is "leader" on a learner, "learner.SOCKET" on the
   * leader, and "master.ID" on an observer that learns from a follower.
   */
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

  /** The disk has confirmed something, such as LOG_APPENDED; the details are its zxid or epochs. */
  persisted(fact: string, ...details: readonly (number | string)[]): void {
    let line = `[${++this.#count},"disk","${fact}"`;
    for (const detail of details) {
      line += typeof detail === "number" ? `,${detail}` : `,"${detail}"`;
    }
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

  /** An election notification was sent to server `to`. */
  voted(to: number, state: string, { leader, zxid, electionEpoch, peerEpoch }: Vote): void {
    const vote = `${leader},${zxid},${electionEpoch},${peerEpoch}`;
    this.#write(`[${++this.#count},"vote",${to},"${state}",${vote}]\n`);
  }

  /** The server shuts down in order. Nothing is written after this line. */
  ended(): void {
    this.#write(`[${++this.#count},"end"]\n`);
    this.#write = () => {};
  }
}
