/** What the check of servers' traces (check.ts) can find wrong, and how it reports that. */

/**
 * The rules that a trace can violate, one sentence each, as printed in the report. They say that a
 * server has followed its charts. Whether its steps are safe by Zab is judged in simulated runs, by
 * model-tests/refinement.
 */
export const RULES = {
  readable: "each line is a line of the format",
  numbered: "a life's lines are numbered from 1 without gaps",
  "chart-from": "a step starts where its chart stands",
  "chart-step": "a step goes where the chart goes with that event in that state and context",
  expected: "no chart meets an event that it does not list",
  admitted: "a hot event happens only in a state that admits it",
  "acted-on": "what came in and is not hot is the chart's next event",
  caused: "a fact is told only after what it tells of has happened",
  "asked-for": "packets that end a phase leave when a chart asks for them, and all of them leave",
  "disk-answered": "storage tells of nothing that the disk has not answered for",
  sent: "what one server received from another was sent by it",
} as const;

export type Rule = keyof typeof RULES;

/** Ends the check with a violation of the rule at the current line. */
export type Refuse = (rule: Rule, found: string, expected: string) => never;

export interface Violation {
  readonly rule: Rule;
  readonly file: string;
  /** The line's number in the file, from 1. */
  readonly line: number;
  readonly found: string;
  readonly expected: string;
}

/** Thrown to end the check at the first violation. */
export class TraceRefused extends Error {
  override readonly name = "TraceRefused";
  readonly violation: Violation;

  constructor(violation: Violation) {
    super(formatViolation(violation));
    this.violation = violation;
  }
}

/** Three lines: the position and the rule, what was found, and what was expected. */
export function formatViolation({ rule, file, line, found, expected }: Violation): string {
  return `${file}:${line}: ${rule}: ${RULES[rule]}\n  found:    ${found}\n  expected: ${expected}`;
}
