/**
 * The basic types of the system, with the names from the Zab paper and Apache ZooKeeper. They are
 * branded types without run-time cost.
 */

/** A server's id in the ensemble (`myid`, `server.N`); 0 for standalone servers. */
export type ServerId = number & { readonly __brand: "ServerId" };

/** The number of a leader's term. At most 2^21 - 1, so that a zxid is a safe integer. */
export type Epoch = number & { readonly __brand: "Epoch" };

/**
 * Transaction id: epoch * 2^32 + counter. `<` compares zxids. Only `src/common/protocol` knows the
 * encoded form.
 */
export type Zxid = number & { readonly __brand: "Zxid" };

/** 64-bit session id, decoded once per connection. */
export type SessionId = bigint & { readonly __brand: "SessionId" };

const COUNTER_SPAN = 2 ** 32;

/**
 * Largest counter in an epoch; a leader that reaches it gives up its leadership (ZOOKEEPER-1277).
 */
export const MAX_COUNTER = COUNTER_SPAN - 1;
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
export const ZERO_ZXID = 0 as Zxid;

export function makeZxid(epoch: number, counter: number): Zxid {
  return (epoch * COUNTER_SPAN + counter) as Zxid;
}

export function epochOf(zxid: Zxid): Epoch {
  return Math.floor(zxid / COUNTER_SPAN) as Epoch;
}

export function counterOf(zxid: Zxid): number {
  return zxid < 0 ? zxid : zxid % COUNTER_SPAN;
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

export interface Acl {
  readonly perms: number;
  readonly scheme: string;
  readonly id: string;
}

/**
 * The content of a vote in fast leader election (FastLeaderElection.Notification without its
 * sender).
 */
export interface Vote {
  readonly leader: ServerId;
  /** Last logged zxid of the proposed leader. */
  readonly zxid: Zxid;
  /** Round of the election (logical clock). */
  readonly electionEpoch: number;
  /** `currentEpoch` of the proposed leader. */
  readonly peerEpoch: Epoch;
}

export type PeerState = "LOOKING" | "FOLLOWING" | "LEADING" | "OBSERVING";
export type LearnerKind = "participant" | "observer";

export const MAX_SERVER_ID = 2 ** 31 - 1;

/** null unless the text is a whole number from 0 to MAX_SERVER_ID. */
export function parseServerId(text: string): ServerId | null {
  return /^\d{1,10}$/.test(text) && Number(text) <= MAX_SERVER_ID
    ? (Number(text) as ServerId)
    : null;
}
