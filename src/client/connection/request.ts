/**
 * A client's requests while they wait for their replies: the `Request` with its promise, the queue
 * that keeps requests in order, and helpers for frames. A frame is one message on the wire: four
 * bytes of length, and then that many bytes.
 */

import type { JuteReader } from "../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import type { Limit } from "../limit.ts";
import type { Watcher, WatchKind } from "../watches.ts";

/** The size of the length with which every frame begins. */
export const LENGTH_BYTES = 4;

/** The queue drops its answered entries only when there are at least this many. */
const MIN_COMPACTED_ENTRIES = 1024;

type Resolve = (value: unknown) => void;
type Reject = (error: unknown) => void;

function ignore(): void {}

// Hundreds of thousands of promises are created per second, so they share one executor instead of
// having a closure each.
let latestResolve: Resolve = ignore;
let latestReject: Reject = ignore;
function capture(resolve: Resolve, reject: Reject): void {
  latestResolve = resolve;
  latestReject = reject;
}

/** The state of a request whose call has a limit: a time limit, an abort signal, or retries. */
export interface Limited {
  readonly limit: Limit;
  /** Stops listening for the end of the limit. */
  readonly detach: () => void;
  /** The encoded request, which is kept after it was sent for another attempt. */
  frame: Buffer | undefined;
  /** How often the request has been sent. */
  attempts: number;
  /** Whether the request's promise was rejected because the limit has ended. */
  isAbandoned: boolean;
}

/** One request to a server, with all that is needed to handle its reply. */
export class Request {
  /** The OpCode. */
  readonly op: number;

  /** The path as passed by the application; null for operations without one. */
  readonly path: string | null;

  /** The server's path if the chroot does not apply to the request, as for `getConfig`. */
  absolutePath: string | null = null;

  /** Registered when the reply arrives. For `exists`, the reply decides the kind of watch. */
  watcher: Watcher | null;
  readonly watchKind: WatchKind | null;

  /** The number by which the reply refers to this request; 0 until the request is accepted. */
  xid = 0;

  /** The number of the batch (one write to the socket) that contains this request, or will. */
  batch = -1;

  /** The size of its frame without the length, which is what a server compares with its limit. */
  bytes = 0;

  /** For a multi: the path of each op. */
  paths: readonly string[] | null = null;

  /** For a multi: whether it changes nothing, so that it can be repeated like a read. */
  hasOnlyChecks = false;

  /** Null if the call has no limit, which keeps plain calls cheap. */
  limited: Limited | null = null;

  /** For tools that send a request which the client does not know: decodes the reply's body. */
  readBody: ((reader: JuteReader) => unknown) | null = null;

  /** Called when a reply without an error arrives, before the next frame is read. */
  onSuccess: (() => void) | null = null;

  resolve: Resolve = ignore;
  reject: Reject = ignore;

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

  /** Moves the request in front of the one with this xid, unless it is in front of it already. */
  moveBefore(request: Request, xid: number): void {
    const from = this.#items.lastIndexOf(request);
    const to = this.#items.findIndex((other) => other?.xid === xid);
    if (to >= from) return;

    this.#items.splice(from, 1);
    this.#items.splice(to, 0, request);
  }

  first(): Request | undefined {
    return this.#items[this.#head] ?? undefined;
  }

  /** Removes the first request. */
  shift(): void {
    this.#items[this.#head] = null;
    this.#head++;

    if (this.#head === this.#items.length) {
      this.#items.length = 0;
      this.#head = 0;
    } else if (this.#head >= MIN_COMPACTED_ENTRIES && this.#head * 2 > this.#items.length) {
      // Removing from the front of an array takes time proportional to its length, so it is done
      // for many at once.
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
  }

  find(test: (request: Request) => boolean): Request | undefined {
    for (let index = this.#head; index < this.#items.length; index++) {
      const request = this.#items[index] as Request;
      if (test(request)) return request;
    }
    return undefined;
  }

  some(test: (request: Request) => boolean): boolean {
    return this.find(test) !== undefined;
  }

  /** Empties the queue, and returns its requests in order. */
  takeAll(): Request[] {
    const all = this.#head === 0 ? this.#items : this.#items.slice(this.#head);
    this.#items = [];
    this.#head = 0;
    return all as Request[];
  }
}

/**
 * Encodes a single frame in a buffer of its own, for handshakes and logins. Ordinary requests share
 * one buffer instead (request-stream.ts).
 */
export function frame(write: (writer: JuteWriter) => void): Buffer {
  const writer = new JuteWriter(64);
  writer.int(0); // the length, which is filled in below
  write(writer);
  writer.patchInt(0, writer.offset - LENGTH_BYTES);
  return writer.take();
}

/**
 * Splits encoded requests into their frames, keyed by xid and in order. Pings and credentials have
 * reserved xids that repeat, so they get unique negative keys instead.
 */
export function framesByXid(bytes: Buffer): Map<number, Buffer> {
  const frames = new Map<number, Buffer>();
  let start = 0;
  while (start < bytes.length) {
    const xid = bytes.readInt32BE(start + LENGTH_BYTES);
    const end = start + LENGTH_BYTES + bytes.readInt32BE(start);
    frames.set(xid > 0 ? xid : -1 - start, bytes.subarray(start, end));
    start = end;
  }
  return frames;
}
