import { type StoredChartData, storedChartData } from "../../harness/pages/viewer-document.tsx";
import { keyOf, type Taken } from "../../linearizability/steps/transitions.ts";
import { charts } from "../../spec/charts.ts";
import type { Transition } from "../../src/web/viewer/chart-data.ts";

let chartData: StoredChartData | undefined;

/** The charts with their source lines. They are built first if a chart has changed. */
export function allChartData(): StoredChartData {
  chartData ??= storedChartData(charts.map(({ machine }) => machine.id));
  return chartData;
}

/** The transition as the viewer knows it; undefined if only the chart of another build has it. */
export function transitionOf(taken: Taken): Transition | undefined {
  const chart = allChartData().charts.find(({ id }) => id === taken.chart);
  const key = keyOf(taken);
  return chart?.transitions.find((transition) => transition.key === key);
}

/** Such as `peer: following.broadcast on COMMIT, handled by follower.commit`. */
export function describeTransition(chart: string, transition: Transition): string {
  const { from, event, guard, to, handler, checks, effects: actions = [] } = transition;
  return [
    `${chart}: ${from || "any state"} on ${event}`,
    guard === undefined ? "" : ` [${guard}]`,
    to === undefined ? "" : ` → ${to}`,
    handler === undefined ? "" : `, handled by ${handler}`,
    checks === undefined ? "" : `, which checks ${checks}`,
    actions.length === 0 ? "" : ` / ${actions.join(", ")}`,
  ].join("");
}
