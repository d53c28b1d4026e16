/**
 * Logs when the process has not run for a while, like ZooKeeper's JvmPauseMonitor. Without this
 * line, the log would make clients look silent, and disks slow, when the server itself stood still.
 */
import type { Logger } from "../../common/io/environment.ts";

const CHECK_INTERVAL_MS = 500;

/** Shorter pauses end no session: ZooKeeper's least timeout is usually 4 s. */
const MIN_PAUSE_MS = 1000;

/** @returns a function that ends the checks */
export function logPauses(logger: Logger): () => void {
  let lastCheckMs = performance.now();

  const timer = setInterval(() => {
    const nowMs = performance.now();
    const atLeastMs = Math.round(nowMs - lastCheckMs - CHECK_INTERVAL_MS);
    lastCheckMs = nowMs;
    if (atLeastMs < MIN_PAUSE_MS) return;

    logger({
      level: "info",
      message: "the event loop stalled: this server was frozen, got no CPU time, or was busy",
      data: { atLeastMs },
    });
  }, CHECK_INTERVAL_MS).unref();
  return () => clearInterval(timer);
}
