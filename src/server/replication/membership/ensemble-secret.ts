/**
 * This server's part in keeping one secret for the passwords of sessions. Without it, anybody could
 * compute a session's password from its id, and take the session over or close it.
 *
 * The rules are in spec/ensemble/session-secret.ts; this class applies them to the secret on this
 * server's disk. A standalone server acts like a leader without learners.
 */
import {
  acceptSecret,
  type SessionSecret,
  secretOfEpoch,
} from "../../../../spec/ensemble/session-secret.ts";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { Cryptography } from "../../../common/io/cryptography.ts";
import type { Logger } from "../../../common/io/environment.ts";
import { APACHE, type PeerVersion } from "../../../common/protocol/quorum/peer-version.ts";
import type { ServerConfig } from "../../config/config.ts";
import type { EpochStore } from "../../persistence/epoch-store.ts";
import type { GeneratedSecret } from "../../sessions/session-ids.ts";
import type { RoleSecret } from "../services/role-services.ts";
import type { EnsembleMembership } from "./ensemble-membership.ts";

export interface EnsembleSecretOptions {
  readonly config: Pick<
    ServerConfig,
    "serverId" | "standalone" | "sessionSecret" | "apacheSessionPasswords"
  >;
  readonly storage: Pick<EpochStore, "secret" | "writeSecret">;
  readonly membership: Pick<EnsembleMembership, "current">;
  readonly cryptography: Pick<Cryptography, "randomBytes">;
  readonly logger: Logger;

  /** What that server was last seen running; null if it was not seen. */
  versionOf(id: ServerId): PeerVersion | null;
}

const KEY_BYTES = 32;

export class EnsembleSecret implements RoleSecret, GeneratedSecret {
  readonly #options: EnsembleSecretOptions;

  constructor(options: EnsembleSecretOptions) {
    this.#options = options;
  }

  get stored(): SessionSecret | null {
    return this.#options.storage.secret;
  }

  get key(): string | null {
    return this.stored?.key ?? null;
  }

  get isForNewSessions(): boolean {
    const { stored } = this;
    return this.#isWanted && stored !== null && (stored.isInUse || this.#options.config.standalone);
  }

  choose(ofFollowers: readonly (SessionSecret | null)[]): void {
    const secret = secretOfEpoch([this.stored, ...ofFollowers]) ?? this.#generate();
    if (secret === null) return;

    const chosen = this.#usedIfPossible(secret);
    this.store(chosen);

    if (this.#isWanted && !this.isForNewSessions) {
      const message =
        "Any client can take over any session, as in Apache ZooKeeper, until all members run " +
        "Zoetrope.";
      this.#options.logger({ level: "info", message, data: { waitingFor: this.#lacking } });
    }
  }

  useIfPossible(): void {
    const { stored } = this;
    if (stored !== null) this.store(this.#usedIfPossible(stored));
  }

  store(received: SessionSecret | null): void {
    if (received === null) return;

    const { storage, logger } = this.#options;
    const { stored } = this;
    const next = acceptSecret(stored, received);
    if (next === stored) return;

    storage.writeSecret(next);
    if (this.isForNewSessions) {
      logger({ level: "info", message: "the passwords of new sessions depend on a secret" });
    }
  }

  /** A server that does not want the secret still keeps it, for the sessions of other servers. */
  get #isWanted(): boolean {
    const { sessionSecret, apacheSessionPasswords } = this.#options.config;
    return sessionSecret === null && !apacheSessionPasswords;
  }

  #generate(): SessionSecret | null {
    if (!this.#isWanted) return null;

    const key = this.#options.cryptography.randomBytes(KEY_BYTES).toString("hex");
    return { key, isInUse: false };
  }

  /** A standalone server may later get Apache's servers as members, so it decides nothing. */
  #usedIfPossible(secret: SessionSecret): SessionSecret {
    if (secret.isInUse || !this.#isWanted || this.#options.config.standalone) return secret;
    return this.#lacking.length === 0 ? { ...secret, isInUse: true } : secret;
  }

  /** The other members, including observers, that may be unable to check the passwords. */
  get #lacking(): ServerId[] {
    const { config, membership, versionOf } = this.#options;
    const members = membership.current.servers.map(({ id }) => id);
    return members.filter((id) => id !== config.serverId && (versionOf(id) ?? APACHE) === APACHE);
  }
}
