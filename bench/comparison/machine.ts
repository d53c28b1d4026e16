/**
 * Finds out whether other programs compete for the machine. The load average cannot tell: it lags
 * by a minute, and knows nothing of a container's limits. So this asks for CPU time, and sees how
 * much it gets.
 */
import { availableParallelism } from "node:os";
import { mean } from "d3-array";
import { execa } from "execa";
import { SERVERS } from "./loads.ts";

/**
 * A machine is busy if it gives the bench less than this share of the CPU time that it asks for.
 */
const MIN_FREE_SHARE = 0.85;

/** Spins for 200 ms, and prints for which share of that time it has had a core. */
const SPIN = `
  const startedMs = performance.now();
  const before = process.cpuUsage();
  while (performance.now() - startedMs < 200);
  const { user, system } = process.cpuUsage(before);
  console.log((user + system) / 1000 / (performance.now() - startedMs));
`;

/** The share of CPU time that is free, from 0 to 1, on as many cores as the bench can use. */
export async function measureFreeShare(): Promise<number> {
  // Each server can use a core, and so can the load generator.
  const length = Math.min(availableParallelism(), SERVERS + 1);
  const spinners = Array.from({ length }, () => execa(process.execPath, ["--eval", SPIN]));

  const shares = (await Promise.all(spinners)).map(({ stdout }) => Number.parseFloat(stdout));
  return Math.min(1, mean(shares) ?? 0);
}

export function isBusy(freeShare: number): boolean {
  return freeShare < MIN_FREE_SHARE;
}

/** Such as "other programs take 40 % of the CPU time". */
export function describeLoad(freeShare: number): string {
  return `other programs take ${Math.round(100 * (1 - freeShare))} % of the CPU time`;
}
