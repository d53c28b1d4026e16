/** Where `npm run bench` reads its baseline, and keeps its results and the revisions it builds. */
import { mkdirSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { inCheckout } from "../harness/checkout.ts";

export const CHECKOUT = inCheckout(".");
const RESULTS = join(CHECKOUT, "runs", "bench");

/** The recorded commits, and the reference beside which they were measured. */
export const BASELINE = join(CHECKOUT, "bench", "baseline.json");

/** Other revisions, each checked out and built in its own folder. */
export const REVISIONS = join(RESULTS, "revisions");

/** The file for the results of a run: the given one, or one named by date. Creates its folder. */
export function resultFile(given: string | null, date: string): string {
  const file = resolve(given ?? join(RESULTS, `${date.replaceAll(":", "-")}.json`));
  mkdirSync(dirname(file), { recursive: true });
  return file;
}
