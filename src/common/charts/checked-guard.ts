/**
 * Gives the handlers of hot events the guard that their chart names for them (`checksGuard`, in
 * spec/chart-actions.ts). The guard is looked up once, and is then a plain function call.
 */
import type { AnyStateMachine, EventFromLogic } from "xstate";
import type { HotParams } from "../../../spec/chart-actions.ts";
import type { StateOf } from "../../../spec/chart-states.ts";
import { assert } from "../assert.ts";

/**
 * The guard that the hot handlers of this state check, or with `event`, the handler of that event.
 * It is given only its params, and neither the chart's context nor an event.
 * @param state null for the root of the chart
 */
export function checkedGuard<M extends AnyStateMachine, Params>(
  machine: M,
  state: StateOf<M> | null,
  event?: EventFromLogic<M>["type"],
): (params: Params) => boolean {
  const where = `Chart ${machine.id}, state ${state ?? "(root)"}`;
  const node = state === null ? machine.root : machine.getStateNodeById(`${machine.id}.${state}`);
  const transitions = [...node.transitions.values()]
    .flat()
    .filter(({ eventType }) => eventType === (event ?? eventType));

  const actions = transitions.flatMap((transition) => transition.actions);
  const names = new Set(
    actions.flatMap((action) => (action as { params?: HotParams }).params?.checks ?? []),
  );
  assert(names.size === 1, `${where}: its hot transitions check one guard.`);

  const [name = ""] = names;
  const guard: unknown = machine.implementations.guards[name];
  assert(typeof guard === "function", `${where}: the chart defines the guard ${name}.`);

  return (params) => guard(undefined, params);
}
