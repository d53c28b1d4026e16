/**
 * Compares the answer to a read with the reference tree.
 * `i` is the index of an operation in the history.
 */
import { may, shownAcl } from "../../../../spec/models/permissions.ts";
import type { ModelNode, ZnodeTree } from "../../../../spec/models/znode-tree.ts";
import { type Acl, formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { Perms } from "../../../../src/common/protocol/opcodes.ts";
import type { History } from "../../../history/history.ts";
import {
  isOfKeeper,
  isSubtreeRead,
  Op,
  STAT_WIDTH,
  StatOffset,
} from "../../../history/operations.ts";
import { sizeOfValue } from "../../../history/values.ts";
import { describeAcl, describeDifference, quote } from "../../findings/describe.ts";
import type { Findings } from "../../findings/violation.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { blameAccess } from "./access.ts";
import type { Callers } from "./callers.ts";
import type { Differences } from "./differences.ts";
import { differenceOfKeeperRead } from "./keeper.ts";
import { sameNames } from "./lists.ts";
import { statDifference } from "./stat-difference.ts";
import { differenceOfSubtreeRead } from "./subtree-reads.ts";
import type { TreeReplay } from "./tree-replay.ts";
import type { UncertainZnodes } from "./uncertain-znodes.ts";
import { blameKeeperRead, blameRead } from "./violated-property.ts";

/** Errors that a read cannot return. */
const WRITE_ONLY_ERRORS: ReadonlySet<string> = new Set([
  "NODEEXISTS",
  "BADVERSION",
  "NOTEMPTY",
  "NOCHILDRENFOREPHEMERALS",
]);

export class ReadChecks {
  readonly #history: History;
  readonly #timeline: Timeline;
  readonly #findings: Findings;
  readonly #tree: ZnodeTree;
  readonly #uncertainZnodes: UncertainZnodes | null;
  readonly #callers: Callers;
  readonly #differences: Differences;

  constructor(replay: TreeReplay) {
    this.#history = replay.history;
    this.#timeline = replay.timeline;
    this.#findings = replay.findings;
    this.#tree = replay.tree;
    this.#uncertainZnodes = replay.uncertainZnodes;
    this.#callers = replay.callers;
    this.#differences = replay.differences;
  }

  /** Compares the answer to a read with the reference tree, which is at the read's zxid. */
  checkRead(i: number): void {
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
    const stat = statDifference(this.#history, this.#timeline, i, this.#tree.stat(path));
    if (stat !== null) this.#reportWrongRead(i, stat.expected, stat.actual);
  }

  /** Checks one of Keeper's reads, or a read of a subtree. */
  #checkUncommonRead(i: number): void {
    const { operations } = this.#history;
    const tree = this.#tree;
    const op = operations.op[i]!;
    const caller = this.#callers.callerOf(i);

    // A recursive list leaves out the znodes that its client may not read.
    const dependsOnCaller = op === Op.listRecursive && caller === undefined;
    if (isSubtreeRead(op) && (this.#uncertainZnodes !== null || dependsOnCaller)) {
      this.#findings.leaveOut("subtree read");
      return;
    }

    const difference = isSubtreeRead(op)
      ? differenceOfSubtreeRead(tree, operations, i, caller)
      : (differenceOfKeeperRead(tree, operations, i, caller) ??
        statDifference(this.#history, this.#timeline, i, tree.stat(operations.path[i]!)));
    if (difference === null || !this.#differences.recordWrongOp(i)) return;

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

    const caller = this.#callers.callerOf(i);
    if (caller === undefined) {
      if (err !== "") this.#findings.leaveOut("refusal");
      return;
    }

    const report = (anomaly: string, expected: string, actual: string): void => {
      if (!this.#differences.recordWrongOp(i)) return;

      const contradiction = `got ${actual}. But it should have got ${expected}`;
      const facts = { anomaly, contradiction, expected, actual, paths: [path] };
      const access = this.#callers.accessOf(i, caller);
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
   * nothing; if it returns false, `statDifference` decides.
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
    if (!this.#differences.recordWrongOp(i)) return;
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
}

function isOpenToReaders(acl: readonly Acl[] | undefined): boolean {
  return acl?.some(({ scheme, perms }) => scheme === "world" && perms & Perms.READ) ?? false;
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
