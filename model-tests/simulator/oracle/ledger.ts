/**
 * The ledger is the oracle's record of all txns of a simulated run. For each proposed txn it keeps
 * a `Version`: the reference tree (spec/models) after that txn.
 *
 * When a txn is proposed, the ledger finds the request behind it and requires that the model gives
 * the same txn. When it is committed, the ledger requires that it extends the committed history and
 * keeps its session's order. `verdict.require` names the rules, which rules.ts explains.
 */

import {
  applied,
  type Expectation,
  expectedWrite,
  refused,
  textOf,
} from "../../../harness/requests/expected-writes.ts";
import type { Request } from "../../../harness/wire/messages.ts";
import { listsOwned } from "../../../linearizability/checker/zxid-check/answers/lists.ts";
import { writeOf } from "../../../linearizability/history/logged-writes.ts";
import { difference, formatValue } from "../../../linearizability/server-rules/difference.ts";
import {
  checkLeaderTxn,
  describeProposal,
} from "../../../linearizability/server-rules/leader-txns.ts";
import { SESSION_HOLDS, type Silence } from "../../../spec/invariants/session.invariants.ts";
import { type Caller, may, storedAcl } from "../../../spec/models/permissions.ts";
import { QUOTAS, ZnodeTree } from "../../../spec/models/znode-tree.ts";
import { counterOf, type Zxid } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import { KeeperOpCode, OpCode } from "../../../src/common/protocol/opcodes.ts";
import { isStartTxn, MOVE_CXID, REFUSAL_CXID, type Txn } from "../../../src/common/protocol/txn.ts";
import type { Server } from "../../../src/server/server.ts";
import { CONFIG_PATH } from "../../../src/server/tree/database.ts";
import {
  type Call,
  describeCall,
  describeVersion,
  type Facts,
  hex,
  type Session,
  type Version,
} from "./facts.ts";

/** The leader that proposes a txn. */
export interface Proposer {
  readonly id: number;
  readonly process: Server;

  /** The last txn that the leader has applied to its tree. */
  readonly appliedZxid: number;
  readonly leadsSinceMs: number;
}

/** A valid line of a simulated member, or nothing. */
const MEMBER_LINE = /^(server\.\d+=s\d+:\d+:\d+:(participant|observer);\d+)?$/;

export class Ledger {
  /** The last committed and the last proposed version. */
  committed: Version;
  latest: Version;

  /** The voters after the last committed txn. */
  voters: readonly number[];

  /** These functions are called for each proposal. */
  readonly watchers = new Set<(txn: Txn) => void>();

  readonly #facts: Facts;
  readonly #versions = new Map<number, Version>();

  constructor(facts: Facts, voters: readonly number[]) {
    this.#facts = facts;
    this.voters = voters;

    const first = this.begin(0);
    this.committed = first;
    this.latest = first;
  }

  /** Starts the history with an empty tree at this zxid. */
  begin(zxid: number): Version {
    const first: Version = {
      ...refused(new ZnodeTree(), 0),
      zxid,
      txn: null,
      previous: null,
      next: null,
      calls: [],
      isCommitted: true,
      leader: 0,
      closedSessions: new Set(),
      quota: { changedAt: 0, uncountedAt: 0 },
    };

    this.#versions.set(zxid, first);
    this.committed = first;
    this.latest = first;
    return first;
  }

  /** The version after this txn; undefined if nobody has proposed it. */
  at(zxid: number): Version | undefined {
    return this.#versions.get(zxid);
  }

  /** The last reconfig in the history that ends at this zxid, whether committed or not. */
  lastReconfigUpTo(zxid: number): { readonly zxid: number; readonly voters: number[] } | null {
    for (let at = this.at(zxid) ?? null; at?.txn; at = at.previous) {
      const { body } = at.txn;
      if (body.type === OpCode.reconfig) return { zxid: at.zxid, voters: votersIn(`${body.data}`) };
    }
    return null;
  }

  /** The committed txns, oldest first. */
  txns(): Txn[] {
    const txns: Txn[] = [];
    for (let at = this.committed; at.previous !== null; at = at.previous) txns.push(at.txn!);
    return txns.reverse();
  }

  /** Judges a proposal that follows the version `previous`, and adds its version. */
  proposed(txn: Txn, previous: Version, proposer: Proposer): void {
    const { zxid, sessionId, cxid, type } = txn;
    const hasNoRequest =
      [0, MOVE_CXID, REFUSAL_CXID].includes(cxid) || sessionId === 0n || isStartTxn(txn);
    const { calls, ...expectation } = hasNoRequest
      ? { ...this.#judgeLeaderTxn(txn, previous, proposer), calls: [] }
      : this.#judgeClientTxn(txn, previous, proposer);

    if (cxid === MOVE_CXID) {
      const session = this.#facts.session(sessionId);
      session.moves++;
      session.movedAt = txn.zxid;
    }

    // A session that was resumed while it was local has moved without a txn.
    if (type === OpCode.createSession) {
      const session = this.#facts.session(sessionId);
      session.moves += Math.max(0, session.timeoutsMs.length - 1);
    }

    const changedAt = expectation.changes.some(({ path }) => path.startsWith(QUOTAS))
      ? zxid
      : previous.quota.changedAt;
    const { closedSessions } = previous;
    this.latest = {
      ...expectation,
      zxid,
      txn,
      previous,
      calls,
      next: null,
      isCommitted: false,
      leader: proposer.id,
      closedSessions:
        type === OpCode.closeSession ? new Set([...closedSessions, sessionId]) : closedSessions,
      quota: {
        changedAt,
        uncountedAt: proposer.appliedZxid < changedAt ? zxid : previous.quota.uncountedAt,
      },
    };
    this.#versions.set(zxid, this.latest);

    for (const watcher of this.watchers) watcher(txn);
    this.#facts.addToTimeline?.(
      `s${proposer.id} proposes ${hex(zxid)} for #${cxid} of ${formatValue(sessionId)}: ` +
        `${formatValue(txn.body)}`,
    );
  }

  /** An established leader has applied this txn, which commits it and all txns before it. */
  commit(version: Version): void {
    const chain: Version[] = [];
    for (let at = version; !at.isCommitted; at = at.previous!) chain.unshift(at);

    for (const next of chain) {
      const { committed } = this;
      this.#facts.verdict.require(
        "Durability",
        next.previous === committed,
        () => `the history of ${hex(next.zxid)} lacks ${describeVersion(committed)}`,
      );

      next.isCommitted = true;
      committed.next = next;
      this.committed = next;
      this.#committed(next, next.txn!);
    }
  }

  /** Judges a txn that has just been committed, and updates what is known of its session. */
  #committed({ calls, changes, leader }: Version, { zxid, sessionId, cxid, body }: Txn): void {
    const { verdict, clock, config, drift } = this.#facts;
    const session = this.#facts.session(sessionId);

    if (config.reconfigEnabled) {
      verdict.require(
        "OnlyVotersPropose",
        this.voters.includes(leader),
        () => `s${leader} has made ${hex(zxid)}`,
      );
    }

    if (body.type === OpCode.reconfig) {
      this.voters = votersIn(String(body.data));
      this.#facts.disturbed();
    }
    if (body.type === OpCode.createSession) {
      session.activeMs = Math.max(session.activeMs, clock.nowMs);
      verdict.require(
        "ExpiredOnlyIfClosed",
        !session.isCalledExpired,
        () => `${session} is created at ${hex(zxid)}, after it was called expired`,
      );
    }

    // A closeSession without a cxid is an expiry. The client must have given up before that.
    if (body.type === OpCode.closeSession && cxid === 0 && drift === 0) {
      session.expiredMs = Math.min(session.expiredMs, clock.nowMs);
      verdict.require(
        "ConnectedMeansAlive",
        session.givesUpInTime(session.ownerAnsweredMs),
        () =>
          `${session} expires ${Math.floor(clock.nowMs - session.ownerAnsweredMs)} ms after an ` +
          "answer",
      );

      const grantedMs = session.grantedUntilMs - clock.nowMs;
      verdict.require(
        "TimeoutIsKept",
        grantedMs <= 0,
        () => `${session} expires ${Math.ceil(grantedMs)} ms before the end of such a timeout`,
      );
    }

    if (body.type === OpCode.createSession && this.#facts.config.localSessionsEnabled) {
      session.upgradedAt = zxid;
    }
    if (errorsOf(body).includes(ErrorCode.SESSIONMOVED)) {
      // A newer connection that waits with the same xid is closed.
      if (cxid !== MOVE_CXID) session.newest.connection = 0;
      return;
    }

    if (calls.length === 1 && changes.length > 0) this.#checkOrder(session, calls[0]!, zxid);
    for (const call of calls) call.zxid ??= zxid;
  }

  /** Judges a committed write against the order in which its client has sent its requests. */
  #checkOrder({ committedWrites, firstAnswers }: Session, call: Call, zxid: number): void {
    const { verdict, config } = this.#facts;
    const { connection, index, previousWrite } = call;
    const last = committedWrites.at(-1);
    const takesEffect = () => `${describeCall(call)} takes effect at ${hex(zxid)}`;

    const isNext = last === undefined || (connection - last.connection || index - last.index) > 0;
    verdict.require(
      "WritesInOrder",
      isNext,
      () =>
        `${takesEffect()}, ` +
        `${last === call ? "for the second time" : `after ${describeCall(last!)}`}`,
    );
    verdict.require(
      "WritesInOrder",
      !call.isRefused,
      () => `${takesEffect()}, although it was refused`,
    );

    // With a throttle that drops requests, a write may follow one that was dropped.
    if (previousWrite !== null && config.throttledOpWaitTimeMs === 0) {
      verdict.require(
        "WritesInOrder",
        previousWrite.zxid !== null,
        () => `${takesEffect()} without ${describeCall(previousWrite)}`,
      );
    }

    const newestAnswered = Math.max(...firstAnswers.keys());
    verdict.require(
      "NoWriteReturns",
      SESSION_HOLDS.NoWriteReturns({ ofWrite: connection, newestAnswered }),
      () => `${takesEffect()}, after an answer on connection ${newestAnswered}`,
    );

    // An error txn of an older connection, with the same xid, may have been taken for this write's.
    call.zxid = zxid;
    committedWrites.push(call);
  }

  /**
   * Judges a txn that no write request stands behind: the start or expiry of a session, the removal
   * of a container, or an error txn.
   */
  #judgeLeaderTxn(txn: Txn, previous: Version, proposer: Proposer): Expectation {
    const { verdict } = this.#facts;
    const { tree } = previous;
    const { body, sessionId, zxid, time } = txn;
    const session = this.#facts.session(sessionId);
    const proposes = () => describeProposal(txn, proposer.id);

    if (body.type === OpCode.error) return refused(tree, body.err);
    checkLeaderTxn(txn, previous, proposer.process, verdict);

    if (body.type === OpCode.createSession) {
      const isGranted =
        session.timeoutsMs.length === 0 || session.timeoutsMs.includes(body.timeOut);
      verdict.require("HandshakeFollowsModel", isGranted, proposes);
    } else if (body.type === OpCode.closeSession) {
      if (txn.cxid === REFUSAL_CXID) return this.#close(txn, tree);

      const silence = this.#silenceOf(session, tree, proposer);
      verdict.require(
        "ExpiryNotEarly",
        SESSION_HOLDS.ExpiryNotEarly(silence),
        () => `${proposes()}, after only ${Math.floor(silence.nowMs - silence.heardMs)} ms`,
      );
      return this.#close(txn, tree);
    } else if (body.type !== OpCode.deleteContainer) {
      verdict.require("TxnHasRequest", false, proposes);
    }

    return applied(tree, writeOf(txn, textOf)!, { session: sessionId, zxid, time });
  }

  /**
   * A session's timeout runs from the start of the leader, or from its last answered request.
   * Without faults every answer counts, and otherwise those that the
   * leader must respect (signs-of-life.ts).
   */
  #silenceOf(
    { id, timeoutsMs, answers }: Session,
    tree: ZnodeTree,
    { leadsSinceMs, process }: Proposer,
  ): Silence {
    const { clock, config, quietSinceMs, drift, signsOfLife } = this.#facts;
    const timeoutMs = Math.min(tree.sessions.get(id) ?? 0, ...timeoutsMs);

    // Even without faults, a learner needs some time to report a client. That matters only for one
    // that speaks again just as its timeout ends.
    const reportedMs = answers.reduce(
      (lastMs, { arrivedMs }) =>
        arrivedMs + config.tickTimeMs <= clock.nowMs ? Math.max(lastMs, arrivedMs) : lastMs,
      0,
    );

    const heardMs = Math.max(
      leadsSinceMs,
      reportedMs >= quietSinceMs ? reportedMs : 0,
      signsOfLife.lastBindingMs(answers, process),
    );
    return { nowMs: clock.nowMs, heardMs, timeoutMs: timeoutMs * (1 - drift) };
  }

  /** Judges a closeSession txn, which must list the session's ephemeral nodes. */
  #close({ body, sessionId: session, zxid, time }: Txn, tree: ZnodeTree): Expectation {
    const { verdict, config } = this.#facts;
    const owned = tree.ephemeralsOf(session);
    const isListed = "paths" in body && listsOwned(body.paths ?? [], owned, config.juteMaxBuffer);
    verdict.require(
      "TxnFollowsModel",
      isListed,
      () => `${hex(zxid)} is ${formatValue(body)}, and the session owns ${formatValue(owned)}`,
    );
    return applied(tree, { op: "closeSession" }, { session, zxid, time });
  }

  /** Judges the txn of a client's write, and finds the requests that it may stem from. */
  #judgeClientTxn(
    txn: Txn,
    previous: Version,
    proposer: Proposer,
  ): Expectation & { calls: Call[] } {
    const { verdict, clock } = this.#facts;
    const { body, zxid, cxid, time } = txn;
    const session = this.#facts.session(txn.sessionId);

    // A client may use an xid again on a new connection, so there can be several candidates.
    const tried = (session.writes.get(cxid) ?? []).map((call) => {
      const expectation = this.#expected(call, txn, previous, proposer);
      return { call, expectation, wrong: difference(body, expectation.body) };
    });

    const fitting = tried.filter(({ wrong }) => wrong === null);
    const best = fitting.at(-1) ?? tried.at(-1);
    verdict.require(
      "TxnHasRequest",
      best !== undefined,
      () => `${hex(zxid)} is ${formatValue(body)}, and ${session} has no write #${cxid}`,
    );
    if (best === undefined) return { ...refused(previous.tree, 0), calls: [] };

    const wrong = best.wrong ?? difference({ time }, { time: clock.wallMs });
    verdict.require(
      "TxnFollowsModel",
      wrong === null,
      () => `s${proposer.id} makes ${hex(zxid)} of ${describeCall(best.call)}, and ${wrong}`,
    );
    return { ...best.expectation, calls: fitting.map(({ call }) => call) };
  }

  /**
   * What this request must give. Where the rules allow more than one outcome, the result follows
   * the choice that the leader has made in `txn`.
   */
  #expected(call: Call, txn: Txn, previous: Version, proposer: Proposer): Expectation {
    const { config, tolerance } = this.#facts;
    const { request, caller } = call;
    const { tree } = previous;
    const { sessionId: session, zxid, time, body } = txn;

    const errors = errorsOf(body);
    const sessionError = (isEphemeral: boolean) =>
      this.#sessionError(call, txn, previous, proposer, isEphemeral);
    if (body.type === OpCode.error && sessionError(false) === ErrorCode.SESSIONMOVED) {
      return refused(tree, body.err);
    }

    // A txn may be longer than its request, and no longer than twice jute.maxbuffer.
    const isTooLong =
      errors[0] === ErrorCode.MARSHALLINGERROR && call.bytes > config.juteMaxBuffer / 2;
    if (request === null || (isTooLong && request.type === OpCode.multi)) {
      return refused(tree, ErrorCode.MARSHALLINGERROR);
    }

    if (request.type === OpCode.closeSession) {
      return body.type === OpCode.closeSession
        ? this.#close(txn, tree)
        : { ...refused(tree, 0), body: request };
    }
    if (request.type === OpCode.reconfig) {
      if (sessionError(false) !== 0) return refused(tree, sessionError(false));
      return this.#expectedReconfig(request, call, txn, previous);
    }

    const circumstances = {
      session,
      zxid,
      time,
      caller,
      extendedTypesEnabled: config.extendedTypesEnabled,
    };
    const exact = expectedWrite(tree, request, {
      ...circumstances,
      refusal: (_, isEphemeral) => sessionError(isEphemeral),
    });

    // In an ACL, the scheme `auth` stands for all logins of the client, which can make a txn too
    // long.
    const mayBeTooLong = () => storedAclBytes(request, caller) > config.juteMaxBuffer / 2;
    if (errors.includes(ErrorCode.INVALIDACL) && mayBeTooLong()) {
      const refusal = (at: number) => (errors[at] === ErrorCode.INVALIDACL ? errors[at] : 0);
      return expectedWrite(tree, request, { ...circumstances, refusal });
    }

    // A recursive remove is refused if its deletes would make the txn too long.
    const isLongRemoval = () => call.bytes + removedBytes(request, tree) > config.juteMaxBuffer / 2;
    if (errors.includes(ErrorCode.NOTEMPTY) && isLongRemoval()) {
      const isRemoval = (at: number) => opsOf(request)[at]!.type === KeeperOpCode.removeRecursive;
      const refusal = (at: number) =>
        errors[at] === ErrorCode.NOTEMPTY && isRemoval(at) ? errors[at] : 0;
      return expectedWrite(tree, request, { ...circumstances, refusal });
    }

    // While the change of a quota is under way, the leader may count differently from the model.
    const hasExactQuotas = proposer.appliedZxid >= previous.quota.uncountedAt;
    if (hasExactQuotas || difference(body, exact.body) === null) return exact;

    tolerance.record(proposer.id, "quota under way");
    if (!config.enforceQuota || !tolerance.allows(proposer.id, "QUOTAEXCEEDED")) return exact;
    return expectedWrite(tree, request, {
      ...circumstances,
      caller: { ...caller, enforceQuota: false },
      refusal: (at, isEphemeral) =>
        errors[at] === ErrorCode.QUOTAEXCEEDED ? errors[at] : sessionError(isEphemeral),
    });
  }

  #expectedReconfig(
    request: Extract<Request, { type: typeof OpCode.reconfig }>,
    { caller }: Call,
    txn: Txn,
    previous: Version,
  ): Expectation {
    const { sessionId: session, zxid, time, body } = txn;
    const { tree } = previous;
    if (!this.#facts.config.reconfigEnabled) return refused(tree, ErrorCode.RECONFIGDISABLED);

    const { joiningServers, leavingServers, newMembers, curConfigId } = request;
    const changedIds = `${joiningServers},${leavingServers}`
      .split(",")
      .map((server) => Number(/\d+/.exec(server)));
    const staying = newMembers === null ? this.voters.filter((id) => !changedIds.includes(id)) : [];
    const lines = newMembers ?? joiningServers ?? "";
    const voters = [...staying, ...votersIn(lines)];
    const isValid =
      lines.split(",").every((line) => MEMBER_LINE.test(line)) &&
      /^[\d,]*$/.test(leavingServers ?? "");

    const isRightVersion = this.#isVersionAfter(previous, curConfigId);

    // These errors depend on what the leader knows, which the oracle does not model.
    const possibleErrors: number[] = [ErrorCode.RECONFIGINPROGRESS, ErrorCode.NEWCONFIGNOQUORUM];
    if (voters.length < 2) possibleErrors.push(ErrorCode.BADARGUMENTS);
    if (isRightVersion === null) possibleErrors.push(ErrorCode.BADVERSION);
    if (!isValid) possibleErrors.push(ErrorCode.BADARGUMENTS, ErrorCode.MARSHALLINGERROR);
    const [error] = errorsOf(body);
    if (possibleErrors.includes(error!)) return refused(tree, error!);

    if (isRightVersion === false) return refused(tree, ErrorCode.BADVERSION);
    if (!may(caller, "write", tree.nodes.get(CONFIG_PATH)!.acl)) {
      return refused(tree, ErrorCode.NOAUTH);
    }

    if (!isValid) return refused(tree, ErrorCode.BADARGUMENTS);

    // The reconfig must succeed, with the voters that were asked for. Otherwise the expected body
    // is one that the txn does not match, and that says what is missing.
    if (body.type !== OpCode.reconfig) {
      return { ...refused(tree, 0), body: { type: OpCode.reconfig } };
    }
    const hasAskedVoters = votersIn(String(body.data)).sort().join() === voters.sort().join();
    return {
      ...applied(tree, writeOf(txn, textOf)!, { session, zxid, time }, { data: body.data }),
      body: hasAskedVoters ? {} : { voters },
    };
  }

  /** Whether a reconfig that expects this version may follow a txn; null if that is not known. */
  #isVersionAfter({ zxid }: Version, expected: number): boolean | null {
    if (expected === -1) return true;

    const reconfig = this.lastReconfigUpTo(zxid);
    if (reconfig !== null) return expected === reconfig.zxid;

    // Some leader has given the first configuration the start of its epoch as a version.
    return counterOf(expected as Zxid) === 0 ? null : false;
  }

  /** The error that a write must or may get because of its session; 0 if there is none. */
  #sessionError(
    { connection }: Call,
    { sessionId, body }: Txn,
    { tree, closedSessions }: Version,
    proposer: Proposer,
    isEphemeral: boolean,
  ): number {
    const { localSessionsEnabled, localSessionsUpgradingEnabled } = this.#facts.config;
    const session = this.#facts.session(sessionId);
    const [error] = errorsOf(body);

    if (tree.sessions.has(sessionId)) {
      // A write may be refused as moved unless its connection certainly owns the session.
      // An observer that changes its master asks for the move again, and its first request may be
      // the last to arrive.
      const hasOneMove = session.timeoutsMs.length === 2 && session.moves <= 1;
      const isOwner =
        session.newest.connection === connection &&
        (session.newest.atMs >= this.#facts.quietSinceMs || hasOneMove);
      const hasMoved = session.timeoutsMs.length > 1;
      if (error === ErrorCode.SESSIONMOVED && hasMoved && !isOwner) return error;

      // During a leadership transfer, the txn of an expiry waits behind earlier requests.
      const mayExpire = () =>
        SESSION_HOLDS.ExpiryNotEarly(this.#silenceOf(session, tree, proposer));
      return error === ErrorCode.SESSIONEXPIRED && mayExpire() ? error : 0;
    }

    // The tree does not have the session, so it has ended or is local.
    if (!localSessionsEnabled || closedSessions.has(sessionId)) return ErrorCode.SESSIONEXPIRED;
    if (!isEphemeral) return 0;

    // An ephemeral node needs a global session. With upgrades, its txn must have come first.
    return localSessionsUpgradingEnabled
      ? ErrorCode.SESSIONEXPIRED
      : ErrorCode.EPHEMERALONLOCALSESSION;
  }
}

/** The error code of a txn, or of each operation of a multi; 0 stands for success. */
export const errorsOf = (body: Txn["body"]): number[] =>
  (body.type === OpCode.multi ? body.txns : [body]).map((op) =>
    op.type === OpCode.error ? op.err : 0,
  );

const opsOf = (request: Request) => (request.type === OpCode.multi ? request.ops : [request]);

/** The size of the paths that the recursive removes of a request would delete in this tree. */
function removedBytes(request: Request, tree: ZnodeTree): number {
  const paths = opsOf(request).flatMap((op) =>
    op.type === KeeperOpCode.removeRecursive ? tree.subtree(op.path) : [],
  );
  return Buffer.byteLength(paths.join(""));
}

/** The encoded size of the ACL entries that a write, or the operations of a multi, would store. */
function storedAclBytes(request: Request, caller: Caller): number {
  const entries = opsOf(request).flatMap((op) =>
    "acl" in op ? (storedAcl(caller, op.acl) ?? []) : [],
  );

  // Each entry has its permissions and two lengths, of four bytes each.
  return entries.reduce((bytes, { scheme, id }) => bytes + 12 + scheme.length + id.length, 0);
}

/** The ids of the voters in a list of `server.N=…` lines. */
const votersIn = (members: string): number[] =>
  Array.from(members.matchAll(/server\.(\d+)=[^,\n]*participant/g), ([, id]) => Number(id));
