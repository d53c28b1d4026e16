/**
 * The basic types of the system, with the names from the Zab paper and Apache ZooKeeper. The
 * numbers are *branded*: the compiler keeps a server id, an epoch and a zxid apart, while at run
 * time each is a plain number.
 */

/** A server's id in the ensemble (`myid`, `server.N`); 0 for standalone servers. */
export type ServerId = number & { readonly __brand: "ServerId" };

/** The number of a leader's term. At most 2^21 - 1, so that a zxid is a safe integer. */
export type Epoch = number & { readonly __brand: "Epoch" };

/**
 * The id of a transaction (txn): the epoch of the leader that has proposed it, times 2^32, plus a
 * counter. So `<` gives the order of txns. Only `src/common/protocol` knows the encoded form.
 */
export type Zxid = number & { readonly __brand: "Zxid" };

/** 64-bit session id, decoded once per connection. */
export type SessionId = bigint & { readonly __brand: "SessionId" };

/** The number of counter values in one epoch. */
const COUNTER_SPAN = 2 ** 32;

/**
 * Largest counter in an epoch; a leader that reaches it gives up its leadership (ZOOKEEPER-1277).
 */
export const MAX_COUNTER = COUNTER_SPAN - 1;

/** The largest epoch whose zxids are safe integers. */
export const MAX_EPOCH = 2 ** 21 - 1;

/**
 * Value of `currentEpoch` for a server that has lost its history and has not acknowledged a
 * leader's history since. Apache ZooKeeper writes the same value into an empty directory that must
 * not be trusted.
 */
export const NO_EPOCH = -1 as Epoch;

/**
 * No zxid: used in an observer's vote, and for a server that must not be elected
 * (FastLeaderElection ignores zxid -1).
 */
export const NO_ZXID = -1 as Zxid;

/** The last zxid of a history that has no txns yet. */
export const ZERO_ZXID = 0 as Zxid;

export function makeZxid(epoch: number, counter: number): Zxid {
  return (epoch * COUNTER_SPAN + counter) as Zxid;
}

export function epochOf(zxid: Zxid): Epoch {
  return Math.floor(zxid / COUNTER_SPAN) as Epoch;
}

/** The zxid's counter within its epoch. NO_ZXID is returned unchanged. */
export function counterOf(zxid: Zxid): number {
  return zxid < 0 ? zxid : zxid % COUNTER_SPAN;
}

/**
 * Whether `zxid` can follow `last` in a history: it is the next txn of the same leader, or the
 * first txn of a later one.
 */
export function follows(last: Zxid, zxid: Zxid): boolean {
  if (zxid === last + 1) return true;

  const lastEpoch = epochOf(last < ZERO_ZXID ? ZERO_ZXID : last);
  return counterOf(zxid) === 1 && epochOf(zxid) > lastEpoch;
}

/** `0x100000001`, as in ZooKeeper's logs and `srvr`. */
export function formatZxid(zxid: Zxid): string {
  return zxid < 0 ? `-0x${(-zxid).toString(16)}` : `0x${zxid.toString(16)}`;
}

/** `0x100001234560000`: the 64 bits as an unsigned hex number. */
export function formatSessionId(id: SessionId): string {
  return `0x${BigInt.asUintN(64, id).toString(16)}`;
}

/** An authenticated identity, or the subject of an ACL entry. */
export interface Id {
  readonly scheme: string;
  readonly id: string;
}

/** One entry of a znode's access control list: what the identity `scheme:id` may do. */
export interface Acl {
  /** A bit set of the permissions read, write, create, delete and admin. */
  readonly perms: number;

  /** How the identity is authenticated, such as "world", "digest" or "ip". */
  readonly scheme: string;

  /** The identity within the scheme, such as "anyone" for "world". */
  readonly id: string;
}

/**
 * The content of a vote in fast leader election (FastLeaderElection.Notification without its
 * sender).
 */
export interface Vote {
  /** The proposed leader. */
  readonly leader: ServerId;

  /** Last logged zxid of the proposed leader. */
  readonly zxid: Zxid;

  /** Round of the election (logical clock). */
  readonly electionEpoch: number;

  /** `currentEpoch` of the proposed leader. */
  readonly peerEpoch: Epoch;
}

/** The state that a server reports in its election notifications. */
export type PeerState = "LOOKING" | "FOLLOWING" | "LEADING" | "OBSERVING";

/** Apache's LearnerType: a participant votes, and an observer does not. */
export type LearnerKind = "participant" | "observer";

export const MAX_SERVER_ID = 2 ** 31 - 1;

/** Parses a server id. Returns null unless the text is a whole number from 0 to MAX_SERVER_ID. */
export function parseServerId(text: string): ServerId | null {
  if (!/^\d{1,10}$/.test(text)) return null;

  const id = Number(text);
  return id <= MAX_SERVER_ID ? (id as ServerId) : null;
}
