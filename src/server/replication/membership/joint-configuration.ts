/**
 * Remembers which configurations have decided this server's last epoch, so that a change of the
 * members cannot lead to two leaders. `EnsembleMembership` builds the quorum rule from them.
 *
 * While an operator restarts servers with a different configuration, the old and the new
 * configuration can each have a quorum without a common member, and could each elect a leader. Each
 * server therefore stores the configuration that established its epoch, as "epoch metadata" in the
 * second line of the file `currentEpoch`. A leader needs a quorum of that configuration as well as
 * of its own until its own epoch is established. This is Raft's joint consensus, with the epoch in
 * place of the configuration entry.
 *
 * It is safe because every epoch is acknowledged by a quorum of the configuration that decided
 * before it: a candidate elected by an older configuration meets a server of the later epoch there,
 * whose vote and ACKEPOCH reveal it.
 */
import type { QuorumConfig } from "../../../../spec/quorum.ts";
import { parseConfigurations } from "../../persistence/epoch-metadata.ts";

/**
 * Marks the additional configurations that an epoch needs, in NEWLEADER and in notifications.
 * Apache ZooKeeper treats it as a comment.
 */
const ADDITIONAL_PREFIX = "#also=";

export class JointConfiguration {
  /**
   * The configuration that established this server's epoch, followed by the additional
   * configurations it needed; empty if unknown.
   */
  #configurations: readonly QuorumConfig[] = [];

  /** The configurations of which a quorum is needed in addition to one of `own`. */
  otherThan(own: QuorumConfig): readonly QuorumConfig[] {
    return this.#configurations.filter((configuration) => !isSame(configuration, own));
  }

  get configurations(): readonly QuorumConfig[] {
    return this.#configurations;
  }

  /** The epoch metadata: the configurations as JSON, or null if none is known. */
  get epochMetadata(): string | null {
    return this.#configurations.length === 0 ? null : JSON.stringify(this.#configurations);
  }

  /** Takes the epoch metadata that was read from disk. */
  recovered(epochMetadata: string | null): void {
    this.#configurations = parseConfigurations(epochMetadata) ?? [];
  }

  /**
   * A reconfig to this configuration may have been committed, so its quorum is needed too. But if
   * there is no epoch metadata, the operator has given up all earlier configurations.
   */
  addUnfinished(configuration: QuorumConfig): void {
    if (this.#configurations.length === 0) return;
    if (this.#configurations.some((known) => isSame(known, configuration))) return;

    this.#configurations = [...this.#configurations, configuration];
  }

  /** This server leads and needs a quorum of each configuration to accept its history. */
  proposed(own: QuorumConfig): void {
    this.#configurations = [own, ...this.otherThan(own)];
  }

  /**
   * This server has received a leader's whole history. The leader's epoch is decided by the
   * configurations in its NEWLEADER, so these replace what this server knew.
   */
  promised(leaders: QuorumConfig, newLeaderText: string): void {
    this.#configurations = [leaders, ...additionalConfigurationsIn(newLeaderText)];
  }

  /**
   * A quorum of every configuration has the epoch: from now on the leader's configuration alone
   * decides.
   * @returns whether this changes anything
   */
  established(): boolean {
    const wasJoint = this.#configurations.length > 1;
    this.#configurations = this.#configurations.slice(0, 1);
    return wasJoint;
  }

  /**
   * A reconfig is committed: quorums of both configurations have agreed that this one decides from
   * now on.
   */
  decided(own: QuorumConfig): void {
    this.#configurations = [own];
  }

  /** The line that names the other configurations, to append to the text of `own`; may be "". */
  suffixFor(own: QuorumConfig): string {
    const others = this.otherThan(own);
    return others.length === 0 ? "" : `\n${ADDITIONAL_PREFIX}${JSON.stringify(others)}`;
  }
}

/** The other configurations that are named at the end of the text of a configuration. */
export function additionalConfigurationsIn(text: string): readonly QuorumConfig[] {
  const suffix = text.split("\n").find((line) => line.startsWith(ADDITIONAL_PREFIX));
  return parseConfigurations(suffix?.slice(ADDITIONAL_PREFIX.length) ?? null) ?? [];
}

function isSame(a: QuorumConfig, b: QuorumConfig): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
