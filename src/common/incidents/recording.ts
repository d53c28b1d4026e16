/** Combines the traces of an ensemble into a recording that a page can replay. */
import { ChartHistory, type RecordedStep } from "./chart-history.ts";
import type { Cause, Incarnation } from "./incarnations.ts";
import type { Incident } from "./incidents.ts";
import { type Note, noteSentence } from "./notes.ts";
import { sentenceOf } from "./sentences.ts";

interface RecordedIncident {
  readonly text: string;
  /** Ms since 1970, as all times here. */
  readonly fromMs: number;
  /** null if it lasts until the end of the traces. */
  readonly toMs: number | null;
}

interface RecordedLife {
  readonly server: number;
  readonly beganMs: number;
  /** When the process ended; null if it was still running, or the traces do not tell. */
  readonly endedMs: number | null;
  /** Oldest first. */
  readonly steps: readonly RecordedStep[];
}

export interface Recording {
  readonly incidents: readonly RecordedIncident[];
  readonly lives: readonly RecordedLife[];
}

/** A page with more steps would be slow. The latest are kept. */
const MAX_STEPS = 20_000;

/** These notes are not repeated, because the servers' states already show them. */
const SHOWN_ANYWAY: readonly Note["kind"][] = ["leads", "starts", "stops"];

export function recordingOf(
  lives: readonly Incarnation[],
  incidents: readonly Incident[],
  notes: readonly Note[] = [],
): Recording {
  const times = lives.flatMap(({ steps }) => steps.map(({ atMs }) => atMs)).sort((a, b) => b - a);
  const sinceMs = times[MAX_STEPS - 1] ?? Number.NEGATIVE_INFINITY;
  return {
    incidents: [
      ...incidents.map((incident) => ({
        text: sentenceOf(incident),
        fromMs: incident.fromMs,
        toMs: incident.toMs,
      })),
      ...notes
        .filter(({ kind }) => !SHOWN_ANYWAY.includes(kind))
        .map((note) => ({ text: noteSentence(note), fromMs: note.fromMs, toMs: note.toMs })),
    ].sort((a, b) => a.fromMs - b.fromMs),
    lives: lives.map((life) => ({
      server: life.server,
      beganMs: life.beganMs,
      endedMs: endOf(life, lives, incidents),
      steps: life.steps.filter(({ atMs }) => atMs >= sinceMs),
    })),
  };
}

const ENDS: readonly Cause[] = ["killed", "stopped", "ended", "log ends"];

/**
 * A trace does not contain the time at which its process was killed. It is taken from the incident
 * that this caused, if there is one.
 */
function endOf(
  life: Incarnation,
  lives: readonly Incarnation[],
  incidents: readonly Incident[],
): number | null {
  const next = lives.find(
    ({ server, beganMs }) => server === life.server && beganMs > life.beganMs,
  );
  const untilMs = next?.beganMs ?? Number.POSITIVE_INFINITY;
  const lastMs = life.steps.at(-1)?.atMs ?? life.beganMs;
  const end = incidents.find(
    ({ fromMs, faults }) =>
      fromMs >= life.beganMs &&
      fromMs < untilMs &&
      faults.some(
        ({ server, cause }) =>
          server === life.server && (ENDS.includes(cause) || (cause === "unknown" && next)),
      ),
  );
  if (end !== undefined) return Math.max(end.fromMs, lastMs);
  return life.stopped ? lastMs : (next?.beganMs ?? null);
}

/**
 * The states of all charts at a moment. Servers whose process did not run at that time are missing.
 */
export function historyAt({ lives }: Recording, atMs: number): ChartHistory {
  const film = new ChartHistory();
  for (const { beganMs, endedMs, steps } of lives) {
    if (beganMs > atMs || (endedMs !== null && endedMs <= atMs)) continue;
    for (const step of steps) if (step.atMs <= atMs) film.step(step);
  }
  return film;
}
