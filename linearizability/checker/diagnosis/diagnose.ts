/**
 * Gives a violation its usual name. The search only says that some znodes have no legal order. The
 * diagnosis then finds the first answer that is impossible (the _culprit_) and the write that this
 * answer has missed. It takes away one guarantee at a time, and names the guarantee without which
 * the history is legal. If that is true of several, the history cannot tell which of them the
 * servers have broken, and the violation lists them all.
 */
import type { History } from "../../history/history.ts";
import { isRead, Op, Outcome } from "../../history/operations.ts";
import { describeOp } from "../findings/describe.ts";
import type { Property, Violation } from "../findings/violation.ts";
import { clientOf } from "../search/constraints.ts";
import { type Partition, parentOf } from "../search/partitions.ts";
import type { Stuck } from "../search/search.ts";
import { effectsOf } from "../zxid-check/requests/effects.ts";
import { type Evidence, evidenceOf, lastUpdateOf, shows } from "./evidence.ts";
import { sentencesOf } from "./sentences.ts";
import { Variant } from "./variant.ts";

/** A name for a violation. */
type Name = readonly [property: Property, anomaly: string];

const NAMES = {
  neverWritten: ["C6 reads return only written values", "read of what was never written"],
  failedWrite: ["C6 reads return only written values", "read of a failed write"],
  future: ["C6 reads return only written values", "read from the future"],
  partialMulti: ["C3 atomic multi", "partial multi"],
  outlives: [
    "S4 a close deletes exactly the session's ephemerals",
    "ephemeral outlives its session",
  ],
  vanishes: ["S5 ephemerals live as long as their session", "ephemeral ends before its session"],
  writeOrder: ["C2 FIFO client order", "requests take effect out of order"],
  ownWrite: ["C2 FIFO client order", "read misses its own write"],
  readOrder: ["C4 single system image", "read goes back in time"],
  sync: ["C8 sync", "stale read after sync"],
  lost: ["C5 durability", "lost write"],
  realTime: ["C1 linearizable writes", "writes against real time"],
  wrongResult: ["C1 linearizable writes", "wrong result"],
  wrongRead: ["C4 single system image", "impossible read"],
} as const satisfies Record<string, Name>;

/** A durability that is taken away forgets at most this many acknowledged writes of a znode. */
const MAX_LOST_WRITES = 8;

/** Each child of a wrong list costs a search. */
const MAX_CHILDREN_IN_DOUBT = 16;

/** The violation as the search alone describes it, without a diagnosis. */
export function undiagnosed({ operations }: History, { partition, op, order }: Stuck): Violation {
  const what = op < 0 ? "the end of a session" : describeOp(operations, op);
  const isOfRead = op >= 0 && isRead(operations.op[op]!);

  return {
    property: isOfRead ? "C4 single system image" : "C1 linearizable writes",
    rule: "search",
    anomaly: "no legal order",
    summary:
      `No order of the operations on ${partition.name} explains all responses: ${what} is ` +
      "impossible at every position. The checker cannot tell which guarantee is broken.",
    alternatives: ["C1 linearizable writes", "C2 FIFO client order", "C5 durability", "C8 sync"],
    ops: [...(op < 0 ? [] : [op]), ...order.filter((i) => i >= 0).slice(-2)],
    line: op < 0 ? -1 : operations.completeLine[op]!,
    zxid: -1,
    path: partition.name,
  };
}

/** Names and explains what is wrong with the partition at which the search got stuck. */
export function diagnose(history: History, stuck: Stuck): Violation {
  const { operations } = history;
  const { partition } = stuck;
  if (stuck.isUnwritten) return neverWritten(history, stuck.op);

  const culprit = firstImpossibleAnswer(history, stuck);
  if (culprit === undefined) return undiagnosed(history, stuck);

  const line = operations.completeLine[culprit]!;
  const evidenceIn = (change: (variant: Variant) => Variant): Evidence | null => {
    const variant = change(new Variant(history, partition).upToLine(line));
    const legal = variant.search();
    if (typeof legal === "string") return null;
    return evidenceOf(history, partition, culprit, { variant: variant.operations, legal });
  };

  // As little of the answer as possible is called wrong. A read gets the oldest value that it may
  // have, which shows the write that it cannot have missed.
  const ofOneChild = (): Evidence | null => {
    for (const child of childrenInDoubt(history, partition, culprit)) {
      const evidence = evidenceIn((variant) =>
        variant.withoutVersionOf(culprit).withOppositeAbout(culprit, child),
      );
      if (evidence !== null) return evidence;
    }
    return null;
  };
  const oldest =
    evidenceIn((variant) => variant.withoutVersionOf(culprit)) ??
    ofOneChild() ??
    evidenceIn((variant) => variant.withAnyAnswerTo(culprit));
  if (oldest === null) return undiagnosed(history, { ...stuck, op: culprit });

  // A value that nobody has committed has missed nothing, and is best compared with the current
  // one. So is a list, if the oldest state is one from before its znode was created.
  const isOldestTooOld =
    operations.op[culprit] === Op.getChildren &&
    oldest.missed === null &&
    oldest.expected === "NONODE";
  const current =
    (isOldestTooOld || uncommittedIn(history, oldest)) &&
    evidenceIn((variant) => variant.withAnyAnswerTo(culprit).withFreshRead(culprit));
  const evidence = current && (isOldestTooOld || current.path === oldest.path) ? current : oldest;

  const [[property, anomaly], ...others] = new Namer(history, stuck, evidence).names();

  // A node that has gone too early may show only later, as an impossible answer about another one.
  const isIndirect = anomaly === NAMES.vanishes[1] && !evidence.missed?.owner;
  const cause = isIndirect
    ? " All responses can be explained if an ephemeral node was deleted before its session ended."
    : "";

  return {
    property,
    rule: "search",
    anomaly,
    summary: sentencesOf(operations, evidence) + cause,
    alternatives: others.map(([other]) => other),
    expected: evidence.expected,
    actual: evidence.actual,
    ops: operationsIn(history, evidence),
    line,
    zxid: -1,
    path: evidence.path,
  };
}

function neverWritten({ operations }: History, read: number): Violation {
  const [property, anomaly] = NAMES.neverWritten;
  return {
    property,
    rule: "search",
    anomaly,
    summary: `No request wrote the value that this read returned: ${describeOp(operations, read)}.`,
    ops: [read],
    line: operations.completeLine[read]!,
    zxid: -1,
    path: operations.path[read]!,
  };
}

/**
 * The children about which a list may be wrong: those that were written last before its answer.
 * Empty if the operation is no list.
 */
function childrenInDoubt({ operations }: History, { ops }: Partition, list: number): string[] {
  const { op, outcome, invoked, completed, path } = operations;
  if (op[list] !== Op.getChildren || outcome[list] !== Outcome.ok) return [];

  const children = ops
    .filter((i) => outcome[i] !== Outcome.fail && invoked[i]! < completed[list]!)
    .flatMap((i) => effectsOf(operations, i))
    .filter((effect) => effect.kind !== "set" && parentOf(effect.path) === path[list])
    .map((effect) => effect.path);
  return [...new Set(children.reverse())].slice(0, MAX_CHILDREN_IN_DOUBT);
}

/** The operation with the first answer after which the history so far has no legal order. */
function firstImpossibleAnswer(history: History, { partition }: Stuck): number | undefined {
  const { operations } = history;
  const answered = partition.ops
    .filter((i) => operations.isAnswered(i))
    .sort((a, b) => operations.completeLine[a]! - operations.completeLine[b]!);

  // An illegal history stays illegal when it gets longer, so a binary search finds that answer.
  const isIllegalAfter = (i: number): boolean => {
    const soFar = new Variant(history, partition).upToLine(operations.completeLine[i]!);
    return soFar.search() === "invalid";
  };

  let low = 0;
  let high = answered.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isIllegalAfter(answered[middle]!)) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  return answered[low];
}

/** The culprit, and the operations that show why its answer is impossible. */
function operationsIn({ operations }: History, evidence: Evidence): number[] {
  const { culprit, missed, shown, sessionEnd, reason } = evidence;
  const seen = reason?.kind === "seen" ? [reason.read, reason.write.op] : [];
  const needsUpdate =
    reason?.kind !== "seen" || operations.proc[reason.read] !== operations.proc[culprit];

  const update = needsUpdate ? lastUpdateOf(operations, culprit) : -1;
  const ops = [culprit, missed?.op, ...seen, update, sessionEnd, shown?.op];
  return [...new Set(ops.filter((i): i is number => typeof i === "number" && i >= 0))];
}

/** The name for a read of something that no write has committed; null for any other culprit. */
function uncommittedIn({ operations }: History, evidence: Evidence): Name | null {
  const { op, outcome, invoked, completed } = operations;
  const { culprit, shown, aspect, missed, sessionEnd } = evidence;

  // A missing node needs no write to explain it.
  if (aspect !== "value" && aspect !== "present") return null;

  if (shown === null) {
    const isUnexplained = op[culprit] === Op.getData || (missed === null && sessionEnd === null);
    return isUnexplained ? NAMES.neverWritten : null;
  }
  if (outcome[shown.op] === Outcome.fail) {
    return op[shown.op] === Op.multi ? NAMES.partialMulti : NAMES.failedWrite;
  }
  return invoked[shown.op]! > completed[culprit]! ? NAMES.future : null;
}

/** Makes a new variant of the history. */
type Base = () => Variant;

/** Finds the guarantees whose removal makes a history legal. */
class Namer {
  readonly #history: History;
  readonly #evidence: Evidence;
  readonly #ops: readonly number[];

  /** The whole history, and its beginning up to the culprit's answer. */
  readonly #whole: Base;
  readonly #beginning: Base;

  constructor(history: History, { partition }: Stuck, evidence: Evidence) {
    this.#history = history;
    this.#evidence = evidence;
    this.#ops = partition.ops;
    this.#whole = () => new Variant(history, partition);
    this.#beginning = () =>
      this.#whole().upToLine(history.operations.completeLine[evidence.culprit]!);
  }

  /** The most specific name comes first. */
  names(): [Name, ...Name[]] {
    const uncommitted = uncommittedIn(this.#history, this.#evidence);
    if (uncommitted !== null) return [uncommitted];

    // Later answers can rule names out. But if they have violations of their own, no single
    // guarantee explains the whole history, and only its beginning is asked.
    const ofWhole = this.#removable(this.#whole);
    const names = ofWhole.length > 0 ? ofWhole : this.#removable(this.#beginning);

    const isPartial = this.#isPartialMulti(this.#whole) || this.#isPartialMulti(this.#beginning);
    const [first = this.#byEvidence(), ...others] = isPartial
      ? [NAMES.partialMulti, ...names]
      : names;

    // Whatever has caused it, a write with a wrong result is not linearizable.
    const isOfWrite = !isRead(this.#history.operations.op[this.#evidence.culprit]!);
    return [first, ...others, ...(isOfWrite ? [NAMES.wrongResult] : [])];
  }

  /** The names of the guarantees without which the history is legal. */
  #removable(base: Base): Name[] {
    const { culprit, missed, shown, sessionEnd, reason } = this.#evidence;
    const isOfRead = isRead(this.#history.operations.op[culprit]!);
    const ifLegal = (variant: Variant, ...names: Name[]): Name[] =>
      variant.isLegal() ? names : [];

    const showsEphemeral = this.#evidence.aspect === "present" && missed === null && shown?.owner;
    const ephemerals = sessionEnd !== null || showsEphemeral ? NAMES.outlives : NAMES.vanishes;
    const isBehind = isOfRead && reason?.kind === "own write" && (shown?.op ?? -1) < culprit;
    const fifo = isBehind ? NAMES.ownWrite : NAMES.writeOrder;
    const ofOrder = [
      ...ifLegal(base().withoutRule("ephemerals"), ephemerals),
      ...ifLegal(base().withoutRule("writeOrder"), fifo),
      ...ifLegal(base().withoutRule("readOrder"), ...this.#namesOfReadOrder()),
      ...ifLegal(base().withoutRule("syncs"), NAMES.sync),
    ];
    const lost = this.#isLostWrite(base) ? [NAMES.lost] : [];
    const early =
      missed === null ? [] : ifLegal(base().withoutRealTimeOf(missed.op), NAMES.realTime);

    // One answer that misses a write is more likely stale. If several do, the write is gone.
    const isMissedAgain = lost.length > 0 && !base().without([culprit]).isLegal();
    const isLostFirst = isMissedAgain && sessionEnd === null;
    return [...new Set([...(isLostFirst ? lost : []), ...ofOrder, ...lost, ...early])];
  }

  /**
   * A client that sees the second write of another client, and then misses the first, is the usual
   * example of a broken FIFO order, even if the writer has waited for each answer.
   */
  #namesOfReadOrder(): Name[] {
    const { operations } = this.#history;
    const { missed, reason } = this.#evidence;
    if (missed === null || reason?.kind !== "seen") return [NAMES.readOrder];

    const { op, path } = reason.write;
    const isOneWriter = clientOf(operations, op) === clientOf(operations, missed.op);
    const isSecondWrite = isOneWriter && op !== missed.op && path !== missed.path;
    return isSecondWrite ? [NAMES.writeOrder, NAMES.readOrder] : [NAMES.readOrder];
  }

  /** Whether the history is legal if the last acknowledged writes of the znode are forgotten. */
  #isLostWrite(base: Base): boolean {
    const { operations } = this.#history;
    const { outcome, invoked, completed } = operations;
    const { culprit, path, missed } = this.#evidence;
    const isBefore = (i: number): boolean => completed[i]! < invoked[culprit]!;
    if (missed === null || outcome[missed.op] !== Outcome.ok) return false;

    const writes = this.#ops
      .filter((i) => outcome[i] === Outcome.ok && isBefore(i))
      .flatMap((i) => effectsOf(operations, i).filter((effect) => effect.path === path));
    if (!writes.some(({ op }) => op === missed.op)) return false;

    for (let count = 1; count <= Math.min(MAX_LOST_WRITES, writes.length); count++) {
      // Clients may have seen these writes before they were lost.
      const lost = writes.slice(-count);
      const sightings = this.#ops.filter(
        (i) => isBefore(i) && lost.some((effect) => shows(operations, i, effect)),
      );
      const forgotten = [...lost.map(({ op }) => op), ...sightings];
      if (base().without(forgotten).isLegal()) return true;
    }
    return false;
  }

  /** Whether the answers need one part of a multi to be missing, and another one to be there. */
  #isPartialMulti(base: Base): boolean {
    const { missed, path } = this.#evidence;
    if (missed === null || this.#history.operations.op[missed.op] !== Op.multi) return false;

    const withoutPart = base().withoutPartOf(missed.op, path);
    return withoutPart.isLegal() && !base().without([missed.op]).isLegal();
  }

  /** The name if no single guarantee explains the history: the one that the sentences point to. */
  #byEvidence(): Name {
    const { op } = this.#history.operations;
    const { culprit, reason, aspect } = this.#evidence;
    if (!isRead(op[culprit]!) || aspect === "version") return NAMES.wrongResult;
    if (aspect === "result") return NAMES.wrongRead;

    if (reason?.kind === "own write") return NAMES.ownWrite;
    if (reason?.kind === "seen") return NAMES.readOrder;
    const isAfterSync = reason?.kind === "acknowledged" && op[reason.request] === Op.sync;
    return isAfterSync ? NAMES.sync : NAMES.wrongRead;
  }
}
