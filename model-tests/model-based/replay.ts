/**
 * Replays a path, a sequence of a chart's events, on a real object. The object sits in a test
 * harness (see harnesses/), which causes each event by real inputs such as bytes and timers. The
 * object must behave exactly like the chart, which is executed beside it: it takes the same events
 * to the same states, and has the outputs that the harness expects for the chart's effects and
 * timers.
 *
 * An output is a string whose first word is its lane, as in "socket connect a". The order of
 * outputs is compared within each lane, but not between lanes.
 */
import type { AnyMachineSnapshot, AnyStateMachine, EventObject } from "xstate";
import type { LeavesOf, StateOf } from "../../spec/chart-states.ts";
import { effectsIn, type StepResult } from "../../src/common/charts/chart-step.ts";
import { compileHotTable, type StateConfiguration } from "../../src/common/charts/hot-table.ts";
import { type PairGraph, pairOf, START } from "./pair-graph.ts";

/** A step that the real object has taken. */
export interface ObservedStep {
  readonly event: EventObject;
  /** Dotted path of the state after the step; "" if the object does not reveal it. */
  readonly to: string;
}

/** Why an event cannot be caused now; null if the inputs for it were given. */
export type Obstacle = string | null;

/** A real object in an environment that the test controls. */
export interface Harness {
  /** Provides the inputs that cause the event. A harness waits only if its object uses promises. */
  provoke(event: EventObject, chart: Reference): Obstacle | Promise<Obstacle>;

  /** The chart's steps since the last call. */
  takeSteps(): ObservedStep[];

  /** Outputs of the object since the last call: "lane what", in order within each lane. */
  takeOutputs(): string[];

  /** The outputs that an effect of the chart must cause. */
  expected(effect: ChartEffect, chart: Reference): readonly string[];

  /** The outputs that must precede the event. */
  expectedOf?(event: EventObject, chart: Reference): readonly string[];

  /** The outputs that a hot event must cause: one that is handled without a step of the chart. */
  expectedHot?(handler: string, event: EventObject, chart: Reference): readonly string[];

  /** Prefix of the chart's timers, as in "peer:xstate.after…"; null: timers are not compared. */
  readonly timers: string | null;

  /** Whether the object may raise this event by itself in the same step. */
  mayFollow(event: EventObject): boolean;

  /** Whether the environment determines the event's data, such as which file failed. */
  payloadIsOpen(type: string): boolean;

  /**
   * A short name for the state of the environment, if it decides which events can be caused next.
   */
  environmentKey?(): string;
}

/** A harness that collects steps and outputs in lists. */
export abstract class RecordingHarness implements Harness {
  protected readonly steps: ObservedStep[] = [];
  protected readonly outputs: string[] = [];
  abstract readonly timers: string | null;

  abstract provoke(event: EventObject, chart: Reference): Obstacle | Promise<Obstacle>;
  abstract expected(effect: ChartEffect, chart: Reference): readonly string[];

  takeSteps(): ObservedStep[] {
    return this.steps.splice(0);
  }

  takeOutputs(): string[] {
    return this.outputs.splice(0);
  }

  mayFollow(_event: EventObject): boolean {
    return false;
  }

  payloadIsOpen(_type: string): boolean {
    return false;
  }
}

/** An effect that a chart requests, with its parameters. */
export interface ChartEffect {
  readonly type: string;
  readonly [key: string]: unknown;
}

/** The production chart, executed beside the real object. */
export class Reference<M extends AnyStateMachine = AnyStateMachine> {
  snapshot: AnyMachineSnapshot;
  readonly #steps: PairGraph;
  #configuration: StateConfiguration;
  readonly #armed = new Set<string>();
  /** Effects of the last step. */
  effects: ChartEffect[] = [];
  /** Timers that the last step has set ("id delay") or cleared ("id off"). */
  timers: string[] = [];
  /** The transitions of the last step. */
  label = START;

  constructor(steps: PairGraph) {
    this.#steps = steps;
    this.snapshot = steps.first.snapshot as AnyMachineSnapshot;
    this.#configuration = compileHotTable(steps.machine).of(this.snapshot);
    this.#take(steps.first);
  }

  get state(): LeavesOf<M> {
    return this.#configuration.path as LeavesOf<M>;
  }

  matches(path: StateOf<M>): boolean {
    return this.#configuration.active.has(path);
  }

  get context(): Readonly<Record<string, unknown>> {
    return this.snapshot.context;
  }

  get done(): boolean {
    return this.snapshot.status !== "active";
  }

  /** Whether an active state has a transition for this event type. */
  lists(type: string): boolean {
    return !this.done && this.#configuration.hasTransitionFor(type);
  }

  /** The name of the event's handler if it is hot in the current state. */
  hot(type: string): string | undefined {
    return this.#configuration.handlerNames[type];
  }

  step(event: EventObject): void {
    const next = this.#steps.after(this.snapshot, event);
    this.#steps.coverage.record(next.transitions);
    this.snapshot = next.snapshot;
    this.label = next.label;
    this.#configuration = compileHotTable(this.#steps.machine).of(this.snapshot);

    // A timer that fired is not cleared.
    this.#armed.delete(event.type);
    this.#take(next);
  }

  #take({ actions }: StepResult<AnyStateMachine>): void {
    this.effects = effectsIn(actions);
    this.timers = [];
    for (const { type, params } of actions) {
      if (type === "xstate.raise") {
        const { id, delay } = params as unknown as { id: string; delay: number | undefined };
        if (delay === undefined) continue;
        this.#armed.add(id);
        this.timers.push(`${id} ${delay}`);
      } else if (type === "xstate.cancel") {
        const { sendId } = params as unknown as { sendId: string };
        if (this.#armed.delete(sendId)) this.timers.push(`${sendId} off`);
      }
    }
  }
}

/** What has happened at the start of a path, or for one of its events. */
export interface PathStep {
  /** The event that the harness was asked to cause; null at the start. */
  readonly event: EventObject | null;
  /** The chart's steps: one for the event, and one for each event that came with it. */
  readonly chartSteps: TakenStep[];
  /** What the real object was seen to do. */
  outputs: readonly string[];
  /** Why the path must end here: the environment cannot cause the event now. */
  obstacle: Obstacle;
  /** A difference between the object and the chart. */
  mismatch: string | null;
}

/** A step that both the chart and the real object have taken. */
interface TakenStep {
  readonly event: EventObject;
  /** The keys of its transitions, joined by " + ". */
  readonly label: string;
  /** The state after the step. */
  readonly state: string;
}

/** A real object and the chart beside it, following a path. */
export class Run {
  readonly chart: Reference;
  readonly harness: Harness;
  readonly initialState: string;
  /** The start, and every event so far. */
  readonly steps: PathStep[] = [];
  /** The transitions of the last step. */
  label = START;
  readonly #pairs: Set<string>;

  /**
   * @param steps of the chart to compare with: production's, or a faulty variant of it
   * @param pairs receives the pairs of consecutive transitions
   */
  constructor(steps: PairGraph, harness: Harness, pairs: Set<string>) {
    this.chart = new Reference(steps);
    this.harness = harness;
    this.initialState = this.chart.state;
    this.#pairs = pairs;
  }

  /** Compares the object's first outputs with the effects of the chart's initial state. */
  start(): PathStep {
    const { chart, harness } = this;
    const step = this.#begin(null);
    const expected = chart.effects.flatMap((effect) => harness.expected(effect, chart));

    step.outputs = harness.takeOutputs();
    step.mismatch = this.#difference(step.outputs, expected, chart.timers);
    return step;
  }

  /** Causes the event in the object, and compares what the object does with the chart. */
  async take(event: EventObject): Promise<PathStep> {
    const { chart, harness } = this;
    const step = this.#begin(event);
    if (!chart.lists(event.type)) {
      step.obstacle = `the state ${chart.state} has no transition for ${event.type}`;
      return step;
    }

    // A failed assertion of the object is a finding too, and needs its path like any other.
    try {
      step.obstacle = await harness.provoke(event, chart);
    } catch (error) {
      step.mismatch = `An exception was thrown: ${error instanceof Error ? error.stack : error}`;
      return step;
    }

    const observed = harness.takeSteps();
    step.outputs = harness.takeOutputs();
    if (step.obstacle === null || observed.length > 0) {
      step.mismatch = this.#repeat(event, observed, step);
    }
    return step;
  }

  #begin(event: EventObject | null): PathStep {
    const step = { event, chartSteps: [], outputs: [], obstacle: null, mismatch: null };
    this.steps.push(step);
    return step;
  }

  /** Lets the chart repeat the object's steps. @returns the first difference, or null */
  #repeat(event: EventObject, observed: readonly ObservedStep[], step: PathStep): string | null {
    const { chart, harness } = this;
    const handler = chart.hot(event.type);
    const expected: string[] = [];
    const timers: string[] = [];

    // The object reports no step for a hot event, nor for one that could not be caused. In the
    // latter case the attempt has led to other steps, which are compared all the same.
    let happened = handler !== undefined || step.obstacle !== null;
    if (handler !== undefined && step.obstacle === null) {
      expected.push(...(harness.expectedHot?.(handler, event, chart) ?? []));
      this.#advance(event, step);
    }

    // The effects of each step tell what the outputs must be.
    for (const { event: seen, to } of observed) {
      if (!happened && isSame(event, seen, harness)) {
        happened = true;
      } else if (!harness.mayFollow(seen)) {
        return `The object got the unexpected event ${brief(seen)}.`;
      }
      if (!chart.lists(seen.type)) {
        return `The object took ${brief(seen)}, for which ${chart.state} has no transition.`;
      }

      this.#advance(seen, step);
      if (to !== "" && chart.state !== to) {
        return `The object went to ${to}, but the chart went to ${chart.state}.`;
      }
      timers.push(...chart.timers);
      expected.push(...(harness.expectedOf?.(seen, chart) ?? []));
      for (const effect of chart.effects) expected.push(...harness.expected(effect, chart));
    }

    if (!happened) return `The inputs for ${brief(event)} did not lead to that event.`;
    return this.#difference(step.outputs, expected, timers);
  }

  #advance(event: EventObject, step: PathStep): void {
    const { chart } = this;
    chart.step(event);
    this.#pairs.add(pairOf(this.label, chart.label));
    this.label = chart.label;
    step.chartSteps.push({ event, label: chart.label, state: chart.state });
  }

  /** Describes the first lane in which the outputs differ from the expected ones; null if none. */
  #difference(
    outputs: readonly string[],
    effects: readonly string[],
    timers: readonly string[],
  ): string | null {
    const prefix = this.harness.timers;
    const ofTimers = prefix === null ? [] : timers.map((timer) => `timer ${prefix}:${timer}`);

    const actualByLane = byLane(outputs);
    const expectedByLane = byLane([...effects, ...ofTimers]);
    for (const lane of new Set([...actualByLane.keys(), ...expectedByLane.keys()])) {
      const seen = inWords(lane, actualByLane.get(lane));
      const wanted = inWords(lane, expectedByLane.get(lane));
      if (seen !== wanted) return `Expected ${wanted}, but saw ${seen}.`;
    }
    return null;
  }
}

function inWords(lane: string, outputs: readonly string[] | undefined): string {
  return outputs === undefined ? `no "${lane}" output` : `"${lane} ${outputs.join("; ")}"`;
}

function byLane(outputs: readonly string[]): Map<string, string[]> {
  const lanes = new Map<string, string[]>();
  for (const output of outputs) {
    const space = output.indexOf(" ");
    const lane = output.slice(0, space);
    const known = lanes.get(lane);
    if (known === undefined) {
      lanes.set(lane, [output.slice(space + 1)]);
    } else {
      known.push(output.slice(space + 1));
    }
  }
  return lanes;
}

function isSame(wanted: EventObject, seen: EventObject, harness: Harness): boolean {
  if (wanted.type !== seen.type) return false;
  return (
    harness.payloadIsOpen(wanted.type) ||
    JSON.stringify(sorted(wanted)) === JSON.stringify(sorted(seen))
  );
}

/** A copy with the keys of all objects in order, so that equal values have equal JSON. */
function sorted(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(sorted);
  return Object.fromEntries(
    Object.entries(value)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, inner]) => [key, sorted(inner)]),
  );
}

/** An event as one short line for messages. */
export function brief({ type, ...payload }: EventObject): string {
  // A timer's event is "xstate.after.DELAY.CHART.STATE".
  const short = type.replace(/^xstate\.after\.([^.]+)\..*/, "after $1");
  return Object.keys(payload).length === 0 ? short : `${short} ${JSON.stringify(payload)}`;
}
