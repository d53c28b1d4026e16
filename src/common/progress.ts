/**
 * Lets the host notice that the server is busy with one long piece of work, such as a huge multi.
 *
 * A txn is prepared and applied in one go, and the server's timers do not fire meanwhile. So each
 * loop whose length a client chooses calls `reportProgress` for each item, and the host can tell
 * the other servers that this one is still alive (src/host/net/late-heartbeats.ts).
 *
 * The reports go one way: a listener must not call the server, which therefore stays deterministic.
 * Listeners belong to the process, because a long loop holds up all servers in it.
 */

/** A listener reads the clock, which would be noticeable if it did so for each item. */
export const ITEMS_PER_REPORT = 64;

const listeners = new Set<() => void>();
let itemsUntilReport = ITEMS_PER_REPORT;

/** To be called for each item of a loop that may be long: an op, a node or a watcher. */
export function reportProgress(): void {
  itemsUntilReport--;
  if (itemsUntilReport > 0) return;

  itemsUntilReport = ITEMS_PER_REPORT;
  for (const listener of listeners) listener();
}

/** Calls `listener` once for each `ITEMS_PER_REPORT` items, until the result is called. */
export function onProgress(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}
