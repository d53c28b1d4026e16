/**
 * Gives the handlers of hot events the guard that their chart names for them (`checksGuard`, in
 * spec/chart-actions.ts). The guard is looked up once, and is then a plain function call.
 */
import type { AnyStateMachine } from "xstate";
import type { HotParams } from "../../../spec/chart-actions.ts";
import type { StateOf } from "../../../spec/chart-states.ts";
import { assert } from "../assert.ts";

/**
 * The guard that the hot handlers of this state check. It is given only its params, and neither
 * the chart's context nor an event.
 */
export function checkedGuard<M extends AnyStateMachine, Params>(
  machine: M,
  state: StateOf<M>,
): (params: Params) => boolean {
  const where = `Chart ${machine.id}, state ${state}`;
  const { transitions } = machine.getStateNodeById(`${machine.id}.${state}`);

  const actions = [...transitions.values()].flat().flatMap((transition) => transition.actions);
  const names = new Set(
    actions.flatMap((action) => (action as { params?: HotParams }).params?.checks ?? []),
  );
  assert(names.size === 1, `${where}: its hot transitions check one guard.`);

  const [name = ""] = names;
  const guard: unknown = machine.implementations.guards[name];
  assert(typeof guard === "function", `${where}: the chart defines the guard ${name}.`);

  return (params) => guard(undefined, params);
}
