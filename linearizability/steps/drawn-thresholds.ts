/** Draws the value of `zoetrope.thresholds` for the servers of a fault run. */
import { THRESHOLDS } from "../../src/common/threshold.ts";
import type { Random } from "../../src/testing/random.ts";

// The server's modules declare their thresholds when they are loaded.
import "../../src/server/server.ts";

/** The share of the thresholds that a run lowers. */
const LOWERED_SHARE = 2 / 3;

/**
 * A fault run is far larger than a simulated one, and far smaller than production. So a lowered
 * threshold is the geometric mean of their two values.
 */
export function drawThresholds(random: Random): string {
  const names = [...THRESHOLDS.keys()].sort().filter(() => random.chance(LOWERED_SHARE));
  const entries = names.map((name) => {
    const { defaultValue, loweredValue } = THRESHOLDS.get(name)!;
    const mean = Math.sqrt(defaultValue * loweredValue);
    return `${name}:${Number.isInteger(loweredValue) ? Math.round(mean) : mean}`;
  });
  return entries.join(",");
}
