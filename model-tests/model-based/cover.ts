/**
 * Generates tests for one chart. A test is a path, a sequence of events, that is replayed on a real
 * object (replay.ts). Paths are generated until every pair of consecutive transitions was taken, or
 * was tried in several of the situations that the object's environment was in.
 *
 * The first paths are the shortest ones to each state. Further paths branch off from every position
 * that was reached, to pairs that were not taken yet.
 */
import type { AnyMachineSnapshot, AnyStateMachine, EventObject } from "xstate";
import { ChartCoverage } from "../checker/chart-coverage.ts";
import type { ChartUnderTest, Setting } from "./charts-under-test.ts";
import { PairGraph, pairOf, shortestPaths } from "./pair-graph.ts";
import { brief, Run } from "./replay.ts";
import { UNREACHABLE } from "./unreachable.ts";

/** Maximum number of steps that a path may continue after its target. */
const MAX_BEYOND = 2;

/** How often a pair is tried again in other situations. */
const REPETITIONS = { afterTaken: 2, beforeTaken: 10 };

/** The results of all paths through a chart. */
export interface Covered {
  /** Number of replayed paths; each is a separate test. */
  paths: number;
  steps: number;
  /** Descriptions of the differences between object and chart, each with its path. */
  readonly mismatches: string[];
  /** Pair → why it could not be taken at the last attempt. */
  readonly missed: Map<string, string>;
  /** The pairs of consecutive transitions that were taken. */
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

/** Generates and replays the paths of a chart, in each of the settings. */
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
    new Coverer(machine, setting, covered, { stopAtFirst: first, single }).run();
    if (first && covered.mismatches.length > 0) break;
  }

  // A pair that one path missed may have been taken by another.
  for (const pair of covered.pairs) covered.missed.delete(pair);
  return covered;
}

/** A position that a path has reached. */
interface Position {
  /** The events that lead here. */
  readonly events: readonly EventObject[];
  readonly snapshot: AnyMachineSnapshot;
  /** The transitions of the last step. */
  readonly label: string;
  /** The situation of the object's environment; see `Rig`. */
  readonly environmentKey: string;
  /** Events that were not tried at this position yet. */
  readonly open: EventObject[];
}

/** The search for paths in one setting. It adds its results to `covered`. */
class Coverer {
  readonly #machine: AnyStateMachine;
  readonly #setting: Setting;
  readonly #covered: Covered;
  readonly #stopAtFirst: boolean;
  readonly #single: boolean;
  readonly #steps: PairGraph;
  readonly #impossible: Readonly<Record<string, string>>;
  readonly #positions = new Map<string, Position>();
  /** The positions that still have untried events, in the order of their discovery. */
  readonly #queue: Position[] = [];
  /** Number of attempts for each pair, in total and per situation. */
  readonly #tried = new Map<string, number>();

  constructor(
    machine: AnyStateMachine,
    setting: Setting,
    covered: Covered,
    { stopAtFirst, single }: { stopAtFirst: boolean; single: boolean },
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

    // First reach every state, by its shortest path or by a handwritten one.
    for (const events of [
      ...shortestPaths(this.#machine, input, possible),
      ...(this.#setting.seeds ?? []),
    ]) {
      this.#walk(events, 0);
      if (this.#shouldStop) return;
    }

    // Then branch off from each position that was reached, which may discover further positions.
    for (let position = this.#queue[0]; position !== undefined; position = this.#queue[0]) {
      const next = this.#nextOpen(position);
      if (next === undefined) {
        this.#queue.shift();
      } else {
        this.#walk([...position.events, next], MAX_BEYOND);
      }
      if (this.#shouldStop) return;
    }
  }

  get #shouldStop(): boolean {
    return this.#stopAtFirst && this.#covered.mismatches.length > 0;
  }

  /** The next event at a position that would take a pair not yet tried in this situation. */
  #nextOpen(position: Position): EventObject | undefined {
    const { afterTaken, beforeTaken } = REPETITIONS;
    for (let event = position.open.shift(); event !== undefined; event = position.open.shift()) {
      const label = this.#steps.after(position.snapshot, event).label;
      if (this.#isImpossible(label)) continue;

      const pair = pairOf(position.label, label);
      const taken = this.#covered.pairs.has(pair);
      const goal = this.#single ? label : pair;

      // Each event is tried once after each transition. Pairs are also repeated in other
      // situations, which influence what can follow.
      const isNew = this.#mayTry(`${goal}|${JSON.stringify(event)}`, 1);
      if (!isNew && !this.#mayTry(goal, taken ? afterTaken : beforeTaken)) continue;
      if (
        !this.#mayTry(`${position.environmentKey}|${goal}|${isNew ? JSON.stringify(event) : ""}`, 1)
      )
        continue;

      // This reason stays if the event is caused, and yet the pair is not taken.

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

  /** Counts an attempt. @returns false if there have been `maxAttempts` already */
  #mayTry(what: string, maxAttempts: number): boolean {
    const tried = this.#tried.get(what) ?? 0;
    if (tried >= maxAttempts) return false;
    this.#tried.set(what, tried + 1);
    return true;
  }

  /** Replays a path on a new object, and then up to `beyond` untried events. */
  #walk(events: readonly EventObject[], beyond: number): void {
    const covered = this.#covered;
    covered.paths++;
    const run = new Run(this.#steps, this.#setting.rig(), covered.pairs);
    const path: EventObject[] = [];
    const { mismatch } = run.start();
    if (mismatch !== null) {
      this.#recordMismatch(mismatch, path);
      return;
    }

    this.#visit(run, path);
    for (const event of events) if (!this.#take(run, event, path)) return;

    // Going on from here is cheaper than replaying the whole path for each untried event.
    for (let i = 0; i < beyond; i++) {
      const position = this.#visit(run, path);
      const next = position === undefined ? undefined : this.#nextOpen(position);
      if (next === undefined || !this.#take(run, next, path)) return;
    }
  }

  /** Causes one event and appends it to the path. @returns whether the path can continue */
  #take(run: Run, event: EventObject, path: EventObject[]): boolean {
    const { label: before } = run;
    const planned = run.chart.lists(event.type)
      ? this.#steps.after(run.chart.snapshot, event).label
      : null;

    path.push(event);
    this.#covered.steps++;
    const { obstacle, mismatch } = run.take(event);
    if (mismatch !== null) {
      this.#recordMismatch(mismatch, path);
      return false;
    }
    if (obstacle !== null) {
      if (planned !== null) this.#covered.missed.set(pairOf(before, planned), obstacle);
      return false;
    }

    this.#visit(run, path);
    return true;
  }

  /** Registers the run's position if it is new. @returns undefined if the chart has ended */
  #visit(run: Run, path: readonly EventObject[]): Position | undefined {
    const { chart, label, rig } = run;
    if (chart.done) return undefined;

    const environmentKey = rig.environmentKey?.() ?? "";
    const memory = this.#setting.memory?.(chart.snapshot) ?? "";
    const key = `${chart.state}|${label}|${environmentKey}|${memory}`;
    let position = this.#positions.get(key);
    if (position === undefined) {
      const { snapshot } = chart;
      position = {
        events: [...path],
        snapshot,
        label,
        environmentKey,
        open: [...this.#setting.alphabet(snapshot)],
      };
      this.#positions.set(key, position);
      this.#queue.push(position);
    }
    return position;
  }

  #recordMismatch(mismatch: string, path: readonly EventObject[]): void {
    const { mismatches } = this.#covered;
    mismatches.push(
      `${this.#machine.id}, ${this.#setting.name}: ${mismatch}\n  ${path.map(brief).join("\n  ")}`,
    );
  }
}
