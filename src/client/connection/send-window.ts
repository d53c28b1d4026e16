/**
 * Limits the unanswered requests of a client that holds a lease. A server answers in order, so the
 * renewal of the lease would otherwise wait for all that the application has asked before it.
 */
import { Xid } from "../../common/protocol/opcodes.ts";
import { framesByXid } from "./request.ts";

/**
 * Numbers of requests. Every burst begins with the smallest, because the sizes of its replies are
 * not known.
 */
const SMALLEST = 8;
const LARGEST = 1000;

const xidOf = (frame: Buffer): number => frame.readInt32BE(4);

/**
 * As in TCP's slow start, the window grows by one with each prompt answer. It shrinks by one with
 * each late answer.
 */
export class SendWindow {
  readonly #nowMs: () => number;
  /** When each unanswered request was sent, by xid. */
  readonly #sentMs = new Map<number, number>();
  /** The frames from `#next` on are held back. */
  #frames: Buffer[] = [];
  #next = 0;
  #size = SMALLEST;
  /**
   * The shortest time that an answer of this burst has taken. A smaller window would not shorten
   * it.
   */
  #fastestMs = Number.POSITIVE_INFINITY;
  #promptMs = 0;
  #users = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  get holdsBack(): boolean {
    return this.#next < this.#frames.length;
  }

  /** The xid of the first request that is held back. */
  get firstHeld(): number | undefined {
    return this.holdsBack ? xidOf(this.#frames[this.#next]!) : undefined;
  }

  /**
   * Limits the requests until the returned function is called.
   * @param promptMs how long one may wait behind others
   */
  limit(promptMs: number): () => void {
    this.#promptMs = promptMs;
    this.#users++;
    return () => void this.#users--;
  }

  /**
   * @param bytes whole frames
   * @param urgentXid a request among them that is not held back, like a ping
   * @returns what to send now
   */
  pass(bytes: Buffer, urgentXid?: number): Buffer {
    if (this.#users === 0 && !this.holdsBack) return bytes;
    if (this.#sentMs.size === 0 && !this.holdsBack) {
      this.#size = SMALLEST;
      this.#fastestMs = Number.POSITIVE_INFINITY;
    }
    const passed: Buffer[] = [];
    this.#release(passed);
    for (const frame of framesByXid(bytes).values()) {
      const xid = xidOf(frame);
      (xid === urgentXid || xid === Xid.ping ? passed : this.#frames).push(frame);
      this.#release(passed);
    }
    return Buffer.concat(passed);
  }

  answered(xid: number): void {
    const sentMs = this.#sentMs.size === 0 ? undefined : this.#sentMs.get(xid);
    if (sentMs === undefined) return;
    this.#sentMs.delete(xid);
    const tookMs = this.#nowMs() - sentMs;
    this.#fastestMs = Math.min(this.#fastestMs, tookMs);
    if (tookMs > this.#fastestMs + this.#promptMs) {
      this.#size = Math.max(SMALLEST, this.#size - 1);
    } else if (this.holdsBack) {
      this.#size = Math.min(LARGEST, this.#size + 1);
    }
  }

  /** The connection has ended. */
  clear(): void {
    this.#sentMs.clear();
    this.#frames = [];
    this.#next = 0;
  }

  #release(passed: Buffer[]): void {
    for (let xid = this.firstHeld; xid !== undefined; xid = this.firstHeld) {
      // Credentials keep their place in the order, and do not count.
      if (xid > 0 && this.#users > 0) {
        if (this.#sentMs.size >= this.#size) break;
        this.#sentMs.set(xid, this.#nowMs());
      }
      passed.push(this.#frames[this.#next++]!);
    }
    if (2 * this.#next <= this.#frames.length) return;
    this.#frames = this.#frames.slice(this.#next);
    this.#next = 0;
  }
}
