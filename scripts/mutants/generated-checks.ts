/** The checks that nobody has written case by case, in pieces of a few seconds. */
import { scheduleOf } from "../../linearizability/simulator/generate.ts";
import { simulate } from "../../linearizability/simulator/simulate.ts";
import { explore } from "../../model-tests/checker/explorer.ts";
import { verdictOf } from "../../model-tests/checker/report.ts";
import { CHARTS_UNDER_TEST } from "../../model-tests/conformance/paths/charts-under-test.ts";
import { cover } from "../../model-tests/conformance/paths/cover.ts";
import { SEARCHES } from "../../model-tests/suite/searches.ts";

const SEARCH_SECONDS = 4;
/** So many simulated runs come first, because they kill most mutants at the lowest cost. */
const EARLY_RUNS = 40;

type Named = [name: string, passes: () => Promise<boolean>];

/** In the order in which they are tried. The first word of a name is the kind of the check. */
export function generatedChecks(simulatedRuns: number): Map<string, Named[1]> {
  const runs = Array.from(
    { length: simulatedRuns },
    (_, at): Named => [
      `simulator ${at + 1}`,
      async () => (await simulate(scheduleOf(at + 1))).failures.length === 0,
    ],
  );
  const paths = CHARTS_UNDER_TEST.flatMap((chart) =>
    chart.settings.map(
      (setting): Named => [
        `paths ${chart.machine.id}, ${setting.name}`,
        async () => cover(chart, [setting], { first: true, single: true }).mismatches.length === 0,
      ],
    ),
  );
  const searches = SEARCHES.filter(({ length }) => length === "quick").map(
    ({ name, load, symmetry = false, expected }): Named => [
      `search ${name}`,
      async () => {
        const verdict = verdictOf(explore(await load(), { symmetry, maxSeconds: SEARCH_SECONDS }));
        // Where the number of states is pinned, some goals are beyond the bounds.
        return verdict !== "violated" && (verdict !== "vacuous" || expected !== undefined);
      },
    ],
  );
  return new Map([...runs.slice(0, EARLY_RUNS), ...paths, ...searches, ...runs.slice(EARLY_RUNS)]);
}
