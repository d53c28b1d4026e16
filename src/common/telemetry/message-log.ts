/**
 * The latest messages with which this server took part in elections and in the synchronization that
 * follows them. The live page shows them. From UPTODATE on, a link's packets are not recorded, so
 * ordinary requests cost nothing.
 */
import type { LinkTrace } from "./tracer.ts";

export interface ServerMessage {
  /** Monotonic time in ms at which this server sent or received it. */
  readonly atMs: number;
  readonly sent: boolean;
  /** Id of the other server. */
  readonly peer: number;
  /** "votes for 3", "NEWLEADER". */
  readonly name: string;
  /** Of the last packet, if there are several. */
  readonly zxid: number;
  /** Number of packets: txns of a history are recorded together. */
  readonly count: number;
}

type Entry = { -readonly [K in keyof ServerMessage]: ServerMessage[K] };

/** Peer of a link whose learner has not introduced itself. */
const UNKNOWN = -1;
/** Packets that carry or acknowledge txns. There can be very many before UPTODATE. */
const ABOUT_TXNS: ReadonlySet<string> = new Set(["PROPOSAL", "COMMIT", "INFORM", "ACK"]);
/** Packets of clients and timeouts, which say nothing about a synchronization. */
const IGNORED: ReadonlySet<string> = new Set(["PING", "REQUEST", "REVALIDATE", "SYNC"]);
const COUNTER_SPAN = 2 ** 32;

export class MessageLog {
  readonly #capacity: number;
  readonly #monotonicMs: () => number;
  #entries: Entry[] = [];
  #written = 0;

  /** Keeps at least the last `capacity` messages, and at most twice as many. */
  constructor(capacity: number, monotonicMs: () => number) {
    this.#capacity = capacity;
    this.#monotonicMs = monotonicMs;
  }

  record(sent: boolean, peer: number, name: string, zxid: number): Entry {
    const entry = { atMs: this.#monotonicMs(), sent, peer, name, zxid, count: 1 };
    this.#entries.push(entry);
    this.#written++;
    if (this.#entries.length > 2 * this.#capacity) {
      this.#entries = this.#entries.slice(-this.#capacity);
    }
    return entry;
  }

  /**
   * Number of messages since the start, and those after the given number, oldest first, as far as
   * they are kept. A larger number than there are is from before a restart: then all are returned.
   */
  since(after: number): { readonly written: number; readonly messages: readonly ServerMessage[] } {
    const fresh = this.#written - (after > this.#written ? 0 : after);
    const messages = fresh === 0 ? [] : this.#entries.slice(-fresh);
    return { written: this.#written, messages: messages.filter(({ peer }) => peer !== UNKNOWN) };
  }

  /**
   * Records the packets of a new link until UPTODATE, and passes them on to `next`.
   * @param peer id of the other server; negative until it is known
   * @param ended called at UPTODATE: the link needs only `next` from now on
   */
  traceUntilUpToDate(peer: () => number, next: LinkTrace | null, ended: () => void): LinkTrace {
    const unnamed: Entry[] = [];
    const runs = new Map<string, Entry>();
    const record = (sent: boolean, packet: string, zxid: number): void => {
      if (IGNORED.has(packet)) return;
      // NEWLEADER is acknowledged with a zxid whose counter is 0.
      const isAboutTxn = ABOUT_TXNS.has(packet) && zxid % COUNTER_SPAN !== 0;
      const run = isAboutTxn ? runs.get(packet) : undefined;
      if (run !== undefined) {
        run.count++;
        run.zxid = zxid;
        return;
      }
      const id = peer();
      const entry = this.record(sent, id < 0 ? UNKNOWN : id, packet, zxid);
      if (isAboutTxn) runs.set(packet, entry);
      if (id < 0) {
        unnamed.push(entry);
      } else {
        for (const earlier of unnamed.splice(0)) earlier.peer = id;
      }
      if (packet === "UPTODATE") ended();
    };
    return {
      received: (packet, zxid) => {
        next?.received(packet, zxid);
        record(false, packet, zxid);
      },
      sent: (packet, zxid) => {
        next?.sent(packet, zxid);
        record(true, packet, zxid);
      },
    };
  }
}
