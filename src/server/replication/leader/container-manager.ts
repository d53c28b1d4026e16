/**
 * Nodes that are removed automatically: containers whose last child was deleted, and TTL nodes that
 * were not changed for their time to live. The primary checks them regularly and submits a
 * deleteContainer for each; prepare refuses it if the node has been changed or created anew since
 * (ContainerManager).
 */

import type { Database } from "../../tree/database.ts";
import type { Znode } from "../../tree/store/znode-records.ts";

export interface ContainerRules {
  readonly containerCheckIntervalMs: number;
  /** Limits the rate of removals, so that a large clean-up does not slow down clients. */
  readonly containersPerMinute: number;
  /** A container that never had a child is removed after this time; 0: it stays. */
  readonly unusedContainerMs: number;
}

/**
 * A check that finds more continues at the next tick, because clients wait while the deletes are
 * prepared.
 */
const MAX_PER_TICK = 1000;
const MAX_CHARACTERS_PER_TICK = 2 ** 20;

interface Removable {
  readonly path: string;
  readonly mzxid: number;
}

export class ContainerManager {
  readonly #database: Database;
  readonly #rules: ContainerRules;
  /** How many more nodes may be removed. A low rate adds less than one with each check. */
  #allowed = 0;
  #isChecking = false;

  constructor(database: Database, rules: ContainerRules) {
    this.#database = database;
    this.#rules = rules;
  }

  /** To be called every `containerCheckIntervalMs`. */
  beginCheck(): void {
    const ofCheck =
      (this.#rules.containersPerMinute * this.#rules.containerCheckIntervalMs) / 60_000;
    this.#allowed = Math.min(this.#allowed + ofCheck, Math.ceil(ofCheck));
    this.#isChecking = this.#allowed >= 1;
  }

  /**
   * The next nodes of the present check; none if it is complete. `wallMs`: the present time,
   * comparable with mtime.
   */
  removable(wallMs: number): Removable[] {
    if (!this.#isChecking) return [];
    const { tree } = this.#database;
    const { unusedContainerMs } = this.#rules;
    const most = Math.min(Math.floor(this.#allowed), MAX_PER_TICK);
    const nodes: Removable[] = [];
    let characters = 0;
    const isFull = (): boolean => nodes.length >= most || characters >= MAX_CHARACTERS_PER_TICK;
    const addIfEmpty = (node: Znode): void => {
      if (tree.numChildren(node) > 0) return;
      const path = tree.path(node);
      nodes.push({ path, mzxid: tree.mzxid(node) });
      characters += path.length;
    };
    const isOlder = (node: Znode, ms: number): boolean => wallMs - tree.mtime(node) > ms;
    this.#database.forEachContainer((node) => {
      // A container that never had a child may still be in preparation.
      const isDone =
        tree.cversion(node) > 0 || (unusedContainerMs > 0 && isOlder(node, unusedContainerMs));
      if (!isFull() && isDone) addIfEmpty(node);
    });
    this.#database.forEachTtl((node, ttlMs) => {
      if (!isFull() && isOlder(node, ttlMs)) addIfEmpty(node);
    });
    this.#allowed -= nodes.length;
    this.#isChecking = isFull() && this.#allowed >= 1;
    return nodes;
  }
}
