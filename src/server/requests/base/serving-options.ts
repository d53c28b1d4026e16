/** What the code that serves clients (src/server/requests) needs from the rest of the server. */
import type { Environment, Logger } from "../../../common/io/environment.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import type { Stopwatch } from "../../../common/time-slice.ts";
import type { AuthConfig } from "../../auth/authentication.ts";
import type { BudgetSettings, LimitSettings } from "../../config/settings.ts";
import type { GeneratedSecret } from "../../sessions/session-ids.ts";
import type { Database } from "../../tree/database.ts";

/** The parts of the server that are passed to `ClientService`, and from there to its own parts. */
export interface ServingOptions {
  readonly database: Database;
  readonly environment: Environment;
  readonly stopwatch: Stopwatch;
  readonly logger: Logger;
  readonly config: ServingConfig;
  readonly counters: ServerCounters;

  /** A function, because the part of the server that keeps the secret is created later. */
  readonly generatedSecret: () => GeneratedSecret;

  /** For how many connections with a session the host has descriptors. By default, for all. */
  readonly maxSessions?: (() => number) | undefined;
}

/**
 * The settings that serving clients depends on. `ServerConfig` contains them under the same names.
 */
export interface ServingConfig extends AuthConfig, BudgetSettings, LimitSettings {
  /**
   * The schemes that ACLs may contain besides `world` and `auth`: those by which this server can
   * identify a client.
   */
  readonly aclSchemes: readonly string[];

  /** Whether this server accepts client sessions while it leads. */
  readonly leaderServes: boolean;

  /** ZooKeeper's basic unit of time. Sessions expire at whole ticks. */
  readonly tickTimeMs: number;

  /** For how many ticks a server that is cut off goes on answering readers. */
  readonly syncLimitTicks: number;

  /** The silence after which a leader is suspected. Shorter pauses should disconnect nobody. */
  readonly suspectAfterMs: number;

  /**
   * Whether a session is known only to the server that accepted it, so that creating and closing it
   * takes no txn.
   */
  readonly localSessionsEnabled: boolean;

  /** Whether a local session becomes one of the ensemble when it creates an ephemeral znode. */
  readonly localSessionsUpgradingEnabled: boolean;

  /** The operator's secret for the passwords of new sessions, in place of the generated one. */
  readonly sessionSecret: string | null;

  /** The range of session timeouts that this server grants. */
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;

  /** Size in bytes of the largest frame that a client may send. */
  readonly juteMaxBuffer: number;

  /** Bytes by which a txn may exceed `juteMaxBuffer`; null: by `juteMaxBuffer` again. */
  readonly juteMaxBufferExtra: number | null;

  /** Whether a write that would exceed a hard quota is refused. */
  readonly enforceQuota: boolean;

  /** Whether znodes with a TTL may be created. */
  readonly extendedTypesEnabled: boolean;

  /** Whether clients can use the requests that ClickHouse Keeper adds to the protocol. */
  readonly keeperExtensions: boolean;

  /** Whether txns carry a digest of the tree, by which servers notice that their trees differ. */
  readonly digestEnabled: boolean;

  /** Whether ACLs are ignored. */
  readonly skipAcl: boolean;
}
