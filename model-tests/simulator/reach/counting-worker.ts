/**
 * Like ../worker.ts, but in the copy of the code that counting-build.ts makes. Each outcome also
 * says how often the run has reached each place.
 */
import { parentPort } from "node:worker_threads";
import type { Schedule } from "../schedule.ts";
import { counted } from "./counters.ts";

// The counters must be in place before the server's modules are loaded.
const { simulate } = await import("../simulate.ts");
Error.stackTraceLimit = 0;

parentPort!.on("message", async (schedule: Schedule) => {
  const [outcome, reach] = await counted(() => simulate(schedule));
  parentPort!.postMessage({ ...outcome, reach });
});
