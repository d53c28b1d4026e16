/**
 * Sizes at which the server switches to its code for large inputs.
 *
 * The value of a threshold decides which code does the work and when, but every answer stays right.
 * Production always uses the default. Only the simulator, the model tests and fault runs lower
 * them, so that their small runs also reach the code for large inputs (like FoundationDB's knobs).
 */

export interface Threshold {
  /** The value in effect. Read it at each use, because it may be lowered after start-up. */
  value: number;
  /** The value in production. */
  readonly defaultValue: number;
  /** A value that is low enough for a simulated run to reach it. */
  readonly loweredValue: number;
}

/** All thresholds that the loaded modules have declared, by name. */
export const THRESHOLDS = new Map<string, Threshold>();

/** Declares a threshold, and registers it in `THRESHOLDS` so that the simulator can find it. */
export function threshold(
  name: string,
  defaultValue: number,
  loweredValue: number,
): Readonly<Threshold> {
  const declared = { value: defaultValue, defaultValue, loweredValue };
  THRESHOLDS.set(name, declared);
  return declared;
}

/** Sets the thresholds in a list such as `log chunk:40000,few logs:6`, and resets all others. */
export function setThresholds(list: string | null): void {
  const values = new Map(list?.split(",").map((entry) => entry.split(":") as [string, string]));
  for (const [name, declared] of THRESHOLDS) {
    declared.value = Number(values.get(name)) || declared.defaultValue;
  }
}
