/** Memory limits for clients and learners. Not keys of Apache ZooKeeper, hence the prefix. */
import { type KeyRule, key } from "./key-rule.ts";
import { integer, integerFrom } from "./value-kinds.ts";

/** Sizes in bytes. */
export interface BudgetSettings {
  /**
   * Unread answers and events, unfinished requests, identities and watches of all clients together. At the limit, the client that
   * uses most is disconnected.
   */
  readonly clientMemoryBytes: number;
  /** Watches of one connection, including their paths. A client that registers more is disconnected. */
  readonly watchMemoryBytes: number;
  /** Number of identities that one connection can add by authenticating, with 256 bytes each on average. */
  readonly maxIdentities: number;
  /** The longest list of children that is sent to a client. A request for a longer one is refused. */
  readonly maxListBytes: number;
  /** The paths of one session's ephemeral nodes, which its end deletes in one txn. Further ones are refused. */
  readonly maxEphemeralBytes: number;
  /** Packets that one learner has not received yet. At the limit it is disconnected and must synchronize again. */
  readonly learnerMemoryBytes: number;
}

const MIB = 2 ** 20;
/** A learner sends a client's identities with each write, and a leader accepts no packet with many more. */
const MOST_IDENTITIES = 60_000;

export const BUDGET_DEFAULTS: BudgetSettings = {
  clientMemoryBytes: 512 * MIB,
  watchMemoryBytes: 64 * MIB,
  maxIdentities: 256,
  maxListBytes: 128 * MIB,
  maxEphemeralBytes: 32 * MIB,
  learnerMemoryBytes: 512 * MIB,
};

export const BUDGET_KEYS: readonly (readonly [string, KeyRule])[] = [
  ["zoetrope.clientMemory", key("clientMemoryBytes", integerFrom(MIB, "bytes"))],
  ["zoetrope.watchMemory", key("watchMemoryBytes", integerFrom(MIB, "bytes"))],
  ["zoetrope.maxIdentities", key("maxIdentities", integer(1, "identities", MOST_IDENTITIES))],
  ["zoetrope.maxListBytes", key("maxListBytes", integerFrom(MIB, "bytes"))],
  ["zoetrope.maxEphemeralBytes", key("maxEphemeralBytes", integerFrom(1024, "bytes"))],
  ["zoetrope.learnerMemory", key("learnerMemoryBytes", integerFrom(16 * MIB, "bytes"))],
];
