/**
 * This server's part in keeping one secret for the passwords of sessions. Without it, anybody could
 * compute a session's password from its id, and take the session over or close it.
 *
 * The rules are in spec/ensemble/session-secret.ts; this class applies them to the secret on this
 * server's disk. A standalone server acts like a leader without learners.
 */
import {
  type SessionSecret,
  secretOfEpoch,
  usesSecret,
} from "../../../../spec/ensemble/session-secret.ts";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { Cryptography } from "../../../common/io/cryptography.ts";
import type { Logger } from "../../../common/io/environment.ts";
import { APACHE, type PeerVersion } from "../../../common/protocol/quorum/peer-version.ts";
import type { ServerConfig } from "../../config/config.ts";
import type { EpochStore } from "../../persistence/epoch-store.ts";
import type { GeneratedSecret } from "../../sessions/session-ids.ts";
import type { RoleSecret } from "../services/role-services.ts";

export interface EnsembleSecretOptions {
  readonly config: Pick<
    ServerConfig,
    "serverId" | "standalone" | "sessionSecret" | "apacheSessionPasswords"
  >;
  readonly storage: Pick<EpochStore, "secret" | "writeSecret">;
  readonly membership: { readonly current: { readonly servers: readonly { id: ServerId }[] } };
  readonly cryptography: Pick<Cryptography, "randomBytes">;
  readonly logger: Logger;

  /** What that server was last seen running; null if it was not seen. */
  versionOf(id: ServerId): PeerVersion | null;
}

const KEY_BYTES = 32;

const UNPROTECTED =
  "Any client can take over any new session, as in Apache ZooKeeper, until all members run " +
  "Zoetrope without zoetrope.apacheSessionPasswords.";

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

    this.#storeAsLeader(secret, []);
    if (this.#isWanted && !this.isForNewSessions) {
      const data = { waitingFor: this.#lacking };
      this.#options.logger({ level: "info", message: UNPROTECTED, data });
    }
  }

  reviewUse(apacheLearners: readonly ServerId[]): void {
    const { stored } = this;
    if (stored !== null) this.#storeAsLeader(stored, apacheLearners);
  }

  store(received: SessionSecret | null): void {
    const { storage, logger } = this.#options;
    const { stored, isForNewSessions: wasForNewSessions } = this;

    // Live sessions may depend on the key, so it stays even under a leader that has none.
    const next = received ?? (stored && { key: stored.key, isInUse: false });
    if (next === null || (next.key === stored?.key && next.isInUse === stored.isInUse)) return;

    storage.writeSecret(next);
    if (this.isForNewSessions) {
      logger({ level: "info", message: "the passwords of new sessions depend on a secret" });
    } else if (wasForNewSessions) {
      logger({ level: "warn", message: UNPROTECTED });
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

  #storeAsLeader(secret: SessionSecret, apacheLearners: readonly ServerId[]): void {
    const { config } = this.#options;

    // Apache's servers may join a standalone server later, and the setting announces them.
    const expectsApache = config.standalone || config.apacheSessionPasswords;
    const others = {
      hasApacheLearner: this.#otherMembers.some((id) => apacheLearners.includes(id)),
      haveAllVotedAsOurs: this.#lacking.length === 0,
    };
    this.store({ key: secret.key, isInUse: !expectsApache && usesSecret(secret, others) });
  }

  get #otherMembers(): ServerId[] {
    const { config, membership } = this.#options;
    return membership.current.servers.map(({ id }) => id).filter((id) => id !== config.serverId);
  }

  /** The members that may be unable to check the passwords. */
  get #lacking(): ServerId[] {
    return this.#otherMembers.filter((id) => (this.#options.versionOf(id) ?? APACHE) === APACHE);
  }
}
