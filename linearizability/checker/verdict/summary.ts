/**
 * A judgement as plain data: what `checkLinearizability` returns, and the beginning of
 * `report.json`.
 */
import type { History } from "../../history/history.ts";
import type { Result } from "../check-history.ts";
import type { Judgement } from "../check-run.ts";
import { describeOp } from "../findings/describe.ts";
import { alternativesOf, guaranteeOf, MODEL } from "../findings/promises.ts";
import type { Caveat, Doubt, Violation } from "../findings/violation.ts";
import { type Experience, type ProgramResult, resultOfProgram } from "../run/experience.ts";
import { describeVerdict, guaranteesOf } from "./results.ts";

export interface Summary {
  readonly verdict: Result;

  /** The verdict as the command prints it, with all that it does not cover. */
  readonly sentence: string;

  /** The name of the consistency model. */
  readonly model: string;

  /** The table: one row for each guarantee, under two headings. */
  readonly guarantees: ReturnType<typeof guaranteesOf>;

  /** The earliest comes first. */
  readonly violations: readonly NamedViolation[];

  /** Why the verdict cannot be "valid". */
  readonly doubts: readonly Doubt[];

  /** What was left out although the verdict may be "valid". */
  readonly caveats: readonly Caveat[];

  /** Problems with the evidence, such as a log that could not be read to its end. */
  readonly remarks: readonly string[];

  /** What the recorded program went through; null if the load was not a program. */
  readonly program: (Experience & ProgramResult) | null;
}

interface NamedViolation extends Omit<Violation, "ops" | "alternatives"> {
  /** The name of a row of the table, such as "FIFO client order". */
  readonly guarantee: string;

  /** The history cannot tell whether one of these guarantees is broken instead. */
  readonly alternatives: readonly string[];

  /** First the operation with the impossible answer, then those that it contradicts. */
  readonly ops: readonly NamedOperation[];
}

export interface NamedOperation {
  /** The field `id` in the history. */
  readonly id: number;

  /** The lines of its request and its completion, counted from 1; 0 if it has no completion. */
  readonly lines: readonly [request: number, completion: number];

  /** `client 2: getData /a → "0"`. */
  readonly is: string;
}

export function summaryOf(judgement: Judgement): Summary {
  const { verdict, violations, doubts, caveats, remarks, history, experience } = judgement;

  return {
    verdict,
    sentence: describeVerdict(judgement),
    model: MODEL,
    guarantees: guaranteesOf(judgement),
    violations: violations.map((violation) => ({
      guarantee: guaranteeOf(violation.property).name,
      ...violation,
      alternatives: alternativesOf(violation).map(({ name }) => name),
      ops: violation.ops.map((i) => operationOf(history, i)),
    })),
    doubts,
    caveats,
    remarks,
    program: experience && { ...experience, ...resultOfProgram(experience) },
  };
}

export function operationOf({ operations }: History, i: number): NamedOperation {
  return {
    id: operations.id[i]!,
    lines: [operations.invokeLine[i]! + 1, operations.completeLine[i]! + 1],
    is: describeOp(operations, i),
  };
}
