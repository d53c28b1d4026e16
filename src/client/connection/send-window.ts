/**
 * Flow control for a client that holds a lock: it limits the number of unanswered requests.
 *
 * The holder of a lock must renew its lease in time, with a request to the server. A server replies
 * in order, so after a burst of requests the renewal would wait behind all of them, and the lease
 * would run out. The window therefore keeps most of a burst in the client, where an urgent request
 * can overtake it. While nobody has called `throttle`, all requests pass at once.
 */
import { Xid } from "../../common/protocol/opcodes.ts";
import { framesByXid, LENGTH_BYTES } from "./request.ts";

/**
 * The bounds of the window, in requests. Every burst begins with the smallest window, because the
 * sizes of its replies are not known yet.
 */
const MIN_SIZE = 8;
const MAX_SIZE = 1000;

const xidOf = (frame: Buffer): number => frame.readInt32BE(LENGTH_BYTES);

/**
 * As in TCP's slow start, the window grows by one request with each reply that is in time. It
 * shrinks by one with each late reply.
 */
export class SendWindow {
  readonly #nowMs: () => number;

  /** When each unanswered request was sent, by xid. */
  readonly #sentMs = new Map<number, number>();

  /** The frames from `#next` on are held back. */
  #frames: Buffer[] = [];
  #next = 0;

  /** Number of requests that may be unanswered at a time. */
  #size = MIN_SIZE;

  /**
   * The shortest round trip of this burst. A smaller window would not shorten it, so only the time
   * beyond it counts as queueing.
   */
  #fastestMs = Number.POSITIVE_INFINITY;

  #maxQueueingMs = 0;

  /** Number of calls of `throttle` that are in force. */
  #throttlers = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Whether any request is held back. */
  get holdsBack(): boolean {
    return this.#next < this.#frames.length;
  }

  /** The xid of the first request that is held back. */
  get firstHeldXid(): number | undefined {
    return this.holdsBack ? xidOf(this.#frames[this.#next]!) : undefined;
  }

  /**
   * Limits the requests until the returned function is called.
   * @param maxQueueingMs how long a request may wait behind others that were sent before it
   */
  throttle(maxQueueingMs: number): () => void {
    this.#maxQueueingMs = maxQueueingMs;
    this.#throttlers++;
    return () => {
      this.#throttlers--;
    };
  }

  /**
   * Takes new requests, and lets as many requests through as the window has room for.
   * @param bytes whole frames
   * @param urgentXid a request among them that is never held back, just like a ping
   * @returns the frames to send now
   */
  pass(bytes: Buffer, urgentXid?: number): Buffer {
    if (this.#throttlers === 0 && !this.holdsBack) return bytes;

    const beginsBurst = this.#sentMs.size === 0 && !this.holdsBack;
    if (beginsBurst) {
      this.#size = MIN_SIZE;
      this.#fastestMs = Number.POSITIVE_INFINITY;
    }

    const passed: Buffer[] = [];
    this.#release(passed);
    for (const frame of framesByXid(bytes).values()) {
      const xid = xidOf(frame);
      if (xid === urgentXid || xid === Xid.ping) {
        passed.push(frame);
      } else {
        this.#frames.push(frame);
      }
      this.#release(passed);
    }
    return Buffer.concat(passed);
  }

  /** Frees the place of a request that has got its reply, and adapts the size of the window. */
  answered(xid: number): void {
    const sentMs = this.#sentMs.size === 0 ? undefined : this.#sentMs.get(xid);
    if (sentMs === undefined) return;
    this.#sentMs.delete(xid);

    const tookMs = this.#nowMs() - sentMs;
    this.#fastestMs = Math.min(this.#fastestMs, tookMs);
    if (tookMs > this.#fastestMs + this.#maxQueueingMs) {
      this.#size = Math.max(MIN_SIZE, this.#size - 1);
    } else if (this.holdsBack) {
      this.#size = Math.min(MAX_SIZE, this.#size + 1);
    }
  }

  /** Forgets all requests, because their connection has ended. */
  clear(): void {
    this.#sentMs.clear();
    this.#frames = [];
    this.#next = 0;
  }

  /** Moves held frames to `passed`, in order, until the window is full. */
  #release(passed: Buffer[]): void {
    for (let xid = this.firstHeldXid; xid !== undefined; xid = this.firstHeldXid) {
      // Credentials have a negative xid. They keep their place in the order, but need no room.
      if (xid > 0 && this.#throttlers > 0) {
        if (this.#sentMs.size >= this.#size) break;
        this.#sentMs.set(xid, this.#nowMs());
      }
      passed.push(this.#frames[this.#next]!);
      this.#next++;
    }

    // Released frames are dropped once they are the larger part of the array.
    if (2 * this.#next > this.#frames.length) {
      this.#frames = this.#frames.slice(this.#next);
      this.#next = 0;
    }
  }
}
