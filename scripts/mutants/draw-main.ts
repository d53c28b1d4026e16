/**
 * `npm run check -- mutants --draw`: writes a random sample of mechanical changes to the protocol's
 * code into a file. `npm run check -- mutants` then shows which share of them the checks notice.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { commandLine, integer, runTool, UsageError } from "../../src/cli/command-line.ts";
import { drawMutants } from "./draw.ts";

const command = commandLine(
  "npm run check -- mutants --draw",
  `Draws a random sample of Stryker's mutants that compile, in spec, replication, requests, sessions
  and persistence, and writes it into a file for npm run check -- mutants.

  Exit code: 0 done, 2 wrong usage.`,
)
  .argument("<file>", "where to write the mutants, such as sample.jsonl")
  .option("--seed <n>", "seed of the random sample", integer(0), 1)
  .option("--size <n>", "number of mutants", integer(1), 100);

await runTool(command, async (file, { seed, size }) => {
  if (!file.endsWith(".jsonl")) throw new UsageError("The name of the file must end in .jsonl.");

  const copy = mkdtempSync(join(tmpdir(), "zoetrope-draw-"));
  process.once("exit", () => rmSync(copy, { recursive: true, force: true }));

  console.error("Listing all mutants.");
  const { sample, population } = await drawMutants(seed, size, copy);
  writeFileSync(file, sample.map((mutant) => `${JSON.stringify(mutant)}\n`).join(""));

  console.log(`${sample.length} of ${population} mutants are drawn. To run them:`);
  console.log(`npm run check -- mutants ${file}`);
  return 0;
});
