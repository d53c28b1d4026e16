/**
 * The figures by which `npm run bench` compares two revisions. Throughput and p99 latency are the
 * result. All others are costs, in CPU time or memory, which help to explain that result.
 */
import type { Estimate } from "./statistics.ts";

export const THROUGHPUT = "read-heavy throughput";
export const P99_LATENCY = "read-heavy p99 latency";

/** The estimated change of one figure. */
export type NamedEstimate = Estimate & { readonly name: string };

/** Whether the figure is throughput or latency, and no cost. */
export function isSpeed({ name }: { readonly name: string }): boolean {
  return name === THROUGHPUT || name === P99_LATENCY;
}

/**
 * The change, as a share, that must be ruled out before a figure is called unchanged. A p99 rests
 * on few requests, so it varies about twice as much as the other figures.
 */
export function toleranceOf({ name }: { readonly name: string }): number {
  return name === P99_LATENCY ? 0.2 : 0.1;
}

/**
 * Returns the estimate so that a positive change is worse: throughput becomes time per request.
 * Applied to its own result, it returns the original.
 */
export function asCost<T extends NamedEstimate>(figure: T): T {
  return figure.name === THROUGHPUT ? { ...figure, change: 1 / (1 + figure.change) - 1 } : figure;
}
