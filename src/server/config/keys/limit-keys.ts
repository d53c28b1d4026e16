/** Limits for clients, named as in Apache ZooKeeper. 0 = no limit, unless stated otherwise. */
import { type KeyRule, key } from "./key-rule.ts";
import { flag, integer, integerFrom, ratio } from "./value-kinds.ts";

export interface LimitSettings extends ConnectionThrottleSettings {
  /** Maximum number of connections from one address. */
  readonly maxClientCnxns: number;
  /** Maximum number of connections. */
  readonly maxCnxns: number;
  /** Time in ms after which a connection without a session is closed. */
  readonly sessionlessTimeoutMs: number;
  /**
   * Above this number of requests in progress, the server stops reading from connections that have some in progress.
   */
  readonly globalOutstandingLimit: number;
  /** From this number of requests in progress, the server stops reading from all connections. */
  readonly requestThrottleMaxRequests: number;
  /** Requests that waited longer than this, in ms, before they could begin are refused. */
  readonly throttledOpWaitTimeMs: number;
  /** Size in bytes above which a request counts as large; -1: none does. */
  readonly largeRequestThresholdBytes: number;
  /** Maximum total size in bytes of large requests that are being received. */
  readonly largeRequestMaxBytes: number;
}

/** New connections take tokens, which are refilled over time (BlueThrottle). */
export interface ConnectionThrottleSettings {
  /** Maximum number of tokens; 0: no throttling. */
  readonly throttleTokens: number;
  /** Number of tokens added per throttleFillTimeMs. */
  readonly throttleFillCount: number;
  readonly throttleFillTimeMs: number;
  /** Interval at which the probability of a random refusal is adapted; -1: no random refusals. */
  readonly throttleFreezeTimeMs: number;
  readonly throttleDropIncrease: number;
  readonly throttleDropDecrease: number;
  /** The probability decreases while at most this fraction of the tokens is used. */
  readonly throttleDecreaseRatio: number;
  /** Whether each kind of session takes a different number of tokens; otherwise each takes one. */
  readonly throttleWeighted: boolean;
  readonly globalSessionWeight: number;
  readonly renewSessionWeight: number;
  readonly localSessionWeight: number;
}

const THROTTLE_DEFAULTS: ConnectionThrottleSettings = {
  throttleTokens: 0,
  throttleFillCount: 1,
  throttleFillTimeMs: 1,
  throttleFreezeTimeMs: -1,
  throttleDropIncrease: 0.02,
  throttleDropDecrease: 0.002,
  throttleDecreaseRatio: 0,
  throttleWeighted: false,
  globalSessionWeight: 3,
  renewSessionWeight: 2,
  localSessionWeight: 1,
};

export const LIMIT_DEFAULTS: LimitSettings = {
  maxClientCnxns: 60,
  maxCnxns: 0,
  sessionlessTimeoutMs: 10_000,
  globalOutstandingLimit: 1000,
  requestThrottleMaxRequests: 0,
  throttledOpWaitTimeMs: 0,
  largeRequestThresholdBytes: -1,
  largeRequestMaxBytes: 100 * 2 ** 20,
  ...THROTTLE_DEFAULTS,
};

export const LIMIT_KEYS: readonly (readonly [string, KeyRule])[] = [
  ["maxClientCnxns", key("maxClientCnxns", integerFrom(0, "0 = no limit"))],
  ["maxCnxns", key("maxCnxns", integerFrom(0, "0 = no limit"), true)],
  ["nio.sessionlessCnxnTimeout", key("sessionlessTimeoutMs", integer(1, "ms"), true)],
  ["globalOutstandingLimit", key("globalOutstandingLimit", integerFrom(1, "requests"), true)],
  ["request_throttle_max_requests", key("requestThrottleMaxRequests", integerFrom(0, "0 = no limit"), true)],
  ["throttled_op_wait_time", key("throttledOpWaitTimeMs", integerFrom(0, "ms, 0 = no limit"), true)],
  ["largeRequestThreshold", key("largeRequestThresholdBytes", integerFrom(-1, "bytes, -1 = none is large"), true)],
  ["largeRequestMaxBytes", key("largeRequestMaxBytes", integer(1, "bytes"), true)],
  ["connection_throttle_tokens", key("throttleTokens", integerFrom(0, "0 = no limit"), true)],
  ["connection_throttle_fill_time", key("throttleFillTimeMs", integer(1, "ms"), true)],
  ["connection_throttle_fill_count", key("throttleFillCount", integer(1, "tokens"), true)],
  [
    "connection_throttle_freeze_time",
    key("throttleFreezeTimeMs", integerFrom(-1, "ms, -1 = nothing is refused at random"), true),
  ],
  ["connection_throttle_drop_increase", key("throttleDropIncrease", ratio, true)],
  ["connection_throttle_drop_decrease", key("throttleDropDecrease", ratio, true)],
  ["connection_throttle_decrease_ratio", key("throttleDecreaseRatio", ratio, true)],
  ["connection_throttle_weight_enabled", key("throttleWeighted", flag, true)],
  ["connection_throttle_global_session_weight", key("globalSessionWeight", integer(1, "tokens"), true)],
  ["connection_throttle_renew_session_weight", key("renewSessionWeight", integer(1, "tokens"), true)],
  ["connection_throttle_local_session_weight", key("localSessionWeight", integer(1, "tokens"), true)],
];
