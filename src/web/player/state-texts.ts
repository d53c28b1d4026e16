/** Describes states with the texts of the charts. */
import type { AnyStateNode } from "xstate";
import { charts } from "../../../spec/charts.ts";
import type { Step } from "../../common/incidents/chart-history.ts";

const roots = new Map<string, AnyStateNode>(charts.map(({ machine }) => [machine.id, machine.root]));

/** Description of a state in its chart, from the innermost state that has one. */
export function meaningOf(chart: string, state: string): string {
  let node = roots.get(chart);
  let meaning = "";
  for (const key of state.split(".")) {
    node = node?.states[key];
    meaning = node?.description ?? meaning;
  }
  return meaning;
}

/** When the peer chart entered each phase: looking, discovery, synchronization, broadcast. */
export function phasesOf(steps: readonly Step[]): { readonly atMs: number; readonly text: string }[] {
  const phaseOf = (state: string): string => state.split(".").slice(0, 2).join(".");
  return steps
    .filter(({ chart, from, to }) => chart === "peer" && phaseOf(from) !== phaseOf(to))
    .map(({ atMs, to }) => ({ atMs, text: to.split(".").slice(0, 2).at(-1) as string }));
}

/** What a transition was caused by, in the diagrams' words: an event, or `after connectRetry` when a delay has passed. */
export function triggerText(eventType: string): string {
  return eventType.replace(/^xstate\.after\.(\w+)\..*/, "after $1");
}

/** Formats ms as `12.345 s`. */
export function secondsText(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

/** The charts that a page can show. It contains only their diagrams. */
export const SHOWN_CHARTS = ["peer", "election", "recovery"] as const;

/** The overviews of the roles, by their states in the peer chart. */
export const ROLE_FIGURES: Readonly<Record<string, string>> = {
  leading: "leader",
  following: "follower",
  observing: "observer",
};
