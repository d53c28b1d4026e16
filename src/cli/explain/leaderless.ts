/**
 * Finds periods in which a server had no leader and which no incident explains, because the leader's trace or log is
 * missing.
 */
import { type Incident, isChangeOfMaster } from "../../common/incidents/incidents.ts";
import type { Life } from "../../common/incidents/lives.ts";
import type { Note } from "../../common/incidents/notes.ts";

/** Servers notice the same incident within this time, in ms. */
const TOGETHER_MS = 3000;

export function leaderlessOf(lives: readonly Life[], incidents: readonly Incident[]): Note[] {
  const notes: Note[] = [];
  for (const { server, steps } of lives) {
    let lostMs: number | null = null;
    for (const step of steps) {
      const { chart, from, to, event, atMs } = step;
      if (chart !== "peer" || isChangeOfMaster(step)) continue;
      if (from !== "leading.broadcast" && event.type === "LEADER_LOST") lostMs ??= atMs;
      if (!to.endsWith(".broadcast") || lostMs === null) continue;
      const [fromMs, toMs] = [lostMs, atMs];
      lostMs = null;
      const isTold = incidents.some(
        (incident) =>
          incident.fromMs - TOGETHER_MS <= toMs && (incident.toMs ?? Number.POSITIVE_INFINITY) + TOGETHER_MS >= fromMs,
      );
      if (!isTold) notes.push({ kind: "without leader", server, fromMs, toMs, count: 1, value: 0 });
    }
  }
  return notes;
}
