/** Limits for clients, named as in Apache ZooKeeper. 0 = no limit, unless stated otherwise. */

import type { BudgetSettings, ConnectionThrottleSettings, LimitSettings } from "../settings.ts";
import { type KeyRule, key } from "./key-rule.ts";
import { flag, integer, integerFrom, ratio } from "./value-kinds.ts";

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
  [
    "request_throttle_max_requests",
    key("requestThrottleMaxRequests", integerFrom(0, "0 = no limit"), true),
  ],
  [
    "throttled_op_wait_time",
    key("throttledOpWaitTimeMs", integerFrom(0, "ms, 0 = no limit"), true),
  ],
  [
    "largeRequestThreshold",
    key("largeRequestThresholdBytes", integerFrom(-1, "bytes, -1 = none is large"), true),
  ],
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
  [
    "connection_throttle_global_session_weight",
    key("globalSessionWeight", integer(1, "tokens"), true),
  ],
  [
    "connection_throttle_renew_session_weight",
    key("renewSessionWeight", integer(1, "tokens"), true),
  ],
  [
    "connection_throttle_local_session_weight",
    key("localSessionWeight", integer(1, "tokens"), true),
  ],
];

// Memory limits for clients and learners. Not keys of Apache ZooKeeper, hence the prefix.

const MIB = 2 ** 20;
/**
 * A learner sends a client's identities with each write, and a leader accepts no packet with many
 * more.
 */
const MAX_IDENTITIES = 60_000;

/** The key takes an int. */
const MAX_CLIENT_BYTES = 2000 * MIB;
/**
 * The heap's limit includes the young generation, and the server needs some of the rest for itself.
 */
const OTHER_HEAP_BYTES = 80 * MIB;

export const BUDGET_DEFAULTS: BudgetSettings = {
  clientMemoryBytes: 512 * MIB,
  watchMemoryBytes: 256 * MIB,
  maxIdentities: 256,
  maxListBytes: 128 * MIB,
  maxEphemeralBytes: 32 * MIB,
  learnerMemoryBytes: 512 * MIB,
};

/**
 * In bytes: what the machine or the container gives to the process, and the limit of its JavaScript
 * heap.
 */
export interface Memory {
  readonly processBytes: number;
  readonly heapBytes: number;
}

/**
 * The defaults of a real process. Watched paths are in the heap, and the other half of the memory
 * is for the tree.
 */
export function budgetsFor({ processBytes, heapBytes }: Memory): Partial<BudgetSettings> {
  const inMiB = (bytes: number): number => Math.floor(bytes / MIB) * MIB;
  const freeHeapBytes = Math.max(16 * MIB, heapBytes - OTHER_HEAP_BYTES);
  const clientMemoryBytes = inMiB(
    Math.min(processBytes / 2, freeHeapBytes * 0.75, MAX_CLIENT_BYTES),
  );
  const learnerBytes = Math.max(64 * MIB, inMiB(processBytes / 4));
  return {
    clientMemoryBytes,
    watchMemoryBytes: inMiB(clientMemoryBytes * 0.75),
    learnerMemoryBytes: Math.min(learnerBytes, BUDGET_DEFAULTS.learnerMemoryBytes),
  };
}

export const BUDGET_KEYS: readonly (readonly [string, KeyRule])[] = [
  ["zoetrope.clientMemory", key("clientMemoryBytes", integerFrom(MIB, "bytes"))],
  ["zoetrope.watchMemory", key("watchMemoryBytes", integerFrom(MIB, "bytes"))],
  ["zoetrope.maxIdentities", key("maxIdentities", integer(1, "identities", MAX_IDENTITIES))],
  ["zoetrope.maxListBytes", key("maxListBytes", integerFrom(MIB, "bytes"))],
  ["zoetrope.maxEphemeralBytes", key("maxEphemeralBytes", integerFrom(1024, "bytes"))],
  ["zoetrope.learnerMemory", key("learnerMemoryBytes", integerFrom(16 * MIB, "bytes"))],
];
