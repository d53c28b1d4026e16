/**
 * Compares the configurations that peers send with their votes with this server's configuration.
 * They differ while an operator restarts servers one by one with a new configuration, or by
 * mistake. Each difference is logged once per configuration.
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
import { additionsIn } from "./joint-configuration.ts";

interface PeerConfiguration {
  readonly text: string;
  readonly ours: string;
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
   * @returns the quorum rule of the peer's configuration; null if it is the same as ours or the
   * peer sent none
   */
  heard(from: ServerId, text: string | null): QuorumConfig | null {
    const ours = this.#membership.text;
    if (text === null || text === "" || text === ours) {
      this.#latest.delete(from);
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
    return latest === undefined
      ? []
      : [latest.quorum, ...additionsIn(latest.text)].flatMap((it) => it?.voters ?? []);
  }

  #compare(from: ServerId, text: string): QuorumConfig | null {
    const { current, addresses } = this.#membership;
    const theirs = text.length > MAX_CONFIGURATION_CHARACTERS ? null : parseMembership(text);
    if (theirs === null) {
      this.#logger({
        level: "warn",
        message: "a server sent a configuration that cannot be read",
        data: { from, text },
      });
      return null;
    }
    if (current.servers.some((server) => server.id === from)) addresses.heard(theirs);
    const found = differences(theirs, current);
    if (found.length > 0) {
      this.#logger({
        level: "warn",
        message: `the configuration of server ${from} differs from this server's: ${found.join("; ")}`,
      });
    }
    const quorum = quorumOf(theirs);
    return JSON.stringify(quorum) === JSON.stringify(quorumOf(current)) ? null : quorum;
  }
}
