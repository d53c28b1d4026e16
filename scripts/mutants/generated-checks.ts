/**
 * The checks of `npm run mutation-score` that nobody has written case by case: simulated runs,
 * paths through the charts, and searches of the model checker. Each takes a few seconds,
 * and only says whether it has passed.
 */
import { scheduleOf } from "../../linearizability/simulator/generate.ts";
import { simulate } from "../../linearizability/simulator/simulate.ts";
import { explore } from "../../model-tests/checker/explorer.ts";
import { verdictOf } from "../../model-tests/checker/report.ts";
import { CHARTS_UNDER_TEST } from "../../model-tests/model-based/charts-under-test.ts";
import { cover } from "../../model-tests/model-based/cover.ts";
import { SEARCHES } from "../../model-tests/suite/searches.ts";

const SEARCH_SECONDS = 4;

/** This many simulated runs come first, because they kill most mutants at the lowest cost. */
const EARLY_RUNS = 40;

type Check = () => Promise<boolean>;
type NamedCheck = [name: string, passes: Check];

/**
 * Returns the checks by name, in the order in which they are tried. The first word of a name is the
 * kind of the check.
 */
export function generatedChecks(simulatedRuns: number): Map<string, Check> {
  const runs = Array.from(
    { length: simulatedRuns },
    (_, at): NamedCheck => [
      `simulator ${at + 1}`,
      async () => (await simulate(scheduleOf(at + 1))).failures.length === 0,
    ],
  );

  const paths = CHARTS_UNDER_TEST.flatMap((chart) =>
    chart.settings.map(
      (setting): NamedCheck => [
        `paths ${chart.machine.id}, ${setting.name}`,
        async () => {
          const { mismatches } = await cover(chart.machine, setting, { first: true, single: true });
          return mismatches.length === 0;
        },
      ],
    ),
  );

  const searches = SEARCHES.filter(({ length }) => length === "quick").map(
    ({ name, load, symmetry = false, expected }): NamedCheck => [
      `search ${name}`,
      async () => {
        const verdict = verdictOf(explore(await load(), { symmetry, maxSeconds: SEARCH_SECONDS }));
        // A search is vacuous if it misses one of its goals. That is no failure if its number of
        // states is pinned, because some goals are then beyond its bounds.
        return verdict !== "violated" && (verdict !== "vacuous" || expected !== undefined);
      },
    ],
  );

  return new Map([...runs.slice(0, EARLY_RUNS), ...paths, ...searches, ...runs.slice(EARLY_RUNS)]);
}
