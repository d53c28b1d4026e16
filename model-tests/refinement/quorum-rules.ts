/**
 * Decides for the refinement check which sets of servers are quorums. The proof assumes one fixed
 * configuration, but a simulated run may reconfigure its ensemble. Then the rule for an action
 * comes from the reconfig txns in the history that the action is about, and never from a server's
 * opinion.
 *
 * A set of servers is a bit mask, and a history is a number in `Histories`.
 */
import { isQuorum, type QuorumConfig } from "../../spec/quorum.ts";
import type { Histories } from "../proof/histories.ts";
import { isIn } from "../proof/interpretation.ts";

export class QuorumRules {
  readonly #histories: Histories;

  /** The configuration that is in force before the first reconfig. */
  #listed: QuorumConfig;

  /** Every reconfig that was proposed, with the history that ends in it. */
  readonly #reconfigs: {
    readonly history: number;
    readonly next: QuorumConfig;
    isCommitted: boolean;
  }[] = [];

  /** Every configuration that has occurred in the run. */
  readonly #allConfigs: QuorumConfig[];

  /**
   * The configurations whose quorums the current action needs; null if any one of the run will do.
   */
  #needed: readonly QuorumConfig[] | null = null;

  constructor(first: QuorumConfig, histories: Histories) {
    this.#histories = histories;
    this.#listed = first;
    this.#allConfigs = [first];
  }

  isQuorum(set: number): boolean {
    const isQuorumOf = (config: QuorumConfig) => isQuorum(config, (id) => isIn(id, set));
    return this.#needed?.every(isQuorumOf) ?? this.#allConfigs.some(isQuorumOf);
  }

  /**
   * Sets the configuration to that in the files of the server that acts. Without `reconfigEnabled`,
   * an operator changes the members by editing those files.
   */
  list(config: QuorumConfig): void {
    this.#listed = config;
    if (!this.#allConfigs.includes(config)) this.#allConfigs.push(config);
  }

  /** Records that the last txn of this history is a reconfig to `next`. */
  proposed(history: number, next: QuorumConfig): void {
    this.#reconfigs.push({ history, next, isCommitted: false });
    this.#allConfigs.push(next);
  }

  /**
   * Runs `step` with the rule for this history: it needs a quorum of the history's last committed
   * configuration, and of each one after that. `commits` says whether the step commits the history.
   */
  decide(history: number, step: () => void, { commits }: { readonly commits: boolean }): void {
    const within = this.#reconfigs.filter((reconfig) =>
      this.#histories.isPrefix(reconfig.history, history),
    );
    const configurations = [this.#listed, ...within.map(({ next }) => next)];
    const lastCommitted = within.findLastIndex(({ isCommitted }) => isCommitted) + 1;

    this.#needed = configurations.slice(lastCommitted);
    step();
    this.#needed = null;

    for (const reconfig of within) reconfig.isCommitted ||= commits;
  }
}
