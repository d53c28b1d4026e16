/**
 * Finds the znodes that may have existed before a history began. The checker first assumes an empty
 * tree. If that leads to a violation, it judges again without any assumption about these znodes.
 */
import { PROTECTED, parentOf } from "../../spec/models/znode-tree.ts";
import type { History } from "../history/history.ts";
import { isWrite, Op, type Operations, Outcome } from "../history/operations.ts";
import type { Violation } from "./findings/violation.ts";
import { type Effect, effectsOf, withoutNumber } from "./replay/effects.ts";
import { childOf } from "./replay/keeper.ts";

/** Errors that show that the znode of the request exists. */
const ERRORS_OF_EXISTING = new Set(["NODEEXISTS", "BADVERSION", "NOTEMPTY", "NOAUTH"]);

const NEVER = Number.POSITIVE_INFINITY;

/** What a history says about one znode. Times are those of the first such operation, in µs. */
class Evidence {
  /** When an answer showed that it exists. */
  shownAt = NEVER;

  /** When a create or a delete was sent that has succeeded, or may have. */
  createSentAt = NEVER;
  deleteSentAt = NEVER;

  /** When a create was acknowledged. */
  createdAt = NEVER;

  /** The zxid of its creation, from a Stat. */
  czxid: number | undefined;

  readonly valuesWritten = new Set<string | null>();
  readonly valuesRead = new Set<string | null>();

  /** Whether an answer depends on its version, or on how many children it has had. */
  showsCounters = false;
  wasListed = false;
}

/** The paths of the znodes about whose state at the beginning nothing may be assumed. */
export function earlierZnodes({ operations }: History): Set<string> {
  const all = collectEvidence(operations);
  const firstZxid = firstWriteOf(operations);

  /** Whether the znode certainly did not exist at the beginning. */
  const isNew = (path: string): boolean => {
    if (PROTECTED.has(path)) return false;

    const { czxid, createdAt, deleteSentAt } = all.get(path) ?? new Evidence();
    if (czxid !== undefined && firstZxid < NEVER) {
      if (czxid < firstZxid) return false;

      // After a delete, the Stat may be that of a second znode with this path.
      if (deleteSentAt === NEVER) return true;
    }
    return createdAt < deleteSentAt || isNew(parentOf(path));
  };

  // If an unanswered create explains all that was seen of a znode, then so does an empty tree.
  const needsPast = (path: string, evidence: Evidence): boolean => {
    const { shownAt, createSentAt, createdAt, czxid, valuesRead, valuesWritten } = evidence;
    if (PROTECTED.has(path)) return evidence.showsCounters || valuesRead.size > 0;
    if (shownAt === NEVER || isNew(path)) return false;

    const isOnlyMaybeCreated = createSentAt <= shownAt && createdAt === NEVER;
    const hasOwnValue = [...valuesRead].some((value) => !valuesWritten.has(value));
    return !isOnlyMaybeCreated || hasOwnValue || evidence.showsCounters || czxid !== undefined;
  };

  const earlier = [...all].flatMap(([path, evidence]) => (needsPast(path, evidence) ? path : []));

  // A list of children depends on the past of each child.
  const listed = earlier.map(parentOf).filter((parent) => all.get(parent)?.wasListed);
  return new Set([...earlier, ...listed]);
}

/** Whether the past of these znodes can have anything to do with the violations. */
export function mayExplain(
  { operations }: History,
  earlier: ReadonlySet<string>,
  violations: readonly Violation[],
): boolean {
  if ([...earlier].some((path) => !PROTECTED.has(path))) return true;

  // Each tree has the remaining znodes. Their past shows only in their own data and Stats, and in
  // the numbers of their sequential children.
  const isNumberedBelowEarlier = ({ path, kind }: Effect) =>
    kind === "create" && withoutNumber(path) !== null && earlier.has(parentOf(path));
  return violations.some(
    ({ path = "/", ops: [culprit] }) =>
      earlier.has(path) ||
      (culprit !== undefined && effectsOf(operations, culprit).some(isNumberedBelowEarlier)),
  );
}

function collectEvidence(operations: Operations): Map<string, Evidence> {
  const all = new Map<string, Evidence>();
  const of = (path: string): Evidence => {
    if (!all.has(path)) all.set(path, new Evidence());
    return all.get(path)!;
  };

  for (let i = 0; i < operations.count; i++) {
    const { op, outcome, invoked, completed, err, extra } = operations;
    const path = operations.created[i] ?? operations.path[i]!;
    const show = (shown: string): void => {
      of(shown).shownAt = Math.min(of(shown).shownAt, completed[i]!);
      if (shown !== "/") show(parentOf(shown));
    };

    const parts = extra[i]!.ops ?? extra[i]!.keeperOps ?? [];
    if (outcome[i] === Outcome.fail) {
      // If a failed multi does not say which of its ops has failed, any may have.
      const { results = [] } = extra[i]!;
      const failed = parts.filter((_, at) => (results[at] ?? err[i]) === err[i]);
      const paths = path === "" ? failed.map(({ args }) => args.path) : [path];
      for (const named of ERRORS_OF_EXISTING.has(err[i]!) ? paths : []) {
        show(named);
        of(named).showsCounters ||= err[i] !== "NODEEXISTS";
      }
      if (err[i] === "NOCHILDRENFOREPHEMERALS") for (const named of paths) show(parentOf(named));
      continue;
    }

    const isOk = outcome[i] === Outcome.ok;
    for (const effect of effectsOf(operations, i)) {
      const evidence = of(effect.path);
      evidence.valuesWritten.add(effect.data);

      if (effect.kind === "create") {
        evidence.createSentAt = Math.min(evidence.createSentAt, invoked[i]!);
        evidence.createdAt = Math.min(evidence.createdAt, completed[i]!);
      } else if (effect.kind === "delete") {
        evidence.deleteSentAt = Math.min(evidence.deleteSentAt, invoked[i]!);
      }
      if (isOk) show(effect.kind === "create" ? parentOf(effect.path) : effect.path);
    }
    if (!isOk) continue;

    for (const { op: part, args } of parts) {
      if (part === "check") show(args.path);
      if ("version" in args && args.version > 0) of(args.path).showsCounters = true;
    }
    if (path === "" || op[i]! > Op.getACL || op[i] === Op.getEphemerals) continue;

    if (!isWrite(op[i]!) && op[i] !== Op.checkNotExists) show(path);
    for (const name of extra[i]!.children ?? []) show(childOf(path, name));
    if (op[i] === Op.getChildren) of(path).wasListed = true;
    if (op[i] === Op.getData) of(path).valuesRead.add(operations.data[i]!);

    const stat = operations.statOf(i) ?? operations.partialStats.get(i);
    const hasCounter = (stat?.version ?? 0) > 0 || operations.version[i]! > 0;
    of(path).showsCounters ||= hasCounter || (stat !== undefined && PROTECTED.has(path));
    if (stat?.czxid !== undefined) of(path).czxid = Math.min(stat.czxid, of(path).czxid ?? NEVER);
  }

  // The numbers of sequential children begin at 0, unless their parent has had children before.
  const numbered = [...all].filter(
    ([path, { createdAt }]) => createdAt < NEVER && withoutNumber(path) !== null,
  );
  const withFirst = new Set(
    numbered.flatMap(([path]) => (path.endsWith("0000000000") ? parentOf(path) : [])),
  );
  for (const [path] of numbered) {
    if (!withFirst.has(parentOf(path))) of(parentOf(path)).showsCounters = true;
  }
  return all;
}

/** The smallest zxid of an acknowledged write; Infinity if there is none, or one is unknown. */
function firstWriteOf({ count, op, outcome, zxid }: Operations): number {
  let first = NEVER;
  for (let i = 0; i < count; i++) {
    if (!isWrite(op[i]!) || op[i] === Op.closeSession || outcome[i] !== Outcome.ok) continue;
    if (zxid[i]! <= 0) return NEVER;
    first = Math.min(first, zxid[i]!);
  }
  return first;
}
