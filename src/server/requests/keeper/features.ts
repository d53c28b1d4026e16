/**
 * What this server tells ClickHouse about Keeper's extensions (`zoetrope.keeperExtensions`).
 * ClickHouse asks once, at the start of each session, and then uses only what it was offered.
 */
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import {
  encodeFeatureFlags,
  FEATURE_FLAGS_PATH,
  type KeeperFeature,
  MAX_REQUEST_SIZE_PATH,
} from "../../../common/protocol/keeper.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import type { ServingConfig } from "../base/serving-options.ts";

/**
 * A server answers these by itself, or they are other names for requests of ZooKeeper.
 *
 * `get_children_recursive` is not offered. Keeper cuts such a list off at its limit, and ClickHouse
 * may rely on that; this server answers with an error instead.
 */
const FEATURES_WITH_ANY_LEADER: readonly KeeperFeature[] = [
  "filtered_list",
  "multi_read",
  "multi_watches",
  "persistent_watches",
  "create_with_stats",
  "list_with_stat_and_data",
  "create_container",
  "max_request_size",
];

/** These are ops of a multi, which the leader must understand. */
const FEATURES_THAT_NEED_THE_LEADER: readonly KeeperFeature[] = [
  "check_not_exists",
  "create_if_not_exists",
  "remove_recursive",
  "check_stat",
  "try_remove",
];

type FeatureConfig = Pick<ServingConfig, "extendedTypesEnabled" | "juteMaxBuffer" | "maxListBytes">;

/** The features of one server. They depend on its leader. */
export class KeeperFeatures {
  /** Whether the leader of the current or last role prepares Keeper's writes. */
  leaderPreparesWrites = false;

  readonly #config: FeatureConfig;

  constructor(config: FeatureConfig) {
    this.#config = config;
  }

  /** The features that a new session is offered. */
  get offered(): KeeperFeature[] {
    return [
      ...FEATURES_WITH_ANY_LEADER,
      ...(this.leaderPreparesWrites ? FEATURES_THAT_NEED_THE_LEADER : []),
      ...(this.#config.extendedTypesEnabled ? (["create_ttl"] as const) : []),
    ];
  }

  /**
   * The longest request that ClickHouse may send. Once it is offered multiRead, it puts tens of
   * thousands of reads into one request, which it would otherwise send one by one. A multiRead
   * never becomes a txn, so it may be as long as its answer. For all other requests,
   * `jute.maxbuffer` still applies.
   */
  get maxRequestBytes(): number {
    return Math.max(this.#config.juteMaxBuffer, this.#config.maxListBytes);
  }

  /**
   * The answer to a getData of one of Keeper's own nodes; null for any other path. These nodes are
   * not in the tree, and a real node with the same path takes precedence.
   */
  dataOf(path: string): Buffer | null {
    if (path === FEATURE_FLAGS_PATH) return encodeFeatureFlags(this.offered);
    if (path === MAX_REQUEST_SIZE_PATH) return Buffer.from(String(this.maxRequestBytes));
    return null;
  }
}

/** Whether the request with the record `bytes[start, end)` reads the feature flags. */
export function asksForFeatures(op: number, bytes: Buffer, start: number, end: number): boolean {
  if (op !== OpCode.getData) return false;

  try {
    return new JuteReader(bytes, start, end).ustring() === FEATURE_FLAGS_PATH;
  } catch (error) {
    if (!(error instanceof JuteError)) throw error;
    return false;
  }
}
