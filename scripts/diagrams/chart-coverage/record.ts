/**
 * `npm run refresh -- coverage`: measures which transitions of the charts our checks take, prints a
 * summary, and writes scripts/diagrams/chart-coverage/coverage.json. The diagrams mark each
 * transition by that data.
 */

import { UNTAKEN } from "../../../model-tests/model-based/untaken.ts";
import { SEEDS_PER_ROUND, scheduleOf } from "../../../model-tests/simulator/generate.ts";
import { RARE_FAULTS } from "../../../model-tests/simulator/rare-faults.ts";
import { charts as specCharts } from "../../../spec/charts.ts";
import { writeJsonFile } from "../../../src/cli/json-files.ts";
import { formatRow } from "../../../src/cli/table.ts";
import { COVERAGE_SOURCES } from "../../../src/web/viewer/chart-data.ts";
import { COVERAGE_FILE, CoverageData, fingerprintsOf } from "../coverage.ts";
import { SpecPlaces } from "../spec-places.ts";
import { measure, UNCOVERED_TRANSITIONS } from "./measure.ts";
import { objectionsTo } from "./objections.ts";

const seedsUpTo = (last: number): number[] => Array.from({ length: last }, (_, index) => index + 1);

/** Each of these causes events that an ordinary run has only now and then, so it gets more runs. */
const RARE = [
  ...Object.keys(RARE_FAULTS),
  "visitor",
  "observer without followers",
  "with:workload",
];

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

/**
 * Takes some minutes of CPU time. Returns whether exactly those transitions that no check takes
 * have a reason.
 */
export async function recordCoverage(): Promise<boolean> {
  const charts = await measure({
    schedules: [
      ...seedsUpTo(SEEDS_PER_ROUND).map((seed) => scheduleOf(seed)),
      ...RARE.flatMap((name) => seedsUpTo(20).map((seed) => scheduleOf(seed, { focus: [name] }))),
    ],
    seeds: seedsUpTo(60),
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
