/**
 * Lists the transitions of the server's charts, and counts how often each is taken. A transition is
 * taken in one of three ways, which are intercepted here: by xstate's interpreter, by a call of its
 * hot handler, or in a table of integers (src/common/charts).
 */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import { ChartCoverage } from "../../../harness/chart-coverage.ts";
import { charts } from "../../../spec/charts.ts";
import { ChartRunner } from "../../../src/common/charts/chart-runner.ts";
import { watchTransitions } from "../../../src/common/charts/chart-step.ts";
import { CompiledTable } from "../../../src/common/charts/compiled-table.ts";
import { keyOf, type Place } from "./pieces.ts";

export interface Transition extends Place {
  readonly definition: AnyTransitionDefinition;
}

const OF_THE_CLIENT = ["client-connection", "contender"];
const MACHINES = charts
  .map(({ machine }) => machine)
  .filter(({ id }) => !OF_THE_CLIENT.includes(id));

const statesBelow = (state: AnyStateNode): AnyStateNode[] => [
  state,
  ...Object.values(state.states).flatMap(statesBelow),
];

/** Each is named as in the diagrams: "path EVENT#index". */
export const TRANSITIONS: readonly Transition[] = MACHINES.flatMap((machine) => {
  const names = new ChartCoverage(machine);
  return statesBelow(machine.root)
    .flatMap(({ transitions, always = [] }) => [...transitions.values(), always].flat())
    .map((definition) => {
      const name = names.keyOf(definition)!;
      return { file: `chart ${machine.id}`, key: keyOf(name), name, definition };
    });
});

type Handler = (this: unknown, ...args: unknown[]) => unknown;
type Table = CompiledTable<AnyStateMachine>;

/**
 * From now on, counts the transitions in this thread, by their index in `TRANSITIONS`. To be called
 * before the server's modules are loaded, because these look up some of their handlers at once.
 */
export function countTransitions(counts: Uint32Array): void {
  const indexes = new Map(TRANSITIONS.map(({ definition }, index) => [definition, index]));
  const count = (transition: AnyTransitionDefinition | undefined): void => {
    const index = indexes.get(transition!);
    if (index !== undefined) counts[index]!++;
  };
  const counting = (handler: Handler, transition: AnyTransitionDefinition | undefined): Handler =>
    function (...args) {
      count(transition);
      return handler.apply(this, args);
    };

  watchTransitions((transitions) => transitions.forEach(count));

  // A runner replaces its hot handlers whenever its state changes.
  const { start } = ChartRunner.prototype;
  ChartRunner.prototype.start = function () {
    let hot = this.hot;
    Object.defineProperty(this, "hot", {
      get: () => hot,
      set: (handlers: Record<string, Handler>) => {
        const states: AnyStateNode[] = this.snapshot._nodes;
        hot = Object.fromEntries(
          Object.entries(handlers).map(([event, handler]) => [
            event,
            counting(handler, transitionIn(states, event)),
          ]),
        );
      },
    });
    start.call(this);
  };

  // The owner of a table asks for the effects of each step that it takes.
  const { effects, functions } = CompiledTable.prototype as Table;
  const cells = new Map<Table, (AnyTransitionDefinition | undefined)[][]>();
  const cellsOf = (table: Table) => {
    if (!cells.has(table)) cells.set(table, transitionsOfTable(table));
    return cells.get(table)!;
  };
  Object.assign(CompiledTable.prototype, {
    effects(this: Table, state: number, event: number) {
      count(cellsOf(this)[state]![event]);
      return effects.call(this, state, event);
    },
    functions(this: Table, event: string, handlers: object) {
      const byState = functions.call(this, event as never, handlers) as (Handler | undefined)[];
      return byState.map(
        (handler, state) =>
          handler && counting(handler, cellsOf(this)[state]![this.events[event]!]),
      );
    },
  });
}

/** The transition of the innermost of these states that has one for the event. It has no guard. */
function transitionIn(
  states: readonly AnyStateNode[],
  event: string,
): AnyTransitionDefinition | undefined {
  const innermostFirst = states.toSorted((a, b) => b.path.length - a.path.length);
  return innermostFirst.flatMap(({ transitions }) => transitions.get(event) ?? [])[0];
}

/** The transition of each cell, by state and event. A table does not name its chart. */
function transitionsOfTable(table: Table): (AnyTransitionDefinition | undefined)[][] {
  const pathOf = ({ path }: AnyStateNode) => path.join(".");
  const states = MACHINES.map(({ root }) => statesBelow(root)).find((all) =>
    table.states.every((leaf) => all.some((state) => pathOf(state) === leaf)),
  );

  return table.states.map((leaf) => {
    const active = (states ?? []).filter(
      (state) => state.path.length === 0 || `${leaf}.`.startsWith(`${pathOf(state)}.`),
    );
    return Object.keys(table.events).map((event) => transitionIn(active, event));
  });
}
