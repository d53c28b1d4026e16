/**
 * `npm run bench -- --publish`: replaces the generated tables of the documentation by those of a
 * run beside Apache ZooKeeper.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { inCheckout } from "../../harness/checkout.ts";
import { withGenerated } from "../../harness/doc-tables.ts";
import { commandLine, runTool } from "../../src/cli/command-line.ts";
import { readJsonFile } from "../../src/cli/json-files.ts";
import { BenchResult } from "../results.ts";
import { goalsOf } from "./goals.ts";
import { publishedTables } from "./published.ts";

const command = commandLine(
  "npm run bench -- --publish",
  "Writes the tables of one run into README.md and docs/evidence/benchmarks.md.",
).argument("<file>", "the result of npm run bench -- --goals --peer zookeeper");

await runTool(command, async (file) => {
  const result = readJsonFile(BenchResult, file);
  const tables = publishedTables(result, goalsOf(result.measurements, "zoetrope", "zookeeper"));
  for (const [page, text] of Object.entries(tables)) {
    writeFileSync(inCheckout(page), withGenerated(readFileSync(inCheckout(page), "utf8"), text));
  }
  return 0;
});
