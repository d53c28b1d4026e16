/**
 * Encodes requests and decodes replies and watch events. This is the performance-critical part of a client and has no
 * phase. Replies arrive in the order of the requests; the chart decides when something is sent (connection-core.ts).
 */
import type { SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import type { JuteReader } from "../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import type { MultiResult as WireMultiResult } from "../../common/protocol/multi.ts";
import { OpCode, opName, Xid } from "../../common/protocol/opcodes.ts";
import { AuthPacket, SetWatches, SetWatches2 } from "../../common/protocol/records.ts";
import { ConnectionLoss, errorFor } from "../errors.ts";
import type { ClientObserver, ConnectionInfo } from "../observer.ts";
import { failedResults, multiResults, readReply, withChroot, withoutChroot } from "../replies.ts";
import { type WatchedEvent, type Watcher, type WatchKind, WatchRegistry, watchedEventType } from "../watches.ts";
import { Request, RequestQueue } from "./request.ts";

/** Requests are collected in slabs of this size, so that those of one turn are sent with one write. */
const SLAB_BYTES = 64 * 1024;
const MAX_XID = 2 ** 31 - 1;

/** Replies that change the client's phase. */
export type ReplyFact = "AUTH_REFUSED" | "SESSION_CLOSED" | null;

/** The server violated the protocol: a reply out of order or without a request. */
export class StreamError extends Error {
  override readonly name = "StreamError";
}

/** The present connection, updated by `ConnectionCore`. */
export interface CurrentConnection {
  sessionId: SessionId;
  generation: number;
  server: string;
}

interface Credentials {
  readonly scheme: string;
  readonly auth: Buffer | null;
  /** The `addAuth` request that waits for the first answer; null afterwards. */
  request: Request | null;
}

export interface RequestStreamOptions {
  readonly chroot: string;
  readonly connection: CurrentConnection;
  readonly observer: ClientObserver | undefined;
  /** Delivers an event to watchers, after the promises of earlier replies and before those of later ones. */
  readonly deliver: (watchers: ReadonlySet<Watcher>, event: WatchedEvent) => void;
}

export class RequestStream {
  readonly watches = new WatchRegistry();
  readonly chroot: string;
  /** Largest zxid in a reply. A server that is behind it must not serve this client. */
  lastZxid = 0 as Zxid;
  /** Xid of the latest request; right after an operation was called, this is its xid. */
  lastXid = 0;

  readonly #connection: CurrentConnection;
  readonly #observer: ClientObserver | undefined;
  readonly #deliver: RequestStreamOptions["deliver"];
  readonly #writer = new JuteWriter(SLAB_BYTES);
  readonly #queue = new RequestQueue();
  readonly #credentials: Credentials[] = [];
  /** Credentials sent to the current server and not answered yet. */
  #unanswered: Credentials[] = [];
  #frameStart = -1;
  /** Requests up to this xid have been sent or will be sent at the end of this turn. */
  #sentXid = 0;

  constructor(options: RequestStreamOptions) {
    this.chroot = options.chroot;
    this.#connection = options.connection;
    this.#observer = options.observer;
    this.#deliver = options.deliver;
  }

  /** Number of requests and credentials without a reply, sent or not. */
  get pending(): number {
    let credentials = 0;
    for (const { request } of this.#credentials) if (request !== null) credentials++;
    return this.#queue.length + credentials;
  }

  // ---- outgoing requests

  /** Starts the frame of a request. Write its record, then call `seal`. */
  open(request: Request): JuteWriter {
    const writer = this.#writer;
    // Removes an unfinished frame whose record could not be written because of an argument of the wrong type.
    if (this.#frameStart >= 0) writer.truncate(this.#frameStart);
    this.#frameStart = writer.offset;
    this.lastXid = this.lastXid === MAX_XID ? 1 : this.lastXid + 1;
    request.xid = this.lastXid;
    writer.int(0);
    writer.int(request.xid);
    writer.int(request.op);
    return writer;
  }

  seal(request: Request): void {
    const start = this.#frameStart;
    assert(start >= 0, "A frame is sealed once, after it was opened.");
    this.#frameStart = -1;
    this.#writer.patchInt(start, this.#writer.offset - start - 4);
    this.#queue.push(request);
    this.#observeRequest(request);
  }

  ping(): void {
    const writer = this.#writer;
    writer.int(8);
    writer.int(Xid.ping);
    writer.int(OpCode.ping);
  }

  /** Keeps credentials for this and every later connection. `now`: whether to send them on the present connection. */
  addAuth(scheme: string, auth: Buffer | null, request: Request, now: boolean): void {
    const credentials: Credentials = { scheme, auth, request };
    this.#credentials.push(credentials);
    if (now) this.#writeAuth(credentials);
  }

  #writeAuth(credentials: Credentials): void {
    const writer = this.#writer;
    const start = writer.offset;
    writer.int(0);
    writer.int(Xid.auth);
    writer.int(OpCode.auth);
    AuthPacket.write(writer, { type: 0, scheme: credentials.scheme, auth: credentials.auth });
    writer.patchInt(start, writer.offset - start - 4);
    this.#unanswered.push(credentials);
  }

  /**
   * The first frames on a new connection: credentials, watches, then the waiting requests. The order matters: without
   * the credentials the requests would be refused, and a watch must be set before a reply that reflects its change.
   */
  resume(): readonly Buffer[] {
    const waiting = this.take();
    for (const credentials of this.#credentials) this.#writeAuth(credentials);
    const ops = writeSetWatches(this.#writer, this.watches, this.lastZxid);
    this.#queue.prepend(ops.map((op) => this.#setWatches(op)));
    return [this.take(), waiting].filter((bytes) => bytes.length > 0);
  }

  #setWatches(op: number): Request {
    const request = new Request(op, null);
    request.xid = Xid.setWatches;
    this.#observeRequest(request);
    return request;
  }

  /** Returns everything written since the last call. */
  take(): Buffer {
    if (this.#frameStart >= 0) {
      this.#writer.truncate(this.#frameStart);
      this.#frameStart = -1;
    }
    this.#sentXid = this.lastXid;
    return this.#writer.take();
  }

  // ---- incoming replies

  /** Handles one reply whose xid has been read. Throws JuteError or StreamError if it is invalid. */
  reply(xid: number, reader: JuteReader): ReplyFact {
    const zxid = reader.long() as Zxid;
    const err = reader.int();
    if (xid === Xid.ping) return null;
    if (xid === Xid.auth) return this.#authReply(err);
    const request = this.#queue.first();
    if (request === undefined) throw new StreamError(`A reply with xid ${xid} to no request`);
    if (request.xid !== xid) {
      throw new StreamError(`A reply with xid ${xid}, expected ${request.xid} (${opName(request.op)})`);
    }
    // Decoded before the request leaves the queue: if decoding fails, the request is rejected together with all others,
    // in order.
    const value = err === ErrorCode.OK ? readReply(request.op, reader, this.chroot) : undefined;
    this.#queue.shift();
    if (zxid > 0) this.lastZxid = zxid;
    if (request.watcher !== null) this.#watch(request, err);
    this.#observe(request, err, zxid);
    this.#settle(request, err, value);
    return request.op === OpCode.closeSession ? "SESSION_CLOSED" : null;
  }

  #settle(request: Request, err: number, value: unknown): void {
    if (err !== ErrorCode.OK) {
      if (err === ErrorCode.NONODE && request.op === OpCode.exists) request.resolve(null);
      else request.reject(errorFor(err, request.path));
      return;
    }
    if (request.op !== OpCode.multi) {
      request.resolve(value);
      return;
    }
    const results = value as readonly WireMultiResult[];
    const codes = failedResults(results);
    if (codes === null) {
      request.resolve(multiResults(results, this.chroot));
      return;
    }
    const culprit = codes.find((code) => code !== ErrorCode.OK && code !== ErrorCode.RUNTIMEINCONSISTENCY);
    request.reject(errorFor(culprit ?? ErrorCode.RUNTIMEINCONSISTENCY, request.path, codes));
  }

  /** Registers the watch when its reply arrives; the server sends no event for it earlier. */
  #watch(request: Request, err: number): void {
    let kind: WatchKind | null = err === ErrorCode.OK ? request.watchKind : null;
    if (err === ErrorCode.NONODE && request.op === OpCode.exists) kind = "exist";
    if (kind === null || request.watcher === null || request.path === null) return;
    this.watches.add(kind, withChroot(request.path, this.chroot), request.watcher);
  }

  #authReply(err: number): ReplyFact {
    const credentials = this.#unanswered.shift();
    if (credentials === undefined) throw new StreamError("An answer to credentials that were not sent");
    const { request } = credentials;
    credentials.request = null;
    if (err === ErrorCode.OK) request?.resolve(undefined);
    else request?.reject(errorFor(err, null));
    return err === ErrorCode.OK ? null : "AUTH_REFUSED";
  }

  /** Handles one watch event, after its xid. */
  watchEvent(reader: JuteReader): void {
    // The zxid in the header does not raise lastZxid: a txn can cause several events. If the connection breaks between
    // two of them, setting the watch again with this zxid would never report the second.
    const zxid = reader.long();
    reader.int();
    const type = reader.int();
    reader.int();
    const serverPath = reader.ustring() ?? "";
    const name = watchedEventType(type);
    if (name === undefined) throw new StreamError(`A watch event of type ${type}`);
    const path = withoutChroot(serverPath, this.chroot);
    const event: WatchedEvent = { type: name, state: "SyncConnected", path };
    this.#observer?.notified?.(event, zxid, this.#info());
    const watchers = this.watches.triggered(type, serverPath);
    if (watchers.size > 0) this.#deliver(watchers, event);
  }

  // ---- the end of a connection

  /** Rejects all pending requests with this code, in order; none of them is sent any more. */
  fail(code: number, cause?: Error): void {
    for (const request of this.#queue.takeAll()) {
      this.#observe(request, code, -1);
      const isLoss = code === ErrorCode.CONNECTIONLOSS;
      const { path, xid } = request;
      request.reject(isLoss ? new ConnectionLoss(path, xid <= this.#sentXid, cause) : errorFor(code, path));
    }
    this.#unanswered = [];
    for (const credentials of this.#credentials) {
      credentials.request?.reject(errorFor(code, null));
      credentials.request = null;
    }
    this.#frameStart = -1;
    this.#writer.reset();
  }

  #observeRequest({ xid, op, path }: Request): void {
    if (this.#observer?.requested !== undefined) this.#observer.requested({ ...this.#info(), xid, op, path });
  }

  #observe({ xid, op, path }: Request, err: number, zxid: number): void {
    if (this.#observer?.replied !== undefined) this.#observer.replied({ ...this.#info(), xid, op, path, err, zxid });
  }

  #info(): ConnectionInfo {
    const { sessionId, generation, server } = this.#connection;
    return { sessionId, generation, server };
  }
}

// Restores the client's watches on a new connection (SetWatches; ClientCnxn.primeConnection).

/** Total length of the paths per request, in characters: servers refuse frames above jute.maxbuffer (1 MiB). */
const BATCH = 128 * 1024;

const KINDS: readonly WatchKind[] = ["data", "exist", "child", "persistent", "recursive"];

/**
 * Writes as many setWatches frames as needed. Each gets one reply, all with the same xid.
 * @param relativeZxid zxid of the last reply that this client has received; the server reports later changes at once
 * @returns the opcode of each frame
 */
function writeSetWatches(writer: JuteWriter, watches: WatchRegistry, relativeZxid: Zxid): readonly number[] {
  const ops: number[] = [];
  for (const batch of batches(watches)) {
    // Servers before 3.6 support only the three one-shot kinds.
    const persistent = batch.persistent.length > 0 || batch.recursive.length > 0;
    const op = persistent ? OpCode.setWatches2 : OpCode.setWatches;
    const start = writer.offset;
    writer.int(0);
    writer.int(Xid.setWatches);
    writer.int(op);
    const oneShot = { relativeZxid, dataWatches: batch.data, existWatches: batch.exist, childWatches: batch.child };
    if (persistent) {
      const { persistent: persistentWatches, recursive: persistentRecursiveWatches } = batch;
      SetWatches2.write(writer, { ...oneShot, persistentWatches, persistentRecursiveWatches });
    } else {
      SetWatches.write(writer, oneShot);
    }
    writer.patchInt(start, writer.offset - start - 4);
    ops.push(op);
  }
  return ops;
}

type Batch = Record<WatchKind, string[]>;

function* batches(watches: WatchRegistry): Generator<Batch> {
  let batch = emptyBatch();
  let length = 0;
  for (const kind of KINDS) {
    for (const path of watches.paths(kind)) {
      batch[kind].push(path);
      length += path.length;
      if (length < BATCH) continue;
      yield batch;
      batch = emptyBatch();
      length = 0;
    }
  }
  if (length > 0) yield batch;
}

function emptyBatch(): Batch {
  return { data: [], exist: [], child: [], persistent: [], recursive: [] };
}
