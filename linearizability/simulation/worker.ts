/** A thread of `npm run simulate`: receives seeds, and answers with their outcomes. null ends it. */
import { parentPort, workerData } from "node:worker_threads";
import { scheduleOf } from "./schedule.ts";
import { simulate } from "./simulate.ts";

// Clients get thousands of errors, and a failure is replayed anyway.
Error.stackTraceLimit = 0;

parentPort!.on("message", async (seed: number | null) => {
  if (seed === null) parentPort!.close();
  else parentPort!.postMessage(await simulate(scheduleOf(seed, workerData as string | undefined)));
});
