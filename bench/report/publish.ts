/**
 * `npm run bench -- --publish`: replaces the generated tables of the documentation by those of a
 * run beside Apache ZooKeeper.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { inCheckout } from "../../harness/checkout.ts";
import { withGenerated } from "../../harness/doc-tables.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { readJsonFile } from "../../src/cli/json-files.ts";
import { BenchResult } from "../results.ts";
import { publishedTables } from "./published.ts";

/** @param file the result of `npm run bench -- --peer zookeeper` */
export function publish(file: string): void {
  if (!existsSync(file)) throw new UsageError(`There is no file ${file}.`);

  const tables = publishedTables(readJsonFile(BenchResult, file));
  for (const [page, text] of Object.entries(tables)) {
    writeFileSync(inCheckout(page), withGenerated(readFileSync(inCheckout(page), "utf8"), text));
  }

  console.log(`Written: ${Object.keys(tables).join(", ")}`);
}
