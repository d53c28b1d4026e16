/**
 * Compiles a simple xstate statechart (a "chart") into a transition table of integers. This is for
 * charts with very many instances, such as one per session: an instance is then one small integer,
 * and a step is an array read.
 *
 * The active leaf must be the chart's whole state. So the chart has no context, parallel states or
 * history, at most one timer at a time, and only effects (named actions) whose params are plain
 * data. Its guards have names, and look only at the event. `compileTable` reports a violated rule.
 * Other charts run in a `ChartRunner`.
 */
import type {
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyStateNode,
  AnyTransitionDefinition,
  EventFromLogic,
  SnapshotFrom,
} from "xstate";
import type { StateOf } from "../../../spec/chart-states.ts";
import { assert } from "../assert.ts";
import type { EffectOf } from "./chart-runner.ts";
import { effectsIn, initialStep, step } from "./chart-step.ts";
import { functionsIn, type HotFunctions } from "./hot-handlers.ts";
import { actionType, compileHotTable, pathOf, type StateConfiguration } from "./hot-table.ts";

/**
 * Returned by `next` for an event that the state does not handle, or that came after the final
 * state.
 */
export const UNEXPECTED = -1;

export type EventTypeOf<M extends AnyStateMachine> = EventFromLogic<M>["type"] & string;

/** An `after` transition of a state. */
type Timer = AnyStateNode["after"][number];

type Guard = (args: { readonly event: unknown }) => boolean;

/**
 * The table has a row for each leaf state. Each event type has a column, or several if guards
 * choose among its transitions: `events` has the first, and `columnOf` the chosen one.
 */
export class CompiledTable<M extends AnyStateMachine, TEffect = EffectOf<M>> {
  /** The id of the chart. */
  readonly chart: string;

  /** Dotted path of each state, by its index. */
  readonly states: readonly StateOf<M>[];

  /** Column of each event type. */
  readonly events: Readonly<Record<EventTypeOf<M>, number>>;

  /** Index of the initial state. */
  readonly initial: number;

  /** The effects of entering the initial state. */
  readonly initialEffects: readonly TEffect[];

  /**
   * The timer that runs in each state. A step restarts it only if the next state has another one.
   */
  readonly timers: readonly (Timer | undefined)[];

  readonly #delays: AnyStateMachine["implementations"]["delays"];
  readonly #columns: number;
  /**
   * The next state, effects, transition and guard of each cell, at the index `state * #columns +
   * event`.
   */
  readonly #next: Int16Array;
  readonly #effects: (readonly TEffect[])[];
  readonly #transitions: (AnyTransitionDefinition | undefined)[];
  readonly #guards: (Guard | undefined)[];
  readonly #configurations: readonly StateConfiguration[];
  readonly #final: readonly boolean[];

  constructor(chart: M, { runsTimers }: { readonly runsTimers: boolean }) {
    checkCompilable(chart);
    this.chart = chart.id;

    // The table is filled by sending events without any data, from which neither a delay nor a
    // guard could be computed. So the interpreter gets delays of 0, and guards of which only the
    // one named `holding` is true. `delayMs` and `columnOf` use the real ones.
    const { delays, guards } = chart.implementations;
    let holding: string | undefined;
    this.#delays = delays;
    const machine = chart.provide({
      delays: Object.fromEntries(Object.keys(delays).map((name) => [name, 0])),
      guards: Object.fromEntries(Object.keys(guards).map((name) => [name, () => name === holding])),
    }) as M;

    const table = compileHotTable(machine);
    const types = eventTypes(machine.root);
    const start = initialStep(machine);
    const snapshots = table.configurations.map(({ path }) => snapshotIn(machine, path));

    this.states = table.configurations.map(({ path }) => path as StateOf<M>);
    const choices = types.map((type) => this.states.map((path) => choicesIn(chart, path, type)));
    const columns: Record<string, number> = {};
    this.#columns = 0;
    for (const [index, type] of types.entries()) {
      columns[type] = this.#columns;
      this.#columns += Math.max(...choices[index]!.map(({ length }) => length));
    }
    this.events = columns as Record<EventTypeOf<M>, number>;
    this.initial = table.configurations.indexOf(table.of(start.snapshot));
    this.initialEffects = effectsIn<TEffect>(start.actions);

    const maxTimers = runsTimers ? 1 : 0;
    this.timers = snapshots.map(({ _nodes }) => {
      const timers = _nodes.flatMap(({ after }) => after);
      assert(
        timers.length <= maxTimers,
        `No state of the statechart ${chart.id} runs more than ${maxTimers} timers at once.`,
      );
      return timers[0];
    });

    this.#configurations = table.configurations;
    this.#final = snapshots.map((snapshot) => snapshot.status === "done");
    this.#next = new Int16Array(this.states.length * this.#columns).fill(UNEXPECTED);
    this.#effects = new Array(this.#next.length).fill([]);
    this.#transitions = new Array(this.#next.length).fill(undefined);
    this.#guards = new Array(this.#next.length).fill(undefined);

    // Send each event to each state, and record what the interpreter does.
    for (const [from, snapshot] of snapshots.entries()) {
      for (const [index, type] of types.entries()) {
        if (this.#final[from]) continue;

        for (const [choice, transition] of choices[index]![from]!.entries()) {
          const cell = from * this.#columns + columns[type]! + choice;
          const guard = transition.guard as string | undefined;
          this.#transitions[cell] = transition;
          this.#guards[cell] = chart.implementations.guards[guard ?? ""] as Guard | undefined;

          // A hot event is one that the chart passes to a handler. It never changes the state.
          this.#next[cell] = from;
          if (this.#configurations[from]?.handlerNames[type] !== undefined) continue;

          holding = guard;
          const reached = step(machine, snapshot as SnapshotFrom<M>, { type } as EventFromLogic<M>);
          this.#next[cell] = table.configurations.indexOf(table.of(reached.snapshot));
          this.#effects[cell] = effectsIn<TEffect>(reached.actions);
        }
      }
    }
  }

  /** The column of the first transition for this event whose guard holds. */
  columnOf(state: number, event: EventFromLogic<M>): number {
    let column = this.events[event.type as EventTypeOf<M>];
    while (this.#guards[state * this.#columns + column]?.({ event }) === false) column++;
    return column;
  }

  /** The chart's transition in a cell; undefined if the state does not handle the event. */
  transition(state: number, column: number): AnyTransitionDefinition | undefined {
    return this.#transitions[state * this.#columns + column];
  }

  /** Index of the state with this dotted path. */
  state(path: StateOf<M>): number {
    const state = this.states.indexOf(path);
    assert(state >= 0, `The statechart has an innermost state named ${path}.`);
    return state;
  }

  /** The state after the event, or UNEXPECTED. */
  next(state: number, event: number): number {
    return this.#next[state * this.#columns + event] as number;
  }

  /** The effects of a step, in order. The arrays are shared: do not change them. */
  effects(state: number, event: number): readonly TEffect[] {
    return this.#effects[state * this.#columns + event] as readonly TEffect[];
  }

  /** The delay of a timer, which may depend on the event that starts it. */
  delayMs({ delay }: Timer, event: EventFromLogic<M>): number {
    const declared = this.#delays[delay as string] ?? delay;
    if (typeof declared === "function") return declared({ event } as never, undefined);

    return declared as number;
  }

  /** Names of the hot handlers in a state, by event type, as in ChartRunner. */
  handlerNames(state: number): Readonly<Record<string, string | undefined>> {
    return (this.#configurations[state] as StateConfiguration).handlerNames;
  }

  /** The handlers of all hot events, for each state. */
  hot<Functions>(handlers: object): readonly HotFunctions<Functions>[] {
    return this.#configurations.map((configuration) => ({
      ...functionsIn<Functions>(configuration, handlers as Record<string, unknown>),
    }));
  }

  /**
   * The handler of a hot event for each state; undefined if the state does not handle the event.
   */
  functions<Functions, Event extends keyof Functions & string>(
    event: Event,
    handlers: object,
  ): readonly (Functions[Event] | undefined)[] {
    return this.hot<Functions>(handlers).map((functions) => functions[event]);
  }

  isFinal(state: number): boolean {
    return this.#final[state] as boolean;
  }
}

/**
 * Compiles a chart, or fails an assertion that names the rule which the chart violates. The chart
 * may have timers only with `runsTimers`, by which the caller promises to run the table's `timers`.
 */
export function compileTable<M extends AnyStateMachine>(
  machine: M,
  { runsTimers = false } = {},
): CompiledTable<M> {
  return new CompiledTable(machine, { runsTimers });
}

/** The snapshot of a chart in the given leaf state. */
function snapshotIn(machine: AnyStateMachine, path: string): AnyMachineSnapshot {
  const keys = path.split(".");
  const leaf = keys.pop() as string;
  // "a.b.c" becomes xstate's state value { a: { b: "c" } }.
  const value = keys.reduceRight<AnyMachineSnapshot["value"]>(
    (inner, key) => ({ [key]: inner }),
    leaf,
  );

  return machine.resolveState({ value, context: {} });
}

/** The transitions among which the innermost state that handles this event chooses. */
function choicesIn(chart: AnyStateMachine, path: string, type: string): AnyTransitionDefinition[] {
  let node: AnyStateNode | undefined = chart.getStateNodeById(`${chart.id}.${path}`);
  while (node !== undefined && !node.transitions.has(type)) node = node.parent;
  return node?.transitions.get(type) ?? [];
}

/** The events that the chart has transitions for. Of xstate's own, only those of timers count. */
function eventTypes(root: AnyStateNode): string[] {
  const types = new Set<string>();
  visit(root, (node) => {
    for (const type of node.transitions.keys()) types.add(type);
  });

  return [...types].filter(
    (type) => !type.startsWith("xstate.") || type.startsWith("xstate.after."),
  );
}

function checkCompilable(machine: AnyStateMachine): void {
  const { context } = machine.config as { context?: object };
  const hasNoContext =
    context === undefined || (typeof context === "object" && Object.keys(context).length === 0);
  assert(
    hasNoContext,
    `The statechart ${machine.id} has no context, so that it can be compiled to a table.`,
  );

  visit(machine.root, (node) => {
    const where = `Chart ${machine.id}, state ${pathOf(node) || "(root)"}`;
    assert(
      node.type !== "parallel" && node.type !== "history",
      `${where}: a chart that is compiled to a table has no ${node.type} states.`,
    );

    const transitions = [...node.transitions.values(), node.always ?? []].flat();
    for (const transition of transitions) {
      assert(
        !transition.eventType.includes("*"),
        `${where}: a chart that is compiled to a table has no wildcard events.`,
      );

      // So the guards of a cell always choose a transition, and no outer state's.
      const isLast =
        (node.transitions.get(transition.eventType)?.at(-1) ?? transition) === transition;
      assert(
        isLast ? transition.guard === undefined : typeof transition.guard === "string",
        `${where}, event ${transition.eventType}: in a chart that is compiled to a table, the ` +
          "last transition of an event has no guard, and each other one has a named guard.",
      );
    }

    const transitionActions = transitions.flatMap((transition) => transition.actions);
    for (const action of [...node.entry, ...node.exit, ...transitionActions]) {
      const { params, id, sendId } = action as { params?: unknown; id?: string; sendId?: string };

      // xstate adds actions of its own that start and cancel the timers of a state.
      const belongsToTimer = node.after.some(({ eventType }) => eventType === (id ?? sendId));
      if (belongsToTimer) continue;

      assert(
        typeof params !== "function",
        `${where}: in a chart that is compiled to a table, effects are plain data.`,
      );
      assert(
        typeof action !== "function",
        `${where}: a chart that is compiled to a table has no action ${actionType(action)}.`,
      );
    }
  });
}

/** Calls the visitor for a state and all states below it. */
function visit(node: AnyStateNode, visitor: (node: AnyStateNode) => void): void {
  visitor(node);
  for (const child of Object.values(node.states)) visit(child, visitor);
}
