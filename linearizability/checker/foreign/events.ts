/**
 * The common form of other systems' histories: processes invoke and complete one operation at a
 * time.
 */
import { isDeepStrictEqual } from "node:util";

/** A line that the checker does not understand, and so will not judge. */
export class ForeignError extends Error {
  override readonly name = "ForeignError";

  constructor(line: number, problem: string) {
    super(`line ${line}: ${problem}`);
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
  /** "read", "write", "cas", "get", "put", "append". */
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
  readonly asked: Value;
  readonly outcome: "ok" | "info";
  /** Value in the completion. */
  readonly answer: Value;
  readonly call: number;
  readonly end: number;
  readonly line: number;
  /** Line of the completion; -1 if there is none. */
  readonly endLine: number;
}

export const isRead = ({ f }: { readonly f: string }): boolean => f === "read" || f === "get";

/**
 * Leaves out what says nothing: `:fail` means that the operation did not happen, and a read needs
 * its answer. Throws ForeignError.
 */
export function operationsOf(events: readonly ForeignEvent[]): ForeignOperation[] {
  const operations: ForeignOperation[] = [];
  const open = new Map<string, ForeignOperation>();
  for (const [at, { process, type, f, key, value, line }] of events.entries()) {
    const begun = open.get(process);
    if (type === "invoke") {
      if (begun !== undefined) {
        throw new ForeignError(
          line,
          `process ${process} invokes again before its operation of line ${begun.line} has ended.`,
        );
      }
      const unanswered = {
        outcome: "info",
        answer: null,
        end: Number.POSITIVE_INFINITY,
        endLine: -1,
      } as const;
      open.set(process, { process, f, key, asked: value, call: at, line, ...unanswered });
      continue;
    }
    if (begun === undefined) {
      throw new ForeignError(line, `process ${process} ends an operation that it has not invoked.`);
    }
    const isSame =
      (key === "" || key === begun.key) &&
      (isRead(begun) || value === null || isDeepStrictEqual(value, begun.asked));
    if (f !== begun.f || (type === "ok" && !isSame)) {
      throw new ForeignError(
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
    .filter((it) => it.outcome === "ok" || !isRead(it))
    .sort((a, b) => a.call - b.call);
}
