/**
 * The chart states that a run reaches, and the turns in which something changes. Steps of a
 * schedule can wait for either.
 */
import type { AnyStateNode } from "xstate";
import { machineOf } from "../../model-tests/conformance/traces/life.ts";
import { before } from "../../model-tests/refinement/intercept.ts";
import { charts } from "../../spec/charts.ts";
import type { Server } from "../../src/server/server.ts";

export class Coverage {
  /** Such as `peer: following.broadcast`. */
  readonly states = new Set<string>();
  /** Called at the end of each turn in which a server's charts or files have changed. */
  turned: (server: number) => void = () => {};

  /** To be called for each new process. */
  watch(id: number, server: Server): void {
    const states = new Map<string, string>();
    let hasChanged = false;
    before(server, "step", ({ type }) => {
      if (type === "TURN_ENDED" && hasChanged) this.turned(id);
      hasChanged = type === "DISK_DONE" || (hasChanged && type !== "TURN_ENDED");
    });
    server.trace.watchers.add((chart, state) => {
      if (states.get(chart) === state) return;
      states.set(chart, state);
      hasChanged = true;
      for (const leaf of state.split(",")) this.states.add(`${machineOf(chart)}: ${leaf}`);
    });
  }
}

/** These charts take their steps outside the server's trace. */
const UNTRACED = [
  "login",
  "session",
  "server-connection",
  "client-connection",
  "forwarded-write",
  "lease-renewal",
  "contender",
];

/** Without the states that a chart only passes through within a step. */
function leavesOf({ states, always, path }: AnyStateNode): string[] {
  if (always?.some(({ guard, target }) => guard === undefined && target !== undefined)) return [];
  return Object.keys(states).length === 0
    ? [path.join(".")]
    : Object.values(states).flatMap(leavesOf);
}

export const STATES: readonly string[] = charts
  .filter(({ machine }) => !UNTRACED.includes(machine.id))
  .flatMap(({ machine }) => leavesOf(machine.root).map((leaf) => `${machine.id}: ${leaf}`));
