/**
 * `npm run refresh -- coverage`: measures which transitions of the charts our checks take, prints a
 * summary, and writes scripts/diagrams/chart-coverage/coverage.json. The diagrams mark each
 * transition by that data.
 */

import { UNTAKEN } from "../../../model-tests/model-based/untaken.ts";
import { charts as specCharts } from "../../../spec/charts.ts";
import { writeJsonFile } from "../../../src/cli/json-files.ts";
import { formatRow } from "../../../src/cli/table.ts";
import { COVERAGE_SOURCES } from "../../../src/web/viewer/chart-data.ts";
import { COVERAGE_FILE, CoverageData, fingerprintsOf } from "../coverage.ts";
import { SpecPlaces } from "../spec-places.ts";
import { measure, UNCOVERED_TRANSITIONS } from "./measure.ts";
import { objectionsTo } from "./objections.ts";

/** The number of simulated runs. */
const SEEDS = 400;

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

/**
 * Takes some minutes of CPU time. Returns whether exactly those transitions that no check takes
 * have a reason.
 */
export async function recordCoverage(): Promise<boolean> {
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
      ["disks/restored", 100],
      ["sessions/leases", 10_000],
      ["sessions/orders", 10_000],
      ["sessions/moves", 10_000],
      ["sessions/floor", 5000],
      ["sessions/upgrade", 10_000],
      ["sessions/local session and roles", 10_000],
      ["contender/one", 100_000],
      ["login/servers", 20_000],
      ["login/impostor", 20_000],
    ],
    walkRounds: 40,
    reportProgress: say,
  });

  const places = new SpecPlaces();
  const fingerprints = Object.fromEntries(
    specCharts.map(({ machine }) => [machine.id, fingerprintsOf(machine, places)]),
  );
  const data = { fingerprints, charts, unfired: UNCOVERED_TRANSITIONS };
  writeJsonFile(CoverageData, COVERAGE_FILE, data, 1);

  for (const [chart, transitions] of Object.entries(charts)) {
    const sources = Object.values(transitions);
    const counts = COVERAGE_SOURCES.map(
      (source) => `${source} ${sources.filter((takenBy) => takenBy.includes(source)).length}`,
    );
    const any = sources.filter((takenBy) => takenBy.length > 0).length;
    say(
      formatRow([chart, `${sources.length} transitions: ${counts.join(", ")}, any ${any}`], [19]),
    );
  }

  const objections = objectionsTo(data, UNTAKEN);
  for (const objection of objections) say(objection);
  return objections.length === 0;
}
