/**
 * The common form of histories from other tools, such as Jepsen. Each process invokes one operation
 * at a time, and a later event completes it: `ok`, `fail` (it did not happen) or `info` (the result
 * is unknown). This file pairs these events into operations.
 */
import { isDeepStrictEqual } from "node:util";
import { HistoryError } from "../../history/history-error.ts";

/** Collects the lines that the checker does not understand, so that one error names them all. */
export class Mistakes {
  /** Whether a line had to be skipped. Its invocation or completion then lacks its partner. */
  hasSkippedLine = false;

  readonly #found: { readonly line: number; readonly problem: string }[] = [];

  add(line: number, problem: string): void {
    this.#found.push({ line, problem });
  }

  /** Adds a mistake in a line of which nothing can be used. Returns the line's events: none. */
  skip(line: number, problem: string): never[] {
    this.hasSkippedLine = true;
    this.add(line, problem);
    return [];
  }

  /** @throws HistoryError if there is a mistake */
  requireNone(): void {
    if (this.#found.length === 0) return;

    const sorted = this.#found.toSorted((a, b) => a.line - b.line);
    throw new HistoryError(sorted.map(({ line, problem }) => `line ${line}: ${problem}`));
  }
}

/**
 * Integers are bigints beyond 2^53, and keywords are registered symbols, so `===` is Clojure's
 * equality.
 */
export type Scalar = number | bigint | string | symbol | boolean | null;

/**
 * undefined stands for what cannot be compared exactly: maps, sets, fractions, symbols and tagged
 * values.
 */
export type Value = Scalar | undefined | readonly Value[];

export const isScalar = (value: Value): value is Scalar =>
  value !== undefined && !Array.isArray(value);

export const isPair = (value: Value): value is readonly [Value, Value] =>
  Array.isArray(value) && value.length === 2;

export const EVENT_TYPES = ["invoke", "ok", "fail", "info"] as const;

export interface ForeignEvent {
  readonly process: string;
  readonly type: (typeof EVENT_TYPES)[number];

  /** The function, under Jepsen's name for it: "read", "write", "cas", "get", "put", "append". */
  readonly f: string;

  /** In EDN; "" if there is only one register. */
  readonly key: string;
  readonly value: Value;

  /** Line number, counted from 1. */
  readonly line: number;
}

/** An operation with its completion, if that is known. Times are positions in the history. */
export interface ForeignOperation {
  readonly process: string;
  readonly f: string;
  readonly key: string;

  /** Arguments of the request. */
  readonly argument: Value;

  readonly outcome: "ok" | "info";

  /** Value in the completion. */
  readonly answer: Value;

  /** The positions of the invocation and of the answer; `end` is Infinity without an answer. */
  readonly call: number;
  readonly end: number;

  readonly line: number;

  /** Line of the completion; -1 if there is none. */
  readonly endLine: number;
}

export const isRead = ({ f }: { readonly f: string }): boolean => f === "read" || f === "get";

/**
 * Pairs invocations with their completions, in the order of the invocations. Failed operations and
 * unanswered reads are left out, because they do not restrict the order.
 * @param mistakes gets the events of a process that do not alternate or do not match
 */
export function operationsOf(
  events: readonly ForeignEvent[],
  mistakes: Mistakes,
): ForeignOperation[] {
  const operations: ForeignOperation[] = [];
  const open = new Map<string, ForeignOperation>();

  for (const [at, { process, type, f, key, value, line }] of events.entries()) {
    const begun = open.get(process);
    if (type === "invoke") {
      if (begun !== undefined) {
        mistakes.add(
          line,
          `process ${process} begins another operation before its operation in ` +
            `line ${begun.line} has ended.`,
        );
      }
      const unanswered = {
        outcome: "info",
        answer: null,
        end: Number.POSITIVE_INFINITY,
        endLine: -1,
      } as const;
      open.set(process, { process, f, key, argument: value, call: at, line, ...unanswered });
      continue;
    }

    if (begun === undefined) {
      mistakes.add(line, `process ${process} ends an operation that it has not invoked.`);
      continue;
    }
    const isSame =
      (key === "" || key === begun.key) &&
      (isRead(begun) || value === null || isDeepStrictEqual(value, begun.argument));
    if (f !== begun.f || (type === "ok" && !isSame)) {
      mistakes.add(
        line,
        `expected the end of the operation of line ${begun.line}, with its function, ` +
          "key and arguments.",
      );
    }

    open.delete(process);
    if (type === "ok") {
      operations.push({ ...begun, outcome: type, answer: value, end: at, endLine: line });
    }
    if (type === "info") operations.push({ ...begun, endLine: line });
  }

  return [...operations, ...open.values()]
    .filter((operation) => operation.outcome === "ok" || !isRead(operation))
    .sort((a, b) => a.call - b.call);
}
