/** Runs recorded processes again, and compares what they do with what they did. */

import { openRecording, type RecordedProcess } from "../../linearizability/steps/recordings.ts";
import { ReplayedServer } from "../../linearizability/steps/replayed-server.ts";
import { differencesBetween } from "../../model-tests/simulator/changes/differences.ts";
import {
  type Action,
  actionsOf,
  areSame,
  type Cause,
  type Turn,
} from "../../model-tests/simulator/changes/turns.ts";
import { stackOf } from "../../src/common/errors.ts";
import type { Effect, Effects } from "../../src/common/io/inputs-and-effects.ts";
import type { RecordedInput, RecordedTurn } from "../../src/host/recording/format.ts";

export interface ReplayOptions {
  /** Whether the code is not the recorded one. Its logs and its monitoring may then differ. */
  readonly isChanged: boolean;
  readonly cutOff: (sentence: string) => void;

  /** Sees each turn before it runs, and may return a function that runs its steps. */
  readonly watch?: (turn: RecordedTurn, firstStep: number) => RunStep | null;

  /** Receives the lines of the server's trace. */
  readonly traced?: (line: string) => void;

  /** No later turn is replayed. In ms since 1970. */
  readonly untilMs?: number;

  /** The number of the step before which a debugger stops, and after whose turn the replay ends. */
  readonly pausesAt?: number;
}

/** Must call `run`. `at` is the index of the step in its turn. */
export type RunStep = (at: number, run: () => void) => void;

/** The first turn of a process whose effects are not the recorded ones. */
export interface Divergence {
  readonly process: RecordedProcess;
  readonly recorded: RecordedTurn;
  readonly now: Pick<RecordedTurn, "effects" | "error">;

  /** The number of the turn's first step. */
  readonly firstStep: number;
}

/** Replays a process up to its end, or its divergence. `steps` have had the recorded effects. */
export function replay(
  process: RecordedProcess,
  { isChanged, cutOff, watch, traced, untilMs = Infinity, pausesAt = Infinity }: ReplayOptions,
): { steps: number; divergence: Divergence | null } {
  const recording = openRecording(process.file, cutOff);
  if (recording === null) return { steps: 0, divergence: null };

  const server = new ReplayedServer(recording.header, traced);
  const comparable = isChanged ? behaviourFilter() : (_: RecordedTurn, all: Action[]) => all;
  let steps = 0;

  for (const recorded of recording.turns) {
    if (recorded.atMs > untilMs) break;

    const firstStep = steps + 1;
    const around = watch?.(recorded, firstStep) ?? ((_, run) => run());
    const now = attempt((effects) => {
      for (const [at, step] of recorded.steps.entries()) {
        around(at, () => server.step(step, effects, { pauses: firstStep + at === pausesAt }));
      }
    });

    const actions = ({ effects }: Divergence["now"]) => comparable(recorded, actionsOf(effects));
    const endsAlike = (now.error === undefined) === (recorded.error === undefined);
    if (!endsAlike || !areSame(actions(recorded), actions(now))) {
      return { steps, divergence: { process, recorded, now, firstStep } };
    }

    steps += recorded.steps.length;
    if (steps >= pausesAt) break;

    // As in the host, the memory of what was sent is used again.
    for (const effect of now.effects) if (effect.type === "socket.write") effect.slab?.release();
  }
  return { steps, divergence: null };
}

function attempt(run: (effects: Effects) => void): Divergence["now"] {
  const effects: Effect[] = [];
  try {
    run(effects);
    return { effects };
  } catch (error) {
    return { effects: [], error: stackOf(error) };
  }
}

/** Leaves out log messages, and the responses to four-letter words, which show counters. */
function behaviourFilter() {
  const unread = new Set<unknown>();
  const monitors = new Set<unknown>();

  return ({ steps }: RecordedTurn, actions: Action[]): Action[] => {
    for (const { input } of steps) {
      if (input.type === "SOCKET_ACCEPTED" && /client/i.test(input.port)) unread.add(input.socket);
      if (input.type !== "SOCKET_DATA" || !unread.delete(input.socket)) continue;
      if (/^[a-z]{4}/.test(input.chunk.toString("latin1", 0, 4))) monitors.add(input.socket);
    }
    return actions.filter((it) => it.type !== "logger.write" && !monitors.has(it.fields["socket"]));
  };
}

/** An input in the form of `simulate --changed`; null for those that it does not tell of. */
export function causeOf(input: RecordedInput): Cause | null {
  if (input.type === "TURN_ENDED" || input.type === "ACTION" || input.type === "FILES_LISTED") {
    return null;
  }
  return { type: "input", input, peer: "socket" in input ? `socket ${input.socket}` : undefined };
}

/** What differs, in the words of `simulate --changed`. `originMs` is the start of the run. */
export function describeDivergence(divergence: Divergence, originMs: number): string[] {
  const { process, recorded, now } = divergence;
  if (now.error !== undefined) return ["The server now stops on an internal error:", now.error];
  if (recorded.error !== undefined) return ["It no longer stops on this error:", recorded.error];

  // A stream can be decoded only from its beginning.
  const turns: Turn[] = [];
  for (const { atMs, steps, effects } of openRecording(process.file, () => {})!.turns) {
    const causes = steps.flatMap(({ input }) => causeOf(input) ?? []);
    const actions = actionsOf(effects);
    turns.push({ atMs: atMs - originMs, server: process.server, causes, actions });
    if (atMs >= recorded.atMs) break;
  }

  const outcome = { failures: [] };
  const changed = turns.with(-1, { ...turns.at(-1)!, actions: actionsOf(now.effects) });
  const { differences } = differencesBetween({ outcome, turns }, { outcome, turns: changed });

  const lines = differences.flatMap(({ kind, lines: details }) => [
    `DIFFERENCE: ${kind}`,
    ...details.map((line) => `  ${line}`),
  ]);
  return [...lines, ...(differences[0]?.story ?? [])];
}
