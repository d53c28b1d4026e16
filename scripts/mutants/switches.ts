/**
 * The switches of `npm run mutation-score`. In its instrumented copy of the sources, the place of
 * each mutant asks `isActive` whether to run the changed code or the original. Any number of
 * mutants can be on together.
 */
import { appendFileSync } from "node:fs";

/** The environment variable with the ids of the mutants that are on at first, between commas. */
export const ACTIVE_MUTANTS = "ACTIVE_MUTANTS";

/**
 * The environment variable with the name of a file. Each process appends to that file the ids of
 * the mutants whose places it reaches.
 */
export const REACHED_FILE = "REACHED_FILE";

const { env } = process;

/** The ids of the mutants that are on, and of those whose places this process has reached. */
export const switches = {
  active: new Set(env[ACTIVE_MUTANTS]?.split(",")),
  reached: new Set<string>(),
};

export function isActive(id: string): boolean {
  if (!switches.reached.has(id) && env[REACHED_FILE]) appendFileSync(env[REACHED_FILE], `${id}\n`);
  switches.reached.add(id);
  return switches.active.has(id);
}
