/**
 * Checks the linearizability of a "foreign" history: one that a tool such as Jepsen has recorded of
 * a register or a key-value store. Each key is searched separately for an order of its operations
 * that the model allows, with the same search that judges ZooKeeper's histories.
 */

import type { Entry } from "../search/problem.ts";
import { BUDGETS, searchInTurns } from "../search/search.ts";
import { Search } from "../search/wgl.ts";
import { describeForeign, nameOf } from "./describe.ts";
import { type ForeignOperation, isRead, Mistakes, operationsOf, type Scalar } from "./events.ts";
import { type ForeignModel, RegisterModel, ValueModel } from "./models.ts";
import { type Format, type ModelName, readEvents } from "./read-events.ts";
import { sightOfUnwritten } from "./unwritten.ts";

/** How to read and judge a history of another system. */
export interface Foreign {
  readonly model: ModelName;
  readonly format: Format;
}

export interface ForeignVerdict {
  readonly verdict: "valid" | "violation" | "unknown";
  readonly operations: number;
  /** The number of keys. */
  readonly partitions: number;

  /**
   * Sentences: which operation cannot be ordered and after which others; or which keys are
   * undecided.
   */
  readonly why: readonly string[];

  /** null if there is no violation, or if `why` says all that is known about it. */
  readonly broken: BrokenKey | null;
}

/** A key whose operations have no valid order. */
export interface BrokenKey {
  readonly key: string;
  readonly operations: readonly ForeignOperation[];
}

/** An initial value counts as a write before the first line. */
const INITIAL = {
  process: "0",
  f: "write",
  outcome: "ok",
  call: -2,
  end: -1,
  line: 0,
  endLine: 0,
} as const;

/**
 * Parses and judges a history.
 * @param initial the first value of each register
 * @throws HistoryError if the text is not understood
 */
export function checkForeign(
  text: string,
  model: ModelName,
  format: Format,
  initial: Scalar = null,
  progress?: (text: string) => void,
): ForeignVerdict {
  const mistakes = new Mistakes();
  const events = readEvents(text, { model, format }, mistakes);
  const operations = mistakes.hasSkippedLine ? [] : operationsOf(events, mistakes);
  mistakes.requireNone();

  const byKey = new Map<string, ForeignOperation[]>();
  for (const operation of operations) {
    const others = byKey.get(operation.key);
    if (others === undefined) {
      byKey.set(
        operation.key,
        initial === null
          ? [operation]
          : [{ ...INITIAL, key: operation.key, argument: initial, answer: initial }, operation],
      );
    } else {
      others.push(operation);
    }
  }

  const candidates = [...byKey].map(([key, keyOperations]) => ({
    key,
    keyOperations,
    search: searchOf(keyOperations, model),
  }));
  const counts = { operations: operations.length, partitions: candidates.length, broken: null };
  if (!operations.some(({ outcome }) => outcome === "ok")) {
    return { verdict: "unknown", ...counts, why: ["No operation in it succeeded."] };
  }

  // A short search comes first, because the report can say more about what that finds.
  const short = searchInTurns(candidates, BUDGETS.slice(0, 1));
  for (const { key, keyOperations } of short.open) {
    const sight = sightOfUnwritten(keyOperations, model);
    if (sight === undefined) continue;

    const why = `${nameOf(key)}: nobody wrote the value that this saw: ${describeForeign(sight)}.`;
    return { verdict: "violation", ...counts, why: [why] };
  }

  const { invalid, open } =
    short.invalid === null ? searchInTurns(short.open, BUDGETS.slice(1), progress) : short;
  if (invalid !== null) {
    const broken = { key: invalid.key, operations: invalid.keyOperations };
    return { verdict: "violation", ...counts, why: explain(invalid), broken };
  }

  const why = open.map(
    ({ key, search }) =>
      `${nameOf(key)}: the search gave up without a result after ${search.size} states.`,
  );
  return { verdict: open.length > 0 ? "unknown" : "valid", ...counts, why };
}

/** Creates the search for the operations of one key. */
export function searchOf(keyOperations: readonly ForeignOperation[], model: ModelName): Search {
  return new Search(keyOperations.map(entryOf), modelOf(keyOperations, model));
}

export function modelOf(
  keyOperations: readonly ForeignOperation[],
  model: ModelName,
): ForeignModel {
  return model === "register" ? new RegisterModel(keyOperations) : new ValueModel(keyOperations);
}

/** Converts an operation for the search. Only real time restricts its position. */
export function entryOf(operation: ForeignOperation, index: number): Entry {
  const { call, end, outcome } = operation;
  const pure = isRead(operation);
  return {
    op: index,
    call,
    end,
    optional: outcome === "info",
    after: -1,
    afterLost: -1,
    prefix: -1,
    lane: -1,
    pure,
    touches: [],
    previousTwin: -1,
  };
}

/** Describes a failed search: the operation that cannot be placed, and the last ones before it. */
function explain({
  key,
  keyOperations,
  search,
}: {
  readonly key: string;
  readonly keyOperations: readonly ForeignOperation[];
  readonly search: Search;
}): string[] {
  const order = search.order();
  const stuck = keyOperations[search.stuckAt];
  const lines = [
    `${nameOf(key)}: no order of its ${keyOperations.length} operations explains all responses.`,
  ];
  if (stuck === undefined) return lines;

  lines.push(
    `The longest legal order has ${order.length} operations; ${describeForeign(stuck)} ` +
      "cannot follow them. That order ends with:",
  );
  return [
    ...lines,
    ...order.slice(-5).map((index) => `  ${describeForeign(keyOperations[index]!)}`),
  ];
}
