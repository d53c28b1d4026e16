/**
 * The Markdown tables that `npm run bench -- --publish` writes into the documentation, from one run
 * beside Apache ZooKeeper. The README gets a short table, and the page of evidence gets all goals.
 */
import { readFileSync } from "node:fs";
import { inCheckout } from "../../harness/checkout.ts";
import { markdownTable } from "../../harness/doc-tables.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { required } from "../../src/common/assert.ts";
import type { BenchResult } from "../results.ts";
import type { JudgedGoal } from "./goals.ts";

/** The goals that the README always shows. */
const HEADLINES = /pipelined, 3 servers|memory, 1 million|kill -9/;

/** The major version of Node in the container image. */
export function shippedNodeVersion(): string {
  const containerfile = readFileSync(inCheckout("deploy/Containerfile"), "utf8");
  const version = /^ARG BASE=\S*node:(\d+)/m.exec(containerfile)?.[1];
  return required(version, "deploy/Containerfile names a Node image as its base.");
}

/**
 * Returns the generated text by the path of its page.
 * @throws UsageError unless every goal was measured, so that no weak row can be left out, and on
 * the Node that users of the image get
 */
export function publishedTables(
  { date, machine, systems }: Pick<BenchResult, "date" | "machine" | "systems">,
  goals: readonly JudgedGoal[],
) {
  const missing = goals.find(({ met }) => met === null);
  if (missing !== undefined)
    throw new UsageError(
      `This run cannot be published, because it has not measured the goal "${missing.what}".`,
    );

  const shipped = shippedNodeVersion();
  if (!machine.node.startsWith(`v${shipped}.`)) {
    throw new UsageError(
      `This run used Node ${machine.node}, but the image has Node ${shipped}. ` +
        "Repeat it with that version first in the PATH.",
    );
  }

  const titles = systems.map(({ title }) => title).join(", beside ");
  const run =
    `One run on ${date.slice(0, 10)}: ${titles}. ` +
    `All servers and the load shared ${machine.cores} cores.\n\n`;

  // The lead is the factor by which Zoetrope is better.
  const compared = goals
    .flatMap(({ what, compared }) => (compared ? { what, ...compared } : []))
    .sort((a, b) => b.lead - a.lead);

  // The README also shows the two smallest leads, and every row in which Apache is better.
  const weakest = compared.findLastIndex(({ lead }) => lead >= 1) - 1;
  const short = compared
    .filter(({ what }, at) => HEADLINES.test(what) || at >= weakest)
    .map(({ what, sides, lead }) => [
      what,
      ...sides,
      lead >= 1 ? `${lead.toPrecision(3)} × better` : `**${(1 / lead).toPrecision(3)} × worse**`,
    ]);

  const all = goals.map(({ what, goal, measured, met, compared }) => [
    what,
    ...(compared ? [...compared.sides, measured.replace(/ \(.* to .*/, "")] : [measured, "", ""]),
    met ? goal : `${goal}, **missed**`,
  ]);

  return {
    "README.md": run + markdownTable([["what", "Zoetrope", "Apache", "Zoetrope is"], ...short]),
    "docs/evidence/benchmarks.md":
      run + markdownTable([["what", "Zoetrope", "Apache", "ratio", "goal"], ...all]),
  };
}
