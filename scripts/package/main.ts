/**
 * Runs before `npm pack` and `npm publish`: creates `dist/`, which contains everything that the package needs at run
 * time.
 */
import { join } from "node:path";
import { noArguments, runCommand } from "../../src/cli/command-line.ts";
import { buildPackage } from "./build.ts";

const USAGE = `npm run prepack

Builds dist/, which contains everything that the package needs to run.`;

await runCommand(USAGE, async (args) => {
  noArguments(args);
  // Compiled to build/scripts/package.
  const root = join(import.meta.dirname, "..", "..", "..");
  await buildPackage(root, join(root, "dist"));
  return 0;
});
