/**
 * Runs charts for production's roles inside a model. A `ChartSlot` stands in for `ChartRunner`
 * (src/common/charts/chart-runner.ts) and performs effects in the same order, but it can continue
 * from a stored state, and its transitions are memoised.
 */

import type { AnyStateMachine, ContextFrom, EventFromLogic } from "xstate";
import type { LeavesOf, StateOf, TagOf } from "../../../../spec/chart-states.ts";
import type {
  ChartOwner,
  Charts,
  RunningChart,
} from "../../../../src/common/charts/chart-runners.ts";
import type { HotFunctions } from "../../../../src/common/charts/hot-handlers.ts";
import { Timers } from "../../../../src/common/io/timers.ts";
import type { ChartMachine, ChartState, TimerFired } from "../../../model-checker/chart-machine.ts";

type Handlers = Readonly<Record<string, (...input: unknown[]) => unknown>>;

export interface ChartSlotOptions<TEffect> {
  /** Prefix of its timers' ids. */
  readonly name?: string;
  input?(): unknown;
  handlers?(): object;
  perform(effect: TEffect): void;
  unexpected(state: string, event: string): void;
}

export class ChartSlot<M extends AnyStateMachine, TEffect, Functions = object>
  implements RunningChart<M, Functions>
{
  readonly #machine: ChartMachine<M, TEffect>;
  readonly #options: ChartSlotOptions<TEffect>;
  #id: number;
  readonly #waiting: (EventFromLogic<M> | TimerFired)[] = [];
  #stepping = false;
  #handlers: Handlers | null = null;

  /** `id`: the state from which it continues; -1 before the start. */
  constructor(machine: ChartMachine<M, TEffect>, id: number, options: ChartSlotOptions<TEffect>) {
    this.#machine = machine;
    this.#options = options;
    this.#id = id;
  }

  get id(): number {
    return this.#id;
  }

  /** The part of the chart that belongs to the server's state, as plain data. */
  get stored(): ChartState {
    return this.#machine.state(this.#id);
  }

  get state(): LeavesOf<M> {
    return this.#machine.path(this.#id);
  }

  /** A description for operators, which is not needed here. */
  readonly description = "";

  get context(): ContextFrom<M> {
    return this.stored.context as ContextFrom<M>;
  }

  get done(): boolean {
    return this.#machine.isDone(this.#id);
  }

  /** The functions for "hot" events, which skip the interpreter, that the current state admits. */
  get hot(): HotFunctions<Functions> {
    const { parts } = this.#machine;
    const from = this.#id;
    const functions: Record<string, unknown> = {};
    const admitted = Object.entries(this.#machine.admitted(from));
    if (admitted.length === 0) return functions as HotFunctions<Functions>;

    this.#handlers ??= (this.#options.handlers?.() ?? {}) as Handlers;
    for (const [type, name] of admitted) {
      const perform = this.#handlers[name as string];
      functions[type] = (...input: unknown[]) => {
        // A hot event changes nothing, but is counted in the chart's coverage.
        parts.step(from, parts.events.intern({ type } as EventFromLogic<M>));
        return perform?.(...input);
      };
    }
    return functions as HotFunctions<Functions>;
  }

  matches(path: StateOf<M>): boolean {
    return this.#machine.matches(this.#id, path);
  }

  accepts(type: string): boolean {
    return !this.done && this.#machine.accepts(this.#id, type);
  }

  hasTag(tag: TagOf<M>): boolean {
    return this.#machine.hasTag(this.#id, tag);
  }

  start(): void {
    const { state, outputs } = this.#machine.initial(this.#options.input?.() as never);
    this.#id = state;
    this.#stepping = true;

    for (const output of outputs) {
      if (output.type === "effect") this.#options.perform(output.effect);
    }
    this.#drain();
  }

  fire(timer: string): void {
    this.send({ type: "TIMER_FIRED", id: timer.slice((this.#options.name ?? "").length + 1) });
  }

  /** An event that an effect causes waits until the running step has performed all its effects. */
  send(event: EventFromLogic<M> | TimerFired): void {
    this.#waiting.push(event);
    if (this.#stepping) return;
    this.#stepping = true;
    this.#drain();
  }

  #drain(): void {
    const { parts } = this.#machine;
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) {
      const transition = parts.step(this.#id, parts.events.intern(next));
      const from = this.#id;
      this.#id = parts.next(transition);

      for (const output of parts.outputs(transition)) {
        if (output.type === "effect") {
          this.#options.perform(output.effect);
        } else if (output.type === "unexpected") {
          this.#options.unexpected(output.state, output.event);
        } else {
          this.#options.unexpected(
            this.#machine.path(from),
            `${output.handler} through the interpreter`,
          );
        }
      }
    }

    this.#stepping = false;
  }
}

type AnySlot = ChartSlot<AnyStateMachine, unknown>;

/** The charts of one server during one step, continuing from their stored states. */
export class StoredCharts implements Charts {
  readonly #machines: Readonly<Record<string, ChartMachine<AnyStateMachine, unknown>>>;
  /** By the chart's name. */
  readonly #stored: ReadonlyMap<string, ChartState>;
  readonly #unexpected: (text: string) => void;
  readonly #slots = new Map<string, AnySlot>();

  /**
   * Timers of roles, as opposed to charts. Their duration does not affect any property, so they
   * fire in the same step.
   */
  readonly due: string[] = [];
  readonly timers = new Timers((id, delayMs) => {
    if (delayMs !== null) this.due.push(id);
  });

  /** `machines`: by the id of the chart, which may be a variant. */
  constructor(
    machines: Readonly<Record<string, unknown>>,
    stored: ReadonlyMap<string, ChartState>,
    unexpected: (text: string) => void,
  ) {
    this.#machines = machines as Readonly<Record<string, ChartMachine<AnyStateMachine, unknown>>>;
    this.#stored = stored;
    this.#unexpected = unexpected;
  }

  /** The chart that a role has started under this name. */
  slot(name: string): AnySlot {
    return this.#slots.get(name) as AnySlot;
  }

  run<M extends AnyStateMachine, TEffect, Functions>(
    { id }: M,
    role: ChartOwner<M, TEffect>,
  ): RunningChart<M, Functions> {
    const machine = this.#machines[id] as ChartMachine<AnyStateMachine, unknown>;
    const stored = this.#stored.get(role.name);
    const slot: AnySlot = new ChartSlot(
      machine,
      stored === undefined ? -1 : machine.parts.snapshots.intern(stored),
      {
        name: role.name,
        input: () => role.input(),
        handlers: () => role.handlers(),
        perform: (effect) => role.perform(effect as TEffect),
        unexpected: (state, event) => this.#unexpected(`${id} ${state} does not expect ${event}`),
      },
    );
    this.#slots.set(role.name, slot);
    return slot as unknown as RunningChart<M, Functions>;
  }
}
