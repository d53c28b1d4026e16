/**
 * Sees every transition that the charts of a replayed server take: in xstate's interpreter, in the
 * compiled tables, and in hot handlers. Load the server's modules only after this one.
 */
import { ChartCoverage } from "../../harness/chart-coverage.ts";
import { type StoredChartData, storedChartData } from "../../harness/pages/viewer-document.tsx";
import { charts } from "../../spec/charts.ts";
import { watchTransitions } from "../../src/common/charts/chart-step.ts";
import { CompiledTable } from "../../src/common/charts/compiled-table.ts";
import { watchHotEvents } from "../../src/common/charts/hot-handlers.ts";
import { isWithin, type Transition } from "../../src/web/viewer/chart-data.ts";

/** A transition of a chart: by its key, or by the active states and an event that has no guards. */
export type Taken = { readonly chart: string } & (
  | { readonly key: string }
  | { readonly state: string; readonly event: string }
);

let collected: Taken[] | null = null;

watchHotEvents((chart, state, event) => collected?.push({ chart, state, event }));

// The owner of a table asks for the effects exactly when it takes a step.
const { effects } = CompiledTable.prototype;
CompiledTable.prototype.effects = function (state, column) {
  if (collected !== null) {
    const [event] = Object.entries(this.events).find(([, at]) => at === column)!;
    collected.push({ chart: this.chart, state: this.states[state]!, event });
  }
  return effects.call(this, state, column);
};

const keysByChart = new Map(charts.map(({ machine }) => [machine.id, new ChartCoverage(machine)]));

/** Appends to `taken` what the charts do while `run` executes. */
export function collectTransitions(taken: Taken[], run: () => void): void {
  const watch = watchTransitions((transitions) => {
    for (const transition of transitions) {
      const chart = transition.source.machine.id;
      const key = keysByChart.get(chart)?.keyOf(transition);
      if (key !== undefined) taken.push({ chart, key });
    }
  });

  collected = taken;
  try {
    run();
  } finally {
    collected = null;
    watch.unsubscribe();
  }
}

let chartData: StoredChartData | undefined;

/** The charts with their source lines. They are built first if a chart has changed. */
export function allChartData(): StoredChartData {
  chartData ??= storedChartData(charts.map(({ machine }) => machine.id));
  return chartData;
}

/** The transition as the viewer of charts knows it. */
export function transitionOf(taken: Taken): Transition {
  const { transitions } = allChartData().charts.find(({ id }) => id === taken.chart)!;
  if ("key" in taken) return transitions.find(({ key }) => key === taken.key)!;

  // The innermost state that has the event takes it.
  const leaves = taken.state.split(",");
  return transitions
    .filter(({ key, from }) => key.startsWith(`${from} ${taken.event}#`))
    .filter(({ from }) => leaves.some((leaf) => isWithin(leaf, from)))
    .reduce((outer, inner) => (inner.from.length > outer.from.length ? inner : outer));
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
