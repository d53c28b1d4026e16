/** The figures of the scenario `growth`, which the report draws as curves. */
import type { Unit } from "./results.ts";

/** Numbers of znodes. */
export const SIZES = [10_000, 100_000, 1_000_000, 5_000_000, 10_000_000];

export const CURVES = {
  "resident memory": "bytes",
  p99: "µs",
  "start from a snapshot": "ms",
  "restart after writes": "ms",
} as const satisfies Record<string, Unit>;

export type Curve = keyof typeof CURVES;

export function pointName(curve: Curve, nodes: number): string {
  return `${nodes.toLocaleString("en-US")} znodes: ${curve}`;
}
