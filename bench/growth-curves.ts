/**
 * The figures of the bench's scenario `growth`, which measures one server with ever larger trees.
 * The scenario and the report, which draws the figures as curves, both take their names from here.
 */
import type { Unit } from "./results.ts";

/** The sizes of the measured trees, in znodes. */
export const SIZES = [10_000, 100_000, 1_000_000, 5_000_000, 10_000_000];

/** What is measured at each size, with its unit. */
export const CURVES = {
  "resident memory": "bytes",
  p99: "µs",
  "start from a snapshot": "ms",
  "restart after writes": "ms",
} as const satisfies Record<string, Unit>;

export type Curve = keyof typeof CURVES;

/** The name of the figure for one point of a curve, such as "10,000 znodes: p99". */
export function pointName(curve: Curve, nodes: number): string {
  return `${nodes.toLocaleString("en-US")} znodes: ${curve}`;
}
