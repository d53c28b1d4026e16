/**
 * Judges each txn when it is proposed, and keeps the reference tree after it. Judges the order when
 * it is committed.
 */
import { may } from "../../../spec/models/permissions.ts";
import { QUOTAS, ZnodeTree } from "../../../spec/models/znode-tree.ts";
import type { Acl } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { MOVE_CXID, type Txn } from "../../../src/common/protocol/txn.ts";
import { CONFIG_PATH } from "../../../src/server/tree/database.ts";
import { listsOwned } from "../../checker/witness/lists.ts";
import { writeOf } from "../../checker/witness/requests.ts";
import { applied, type Expectation, expectedWrite, refused } from "./expected-writes.ts";
import {
  type Call,
  describeCall,
  describeVersion,
  type Facts,
  hex,
  type Session,
  type Version,
} from "./facts.ts";
import { difference, shown } from "./messages.ts";

/** The server that first logs a txn. */
export interface Proposer {
  readonly id: number;
  readonly appliedZxid: number;
  readonly leadsSinceMs: number;
}

/** The simulated kernel may take an answer so much later. */
export const OUTPUT_DELAY_MS = 5;

export class Ledger {
  /** The last committed and the last proposed version. */
  committed: Version;
  latest: Version;
  /** After the last committed txn. */
  voters: readonly number[];
  /** They are told of each proposal. */
  readonly watchers = new Set<(txn: Txn) => void>();
  readonly #facts: Facts;
  readonly #versions = new Map<number, Version>();

  constructor(facts: Facts, voters: readonly number[]) {
    this.#facts = facts;
    this.voters = voters;
    this.committed = this.latest = this.begin(0);
  }

  /** The ensemble is set up with an empty tree at this zxid. */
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
    this.committed = this.latest = first;
    return first;
  }

  at(zxid: number): Version | undefined {
    return this.#versions.get(zxid);
  }

  /** The committed txns. */
  txns(): Txn[] {
    const txns: Txn[] = [];
    for (let at = this.committed; at.previous !== null; at = at.previous) txns.push(at.txn!);
    return txns.reverse();
  }

  proposed(txn: Txn, previous: Version, proposer: Proposer): void {
    const { zxid, sessionId, cxid, type } = txn;
    const isOwn = cxid === 0 || cxid === MOVE_CXID || sessionId === 0n;
    const { calls, ...expectation } = isOwn
      ? { ...this.#ofLeader(txn, previous, proposer), calls: [] }
      : this.#ofClient(txn, previous, proposer);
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
    this.#facts.tell?.(
      `s${proposer.id} proposes ${hex(zxid)} for #${cxid} of ${shown(sessionId)}: ` +
        `${shown(txn.body)}`,
    );
  }

  /** An established leader has applied this txn. */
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
    }
    if (body.type === OpCode.closeSession && cxid === 0 && !config.standalone && drift === 0) {
      session.expiredMs = Math.min(session.expiredMs, clock.nowMs);
      const leftMs = session.believedUntilMs - OUTPUT_DELAY_MS - clock.nowMs;
      verdict.require(
        "ConnectedMeansAlive",
        leftMs <= 0,
        () => `${session} expires ${Math.ceil(leftMs)} ms before its client gives up`,
      );
    }
    if (cxid === MOVE_CXID) session.movedAt = zxid;
    if (errorsOf(body).includes(ErrorCode.SESSIONMOVED)) {
      // A newer connection that waits with the same xid is closed.
      if (cxid !== MOVE_CXID) session.newest.connection = 0;
      return;
    }
    if (calls.length === 1 && changes.length > 0) this.#checkOrder(session, calls[0]!, zxid);
    for (const call of calls) call.zxid ??= zxid;
  }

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
    if (previousWrite !== null && config.throttledOpWaitTimeMs === 0) {
      verdict.require(
        "WritesInOrder",
        previousWrite.zxid !== null,
        () => `${takesEffect()} without ${describeCall(previousWrite)}`,
      );
    }
    const newest = Math.max(...firstAnswers.keys());
    verdict.require(
      "NoWriteReturns",
      newest <= connection,
      () => `${takesEffect()}, after an answer on connection ${newest}`,
    );
    committedWrites.push(call);
  }

  #ofLeader(txn: Txn, { tree, closedSessions }: Version, proposer: Proposer): Expectation {
    const { verdict, config } = this.#facts;
    const { body, sessionId, zxid, time } = txn;
    const session = this.#facts.session(sessionId);
    const proposes = () => `s${proposer.id} proposes ${shown(body)} for ${session} at ${hex(zxid)}`;
    if (body.type === OpCode.error) return refused(tree, body.err);
    if (body.type === OpCode.createSession) {
      verdict.require(
        "SessionIdsAreNew",
        !tree.sessions.has(sessionId) && !closedSessions.has(sessionId),
        proposes,
      );
      const isGranted =
        session.timeoutsMs.length === 0 || session.timeoutsMs.includes(body.timeOut);
      verdict.require("HandshakeFollowsModel", isGranted, proposes);
    } else if (body.type === OpCode.closeSession) {
      const earlyMs = this.#lifeLeftMs(session, tree, proposer);
      verdict.require(
        "ExpiryNotEarly",
        earlyMs <= 0,
        () => `${proposes()}, ${Math.ceil(earlyMs)} ms too early`,
      );
      return this.#close(txn, tree);
    } else if (body.type === OpCode.deleteContainer) {
      verdict.require(
        "RemovalNotEarly",
        tree.isRemovable(body.path, time, config.unusedContainerMs),
        proposes,
      );
    } else {
      verdict.require("TxnHasRequest", false, proposes);
    }
    return applied(tree, writeOf(txn)!, { session: sessionId, zxid, time });
  }

  /** Under faults, a leader need not have heard of a request that was answered. */
  #lifeLeftMs(
    { id, timeoutsMs, servedMs }: Session,
    tree: ZnodeTree,
    { leadsSinceMs }: Proposer,
  ): number {
    const { clock, quietSinceMs, drift } = this.#facts;
    const timeoutMs = Math.min(tree.sessions.get(id) ?? 0, ...timeoutsMs);
    return (
      Math.max(leadsSinceMs, servedMs >= quietSinceMs ? servedMs : 0) +
      timeoutMs * (1 - drift) -
      clock.nowMs
    );
  }

  #close({ body, sessionId: session, zxid, time }: Txn, tree: ZnodeTree): Expectation {
    const { verdict, config } = this.#facts;
    const owned = tree.ephemeralsOf(session);
    const isListed = "paths" in body && listsOwned(body.paths ?? [], owned, config.juteMaxBuffer);
    verdict.require(
      "TxnFollowsModel",
      isListed,
      () => `${hex(zxid)} is ${shown(body)}, and the session owns ${shown(owned)}`,
    );
    return applied(tree, { op: "closeSession" }, { session, zxid, time });
  }

  #ofClient(txn: Txn, previous: Version, proposer: Proposer): Expectation & { calls: Call[] } {
    const { verdict, clock } = this.#facts;
    const { body, zxid, cxid, time } = txn;
    const session = this.#facts.session(txn.sessionId);
    const tried = (session.writes.get(cxid) ?? []).map((call) => {
      const expectation = this.#expected(call, txn, previous, proposer);
      return { call, expectation, wrong: difference(body, expectation.body) };
    });
    const fitting = tried.filter(({ wrong }) => wrong === null);
    const best = fitting.at(-1) ?? tried.at(-1);
    verdict.require(
      "TxnHasRequest",
      best !== undefined,
      () => `${hex(zxid)} is ${shown(body)}, and ${session} has no write #${cxid}`,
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

  #expected(call: Call, txn: Txn, previous: Version, proposer: Proposer): Expectation {
    const { config, excuses } = this.#facts;
    const { request, caller } = call;
    const { tree } = previous;
    const { sessionId: session, zxid, time, body } = txn;
    const errors = errorsOf(body);
    const ofSession = (isEphemeral: boolean) =>
      this.#sessionError(call, txn, previous, proposer, isEphemeral);
    if (body.type === OpCode.error && ofSession(false) === ErrorCode.SESSIONMOVED) {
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
      if (ofSession(false) !== 0) return refused(tree, ofSession(false));
      if (!config.reconfigEnabled) return refused(tree, ErrorCode.RECONFIGDISABLED);
      const changed = `${request.joiningServers},${request.leavingServers}`
        .split(",")
        .map((it) => Number(/\d+/.exec(it)));
      const voters = [
        ...this.voters.filter((id) => !changed.includes(id)),
        ...votersIn(request.joiningServers ?? ""),
      ];
      const possible: number[] = [ErrorCode.RECONFIGINPROGRESS, ErrorCode.NEWCONFIGNOQUORUM];
      if (voters.length < 2) possible.push(ErrorCode.BADARGUMENTS);
      if (request.curConfigId !== -1) possible.push(ErrorCode.BADVERSION);
      if (possible.includes(errors[0]!)) return refused(tree, errors[0]!);
      if (!may(caller, "write", tree.nodes.get(CONFIG_PATH)!.acl)) {
        return refused(tree, ErrorCode.NOAUTH);
      }
      if (body.type !== OpCode.reconfig) {
        return { ...refused(tree, 0), body: { type: OpCode.reconfig } };
      }
      const isAsked = votersIn(String(body.data)).sort().join() === voters.sort().join();
      return {
        ...applied(tree, writeOf(txn)!, { session, zxid, time }, { data: body.data }),
        body: isAsked ? {} : { voters },
      };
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
      refusal: (_, isEphemeral) => ofSession(isEphemeral),
    });
    // The scheme `auth` stands for all logins, which can make a txn too long.
    if (errors.includes(ErrorCode.INVALIDACL) && aclBytes(exact.body) > config.juteMaxBuffer / 2) {
      const refusal = (at: number) => (errors[at] === ErrorCode.INVALIDACL ? errors[at] : 0);
      return expectedWrite(tree, request, { ...circumstances, refusal });
    }
    if (
      proposer.appliedZxid >= previous.quota.uncountedAt ||
      difference(body, exact.body) === null
    ) {
      return exact;
    }
    excuses.note(proposer.id, "quota under way");
    if (!config.enforceQuota || !excuses.covers(proposer.id, "QUOTAEXCEEDED")) return exact;
    return expectedWrite(tree, request, {
      ...circumstances,
      caller: { ...caller, enforceQuota: false },
      refusal: (at, isEphemeral) =>
        errors[at] === ErrorCode.QUOTAEXCEEDED ? errors[at] : ofSession(isEphemeral),
    });
  }

  #sessionError(
    { connection }: Call,
    { sessionId, body }: Txn,
    { tree, closedSessions }: Version,
    proposer: Proposer,
    isEphemeral: boolean,
  ) {
    const { localSessionsEnabled, localSessionsUpgradingEnabled } = this.#facts.config;
    const session = this.#facts.session(sessionId);
    const [told] = errorsOf(body);
    if (tree.sessions.has(sessionId)) {
      const isOwner =
        session.newest.connection === connection &&
        (session.newest.atMs >= this.#facts.quietSinceMs || session.timeoutsMs.length === 2);
      if (told === ErrorCode.SESSIONMOVED && session.timeoutsMs.length > 1 && !isOwner) return told;
      // During a transfer, the txn of an expiry waits behind earlier requests.
      return told === ErrorCode.SESSIONEXPIRED && this.#lifeLeftMs(session, tree, proposer) <= 0
        ? told
        : 0;
    }
    if (!localSessionsEnabled || closedSessions.has(sessionId)) return ErrorCode.SESSIONEXPIRED;
    if (!isEphemeral) return 0;
    // With upgrades, the session's own txn must have come first.
    return localSessionsUpgradingEnabled
      ? ErrorCode.SESSIONEXPIRED
      : ErrorCode.EPHEMERALONLOCALSESSION;
  }
}

/** The error of a txn, or of each op of a multi. */
export const errorsOf = (body: Txn["body"]): number[] =>
  (body.type === OpCode.multi ? body.txns : [body]).map((it) =>
    it.type === OpCode.error ? it.err : 0,
  );

const aclBytes = ({
  acl = [],
  txns = [],
}: {
  acl?: readonly Acl[];
  txns?: readonly object[];
}): number =>
  [...acl.map(({ scheme, id }) => 12 + scheme.length + id.length), ...txns.map(aclBytes)].reduce(
    (a, b) => a + b,
    0,
  );

const votersIn = (members: string): number[] =>
  Array.from(members.matchAll(/server\.(\d+)=[^,\n]*participant/g), ([, id]) => Number(id));
