/**
 * Generates tests for one chart. A test is a path, a sequence of events, that is replayed on a real
 * object (replay.ts). Paths are generated until every pair of consecutive transitions was taken, or
 * was tried in several of the situations that the object's environment was in.
 *
 * The first paths are the shortest ones to each state. Further paths branch off from every position
 * that was reached, to pairs that were not taken yet.
 */
import type { AnyMachineSnapshot, AnyStateMachine, EventObject } from "xstate";
import { ChartCoverage } from "../../harness/chart-coverage.ts";
import { PairGraph, pairOf, shortestPaths } from "./pair-graph.ts";
import { formatMismatch, type ReplayedPath } from "./path-text.ts";
import { Run } from "./replay.ts";
import type { Script, SearchedSetting, Setting } from "./setting.ts";
import { UNTAKEN } from "./untaken.ts";

/** Maximum number of steps that a path may continue after its target. */
const MAX_BEYOND = 2;

/** How often a pair is tried again in other situations. */
const REPETITIONS = { afterTaken: 2, beforeTaken: 10 };

/** The results of all paths in one setting. */
export interface Covered {
  /** Number of replayed paths; each is a separate test. */
  paths: number;
  /** The differences between object and chart, each as readable steps. */
  readonly mismatches: string[];
  /** Pair → why it could not be taken at the last attempt. */
  readonly missed: Map<string, string>;
  /** The pairs of consecutive transitions that were taken. */
  readonly pairs: Set<string>;
  /** How often each transition of the chart was taken. */
  readonly coverage: ChartCoverage;
}

export interface CoverOptions {
  /** Whether to stop at the first difference. */
  readonly first?: boolean;
  /** Stops after the path with this number. */
  readonly lastPath?: number | undefined;
  /** Whether to try single transitions instead of pairs, which takes a fifth of the time. */
  readonly single?: boolean;
  /** Called with each path when it has been replayed. */
  readonly onPath?: (path: ReplayedPath) => void;
}

/**
 * Generates and replays the paths of one setting. Nothing is random, so the same code always has
 * the same paths in the same order.
 * @param machine production's chart, or a faulty variant of it
 */
export async function cover(
  machine: AnyStateMachine,
  setting: Setting,
  options: CoverOptions = {},
): Promise<Covered> {
  const results = new Results(machine, setting, options);
  if ("scripts" in setting) {
    for (const script of setting.scripts(results.eventsOfLastPath)) {
      await follow(script, results);
      if (results.shouldStop) break;
    }
  } else {
    await new Search(setting, results, options.single ?? false).run();
  }

  // A pair that one path missed may have been taken by another.
  const { covered } = results;
  for (const pair of covered.pairs) covered.missed.delete(pair);
  return covered;
}

/** Numbers the paths of a setting, and collects what they have shown. */
class Results {
  readonly machine: AnyStateMachine;
  readonly covered: Covered;
  readonly #setting: Setting;
  readonly #options: CoverOptions;
  #lastPath: ReplayedPath | undefined;

  constructor(machine: AnyStateMachine, setting: Setting, options: CoverOptions) {
    this.machine = machine;
    this.#setting = setting;
    this.#options = options;

    const coverage = new ChartCoverage(machine);
    this.covered = { paths: 0, mismatches: [], missed: new Map(), pairs: new Set(), coverage };
  }

  get shouldStop(): boolean {
    const { first = false, lastPath = Number.POSITIVE_INFINITY } = this.#options;
    return (first && this.covered.mismatches.length > 0) || this.covered.paths >= lastPath;
  }

  /** The first step of a path is its start, which has no event. */
  readonly eventsOfLastPath = (): number => (this.#lastPath?.steps.length ?? 1) - 1;

  add({ initialState, steps }: Run, situation: string | null): void {
    const { covered } = this;
    covered.paths++;

    const path = {
      chart: this.machine.id,
      setting: this.#setting.name,
      number: covered.paths,
      situation,
      initialState,
      steps,
    };
    this.#lastPath = path;
    if (steps.at(-1)?.mismatch !== null) covered.mismatches.push(formatMismatch(path));
    this.#options.onPath?.(path);
  }
}

/** Replays a path whose events are dictated. Each of them must be possible. */
async function follow(script: Script, results: Results): Promise<void> {
  const { coverage, pairs } = results.covered;
  const run = new Run(
    new PairGraph(results.machine, script.input, coverage),
    script.harness(),
    pairs,
  );

  let step = run.start();
  for (let index = 0; step.mismatch === null; index++) {
    const event = script.next(run.chart, index);
    if (event === null) break;

    step = await run.take(event);
    if (step.obstacle !== null) step.mismatch ??= `${event.type} had to be the next event.`;
  }
  results.add(run, script.situation);
}

/** A position that a path has reached. */
interface Position {
  /** The events that lead here. */
  readonly events: readonly EventObject[];
  readonly snapshot: AnyMachineSnapshot;
  /** The transitions of the last step. */
  readonly label: string;
  /** The situation of the object's environment; see `Harness`. */
  readonly environmentKey: string;
  /** Events that were not tried at this position yet. */
  readonly open: EventObject[];
}

/** The search for paths in one setting. */
class Search {
  readonly #setting: SearchedSetting;
  readonly #results: Results;
  readonly #covered: Covered;
  readonly #single: boolean;
  readonly #steps: PairGraph;
  readonly #untaken: Readonly<Record<string, string>>;
  readonly #positions = new Map<string, Position>();
  /** The positions that still have untried events, in the order of their discovery. */
  readonly #queue: Position[] = [];
  /** Number of attempts for each pair, in total and per situation. */
  readonly #tried = new Map<string, number>();

  constructor(setting: SearchedSetting, results: Results, single: boolean) {
    const { machine, covered } = results;
    this.#setting = setting;
    this.#results = results;
    this.#covered = covered;
    this.#single = single;
    this.#steps = new PairGraph(machine, setting.input, covered.coverage);
    this.#untaken = UNTAKEN[machine.id] ?? {};
  }

  async run(): Promise<void> {
    const { input, alphabet, seeds = [] } = this.#setting;
    const results = this.#results;
    const possible = (snapshot: AnyMachineSnapshot) =>
      alphabet(snapshot).filter(
        (event) => !this.#isListedAsUntaken(this.#steps.after(snapshot, event).label),
      );

    // First reach every state, by its shortest path or by a listed one.
    for (const events of [...shortestPaths(results.machine, input, possible), ...seeds]) {
      await this.#walk(events, 0);
      if (results.shouldStop) return;
    }

    // Then branch off from each position that was reached, which may discover further positions.
    for (let position = this.#queue[0]; position !== undefined; position = this.#queue[0]) {
      const next = this.#nextOpen(position);
      if (next === undefined) {
        this.#queue.shift();
      } else {
        await this.#walk([...position.events, next], MAX_BEYOND);
      }
      if (results.shouldStop) return;
    }
  }

  /** The next event at a position that would take a pair not yet tried in this situation. */
  #nextOpen(position: Position): EventObject | undefined {
    const { afterTaken, beforeTaken } = REPETITIONS;
    for (let event = position.open.shift(); event !== undefined; event = position.open.shift()) {
      const label = this.#steps.after(position.snapshot, event).label;

      // A listed transition is tried too, once in each situation, because its reason may be wrong.
      if (this.#isListedAsUntaken(label)) {
        if (this.#mayTry(`${position.environmentKey}|${label}`, 1)) return event;
        continue;
      }

      const pair = pairOf(position.label, label);
      const taken = this.#covered.pairs.has(pair);
      const goal = this.#single ? label : pair;

      // Each event is tried once after each transition. Pairs are also repeated in other
      // situations, which influence what can follow.
      const isNew = this.#mayTry(`${goal}|${JSON.stringify(event)}`, 1);
      if (!isNew && !this.#mayTry(goal, taken ? afterTaken : beforeTaken)) continue;

      const variant = isNew ? JSON.stringify(event) : "";
      if (!this.#mayTry(`${position.environmentKey}|${goal}|${variant}`, 1)) continue;

      // This reason stays if the event is caused, and yet the pair is not taken.
      if (!taken) this.#covered.missed.set(pair, "another transition comes between the two");
      return event;
    }
    return undefined;
  }

  #isListedAsUntaken(label: string): boolean {
    return label.split(" + ").some((key) => key in this.#untaken);
  }

  /** Counts an attempt. @returns false if there have been `maxAttempts` already */
  #mayTry(what: string, maxAttempts: number): boolean {
    const tried = this.#tried.get(what) ?? 0;
    if (tried >= maxAttempts) return false;
    this.#tried.set(what, tried + 1);
    return true;
  }

  /** Replays a path on a new object, and then up to `beyond` untried events. */
  async #walk(events: readonly EventObject[], beyond: number): Promise<void> {
    const run = new Run(this.#steps, this.#setting.harness(), this.#covered.pairs);
    if (run.start().mismatch === null) await this.#takeAll(run, events, beyond);
    this.#results.add(run, null);
  }

  async #takeAll(run: Run, events: readonly EventObject[], beyond: number): Promise<void> {
    const path: EventObject[] = [];
    this.#visit(run, path);
    for (const event of events) if (!(await this.#take(run, event, path))) return;

    // Going on from here is cheaper than replaying the whole path for each untried event.
    for (let i = 0; i < beyond; i++) {
      const position = this.#visit(run, path);
      const next = position === undefined ? undefined : this.#nextOpen(position);
      if (next === undefined || !(await this.#take(run, next, path))) return;
    }
  }

  /** Causes one event and appends it to the path. @returns whether the path can continue */
  async #take(run: Run, event: EventObject, path: EventObject[]): Promise<boolean> {
    const { label: before } = run;
    const planned = run.chart.lists(event.type)
      ? this.#steps.after(run.chart.snapshot, event).label
      : null;

    path.push(event);
    const { obstacle, mismatch } = await run.take(event);
    if (mismatch !== null) return false;
    if (obstacle !== null) {
      if (planned !== null) this.#covered.missed.set(pairOf(before, planned), obstacle);
      return false;
    }

    this.#visit(run, path);
    return true;
  }

  /** Registers the run's position if it is new. @returns undefined if the chart has ended */
  #visit(run: Run, path: readonly EventObject[]): Position | undefined {
    const { chart, label, harness } = run;
    if (chart.done) return undefined;

    const environmentKey = harness.environmentKey?.() ?? "";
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
}
