/**
 * The keys of zoo.cfg that limit connections, requests and memory, with their defaults. A "budget"
 * is a limit on the memory that clients or learners can make the server use; Apache ZooKeeper has
 * no such keys. key-rule.ts explains the rules.
 */

import type { BudgetSettings, ConnectionThrottleSettings, LimitSettings } from "../settings.ts";
import { fileKey, type KeyRule, systemProperty } from "./key-rule.ts";
import { flag, integer, integerFrom, long, ratio } from "./value-kinds.ts";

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
  multiReadMaxOps: 0,
  multiReadMaxBytes: 0,
  ...THROTTLE_DEFAULTS,
};

export const LIMIT_KEYS = {
  maxClientCnxns: fileKey("maxClientCnxns", integerFrom(0, "0 = no limit")),
  maxCnxns: systemProperty("maxCnxns", integerFrom(0, "0 = no limit")),
  "nio.sessionlessCnxnTimeout": systemProperty("sessionlessTimeoutMs", integer(1, "ms")),
  globalOutstandingLimit: systemProperty("globalOutstandingLimit", integerFrom(1, "requests")),
  request_throttle_max_requests: systemProperty(
    "requestThrottleMaxRequests",
    integerFrom(0, "0 = no limit"),
  ),
  throttled_op_wait_time: systemProperty(
    "throttledOpWaitTimeMs",
    integerFrom(0, "ms, 0 = no limit"),
  ),
  largeRequestThreshold: systemProperty(
    "largeRequestThresholdBytes",
    integerFrom(-1, "bytes, -1 = none is large"),
  ),
  largeRequestMaxBytes: systemProperty("largeRequestMaxBytes", integer(1, "bytes")),
  "multiRead.maxOps": systemProperty("multiReadMaxOps", integerFrom(0, "0 = no limit")),
  "multiRead.maxResponseBytes": systemProperty("multiReadMaxBytes", integerFrom(0, "0 = no limit")),
  connection_throttle_tokens: systemProperty("throttleTokens", integerFrom(0, "0 = no limit")),
  connection_throttle_fill_time: systemProperty("throttleFillTimeMs", integer(1, "ms")),
  connection_throttle_fill_count: systemProperty("throttleFillCount", integer(1, "tokens")),
  connection_throttle_freeze_time: systemProperty(
    "throttleFreezeTimeMs",
    integerFrom(-1, "ms, -1 = nothing is rejected at random"),
  ),
  connection_throttle_drop_increase: systemProperty("throttleDropIncrease", ratio),
  connection_throttle_drop_decrease: systemProperty("throttleDropDecrease", ratio),
  connection_throttle_decrease_ratio: systemProperty("throttleDecreaseRatio", ratio),
  connection_throttle_weight_enabled: systemProperty("throttleWeighted", flag),
  connection_throttle_global_session_weight: systemProperty(
    "globalSessionWeight",
    integer(1, "tokens"),
  ),
  connection_throttle_renew_session_weight: systemProperty(
    "renewSessionWeight",
    integer(1, "tokens"),
  ),
  connection_throttle_local_session_weight: systemProperty(
    "localSessionWeight",
    integer(1, "tokens"),
  ),
} satisfies Record<string, KeyRule>;

const MIB = 2 ** 20;

/**
 * A learner forwards a client's identities with each write. With many more than these, the packet
 * would be too large for the leader.
 */
const MAX_IDENTITIES = 60_000;

/** Keeps the default within what `zoetrope.clientMemory` can be set to, which is a Java int. */
const MAX_CLIENT_BYTES = 2000 * MIB;

/** The part of the heap's limit that the young generation and the server itself need. */
const OTHER_HEAP_BYTES = 80 * MIB;

/**
 * What a busy server needs besides its tree and its clients: Node.js, the txns that it keeps for
 * its learners, and buffers that wait for the garbage collector (measured in
 * docs/evidence/benchmarks.md).
 */
const OTHER_PROCESS_BYTES = 192 * MIB;

/** The tree's share of the remaining memory. The rest is for clients, and the reserve for locks. */
const TREE_SHARE = 2 / 3;

/** With the reserve for locks, such a tree still fits into the 64 GiB of its arena. */
const MAX_TREE_BYTES = 40 * 1024 * MIB;

/** The budgets of a server whose memory is unknown, such as a simulated one. */
export const BUDGET_DEFAULTS: BudgetSettings = {
  clientMemoryBytes: 512 * MIB,
  watchMemoryBytes: 256 * MIB,
  maxIdentities: 256,
  maxListBytes: 128 * MIB,
  maxEphemeralBytes: 32 * MIB,
  learnerMemoryBytes: 512 * MIB,
  treeMemoryBytes: MAX_TREE_BYTES,
  aclMemoryBytes: 2000 * MIB,
};

/** The memory that a server can use. */
export interface Memory {
  /** What the machine or the container gives to the process. */
  readonly processBytes: number;
  /** The limit of the JavaScript heap. */
  readonly heapBytes: number;
}

/** The default budgets for a process with this memory. */
export function budgetsFor({ processBytes, heapBytes }: Memory): Partial<BudgetSettings> {
  const wholeMiB = (bytes: number): number => Math.floor(bytes / MIB) * MIB;

  // The heap limits clients too, because the paths of their watches are stored there.
  const freeHeapBytes = Math.max(16 * MIB, heapBytes - OTHER_HEAP_BYTES);
  const clientMemoryBytes = wholeMiB(
    Math.min(processBytes / 2, freeHeapBytes * 0.75, MAX_CLIENT_BYTES),
  );

  const learnerBytes = Math.max(64 * MIB, wholeMiB(processBytes / 4));
  const treeBytes = Math.max(processBytes / 8, (processBytes - OTHER_PROCESS_BYTES) * TREE_SHARE);
  return {
    treeMemoryBytes: wholeMiB(Math.min(treeBytes, MAX_TREE_BYTES)),
    aclMemoryBytes: wholeMiB(freeHeapBytes / 2),
    clientMemoryBytes,
    watchMemoryBytes: wholeMiB(clientMemoryBytes * 0.75),
    learnerMemoryBytes: Math.min(learnerBytes, BUDGET_DEFAULTS.learnerMemoryBytes),
  };
}

/** The memory with which a process gets at least this default for `zoetrope.treeMemory`. */
export function processBytesFor(treeBytes: number): number {
  return OTHER_PROCESS_BYTES + (treeBytes + MIB) / TREE_SHARE;
}

export const BUDGET_KEYS = {
  "zoetrope.clientMemory": fileKey("clientMemoryBytes", integerFrom(MIB, "bytes")),
  "zoetrope.watchMemory": fileKey("watchMemoryBytes", integerFrom(MIB, "bytes")),
  "zoetrope.maxIdentities": fileKey("maxIdentities", integer(1, "identities", MAX_IDENTITIES)),
  "zoetrope.maxListBytes": fileKey("maxListBytes", integerFrom(MIB, "bytes")),
  "zoetrope.maxEphemeralBytes": fileKey("maxEphemeralBytes", integerFrom(1024, "bytes")),
  "zoetrope.learnerMemory": fileKey("learnerMemoryBytes", integerFrom(16 * MIB, "bytes")),
  "zoetrope.treeMemory": fileKey("treeMemoryBytes", long(MIB, "bytes", MAX_TREE_BYTES)),
} satisfies Record<string, KeyRule>;
