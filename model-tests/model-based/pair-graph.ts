/**
 * A chart as a graph, for generating paths through it (cover.ts): the transitions that each step
 * takes, by name, and the shortest paths to each state (`xstate/graph`), with which the generated
 * tests begin.
 */
import type {
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyTransitionDefinition,
  EventObject,
} from "xstate";
import { getShortestPaths } from "xstate/graph";
import type { ChartCoverage } from "../../harness/chart-coverage.ts";
import {
  initialStep,
  type StepResult,
  step,
  watchTransitions,
} from "../../src/common/charts/chart-step.ts";
import { compileHotTable } from "../../src/common/charts/hot-table.ts";

/** The events to try in a state, with their data. */
export type Alphabet = (snapshot: AnyMachineSnapshot) => readonly EventObject[];

/** Stands for the previous transition before the first step. */
export const START = "start";

/**
 * The shortest path into each state for each event type that leads there. States that differ only
 * in their context count as one; otherwise there would be thousands of paths.
 */
export function shortestPaths(
  machine: AnyStateMachine,
  input: unknown,
  alphabet: Alphabet,
): EventObject[][] {
  const paths = getShortestPaths(machine, {
    fromState: initialStep(machine, input as never).snapshot as never,
    events: ((snapshot: AnyMachineSnapshot) =>
      snapshot.status === "active" ? alphabet(snapshot) : []) as never,
    serializeState: ((snapshot: AnyMachineSnapshot, event: EventObject | undefined) =>
      `${JSON.stringify(snapshot.value)} ${snapshot.status} ${event?.type}`) as never,
  }) as { readonly steps: readonly { readonly event: EventObject }[] }[];

  // Excludes xstate's own first event.
  return paths.map(({ steps }) =>
    steps.map(({ event }) => event).filter(({ type }) => type !== "xstate.init"),
  );
}

/** Event types that the active states handle, including their timers. */
export function listedIn(snapshot: AnyMachineSnapshot): readonly string[] {
  const types = new Set<string>();
  for (const node of snapshot._nodes) for (const type of node.transitions.keys()) types.add(type);
  return [...types];
}

/** A step that the chart takes. */
export interface ChartStep extends StepResult<AnyStateMachine> {
  readonly snapshot: AnyMachineSnapshot;
  readonly transitions: readonly AnyTransitionDefinition[];
  /**
   * The names of the transitions: "path EVENT#index" joined by " + "; `… refused` if no guard is
   * true.
   */
  readonly label: string;
}

/**
 * The steps of a chart from its initial state. Each is computed once, because most paths begin like
 * others.
 */
export class PairGraph {
  readonly machine: AnyStateMachine;
  readonly coverage: ChartCoverage;
  readonly first: StepResult<AnyStateMachine>;
  readonly #known = new WeakMap<AnyMachineSnapshot, Map<string, ChartStep>>();

  constructor(machine: AnyStateMachine, input: unknown, coverage: ChartCoverage) {
    this.machine = machine;
    this.coverage = coverage;
    this.first = initialStep(machine, input as never);
  }

  /** The step that the chart takes from this snapshot on this event. */
  after(snapshot: AnyMachineSnapshot, event: EventObject): ChartStep {
    let known = this.#known.get(snapshot);
    if (known === undefined) {
      known = new Map();
      this.#known.set(snapshot, known);
    }

    const key = JSON.stringify(event);
    let next = known.get(key);
    if (next === undefined) {
      next = this.#take(snapshot, event);
      known.set(key, next);
    }
    return next;
  }

  #take(snapshot: AnyMachineSnapshot, event: EventObject): ChartStep {
    const transitions: AnyTransitionDefinition[] = [];
    const watch = watchTransitions((taken) => {
      transitions.push(...taken);
    });
    try {
      const next = step(this.machine, snapshot as never, event as never);
      const keys = transitions
        .map((transition) => this.coverage.keyOf(transition))
        .filter((key) => key !== undefined);
      const refused = `${compileHotTable(this.machine).of(snapshot).path} ${event.type} refused`;
      return { ...next, transitions, label: keys.length === 0 ? refused : keys.join(" + ") };
    } finally {
      watch.unsubscribe();
    }
  }
}

/** The name of a pair of consecutive steps, from their labels. */
export function pairOf(first: string, second: string): string {
  return `${first} ⟶ ${second}`;
}
