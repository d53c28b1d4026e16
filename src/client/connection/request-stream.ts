/**
 * Encodes requests and decodes replies and watch events. This is the performance-critical part of a
 * client and has no phase. Replies arrive in the order of the requests; the chart decides when
 * something is sent (connection-core.ts).
 */
import type { SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import type { JuteReader } from "../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import type { MultiResult as WireMultiResult } from "../../common/protocol/multi.ts";
import { OpCode, opName, Xid } from "../../common/protocol/opcodes.ts";
import { AuthPacket, SetWatches, SetWatches2 } from "../../common/protocol/records.ts";
import { EventType } from "../../common/protocol/watch-events.ts";
import { ConnectionLoss, errorFor, withUnknownOutcome } from "../errors.ts";
import type { ClientEnvironment } from "../io.ts";
import type { Limit } from "../limit.ts";
import type { ClientObserver, ConnectionInfo } from "../observer.ts";
import { failedResults, multiResults, readReply, withChroot, withoutChroot } from "../replies.ts";
import {
  WATCH_KINDS,
  type WatchedEvent,
  type Watcher,
  type WatchKind,
  WatchRegistry,
  watchedEventType,
} from "../watches.ts";
import { AT_ONCE, type Completions } from "./completions.ts";
import { framesByXid, Request, RequestQueue } from "./request.ts";
import { SendWindow } from "./send-window.ts";

/**
 * Requests are collected in slabs of this size, so that those of one turn are sent with one write.
 */
const SLAB_BYTES = 64 * 1024;
/** Length, xid and opcode. */
const HEADER_BYTES = 12;
const MAX_XID = 2 ** 31 - 1;
/**
 * A read that has lost so many connections may be the reason for that, for example by the size of
 * its reply.
 */
const MAX_ATTEMPTS = 20;

/** The operations that can be sent again if their answer was lost. */
const READS: ReadonlySet<number> = new Set([
  OpCode.exists,
  OpCode.getData,
  OpCode.getChildren,
  OpCode.getChildren2,
  OpCode.getACL,
  OpCode.getAllChildrenNumber,
  OpCode.getEphemerals,
  OpCode.multiRead,
  OpCode.whoAmI,
  OpCode.sync,
  OpCode.addWatch,
]);
const isRead = ({ op, onlyChecks }: Request): boolean => onlyChecks || READS.has(op);
const isWrite = (request: Request): boolean =>
  !isRead(request) && request.op !== OpCode.removeWatches;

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
  readonly environment: Pick<ClientEnvironment, "monotonicMs">;
  readonly observer: ClientObserver | undefined;
  readonly renews?: boolean;
  readonly holdsRequests?: boolean;
  readonly completions?: Completions;
  /**
   * Delivers an event to watchers, after the promises of earlier replies and before those of later
   * ones.
   */
  readonly deliver: (watchers: ReadonlySet<Watcher>, event: WatchedEvent) => void;
}

export class RequestStream {
  readonly watches = new WatchRegistry();
  readonly window: SendWindow;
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
  /** Number of the next write to the socket. */
  #batch = 0;
  /** The requests with limits in that write. */
  #limited: Request[] = [];
  readonly #completions: Completions;
  readonly #ignoring: Completions = {
    resolve: (_, value) => this.#observer?.ignored?.({ value }),
    reject: (_, error) => this.#observer?.ignored?.({ error: error() }),
  };
  readonly #renews: boolean;
  readonly #holdsRequests: boolean;

  constructor(options: RequestStreamOptions) {
    this.chroot = options.chroot;
    this.window = new SendWindow(() => options.environment.monotonicMs());
    this.#connection = options.connection;
    this.#observer = options.observer;
    this.#deliver = options.deliver;
    this.#completions = options.completions ?? AT_ONCE;
    this.#renews = options.renews ?? false;
    this.#holdsRequests = options.holdsRequests ?? false;
  }

  /**
   * Whether a request or credentials wait for a reply, apart from requests whose limits tell how
   * long they wait.
   */
  get pending(): boolean {
    const waits = ({ limited }: Request) =>
      limited === null || !(limited.limit.retry || limited.limit.isOver);
    return this.#queue.some(waits) || this.#credentials.some(({ request }) => request !== null);
  }

  /** The requests without a reply that will set a watch on this path. */
  watching(path: string): Request[] {
    const found: Request[] = [];
    this.#queue.some((request) => {
      if (request.watcher !== null && request.path === path) found.push(request);
      return false;
    });
    return found;
  }

  // ---- outgoing requests

  /** Starts the frame of a request. Write its record, then call `seal`. */
  open(request: Request): JuteWriter {
    const writer = this.#writer;
    // Removes an unfinished frame whose record could not be written because of an argument of the
    // wrong type.
    if (this.#frameStart >= 0) writer.truncate(this.#frameStart);
    this.#frameStart = writer.offset;
    this.lastXid = this.lastXid === MAX_XID ? 1 : this.lastXid + 1;
    request.xid = this.lastXid;
    writer.int(0);
    writer.int(request.xid);
    writer.int(request.op);
    return writer;
  }

  seal(request: Request, limit: Limit | null = null): void {
    const start = this.#frameStart;
    assert(start >= 0, "A frame is sealed once, after it was opened.");
    this.#frameStart = -1;
    this.#writer.patchInt(start, this.#writer.offset - start - 4);
    if (limit !== null) {
      request.limited = {
        limit,
        detach: limit.onOver(() => this.#abandon(request, limit)),
        frame: undefined,
        attempts: 0,
        isAbandoned: false,
      };
    }
    request.batch = this.#batch;
    this.#queue.push(request);
    if (request.limited !== null) this.#limited.push(request);
    this.#observeRequest(request);
  }

  #wasSent(request: Request): boolean {
    return request.batch < this.#batch;
  }

  /**
   * Rejects a request whose limit is reached. If it was not sent, `take` leaves it out; otherwise
   * its reply is ignored.
   */
  #abandon(request: Request, limit: Limit): void {
    const outcomeUnknown = this.#wasSent(request) && isWrite(request);
    request.watcher = null;
    request.limited!.isAbandoned = true;
    this.#completions.reject(request, () => limit.error(pathOf(request), outcomeUnknown));
  }

  ping(): void {
    const writer = this.#writer;
    writer.int(8);
    writer.int(Xid.ping);
    writer.int(OpCode.ping);
  }

  /**
   * Keeps credentials for this and every later connection. `now`: whether to send them on the
   * present connection.
   */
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
   * The first frames on a new connection: credentials, watches, then the waiting requests. The
   * order matters: without the credentials the requests would be refused, and a watch must be set
   * before a reply that reflects its change.
   */
  resume(): readonly Buffer[] {
    const waiting = this.take();
    for (const credentials of this.#credentials) this.#writeAuth(credentials);
    const ops = writeSetWatches(this.#writer, this.watches, this.lastZxid);
    this.#queue.prepend(ops.map((op) => this.#setWatches(op)));
    return [this.#written(), waiting].filter((bytes) => bytes.length > 0);
  }

  #setWatches(op: number): Request {
    const request = new Request(op, null);
    request.xid = Xid.setWatches;
    this.#observeRequest(request);
    return request;
  }

  /**
   * Returns what is to be sent now. What the window holds back counts as sent, like bytes in the
   * socket's buffer.
   */
  take(): Buffer {
    const urgent = this.#limited.find(({ limited }) => limited!.limit.isUrgent);
    const bytes = this.window.pass(
      this.#limited.length === 0 ? this.#written() : this.#withinLimits(),
      urgent?.xid,
    );
    const overtaken = this.window.firstHeld;
    if (urgent !== undefined && overtaken !== undefined) this.#queue.advance(urgent, overtaken);
    this.#batch++;
    return bytes;
  }

  #written(): Buffer {
    if (this.#frameStart >= 0) {
      this.#writer.truncate(this.#frameStart);
      this.#frameStart = -1;
    }
    return this.#writer.take();
  }

  /** Asks the clock, because the timer of a limit may be late. */
  #withinLimits(): Buffer {
    const bytes = this.#written();
    const frames = framesByXid(bytes);
    const late = new Set<Request>();
    for (const request of this.#limited.splice(0)) {
      const limited = request.limited!;
      limited.frame = frames.get(request.xid);
      limited.attempts++;
      if (limited.limit.isOver) late.add(request);
    }
    if (late.size === 0) return bytes;
    this.#queue.prepend(this.#queue.takeAll().filter((request) => !late.has(request)));
    for (const request of late) {
      const { limit, detach } = request.limited!;
      frames.delete(request.xid);
      detach();
      this.#observe(request, ErrorCode.OPERATIONTIMEOUT, -1);
      this.#abandon(request, limit);
    }
    return Buffer.concat([...frames.values()]);
  }

  // ---- incoming replies

  /**
   * Handles one reply whose xid has been read. Throws JuteError or StreamError if it is invalid.
   */
  reply(xid: number, reader: JuteReader): ReplyFact {
    const zxid = reader.long() as Zxid;
    const err = reader.int();
    if (xid === Xid.ping) return null;
    if (xid === Xid.auth) return this.#authReply(err);
    const request = this.#queue.first();
    if (request === undefined) throw new StreamError(`A reply with xid ${xid} to no request`);
    if (request.xid !== xid) {
      throw new StreamError(
        `A reply with xid ${xid}, expected ${request.xid} (${opName(request.op)})`,
      );
    }
    // Decoded before the request leaves the queue: if decoding fails, the request is rejected
    // together with all others, in order.
    const value = err === ErrorCode.OK ? readReply(request, reader, this.chroot) : undefined;
    this.#queue.shift();
    this.window.answered(xid);
    if (zxid > 0) this.lastZxid = zxid;
    if (request.watcher !== null) this.#watch(request, err);
    this.#observe(request, err, zxid);
    this.#settle(request, err, value);
    return request.op === OpCode.closeSession ? "SESSION_CLOSED" : null;
  }

  #settle(request: Request, err: number, value: unknown): void {
    const completions = request.limited?.isAbandoned ? this.#ignoring : this.#completions;
    request.limited?.detach();
    if (err !== ErrorCode.OK) {
      if (err === ErrorCode.NONODE && request.op === OpCode.exists) {
        completions.resolve(request, null);
      } else {
        completions.reject(request, () => errorFor(err, pathOf(request)));
      }
      return;
    }
    request.succeeded?.();
    if (request.op !== OpCode.multi) return completions.resolve(request, value);
    const results = value as readonly WireMultiResult[];
    const codes = failedResults(results);
    if (codes === null) return completions.resolve(request, multiResults(results, this.chroot));
    const culprit = codes.findIndex(
      (code) => code !== ErrorCode.OK && code !== ErrorCode.RUNTIMEINCONSISTENCY,
    );
    const code = codes[culprit] ?? ErrorCode.RUNTIMEINCONSISTENCY;
    completions.reject(request, () => errorFor(code, request.paths?.[culprit] ?? null, codes));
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
    if (credentials === undefined) {
      throw new StreamError("An answer to credentials that were not sent");
    }
    const { request } = credentials;
    credentials.request = null;
    if (request !== null) this.#settle(request, err, undefined);
    return err === ErrorCode.OK ? null : "AUTH_REFUSED";
  }

  /** Handles one watch event, after its xid. */
  watchEvent(reader: JuteReader): void {
    // The zxid in the header does not raise lastZxid: a txn can cause several events. If the
    // connection breaks between two of them, setting the watch again with this zxid would never
    // report the second.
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
    const parent = this.watches.implied(type, serverPath);
    if (parent === null) return;
    const implied = this.watches.triggered(EventType.childrenChanged, parent);
    this.#deliver(implied, {
      ...event,
      type: "NodeChildrenChanged",
      path: withoutChroot(parent, this.chroot),
    });
  }

  // ---- the end of a connection

  /**
   * Rejects the pending requests with this code, in order. Those that are tried again wait for the
   * next connection.
   */
  fail(code: number, cause?: Error): void {
    const isLoss = code === ErrorCode.CONNECTIONLOSS;
    const errorAt = (path: string | null) =>
      isLoss ? new ConnectionLoss(path, cause) : errorFor(code, path);
    const unsent = framesByXid(this.#written());
    this.#limited = [];
    this.window.clear();
    for (const request of this.#queue.takeAll()) {
      const frame = unsent.get(request.xid) ?? request.limited?.frame;
      this.#observe(request, code, -1);
      if (frame !== undefined && this.#isKept(request, code)) {
        // Each attempt is a request of its own, with a new xid.
        this.open(request).raw(frame.subarray(HEADER_BYTES));
        this.seal(request);
        continue;
      }
      const outcomeUnknown = this.#wasSent(request) && isWrite(request);
      const path = pathOf(request);
      request.limited?.detach();
      this.#completions.reject(request, () =>
        outcomeUnknown ? withUnknownOutcome(errorAt(path)) : errorAt(path),
      );
    }
    this.#unanswered = [];
    for (const credentials of this.#credentials) {
      if (credentials.request !== null) {
        this.#completions.reject(credentials.request, () => errorAt(null));
      }
      credentials.request = null;
    }
  }

  /**
   * A write is sent at most once, and only in the session in which it was called: it may rely on
   * that session's locks.
   */
  #isKept(request: Request, code: number): boolean {
    const { limited } = request;
    if (limited?.limit.isOver) return false;
    const repeats =
      limited?.limit.retry === true && isRead(request) && limited.attempts < MAX_ATTEMPTS;
    if (code === ErrorCode.SESSIONEXPIRED) return this.#renews && repeats;
    const waits = !this.#wasSent(request) && (this.#holdsRequests || limited?.limit.retry === true);
    return code === ErrorCode.CONNECTIONLOSS && (repeats || waits);
  }

  #observeRequest({ xid, op, path }: Request): void {
    if (this.#observer?.requested !== undefined) {
      this.#observer.requested({ ...this.#info(), xid, op, path });
    }
  }

  #observe({ xid, op, path }: Request, err: number, zxid: number): void {
    if (this.#observer?.replied !== undefined) {
      this.#observer.replied({ ...this.#info(), xid, op, path, err, zxid });
    }
  }

  #info(): ConnectionInfo {
    const { sessionId, generation, server } = this.#connection;
    return { sessionId, generation, server };
  }
}

function pathOf({ path, paths }: Request): string | null {
  return path ?? paths?.[0] ?? null;
}

// Restores the client's watches on a new connection (SetWatches; ClientCnxn.primeConnection).

/**
 * Total length of the paths per request, in characters: servers refuse frames above jute.maxbuffer
 * (1 MiB).
 */
const BATCH = 128 * 1024;

/**
 * Writes as many setWatches frames as needed. Each gets one reply, all with the same xid.
 * @param relativeZxid zxid of the last reply that this client has received; the server reports
 * later changes at once
 * @returns the opcode of each frame
 */
function writeSetWatches(
  writer: JuteWriter,
  watches: WatchRegistry,
  relativeZxid: Zxid,
): readonly number[] {
  const ops: number[] = [];
  for (const batch of batches(watches)) {
    // Servers before 3.6 support only the three one-shot kinds.
    const persistent = batch.persistent.length > 0 || batch.recursive.length > 0;
    const op = persistent ? OpCode.setWatches2 : OpCode.setWatches;
    const start = writer.offset;
    writer.int(0);
    writer.int(Xid.setWatches);
    writer.int(op);
    const oneShot = {
      relativeZxid,
      dataWatches: batch.data,
      existWatches: batch.exist,
      childWatches: batch.child,
    };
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
  for (const kind of WATCH_KINDS) {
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
