/**
 * Rules 4 and 5 of docs/evidence/history-checker.md: applies every write in zxid order to the
 * reference tree (the model of ZooKeeper in `spec/models`), and compares every read with the tree
 * at its zxid. An answer must match exactly: error, created path, data, children, and all fields of
 * the Stat. If there are logs, each logged txn must match its request too.
 *
 * `i` is the index of an operation in the history, and -1 for a txn that no recorded client
 * requested. `row` is an index into the timeline, which has all writes in zxid order.
 */

import { type Caller, may, shownAcl } from "../../../../spec/models/permissions.ts";
import type { Change } from "../../../../spec/models/znode-tree.ts";
import {
  type ClientStat,
  type ModelNode,
  type Outcome,
  parentOf,
  type Stamp,
  type Write,
  ZnodeTree,
} from "../../../../spec/models/znode-tree.ts";
import { type Acl, formatZxid, type SessionId, type Zxid } from "../../../../spec/vocabulary.ts";
import { ErrorCode, errorName } from "../../../../src/common/protocol/error-codes.ts";
import { OpCode, opName, Perms } from "../../../../src/common/protocol/opcodes.ts";
import type { Txn } from "../../../../src/common/protocol/txn.ts";
import type { History } from "../../../history/history.ts";
import { writeOf } from "../../../history/logged-writes.ts";
import {
  Outcome as Ended,
  isOfKeeper,
  isSubtreeRead,
  Op,
  STAT_WIDTH,
  StatOffset,
} from "../../../history/operations.ts";
import { recordedValue, sizeOfValue } from "../../../history/values.ts";
import { counted, describeAcl, describeDifference, hex, quote } from "../../findings/describe.ts";
import { clientsRequest } from "../../findings/phrases.ts";
import type { Findings } from "../../findings/violation.ts";
import { effectsOf } from "../requests/effects.ts";
import { isForLogins, type Logins } from "../requests/logins.ts";
import { isFailedMulti, requestOf } from "../requests/model-writes.ts";
import { writesTo } from "../timeline/path-history.ts";
import { BEYOND_MODEL, Fate, type Timeline } from "../timeline/timeline.ts";
import type { WatchedChanges } from "../watches/watched-changes.ts";
import { type Access, blameAccess, isErrorOfAcl } from "./access.ts";
import {
  childOf,
  differenceOfKeeperRead,
  differenceOfKeeperTxn,
  planKeeperMulti,
} from "./keeper.ts";
import { listsOwned, sameNames } from "./lists.ts";
import { differenceOfSubtreeRead } from "./subtree-reads.ts";
import { UncertainZnodes } from "./uncertain-znodes.ts";
import {
  blameKeeperRead,
  blameRead,
  blameWrite,
  outcomeInWords,
  subjectOfWrite,
  type WriteFault,
} from "./violated-property.ts";

/** After this many differences the zxid check stops, since the trees have diverged. */
const MAX_DIFFERENCES = 50;

const NO_EFFECT: Outcome = { err: null };

/** The fields of a Stat except the owner, the most telling one first. */
const NUMBERS_OF_STAT = [
  "version",
  "czxid",
  "mzxid",
  "aversion",
  "dataLength",
  "ctime",
  "mtime",
  "cversion",
  "pzxid",
  "numChildren",
] as const;

/** Errors that a read cannot return. */
const WRITE_ONLY_ERRORS: ReadonlySet<string> = new Set([
  "NODEEXISTS",
  "BADVERSION",
  "NOTEMPTY",
  "NOCHILDRENFOREPHEMERALS",
]);

/**
 * Executes the timeline, and reports wrong answers to `findings`. Returns false if the zxid check
 * stopped early, at a gap in the logs or after too many differences.
 * @param reads the answered reads, sorted by their zxid
 * @param watched collects the changes of watched paths, for the check of watches
 */
export function checkWholeTree(
  history: History,
  timeline: Timeline,
  reads: Int32Array,
  watched: WatchedChanges,
  findings: Findings,
  settings: TreeSettings,
): boolean {
  return new WholeTreeCheck(history, timeline, watched, findings, settings).run(reads);
}

/** The settings of the servers, as far as they affect answers. */
export interface TreeSettings {
  readonly juteMaxBuffer: number;
  readonly localSessions: boolean;

  /** The settings for ACLs and quotas; undefined if permissions are not judged. */
  readonly access: Omit<Caller, "ids"> | undefined;
  readonly logins: Logins;

  /** Errors of writes that are believed, whoever the caller is. */
  readonly believed: ReadonlySet<string>;

  /** The znode below which the run stayed in a shared ensemble. The rest of the tree is unknown. */
  readonly root: string | undefined;
}

class WholeTreeCheck {
  readonly #history: History;
  readonly #timeline: Timeline;
  readonly #watched: WatchedChanges;
  readonly #findings: Findings;
  readonly #settings: TreeSettings;
  readonly #tree = new ZnodeTree();

  /** Handles the znodes whose state is uncertain; only in black-box mode. */
  readonly #uncertainZnodes: UncertainZnodes | null;

  /** The ids of the sessions whose clients were recorded. */
  readonly #recorded: ReadonlySet<bigint>;

  #differences = 0;

  /**
   * Znodes with a reported violation. They get no second one, since one wrong answer often causes
   * others.
   */
  readonly #blamed = new Set<string>();

  /** Znodes that may exist on the servers and not in the reference tree, or the other way round. */
  readonly #diverged = new Set<string>();

  /** The last operation that differed from the reference tree. */
  #wrongOp = -1;

  /** What the write that is being executed has met; undefined if its permissions are not judged. */
  #access: Access | undefined;

  constructor(
    history: History,
    timeline: Timeline,
    watched: WatchedChanges,
    findings: Findings,
    settings: TreeSettings,
  ) {
    this.#history = history;
    this.#timeline = timeline;
    this.#watched = watched;
    this.#findings = findings;
    this.#settings = settings;
    this.#recorded = new Set(
      history.connections
        .map(({ session }) => BigInt.asIntN(64, BigInt(session)))
        .filter((id) => id !== 0n),
    );
    this.#tree.sizeOf = sizeOfValue;
    this.#uncertainZnodes =
      timeline.txn === null ? new UncertainZnodes(history, timeline, this.#tree) : null;
  }

  /** `reads`: indices of reads, sorted by zxid. */
  run(reads: Int32Array): boolean {
    const { zxids, count, orderedAt, completeUntil } = this.#timeline;
    let next = 0;
    for (let row = 0; row <= count; row++) {
      const zxid = row < count ? zxids[row]! : Number.POSITIVE_INFINITY;

      // The reads with a smaller zxid have seen the tree as it is before this write.
      for (; next < reads.length && orderedAt[reads[next]!]! < zxid; next++) {
        if (orderedAt[reads[next]!]! <= completeUntil) this.#checkRead(reads[next]!);
      }

      if (row === count || zxid > completeUntil || this.#differences > MAX_DIFFERENCES) break;
      this.#executeRow(row, zxid);
    }

    return completeUntil === Number.POSITIVE_INFINITY && this.#differences <= MAX_DIFFERENCES;
  }

  /** Applies the write in one row of the timeline, and checks its txn and its answer. */
  #executeRow(row: number, zxid: number): void {
    const { op, session, time } = this.#timeline;
    const { operations } = this.#history;
    const i = op[row]!;
    const owner = operations.sessions.ids[session[row]!]! as SessionId;
    const stamp = {
      session: owner,
      zxid,
      time: time[row]!,
      caller: i < 0 ? undefined : this.#callerOf(i),
    };

    this.#access = stamp.caller && this.#accessOf(i, stamp.caller);

    // The answer about an uncertain znode cannot be predicted, so the tree adopts it.
    if (this.#uncertainZnodes?.isUncertainWrite(i, zxid)) {
      this.#checkOwnZxid(i, zxid);
      this.#watched.record(zxid, this.#uncertainZnodes.force(i, stamp));
      return;
    }

    // The request is executed if possible, so that the reference tree decides the result
    // independently of the server. Otherwise the logged txn is believed.
    const txn = this.#timeline.txn?.(row) ?? null;
    if (txn !== null && operations.op[i] === Op.keeperMulti && !this.#isBeyondModel(i)) {
      this.#executeKeeperMulti(i, txn, stamp);
      return;
    }

    let write: Write | null = null;
    if (i >= 0 && !this.#isBeyondModel(i)) {
      write = requestOf(operations, i);
    } else if (txn !== null) {
      write = writeOf(txn);
    }
    if (write === null || (i < 0 && this.#isUnrelatedWrite(write, owner))) return;

    // These checks need the tree as it is before the write.
    const ephemerals = txn?.type === OpCode.closeSession ? this.#tree.ephemeralsOf(owner) : null;
    if (txn !== null) this.#checkOwner(write, txn, owner, i, zxid);
    if (txn?.body.type === OpCode.deleteContainer) this.#checkRemoval(txn, txn.body.path, zxid);

    const outcome = this.#tree.write(write, stamp);
    if (this.#tree.changes.length > 0)
      this.#watched.record(zxid, inOrderOf(txn, this.#tree.changes));
    if (write.op === "setACL" && outcome.err === null) {
      this.#watched.recordAcl(write.path, this.#tree.nodes.get(write.path)!.acl);
    }
    if (ephemerals !== null && txn !== null) this.#checkClose(ephemerals, txn, zxid);

    // Without a request there is no answer to compare, but the txn must at least be applicable.
    if (i < 0) {
      if (txn !== null && hasFailed(outcome))
        this.#reportImpossibleTxn(txn, describeOutcome(outcome), zxid);
      return;
    }

    if (txn === null || this.#checkTxn(i, txn, outcome)) {
      this.#uncertainZnodes?.recordCertainWrite(i, zxid);
      if (this.#timeline.fate[i] === Fate.ordered) this.#checkReply(i, outcome);
    }
    if (this.#wrongOp === i) this.#diverge(i, zxid);
  }

  /** Applies the ordinary writes that a keeperMulti amounts to, and checks its txn and answer. */
  #executeKeeperMulti(i: number, txn: Txn, stamp: Stamp): void {
    const ops = this.#history.operations.extra[i]!.keeperOps!;
    const { writes, outcome } = planKeeperMulti(this.#tree, ops, stamp);
    const difference = differenceOfKeeperTxn(writes, txn);

    // The tree follows even a wrong txn, so that the answers after it are not blamed as well.
    // Permissions and quotas were checked for the plan.
    const logged = difference === null ? null : writeOf(txn);
    const planned = difference === null ? writes : [];
    const write: Write = logged ?? { op: "multi", ops: planned };
    this.#checkOwner(write, txn, stamp.session, i, stamp.zxid);
    this.#tree.write(write, { ...stamp, caller: undefined });
    if (this.#tree.changes.length > 0) this.#watched.record(stamp.zxid, this.#tree.changes);

    if (!this.#checkTxn(i, txn, outcome)) return;

    if (difference !== null) {
      this.#reportWrongWrite(
        i,
        difference.expected,
        `${difference.actual}, as the logs show`,
        "C3",
      );
    } else if (this.#timeline.fate[i] === Fate.ordered) {
      this.#checkMulti(i, outcome.results ?? []);
    }
  }

  /**
   * Called when the servers have done something other than the reference tree. Marks the affected
   * znodes, so that answers that follow from what the servers did are not reported as well.
   */
  #diverge(i: number, zxid: number): void {
    for (const effect of effectsOf(this.#history.operations, i)) {
      this.#blamed.add(effect.path);
      this.#timeline.uncertain.add(effect, zxid);
      if (effect.kind !== "create" && effect.kind !== "delete") continue;
      this.#blamed.add(parentOf(effect.path));
      this.#diverged.add(effect.path);
    }
  }

  /** Whether a write comes from another user of a shared ensemble, outside the run's znodes. */
  #isUnrelatedWrite(write: Write, owner: SessionId): boolean {
    const { root } = this.#settings;
    return (
      root !== undefined &&
      !this.#recorded.has(owner) &&
      !("path" in write && write.path.startsWith(`${root}/`))
    );
  }

  /**
   * The caller for permission checks. It is undefined if the recorded logins do not decide the ACLs
   * in the request, or those of the znodes that it concerns.
   */
  #callerOf(i: number): Caller | undefined {
    const { access, logins } = this.#settings;
    const ids = access && logins.idsOf(i);
    if (ids === undefined) return undefined;

    const { path, extra } = this.#history.operations;
    const { keeperOps, ops = keeperOps ?? [] } = extra[i]!;
    const isDecided = (named: string) => logins.decide(this.#tree.nodes.get(named)?.acl);

    const named = [path[i]!, ...ops.map(({ args }) => args.path)];
    const isKnown =
      logins.decideInRequest(this.#requestedAcl(i)) &&
      named.every((one) => isDecided(one) && isDecided(parentOf(one))) &&
      this.#descendantsConcerned(i).every(isDecided);
    return isKnown ? { ...access!, ids } : undefined;
  }

  #accessOf(i: number, caller: Caller): Access {
    const { path, extra } = this.#history.operations;
    const { keeperOps, ops = keeperOps } = extra[i]!;

    const acls = new Map<string, readonly Acl[]>();
    for (const named of ops?.map(({ args }) => args.path) ?? [path[i]!]) {
      for (const one of [named, parentOf(named)]) {
        const node = this.#tree.nodes.get(one);
        if (node !== undefined) acls.set(one, node.acl);
      }
    }
    return { caller, acls };
  }

  /** The znodes below its path whose ACLs a request of ClickHouse Keeper depends on. */
  #descendantsConcerned(i: number): string[] {
    const { path, op, extra } = this.#history.operations;
    const tree = this.#tree;

    if (op[i] === Op.filteredList) {
      return tree.children(path[i]!).map((name) => childOf(path[i]!, name));
    }
    if (op[i] === Op.listRecursive) return tree.subtree(path[i]!);

    const removals = extra[i]!.keeperOps?.filter((part) => part.op === "removeRecursive") ?? [];
    return removals.flatMap(({ args }) => tree.subtree(args.path));
  }

  /** Whether the operation failed for a reason that the reference tree cannot decide. */
  #isBeyondModel(i: number): boolean {
    const { outcome, err } = this.#history.operations;
    if (outcome[i] !== Ended.fail) return false;
    if (this.#settings.believed.has(err[i]!)) return true;
    if (!BEYOND_MODEL.has(err[i]!)) return false;

    const caller = this.#callerOf(i);
    if (caller === undefined) return true;

    // A server also refuses an ACL that becomes too long when its logins replace the `auth`
    // entries.
    const hasLogins = caller.ids.some(({ scheme }) => scheme === "digest");
    const mayGrow = hasLogins && this.#requestedAcl(i).some(isForLogins);
    return err[i] === "INVALIDACL" && mayGrow;
  }

  /** The entries of all ACLs in a request. */
  #requestedAcl(i: number): readonly Acl[] {
    const { op, extra } = this.#history.operations;
    const { acl = [], keeperOps, ops = keeperOps ?? [] } = extra[i]!;

    // For a getACL, the column has the answer.
    if (op[i] === Op.getACL) return [];
    return [...acl, ...ops.flatMap(({ args }) => ("acl" in args ? args.acl : []))];
  }

  /**
   * Records that an operation was wrong. Returns true if it is the first for its znode, and is to
   * be reported.
   */
  #recordWrongOp(i: number): boolean {
    const path = subjectOfWrite(this.#history, i);
    this.#wrongOp = i;
    if (this.#blamed.has(path) || this.#diverged.has(parentOf(path))) return false;

    this.#blamed.add(path);
    this.#differences++;
    return true;
  }

  // ---- writes

  #checkReply(i: number, outcome: Outcome): void {
    const { operations } = this.#history;
    if (this.#isBeyondModel(i)) {
      this.#findings.leaveOut("refusal");
      return;
    }
    if (operations.op[i] === Op.multi) {
      this.#checkMulti(i, outcome.results ?? []);
      return;
    }

    if (operations.outcome[i] === Ended.fail) {
      if (outcome.err !== operations.err[i]) {
        // If there is a txn, it has been found right already.
        const success = this.#timeline.txn === null ? "success" : "success, as the logs show";
        this.#reportWrongWrite(i, outcome.err ?? success, operations.err[i]!);
      }
      return;
    }
    if (outcome.err !== null) {
      this.#reportWrongWrite(i, outcome.err, "success");
      return;
    }

    if (operations.op[i] === Op.create && operations.created[i] !== outcome.path) {
      this.#reportWrongWrite(i, outcome.path ?? "", operations.created[i] ?? "no path", "C10");
      return;
    }

    const difference = this.#statDifference(i, outcome.stat ?? null);
    if (difference !== null)
      this.#reportWrongWrite(i, difference.expected, difference.actual, "C10");
  }

  /**
   * Whatever the state before a write was, the Stat in its answer must contain the write's zxid.
   */
  #checkOwnZxid(i: number, zxid: number): void {
    const { operations } = this.#history;
    const at = operations.stat[i]! * STAT_WIDTH;
    const isValue = operations.op[i] === Op.setData || operations.op[i] === Op.create;
    if (at < 0 || !isValue || operations.outcome[i] !== Ended.ok) return;

    const hasWrongCzxid =
      operations.op[i] === Op.create && operations.stats[at + StatOffset.czxid] !== zxid;
    const name = hasWrongCzxid ? "czxid" : "mzxid";
    const found = operations.stats[at + StatOffset[name]]!;
    if (found === zxid) return;

    this.#reportWrongWrite(
      i,
      `${name} ${formatField(name, zxid)}`,
      `${name} ${formatField(name, found)}`,
      "C10",
    );
  }

  #checkMulti(i: number, outcomes: readonly Outcome[]): void {
    const { operations } = this.#history;
    const results = operations.extra[i]!.results ?? [];
    const codes = outcomes.map(({ err }): string => err ?? "OK");
    const shouldFail = outcomes.some(({ err }) => err !== null);

    if (operations.outcome[i] === Ended.fail) {
      const reported = results.map((result) => (typeof result === "string" ? result : "OK"));
      const isCulprit = operations.err[i] === codes.find((code) => code !== "OK");
      const same = isCulprit && (reported.length === 0 || reported.join() === codes.join());
      const actual = isCulprit && reported.length > 0 ? reported.join(", ") : operations.err[i]!;
      if (!shouldFail || !same) this.#reportWrongWrite(i, codes.join(", "), actual, "C3");
      return;
    }
    if (shouldFail) {
      this.#reportWrongWrite(i, codes.join(", "), "success", "C3");
      return;
    }

    // A history need not record the results at all.
    if (operations.op[i] === Op.multi && results.length > 0 && results.length !== outcomes.length) {
      const describe = (count: number) => `a response with ${counted(count, "part")}`;
      this.#reportWrongWrite(i, describe(outcomes.length), describe(results.length), "C3");
      return;
    }

    for (const [at, outcome] of outcomes.entries()) {
      const result = results[at];
      if (result === undefined || typeof result === "string") continue;
      if (result.path !== undefined && result.path !== outcome.path) {
        this.#reportWrongWrite(i, outcome.path ?? "", result.path, "C3");
        return;
      }

      // Without logs, the rest of a Stat may depend on unanswered writes to the children.
      const fields = this.#timeline.txn === null ? (["version"] as const) : NUMBERS_OF_STAT;
      const field = fields.find(
        (name) =>
          outcome.stat && (result.stat?.[name] ?? outcome.stat[name]) !== outcome.stat[name],
      );
      if (field === undefined) continue;

      const { keeperOps, ops = keeperOps! } = operations.extra[i]!;
      const describe = (value: number) =>
        `${field} ${formatField(field, value)} of ${ops[at]!.args.path}`;
      const expected = describe(outcome.stat![field]);
      this.#reportWrongWrite(i, expected, describe(result.stat![field]!), "C3");
      return;
    }
  }

  /** `hint` is the id of the violated property: C1 result, C3 multi, C10 version or name. */
  #reportWrongWrite(
    i: number,
    expected: string,
    actual: string,
    hint: "C1" | "C3" | "C10" = "C1",
  ): void {
    if (this.#recordWrongOp(i)) this.#blameWrite(i, expected, actual, hint);
  }

  #blameWrite(i: number, expected: string, actual: string, hint: WriteFault): void {
    const history = this.#history;
    const timeline = this.#timeline;
    if (this.#access === undefined || !(isErrorOfAcl(expected) || isErrorOfAcl(actual))) {
      this.#findings.add(blameWrite(history, timeline, i, expected, actual, hint));
      return;
    }

    const path = subjectOfWrite(history, i, expected);
    this.#findings.add(
      blameAccess(history, timeline, i, this.#access, {
        anomaly: isErrorOfAcl(expected) ? "write without permission" : "write wrongly rejected",
        contradiction: `${outcomeInWords(actual)}. But it should have ${outcomeInWords(expected)}`,
        paths: [path, parentOf(path)],
        expected,
        actual,
      }),
    );
  }

  /**
   * Checks that the logged txn is the result of the request at its position in the order. Returns
   * false if it is not.
   */
  #checkTxn(i: number, txn: Txn, outcome: Outcome): boolean {
    const { operations } = this.#history;
    const isLoggedAsError = txn.body.type === OpCode.error || isFailedMulti(txn);
    if (this.#isBeyondModel(i)) return isLoggedAsError || operations.outcome[i] !== Ended.fail;

    const shouldFail = hasFailed(outcome);
    let difference: [expected: string, actual: string] | null = null;
    if (shouldFail !== isLoggedAsError) {
      difference = [
        describeOutcome(outcome),
        isLoggedAsError ? operations.err[i] || "an error" : "success",
      ];
    } else if (!isLoggedAsError) {
      difference = this.#txnDifference(i, txn, outcome);
    } else if (
      txn.body.type === OpCode.error &&
      outcome.err !== null &&
      txn.body.err !== ErrorCode[outcome.err]
    ) {
      difference = [outcome.err, errorName(txn.body.err)];
    }

    if (difference === null) return true;
    if (!this.#recordWrongOp(i)) return false;

    const [expected, actual] = difference;
    let hint: WriteFault = "Z1";
    if (operations.op[i] === Op.multi || operations.op[i] === Op.keeperMulti) {
      hint = "C3";
    } else if (shouldFail !== isLoggedAsError) {
      hint = "C1";
    } else if (expected.startsWith("version ") || expected.startsWith("/")) {
      hint = "C10";
    }

    // The client may have been told something else, or nothing.
    const logged = hint === "Z1" ? actual : `${actual}, as the logs show`;
    this.#blameWrite(i, expected, logged, hint);
    return false;
  }

  /** Compares a successful txn with its request. Returns the expected and the logged value. */
  #txnDifference(i: number, { body }: Txn, outcome: Outcome): [string, string] | null {
    const { operations } = this.#history;
    if (body.type === OpCode.multi && operations.op[i] === Op.multi) {
      const asked = effectsOf(operations, i).length;
      const logged = body.txns.filter(({ type }) => type !== OpCode.check).length;
      if (logged !== asked) return [counted(asked, "change"), counted(logged, "change")];
    }

    if (body.type === OpCode.setData) {
      if (body.version !== outcome.stat?.version) {
        return [`version ${outcome.stat?.version}`, `version ${body.version}`];
      }
      if (recordedValue(body.data) !== operations.data[i]) {
        return [quote(operations.data[i]!), quote(recordedValue(body.data))];
      }
    }

    if (body.type === OpCode.create || body.type === OpCode.create2) {
      if (body.path !== outcome.path) return [outcome.path ?? "", body.path];
      if (recordedValue(body.data) !== operations.data[i]) {
        return [quote(operations.data[i]!), quote(recordedValue(body.data))];
      }
    }
    return null;
  }

  // ---- sessions

  /**
   * Checks that a session is created only once, and writes only between its creation and its end.
   */
  #checkOwner(write: Write, txn: Txn, owner: SessionId, i: number, zxid: number): void {
    const { sessions } = this.#tree;

    if (write.op === "createSession") {
      if (sessions.has(owner)) {
        this.#reportSessionViolation(
          "S1 sessions are transactions",
          "session created twice",
          owner,
          i,
          zxid,
        );
      }
      return;
    }

    // If txns are missing, the session may have been created by one of them.
    if (sessions.has(owner) || owner === 0n || !this.#timeline.complete) return;

    // A session may be closed twice, by its client and by expiry at the same time.
    if (txn.type === OpCode.error || isFailedMulti(txn) || write.op === "closeSession") return;

    // A local session may write anything but ephemeral nodes; rule 11 checks that it was not
    // closed.
    const createsEphemeral = write.op === "create" && String(write.mode).startsWith("ephemeral");
    if (this.#settings.localSessions && !createsEphemeral) return;

    this.#reportSessionViolation(
      "S3 expiry is final",
      "write after the session's end",
      owner,
      i,
      zxid,
    );
  }

  #reportSessionViolation(
    property: "S1 sessions are transactions" | "S3 expiry is final",
    anomaly: string,
    owner: SessionId,
    i: number,
    zxid: number,
  ): void {
    const session = this.#history.operations.sessions.text(owner);
    const what = property.startsWith("S1")
      ? `creates the session ${session}. But that session already exists`
      : `is a write of the session ${session}. But that session had already ended`;

    this.#findings.add({
      property,
      rule: "10 sessions",
      anomaly,
      summary: `Transaction ${formatZxid(zxid as Zxid)} ${what}.`,
      ops: i < 0 ? [] : [i],
      line: i < 0 ? -1 : this.#history.operations.completeLine[i]!,
      zxid,
    });
  }

  /** Checks that a closeSession txn lists the ephemeral nodes that the session owns. */
  #checkClose(owned: readonly string[], { body, sessionId }: Txn, zxid: number): void {
    if (body.type !== OpCode.closeSession || body.paths === null) return;
    if (listsOwned(body.paths, owned, this.#settings.juteMaxBuffer)) return;

    const { expected, actual } = describeDifference(owned, body.paths);
    const { paths } = body;
    const wrong =
      paths.find((it) => !owned.includes(it)) ?? owned.find((it) => !paths.includes(it));
    const last = wrong === undefined ? null : this.#lastChangeOf(wrong, zxid);
    const background = last === null ? "" : ` The last change of ${wrong} was ${last}.`;

    this.#findings.add({
      property: "S4 a close deletes exactly the session's ephemerals",
      rule: "10 sessions",
      anomaly: "close deletes the wrong nodes",
      summary:
        `When the session ${this.#history.operations.sessions.text(sessionId)} ended, the ` +
        `servers deleted the wrong ephemeral nodes. Transaction ${formatZxid(zxid as Zxid)} ` +
        `has ${actual}. But it should have ${expected}.${background}`,
      expected,
      actual,
      ops: [],
      line: -1,
      zxid,
    });
  }

  /** Checks that the leader removes only an emptied container, or a node past its time to live. */
  #checkRemoval(txn: Txn, path: string, zxid: number): void {
    if (this.#tree.isRemovable(path, txn.time)) return;

    const [child] = this.#tree.nodes.get(path)?.children ?? [];
    const culprit = child === undefined ? path : `${path}/${child}`;
    const reason =
      child === undefined
        ? `${path} is neither a container that was emptied nor past its time to live`
        : `${path} has the child ${culprit}`;

    const last = this.#lastChangeOf(culprit, zxid);
    this.#reportImpossibleTxn(txn, last === null ? reason : `${reason}, since ${last}`, zxid);
  }

  /**
   * The last request that has changed a znode before this zxid, in words; null if there is none.
   */
  #lastChangeOf(path: string, zxid: number): string | null {
    const writes = writesTo(path, this.#history, this.#timeline);
    const last = writes.findLast((write) => write.zxid < zxid);
    if (last === undefined || last.op < 0) return null;
    return `${clientsRequest(this.#history.operations, last.op)} (transaction ${hex(last.zxid)})`;
  }

  /** Reports a txn that was logged as successful, but that the reference tree cannot apply. */
  #reportImpossibleTxn({ zxid, body }: Txn, reason: string, at: number): void {
    this.#differences++;
    this.#findings.add({
      property: "Z1 integrity",
      rule: "4 writes",
      anomaly: "transaction that cannot be applied",
      summary:
        `The servers committed transaction ${formatZxid(zxid)} (${opName(body.type)}). But ` +
        `after the transactions before it, it should have failed: ${reason}.`,
      ops: [],
      line: -1,
      zxid: at,
    });
  }

  // ---- reads

  /** Compares the answer to a read with the reference tree, which is at the read's zxid. */
  #checkRead(i: number): void {
    const { operations } = this.#history;
    if (isOfKeeper(operations.op[i]!) || isSubtreeRead(operations.op[i]!)) {
      this.#checkUncommonRead(i);
      return;
    }

    const err = operations.err[i]!;
    if (WRITE_ONLY_ERRORS.has(err)) {
      this.#reportWrongRead(i, "a valid response to a read", err);
      return;
    }

    const path = operations.path[i]!;
    if (err === "" || err === "NOAUTH") this.#checkPermission(i, path, err);
    if (err !== "" && err !== "NONODE") return;

    if (this.#uncertainZnodes?.isUncertainRead(i)) {
      const difference = this.#uncertainZnodes.judgeRead(i);
      if (difference !== null) this.#reportWrongRead(i, difference.expected, difference.actual);
      return;
    }

    const node = this.#tree.nodes.get(path);
    if (node === undefined || err !== "") {
      if (node !== undefined) {
        this.#reportWrongRead(i, `a node with ${this.#describeNode(path)}`, "NONODE");
      } else if (err === "") {
        this.#reportWrongRead(i, "NONODE", this.#describeRead(i));
      }
      return;
    }

    if (operations.op[i] === Op.getData && operations.data[i] !== node.data) {
      const expected = `${quote(node.data)}, ${this.#describeNode(path)}`;
      this.#reportWrongRead(i, expected, this.#describeRead(i));
      return;
    }
    if (operations.op[i] === Op.getChildren && !this.#isListOf(i, node)) {
      const { expected, actual } = describeDifference(
        [...node.children],
        operations.extra[i]!.children ?? [],
      );
      this.#reportWrongRead(i, expected, actual);
      return;
    }

    if (this.#isStatOf(i, node)) return;
    const stat = this.#statDifference(i, this.#tree.stat(path));
    if (stat !== null) this.#reportWrongRead(i, stat.expected, stat.actual);
  }

  /** Checks one of Keeper's reads, or a read of a subtree. */
  #checkUncommonRead(i: number): void {
    const { operations } = this.#history;
    const tree = this.#tree;
    const op = operations.op[i]!;
    const caller = this.#callerOf(i);

    // A recursive list leaves out the znodes that its client may not read.
    const dependsOnCaller = op === Op.listRecursive && caller === undefined;
    if (isSubtreeRead(op) && (this.#uncertainZnodes !== null || dependsOnCaller)) {
      this.#findings.leaveOut("subtree read");
      return;
    }

    const difference = isSubtreeRead(op)
      ? differenceOfSubtreeRead(tree, operations, i, caller)
      : (differenceOfKeeperRead(tree, operations, i, caller) ??
        this.#statDifference(i, tree.stat(operations.path[i]!)));
    if (difference === null || !this.#recordWrongOp(i)) return;

    const { expected, actual } = difference;
    this.#findings.add(blameKeeperRead(this.#history, this.#timeline, i, expected, actual));
  }

  /**
   * Checks that a read was refused exactly if the ACL forbids it, and that getACL shows the ACL.
   */
  #checkPermission(i: number, path: string, err: string): void {
    const { op, extra } = this.#history.operations;
    const acl = this.#tree.nodes.get(path)?.acl;

    // Most reads are of this kind, and need no look at the logins.
    if (isOpenToReaders(acl) && err === "" && op[i] !== Op.getACL) return;

    const caller = this.#callerOf(i);
    if (caller === undefined) {
      if (err !== "") this.#findings.leaveOut("refusal");
      return;
    }

    const report = (anomaly: string, expected: string, actual: string): void => {
      if (!this.#recordWrongOp(i)) return;

      const contradiction = `got ${actual}. But it should have got ${expected}`;
      const facts = { anomaly, contradiction, expected, actual, paths: [path] };
      const access = this.#accessOf(i, caller);
      this.#findings.add(blameAccess(this.#history, this.#timeline, i, access, facts));
    };

    const shown = acl && op[i] === Op.getACL ? shownAcl(caller, acl) : undefined;
    const mayRead = acl === undefined || (shown === undefined ? may(caller, "read", acl) : !!shown);
    if (!mayRead && err === "") report("read without permission", "NOAUTH", "a result");
    if (mayRead && err !== "") report("read wrongly rejected", "a result", err);
    if (!shown || err !== "") return;

    const expected = describeAcl(shown);
    const actual = describeAcl(extra[i]!.acl ?? []);
    if (expected !== actual) report("wrong ACL", expected, actual);
  }

  #isListOf(i: number, node: ModelNode): boolean {
    const { operations } = this.#history;
    const { uncertain, orderedAt } = this.#timeline;
    if (
      this.#uncertainZnodes !== null &&
      uncertain.affectsChildren(operations.path[i]!, orderedAt[i]!)
    ) {
      return this.#uncertainZnodes.fitsChildren(i, node);
    }
    return sameNames(operations.extra[i]!.children ?? [], node.children);
  }

  /**
   * Whether the answer's Stat certainly matches the node. This is a fast path that allocates
   * nothing; if it returns false, `#statDifference` decides.
   */
  #isStatOf(i: number, node: ModelNode): boolean {
    const { operations } = this.#history;
    const at = operations.stat[i]! * STAT_WIDTH;
    const { stats } = operations;
    if (at < 0) return true;

    // The model counts only the creations of children; a client's cversion counts deletions too.
    const children = node.children.size;
    const cversion = node.cversion * 2 - children;
    return (
      node.owner === null &&
      stats[at + StatOffset.ephemeralOwner] === 0 &&
      node.mzxid === stats[at + StatOffset.mzxid] &&
      node.czxid === stats[at + StatOffset.czxid] &&
      node.pzxid === stats[at + StatOffset.pzxid] &&
      node.version === stats[at + StatOffset.version] &&
      cversion === stats[at + StatOffset.cversion] &&
      node.aversion === stats[at + StatOffset.aversion] &&
      children === stats[at + StatOffset.numChildren] &&
      (node.data === null ? 0 : sizeOfValue(node.data)) === stats[at + StatOffset.dataLength] &&
      node.ctime === stats[at + StatOffset.ctime] &&
      node.mtime === stats[at + StatOffset.mtime]
    );
  }

  #reportWrongRead(i: number, expected: string, actual: string): void {
    if (!this.#recordWrongOp(i)) return;
    this.#findings.add(blameRead(this.#history, this.#timeline, this.#tree, i, expected, actual));
  }

  #describeNode(path: string): string {
    return describeStat(this.#tree.nodes.get(path)!);
  }

  #describeRead(i: number): string {
    const { operations } = this.#history;
    const stat = operations.statOf(i);
    const data = operations.op[i] === Op.getData ? [quote(operations.data[i]!)] : [];
    const fields = stat
      ? [`version ${stat.version}`, `mzxid ${formatZxid(stat.mzxid as Zxid)}`]
      : [];
    return [...data, ...fields].join(", ") || "a node";
  }

  /** Returns the first field of the answer's Stat that differs. Unknown times are not compared. */
  #statDifference(
    i: number,
    expected: ClientStat | null,
  ): { expected: string; actual: string } | null {
    const { operations } = this.#history;
    const row = operations.stat[i]!;
    if (row < 0 || expected === null) return null;

    const { stats, sessions } = operations;
    const at = row * STAT_WIDTH;

    const differs = (field: Exclude<keyof typeof StatOffset, "ephemeralOwner">) => {
      const wanted = expected[field];
      const found = stats[at + StatOffset[field]]!;
      if (wanted === found || Number.isNaN(wanted)) return null;
      return {
        expected: `${field} ${formatField(field, wanted)}`,
        actual: `${field} ${formatField(field, found)}`,
      };
    };

    const owner = sessions.ids[stats[at + StatOffset.ephemeralOwner]!]!;

    if (owner !== expected.ephemeralOwner && !isContainerOrTtlOwner(owner)) {
      return {
        expected: `ephemeralOwner ${sessions.text(expected.ephemeralOwner)}`,
        actual: `ephemeralOwner ${sessions.text(owner)}`,
      };
    }

    const difference =
      differs("czxid") ??
      differs("mzxid") ??
      differs("version") ??
      differs("aversion") ??
      differs("dataLength") ??
      differs("ctime") ??
      differs("mtime");
    if (difference !== null) return difference;

    // The remaining fields depend on the children, which may have changed unnoticed.
    if (this.#timeline.uncertain.affectsChildren(operations.path[i]!, this.#timeline.orderedAt[i]!))
      return null;
    return differs("cversion") ?? differs("pzxid") ?? differs("numChildren");
  }
}

function isOpenToReaders(acl: readonly Acl[] | undefined): boolean {
  return acl?.some(({ scheme, perms }) => scheme === "world" && perms & Perms.READ) ?? false;
}

/** Whether an ephemeralOwner marks a container or a TTL node. The model shows 0 for these. */
function isContainerOrTtlOwner(owner: bigint): boolean {
  const top = BigInt.asUintN(64, owner) >> 56n;
  return top === 0xffn || BigInt.asUintN(64, owner) === 1n << 63n;
}

function hasFailed({ err, results }: Outcome): boolean {
  return err !== null || (results ?? []).some((result) => result.err !== null);
}

function describeOutcome(outcome: Outcome = NO_EFFECT): string {
  if (outcome.results !== undefined) {
    return outcome.results.map(({ err }) => err ?? "OK").join(", ");
  }
  return outcome.err ?? outcome.path ?? "success";
}

function describeStat({
  version,
  mzxid,
}: {
  readonly version: number;
  readonly mzxid: number;
}): string {
  return `version ${version}, mzxid ${formatZxid(mzxid as Zxid)}`;
}

function formatField(field: string, value: number): string {
  return field.endsWith("zxid") ? formatZxid(value as Zxid) : String(value);
}

/**
 * Sorts the changes of a closeSession like the paths in its txn. The nodes may be deleted in any
 * order, and servers use the order of that list.
 */
function inOrderOf(txn: Txn | null, changes: readonly Change[]): readonly Change[] {
  if (txn?.body.type !== OpCode.closeSession || txn.body.paths === null) return changes;

  const ranks = new Map(txn.body.paths.map((path, at) => [path, at]));
  // The change of a parent follows the deletion of its child.
  const rankOf = (at: number) =>
    ranks.get(changes[changes[at]!.kind === "deleted" ? at : at - 1]!.path) ?? ranks.size;
  return [...changes.keys()].sort((a, b) => rankOf(a) - rankOf(b)).map((at) => changes[at]!);
}
