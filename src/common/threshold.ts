/**
 * A size at which the server changes to its code for large inputs. No answer depends on it. Only
 * the simulator lowers it, so that small runs reach that code (like FoundationDB's knobs).
 */
export interface Threshold {
  value: number;
  readonly usual: number;
  readonly lowered: number;
}

/** By name. */
export const THRESHOLDS = new Map<string, Threshold>();

export function threshold(name: string, usual: number, lowered: number): Readonly<Threshold> {
  const made = { value: usual, usual, lowered };
  THRESHOLDS.set(name, made);
  return made;
}
