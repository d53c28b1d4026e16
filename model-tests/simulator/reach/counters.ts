/**
 * The counters of a worker thread that runs in the copy of the code that counting-build.ts makes.
 * This module must be loaded before those of the server.
 */
import { workerData } from "node:worker_threads";
import { keyOf, type Taken, watchTaken } from "../../../linearizability/steps/transitions.ts";
import type { Reach } from "../campaign.ts";
import { TRANSITIONS } from "./transitions.ts";

const { withTransitions, pieceCount } = workerData as {
  withTransitions: boolean;
  pieceCount: number;
};

// The modules that were loaded so far may have created the array already.
const shared = globalThis as { pieceCounts?: Uint32Array };
shared.pieceCounts ??= new Uint32Array(pieceCount);
const pieces = shared.pieceCounts;

const transitions = new Uint32Array(withTransitions ? TRANSITIONS.length : 0);
const indexOf = (taken: Taken): number =>
  TRANSITIONS.findIndex(
    ({ file, name }) => file === `chart ${taken.chart}` && name === keyOf(taken),
  );

if (withTransitions) {
  const indexes = new Map<string, number>();
  watchTaken((taken) => {
    const index = indexes.getOrInsertComputed(Object.values(taken).join(" "), () => indexOf(taken));
    if (index >= 0) transitions[index]!++;
  });
}

/** What was executed while the modules were loaded. It counts once in every run. */
let atLoad: Uint32Array | undefined;

/** Makes one run, and returns its result together with what it has executed. */
export async function counted<T>(run: () => Promise<T>): Promise<[T, Reach]> {
  atLoad ??= pieces.map((count) => Math.min(count, 1));
  pieces.set(atLoad);
  transitions.fill(0);

  const startMs = performance.now();
  const result = await run();
  const costMs = performance.now() - startMs;
  return [result, { counts: Uint32Array.from([...pieces, ...transitions]), costMs }];
}

/** How often the current run has reached the place with this index so far. */
export const countOf = (index: number): number =>
  index < pieces.length ? pieces[index]! : transitions[index - pieces.length]!;
