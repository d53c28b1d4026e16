/** Where `npm run bench` keeps its results, its history and the revisions it builds. */
import { accessSync, constants, mkdirSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { IS_PACKAGE, inCheckout } from "../harness/checkout.ts";
import { UsageError } from "../src/cli/command-line.ts";
import { messageOf } from "../src/common/errors.ts";

export const CHECKOUT = inCheckout(".");
const RESULTS = join(IS_PACKAGE ? process.cwd() : CHECKOUT, "runs", "bench");

/** The earlier runs (history/history.ts). */
export const HISTORY = join(RESULTS, "history");

/** Other revisions, each checked out and built in its own folder. */
export const REVISIONS = join(RESULTS, "revisions");

/** The file for the results of a run: the given one, or one named by date. Creates its folder. */
export function resultFile(given: string | null, date: string): string {
  const file = resolve(given ?? join(RESULTS, `${date.replaceAll(":", "-")}.json`));
  prepareFolder(dirname(file));
  return file;
}

/**
 * Creates a folder for results before the run, whose minutes would otherwise be lost.
 * @throws UsageError if it cannot be written
 */
export function prepareFolder(folder: string): void {
  try {
    mkdirSync(folder, { recursive: true });
    accessSync(folder, constants.W_OK);
  } catch (error) {
    throw new UsageError(`The bench cannot write into ${folder}: ${messageOf(error)}`);
  }
}
