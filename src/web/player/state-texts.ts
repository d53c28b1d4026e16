/** Texts about the states of a server and about times, which the lab and the live page share. */
import type { RecordedStep } from "../../common/incidents/chart-history.ts";
import { type ChartData, lineage } from "../viewer/chart-data.ts";

/** The description of a state of the peer chart, which has a server's roles and Zab's phases. */
export function meaningOf({ charts }: ChartData, state: string): string {
  const peer = charts.find(({ id }) => id === "peer");
  if (peer === undefined) return "";
  return lineage(peer, state)[0]?.description ?? "";
}

/** When the peer chart entered each phase: looking, discovery, synchronization, broadcast. */
export function phasesOf(
  steps: readonly RecordedStep[],
): { readonly atMs: number; readonly text: string }[] {
  // A state's path begins with the role and the phase, as in "following.discovery.…".
  const phaseOf = (state: string): string => state.split(".").slice(0, 2).join(".");

  return steps
    .filter(({ chart, from, to }) => chart === "peer" && phaseOf(from) !== phaseOf(to))
    .map(({ atMs, to }) => ({ atMs, text: to.split(".").slice(0, 2).at(-1) as string }));
}

/** Formats ms as `12.345 s`. */
export function secondsText(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

/** The charts that the lab and the live page can show. They contain no other diagrams. */
export const SHOWN_CHARTS = ["peer", "election", "recovery"] as const;

/** Formats ms since 1970 as the time of day, with ms. */
export function timeText(atMs: number): string {
  return TIME_OF_DAY.format(atMs);
}

const TIME_OF_DAY = new Intl.DateTimeFormat([], {
  hour: "2-digit",
  minute: "2-digit",
  second: "2-digit",
  fractionalSecondDigits: 3,
  hourCycle: "h23",
});
