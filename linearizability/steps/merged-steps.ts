/**
 * Merges the recorded steps of all servers in the order of time, one turn of each at a time.
 *
 * The time of a step is its first reading of the monotonic clock, or else the next reading of its
 * turn. Effects leave a process only after its turn, and the end of a turn always reads the clock.
 * So a step comes after all steps that can have caused it.
 */
import { group, least } from "d3-array";
import type { Header, RecordedStep, RecordedTurn } from "../../src/host/recording/format.ts";
import { MONOTONIC_CLOCK } from "../../src/host/recording/sources.ts";
import { openRecording, type RecordedProcess } from "./recordings.ts";

export interface TimedStep {
  readonly process: RecordedProcess;
  readonly header: Header;
  readonly turn: RecordedTurn;
  readonly step: RecordedStep;

  /** The step's number in its process, from 1. */
  readonly number: number;

  /** On the monotonic clock of its process. */
  readonly ownMs: number;
}

export function* mergedSteps(processes: readonly RecordedProcess[]): Generator<TimedStep> {
  const machineMsOf = ({ header, ownMs }: TimedStep) => header.clockZero.machineMs + ownMs;

  // The next step of each server.
  const heads = new Map<Generator<TimedStep>, TimedStep>();
  const advance = (steps: Generator<TimedStep>): void => {
    const { done, value } = steps.next();
    if (done) {
      heads.delete(steps);
    } else {
      heads.set(steps, value);
    }
  };

  for (const own of group(processes, ({ server }) => server).values()) advance(stepsOf(own));
  while (heads.size > 0) {
    const [steps, step] = least(heads, ([, head]) => machineMsOf(head))!;
    yield step;
    advance(steps);
  }
}

/** The steps of one server's processes. */
function* stepsOf(processes: readonly RecordedProcess[]): Generator<TimedStep> {
  for (const process of processes) {
    // A process that is killed while it records a turn has performed none of that turn's effects.
    const recording = openRecording(process.file, () => {});
    if (recording === null) continue;

    const { header, turns } = recording;
    let number = 0;
    for (const turn of turns) {
      const times = timesOf(turn, header);
      for (const [at, step] of turn.steps.entries()) {
        yield { process, header, turn, step, number: ++number, ownMs: times[at]! };
      }
    }
  }
}

function timesOf({ steps, atMs }: RecordedTurn, { clockZero }: Header): number[] {
  const times: number[] = [];

  // A turn that has thrown may end without a reading.
  let nextMs = atMs - clockZero.wallMs;
  for (const { readings } of steps.toReversed()) {
    nextMs = (readings[MONOTONIC_CLOCK]?.[0] as number | undefined) ?? nextMs;
    times.push(nextMs);
  }
  return times.reverse();
}
