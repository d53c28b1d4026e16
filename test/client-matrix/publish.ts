/** Writes the results of a whole run into docs/evidence/clients.md. */

import { readFileSync, writeFileSync } from "node:fs";
import { inCheckout } from "../../harness/checkout.ts";
import { markdownTable, withGenerated } from "../../harness/doc-tables.ts";
import { STEP_LIMIT_MS } from "./conversation.ts";
import { DEPLOYMENTS, FEATURES, type Feature } from "./deployments.ts";

export const PAGE = "docs/evidence/clients.md";

/** The results of one library. */
export interface Row {
  readonly title: string;
  readonly lacks: readonly Feature[];

  /** One text for each deployment. */
  readonly results: readonly string[];
}

export function publish(rows: readonly Row[]): void {
  const names = DEPLOYMENTS.map(({ name }) => name);
  const deployments = markdownTable([
    ["switched on", ...names],
    ...FEATURES.map((feature) => [
      feature,
      ...DEPLOYMENTS.map(({ features }) => (features.includes(feature) ? "yes" : "")),
    ]),
  ]);
  const results = markdownTable([
    ["library", ...names, "runs without"],
    ...rows.map(({ title, results, lacks }) => [title, ...results, lacks.join(", ")]),
  ]);

  const caption = `The results, with a limit of ${STEP_LIMIT_MS / 1000} s for each step:`;
  const page = readFileSync(inCheckout(PAGE), "utf8");
  writeFileSync(inCheckout(PAGE), withGenerated(page, `${deployments}\n${caption}\n\n${results}`));
}
