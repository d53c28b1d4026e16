/** What the check of servers' traces (check.ts) can find wrong, and how it reports that. */

/**
 * The rules that a trace can violate, one sentence each, as printed in the report. They say that a
 * server has followed its charts. Whether the charts follow Zab is checked in ../refinement.
 */
export const RULES = {
  readable: "each line must have the format of a trace",
  numbered: "after each start of a server, its lines must be numbered from 1 without gaps",
  "chart-from": "a step must begin in the state that its chart is in",
  "chart-step": "a step must end in the state that the chart prescribes for this event",
  expected: "a chart must get only events that its current state handles",
  admitted: "a packet or transaction must be handled only in a state that allows it",
  "acted-on": "a received packet that changes the phase must be the next event of its chart",
  caused: "an event must come after its cause",
  "asked-for":
    "the packets that end a phase must be sent when a chart requests them, and only then",
  "disk-answered": "a write must be reported as durable only after the disk has completed it",
  sent: "a packet that one server has received must have been sent by the other",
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
