/** Draws values for settings, from the server's own tables of keys and thresholds. */
import { THRESHOLDS } from "../../src/common/threshold.ts";
import { DEFAULTS, KEYS } from "../../src/server/config/keys/config-keys.ts";
import type { Random } from "../../src/testing/random.ts";

// The server's modules declare their thresholds when they are loaded.
import "../../src/server/server.ts";

/** The share of the thresholds that a run lowers. */
const LOWERED_SHARE = 2 / 3;

/** A drawn number lies between the default divided by this, and the default multiplied by it. */
const MAX_FACTOR = 16;

/** A setting that is off by default, or follows from others, gets a value of about this size. */
const USUAL_NUMBER = 64;

/**
 * These change how a server works, but neither its responses nor the times for which the faults of
 * a run are made. The simulator varies the other keys too.
 */
const INNER_NUMBERS = [
  "snapCount",
  "commitLogCount",
  "globalOutstandingLimit",
  "largeRequestThreshold",
] as const;

/** The opposite of a flag, or a number near the default. */
export function drawValue(usual: unknown, random: Random): boolean | number {
  if (typeof usual === "boolean") return !usual;

  const middle = typeof usual === "number" && usual > 0 ? usual : USUAL_NUMBER;
  const value = middle * MAX_FACTOR ** (2 * random.next() - 1);
  return Number.isInteger(middle) ? Math.ceil(value) : value;
}

/** Lines of zoo.cfg that no client of a fault run may notice. Each is in half of the runs. */
export function drawInnerSettings(random: Random): Record<string, string> {
  const all = [
    ...INNER_NUMBERS.map((key) => [key, String(drawValue(DEFAULTS[KEYS[key].field], random))]),
    ["snapshot.compression.method", random.pick(["gz", "snappy"])],
  ];
  return Object.fromEntries(all.filter(() => random.chance(0.5)));
}

/**
 * The value of `zoetrope.thresholds`.
 *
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
