/**
 * Explains a violation in a history of another tool, such as Jepsen: the few operations that prove
 * it, the one among them that cannot be placed (the culprit), and a short text (the narrative).
 */

import { type BrokenKey, searchOf } from "../../checker/foreign/check-foreign.ts";
import { describeAnswer, describeRequest, nameOf, quote } from "../../checker/foreign/describe.ts";
import { type ForeignOperation, isRead } from "../../checker/foreign/events.ts";
import type { ModelName } from "../../checker/foreign/read-events.ts";
import { couldFind } from "./could-find.ts";
import { smallestOf } from "./smallest.ts";

/**
 * Number of operations in a narrative of ten lines; earlier ones are summarized as "… after N
 * earlier ones".
 */
const NARRATIVE_OPS = 6;

const READ_OF_NIL =
  "Knossos accepts a read of nil in any state, because it takes nil for an unknown result. " +
  "Here :ok with nil means an empty register, so record a read without a result as :info or :fail.";

export interface ForeignExplanation {
  /** The operations that suffice to show the violation. */
  readonly smallest: readonly ForeignOperation[];

  /** The longest valid order, as indices into `smallest`. */
  readonly order: readonly number[];

  /** The operation that cannot follow it. */
  readonly culprit: number;

  readonly why: string;
  readonly expected: string | undefined;
  readonly actual: string;

  /** At most nine lines. */
  readonly narrative: readonly string[];
}

/**
 * Explains why the operations of one key have no legal order. `file` names the history in the text.
 */
export function explainForeign(
  { key, operations }: BrokenKey,
  model: ModelName,
  file: string,
): ForeignExplanation {
  const smallest = smallestOf(operations, model);

  // On the smallest history, the search gets stuck at the culprit.
  const search = searchOf(smallest, model);
  search.run(Number.POSITIVE_INFINITY);
  const culprit = search.stuckAt;
  const wrong = smallest[culprit]!;

  const { values } = couldFind(smallest, culprit, model);
  const found = values.map((value) => quote(value)).join(" or ");
  const proof =
    values.length > 0
      ? "In every order of the other operations that respects real " +
        `time, process ${wrong.process} finds ${found} here.`
      : `After these ${search.order().length} operations, in this order ` +
        "or any other that respects real time, a correct system cannot " +
        `produce ${describeRequest(wrong)} ${describeAnswer(wrong)}.`;

  const isReadOfNil = model === "register" && isRead(wrong) && wrong.answer === null;
  const why = isReadOfNil ? `${proof} ${READ_OF_NIL}` : proof;

  const kvRemark =
    model === "kv"
      ? " (the values that were read are shown without what other operations appended)"
      : "";
  const narrative = [
    `linearizability: no order explains all responses of ${nameOf(key)}.`,
    `These ${smallest.length} operations are enough to show the violation${kvRemark}. ` +
      `The numbers are lines of ${file}:`,
    ...listOperations(smallest, culprit),
    why,
  ];

  const expected = values.length > 0 ? expectedOf(wrong, found) : undefined;
  const actual = `${describeRequest(wrong)} ${describeAnswer(wrong)}`;
  return { smallest, order: search.order(), culprit, why, expected, actual, narrative };
}

function expectedOf(wrong: ForeignOperation, found: string): string {
  if (isRead(wrong)) return `${describeRequest(wrong)} → ${found}`;
  return `${describeRequest(wrong)} → fail, as it finds ${found}`;
}

function listOperations(smallest: readonly ForeignOperation[], culprit: number): string[] {
  const lines = smallest.map((one, i) => {
    const mark = i === culprit ? "  ← this response is impossible" : "";
    return (
      `${linesOf(one).padStart(12)}  process ${one.process}  ${describeRequest(one)} ` +
      `${describeAnswer(one)}${mark}`
    );
  });

  const shown = lines.length <= NARRATIVE_OPS ? lines : lines.slice(1 - NARRATIVE_OPS);
  return shown.length === lines.length
    ? shown
    : [`… after ${lines.length - shown.length} earlier ones:`, ...shown];
}

/**
 * The lines of an operation's invocation and completion: `17–20`, or `17–` without a completion.
 */
export function linesOf({ line, endLine }: ForeignOperation): string {
  return endLine < 0 ? `${line}–` : `${line}–${endLine}`;
}
