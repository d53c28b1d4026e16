/** Reads the text of spec/ for the end of the page, and finds the line where each state begins. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { DrawnState } from "./chart-model.ts";

const COMPILED = import.meta.dirname.includes(join("build", "scripts"));
const SPEC = join(import.meta.dirname, COMPILED ? "../../.." : "../..", "spec");

export interface SpecFile {
  /** "peer/leading.states.ts" */
  readonly name: string;
  readonly lines: readonly string[];
}

/** The files that define charts. */
export function specFiles(): readonly SpecFile[] {
  return readdirSync(SPEC, { recursive: true, encoding: "utf8" })
    .filter((name) => /\.(machine|states)\.ts$/.test(name))
    .sort()
    .map((name) => ({ name, lines: readFileSync(join(SPEC, name), "utf8").trimEnd().split("\n") }));
}

/** Anchor of the line where a state begins, found by its description; undefined for a state without one. */
export function specAnchor({ description }: DrawnState, files: readonly SpecFile[]): string | undefined {
  if (description === "") return undefined;
  for (const { name, lines } of files) {
    const at = lines.findIndex((line) => line.includes(description));
    if (at === -1) continue;
    // The state's key, or the function that creates it, is up to three lines above the description.
    const above = [at - 1, at - 2, at - 3].find((line) => lines[line]?.endsWith("{")) ?? at;
    return anchorOf(name, above);
  }
  return undefined;
}

/** `index`: number of the line, from 0. */
export const anchorOf = (name: string, index: number): string => `${name}:${index + 1}`;
