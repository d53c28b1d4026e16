/**
 * Sizes at which the server switches to its code for large inputs.
 *
 * The value of a threshold decides which code does the work and when, but every answer stays right.
 * Production always uses the default. Only the simulator and the model tests lower thresholds, so
 * that their small runs also reach the code for large inputs (like FoundationDB's knobs).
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
