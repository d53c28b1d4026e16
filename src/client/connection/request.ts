/** Pending operations: the request and its promise. */

import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import type { Limit } from "../limit.ts";
import type { Watcher, WatchKind } from "../watches.ts";

type Resolve = (value: unknown) => void;
type Reject = (error: unknown) => void;

function nobody(): void {}

// Hundreds of thousands of promises are created per second, so they share one executor instead of
// having a closure each.
let latestResolve: Resolve = nobody;
let latestReject: Reject = nobody;
function capture(resolve: Resolve, reject: Reject): void {
  latestResolve = resolve;
  latestReject = reject;
}

/** What only a request with limits needs. */
export interface Limited {
  readonly limit: Limit;
  /** Stops listening to the limit. */
  readonly detach: () => void;
  /** Kept after it was sent, for another attempt. */
  frame: Buffer | undefined;
  attempts: number;
  /** Whether its promise was rejected because of the limit. */
  isAbandoned: boolean;
}

export class Request {
  readonly op: number;
  /** The path as passed by the application; null for operations without one. */
  readonly path: string | null;
  /** Registered when the reply arrives. For `exists`, the reply decides the kind of watch. */
  watcher: Watcher | null;
  readonly watchKind: WatchKind | null;
  /** 0 until the core has accepted the request. */
  xid = 0;
  /** Number of the write to the socket that contains it, or will. */
  batch = -1;
  /** For a multi: the path of each op. */
  paths: readonly string[] | null = null;
  /** For a multi: whether it changes nothing, so that it can be repeated like a read. */
  onlyChecks = false;
  limited: Limited | null = null;
  /** Called when a reply without an error arrives, before the next frame is read. */
  succeeded: (() => void) | null = null;
  resolve: Resolve = nobody;
  reject: Reject = nobody;

  constructor(
    op: number,
    path: string | null,
    watcher: Watcher | null = null,
    watchKind: WatchKind | null = null,
  ) {
    this.op = op;
    this.path = path;
    this.watcher = watcher;
    this.watchKind = watchKind;
  }

  /** Creates the promise of an operation; the core's own requests have none. */
  promise<T>(): Promise<T> {
    const promise = new Promise<unknown>(capture);
    this.resolve = latestResolve;
    this.reject = latestReject;
    return promise as Promise<T>;
  }
}

/** Requests in the order of the calls, which is also the order of their replies. */
export class RequestQueue {
  /** Answered requests before `#head` are null. */
  #items: (Request | null)[] = [];
  #head = 0;

  get length(): number {
    return this.#items.length - this.#head;
  }

  push(request: Request): void {
    this.#items.push(request);
  }

  /**
   * Inserts requests before all others: setWatches must precede requests that waited for the
   * connection.
   */
  prepend(requests: readonly Request[]): void {
    if (requests.length > 0) this.#items = [...requests, ...this.takeAll()];
  }

  /** Puts the request before the one with this xid, unless it is before it already. */
  advance(request: Request, xid: number): void {
    const from = this.#items.lastIndexOf(request);
    const to = this.#items.findIndex((other) => other?.xid === xid);
    if (to < from) this.#items.splice(to, 0, ...this.#items.splice(from, 1));
  }

  first(): Request | undefined {
    return this.#items[this.#head] ?? undefined;
  }

  shift(): void {
    this.#items[this.#head++] = null;
    if (this.#head === this.#items.length) {
      this.#items.length = 0;
      this.#head = 0;
    } else if (this.#head >= 1024 && this.#head * 2 > this.#items.length) {
      // Removing from the front of an array takes time proportional to its length, so it is done
      // for many at once.
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
  }

  some(test: (request: Request) => boolean): boolean {
    for (let at = this.#head; at < this.#items.length; at++) {
      if (test(this.#items[at] as Request)) return true;
    }
    return false;
  }

  takeAll(): Request[] {
    const all = this.#head === 0 ? this.#items : this.#items.slice(this.#head);
    this.#items = [];
    this.#head = 0;
    return all as Request[];
  }
}

/**
 * A single frame with its length. Requests of a session share one writer instead
 * (request-stream.ts).
 */
export function frame(write: (writer: JuteWriter) => void): Buffer {
  const writer = new JuteWriter(64);
  writer.int(0);
  write(writer);
  writer.patchInt(0, writer.offset - 4);
  return writer.take();
}

/**
 * The frames of requests by their xids, in order. Pings and credentials, whose xids repeat, get
 * other keys below 0.
 */
export function framesByXid(bytes: Buffer): Map<number, Buffer> {
  const frames = new Map<number, Buffer>();
  for (let at = 0, end = 0; at < bytes.length; at = end) {
    const xid = bytes.readInt32BE(at + 4);
    end = at + 4 + bytes.readInt32BE(at);
    frames.set(xid > 0 ? xid : -1 - at, bytes.subarray(at, end));
  }
  return frames;
}
