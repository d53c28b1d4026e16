/**
 * Whether a server's tree is the wrong one. Each txn carries the digest of the leader's tree after
 * it, and every server compares that with its own. A difference does not tell who is wrong;
 * heartbeats of a quorum do (decision 14).
 *
 * A copy is no second witness. So a server counts as a witness against another only if the two once
 * had the same tree, and it has applied every txn since by itself.
 */
import { isQuorum, type QuorumConfig } from "../quorum.ts";
import { NO_ZXID, type ServerId, type Zxid } from "../vocabulary.ts";

/** What a server has found since its tree was loaded or copied. */
export interface Comparison {
  /**
   * Its tree had the leader's digest after every txn from `since` to `agreed`. NO_ZXID if there is
   * no such txn; `since` also if a difference has followed that `dissent` does not tell of.
   */
  readonly since: Zxid;
  readonly agreed: Zxid;
  /**
   * The first txn after those at which the digests have differed in this role, and the digest of
   * its own tree.
   */
  readonly dissent: { readonly zxid: Zxid; readonly digest: bigint } | null;
}

/** A leader agrees with its own txns, whatever its tree. */
export interface OwnComparison extends Comparison {
  /** The last txn before `since` at which it agreed; NO_ZXID if there is none. */
  readonly agreedBefore: Zxid;
}

/**
 * @returns a txn after which a quorum of witnesses had the same tree, and this server another; null
 * if none is known
 */
export function divergenceOf(
  quorum: QuorumConfig,
  own: OwnComparison,
  peers: readonly (Comparison & { readonly id: ServerId })[],
): Zxid | null {
  /** `common`: a txn after which this server's tree had the leader's digest. */
  const isWitnessed = (common: Zxid, says: (peer: Comparison) => boolean): boolean =>
    isQuorum(quorum, (id) =>
      peers.some(
        (peer) => peer.id === id && peer.since !== NO_ZXID && peer.since <= common && says(peer),
      ),
    );
  if (own.dissent !== null) {
    const { zxid } = own.dissent;
    return isWitnessed(own.agreed, (peer) => agreesAt(peer, zxid)) ? zxid : null;
  }
  // The leader is wrong, and so is whoever has its tree. Servers that differ from each other too
  // prove nothing.
  for (const { dissent, agreed } of peers) {
    if (dissent === null || !agreesAt(own, dissent.zxid)) continue;
    const common = own.since <= agreed ? agreed : own.agreedBefore;
    if (
      isWitnessed(
        common,
        (peer) => peer.dissent?.zxid === dissent.zxid && peer.dissent.digest === dissent.digest,
      )
    ) {
      return dissent.zxid;
    }
  }
  return null;
}

function agreesAt({ since, agreed, dissent }: Comparison, zxid: Zxid): boolean {
  return dissent === null && since !== NO_ZXID && since <= zxid && agreed >= zxid;
}
