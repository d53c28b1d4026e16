/** A thread of `npm run simulate`: receives seeds, and answers with their outcomes. */
import { parentPort } from "node:worker_threads";
import { scheduleOf } from "./schedule.ts";
import { simulate } from "./simulate.ts";

parentPort!.on("message", async (seed: number) => parentPort!.postMessage(await simulate(scheduleOf(seed))));
