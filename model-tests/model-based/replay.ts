/**
 * Replays a path, a sequence of a chart's events, on a real object. The object sits in a rig (see
 * rigs/), a test harness that causes each event by real inputs such as bytes and timers. The object
 * must behave exactly like the chart, which is executed beside it: it takes the same events to the
 * same states, and has the outputs that the rig expects for the chart's effects and timers.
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

/** A real object in an environment that the test controls. */
export interface Rig {
  /** Provides the inputs that cause the event. @returns why it cannot be caused now, or null */
  cause(event: EventObject, chart: Reference): string | null;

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

/** A rig that collects steps and outputs in lists. */
export abstract class RecordingRig implements Rig {
  protected readonly steps: ObservedStep[] = [];
  protected readonly outputs: string[] = [];
  abstract readonly timers: string | null;

  abstract cause(event: EventObject, chart: Reference): string | null;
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

/** The result of an event of a path. */
export interface Outcome {
  /** Why the path must end here: the environment cannot cause the event now. */
  readonly obstacle: string | null;
  /** A difference between the object and the chart. */
  readonly mismatch: string | null;
}

const WENT_WELL: Outcome = { obstacle: null, mismatch: null };

/** A real object and the chart beside it, following a path. */
export class Run {
  readonly chart: Reference;
  readonly rig: Rig;
  /** The transitions of the last step. */
  label = START;
  readonly #pairs: Set<string>;

  /**
   * @param steps of the chart to compare with: production's, or a faulty variant of it
   * @param pairs receives the pairs of consecutive transitions
   */
  constructor(steps: PairGraph, rig: Rig, pairs: Set<string>) {
    this.chart = new Reference(steps);
    this.rig = rig;
    this.#pairs = pairs;
  }

  /** Compares the object's first outputs with the effects of the chart's initial state. */
  start(): Outcome {
    const { chart, rig } = this;
    const difference = compare(
      rig,
      chart.effects.flatMap((effect) => rig.expected(effect, chart)),
      chart.timers,
    );
    return difference === null
      ? WENT_WELL
      : { obstacle: null, mismatch: `at the start, ${difference}` };
  }

  /** Causes the event in the object, and compares what the object does with the chart. */
  take(event: EventObject): Outcome {
    const { chart, rig } = this;
    if (!chart.lists(event.type)) {
      return { obstacle: `${chart.state} does not list ${event.type}`, mismatch: null };
    }

    const handler = chart.hot(event.type);
    const expected: string[] = [];
    const timers: string[] = [];
    const reason = rig.cause(event, chart);
    const steps = rig.takeSteps();
    if (reason !== null && steps.length === 0) {
      rig.takeOutputs();
      return { obstacle: reason, mismatch: null };
    }

    // The object reports no step for a hot event, nor for one that could not be caused. In the
    // latter case the attempt has led to other steps, which are compared all the same.
    let happened = handler !== undefined || reason !== null;
    if (handler !== undefined && reason === null) {
      expected.push(...(rig.expectedHot?.(handler, event, chart) ?? []));
      this.#step(event);
    }

    // The chart repeats each step of the object, which tells what the outputs must be.
    for (const { event: seen, to } of steps) {
      if (!happened && isSame(event, seen, rig)) {
        happened = true;
      } else if (!rig.mayFollow(seen)) {
        return failed(`${brief(seen)} reached the chart`);
      }
      if (!chart.lists(seen.type)) {
        return failed(`the object took ${brief(seen)}, which ${chart.state} does not list`);
      }

      this.#step(seen);
      if (to !== "" && chart.state !== to) {
        return failed(`the object went to ${to}, the chart to ${chart.state}`);
      }
      timers.push(...chart.timers);
      expected.push(...(rig.expectedOf?.(seen, chart) ?? []));
      for (const effect of chart.effects) expected.push(...rig.expected(effect, chart));
    }

    if (!happened) {
      return failed(
        `${brief(event)} did not reach the chart; ${steps.map((step) => brief(step.event))} did`,
      );
    }
    const difference = compare(rig, expected, timers);
    return difference === null ? { obstacle: reason, mismatch: null } : failed(difference);
  }

  #step(event: EventObject): void {
    this.chart.step(event);
    this.#pairs.add(pairOf(this.label, this.chart.label));
    this.label = this.chart.label;
  }
}

const failed = (mismatch: string): Outcome => ({ obstacle: null, mismatch });

/** @returns the first lane in which the object's outputs differ from the expected ones, or null */
function compare(rig: Rig, effects: readonly string[], timers: readonly string[]): string | null {
  const outputs = rig.takeOutputs();
  const expected = [
    ...effects,
    ...(rig.timers === null ? [] : timers.map((timer) => `timer ${rig.timers}:${timer}`)),
  ];

  const actualByLane = byLane(outputs);
  const expectedByLane = byLane(expected);
  for (const lane of new Set([...actualByLane.keys(), ...expectedByLane.keys()])) {
    const seen = (actualByLane.get(lane) ?? []).join("; ");
    const wanted = (expectedByLane.get(lane) ?? []).join("; ");
    if (seen !== wanted) return `${lane}: "${seen}", expected "${wanted}"`;
  }
  return null;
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

function isSame(wanted: EventObject, seen: EventObject, rig: Rig): boolean {
  if (wanted.type !== seen.type) return false;
  return (
    rig.payloadIsOpen(wanted.type) ||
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
  const short = type.replace(/^xstate\.after\./, "after ");
  return Object.keys(payload).length === 0 ? short : `${short} ${JSON.stringify(payload)}`;
}
