/**
 * The configurations that have decided epochs. While an operator restarts servers with a different
 * configuration, the old and the new configuration can each have a quorum without a common member,
 * and could elect two leaders. Each server therefore stores beside `currentEpoch` the configuration
 * that established its epoch, and a leader needs a quorum of that configuration as well as of its
 * own until its own epoch is established. This is Raft's joint consensus, with the epoch in place
 * of the configuration entry.
 *
 * It is safe because every epoch is acknowledged by a quorum of the configuration that decided
 * before it: a candidate elected by an older configuration meets a server of the later epoch there,
 * whose vote and ACKEPOCH reveal it.
 */
import type { QuorumConfig } from "../../../../spec/quorum.ts";

/**
 * Marks the additional configurations that an epoch needs, in NEWLEADER and in notifications.
 * Apache ZooKeeper treats it as a comment.
 */
const ALSO = "#also=";

export class JointConfiguration {
  /**
   * The configuration that established this server's epoch, followed by the additional
   * configurations it needed; empty if unknown.
   */
  #configurations: readonly QuorumConfig[] = [];

  /** The configurations of which a quorum is needed in addition to one of `own`. */
  besides(own: QuorumConfig): readonly QuorumConfig[] {
    return this.#configurations.filter((configuration) => !isSame(configuration, own));
  }

  /** Text for the second line of `currentEpoch`. */
  get epochMetadata(): string | null {
    return this.#configurations.length === 0 ? null : JSON.stringify(this.#configurations);
  }

  recovered(epochMetadata: string | null): void {
    this.#configurations = parseConfigurations(epochMetadata) ?? [];
  }

  /**
   * A reconfig to this configuration may have been committed. Without epoch metadata, the operator
   * has given up all earlier configurations.
   */
  mayDecide(configuration: QuorumConfig): void {
    if (
      this.#configurations.length > 0 &&
      !this.#configurations.some((known) => isSame(known, configuration))
    ) {
      this.#configurations = [...this.#configurations, configuration];
    }
  }

  /** This server leads and needs a quorum of each configuration to accept its history. */
  proposed(own: QuorumConfig): void {
    this.#configurations = [own, ...this.besides(own)];
  }

  /**
   * The leader's history is complete on this server; NEWLEADER contained the leader's
   * configuration.
   */
  promised(leaders: QuorumConfig, newLeaderText: string): void {
    this.#configurations = [leaders, ...additionsIn(newLeaderText)];
  }

  /**
   * A quorum of every configuration has the epoch: from now on the leader's configuration alone
   * decides. @returns whether this changes anything
   */
  established(): boolean {
    const joint = this.#configurations.length > 1;
    this.#configurations = this.#configurations.slice(0, 1);
    return joint;
  }

  /**
   * A reconfig is committed: quorums of both configurations have agreed that this one decides from
   * now on.
   */
  decided(own: QuorumConfig): void {
    this.#configurations = [own];
  }

  /** Text that a server appends to its configuration when it sends it. */
  addition(own: QuorumConfig): string {
    const besides = this.besides(own);
    return besides.length === 0 ? "" : `\n${ALSO}${JSON.stringify(besides)}`;
  }
}

/** The configurations of an `addition` in this text. */
export function additionsIn(text: string): readonly QuorumConfig[] {
  const line = text.split("\n").find((one) => one.startsWith(ALSO));
  return parseConfigurations(line?.slice(ALSO.length) ?? null) ?? [];
}

/**
 * Parses the configurations of epoch metadata; null if there is no valid one, as after a write by
 * Apache ZooKeeper.
 */
export function parseConfigurations(epochMetadata: string | null): readonly QuorumConfig[] | null {
  if (epochMetadata === null || !epochMetadata.startsWith("[")) return null;
  try {
    const configurations = JSON.parse(epochMetadata) as readonly QuorumConfig[];
    return configurations.every(
      (configuration) =>
        Array.isArray(configuration.voters) && configuration.voters.every(Number.isInteger),
    )
      ? configurations
      : null;
  } catch {
    return null;
  }
}

function isSame(a: QuorumConfig, b: QuorumConfig): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
