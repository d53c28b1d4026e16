/**
 * The latest messages that this server exchanged with others in elections, and in the
 * synchronization of a leader with a learner (a follower or observer) that follows an election. The
 * server's live web page shows them.
 *
 * UPTODATE ends a synchronization. Later packets of that link are not recorded, so ordinary
 * requests cost nothing.
 */
import type { LinkTrace } from "./tracer.ts";

export interface ServerMessage {
  /** Monotonic time in ms at which this server sent or received it. */
  readonly atMs: number;
  /** Whether this server sent the message; otherwise it received it. */
  readonly sent: boolean;
  /** Id of the other server. */
  readonly peer: number;
  /** "votes for 3", "NEWLEADER". */
  readonly name: string;
  /** The zxid in the message; if the entry stands for several packets, in the last of them. */
  readonly zxid: number;
  /** The number of packets that the entry stands for. Packets about txns are combined. */
  readonly count: number;
}

type Entry = { -readonly [K in keyof ServerMessage]: ServerMessage[K] };

/** The `peer` of a message on a link whose learner has not introduced itself yet. */
const UNKNOWN_PEER = -1;

/** Packets that carry or acknowledge txns. There can be very many before UPTODATE. */
const ABOUT_TXNS: ReadonlySet<string> = new Set(["PROPOSAL", "COMMIT", "INFORM", "ACK"]);

/** Packets of clients and timeouts, which say nothing about a synchronization. */
const IGNORED: ReadonlySet<string> = new Set(["PING", "REQUEST", "REVALIDATE", "SYNC"]);

/** The lower 32 bits of a zxid are its counter. */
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

  record(direction: "sent" | "received", peer: number, name: string, zxid: number): Entry {
    const sent = direction === "sent";
    const entry = { atMs: this.#monotonicMs(), sent, peer, name, zxid, count: 1 };
    this.#entries.push(entry);
    this.#written++;

    if (this.#entries.length > 2 * this.#capacity) {
      this.#entries = this.#entries.slice(-this.#capacity);
    }

    return entry;
  }

  /**
   * Returns the messages after the first `after` ones, oldest first, as far as they are still kept.
   * `written` is the number of all messages so far, which the caller passes as `after` next time.
   */
  since(after: number): { readonly written: number; readonly messages: readonly ServerMessage[] } {
    // A number that is too large comes from before a restart of this server, so all is new.
    const newCount = after > this.#written ? this.#written : this.#written - after;
    const entries = newCount === 0 ? [] : this.#entries.slice(-newCount);

    return {
      written: this.#written,
      messages: entries.filter(({ peer }) => peer !== UNKNOWN_PEER),
    };
  }

  /**
   * Records the packets of a new link until UPTODATE, and passes them on to `next`.
   * @param peer returns the id of the other server, or a negative number until it is known
   * @param onUpToDate called at UPTODATE; from then on the link should use `next` directly
   */
  traceUntilUpToDate(
    peer: () => number,
    next: LinkTrace | null,
    onUpToDate: () => void,
  ): LinkTrace {
    const entriesWithoutPeer: Entry[] = [];
    const txnEntriesByPacket = new Map<string, Entry>();

    const record = (direction: "sent" | "received", packet: string, zxid: number): void => {
      if (IGNORED.has(packet)) return;

      // All packets of one type that are about txns share one entry. The ACK of NEWLEADER is not
      // about a txn, and is recognized by its zxid, whose counter is 0.
      const isAboutTxn = ABOUT_TXNS.has(packet) && zxid % COUNTER_SPAN !== 0;
      const sharedEntry = isAboutTxn ? txnEntriesByPacket.get(packet) : undefined;
      if (sharedEntry !== undefined) {
        sharedEntry.count++;
        sharedEntry.zxid = zxid;
        return;
      }

      const id = peer();
      const entry = this.record(direction, id < 0 ? UNKNOWN_PEER : id, packet, zxid);
      if (isAboutTxn) txnEntriesByPacket.set(packet, entry);

      // A leader learns who is on a link only from the learner's first packet, so earlier entries
      // get their peer afterwards.
      if (id < 0) {
        entriesWithoutPeer.push(entry);
      } else {
        for (const earlier of entriesWithoutPeer.splice(0)) earlier.peer = id;
      }

      if (packet === "UPTODATE") onUpToDate();
    };

    return {
      received: (packet, zxid) => {
        next?.received(packet, zxid);
        record("received", packet, zxid);
      },
      sent: (packet, zxid) => {
        next?.sent(packet, zxid);
        record("sent", packet, zxid);
      },
    };
  }
}
