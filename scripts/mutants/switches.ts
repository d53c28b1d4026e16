/**
 * What instrumented code calls at the place of a mutant. Any number of mutants can be on together.
 */
import { appendFileSync } from "node:fs";

/** The variable with the ids of the mutants that are on from the start, separated by commas. */
export const ACTIVE_MUTANTS = "ACTIVE_MUTANTS";
/**
 * The variable with the name of a file. Each process appends the ids of the mutants whose places it
 * reaches.
 */
export const REACHED_FILE = "REACHED_FILE";

const { env } = process;

export const switches = {
  active: new Set(env[ACTIVE_MUTANTS]?.split(",")),
  reached: new Set<string>(),
};

export function isActive(id: string): boolean {
  if (!switches.reached.has(id) && env[REACHED_FILE]) appendFileSync(env[REACHED_FILE], `${id}\n`);
  switches.reached.add(id);
  return switches.active.has(id);
}
