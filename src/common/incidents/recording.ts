/**
 * Combines the traces or logs of an ensemble into a recording, which `zoetrope explain --page`
 * embeds as JSON in a web page. The page lists the incidents, and replays the steps of the servers'
 * statecharts ("charts").
 */
import { ChartHistory, type RecordedStep } from "./chart-history.ts";
import type { Cause, Incarnation } from "./incarnations.ts";
import type { Incident } from "./incidents.ts";
import { type Note, noteSentence } from "./notes.ts";
import { sentenceOf } from "./sentences.ts";

/** An incident or a note, as the page lists it. */
interface RecordedIncident {
  readonly text: string;
  /** In ms since 1970, like all times in a recording. */
  readonly fromMs: number;
  /** null if it lasts until the end of the traces. */
  readonly toMs: number | null;
}

/** One run of a server's process, from its start to its end. */
interface RecordedIncarnation {
  readonly server: number;
  readonly beganMs: number;
  /** When the process ended; null if it was still running, or the traces do not tell. */
  readonly endedMs: number | null;
  /** Oldest first. */
  readonly steps: readonly RecordedStep[];
}

export interface Recording {
  readonly incidents: readonly RecordedIncident[];
  /** The incarnations of all servers. */
  readonly lives: readonly RecordedIncarnation[];
}

/** A page with more steps would be slow. The latest are kept. */
const MAX_STEPS = 20_000;

/** Less than the time between two steps. */
const JUST_BEFORE_MS = 0.01;

/** These notes are not listed, because the servers' states already show them. */
const UNLISTED_NOTES: readonly Note["kind"][] = ["leads", "starts", "stops"];

/** The causes that mean that a process has ended. */
const PROCESS_ENDS: readonly Cause[] = ["killed", "stopped", "ended", "log ends"];

export function recordingOf(
  incarnations: readonly Incarnation[],
  incidents: readonly Incident[],
  notes: readonly Note[] = [],
): Recording {
  const listed: RecordedIncident[] = [
    ...incidents.map((incident) => ({
      text: sentenceOf(incident),
      fromMs: incident.fromMs,
      toMs: incident.toMs,
    })),
    ...notes
      .filter(({ kind }) => !UNLISTED_NOTES.includes(kind))
      .map((note) => ({ text: noteSentence(note), fromMs: note.fromMs, toMs: note.toMs })),
  ];

  const timesLatestFirst = incarnations
    .flatMap(({ steps }) => steps.map(({ atMs }) => atMs))
    .sort((a, b) => b - a);
  const oldestKeptMs = timesLatestFirst[MAX_STEPS - 1] ?? Number.NEGATIVE_INFINITY;

  return {
    incidents: listed.sort((a, b) => a.fromMs - b.fromMs),
    lives: incarnations.map((incarnation) => ({
      server: incarnation.server,
      beganMs: incarnation.beganMs,
      endedMs: endOf(incarnation, incarnations, incidents),
      steps: incarnation.steps.filter(({ atMs }) => atMs >= oldestKeptMs),
    })),
  };
}

/**
 * When a process ended; null if that is unknown. A trace does not contain the time at which its
 * process was killed, so that time is taken from the incident that the end caused, if there is one.
 */
function endOf(
  incarnation: Incarnation,
  all: readonly Incarnation[],
  incidents: readonly Incident[],
): number | null {
  const { server, beganMs, steps, stopped } = incarnation;
  const next = all.find((other) => other.server === server && other.beganMs > beganMs);
  const untilMs = next?.beganMs ?? Number.POSITIVE_INFINITY;
  const lastStepMs = steps.at(-1)?.atMs ?? beganMs;

  // If the server was started again, a loss for an unknown reason counts as its end too.
  const meansEnd = (cause: Cause): boolean =>
    PROCESS_ENDS.includes(cause) || (cause === "unknown" && next !== undefined);
  const end = incidents.find(
    ({ fromMs, faults }) =>
      fromMs >= beganMs &&
      fromMs < untilMs &&
      faults.some((fault) => fault.server === server && meansEnd(fault.cause)),
  );
  if (end !== undefined) return Math.max(end.fromMs, lastStepMs);

  return stopped ? lastStepMs : (next?.beganMs ?? null);
}

/** A moment of a recording, and the server to look at. */
interface LinkedMoment {
  readonly atMs: number;
  readonly server: number | null;
}

/**
 * Reads the end of an address such as `page.html#at=1767225600000&server=3`; null if it names no
 * time. If that server had ended by then, the result is the last moment at which it ran.
 */
export function linkedMoment({ lives }: Recording, hash: string): LinkedMoment | null {
  const parameters = new URLSearchParams(hash.slice(1));
  const atMs = Number.parseFloat(parameters.get("at") ?? "");
  if (!Number.isFinite(atMs)) return null;

  const life = lives.findLast(
    ({ server, beganMs }) => `${server}` === parameters.get("server") && beganMs <= atMs,
  );
  if (life === undefined) return { atMs, server: null };

  const hasEnded = life.endedMs !== null && life.endedMs <= atMs;
  return { atMs: hasEnded ? life.endedMs - JUST_BEFORE_MS : atMs, server: life.server };
}

/**
 * The states of all charts at a moment. Servers whose process did not run at that time are missing.
 */
export function historyAt({ lives }: Recording, atMs: number): ChartHistory {
  const history = new ChartHistory();
  for (const { beganMs, endedMs, steps } of lives) {
    const isRunning = beganMs <= atMs && (endedMs === null || endedMs > atMs);
    if (!isRunning) continue;

    for (const step of steps) if (step.atMs <= atMs) history.step(step);
  }
  return history;
}
