/** A thread of `npm run check:simulator`: receives schedules, and answers with their outcomes. */
import { parentPort } from "node:worker_threads";
import type { Schedule } from "./schedule.ts";
import { simulate } from "./simulate.ts";

// Clients get thousands of errors, and a failure is replayed anyway.
Error.stackTraceLimit = 0;

parentPort!.on("message", async (schedule: Schedule) =>
  parentPort!.postMessage(await simulate(schedule)),
);
