/**
 * Finds the nodes that are removed automatically: containers whose last child was deleted, and TTL
 * nodes that were not changed for their time to live (ContainerManager.java). The server that
 * orders writes (`Primary`) begins a check regularly, and submits a deleteContainer for each node
 * found. That request fails if the node has been changed or created anew in the meantime.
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
 * Limits for the nodes of one tick and the length of their paths, because clients wait while the
 * deletes are prepared. A check that finds more continues at the next tick.
 */
const MAX_NODES_PER_TICK = 1000;
const MAX_CHARACTERS_PER_TICK = 2 ** 20;

const MS_PER_MINUTE = 60_000;

interface Removable {
  readonly path: string;

  /** The node's last change. The node is deleted only if that is still the same. */
  readonly mzxid: number;
}

export class ContainerManager {
  readonly #database: Database;
  readonly #rules: ContainerRules;

  /** How many more nodes may be removed. A low rate adds less than one with each check. */
  #allowance = 0;

  #isChecking = false;

  constructor(database: Database, rules: ContainerRules) {
    this.#database = database;
    this.#rules = rules;
  }

  /** To be called every `containerCheckIntervalMs`. */
  beginCheck(): void {
    const { containersPerMinute, containerCheckIntervalMs } = this.#rules;
    const perCheck = (containersPerMinute * containerCheckIntervalMs) / MS_PER_MINUTE;

    // Fractions add up over several checks, but an unused allowance does not.
    this.#allowance = Math.min(this.#allowance + perCheck, Math.ceil(perCheck));
    this.#isChecking = this.#allowance >= 1;
  }

  /**
   * The next nodes of the current check; none if it is complete.
   * @param wallMs the current time, comparable with the mtime of nodes
   */
  removable(wallMs: number): Removable[] {
    if (!this.#isChecking) return [];

    const { tree } = this.#database;
    const { unusedContainerMs } = this.#rules;
    const maxNodes = Math.min(Math.floor(this.#allowance), MAX_NODES_PER_TICK);
    const nodes: Removable[] = [];
    let characters = 0;

    const isFull = (): boolean => nodes.length >= maxNodes || characters >= MAX_CHARACTERS_PER_TICK;
    const isOlder = (node: Znode, ms: number): boolean => wallMs - tree.mtime(node) > ms;
    const addIfEmpty = (node: Znode): void => {
      if (tree.numChildren(node) > 0) return;

      const path = tree.path(node);
      nodes.push({ path, mzxid: tree.mzxid(node) });
      characters += path.length;
    };

    // A container that never had a child stays at first: its client may be about to create one.
    this.#database.forEachContainer((node) => {
      const hasHadChildren = tree.cversion(node) > 0;
      const isDone = hasHadChildren || (unusedContainerMs > 0 && isOlder(node, unusedContainerMs));
      if (!isFull() && isDone) addIfEmpty(node);
    });

    this.#database.forEachTtl((node, ttlMs) => {
      if (!isFull() && isOlder(node, ttlMs)) addIfEmpty(node);
    });

    // If the limit of this tick was reached, there may be more.
    this.#allowance -= nodes.length;
    this.#isChecking = isFull() && this.#allowance >= 1;
    return nodes;
  }
}
