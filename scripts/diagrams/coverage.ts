/**
 * Reads the data of `npm run diagrams -- --coverage`, which says for each transition of a chart
 * which kinds of checks have taken it. The diagrams show this as marks. A transition's key is "path
 * EVENT#index": its state, its event, and its index among the alternatives.
 */
import * as S from "effect/Schema";
import { inCheckout } from "../../harness/checkout.ts";
import { COVERAGE_SOURCES, type CoverageSource } from "../../src/web/viewer/chart-data.ts";

/** The coverage of one chart. */
export interface Coverage {
  /** The kinds of checks that have taken the transition; undefined if there is no data. */
  taken(key: string): readonly CoverageSource[] | undefined;
}

const byChartAndTransition = <A>(value: S.Schema<A>) =>
  S.Record({ key: S.String, value: S.Record({ key: S.String, value }) });

/** The schema of `COVERAGE_FILE`. */
export const CoverageData = S.Struct({
  charts: byChartAndTransition(S.Array(S.Literal(...COVERAGE_SOURCES))),

  /** The reasons why nothing takes a transition. */
  unfired: byChartAndTransition(S.String),
});
export type CoverageData = typeof CoverageData.Type;

export const NO_COVERAGE: Coverage = { taken: () => undefined };

/** If there is data for the chart, a transition without an entry was never taken. */
export function coverageOf({ charts }: CoverageData, chartId: string): Coverage {
  const known = charts[chartId];
  return known === undefined ? NO_COVERAGE : { taken: (key) => known[key] ?? [] };
}

/** What `npm run diagrams -- --coverage` has measured. */
export const COVERAGE_FILE = inCheckout("scripts/diagrams/chart-coverage/coverage.json");
