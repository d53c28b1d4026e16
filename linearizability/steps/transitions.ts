/**
 * Sees every transition that the charts of a replayed server take: in xstate's interpreter, in the
 * compiled tables, and in hot handlers. Load the server's modules only after this one.
 */
import { greatest } from "d3-array";
import type { AnyTransitionDefinition } from "xstate";
import { addCounts, ChartCoverage, type FiredCounts } from "../../harness/chart-coverage.ts";
import { charts } from "../../spec/charts.ts";
import { watchTransitions } from "../../src/common/charts/chart-step.ts";
import { CompiledTable } from "../../src/common/charts/compiled-table.ts";
import { watchHotEvents } from "../../src/common/charts/hot-handlers.ts";
import { isWithin } from "../../src/web/viewer/chart-data.ts";

/** A transition of a chart: by its key, or by the active states and a hot event. */
export type Taken = { readonly chart: string } & (
  | { readonly key: string }
  | { readonly state: string; readonly event: string }
);

let listener: ((taken: Taken) => void) | null = null;

const keysByChart = new Map(charts.map(({ machine }) => [machine.id, new ChartCoverage(machine)]));

function report(transition: AnyTransitionDefinition): void {
  const chart = transition.source.machine.id;
  const key = keysByChart.get(chart)?.keyOf(transition);
  if (key !== undefined) listener?.({ chart, key });
}

watchHotEvents((chart, state, event) => listener?.({ chart, state, event }));

// The owner of a table asks for the effects exactly when it takes a step.
const { effects } = CompiledTable.prototype;
CompiledTable.prototype.effects = function (state, column) {
  const transition = this.transition(state, column);
  if (listener !== null && transition !== undefined) report(transition);
  return effects.call(this, state, column);
};

/** Reports what the charts do, until the returned function is called. */
export function watchTaken(listen: (taken: Taken) => void): () => void {
  const interpreter = watchTransitions((transitions) => transitions.forEach(report));
  listener = listen;

  return () => {
    listener = null;
    interpreter.unsubscribe();
  };
}

/** Appends to `taken` what the charts do while `run` executes. */
export function collectTransitions(taken: Taken[], run: () => void): void {
  const stop = watchTaken((transition) => taken.push(transition));
  try {
    run();
  } finally {
    stop();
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
    const stop = watchTaken(this.#count);
    try {
      run();
    } finally {
      stop();
    }
  }

  async duringAsync<T>(run: () => T | Promise<T>): Promise<T> {
    const stop = watchTaken(this.#count);
    try {
      return await run();
    } finally {
      stop();
    }
  }

  readonly #count = (taken: Taken): void => {
    const name = Object.values(taken).join(" ");
    const entry = this.#counts.get(name) ?? { taken, count: 0 };
    entry.count++;
    this.#counts.set(name, entry);
  };

  byChart(): FiredCounts {
    return [...this.#counts.values()]
      .map(({ taken, count }) => ({ [taken.chart]: { [keyOf(taken)!]: count } }))
      .reduce(addCounts, {});
  }
}
