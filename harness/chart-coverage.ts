/**
 * Counts which transitions of a statechart were taken, so that a search or a test can report the
 * ones that it never reached. A transition has the same key as in the diagrams, "path EVENT#index"
 * ("always" for eventless transitions), so that the counts can be shown there.
 */

import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";

/** How many transitions of the statecharts were taken, and the names of those that were not. */
export interface Coverage {
  readonly fired: number;
  readonly total: number;
  readonly missing: readonly string[];
  readonly counts: FiredCounts;
}

/**
 * Chart → transition ("path EVENT#index") → how often it was taken; a memoised step counts once.
 */
export type FiredCounts = Readonly<Record<string, Readonly<Record<string, number>>>>;

/** The counts of one chart. */
export class ChartCoverage {
  /** Id of the chart. */
  readonly chart: string;

  /** How often each transition was taken, by key; a memoised step counts once. */
  readonly taken = new Map<string, number>();

  readonly #keys = new Map<AnyTransitionDefinition, string>();

  constructor(machine: AnyStateMachine) {
    this.chart = machine.id;
    this.#register(machine.root);
  }

  /** Undefined for a transition of another chart. */
  keyOf(transition: AnyTransitionDefinition): string | undefined {
    return this.#keys.get(transition);
  }

  /** Counts each of these transitions once more. Transitions of other charts are ignored. */
  record(transitions: readonly AnyTransitionDefinition[]): void {
    for (const transition of transitions) {
      const key = this.#keys.get(transition);
      if (key !== undefined) this.taken.set(key, (this.taken.get(key) ?? 0) + 1);
    }
  }

  get coverage(): Coverage {
    const missing = [...this.taken]
      .filter(([, count]) => count === 0)
      .map(([key]) => `${this.chart}: ${key}`);
    const counts = { [this.chart]: Object.fromEntries(this.taken) };

    return { fired: this.taken.size - missing.length, total: this.taken.size, missing, counts };
  }

  /** Gives a key and a count of 0 to every transition of this state and of its descendants. */
  #register(node: AnyStateNode): void {
    const path = node.path.join(".");
    const transitionsByEvent = [...node.transitions, ["always", node.always ?? []] as const];

    for (const [eventType, transitions] of transitionsByEvent) {
      for (const [index, transition] of transitions.entries()) {
        const key = `${path} ${eventType}#${index}`;
        this.#keys.set(transition, key);
        this.taken.set(key, 0);
      }
    }

    for (const child of Object.values(node.states)) this.#register(child);
  }
}

/** Combines the coverage of several charts. */
export function coverageOf(charts: Iterable<ChartCoverage>): Coverage {
  let fired = 0;
  let total = 0;
  const missing: string[] = [];
  let counts: FiredCounts = {};

  for (const { coverage } of charts) {
    counts = addCounts(counts, coverage.counts);
    fired += coverage.fired;
    total += coverage.total;
    missing.push(...coverage.missing);
  }

  return { fired, total, missing, counts };
}

/** Adds two sets of counts, transition by transition. */
export function addCounts(a: FiredCounts, b: FiredCounts): FiredCounts {
  const sum: Record<string, Record<string, number>> = {};
  for (const [chart, transitions] of [...Object.entries(a), ...Object.entries(b)]) {
    sum[chart] ??= {};
    const known = sum[chart];
    for (const [key, count] of Object.entries(transitions)) known[key] = (known[key] ?? 0) + count;
  }
  return sum;
}
