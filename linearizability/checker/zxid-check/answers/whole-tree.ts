/**
 * Rules 4 and 5 of docs/reference/checker-rules.md: applies every write in zxid order to the
 * reference tree (the model of ZooKeeper in `spec/models`), and compares every read with the tree
 * at its zxid. An answer must match exactly: error, created path, data, children, and all fields of
 * the Stat. If there are logs, each logged txn must match its request too.
 *
 * `i` is the index of an operation in the history, and -1 for a txn that no recorded client
 * requested. `row` is an index into the timeline, which has all writes in zxid order.
 */

import type { Change } from "../../../../spec/models/znode-tree.ts";
import { type Stamp, type Write, ZnodeTree } from "../../../../spec/models/znode-tree.ts";
import type { SessionId } from "../../../../spec/vocabulary.ts";
import { OpCode } from "../../../../src/common/protocol/opcodes.ts";
import type { Txn } from "../../../../src/common/protocol/txn.ts";
import type { History } from "../../../history/history.ts";
import { writeOf } from "../../../history/logged-writes.ts";
import { Op } from "../../../history/operations.ts";
import { sizeOfValue } from "../../../history/values.ts";
import type { Findings } from "../../findings/violation.ts";
import { requestOf } from "../requests/model-writes.ts";
import { Fate, type Timeline } from "../timeline/timeline.ts";
import type { WatchedChanges } from "../watches/watched-changes.ts";
import { Callers } from "./callers.ts";
import { Differences } from "./differences.ts";
import { differenceOfKeeperTxn, planKeeperMulti } from "./keeper.ts";
import { ReadChecks } from "./read-checks.ts";
import { SessionChecks } from "./session-checks.ts";
import type { TreeReplay } from "./tree-replay.ts";
import type { TreeSettings } from "./tree-settings.ts";
import { UncertainZnodes } from "./uncertain-znodes.ts";
import { describeOutcome, hasFailed, WriteChecks } from "./write-checks.ts";

/** After this many differences the zxid check stops, since the trees have diverged. */
const MAX_DIFFERENCES = 50;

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

class WholeTreeCheck {
  readonly #history: History;
  readonly #timeline: Timeline;
  readonly #watched: WatchedChanges;
  readonly #settings: TreeSettings;
  readonly #tree = new ZnodeTree();
  readonly #uncertainZnodes: UncertainZnodes | null;
  readonly #callers: Callers;
  readonly #differences: Differences;

  readonly #reads: ReadChecks;
  readonly #writes: WriteChecks;
  readonly #sessions: SessionChecks;

  /** The ids of the sessions whose clients were recorded. */
  readonly #recorded: ReadonlySet<bigint>;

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
    this.#settings = settings;
    this.#recorded = new Set(
      history.connections
        .map(({ session }) => BigInt.asIntN(64, BigInt(session)))
        .filter((id) => id !== 0n),
    );
    this.#tree.sizeOf = sizeOfValue;
    this.#uncertainZnodes =
      timeline.txn === null ? new UncertainZnodes(history, timeline, this.#tree) : null;
    this.#callers = new Callers(history, this.#tree, settings);
    this.#differences = new Differences(history, timeline);

    const replay: TreeReplay = {
      history,
      timeline,
      findings,
      settings,
      tree: this.#tree,
      uncertainZnodes: this.#uncertainZnodes,
      callers: this.#callers,
      differences: this.#differences,
    };
    this.#reads = new ReadChecks(replay);
    this.#writes = new WriteChecks(replay);
    this.#sessions = new SessionChecks(replay);
  }

  /** `reads`: indices of reads, sorted by zxid. */
  run(reads: Int32Array): boolean {
    const { zxids, count, orderedAt, completeUntil } = this.#timeline;
    let next = 0;
    for (let row = 0; row <= count; row++) {
      const zxid = row < count ? zxids[row]! : Number.POSITIVE_INFINITY;

      // The reads with a smaller zxid have seen the tree as it is before this write.
      for (; next < reads.length && orderedAt[reads[next]!]! < zxid; next++) {
        if (orderedAt[reads[next]!]! <= completeUntil) this.#reads.checkRead(reads[next]!);
      }

      if (row === count || zxid > completeUntil || this.#differences.count > MAX_DIFFERENCES) break;
      this.#executeRow(row, zxid);
    }

    return completeUntil === Number.POSITIVE_INFINITY && this.#differences.count <= MAX_DIFFERENCES;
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
      caller: i < 0 ? undefined : this.#callers.callerOf(i),
    };

    this.#writes.access = stamp.caller && this.#callers.accessOf(i, stamp.caller);

    // The answer about an uncertain znode cannot be predicted, so the tree adopts it.
    if (this.#uncertainZnodes?.isUncertainWrite(i, zxid)) {
      this.#writes.checkOwnZxid(i, zxid);
      this.#watched.record(zxid, this.#uncertainZnodes.force(i, stamp));
      return;
    }

    // The request is executed if possible, so that the reference tree decides the result
    // independently of the server. Otherwise the logged txn is believed.
    const txn = this.#timeline.txn?.(row) ?? null;
    if (txn !== null && operations.op[i] === Op.keeperMulti && !this.#callers.isBeyondModel(i)) {
      this.#executeKeeperMulti(i, txn, stamp);
      return;
    }

    let write: Write | null = null;
    if (i >= 0 && !this.#callers.isBeyondModel(i)) {
      write = requestOf(operations, i);
    } else if (txn !== null) {
      write = writeOf(txn);
    }
    if (write === null || (i < 0 && this.#isUnrelatedWrite(write, owner))) return;

    // These checks need the tree as it is before the write.
    const ephemerals = txn?.type === OpCode.closeSession ? this.#tree.ephemeralsOf(owner) : null;
    if (txn !== null) this.#sessions.checkOwner(write, txn, owner, i, zxid);
    if (txn?.body.type === OpCode.deleteContainer)
      this.#sessions.checkRemoval(txn, txn.body.path, zxid);

    const outcome = this.#tree.write(write, stamp);
    if (this.#tree.changes.length > 0)
      this.#watched.record(zxid, inOrderOf(txn, this.#tree.changes));
    if (write.op === "setACL" && outcome.err === null) {
      this.#watched.recordAcl(write.path, this.#tree.nodes.get(write.path)!.acl);
    }
    if (ephemerals !== null && txn !== null) this.#sessions.checkClose(ephemerals, txn, zxid);

    // Without a request there is no answer to compare, but the txn must at least be applicable.
    if (i < 0) {
      if (txn !== null && hasFailed(outcome))
        this.#sessions.reportImpossibleTxn(txn, describeOutcome(outcome), zxid);
      return;
    }

    if (txn === null || this.#writes.checkTxn(i, txn, outcome)) {
      this.#uncertainZnodes?.recordCertainWrite(i, zxid);
      if (this.#timeline.fate[i] === Fate.ordered) this.#writes.checkReply(i, outcome);
    }
    if (this.#differences.wrongOp === i) this.#differences.diverge(i, zxid);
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
    this.#sessions.checkOwner(write, txn, stamp.session, i, stamp.zxid);
    this.#tree.write(write, { ...stamp, caller: undefined });
    if (this.#tree.changes.length > 0) this.#watched.record(stamp.zxid, this.#tree.changes);

    if (!this.#writes.checkTxn(i, txn, outcome)) return;

    if (difference !== null) {
      this.#writes.reportWrongWrite(
        i,
        difference.expected,
        `${difference.actual}, as the logs show`,
        "C3",
      );
    } else if (this.#timeline.fate[i] === Fate.ordered) {
      this.#writes.checkMulti(i, outcome.results ?? []);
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
