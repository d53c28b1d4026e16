/**
 * The part of the simulator's oracle that judges one client connection. It sees the bytes at the
 * server's socket, so it works for any client.
 *
 * Each answer and watch event carries a zxid. The `Ledger` has the reference tree at that zxid (a
 * `Version`), from which this class computes what the server must have sent. `verdict.require`
 * names the rules, which rules.ts explains.
 */

import type { Answer } from "../../../harness/requests/expected-writes.ts";
import { digestOf } from "../../../harness/requests/request-source.ts";
import { Frames } from "../../../harness/wire/frames.ts";
import { isWrite, type Request } from "../../../harness/wire/messages.ts";
import { difference, formatValue } from "../../../linearizability/server-rules/difference.ts";
import { SESSION_HOLDS, TRUSTED_SHARE } from "../../../spec/invariants/session.invariants.ts";
import { type Caller, may } from "../../../spec/models/permissions.ts";
import { Watches } from "../../../spec/models/watches.ts";
import type { Change } from "../../../spec/models/znode-tree.ts";
import { ANSWER_UNTIL, REPORT_WITHIN } from "../../../spec/session/lease-renewal.machine.ts";
import { ErrorCode, errorName } from "../../../src/common/protocol/error-codes.ts";
import type { JuteReader } from "../../../src/common/protocol/jute/jute-reader.ts";
import { FEATURE_FLAGS_PATH } from "../../../src/common/protocol/keeper.ts";
import { OpCode, opName, Xid } from "../../../src/common/protocol/opcodes.ts";
import { ReplyHeader, WatcherEvent } from "../../../src/common/protocol/records.ts";
import { EventType, KeeperState } from "../../../src/common/protocol/watch-events.ts";
import type { ServerConfig } from "../../../src/server/config/config.ts";
import { CONFIG_PATH } from "../../../src/server/tree/database.ts";
import { expectedRead } from "./expected-reads.ts";
import {
  type Call,
  describeCall,
  describeVersion,
  hex,
  NEVER,
  OUTPUT_DELAY_MS,
  type Session,
  type Version,
} from "./facts.ts";
import { type ConnectionContext, Handshake } from "./handshake.ts";
import { errorsOf } from "./ledger.ts";
import { isTaken, readAnswer, readRequest } from "./messages.ts";

/** A watch event that the server owes to the client. */
interface DueEvent extends Change {
  readonly zxid: number;

  /**
   * Whether the server may leave it out. That is so if the permission depends on a login, because
   * the answer to a login does not say between which txns it took effect.
   */
  readonly isOptional: boolean;

  /** When the oracle has found that the server has applied the txn. */
  readonly sinceMs: number;
}

export class Conversation {
  readonly context: ConnectionContext;

  /** The watches that the server must have for this connection. */
  readonly watches = new Watches();
  readonly handshake: Handshake;

  /** Whether its large requests and those of other connections may not have fitted together. */
  mayLackRoom = false;

  /** Frames from the client, and to it. */
  readonly #in = new Frames();
  readonly #out = new Frames();

  /** Unanswered requests, oldest first. Pings and logins may overtake the others. */
  readonly #waiting: Call[] = [];
  #calls = 0;
  #lastWrite: Call | null = null;

  /**
   * The client's identities at three stages: with all logins that the server has received, with
   * those that it has answered, and with those that it had answered at the last `advance`.
   */
  readonly #callers: Record<"received" | "answered" | "seen", Caller>;

  /** Whether the first request has read Keeper's feature flags; null before its answer. */
  #isClickHouse: boolean | null = null;

  /** The zxid of the last answer or event. */
  #shownZxid: number | null = null;

  /** The version up to which the watches have fired, and the events that are not sent yet. */
  #seen: Version | null = null;
  #due: DueEvent[] = [];

  /** Events without a zxid. A server sends those for a setWatches, right before its answer. */
  readonly #missedEvents: string[] = [];

  /** Whether the client has sent something after which the server closes the connection. */
  #hasLastRequest = false;

  /** When the server has last received bytes, and last answered the oldest waiting request. */
  #receivedMs: number;
  #answeredMs = 0;

  /** When the client has last spoken after a silence in which its lease could not be renewed. */
  #returnedMs = 0;

  /** See `Call.beganMs`. */
  #beganMs = 0;

  /** When an answer has last let the client believe that its session is alive. */
  #confirmedMs = 0;

  /** Whether the client has ever been silent for two thirds of its session timeout. */
  #wasSilent = false;
  #isClosed = false;

  constructor(context: ConnectionContext) {
    const { config, clock } = context.facts;
    const caller = {
      ids: [{ scheme: "ip", id: "127.0.0.1" }],
      skipAcl: config.skipAcl,
      enforceQuota: config.enforceQuota,
    };

    this.context = context;
    this.handshake = new Handshake(context);
    this.#callers = { received: caller, answered: caller, seen: caller };
    this.#receivedMs = clock.nowMs;
  }

  /** The server has received these bytes. */
  received(chunk: Buffer): void {
    const { handshake, context } = this;
    const { clock, config } = context.facts;
    this.#wasSilent ||= this.#isSilent;
    if (this.#hasOldLease) this.#returnedMs = clock.nowMs;
    this.#receivedMs = clock.nowMs;
    if (!this.#in.isWithinFrame) this.#beganMs = clock.nowMs;

    // ClickHouse may send longer frames. Any other client loses its connection for them.
    const maxBytes = config.keeperExtensions ? config.maxListBytes : config.juteMaxBuffer;
    const frames = this.#hasLastRequest ? [] : this.#in.of(chunk, maxBytes);
    for (const frame of frames) {
      if (handshake.request === undefined) {
        handshake.received(frame);
      } else if (!this.#hasLastRequest) {
        this.#requested(frame);
      }
    }

    this.#hasLastRequest ||= this.#in.isBroken;
    if (handshake.session !== null) handshake.session.activeMs = clock.nowMs;
  }

  /** The server sends these bytes. */
  sent(chunk: Buffer): void {
    const { handshake, context } = this;
    // The answer to a four-letter word has no frames.
    if (!handshake.request) return;

    for (const frame of this.#out.of(chunk, 2 ** 28)) {
      if (handshake.response !== null) {
        this.#message(frame, handshake.session!);
      } else {
        // Writes that came right behind the ConnectRequest get their session only now.
        const hadSession = handshake.session !== null;
        handshake.sent(frame);
        if (!hadSession) for (const call of this.#waiting) this.#register(call);
      }
    }

    context.facts.verdict.require(
      "RepliesInOrder",
      !this.#out.isBroken,
      () => `${this} gets bytes that are no frame`,
    );
  }

  closedByServer(): void {
    const { session, answeredMs } = this.handshake;
    this.#isClosed = true;

    // An answer with the end of the connection right behind it does not let a client believe in its
    // session.
    const hasJustAnswered =
      Math.max(this.#confirmedMs, answeredMs) === this.context.facts.clock.nowMs;
    if (session !== null && hasJustAnswered) session.ownerAnsweredMs = NEVER;
  }

  /** Whether the client has given the server a reason to close the connection. */
  get mayBeClosed(): boolean {
    const isSilent = this.#wasSilent || this.#isSilent;
    const hasLongFrame = this.#in.longestBytes > this.context.facts.config.juteMaxBuffer;
    if (hasLongFrame && this.#isClickHouse !== true) return true;

    return this.#hasLastRequest || isSilent || this.mayLackRoom || this.handshake.mayBeClosed;
  }

  /** The most that this connection can hold of `largeRequestMaxBytes`. */
  get largeBytes(): number {
    const { largeRequestThresholdBytes } = this.context.facts.config;
    const { longestBytes } = this.#in;
    const isLarge = largeRequestThresholdBytes >= 0 && longestBytes > largeRequestThresholdBytes;
    return isLarge ? longestBytes : 0;
  }

  /** The oldest request without an answer, and since when it has been the next in line. */
  get awaited(): { readonly what: () => string; readonly sinceMs: number } | null {
    const [call] = this.#waiting;
    const { request, response, arrivedMs } = this.handshake;
    if (request && response === null) {
      return { what: () => `the ConnectRequest of ${this}`, sinceMs: arrivedMs };
    }
    if (call === undefined) return null;

    // The ping of an owner may wait for the next report, until another request follows it.
    const mayWait = call.type === OpCode.ping && this.handshake.ownsEphemerals;
    const dueMs = Math.min(
      call.arrivedMs + (mayWait ? this.handshake.timeoutMs * REPORT_WITHIN : 0),
      this.#waiting[1]?.arrivedMs ?? Number.POSITIVE_INFINITY,
    );

    // If a fault has delayed an answer until the lease is old, it waits for the client to speak.
    const { clock, quietSinceMs } = this.context.facts;
    const renewableMs = this.#hasOldLease ? clock.nowMs : this.#returnedMs;
    const heldUntilMs = call.arrivedMs < quietSinceMs ? renewableMs : 0;

    const sinceMs = Math.max(dueMs, heldUntilMs, this.#answeredMs);
    return { what: () => describeCall(call), sinceMs };
  }

  /**
   * The oldest event that the server should have sent by now. That is certain only if the client
   * waits for no answer, and either needs no lease or is so active that its lease can be renewed.
   */
  owedEvent(): DueEvent | undefined {
    const { facts, ledger, process } = this.context;
    const applied = ledger.at(process.database.lastProcessedZxid);
    const isActive = facts.clock.nowMs - this.#receivedMs < this.handshake.timeoutMs / 4;
    if (!applied?.isCommitted || this.awaited !== null || this.mayBeClosed) return undefined;
    if (!isActive && this.handshake.ownsEphemerals) return undefined;

    this.advance(applied);
    return this.#due.find(({ isOptional }) => !isOptional);
  }

  toString(): string {
    return `connection ${this.context.connection} to s${this.context.server}`;
  }

  /** Fires the watches for all txns up to this version, and records the events that are due. */
  advance(to: Version): void {
    const { answered, seen } = this.#callers;

    let version = this.#seen ?? to;
    while (version.zxid < to.zxid) {
      version = version.next!;
      for (const change of version.changes) {
        if (this.watches.fire(change) && may(answered, "read", change.acl!)) {
          this.#due.push({
            ...change,
            zxid: version.zxid,
            sinceMs: this.context.facts.clock.nowMs,
            isOptional: !may(seen, "read", change.acl!),
          });
        }
      }
    }

    if (to.zxid >= (this.#seen?.zxid ?? 0)) this.#seen = to;
    this.#callers.seen = answered;
  }

  get #isSilent(): boolean {
    return (
      this.context.facts.clock.nowMs - this.#receivedMs > this.handshake.timeoutMs * TRUSTED_SHARE
    );
  }

  /** Whether the client is an owner, and has been silent for too long to be answered. */
  get #hasOldLease(): boolean {
    const silentMs = this.context.facts.clock.nowMs - this.#receivedMs;
    return silentMs >= this.handshake.timeoutMs * ANSWER_UNTIL && this.handshake.ownsEphemerals;
  }

  #requested(frame: JuteReader): void {
    const { facts, ledger, server, connection } = this.context;
    const bytes = frame.remaining;
    const xid = frame.int();
    const type = frame.int();
    const request = readRequest(type, frame);
    const caller =
      request?.type === OpCode.auth
        ? loggedIn(this.#callers.received, request, facts.config)
        : this.#callers.received;

    const loginError = loginErrorOf(type, caller, facts.config);

    const call: Call = {
      type,
      xid,
      request,
      bytes,
      server,
      connection,
      index: this.#calls++,
      caller: caller ?? this.#callers.received,
      arrivedMs: facts.clock.nowMs,
      beganMs: this.#beganMs,
      after: ledger.committed,
      voters: ledger.voters,
      previousWrite: this.#lastWrite,
      zxid: null,
      loginError,
      isRefused: loginError !== 0 || isTooLong({ type, bytes }, facts.config),
    };

    this.#callers.received = call.caller;
    this.#hasLastRequest =
      loginError !== 0 || type === OpCode.closeSession || !isTaken(type, facts.config);

    // A write that is too long fails like any invalid one, but without a txn.
    if (isWrite(type) && !call.isRefused) this.#lastWrite = call;
    this.#waiting.push(call);
    this.#register(call);
    if (type !== OpCode.ping) facts.addToTimeline?.(`→ ${describeCall(call)}`);
  }

  /** Adds a write to its session, where the ledger looks for the request of a txn. */
  #register(call: Call): void {
    const { session } = this.handshake;
    if (session === null || !isWrite(call.type) || call.loginError !== 0) return;
    session.isGivenUp ||= call.type === OpCode.closeSession;
    session.writes.set(call.xid, [...(session.writes.get(call.xid) ?? []), call]);
  }

  /** Judges a frame after the handshake: a watch event, or an answer. */
  #message(frame: JuteReader, session: Session): void {
    const { verdict, clock, addToTimeline } = this.context.facts;
    const { xid, zxid, err } = ReplyHeader.read(frame);
    session.activeMs = clock.nowMs;
    if (xid === Xid.notification) {
      this.#event(WatcherEvent.read(frame), zxid);
      return;
    }

    const mayOvertake = xid === Xid.ping || xid === Xid.auth;
    const index = mayOvertake ? this.#waiting.findIndex((call) => call.xid === xid) : 0;

    const call = this.#waiting[index];
    const isInOrder = verdict.require(
      "RepliesInOrder",
      call?.xid === xid,
      () =>
        `${this} gets an answer to #${xid}, and waits for ${call ? describeCall(call) : "none"}`,
    );
    if (!isInOrder || call === undefined) return;
    this.#waiting.splice(index, 1);
    if (index === 0) this.#answeredMs = clock.nowMs;

    const { largeRequestMaxBytes } = this.context.facts.config;
    verdict.require(
      "LargeRequestsFit",
      call.bytes <= largeRequestMaxBytes,
      () => `${describeCall(call)} is answered, and has ${call.bytes} bytes`,
    );

    const answer = readAnswer(call.type, err, frame);
    if (xid !== Xid.ping)
      addToTimeline?.(`← #${xid} on ${this} at ${hex(zxid)}: ${formatValue(answer)}`);
    const wrong = difference(answer, this.#expected(call, zxid, err, session));
    verdict.count(`${opName(call.type)} ${errorName(err)}`);
    verdict.require(
      "AnswerFollowsModel",
      wrong === null,
      () => `in the answer to ${describeCall(call)} at ${hex(zxid)}, ${wrong}`,
    );

    // Even if the connection ends right behind it, this answer would start the work under a lock.
    if (this.#seen !== null && clock.nowMs > session.expiredMs + OUTPUT_DELAY_MS) {
      verdict.require(
        "ConnectedMeansAlive",
        xid < 0 || this.#seen.tree.ephemeralsOf(session.id).length === 0,
        () => `${describeCall(call)} is answered from a tree in which ${session} still owns a node`,
      );
    }

    if (!this.#hasLastRequest && err !== ErrorCode.SESSIONEXPIRED) {
      this.#confirmsSession(call, session);
    }
  }

  /** An answer lets the client believe that its session is alive. An owner relies on that. */
  #confirmsSession(call: Call, session: Session): void {
    const { verdict, clock } = this.context.facts;

    this.handshake.answered(call.arrivedMs);
    this.#confirmedMs = clock.nowMs;
    if (clock.nowMs <= session.expiredMs + OUTPUT_DELAY_MS || !this.handshake.ownsEphemerals)
      return;

    // The answer does no harm if the server closes the connection at the same moment.
    const facts = () => `${describeCall(call)} is answered after ${session} has expired`;
    clock.after(0, () => verdict.require("ConnectedMeansAlive", this.#isClosed, facts));
  }

  /** The right answer to a request at this zxid. It also checks the rules about order. */
  #expected(call: Call, zxid: number, err: number, session: Session): Answer {
    const { verdict, config } = this.context.facts;
    const { type, request } = call;
    if (call.loginError !== 0) return call.loginError;
    if (!isTaken(type, config)) return ErrorCode.UNIMPLEMENTED;
    if (type === OpCode.auth) {
      this.#callers.answered = call.caller;
      return {};
    }

    const version = this.#show(zxid, () => `the answer to ${describeCall(call)}`);
    if (version === null) return err;

    // All events up to this zxid must have come before the answer.
    const lost = this.#due.splice(0).find(({ isOptional }) => !isOptional);
    verdict.require(
      "EventsFollowModel",
      lost === undefined,
      () =>
        `${describeCall(call)} is answered without the event ${lost!.kind} ${lost!.path} ` +
        `of ${hex(lost!.zxid)}`,
    );

    if (type === OpCode.ping) return {};

    // A server does not look at a request that it throttles.
    if (err !== ErrorCode.THROTTLEDOP) {
      this.#isClickHouse ??=
        request?.type === OpCode.getData && request.path === FEATURE_FLAGS_PATH;
    }

    const refusal = this.#refusal(call, err);
    if (refusal !== 0) {
      call.isRefused = true;
      verdict.require(
        "WritesInOrder",
        !session.committedWrites.includes(call),
        () => `${describeCall(call)} is refused, and has taken effect`,
      );
      return refusal;
    }

    this.#checkOrder(call, zxid, session);
    if (type === OpCode.sync) this.context.synced(call, zxid);
    if (!isWrite(type)) {
      return request === null
        ? ErrorCode.MARSHALLINGERROR
        : this.#read(call, request, version, session);
    }

    // The end of a local session makes no txn.
    const mayBeLocal =
      (config.localSessionsEnabled || session.isReadOnly) && !version.tree.sessions.has(session.id);
    if (type === OpCode.closeSession && mayBeLocal) return {};

    // A write is answered at the zxid of its own txn.
    const isOwn =
      version.calls.includes(call) && !errorsOf(version.txn!.body).includes(ErrorCode.SESSIONMOVED);
    verdict.require(
      "AcknowledgedIsCommitted",
      isOwn,
      () => `${describeCall(call)} gets ${errorName(err)} at ${describeVersion(version)}`,
    );
    return version.answer;
  }

  /** The error with which a server may, or must, answer without asking its leader; 0 if none. */
  #refusal({ type, bytes, arrivedMs, beganMs }: Call, err: number): number {
    const { config, clock } = this.context.facts;
    const { request, response, session } = this.handshake;

    const maxWaitMs = config.throttledOpWaitTimeMs;
    const mayBeThrottled =
      maxWaitMs > 0 && clock.nowMs - arrivedMs >= maxWaitMs * 0.9 && type !== OpCode.closeSession;
    if (err === ErrorCode.THROTTLEDOP && mayBeThrottled) return err;

    if (isTooLong({ type, bytes }, config)) return ErrorCode.BADARGUMENTS;

    // A write right behind a ConnectRequest may be refused if the client may have opened another
    // connection since. Before an upgrade, no txn shows whether it has returned to its own server,
    // and a loaded tree shows no moves at all.
    const isEarlyWrite = isWrite(type) && beganMs <= this.handshake.answeredMs;
    const unknownUpTo = Math.max(session!.upgradedAt, this.context.loadedZxid());
    const mayBeAbandoned = session!.timeoutsMs.length > 2 || request!.lastZxidSeen < unknownUpTo;
    if (err === ErrorCode.CONNECTIONLOSS && isEarlyWrite && mayBeAbandoned) {
      this.#hasLastRequest = true;
      return err;
    }

    const needsLeader = type === OpCode.sync || (isWrite(type) && type !== OpCode.closeSession);
    return response!.readOnly && needsLeader ? ErrorCode.NOTREADONLY : 0;
  }

  /** Judges the zxid of an answer against the order of the session's committed writes. */
  #checkOrder(call: Call, zxid: number, { committedWrites, firstAnswers }: Session): void {
    const { verdict, isBesideApache } = this.context.facts;
    const { connection, index } = call;
    const answered = () => `${describeCall(call)} is answered at ${hex(zxid)}`;

    const last = committedWrites.findLast((write) => write.zxid! <= zxid);
    const overtakes = last?.connection === connection && last.index > index;
    verdict.require(
      "NoWriteOvertakes",
      !overtakes,
      () => `${answered()}, which shows ${describeCall(last!)}`,
    );

    // The first answer on a connection must show all writes of older connections that took effect.
    if (firstAnswers.has(connection) || this.handshake.response!.readOnly) return;
    if (isBesideApache && call.xid === Xid.setWatches) return;

    firstAnswers.set(connection, zxid);
    for (const write of committedWrites.filter((later) => later.zxid! > zxid)) {
      verdict.require(
        "NoWriteReturns",
        SESSION_HOLDS.NoWriteReturns({ ofWrite: write.connection, newestAnswered: connection }),
        () => `${answered()}, before ${describeCall(write)}`,
      );
    }
  }

  /** The right answer to a read. It also checks the events that a setWatches has caused. */
  #read(call: Call, request: Request, { tree }: Version, session: Session): Answer {
    const { config } = this.context.facts;
    const caller = this.#callers.answered;
    const events: string[] = [];
    const missed = ({ kind, path, acl }: Change): void => {
      if (!acl || may(caller, "read", acl)) events.push(`${kind} ${path}`);
    };

    const { tree: serverTree } = this.context.process.database;
    const answer = expectedRead(request, {
      tree,
      caller,
      session: session.id,
      watches: this.watches,
      keeper: config.keeperExtensions
        ? {
            isClickHouse: this.#isClickHouse === true,
            isReadOnly: this.handshake.response!.readOnly === true,
            hasTtls: config.extendedTypesEnabled,
          }
        : null,
      configZxid: serverTree.mzxid(serverTree.get(CONFIG_PATH)!),
      missed,
    });

    const wrong = difference({ events: this.#missedEvents.splice(0) }, { events });
    this.context.facts.verdict.require(
      "EventsFollowModel",
      wrong === null,
      () => `for ${describeCall(call)}, the list of ${wrong}`,
    );
    return answer;
  }

  /** Judges a watch event: it must be due, and no earlier event may be missing. */
  #event({ type, state, path }: { type: number; state: number; path: string }, zxid: number): void {
    const { verdict, addToTimeline } = this.context.facts;
    const kind = Object.entries(EventType).find(([, code]) => code === type)?.[0];
    const event = () => `the event ${kind} ${path} of ${hex(zxid)} on ${this}`;
    addToTimeline?.(`← ${event()}`);
    if (zxid === -1) {
      this.#missedEvents.push(`${kind} ${path}`);
      return;
    }

    const version = this.#show(zxid, event);
    const index = this.#due.findIndex(
      (due) => due.zxid === zxid && due.kind === kind && due.path === path,
    );
    const isDue = verdict.require(
      "EventsFollowModel",
      index >= 0 && state === KeeperState.syncConnected,
      () => `no watch may cause ${event()}`,
    );
    if (!isDue) return;

    // The end of a session deletes its nodes in any order.
    const isUnordered = (due: DueEvent) =>
      due.zxid === zxid && version?.txn?.type === OpCode.closeSession;
    const lost = this.#due.slice(0, index).find((due) => !due.isOptional && !isUnordered(due));
    verdict.require(
      "EventsFollowModel",
      lost === undefined,
      () => `${event()} does not follow ${lost!.kind} ${lost!.path} of ${hex(lost!.zxid)}`,
    );

    this.#due.splice(index, 1);
  }

  /**
   * An answer or event shows the client this zxid. Returns the version at the zxid, or null if
   * showing it violates a rule.
   */
  #show(zxid: number, what: () => string): Version | null {
    const { facts, ledger } = this.context;
    const version = ledger.at(zxid);
    const seenZxid = this.#shownZxid ?? this.handshake.request!.lastZxidSeen;
    this.#shownZxid = zxid;

    const isSound =
      facts.verdict.require(
        "OnlyCommittedIsSeen",
        version?.isCommitted === true,
        () => `${what()} shows ${hex(zxid)}`,
      ) &&
      facts.verdict.require(
        "ZxidNeverFalls",
        zxid >= seenZxid,
        () => `${what()} shows ${hex(zxid)} after ${hex(seenZxid)}`,
      );
    if (!isSound) return null;

    this.advance(version!);
    return version!;
  }
}

/** The client's identities after a login; null if the login must fail. */
function loggedIn(
  caller: Caller,
  { scheme, auth }: Extract<Request, { auth: unknown }>,
  config: ServerConfig,
): Caller | null {
  if (scheme !== "digest") return scheme === "ip" ? caller : null;

  const id = digestOf(String(auth));
  if (caller.ids.some((known) => known.id === id)) return caller;
  if (caller.ids.length > config.maxIdentities) return null;

  const powers = config.superDigest?.split(",").includes(id) ? [{ scheme: "super", id: "" }] : [];
  return { ...caller, ids: [...caller.ids, ...powers, { scheme, id }] };
}

/**
 * The error with which the server must end the connection at this request; 0 if there is none.
 * @param caller the identities with this request; null if it is a login that must fail
 */
function loginErrorOf(type: number, caller: Caller | null, { enforceAuth }: ServerConfig): number {
  // No simulated server has SASL users.
  if (caller === null || type === OpCode.sasl) return ErrorCode.AUTHFAILED;

  const isAdmitted = !enforceAuth || caller.ids.some(({ scheme }) => scheme === "digest");
  return isAdmitted || type === OpCode.auth ? 0 : ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH;
}

/** Whether the request fails because of its length, whatever else happens. */
function isTooLong(
  { type, bytes }: Pick<Call, "type" | "bytes">,
  { juteMaxBuffer }: { readonly juteMaxBuffer: number },
): boolean {
  return bytes > juteMaxBuffer && type !== OpCode.multiRead;
}
