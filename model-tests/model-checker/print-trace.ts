/**
 * Formats a counterexample of the model checker for the terminal: a heading, and one line for each
 * step with what the step changed, in at most 25 lines. If the model records a more detailed
 * history, that history follows.
 */

import { formatRow } from "../../src/cli/table.ts";
import type { Model } from "./model.ts";
import type { Counterexample } from "./trace.ts";
import { changesOf, type PacketMove, type StepChanges } from "./trace-changes.ts";

/** 25 lines including the heading. */
const MAX_LINES = 24;
const MAX_WIDTH = 200;

/**
 * The last steps are the most important and have a line each. If there are too many steps, the
 * first ones share lines and show only their names.
 */
export function printTrace<State>(model: Model<State>, counterexample: Counterexample): string[] {
  const steps = changesOf(model, counterexample.trace);
  const { lanes } = model.display;
  const lines = [headline(model, counterexample, steps.length)];

  // The first `folded` steps share lines.
  const perLine = foldSize(steps.length);
  const excess = Math.max(0, steps.length - MAX_LINES);
  const folded = excess === 0 ? 0 : excess + Math.ceil(excess / (perLine - 1));
  for (let at = 0; at < folded; at += perLine) {
    const end = Math.min(at + perLine, folded);
    const names = steps.slice(at, end).map(({ text }) => text);
    lines.push(row(at + 1, end, names.join(" · ")));
  }

  steps.slice(folded).forEach((step, i) => {
    lines.push(stepLine(folded + i + 1, step, lanes));
  });

  const last = model.decode(counterexample.trace.at(-1)!.words, undefined);
  return [...lines, ...(model.display.history?.(last) ?? [])];
}

/**
 * A line with p steps saves p - 1 lines. Chooses the smallest p for which two thirds of the lines
 * remain for single steps.
 */
function foldSize(steps: number): number {
  let perLine = 2;
  while (Math.ceil((steps - MAX_LINES) / (perLine - 1)) > MAX_LINES / 3) perLine += 1;
  return perLine;
}

function headline<State>(
  model: Model<State>,
  { property, kind }: Counterexample,
  steps: number,
): string {
  const after = `after ${steps} step${steps === 1 ? "" : "s"}`;
  if (kind === "always") return `${model.name}: ${property} fails ${after}`;
  if (kind === "neverStep") return `${model.name}: "${property}" happens in step ${steps}`;
  return `${model.name}: "${property}" cannot be reached any more ${after}`;
}

function stepLine(number: number, step: StepChanges, lanes: readonly string[]): string {
  const parts = step.facts.map(({ name, from, to }) => `${name} ${from} → ${to}`);
  if (step.sent.length > 0) parts.push(`sends ${packets(step.sent, lanes)}`);
  if (step.lost.length > 0) parts.push(`loses ${packets(step.lost, lanes)}`);
  return row(number, number, step.text, parts.join("; "));
}

function packets(moves: readonly PacketMove[], lanes: readonly string[]): string {
  return moves.map(({ from, to, packet }) => `${packet} ${lanes[from]}→${lanes[to]}`).join(", ");
}

/** The line for the steps from `first` to `last`, shortened to MAX_WIDTH. */
function row(first: number, last: number, ...cells: readonly string[]): string {
  const line = formatRow([first === last ? `${first}` : `${first}–${last}`, ...cells], [5, 34], {
    right: [0],
  });
  return line.length <= MAX_WIDTH ? line : `${line.slice(0, MAX_WIDTH - 1)}…`;
}
