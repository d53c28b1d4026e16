/**
 * Like ../worker.ts, but in the copy of the build that counting-build.ts makes. Each outcome also
 * says how often the run has reached each place.
 */
import { parentPort, workerData } from "node:worker_threads";
import type { Schedule } from "../schedule.ts";
import { countTransitions, TRANSITIONS } from "./transitions.ts";

const { withTransitions, pieceCount } = workerData as {
  withTransitions: boolean;
  pieceCount: number;
};

// The modules that were loaded so far may have created the array already.
const shared = globalThis as { pieceCounts?: Uint32Array };
shared.pieceCounts ??= new Uint32Array(pieceCount);
const pieces = shared.pieceCounts;

const transitions = new Uint32Array(withTransitions ? TRANSITIONS.length : 0);
if (withTransitions) countTransitions(transitions);

const { simulate } = await import("../simulate.ts");
Error.stackTraceLimit = 0;

// What is executed while the modules are loaded counts once in every run.
const atLoad = pieces.map((count) => Math.min(count, 1));

parentPort!.on("message", async (schedule: Schedule) => {
  pieces.set(atLoad);
  transitions.fill(0);

  const startMs = performance.now();
  const outcome = await simulate(schedule);
  const reach = {
    counts: Uint32Array.from([...pieces, ...transitions]),
    costMs: performance.now() - startMs,
  };
  parentPort!.postMessage({ ...outcome, reach });
});
