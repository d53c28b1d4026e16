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
        hot = mapValues(handlers, (handler, event) =>
          counting(handler, transitionIn(states, event)),
        );
      },
    });
    start.call(this);
  };

  // The owner of a table asks for the effects of each step that it takes.
  const { effects, hot } = CompiledTable.prototype as Table;
  Object.assign(CompiledTable.prototype, {
    effects(this: Table, state: number, column: number) {
      count(this.transition(state, column));
      return effects.call(this, state, column);
    },
    hot(this: Table, handlers: object) {
      return (hot.call(this, handlers) as Record<string, Handler>[]).map((byEvent, state) =>
        mapValues(byEvent, (handler, event) =>
          counting(handler, this.transition(state, this.events[event]!)),
        ),
      );
    },
  });
}

function mapValues(
  handlers: Record<string, Handler>,
  wrap: (handler: Handler, event: string) => Handler,
): Record<string, Handler> {
  return Object.fromEntries(
    Object.entries(handlers).map(([event, handler]) => [event, wrap(handler, event)]),
  );
}

/** The transition of the innermost of these states that has one for the event. It has no guard. */
function transitionIn(
  states: readonly AnyStateNode[],
  event: string,
): AnyTransitionDefinition | undefined {
  const innermostFirst = states.toSorted((a, b) => b.path.length - a.path.length);
  return innermostFirst.flatMap(({ transitions }) => transitions.get(event) ?? [])[0];
}
