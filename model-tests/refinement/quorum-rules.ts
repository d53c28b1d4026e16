/**
 * What `quorum` means in a run. The proof has one configuration. If that changes, the rule of each
 * action comes from the reconfig txns in its history, and never from a server's opinion.
 */
import { isQuorum, type QuorumConfig } from "../../spec/quorum.ts";
import type { Histories } from "../proof/histories.ts";
import { isIn } from "../proof/interpretation.ts";

export class QuorumRules {
  readonly #histories: Histories;
  /** What decides before the first reconfig. */
  #listed: QuorumConfig;
  readonly #reconfigs: {
    readonly history: number;
    readonly next: QuorumConfig;
    isCommitted: boolean;
  }[] = [];
  readonly #ever: QuorumConfig[];
  /** For the action that is being taken; null: any configuration of this run will do. */
  #needed: readonly QuorumConfig[] | null = null;

  constructor(first: QuorumConfig, histories: Histories) {
    this.#histories = histories;
    this.#listed = first;
    this.#ever = [first];
  }

  isQuorum(set: number): boolean {
    const isOf = (config: QuorumConfig) => isQuorum(config, (id) => isIn(id, set));
    return this.#needed?.every(isOf) ?? this.#ever.some(isOf);
  }

  /**
   * Without `reconfigEnabled`, an operator changes the members in the files. `config` is that of
   * the server that acts.
   */
  list(config: QuorumConfig): void {
    this.#listed = config;
    if (!this.#ever.includes(config)) this.#ever.push(config);
  }

  proposed(history: number, next: QuorumConfig): void {
    this.#reconfigs.push({ history, next, isCommitted: false });
    this.#ever.push(next);
  }

  /**
   * Runs `step` with the rule for this history: its last committed configuration, and each one
   * after that.
   */
  decide(history: number, step: () => void, { commits }: { readonly commits: boolean }): void {
    const within = this.#reconfigs.filter((it) => this.#histories.isPrefix(it.history, history));
    const configurations = [this.#listed, ...within.map(({ next }) => next)];
    this.#needed = configurations.slice(within.findLastIndex(({ isCommitted }) => isCommitted) + 1);
    step();
    this.#needed = null;
    for (const reconfig of within) reconfig.isCommitted ||= commits;
  }
}
