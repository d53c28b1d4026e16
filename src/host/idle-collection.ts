/**
 * Returns the memory of a burst to the system. V8 collects garbage when it allocates, so an idle server would keep
 * hundreds of megabytes for a minute or longer.
 */
import { performance } from "node:perf_hooks";

const CHECK_MS = 2000;
/** The server is idle if its event loop has worked for less than this part of the time. */
const IDLE_UTILIZATION = 0.1;
const LEAST_GARBAGE_BYTES = 32 * 2 ** 20;

/**
 * Starts a collection when the server is idle and may have much garbage: its memory has grown since the last
 * collection, or clients need less of it.
 * @param clientBytes the memory that clients need at present
 * @returns a function that ends the checks
 */
export function collectWhenIdle(clientBytes: () => number): () => void {
  const otherBytes = (): number => {
    const { used_heap_size: heap, external_memory: buffers } = process.getBuiltinModule("node:v8").getHeapStatistics();
    return heap + buffers - clientBytes();
  };
  let leastBytes = LEAST_GARBAGE_BYTES;
  let before = performance.eventLoopUtilization();
  const timer = setInterval(() => {
    const { utilization } = performance.eventLoopUtilization(before);
    before = performance.eventLoopUtilization();
    if (utilization > IDLE_UTILIZATION) return;
    const bytes = otherBytes();
    leastBytes = Math.min(leastBytes, bytes);
    if (bytes < leastBytes + LEAST_GARBAGE_BYTES) return;
    leastBytes = bytes;
    startCollection();
  }, CHECK_MS).unref();
  return () => clearInterval(timer);
}

/** To measure its memory, V8 collects in small steps between other work. `gc()` would stop the event loop instead. */
function startCollection(): void {
  const { emitWarning } = process;
  // Node would tell the operator that this function is experimental. If it fails, V8 only collects later.
  process.emitWarning = () => {};
  try {
    process
      .getBuiltinModule("node:vm")
      .measureMemory?.({ execution: "eager" })
      .catch(() => {});
  } finally {
    process.emitWarning = emitWarning;
  }
}
