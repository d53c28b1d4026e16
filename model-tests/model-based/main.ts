/**
 * `npm run check:model-based`: checks that the server's and the client's objects behave as their charts
 * say. It generates paths through each chart (cover.ts), replays them on the real objects
 * (replay.ts), and reports which pairs of consecutive transitions were taken.
 */
import { writeFileSync } from "node:fs";
import { Argument } from "@commander-js/extra-typings";
import { commandLine, type OptionsOf, runTool } from "../../src/cli/command-line.ts";
import { formatRow } from "../../src/cli/table.ts";
import { CHARTS_UNDER_TEST } from "./charts-under-test.ts";
import { cover } from "./cover.ts";
import { UNREACHABLE } from "./unreachable.ts";

const command = commandLine(
  "npm run check:model-based --",
  `Runs the generated paths and shows, for each chart and setting, their number, the pairs of
  transitions that they cover, and why the others cannot be covered.

  Exit code: 0 no difference, 1 a real object behaved differently from its chart.`,
)
  .addArgument(
    new Argument("[charts...]", "only these charts").choices(
      CHARTS_UNDER_TEST.map(({ machine }) => machine.id),
    ),
  )
  .option("--missed", "list every pair that was not covered, by reason")
  .option(
    "--json <file>",
    "write how often each transition was taken: {chart: {transition: count}}",
  );

const say = (line: string): void => void process.stdout.write(`${line}\n`);

function main(charts: readonly string[], { missed, json }: OptionsOf<typeof command>): number {
  const fired: Record<string, Record<string, number>> = {};
  let paths = 0;
  let mismatches = 0;

  for (const chart of CHARTS_UNDER_TEST) {
    const { id } = chart.machine;
    if (charts.length > 0 && !charts.includes(id)) continue;

    const taken = new Map<string, number>();
    for (const setting of chart.settings) {
      const covered = cover(chart, [setting]);
      paths += covered.paths;
      mismatches += covered.mismatches.length;

      const counts =
        `${covered.paths} paths, ${covered.steps} steps, ` +
        `${covered.pairs.size} pairs, ${covered.missed.size} not taken, ` +
        `${covered.mismatches.length} mismatches`;
      say(formatRow([id, setting.name, counts], [17, 33]));
      for (const mismatch of covered.mismatches) say(mismatch);
      if (missed) printMissed(covered.missed);

      for (const [key, count] of covered.coverage.taken) {
        taken.set(key, (taken.get(key) ?? 0) + count);
      }
    }

    fired[id] = Object.fromEntries(taken);
    for (const [key, count] of taken) {
      if (count === 0) say(`  never: ${key} (${UNREACHABLE[id]?.[key] ?? "NO REASON GIVEN"})`);
    }
  }

  say(`${paths} paths, ${mismatches} mismatches`);
  if (json !== undefined) writeFileSync(json, `${JSON.stringify(fired, null, 1)}\n`);
  return mismatches === 0 ? 0 : 1;
}

/** Prints the pairs of transitions that were not taken, grouped by the reason. */
function printMissed(missed: ReadonlyMap<string, string>): void {
  const byReason = new Map<string, string[]>();
  for (const [pair, reason] of missed) {
    byReason.set(reason, [...(byReason.get(reason) ?? []), pair]);
  }

  for (const [reason, pairs] of byReason) {
    say(`  ${reason}:`);
    for (const pair of pairs) say(`    ${pair}`);
  }
}

await runTool(command, main);
