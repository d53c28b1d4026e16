/**
 * The configurations of a simulated run, which give the proof's constants `isReconfig` and
 * `quorumOf` their meaning. They come from the reconfig txns and from the servers' files, and never
 * from a server's opinion. Which configurations a step needs is said by the guards of the proof.
 *
 * A set of servers is a bit mask, and a history is a number in `Histories`.
 */
import { isDeepStrictEqual } from "node:util";
import { isQuorum, type QuorumConfig } from "../../spec/quorum.ts";
import { EMPTY } from "./abstract-state/histories.ts";
import { isIn, showServers } from "./abstract-state/interpretation.ts";

export class Configurations {
  /** By the history that ends in its reconfig. EMPTY has the configuration before any reconfig. */
  readonly #byHistory = new Map<number, QuorumConfig>();

  /** Every configuration that has occurred in the run, each once. */
  readonly #all: QuorumConfig[] = [];

  constructor(first: QuorumConfig) {
    this.add(EMPTY, first);
  }

  /** Whether the run has had more than one configuration. */
  get haveChanged(): boolean {
    return this.#all.length > 1;
  }

  /**
   * Records that the last txn of this history is a reconfig. With EMPTY, it replaces the first
   * configuration: without `reconfigEnabled`, an operator changes the members by editing files.
   */
  add(history: number, config: QuorumConfig): void {
    if (this.#byHistory.get(history) === config) return;

    this.#byHistory.set(history, config);
    if (!this.#all.some((known) => isDeepStrictEqual(known, config))) this.#all.push(config);
  }

  isReconfig(history: number): boolean {
    return this.#byHistory.has(history);
  }

  isQuorumOf(reconfig: number, set: number): boolean {
    return isQuorum(this.#byHistory.get(reconfig)!, (id) => isIn(id, set));
  }

  /** For elections and leases, which the proof describes only within one configuration. */
  isQuorumOfAny(set: number): boolean {
    return this.#all.some((config) => isQuorum(config, (id) => isIn(id, set)));
  }

  show(reconfig: number): string {
    return showServers(this.#byHistory.get(reconfig)!.voters);
  }
}
