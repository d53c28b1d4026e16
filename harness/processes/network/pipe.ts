/**
 * One direction of one connection through a TCP proxy (link.ts). It forwards bytes between two
 * sockets, and applies the current faults of its `Wire`: it holds bytes back, delays them, limits
 * their rate, sends them in slices, or cuts the connection. Bytes always keep their order.
 */
import type { Socket } from "node:net";
import type { Wire } from "../../../src/testing/host/wire.ts";
import type { Random } from "../../../src/testing/random.ts";

/**
 * Above this number of buffered bytes the source is not read, so that a slow link fills up like a
 * real one.
 */
const HIGH_WATER = 256 * 1024;

/**
 * Maximum number of slices per chunk. The rest is sent at once, since a large reply would otherwise
 * take minutes.
 */
const MAX_SLICES = 48;

/** A chunk from the source that waits to be forwarded. */
interface Parcel {
  /** What is left of it. */
  bytes: Buffer;
  readonly dueMs: number;

  /** Number of slices that have been sent. */
  slices: number;
}

export interface PipeOptions {
  readonly source: Socket;
  readonly wire: Wire;
  readonly random: Random;

  /** Changes the first bytes of the connection. */
  readonly rewrite?: ((first: Buffer) => Buffer) | undefined;

  /** Is told of the bytes that the target gets, and of their end. */
  readonly tap?: { received(chunk: Buffer): void; ended(): void } | undefined;

  /** Resets both directions. */
  readonly cut: () => void;

  /** Called when everything has been forwarded, with the way in which the source ended. */
  readonly finished: () => void;
}

export class Pipe {
  readonly #options: PipeOptions;
  #target: Socket | null = null;
  #queue: Parcel[] = [];
  #queuedBytes = 0;

  /** The state of the source. Its end is forwarded after the queue. */
  #end: "open" | "ended" | "reset" = "open";

  /** Whether the target's buffer is full. */
  #isBlocked = false;
  #timer: NodeJS.Timeout | null = null;
  #immediate: NodeJS.Immediate | null = null;

  /** When the newest parcel is due, and when the limit on the rate allows the next write. */
  #lastDueMs = 0;
  #freeAtMs = 0;

  /** The bytes left until a cut. They are drawn anew when the wire's faults change. */
  #bytesToCut = Number.POSITIVE_INFINITY;
  #cutGeneration = -1;

  #isFirstChunk = true;
  #isClosed = false;

  constructor(options: PipeOptions) {
    this.#options = options;
    const { source, wire } = options;
    source.on("data", (chunk: Buffer) => this.#take(chunk));
    source.on("end", () => this.#sourceEnded("ended"));
    source.on("close", () => this.#sourceEnded("reset"));
    wire.watch(this.#pump);
  }

  /** Called when the other side is connected. */
  connect(target: Socket): void {
    this.#target = target;
    target.on("drain", () => {
      this.#isBlocked = false;
      this.#pump();
    });
    this.#pump();
  }

  /** Stops forwarding, and drops what is queued. The sockets stay open. */
  close(): void {
    this.#isClosed = true;
    this.#options.wire.unwatch(this.#pump);
    if (this.#timer !== null) clearTimeout(this.#timer);
    if (this.#immediate !== null) clearImmediate(this.#immediate);
    this.#queue = [];
  }

  #take(chunk: Buffer): void {
    if (this.#isClosed) return;
    const { wire, random, source, rewrite } = this.#options;
    const bytes = this.#isFirstChunk && rewrite !== undefined ? rewrite(chunk) : chunk;
    this.#isFirstChunk = false;

    const nowMs = performance.now();
    const lateMs = wire.delayMs + (wire.jitterMs > 0 ? random.next() * wire.jitterMs : 0);
    const dueMs = Math.max(this.#lastDueMs, nowMs + lateMs);
    this.#lastDueMs = dueMs;

    this.#queue.push({ bytes, dueMs, slices: 0 });
    this.#queuedBytes += bytes.length;
    if (this.#queuedBytes > HIGH_WATER) source.pause();
    this.#pump();
  }

  #sourceEnded(how: "ended" | "reset"): void {
    if (this.#isClosed || this.#end !== "open") return;
    this.#end = how;
    this.#pump();
  }

  /** Forwards all that is due, and sets a timer for the rest. */
  readonly #pump = (): void => {
    if (this.#isClosed || this.#target === null || this.#immediate !== null) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;

    const { wire } = this.#options;
    for (let parcel = this.#queue[0]; parcel !== undefined; parcel = this.#queue[0]) {
      if (wire.hold || this.#isBlocked) return;
      const nowMs = performance.now();
      const dueMs = Math.max(parcel.dueMs, this.#freeAtMs);
      if (dueMs > nowMs) {
        this.#timer = setTimeout(this.#pump, Math.ceil(dueMs - nowMs));
        return;
      }

      if (!this.#write(parcel, nowMs)) return;
      if (this.#queue[0] === parcel && wire.sliceBytes > 0) {
        // Each slice is sent in its own turn, since the kernel would otherwise join them.
        this.#immediate = setImmediate(() => {
          this.#immediate = null;
          this.#pump();
        });
        return;
      }
    }

    if (this.#end !== "open" && !wire.hold) this.#finish();
  };

  /** Forwards a parcel or its next slice. Returns false if the connection is cut. */
  #write(parcel: Parcel, nowMs: number): boolean {
    const { wire, source } = this.#options;
    const target = this.#target as Socket;
    const sliced =
      wire.sliceBytes > 0 && parcel.slices < MAX_SLICES && parcel.bytes.length > wire.sliceBytes;
    let bytes = sliced ? parcel.bytes.subarray(0, wire.sliceBytes) : parcel.bytes;

    const left = this.#bytesLeft();
    const isCut = bytes.length >= left;
    if (isCut) bytes = bytes.subarray(0, left);

    this.#bytesToCut -= bytes.length;
    parcel.bytes = parcel.bytes.subarray(bytes.length);
    parcel.slices++;
    if (parcel.bytes.length === 0) this.#queue.shift();
    this.#queuedBytes -= bytes.length;

    if (wire.bytesPerSecond > 0) {
      this.#freeAtMs = nowMs + (bytes.length / wire.bytesPerSecond) * 1000;
    }

    if (!target.destroyed && target.writable) {
      this.#options.tap?.received(bytes);
      const hasRoom = target.write(bytes);
      if (!hasRoom) this.#isBlocked = true;
    }
    if (this.#queuedBytes <= HIGH_WATER / 2 && source.isPaused()) source.resume();
    if (!isCut) return true;

    // The reset comes in the next turn, when the bytes before the cut have been sent.
    setImmediate(this.#options.cut);
    return false;
  }

  /** The number of bytes that may pass before the connection is cut. */
  #bytesLeft(): number {
    const { wire } = this.#options;
    if (wire.cutAfterBytes === null) return Number.POSITIVE_INFINITY;
    if (this.#cutGeneration !== wire.generation) {
      this.#cutGeneration = wire.generation;
      this.#bytesToCut = wire.cutAfterBytes();
    }
    return this.#bytesToCut;
  }

  #finish(): void {
    const target = this.#target as Socket;
    this.close();
    this.#options.tap?.ended();
    if (this.#end === "ended") {
      target.end();
    } else {
      target.destroySoon();
    }
    this.#options.finished();
  }
}
