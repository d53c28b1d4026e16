/**
 * The requests of a client, from their encoding to their replies. This is the client's hot path.
 *
 * Each request is encoded into a shared buffer as a frame (length, xid, opcode, record), and joins
 * a queue. The xid is the request's number. A server replies in the order of the requests, so each
 * reply belongs to the first request of the queue.
 *
 * The stream does not know whether there is a connection. Its owner, `ConnectionCore`, calls `take`
 * to get the bytes to send, `fail` when a connection has ended, and `resume` on a new one.
 *
 * A request can have a limit (limit.ts): the time limit, abort signal and retry policy of its call.
 * Such a request is not sent once its limit has ended, and may be sent again on a new connection.
 */
import type { SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import type { JuteReader } from "../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import type { MultiResult as WireMultiResult } from "../../common/protocol/multi.ts";
import { OpCode, opName, Xid } from "../../common/protocol/opcodes.ts";
import { AuthPacket } from "../../common/protocol/records.ts";
import { EventType } from "../../common/protocol/watch-events.ts";
import { DEFAULT_MAX_REQUEST_BYTES } from "../batches.ts";
import { BadArguments, ConnectionLoss, errorFor, withUnknownOutcome } from "../errors.ts";
import type { ClientEnvironment } from "../io.ts";
import type { Limit } from "../limit.ts";
import type { ClientObserver, ConnectionInfo } from "../observer.ts";
import { errorCodesOf, multiResults, readReply, withChroot, withoutChroot } from "../replies.ts";
import {
  type WatchedEvent,
  type Watcher,
  type WatchKind,
  WatchRegistry,
  watchedEventType,
} from "../watches.ts";
import { type Completions, SYNCHRONOUS_COMPLETIONS } from "./completions.ts";
import { framesByXid, LENGTH_BYTES, Request, RequestQueue } from "./request.ts";
import { SendWindow } from "./send-window.ts";
import { writeSetWatches } from "./set-watches.ts";

/** Requests are encoded into buffers of this size, so that many can be sent with one write. */
const SLAB_BYTES = 64 * 1024;

/** The start of every frame: length, xid and opcode. */
const HEADER_BYTES = 12;

/**
 * After this many connections were lost with an oversized request, such a request rejects with
 * BadArguments. Applications try again after a ConnectionLoss, and would do so for ever.
 */
const MAX_OVERSIZED_LOSSES = 5;

const MAX_XID = 2 ** 31 - 1;

/** What the observer gets as the zxid of a request that has ended without a reply. */
const NO_REPLY_ZXID = -1;

/**
 * How often a read is sent at most. A read that has lost this many connections may itself be the
 * cause, for example because its reply is too large.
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

const isRead = ({ op, hasOnlyChecks }: Request): boolean => hasOnlyChecks || READS.has(op);

/** Whether the request may change the tree. */
const isWrite = (request: Request): boolean =>
  !isRead(request) && request.op !== OpCode.removeWatches;

/** The event that a reply means for the connection's statechart; null for ordinary replies. */
export type ReplyFact = "AUTH_REFUSED" | "SESSION_CLOSED" | null;

/** The server violated the protocol: a reply out of order or without a request. */
export class StreamError extends Error {
  override readonly name = "StreamError";
}

/** The current connection. `ConnectionCore` updates it, and the stream shows it to the observer. */
export interface CurrentConnection {
  sessionId: SessionId;
  generation: number;
  server: string;
}

/** The arguments of one call of `addAuth`. */
interface Credentials {
  readonly scheme: string;
  readonly auth: Buffer | null;
  /** The `addAuth` request that waits for the first answer; null afterwards. */
  request: Request | null;
}

/** The part of `ConnectionCoreOptions` that the stream needs, and the connection. */
export interface RequestStreamOptions {
  readonly chroot: string;
  readonly connection: CurrentConnection;
  readonly environment: Pick<ClientEnvironment, "monotonicMs">;
  readonly observer: ClientObserver | undefined;
  readonly renewsSession?: boolean;
  readonly holdsRequests?: boolean;
  readonly completions?: Completions;
  /**
   * Delivers an event to watchers, after the promises of earlier replies and before those of later
   * ones.
   */
  readonly deliver: (watchers: ReadonlySet<Watcher>, event: WatchedEvent) => void;
}

/** Encodes requests, matches replies to them, and passes watch events to their watchers. */
export class RequestStream {
  readonly watches = new WatchRegistry();
  readonly window: SendWindow;
  readonly chroot: string;

  /** Largest zxid in a reply. A server that is behind it must not serve this client. */
  lastZxid = 0 as Zxid;

  /** Xid of the latest request; right after an operation was called, this is its xid. */
  lastXid = 0;

  /** Servers take requests of this size: it is the default limit, or they have answered one. */
  #acceptedBytes = DEFAULT_MAX_REQUEST_BYTES;

  /** How many connections were lost with a larger request since `#acceptedBytes` was set. */
  #oversizedLosses = 0;

  readonly #connection: CurrentConnection;
  readonly #observer: ClientObserver | undefined;
  readonly #deliver: RequestStreamOptions["deliver"];
  readonly #writer = new JuteWriter(SLAB_BYTES);
  readonly #queue = new RequestQueue();
  readonly #credentials: Credentials[] = [];

  /** Credentials sent to the current server and not answered yet. */
  #unansweredCredentials: Credentials[] = [];

  /** Where the frame between `open` and `seal` starts in the writer; -1 if there is none. */
  #frameStart = -1;

  /** The number of the next batch. A batch is what one call of `take` returns. */
  #batch = 0;

  /** The requests of the next batch that have a limit. */
  #limitedInBatch: Request[] = [];

  readonly #completions: Completions;

  /** Gets the replies to abandoned requests, whose promises have been rejected already. */
  readonly #abandonedCompletions: Completions = {
    resolve: (_, value) => this.#observer?.ignored?.({ value }),
    reject: (_, error) => this.#observer?.ignored?.({ error: error() }),
  };

  readonly #renewsSession: boolean;
  readonly #holdsRequests: boolean;

  constructor(options: RequestStreamOptions) {
    this.chroot = options.chroot;
    this.window = new SendWindow(() => options.environment.monotonicMs());
    this.#connection = options.connection;
    this.#observer = options.observer;
    this.#deliver = options.deliver;
    this.#completions = options.completions ?? SYNCHRONOUS_COMPLETIONS;
    this.#renewsSession = options.renewsSession ?? false;
    this.#holdsRequests = options.holdsRequests ?? false;
  }

  /**
   * Whether a request or credentials wait for a reply. Requests with `retry` or an ended limit do
   * not count, because their limits say how long their callers wait.
   */
  get pending(): boolean {
    const isAwaited = ({ limited }: Request) =>
      limited === null || !(limited.limit.retry || limited.limit.hasEnded);
    return this.#queue.some(isAwaited) || this.#credentials.some(({ request }) => request !== null);
  }

  /** The requests without a reply that will set a watch on this path. */
  pendingWatches(path: string): Request[] {
    const serverPath = withChroot(path, this.chroot);
    const isOnPath = (request: Request): boolean =>
      request.absolutePath === null ? request.path === path : request.absolutePath === serverPath;

    const found: Request[] = [];
    this.#queue.some((request) => {
      if (request.watcher !== null && isOnPath(request)) found.push(request);
      return false;
    });
    return found;
  }

  // ---- outgoing requests

  /** Starts the frame of a request. Write its record, then call `seal`. */
  open(request: Request): JuteWriter {
    const writer = this.#writer;

    // If the previous frame was never sealed, an argument of the wrong type made its encoding
    // throw. That partial frame must not be sent.
    if (this.#frameStart >= 0) writer.truncate(this.#frameStart);
    this.#frameStart = writer.offset;

    this.lastXid = this.lastXid === MAX_XID ? 1 : this.lastXid + 1;
    request.xid = this.lastXid;

    writer.int(0); // the length, which `seal` fills in
    writer.int(request.xid);
    writer.int(request.op);
    return writer;
  }

  /** Completes the frame that `open` has started, and queues the request for its reply. */
  seal(request: Request, limit: Limit | null = null): void {
    const start = this.#frameStart;
    assert(
      start >= 0,
      "The client finishes encoding a request only once, and only after it has begun it.",
    );
    this.#frameStart = -1;
    request.bytes = this.#writer.offset - start - LENGTH_BYTES;
    this.#writer.patchInt(start, request.bytes);

    if (limit !== null) {
      request.limited = {
        limit,
        detach: limit.onEnd(() => this.#abandon(request, limit)),
        frame: undefined,
        attempts: 0,
        isAbandoned: false,
      };
    }

    request.batch = this.#batch;
    this.#queue.push(request);
    if (request.limited !== null) this.#limitedInBatch.push(request);
    this.#observeRequest(request);
  }

  #wasSent(request: Request): boolean {
    return request.batch < this.#batch;
  }

  /**
   * Rejects a request whose limit has ended. If the request has not been sent, `take` leaves it
   * out. Otherwise it stays in the queue, and its reply is ignored.
   */
  #abandon(request: Request, limit: Limit): void {
    const outcomeUnknown = this.#wasSent(request) && isWrite(request);
    request.watcher = null;
    request.limited!.isAbandoned = true;
    this.#completions.reject(request, () => limit.error(pathOf(request), { outcomeUnknown }));
  }

  /** Writes a ping. Its xid is reserved, so it needs no place in the queue. */
  ping(): void {
    const writer = this.#writer;
    writer.int(HEADER_BYTES - LENGTH_BYTES);
    writer.int(Xid.ping);
    writer.int(OpCode.ping);
  }

  /** Keeps credentials for every later connection, and sends them now if there is a connection. */
  addAuth(
    scheme: string,
    auth: Buffer | null,
    request: Request,
    { isConnected }: { readonly isConnected: boolean },
  ): void {
    // The secret is copied, because a careful caller wipes its buffer after the call.
    const credentials: Credentials = { scheme, auth: auth && Buffer.from(auth), request };
    this.#credentials.push(credentials);
    if (isConnected) this.#writeAuth(credentials);
  }

  #writeAuth(credentials: Credentials): void {
    const writer = this.#writer;
    const start = writer.offset;
    writer.int(0); // the length, which is filled in below
    writer.int(Xid.auth);
    writer.int(OpCode.auth);
    AuthPacket.write(writer, { type: 0, scheme: credentials.scheme, auth: credentials.auth });
    writer.patchInt(start, writer.offset - start - LENGTH_BYTES);

    this.#unansweredCredentials.push(credentials);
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
    this.#queue.prepend(ops.map((op) => this.#newSetWatchesRequest(op)));

    return [this.#takeFrames(), waiting].filter((bytes) => bytes.length > 0);
  }

  #newSetWatchesRequest(op: number): Request {
    const request = new Request(op, null);
    request.xid = Xid.setWatches;
    this.#observeRequest(request);
    return request;
  }

  /**
   * Returns the bytes to send now. Requests that the send window holds back count as sent, just
   * like bytes in a socket's buffer.
   */
  take(): Buffer {
    const urgent = this.#limitedInBatch.find(({ limited }) => limited!.limit.isUrgent);
    const written =
      this.#limitedInBatch.length === 0 ? this.#takeFrames() : this.#takeFramesWithinLimits();
    const bytes = this.window.pass(written, urgent?.xid);

    // An urgent request overtakes those that are held back, and so will its reply.
    const overtakenXid = this.window.firstHeldXid;
    if (urgent !== undefined && overtakenXid !== undefined) {
      this.#queue.moveBefore(urgent, overtakenXid);
    }

    this.#batch++;
    return bytes;
  }

  /** Takes all complete frames out of the writer. */
  #takeFrames(): Buffer {
    if (this.#frameStart >= 0) {
      this.#writer.truncate(this.#frameStart);
      this.#frameStart = -1;
    }
    return this.#writer.take();
  }

  /**
   * Like `#takeFrames`, but leaves out and rejects the requests whose limits have ended. Each limit
   * is asked here, because its timer may fire late, and a write must not be sent after its
   * deadline.
   */
  #takeFramesWithinLimits(): Buffer {
    const bytes = this.#takeFrames();
    const frames = framesByXid(bytes);

    // Each request keeps its frame, in case it has to be sent again.
    const late = new Set<Request>();
    for (const request of this.#limitedInBatch.splice(0)) {
      const limited = request.limited!;
      limited.frame = frames.get(request.xid);
      limited.attempts++;
      if (limited.limit.hasEnded) late.add(request);
    }
    if (late.size === 0) return bytes;

    // The server will never reply to these requests, so they leave the queue.
    this.#queue.prepend(this.#queue.takeAll().filter((request) => !late.has(request)));
    for (const request of late) {
      const { limit, detach } = request.limited!;
      frames.delete(request.xid);
      detach();
      this.#observeReply(request, ErrorCode.OPERATIONTIMEOUT, NO_REPLY_ZXID);
      this.#abandon(request, limit);
    }
    return Buffer.concat([...frames.values()]);
  }

  // ---- incoming replies

  /**
   * Handles one reply, of which the caller has read the xid.
   * @throws JuteError or StreamError if the reply is invalid
   */
  reply(xid: number, reader: JuteReader): ReplyFact {
    const zxid = reader.long() as Zxid;
    const err = reader.int();
    if (xid === Xid.ping) return null;
    if (xid === Xid.auth) return this.#authReply(err);

    const request = this.#queue.first();
    if (request === undefined)
      throw new StreamError(
        `The server sent a reply with the xid ${xid}, but no request is waiting for a reply`,
      );
    if (request.xid !== xid) {
      throw new StreamError(
        `The server sent a reply with the xid ${xid}, but it should first have replied to the ` +
          `request with the xid ${request.xid} (${opName(request.op)})`,
      );
    }

    // The reply is decoded before the request leaves the queue. If decoding throws, the request is
    // then rejected together with all others, in order.
    const value = err === ErrorCode.OK ? readReply(request, reader, this.chroot) : undefined;
    this.#queue.shift();
    this.window.answered(xid);

    if (request.bytes > this.#acceptedBytes) {
      this.#acceptedBytes = request.bytes;
      this.#oversizedLosses = 0;
    }

    // Many watches take several setWatches requests. Until the last one is answered, missed events
    // may be still to come, and another connection would have to ask for them from the old zxid.
    const isRestoringWatches = xid === Xid.setWatches && this.#queue.first()?.xid === xid;
    if (zxid > 0 && !isRestoringWatches) this.lastZxid = zxid;

    if (request.watcher !== null) this.#registerWatch(request, err);
    this.#observeReply(request, err, zxid);
    this.#settle(request, err, value);
    return request.op === OpCode.closeSession ? "SESSION_CLOSED" : null;
  }

  /** Resolves or rejects the promise of a request. */
  #settle(request: Request, err: number, value: unknown): void {
    const completions = request.limited?.isAbandoned
      ? this.#abandonedCompletions
      : this.#completions;
    request.limited?.detach();

    if (err !== ErrorCode.OK) {
      if (err === ErrorCode.NONODE && request.op === OpCode.exists) {
        completions.resolve(request, null);
      } else {
        completions.reject(request, () => errorFor(err, pathOf(request)));
      }
      return;
    }

    request.onSuccess?.();
    if (request.op === OpCode.multi) {
      this.#settleMulti(request, value as readonly WireMultiResult[], completions);
    } else {
      completions.resolve(request, value);
    }
  }

  /**
   * The header of a multi's reply says OK even if the multi has failed. Its results have the
   * errors.
   */
  #settleMulti(
    request: Request,
    results: readonly WireMultiResult[],
    completions: Completions,
  ): void {
    const codes = errorCodesOf(results);
    if (codes === null) {
      completions.resolve(request, multiResults(results, this.chroot));
      return;
    }

    // The ops before the one that failed have the code OK, those after it RUNTIMEINCONSISTENCY.
    const failedIndex = codes.findIndex(
      (code) => code !== ErrorCode.OK && code !== ErrorCode.RUNTIMEINCONSISTENCY,
    );
    const code = codes[failedIndex] ?? ErrorCode.RUNTIMEINCONSISTENCY;
    completions.reject(request, () => errorFor(code, request.paths?.[failedIndex] ?? null, codes));
  }

  /** Registers the watch when its reply arrives; the server sends no event for it earlier. */
  #registerWatch(request: Request, err: number): void {
    // A failed request sets no watch, except `exists`, which then watches for the node's creation.
    let kind: WatchKind | null = err === ErrorCode.OK ? request.watchKind : null;
    if (err === ErrorCode.NONODE && request.op === OpCode.exists) kind = "exist";
    if (kind === null || request.watcher === null || request.path === null) return;

    const serverPath = request.absolutePath ?? withChroot(request.path, this.chroot);
    this.watches.add(kind, serverPath, request.watcher);
  }

  #authReply(err: number): ReplyFact {
    const credentials = this.#unansweredCredentials.shift();
    if (credentials === undefined) {
      throw new StreamError("The server replied to an addAuth that this client did not send");
    }

    const { request } = credentials;
    credentials.request = null;
    if (request !== null) this.#settle(request, err, undefined);
    return err === ErrorCode.OK ? null : "AUTH_REFUSED";
  }

  /** Handles one watch event, of which the caller has read the xid. */
  watchEvent(reader: JuteReader): void {
    // The zxid in the header must not raise `lastZxid`, because a txn can cause several events. If
    // the connection broke between two of them, the watches would be restored relative to this
    // zxid, and the second event would never be reported.
    const zxid = reader.long();
    reader.int(); // the error code
    const type = reader.int();
    reader.int(); // the state of the session
    const serverPath = reader.ustring() ?? "";

    const name = watchedEventType(type);
    if (name === undefined)
      throw new StreamError(`The server sent a watch event of the unknown type ${type}`);
    const path = withoutChroot(serverPath, this.chroot);
    const event: WatchedEvent = { type: name, state: "SyncConnected", path };
    this.#observer?.notified?.(event, zxid, this.#connectionInfo());

    const watchers = this.watches.trigger(type, serverPath);
    if (watchers.size > 0) this.#deliver(watchers, event);

    // A recursive watch gets no NodeChildrenChanged from the server. If such a watch stands in for
    // the other watches of the parent, the client makes that event up for them.
    const parent = this.watches.parentWithImpliedEvent(type, serverPath);
    if (parent === null) return;

    const implied = this.watches.trigger(EventType.childrenChanged, parent);
    this.#deliver(implied, {
      ...event,
      type: "NodeChildrenChanged",
      path: withoutChroot(parent, this.chroot),
    });
  }

  // ---- the end of a connection

  /**
   * Names a request that may have ended the connection by its size; null if there is no such
   * request. A server does not answer a request that is too large, but only closes the connection.
   */
  describeOversizedRequest(): string | null {
    const request = this.#queue.find(
      (request) => request.bytes > DEFAULT_MAX_REQUEST_BYTES && this.#wasSent(request),
    );
    return request === undefined ? null : describeOversized(request);
  }

  /**
   * Counts the loss of a connection if an oversized request may have caused it.
   * @returns that request, if this has happened too often to be chance
   */
  #blameOversizedRequest(): Request | undefined {
    const request = this.#queue.find(
      (request) => request.bytes > this.#acceptedBytes && this.#wasSent(request),
    );
    if (request === undefined) return undefined;

    this.#oversizedLosses++;
    return this.#oversizedLosses >= MAX_OVERSIZED_LOSSES ? request : undefined;
  }

  /**
   * Rejects the pending requests with this error code, in order. Requests that may be sent on the
   * next connection are queued again instead.
   */
  fail(code: number, cause?: Error): void {
    const isLoss = code === ErrorCode.CONNECTIONLOSS;
    const errorAt = (path: string | null) =>
      isLoss ? new ConnectionLoss(path, cause) : errorFor(code, path);
    const oversized = isLoss ? this.#blameOversizedRequest() : undefined;

    const unsent = framesByXid(this.#takeFrames());
    this.#limitedInBatch = [];
    this.window.clear();

    for (const request of this.#queue.takeAll()) {
      const frame = unsent.get(request.xid) ?? request.limited?.frame;
      this.#observeReply(request, code, NO_REPLY_ZXID);

      if (frame !== undefined && request !== oversized && this.#survivesFailure(request, code)) {
        // Each attempt is a request of its own, with a new xid.
        this.open(request).raw(frame.subarray(HEADER_BYTES));
        this.seal(request);
        continue;
      }

      // A write that was sent may have taken effect although its reply is lost.
      const outcomeUnknown = this.#wasSent(request) && isWrite(request);
      const path = pathOf(request);
      request.limited?.detach();
      this.#completions.reject(request, () => {
        const error = request === oversized ? tooLargeError(request) : errorAt(path);
        return outcomeUnknown ? withUnknownOutcome(error) : error;
      });
    }

    // Calls of `addAuth` fail too, but their credentials are kept for the next connection.
    this.#unansweredCredentials = [];
    for (const credentials of this.#credentials) {
      if (credentials.request !== null) {
        this.#completions.reject(credentials.request, () => errorAt(null));
      }
      credentials.request = null;
    }
  }

  /**
   * Whether a request survives a failure with this code, and is sent on the next connection. A
   * write is sent at most once, and only in the session in which it was called, because it may rely
   * on the locks of that session.
   */
  #survivesFailure(request: Request, code: number): boolean {
    const { limited } = request;
    if (limited?.limit.hasEnded) return false;

    const mayRepeat =
      limited?.limit.retry === true && isRead(request) && limited.attempts < MAX_ATTEMPTS;
    if (code === ErrorCode.SESSIONEXPIRED) return this.#renewsSession && mayRepeat;

    const waitsForConnection =
      !this.#wasSent(request) && (this.#holdsRequests || limited?.limit.retry === true);
    return code === ErrorCode.CONNECTIONLOSS && (mayRepeat || waitsForConnection);
  }

  #observeRequest({ xid, op, path }: Request): void {
    if (this.#observer?.requested !== undefined) {
      this.#observer.requested({ ...this.#connectionInfo(), xid, op, path });
    }
  }

  #observeReply({ xid, op, path }: Request, err: number, zxid: number): void {
    if (this.#observer?.replied !== undefined) {
      this.#observer.replied({ ...this.#connectionInfo(), xid, op, path, err, zxid });
    }
  }

  #connectionInfo(): ConnectionInfo {
    const { sessionId, generation, server } = this.#connection;
    return { sessionId, generation, server };
  }
}

/** The path to name in an error: the request's own, or the first one of a multi. */
function pathOf({ path, paths }: Request): string | null {
  return path ?? paths?.[0] ?? null;
}

/** Names the size of a request, the servers' default limit, and the remedy. */
function describeOversized(request: Request): string {
  const path = pathOf(request);
  return (
    `the request${path === null ? "" : ` for ${path}`} has ${request.bytes} bytes, and a ` +
    "server closes the connection if a request exceeds jute.maxbuffer, which is " +
    `${DEFAULT_MAX_REQUEST_BYTES} bytes by default. Send less data, or raise jute.maxbuffer ` +
    "on all servers"
  );
}

/** The error of a request that the servers evidently do not take. */
function tooLargeError(request: Request): BadArguments {
  return new BadArguments(
    pathOf(request),
    "The connection was closed again and again while large requests were being sent: " +
      `${describeOversized(request)}`,
  );
}
