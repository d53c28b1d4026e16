/**
 * Generates tests for one chart: paths that are replayed on real objects until every pair of
 * consecutive transitions was taken, or was tried in every situation ("mood") that the object's
 * environment was in.
 *
 * The first paths are the shortest ones to each state. Further paths branch off from every position
 * that was reached, to pairs that were not taken yet.
 */
import type { AnyMachineSnapshot, AnyStateMachine, EventObject } from "xstate";
import { ChartCoverage } from "../../checker/chart-coverage.ts";
import type { ChartUnderTest, Setting } from "./charts-under-test.ts";
import { PairGraph, pairOf, shortestWays } from "./pair-graph.ts";
import { brief, Run } from "./replay.ts";
import { UNREACHABLE } from "./unreachable.ts";

/** Maximum number of steps that a path may continue after its target. */
const MAX_BEYOND = 2;

/** How often a pair is tried again in other situations. */
const REPETITIONS = { afterTaken: 2, beforeTaken: 10 };

export interface Covered {
  /** Number of replayed paths; each is a separate test. */
  paths: number;
  steps: number;
  readonly mismatches: string[];
  /** Pair → why it could not be taken at the last attempt. */
  readonly missed: Map<string, string>;
  readonly pairs: Set<string>;
  /** How often each transition of the chart was taken. */
  readonly coverage: ChartCoverage;
}

export interface CoverOptions {
  /**
   * A faulty variant that is used instead of the production chart, for generating paths and for
   * comparison.
   */
  readonly machine?: AnyStateMachine;
  /** Whether to stop at the first difference. */
  readonly first?: boolean;
  /** Whether to try single transitions instead of pairs, which takes a fifth of the time. */
  readonly single?: boolean;
}

export function cover(
  chart: ChartUnderTest,
  settings: readonly Setting[] = chart.settings,
  { machine = chart.machine, first = false, single = false }: CoverOptions = {},
): Covered {
  const coverage = new ChartCoverage(machine);
  const covered: Covered = {
    paths: 0,
    steps: 0,
    mismatches: [],
    missed: new Map(),
    pairs: new Set(),
    coverage,
  };
  for (const setting of settings) {
    new Coverer(machine, setting, covered, first, single).run();
    if (first && covered.mismatches.length > 0) break;
  }
  for (const pair of covered.pairs) covered.missed.delete(pair);
  return covered;
}

/** A position that a path has reached. */
interface Place {
  readonly events: readonly EventObject[];
  readonly snapshot: AnyMachineSnapshot;
  readonly label: string;
  readonly mood: string;
  /** Events that were not tried at this position yet. */
  readonly open: EventObject[];
}

class Coverer {
  readonly #machine: AnyStateMachine;
  readonly #setting: Setting;
  readonly #covered: Covered;
  readonly #stopAtFirst: boolean;
  readonly #single: boolean;
  readonly #steps: PairGraph;
  readonly #impossible: Readonly<Record<string, string>>;
  readonly #places = new Map<string, Place>();
  readonly #queue: Place[] = [];
  /** Number of attempts for each pair, in total and per situation. */
  readonly #tried = new Map<string, number>();

  constructor(
    machine: AnyStateMachine,
    setting: Setting,
    covered: Covered,
    stopAtFirst: boolean,
    single: boolean,
  ) {
    this.#machine = machine;
    this.#setting = setting;
    this.#covered = covered;
    this.#stopAtFirst = stopAtFirst;
    this.#single = single;
    this.#steps = new PairGraph(machine, setting.input, covered.coverage);
    this.#impossible = UNREACHABLE[machine.id] ?? {};
  }

  run(): void {
    const { input, alphabet } = this.#setting;
    const possible = (snapshot: AnyMachineSnapshot) =>
      alphabet(snapshot).filter(
        (event) => !this.#isImpossible(this.#steps.after(snapshot, event).label),
      );
    for (const events of [
      ...shortestWays(this.#machine, input, possible),
      ...(this.#setting.seeds ?? []),
    ]) {
      this.#walk(events, 0);
      if (this.#over) return;
    }
    for (let place = this.#queue[0]; place !== undefined; place = this.#queue[0]) {
      const next = this.#nextOpen(place);
      if (next === undefined) {
        this.#queue.shift();
      } else {
        this.#walk([...place.events, next], MAX_BEYOND);
      }
      if (this.#over) return;
    }
  }

  get #over(): boolean {
    return this.#stopAtFirst && this.#covered.mismatches.length > 0;
  }

  /** The next event at a position that would take a pair not yet tried in this situation. */
  #nextOpen(place: Place): EventObject | undefined {
    const { afterTaken, beforeTaken } = REPETITIONS;
    for (let event = place.open.shift(); event !== undefined; event = place.open.shift()) {
      const label = this.#steps.after(place.snapshot, event).label;
      if (this.#isImpossible(label)) continue;
      const pair = pairOf(place.label, label);
      const taken = this.#covered.pairs.has(pair);
      const goal = this.#single ? label : pair;
      // Each event is tried once after each transition. Pairs are also repeated in other
      // situations, which influence what can follow.
      const isNew = this.#mayTry(`${goal}|${JSON.stringify(event)}`, 1);
      if (!isNew && !this.#mayTry(goal, taken ? afterTaken : beforeTaken)) continue;
      if (!this.#mayTry(`${place.mood}|${goal}|${isNew ? JSON.stringify(event) : ""}`, 1)) continue;
      if (!taken) {
        this.#covered.missed.set(
          pair,
          "what causes the second brings another transition before it",
        );
      }
      return event;
    }
    return undefined;
  }

  #isImpossible(label: string): boolean {
    return label.split(" + ").some((key) => key in this.#impossible);
  }

  #mayTry(what: string, most: number): boolean {
    const tried = this.#tried.get(what) ?? 0;
    if (tried >= most) return false;
    this.#tried.set(what, tried + 1);
    return true;
  }

  #walk(events: readonly EventObject[], beyond: number): void {
    const covered = this.#covered;
    covered.paths++;
    const run = new Run(this.#steps, this.#setting.rig(), covered.pairs);
    const gone: EventObject[] = [];
    const { mismatch } = run.start();
    if (mismatch !== null) return this.#mismatched(mismatch, gone);
    this.#arrived(run, gone);
    for (const event of events) if (!this.#take(run, event, gone)) return;
    for (let i = 0; i < beyond; i++) {
      const place = this.#arrived(run, gone);
      const next = place === undefined ? undefined : this.#nextOpen(place);
      if (next === undefined || !this.#take(run, next, gone)) return;
    }
  }

  #take(run: Run, event: EventObject, gone: EventObject[]): boolean {
    const { label: before } = run;
    const planned = run.chart.lists(event.type)
      ? this.#steps.after(run.chart.snapshot, event).label
      : null;
    gone.push(event);
    this.#covered.steps++;
    const { left, mismatch } = run.take(event);
    if (mismatch !== null) {
      this.#mismatched(mismatch, gone);
      return false;
    }
    if (left !== null) {
      if (planned !== null) this.#covered.missed.set(pairOf(before, planned), left);
      return false;
    }
    this.#arrived(run, gone);
    return true;
  }

  #arrived(run: Run, gone: readonly EventObject[]): Place | undefined {
    const { chart, label, rig } = run;
    if (chart.done) return undefined;
    const mood = rig.mood?.() ?? "";
    const key = `${chart.state}|${label}|${mood}|${this.#setting.memory?.(chart.snapshot) ?? ""}`;
    let place = this.#places.get(key);
    if (place === undefined) {
      const { snapshot } = chart;
      place = {
        events: [...gone],
        snapshot,
        label,
        mood,
        open: [...this.#setting.alphabet(snapshot)],
      };
      this.#places.set(key, place);
      this.#queue.push(place);
    }
    return place;
  }

  #mismatched(mismatch: string, gone: readonly EventObject[]): void {
    const { mismatches } = this.#covered;
    mismatches.push(
      `${this.#machine.id}, ${this.#setting.name}: ${mismatch}\n  ${gone.map(brief).join("\n  ")}`,
    );
  }
}
