/**
 * Finds out whether this server's tree has diverged from the ensemble's, for example by a flipped
 * bit. A server whose tree has diverged gives it up and gets the leader's
 * (docs/design/repair.md).
 *
 * Each txn carries the digest of the leader's tree after that txn, and every server compares it
 * with the digest of its own tree. A difference does not tell which of the two is wrong. So the
 * servers send their findings in their heartbeats, and a quorum of *witnesses* decides.
 *
 * A tree that was copied from another server would only repeat that server's error. So a server is
 * a witness against another only if the two once had the same tree, and the witness has applied
 * every txn since then by itself.
 */
import { isQuorum, type QuorumConfig } from "../quorum.ts";
import { NO_ZXID, type ServerId, type Zxid } from "../vocabulary.ts";

/** What a server has found by comparing digests, since its tree was loaded or copied. */
export interface Comparison {
  /**
   * The first txn of the latest unbroken run after which the tree had the leader's digest. NO_ZXID
   * if there is no such run, or if it was ended by a difference that `dissent` does not record.
   */
  readonly since: Zxid;

  /** The last txn of that run; NO_ZXID if there is none. */
  readonly agreed: Zxid;

  /**
   * The first txn after that run at which the digests have differed under the current leader, with
   * the digest of the server's own tree; null if there is none.
   */
  readonly dissent: { readonly zxid: Zxid; readonly digest: bigint } | null;
}

/**
 * This server's own comparison. It also looks back beyond `since`, because a leader agrees with its
 * own txns whatever its tree is.
 */
export interface OwnComparison extends Comparison {
  /** The last txn before `since` at which the digests agreed; NO_ZXID if there is none. */
  readonly agreedBefore: Zxid;
}

/**
 * @param peers the comparisons in the heartbeats of the other servers
 * @returns a txn after which a quorum of witnesses had the same tree, and this server a different
 * one; null if no such txn is known
 */
export function divergenceOf(
  quorum: QuorumConfig,
  own: OwnComparison,
  peers: readonly (Comparison & { readonly id: ServerId })[],
): Zxid | null {
  /** `common` is a txn after which this server's tree had the leader's digest. */
  const quorumWitnesses = (common: Zxid, confirms: (peer: Comparison) => boolean): boolean =>
    isQuorum(quorum, (id) =>
      peers.some((peer) => peer.id === id && hasComparedSince(peer, common) && confirms(peer)),
    );

  // This server differs from the leader. It is the wrong one if a quorum agrees with the leader.
  if (own.dissent !== null) {
    const { zxid } = own.dissent;
    return quorumWitnesses(own.agreed, (peer) => agreesAt(peer, zxid)) ? zxid : null;
  }

  // This server has the leader's tree. Both are wrong if a quorum differs from them in the same
  // way. Servers that also differ from each other prove nothing.
  for (const { dissent, agreed } of peers) {
    if (dissent === null || !agreesAt(own, dissent.zxid)) continue;

    const common = own.since <= agreed ? agreed : own.agreedBefore;
    const hasSameDissent = (peer: Comparison): boolean =>
      peer.dissent?.zxid === dissent.zxid && peer.dissent.digest === dissent.digest;
    if (quorumWitnesses(common, hasSameDissent)) return dissent.zxid;
  }

  return null;
}

/** Whether the server's run of equal digests began no later than this txn. */
function hasComparedSince({ since }: Comparison, zxid: Zxid): boolean {
  return since !== NO_ZXID && since <= zxid;
}

/** Whether the server had the leader's digest after this txn, and has found no difference since. */
function agreesAt(server: Comparison, zxid: Zxid): boolean {
  return server.dissent === null && hasComparedSince(server, zxid) && server.agreed >= zxid;
}
