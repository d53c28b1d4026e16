/** Lists the transitions of the server's charts as places that a run can reach. */
import type { AnyStateNode, AnyTransitionDefinition } from "xstate";
import { ChartCoverage } from "../../../harness/chart-coverage.ts";
import { charts } from "../../../spec/charts.ts";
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
