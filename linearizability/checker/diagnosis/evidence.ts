/**
 * Finds out what is wrong with an impossible answer, the _culprit_: what the answer should have
 * been, which write it has missed, and why it should have seen that write. All this is read from an
 * order that is legal if the culprit may have any answer. Operations are identified by their index.
 */
import type { History } from "../../history/history.ts";
import { isRead, isWrite, Op, type Operations, Outcome } from "../../history/operations.ts";
import { describeAnswer, quote } from "../findings/describe.ts";
import { clientOf } from "../search/constraints.ts";
import { type Partition, parentOf } from "../search/partitions.ts";
import { ZnodeModel } from "../search/znode-model.ts";
import { type Effect, effectsOf, withoutNumber } from "../zxid-check/requests/effects.ts";
import type { Legal } from "./variant.ts";

export interface Evidence {
  readonly culprit: number;

  /** The znode about which the answer is wrong. For a list, that is one of the children. */
  readonly path: string;

  /**
   * What is wrong. A read has another value, finds a znode that should be missing ("present"), or
   * the reverse ("missing"). "result" is a wrong error, a wrong name, or anything else.
   */
  readonly aspect: "value" | "present" | "missing" | "version" | "result";

  /** The right answer, and the one that was given, in the same terms: `"new"` and `"0"`. */
  readonly expected: string;
  readonly actual: string;

  /** The last write of that znode before the culprit; null if there is none. */
  readonly missed: Effect | null;

  /** If the znode should have gone with its session: the closeSession, or -1 for an expiry. */
  readonly sessionEnd: number | null;

  /** For a read: the write whose effect it shows, even a failed one; null if there is none. */
  readonly shown: Effect | null;

  readonly reason: Reason | null;
}

/** Why the culprit comes after the write that it has missed. */
type Reason =
  | { readonly kind: "own write" }
  /** An earlier read has shown `write`, which is the missed write or comes after it. */
  | { readonly kind: "seen"; readonly read: number; readonly write: Effect }
  /** The write was acknowledged before the client sent `request`: a sync, or a write. */
  | { readonly kind: "acknowledged"; readonly request: number };

/** Only this many reads before the culprit are asked what they have seen. */
const MAX_EARLIER_READS = 200;

/** @param variant the operations for which `legal` was found */
export function evidenceOf(
  { operations }: History,
  partition: Partition,
  culprit: number,
  { variant, legal }: { readonly variant: Operations; readonly legal: Legal },
): Evidence {
  const { problem } = legal;
  const position = legal.order.findIndex((index) => problem.entries[index]!.op === culprit);
  const earlier = legal.order.slice(0, position);

  const model = new ZnodeModel(variant, problem);
  for (const index of earlier) model.apply(index);
  const stateBefore = model.nodeAt(operations.path[culprit]!);
  model.apply(legal.order[position]!);

  const difference = isRead(operations.op[culprit]!)
    ? differenceOfRead(operations, partition, culprit, model)
    : differenceOfWrite(operations, partition, culprit, model);
  const { path } = difference;

  // The writes that have taken effect before the culprit, in their order.
  const writes = earlier
    .filter((index) => problem.steps[index]!.kind === "op")
    .map((index) => problem.entries[index]!.op)
    .filter((i) => operations.outcome[i] !== Outcome.fail)
    .flatMap((i) => effectsOf(operations, i));
  const missed = writes.findLast((effect) => effect.path === path) ?? null;

  const isGone = (isRead(operations.op[culprit]!) ? model.nodeAt(path) : stateBefore) === undefined;
  const owner = writes.findLast((one) => one.path === path && one.kind === "create")?.owner;
  const end = earlier.find((index) => {
    const step = problem.steps[index]!;
    return step.kind === "end" && step.session === owner;
  });
  const hasGoneWithSession = isGone && missed?.kind !== "delete" && end !== undefined;

  const allWrites = partition.ops.flatMap((i) => effectsOf(operations, i));
  return {
    culprit,
    ...difference,
    missed,
    sessionEnd: hasGoneWithSession ? problem.entries[end]!.op : null,
    shown: writeShownBy(operations, culprit, path, allWrites),
    reason: missed && reasonOf(operations, partition, culprit, missed, writes),
  };
}

type Difference = Pick<Evidence, "path" | "aspect" | "expected" | "actual">;

function differenceOfRead(
  operations: Operations,
  { paths }: Partition,
  i: number,
  model: ZnodeModel,
): Difference {
  const path = operations.path[i]!;
  const err = operations.err[i]!;
  const node = model.nodeAt(path);
  const isGet = operations.op[i] === Op.getData;
  const describe = (data: string | null): string => (isGet ? quote(data) : "the node");

  const expected = node === undefined ? "NONODE" : describe(node.data);
  const actual = err || describe(operations.data[i]!);
  if (err !== "")
    return { path, aspect: err === "NONODE" ? "missing" : "result", expected, actual };
  if (node === undefined) return { path, aspect: "present", expected, actual };
  if (isGet && node.data !== operations.data[i]) return { path, aspect: "value", expected, actual };

  if (operations.op[i] === Op.getChildren) {
    // A long list is split among partitions, and this one knows only some of the children.
    const listed = new Set(childrenIn(operations, i));
    const known = paths.filter((other) => other !== "/" && parentOf(other) === path);
    const candidates = listed.size > paths.length ? known : [...known, ...listed];

    const child = candidates.find((one) => listed.has(one) !== (model.nodeAt(one) !== undefined));
    if (child !== undefined) {
      const lists = { present: `a list with ${child}`, missing: `a list without ${child}` };
      const [aspect, right] = listed.has(child)
        ? (["present", "missing"] as const)
        : (["missing", "present"] as const);
      return { path: child, aspect, expected: lists[right], actual: lists[aspect] };
    }
  }

  return differenceOfVersion(operations, i, path, model);
}

function differenceOfWrite(
  operations: Operations,
  { paths }: Partition,
  i: number,
  model: ZnodeModel,
): Difference {
  const path = operations.extra[i]!.ops?.[0]?.args.path ?? operations.path[i]!;
  const created = operations.created[i];

  if (model.lastErr !== operations.err[i]) {
    const [expected, actual] = [model.lastErr, operations.err[i]].map((err) => err || "success");
    const errors = [expected, actual];

    // Some errors are due to the parent or to a child.
    const isOfParent =
      errors.includes("NOCHILDRENFOREPHEMERALS") ||
      (operations.op[i] === Op.create && errors.includes("NONODE"));
    const children = errors.includes("NOTEMPTY")
      ? paths.filter((one) => parentOf(one) === path)
      : [];
    const child = children.find((one) => model.nodeAt(one) !== undefined) ?? children.at(-1);

    const cause = isOfParent ? parentOf(path) : (child ?? path);
    return { path: cause, aspect: "result", expected: expected!, actual: actual! };
  }
  if (created && created !== model.lastCreated) {
    return { path: created, aspect: "result", expected: model.lastCreated, actual: created };
  }
  return differenceOfVersion(operations, i, created ?? path, model);
}

function differenceOfVersion(
  operations: Operations,
  i: number,
  path: string,
  model: ZnodeModel,
): Difference {
  const actual = operations.versionOf(i);
  const expected = model.nodeAt(path)?.version;

  // A result within a multi, or a child in a list that no operation has created.
  if (actual === undefined || expected === undefined || actual === expected) {
    const answer = describeAnswer(operations, i).replace("→ ", "");
    return { path, aspect: "result", expected: "another result", actual: answer };
  }
  return { path, aspect: "version", expected: `version ${expected}`, actual: `version ${actual}` };
}

/** The paths in the answer of a getChildren. */
function childrenIn(operations: Operations, i: number): string[] {
  const parent = operations.path[i] === "/" ? "" : operations.path[i];
  return (operations.extra[i]!.children ?? []).map((name) => `${parent}/${name}`);
}

/** Whether a read has returned what this write makes of its znode. */
export function shows(operations: Operations, read: number, effect: Effect): boolean {
  const { kind, data } = effect;
  const path = changes(effect, operations.path[read]!) ? operations.path[read]! : effect.path;
  const op = operations.op[read]!;
  if (!isRead(op) || op === Op.getACL || operations.outcome[read] === Outcome.info) return false;

  const isFound = operations.outcome[read] === Outcome.ok;
  if (operations.path[read] === path) {
    if (!isFound) return kind === "delete" && operations.err[read] === "NONODE";
    if (op !== Op.getData) return kind === "create";
    return (kind === "create" || kind === "set") && data === operations.data[read];
  }

  if (op !== Op.getChildren || !isFound || parentOf(path) !== operations.path[read]) return false;
  return kind === (childrenIn(operations, read).includes(path) ? "create" : "delete");
}

/** Whether the write is one of this znode. An unanswered sequential create may have any number. */
function changes(effect: Effect, path: string): boolean {
  return effect.path === (effect.unnumbered ? withoutNumber(path) : path);
}

/** Of the writes that a read may show, the one that explains it best. */
function writeShownBy(
  operations: Operations,
  read: number,
  path: string,
  writes: readonly Effect[],
): Effect | null {
  const { outcome, invoked, completed } = operations;
  const matching = writes.filter(
    (effect) => changes(effect, path) && shows(operations, read, effect),
  );
  const inTime = matching.filter(({ op }) => invoked[op]! <= completed[read]!);

  const possible = inTime.findLast(({ op }) => outcome[op] !== Outcome.fail);
  return possible ?? inTime.at(-1) ?? matching[0] ?? null;
}

function reasonOf(
  operations: Operations,
  { ops }: Partition,
  culprit: number,
  missed: Effect,
  writes: readonly Effect[],
): Reason | null {
  const { invoked, completed } = operations;
  const isOwn = (i: number): boolean => clientOf(operations, i) === clientOf(operations, culprit);
  const request = lastUpdateOf(operations, culprit);
  const upToUs = request < 0 ? -1 : invoked[request]!;

  // The missed write, the other parts of its multi, and all that has followed it.
  const later = writes.slice(writes.findIndex(({ op }) => op === missed.op));
  const seenBy = (isReader: (i: number) => boolean): Reason | null => {
    const reads = ops.filter((i) => isRead(operations.op[i]!) && i !== culprit && isReader(i));
    for (const read of reads.slice(-MAX_EARLIER_READS).reverse()) {
      const write = writes.findLast((effect) => shows(operations, read, effect));
      if (write !== undefined && later.includes(write)) return { kind: "seen", read, write };
    }
    return null;
  };

  if (isOwn(missed.op) && completed[missed.op] !== Number.POSITIVE_INFINITY) {
    return { kind: "own write" };
  }

  const seenBefore = request === culprit ? null : seenBy((i) => isOwn(i) && i < culprit);
  if (seenBefore !== null) return seenBefore;
  if (completed[missed.op]! < upToUs) return { kind: "acknowledged", request };
  return seenBy((i) => completed[i]! < upToUs);
}

/** The client's last sync or write up to this operation; -1 if there is none. */
export function lastUpdateOf(operations: Operations, i: number): number {
  for (let at = i; at >= 0; at--) {
    const isUpdate = operations.op[at] === Op.sync || isWrite(operations.op[at]!);
    const isOwn = clientOf(operations, at) === clientOf(operations, i);
    if (isUpdate && isOwn && operations.isAnswered(at)) return at;
  }
  return -1;
}
