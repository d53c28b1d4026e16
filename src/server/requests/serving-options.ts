import type { Environment, Logger } from "../../common/io/environment.ts";
import type { ServerCounters } from "../../common/telemetry/counters.ts";
import type { AuthConfig } from "../auth/authentication.ts";
import type { BudgetSettings, LimitSettings } from "../config/settings.ts";
import type { Database } from "../tree/database.ts";
import type { Audit } from "./audit.ts";

/** Parts of the server that the modules of this folder need. */
export interface ServingOptions {
  readonly database: Database;
  readonly environment: Environment;
  readonly logger: Logger;
  readonly config: ServingConfig;
  readonly counters: ServerCounters;
  /** null if the audit log is disabled. */
  readonly audit: Audit | null;
}

/**
 * The settings that serving clients depends on; ServerConfig contains them with the same names.
 * Sizes in bytes.
 */
export interface ServingConfig extends AuthConfig, BudgetSettings, LimitSettings {
  /**
   * Schemes that ACLs may contain besides world and auth: those by which a client can be identified
   * here.
   */
  readonly aclSchemes: readonly string[];
  /** Whether this server accepts client sessions while it leads. */
  readonly leaderServes: boolean;
  readonly tickTimeMs: number;
  /**
   * Whether sessions stay local to the server that accepted them; with upgrading, until they create
   * an ephemeral znode.
   */
  readonly localSessionsEnabled: boolean;
  readonly localSessionsUpgradingEnabled: boolean;
  /**
   * What the passwords of new sessions depend on besides their ids; null: nothing, as in Apache
   * ZooKeeper.
   */
  readonly sessionSecret: string | null;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  /** Largest frame that a client may send. */
  readonly juteMaxBuffer: number;
  /** Bytes by which a txn may exceed juteMaxBuffer; null: the same size again. */
  readonly juteMaxBufferExtra: number | null;
  readonly enforceQuota: boolean;
  readonly extendedTypesEnabled: boolean;
  readonly digestEnabled: boolean;
  readonly skipAcl: boolean;
}
