/**
 * Remembers the configuration (the list of servers) that each peer sends with its votes, and
 * compares it with this server's. They differ while an operator restarts servers one by one with a
 * new configuration, or by mistake. `ElectionPort` passes the peer's quorum rule to the election,
 * and each difference is logged once.
 */
import type { QuorumConfig } from "../../../../spec/quorum.ts";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { Logger } from "../../../common/io/environment.ts";
import {
  differences,
  MAX_CONFIGURATION_CHARACTERS,
  parseMembership,
  quorumOf,
} from "../../config/ensemble/membership.ts";
import type { EnsembleMembership } from "./ensemble-membership.ts";
import { additionalConfigurationsIn } from "./joint-configuration.ts";

/** The result of a comparison, which is reused while both texts stay the same. */
interface PeerConfiguration {
  readonly text: string;

  /** The text of this server's configuration at that time. */
  readonly ours: string;

  /** The peer's quorum rule; null if it is the same as ours, or cannot be read. */
  readonly quorum: QuorumConfig | null;
}

export class PeerConfigurations {
  readonly #membership: EnsembleMembership;
  readonly #logger: Logger;
  readonly #latest = new Map<ServerId, PeerConfiguration>();

  constructor(membership: EnsembleMembership, logger: Logger) {
    this.#membership = membership;
    this.#logger = logger;
  }

  /**
   * Records the configuration in a peer's notification.
   * @returns the peer's quorum rule; null if it is the same as ours, or the peer sent none
   */
  record(from: ServerId, text: string | null): QuorumConfig | null {
    const ours = this.#membership.text;
    if (text === null || text === "" || text === ours) {
      this.#latest.delete(from);
      this.#membership.ofPeers.delete(from);
      return null;
    }

    const known = this.#latest.get(from);
    if (known?.text === text && known.ours === ours) return known.quorum;

    const quorum = this.#compare(from, text);
    this.#latest.set(from, { text, ours, quorum });
    return quorum;
  }

  /**
   * The voters in all configurations of the peer's last notification; none if it had just this
   * server's.
   */
  votersOf(peer: ServerId): readonly ServerId[] {
    const latest = this.#latest.get(peer);
    if (latest === undefined) return [];

    const configurations = [latest.quorum, ...additionalConfigurationsIn(latest.text)];
    return configurations.flatMap((configuration) => configuration?.voters ?? []);
  }

  #compare(from: ServerId, text: string): QuorumConfig | null {
    const { current, addresses, ofPeers } = this.#membership;

    const theirs = text.length > MAX_CONFIGURATION_CHARACTERS ? null : parseMembership(text);
    if (theirs === null) {
      this.#logger({
        level: "warn",
        message: "a server sent a configuration that cannot be read",
        data: { from, text },
      });
      return null;
    }

    // Only members are trusted to tell this server the addresses of others.
    if (current.servers.some((server) => server.id === from)) addresses.addConfiguration(theirs);

    const found = differences(theirs, current).join("; ");
    if (found !== "") {
      this.#logger({
        level: "warn",
        message: `the configuration of server ${from} differs from this server's: ${found}`,
      });
    }

    const quorum = quorumOf(theirs);
    const also = additionalConfigurationsIn(text);
    ofPeers.set(from, { quorum: { ...quorum, also }, version: theirs.version });
    return JSON.stringify(quorum) === JSON.stringify(quorumOf(current)) ? null : quorum;
  }
}
