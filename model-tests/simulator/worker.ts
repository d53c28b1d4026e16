/**
 * A worker thread of the check `simulator`. campaign.ts sends it schedules; it simulates
 * each one and answers with the outcome.
 */
import { parentPort } from "node:worker_threads";
import type { Schedule } from "./schedule.ts";
import { simulate } from "./simulate.ts";

// Stack traces would only cost time: clients get thousands of errors, and a failing run is replayed
// anyway.
Error.stackTraceLimit = 0;

parentPort!.on("message", async (schedule: Schedule) =>
  parentPort!.postMessage(await simulate(schedule)),
);
