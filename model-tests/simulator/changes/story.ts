/**
 * Says what has led to a difference between two runs: the states of the server's charts, the
 * changed code that it has executed, and the last things that have happened to it.
 */
import { describeDeed, type Narration } from "./narration.ts";
import type { Compared, Turn } from "./turns.ts";

const SHOWN_DEEDS = 8;
const SHOWN_PLACES = 3;

/** The chart that says which role a server has. Of the others, only differences are shown. */
const MAIN_CHART = "peer";

interface Point {
  readonly server: number;
  readonly atMs: number;
}

/** Lines for the reader. They are about the working tree, unless they say otherwise. */
export function storyOf(
  point: Point,
  { before, now }: { readonly before: Compared; readonly now: Compared },
  narration: Narration,
): string[] {
  const turns = turnsUpTo(point, now);
  const name = `s${point.server}`;
  return [
    ...section(`The charts of ${name}:`, chartStates(turnsUpTo(point, before), turns)),
    ...section(`The changed code that ${name} has executed last:`, executedCode(turns)),
    ...section(`What ${name} has seen and done before:`, lastDeeds(turns, point, narration)),
  ];
}

const section = (title: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)];

const timed = (atMs: number, text: string): string => `${(atMs / 1000).toFixed(4)} s  ${text}`;

/** The turns of the server's current process. */
function turnsUpTo({ server, atMs }: Point, { turns }: Compared): Turn[] {
  const own = turns.filter((turn) => turn.server === server && turn.atMs <= atMs);
  const start = own.findLastIndex(({ causes }) =>
    causes.some((cause) => cause.type === "input" && cause.input.type === "STARTED"),
  );
  return own.slice(Math.max(0, start));
}

function chartStates(turnsBefore: readonly Turn[], turnsNow: readonly Turn[]): string[] {
  const statesAfter = (turns: readonly Turn[]) =>
    new Map(
      turns
        .flatMap(({ causes }) => causes)
        .flatMap((cause) => (cause.type === "step" ? [[cause.chart, cause.to] as const] : [])),
    );
  const before = statesAfter(turnsBefore);

  return [...statesAfter(turnsNow)].flatMap(([chart, state]) => {
    const earlier = before.get(chart) ?? "not started";
    if (state !== earlier) return [`${chart} is in ${state} (before: ${earlier})`];
    return chart === MAIN_CHART ? [`${chart} is in ${state}`] : [];
  });
}

function executedCode(turns: readonly Turn[]): string[] {
  const lastMs = new Map<string, number>();
  for (const { atMs, causes } of turns) {
    for (const cause of causes) if (cause.type === "changed code") lastMs.set(cause.place, atMs);
  }

  const latestLast = [...lastMs].sort(([, a], [, b]) => a - b);
  return latestLast.slice(-SHOWN_PLACES).map(([place, atMs]) => timed(atMs, place));
}

/** Routine, such as heartbeats, is left out, unless it is what has begun the differing moment. */
function lastDeeds(turns: readonly Turn[], point: Point, narration: Narration): string[] {
  const trigger = turns.find(({ atMs }) => atMs === point.atMs)?.causes[0];

  const deeds = turns.flatMap(({ atMs, causes, actions }) =>
    [...causes, ...(atMs === point.atMs ? [] : actions)].flatMap((happening) =>
      narration
        .get(happening)!
        .filter(({ isRoutine }) => !isRoutine || happening === trigger)
        .map((deed) => ({ atMs, deed })),
    ),
  );
  return deeds.slice(-SHOWN_DEEDS).map(({ atMs, deed }) => timed(atMs, describeDeed(deed)));
}
