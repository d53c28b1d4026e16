/** The npm scripts of this repository. */
import { readFileSync } from "node:fs";
import { inCheckout } from "../../harness/checkout.ts";

/** The command line of each script in package.json, by the script's name. */
export const NPM_SCRIPTS: Readonly<Record<string, string>> = JSON.parse(
  readFileSync(inCheckout("package.json"), "utf8"),
).scripts;

/** Whether the script runs test files, as opposed to a program with options of its own. */
export function runsVitest(script: string): boolean {
  return NPM_SCRIPTS[script]?.startsWith("vitest ") ?? false;
}
