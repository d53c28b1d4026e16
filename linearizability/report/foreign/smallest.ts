/**
 * Shrinks a history of another tool, such as Jepsen, to a few operations that still show its
 * violation. An operation that has seen a value either keeps the operations that wrote it, or is
 * changed as if they had never happened. A valid order of the whole history would therefore also be
 * one of every part, so a violation in a part proves one in the whole.
 */

import { cpuTimeMs } from "../../../harness/cpu-time.ts";
import { searchOf } from "../../checker/foreign/check-foreign.ts";
import type { ForeignOperation, Value } from "../../checker/foreign/events.ts";
import { isRead } from "../../checker/foreign/events.ts";
import type { ModelName } from "../../checker/foreign/read-events.ts";
import { shrink } from "../shrink.ts";

/** The effort for shrinking is limited to this many searches and this CPU time. */
const MAX_CHECKS = 2000;
const MAX_MS = 5000;

/** The maximum number of states per search. */
const BUDGET = 20_000;

/** Shrinks `all`, the operations of one key, which have no legal order. */
export function smallestOf(all: readonly ForeignOperation[], model: ModelName): ForeignOperation[] {
  const operations = shortestInvalidPrefix(all, model);
  const sources: ValueSources =
    model === "register" ? new RegisterSources(operations) : new AppendSources(operations);
  const deadline = cpuTimeMs() + MAX_MS;
  const writers = operations.map((_, i) => sources.writersFor(i));

  /** When writers are removed, operations that have seen their values are removed too. */
  const remaining = (kept: readonly number[], gone: (i: number) => boolean): number[] => {
    const stays = new Set(kept.filter((i) => !gone(i)));
    let sizeBefore = -1;
    while (sizeBefore !== stays.size) {
      sizeBefore = stays.size;
      for (const i of stays) if (!writers[i]!.every((writer) => stays.has(writer))) stays.delete(i);
    }
    return [...stays];
  };

  let checks = 0;
  const isSpent = (): boolean => checks >= MAX_CHECKS || cpuTimeMs() > deadline;
  const without = (kept: number[], gone: (i: number) => boolean): number[] => {
    const rest = remaining(kept, gone);
    if (rest.length === kept.length || isSpent()) return kept;
    checks++;
    return searchOf(sources.excerpt(rest), model).run(BUDGET) === "invalid" ? rest : kept;
  };

  const processes = [...new Set(operations.map(({ process }) => process))];
  const groups = processes.map((process) => (i: number) => operations[i]!.process === process);
  const kept = operations.map((_, i) => i);
  return sources.excerpt(shrink(kept, { groups, without, isSpent }));
}

/** The shortest invalid prefix. Longer prefixes remain invalid, so it is found by binary search. */
function shortestInvalidPrefix(
  operations: readonly ForeignOperation[],
  model: ModelName,
): readonly ForeignOperation[] {
  const ends = operations.map(({ end }) => end).filter((end) => end !== Number.POSITIVE_INFINITY);
  ends.sort((a, b) => a - b);

  let from = 0;
  let to = ends.length - 1;
  while (from < to) {
    const middle = (from + to) >> 1;
    if (searchOf(until(operations, ends[middle]!), model).run(BUDGET) === "invalid") {
      to = middle;
    } else {
      from = middle + 1;
    }
  }

  const first = until(operations, ends[to]!);
  return searchOf(first, model).run(BUDGET) === "invalid" ? first : operations;
}

/**
 * The history up to a moment: operations answered later have an unknown result, and later reads are
 * omitted.
 */
function until(operations: readonly ForeignOperation[], moment: number): ForeignOperation[] {
  return operations.flatMap((one): ForeignOperation[] => {
    if (one.call > moment) return [];
    if (one.end <= moment || one.outcome === "info") return [one];
    if (isRead(one)) return [];
    return [{ ...one, outcome: "info", answer: null, end: Number.POSITIVE_INFINITY, endLine: -1 }];
  });
}

/** Which writes the operations of a model depend on. Operations are identified by their index. */
interface ValueSources {
  /** The operations that must have happened for operation `i` to see its value. */
  writersFor(i: number): readonly number[];

  /** These operations, changed as if there had been no others. */
  excerpt(kept: readonly number[]): ForeignOperation[];
}

/**
 * The operations that may have written the value that `reader` saw, except those whose value was
 * certainly overwritten before. If none is left, the last one is returned, since even a stale value
 * was written by somebody.
 */
function lastWriters(
  operations: readonly ForeignOperation[],
  reader: ForeignOperation,
  writers: readonly number[],
  renews: (operation: ForeignOperation) => boolean,
): readonly number[] {
  let renewed = -1;
  for (const one of operations) {
    if (one.outcome === "ok" && one.end < reader.call && renews(one)) {
      renewed = Math.max(renewed, one.call);
    }
  }

  const last = writers.filter((i) => operations[i]!.end >= renewed);
  return last.length > 0 ? last : writers.slice(-1);
}

/** For a register, where each value was written by a single operation. */
class RegisterSources implements ValueSources {
  readonly #operations: readonly ForeignOperation[];

  constructor(operations: readonly ForeignOperation[]) {
    this.#operations = operations;
  }

  writersFor(i: number): readonly number[] {
    const reader = this.#operations[i]!;
    const { f, argument, answer, end } = reader;
    if (f === "write") return [];

    const value = f === "read" ? answer : (argument as readonly Value[])[0]!;
    const writers = this.#operations.flatMap((writer, at) => {
      return at !== i && writer.call < end && canWrite(writer) && writtenBy(writer) === value
        ? [at]
        : [];
    });
    return lastWriters(this.#operations, reader, writers, (one) => !isRead(one));
  }

  excerpt(kept: readonly number[]): ForeignOperation[] {
    return kept.map((i) => this.#operations[i]!);
  }
}

/**
 * Whether an operation can write a value. A cas of a value to itself with an unknown result can be
 * ignored.
 */
function canWrite(operation: ForeignOperation): boolean {
  const { f, outcome, argument } = operation;
  if (isRead(operation)) return false;
  return (
    f === "write" || outcome === "ok" || (argument as readonly Value[])[0] !== writtenBy(operation)
  );
}

function writtenBy({ f, argument }: ForeignOperation): Value {
  return f === "write" ? argument : (argument as readonly Value[])[1]!;
}

/**
 * For a value of a store that consists of appended texts. Texts that can be identified uniquely are
 * removed together with their writers.
 */
class AppendSources implements ValueSources {
  readonly #operations: readonly ForeignOperation[];
  readonly #texts: readonly string[];
  readonly #canBeCut: readonly boolean[];

  constructor(operations: readonly ForeignOperation[]) {
    this.#operations = operations;
    this.#texts = operations.map((one) => (isRead(one) ? "" : String(one.argument ?? "")));
    const written = this.#texts.filter((_, i) => !isRead(operations[i]!));
    this.#canBeCut = operations.map(
      ({ f }, i) => f === "append" && isUnmistakable(this.#texts[i]!, written),
    );
  }

  writersFor(i: number): readonly number[] {
    const reader = this.#operations[i]!;
    if (!isRead(reader)) return [];

    const value = String(reader.answer ?? "");
    const writers = this.#operations.flatMap((writer, at) => {
      const isSeen = !isRead(writer) && !this.#canBeCut[at] && writer.call < reader.end;
      return isSeen && value.includes(this.#texts[at]!) ? [at] : [];
    });
    return lastWriters(this.#operations, reader, writers, ({ f }) => f === "put");
  }

  excerpt(kept: readonly number[]): ForeignOperation[] {
    const stays = new Set(kept);
    const gone = this.#texts.filter((_, i) => this.#canBeCut[i] && !stays.has(i));
    return kept.map((i) => {
      const one = this.#operations[i]!;
      if (!isRead(one)) return one;
      return {
        ...one,
        answer: gone.reduce((text, piece) => text.replaceAll(piece, ""), String(one.answer ?? "")),
      };
    });
  }
}

/**
 * Whether a text inside a value certainly comes from its writer: its first letter occurs nowhere
 * else in it, and no other text has the same beginning.
 */
function isUnmistakable(text: string, written: readonly string[]): boolean {
  const [first] = text;
  if (first === undefined) return false;

  let same = 0;
  for (const other of written) {
    if (other.lastIndexOf(first) > 0) return false;
    if (other !== "" && (other.startsWith(text) || text.startsWith(other))) same++;
  }
  return same === 1;
}
