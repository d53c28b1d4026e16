/**
 * Nodes that are removed automatically: containers whose last child was deleted, and TTL nodes that were not changed
 * for their time to live. The primary checks them regularly and submits a deleteContainer for each; prepare checks the
 * conditions again (ContainerManager).
 */

import type { Database } from "../../tree/database.ts";
import type { Znode } from "../../tree/store/znode-records.ts";

/** ContainerManager.maxPerMinute: limits the rate, so that a large clean-up does not slow down clients. */
const MAX_PER_MINUTE = 10_000;
/** A check that finds more continues at the next tick, because clients wait while the deletes are prepared. */
const MAX_PER_TICK = 1000;
const MAX_CHARACTERS_PER_TICK = 2 ** 20;

/** How many nodes a check may remove. `sinceMs`: time since the last check. */
export function allowedRemovals(sinceMs: number): number {
  return Math.max(1, Math.floor((MAX_PER_MINUTE * sinceMs) / 60_000));
}

/**
 * Paths to remove in this tick, and how many of the `allowed` are left for the next; 0 if the check is complete.
 * `wallMs`: the present time, comparable with mtime.
 */
export function removable(database: Database, wallMs: number, allowed: number): { paths: string[]; left: number } {
  const { tree } = database;
  const most = Math.min(allowed, MAX_PER_TICK);
  const paths: string[] = [];
  let characters = 0;
  const isFull = (): boolean => paths.length >= most || characters >= MAX_CHARACTERS_PER_TICK;
  const addIfEmpty = (node: Znode): void => {
    if (tree.numChildren(node) > 0) return;
    const path = tree.path(node);
    paths.push(path);
    characters += path.length;
  };
  database.forEachContainer((node) => {
    // A container that never had a child may still be in preparation.
    if (!isFull() && tree.cversion(node) > 0) addIfEmpty(node);
  });
  database.forEachTtl((node, ttlMs) => {
    if (!isFull() && wallMs - tree.mtime(node) > ttlMs) addIfEmpty(node);
  });
  return { paths, left: isFull() ? allowed - paths.length : 0 };
}
