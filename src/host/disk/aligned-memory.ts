/** Memory aligned to disk blocks, for files that are written without the page cache (O_DIRECT). */

/** A multiple of every disk's block size, used as the alignment of memory. */
export const BLOCK_BYTES = 4096;
export const MEMORY_BYTES = 2 ** 20;

/** WebAssembly memory starts at a page boundary, unlike a Buffer. It is used only for that; no code is compiled. */
declare const WebAssembly: {
  readonly Memory: new (size: {
    readonly initial: number;
    readonly maximum: number;
  }) => { readonly buffer: ArrayBuffer };
};
const WEB_ASSEMBLY_PAGE_BYTES = 65_536;

/** Memory that was returned for reuse. */
const idleMemory: Buffer[] = [];
/**
 * If the address space is limited (`ulimit -v`), V8 runs garbage collections for seconds before the allocation fails,
 * so it is tried only once.
 */
let memoryRefused = false;

/**
 * Usually one log replaces another, so there is hardly ever more than one of these. Returns null if the memory is not
 * available.
 */
export function takeMemory(): Buffer | null {
  const idle = idleMemory.pop();
  if (idle !== undefined || memoryRefused) return idle ?? null;
  const initial = MEMORY_BYTES / WEB_ASSEMBLY_PAGE_BYTES;
  try {
    return Buffer.from(new WebAssembly.Memory({ initial, maximum: initial }).buffer);
  } catch {
    memoryRefused = true;
    return null;
  }
}

/** Returns memory for reuse; it must not be accessed afterwards. */
export function giveMemory(memory: Buffer): void {
  idleMemory.push(memory);
}

export function wholeBlocks(bytes: number): number {
  return Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;
}
