/**
 * The probe that the bench loads into our servers before anything else (`node --import`). When the
 * bench asks over the IPC channel, it reports stalls of the event loop, the size of live memory, a
 * CPU profile, or what the server waits for. Production code does not know the probe, which is
 * inactive until it is asked to watch.
 */
import type { Profiler } from "node:inspector";
import type { Session } from "node:inspector/promises";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Stalls } from "../results.ts";
import { type Waits, watchWaits } from "./waits.ts";

/** What the bench can ask, and what the probe then sends back. */
export interface ProbeAnswers {
  readonly "watch-stalls": null;
  readonly stalls: Stalls;
  readonly "live-memory": number;
  readonly "start-profile": null;
  readonly profile: Profiler.Profile;
  readonly "watch-waits": null;
  readonly waits: Waits;
}

/** With less, the profiler's own work would disturb a lightly loaded server too much. */
const SAMPLE_MICROS = 500;

const RESOLUTION_MS = 2;
const NS_PER_MS = 1e6;

const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });

function stalls(): Stalls {
  delay.disable();

  // The monitor records the intervals of its timer, so an idle loop shows the resolution.
  const stallMs = (nanoseconds: number) => Math.max(0, nanoseconds / NS_PER_MS - RESOLUTION_MS);
  return { p999Ms: stallMs(delay.percentile(99.9)), longestMs: stallMs(delay.max) };
}

/** Size of live memory after a full garbage collection, including buffers outside of the heap. */
function liveBytes(): number {
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();

  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

let inspector: Session | undefined;
let endWaits: (() => Waits) | undefined;

type Answering = {
  readonly [Request in keyof ProbeAnswers]: () =>
    | ProbeAnswers[Request]
    | Promise<ProbeAnswers[Request]>;
};

const ANSWERS: Answering = {
  "watch-stalls": () => {
    delay.reset();
    delay.enable();
    return null;
  },
  stalls,
  "live-memory": liveBytes,

  "start-profile": async () => {
    inspector = new (await import("node:inspector/promises")).Session();
    inspector.connect();
    await inspector.post("Profiler.enable");
    await inspector.post("Profiler.setSamplingInterval", { interval: SAMPLE_MICROS });
    await inspector.post("Profiler.start");
    return null;
  },
  profile: async () => {
    const { profile } = await inspector!.post("Profiler.stop");
    inspector!.disconnect();
    return profile;
  },

  "watch-waits": () => {
    endWaits = watchWaits();
    return null;
  },
  waits: () => endWaits!(),
};

process.on("message", async (request: keyof ProbeAnswers) => {
  process.send?.({ answer: await ANSWERS[request]() });
});
