/**
 * `npm run chart-coverage`: measures which transitions are taken and writes
 * scripts/diagrams/chart-coverage/coverage.json for the diagrams.
 */

import { commandLine, runTool } from "../../../src/cli/command-line.ts";
import { writeJsonFile } from "../../../src/cli/json-files.ts";
import { formatRow } from "../../../src/cli/table.ts";
import { COVERAGE_SOURCES } from "../../../src/web/viewer/atlas.ts";
import { COVERAGE_FILE, CoverageData } from "../coverage.ts";
import { measure, UNCOVERED_TRANSITIONS } from "./measure.ts";

const SEEDS = 400;
const say = (line: string): void => void process.stdout.write(`${line}\n`);

const command = commandLine(
  "npm run chart-coverage --",
  `Measures which transitions of the charts are taken by searches, simulated runs and random walks (some minutes
  of CPU), and writes scripts/diagrams/chart-coverage/coverage.json for npm run diagrams.`,
);

await runTool(command, async () => {
  const charts = await measure({
    seeds: Array.from({ length: SEEDS }, (_, index) => index + 1),
    searches: [
      ["zab/crash and break", 60_000],
      ["repair/break", 20_000],
      ["election/crash", 30_000],
      ["election/observer", 30_000],
      ["election/new epoch", 60_000],
      ["servers/any fault", 400],
      ["servers/no quorum", 100],
      ["contender/one", 100_000],
      ["login/servers", 20_000],
      ["login/impostor", 20_000],
    ],
    walkRounds: 40,
    told: say,
  });
  const file = COVERAGE_FILE;
  writeJsonFile(CoverageData, file, { charts, unfired: UNCOVERED_TRANSITIONS }, 1);

  for (const [chart, transitions] of Object.entries(charts)) {
    const sources = Object.values(transitions);
    const by = COVERAGE_SOURCES.map(
      (source) => `${source} ${sources.filter((it) => it.includes(source)).length}`,
    );
    const any = sources.filter((it) => it.length > 0).length;
    say(formatRow([chart, `${sources.length} transitions: ${by.join(", ")}, any ${any}`], [19]));
    for (const [key, taken] of Object.entries(transitions)) {
      if (taken.length === 0) {
        say(`  never: ${key} (${UNCOVERED_TRANSITIONS[chart]?.[key] ?? "NO REASON GIVEN"})`);
      }
    }
  }
  say(`${file}: now run \`npm run diagrams\``);
  return 0;
});
