/**
 * The probe that the bench loads into our servers before anything else (`node --import`). When the
 * bench asks over the IPC channel, it reports stalls of the event loop or the size of live memory.
 * Production code does not know the probe, which is inactive until it is asked to watch.
 */
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Stalls } from "../results.ts";

export type ProbeRequest = "watch" | "stalls" | "live-memory";
export type ProbeAnswer = Stalls | { readonly liveBytes: number };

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

process.on("message", (request: ProbeRequest) => {
  if (request === "watch") {
    delay.reset();
    delay.enable();
    return;
  }

  process.send?.(request === "stalls" ? stalls() : { liveBytes: liveBytes() });
});
