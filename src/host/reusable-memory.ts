/** Sizes this process's pool of reusable memory for a server, and shrinks it when the load ends. */
import { slabPool } from "../common/io/slab.ts";

/** The share of `zoetrope.clientMemory` that free slabs may take. */
const POOL_SHARE = 1 / 8;

/** A slab is given up when it has been free for between one and two such periods. */
const TRIM_MS = 5000;

/** Returns a function that stops it. */
export function manageSlabPool(clientMemoryBytes: number): () => void {
  slabPool.limitBytes = POOL_SHARE * clientMemoryBytes;

  const timer = setInterval(() => slabPool.trim(), TRIM_MS).unref();
  return () => clearInterval(timer);
}
