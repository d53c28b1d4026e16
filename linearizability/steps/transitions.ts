/**
 * Sees every transition that the charts of a replayed server take: in xstate's interpreter, in the
 * compiled tables, and in hot handlers. Load the server's modules only after this one.
 */
import { greatest } from "d3-array";
import { addCounts, ChartCoverage, type FiredCounts } from "../../harness/chart-coverage.ts";
import { charts } from "../../spec/charts.ts";
import { watchTransitions } from "../../src/common/charts/chart-step.ts";
import { CompiledTable } from "../../src/common/charts/compiled-table.ts";
import { watchHotEvents } from "../../src/common/charts/hot-handlers.ts";
import { isWithin } from "../../src/web/viewer/chart-data.ts";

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

/** The key of the transition, as in the diagrams: "path EVENT#index". */
export function keyOf(taken: Taken): string | undefined {
  if ("key" in taken) return taken.key;

  // The innermost state that has the event takes it.
  const leaves = taken.state.split(",");
  const suffix = ` ${taken.event}#0`;
  const keys = [...keysByChart.get(taken.chart)!.taken.keys()].filter(
    (key) =>
      key.endsWith(suffix) && leaves.some((leaf) => isWithin(leaf, key.slice(0, -suffix.length))),
  );
  return greatest(keys, (key) => key.length);
}

/** Counts the transitions of all charts. */
export class TransitionCounts {
  readonly #counts = new Map<string, { readonly taken: Taken; count: number }>();

  during(run: () => void): void {
    const all: Taken[] = [];
    collectTransitions(all, run);

    for (const taken of all) {
      const name = Object.values(taken).join(" ");
      const entry = this.#counts.get(name) ?? { taken, count: 0 };
      entry.count++;
      this.#counts.set(name, entry);
    }
  }

  byChart(): FiredCounts {
    return [...this.#counts.values()]
      .map(({ taken, count }) => ({ [taken.chart]: { [keyOf(taken)!]: count } }))
      .reduce(addCounts, {});
  }
}
