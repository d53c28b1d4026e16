/** Sizes this process's pool of reusable memory for a server, and shrinks it when the load ends. */
import { slabPool } from "../common/io/slab.ts";

/** The share of `zoetrope.clientMemory` that spare slabs may take. */
const POOL_SHARE = 1 / 8;

/** A slab is given up when it has been free for between one and two such periods. */
const TRIM_MS = 5000;

/** Less garbage than this is not worth a full collection. */
const MIN_COLLECTED_BYTES = 16 * 2 ** 20;

/** V8 starts an incremental collection when the memory outside its heap has grown by 64 MiB. */
const PRESSURE_BYTES = 65 * 2 ** 20;

/** Returns a function that stops it. */
export function manageSlabPool(clientMemoryBytes: number): () => void {
  slabPool.limitBytes = POOL_SHARE * clientMemoryBytes;
  let garbageBytes = 0;

  const timer = setInterval(() => {
    garbageBytes += slabPool.trim();
    if (garbageBytes < MIN_COLLECTED_BYTES) return;

    garbageBytes = 0;
    provokeCollection();
  }, TRIM_MS).unref();
  return () => clearInterval(timer);
}

/** An idle process never collects its garbage, and Node has no stable call that asks for it. */
function provokeCollection(): void {
  try {
    // Pages that are never touched take no memory.
    Buffer.allocUnsafeSlow(PRESSURE_BYTES);
  } catch {
    // The address space is limited. V8 has collected its garbage before it gave up.
  }
}
