/**
 * Whether a server's tree is the wrong one. Each txn carries the digest of the leader's tree after it, and every server
 * compares that with its own. A difference does not tell who is wrong; heartbeats of a quorum do (decision 14).
 */
import { isQuorum, type QuorumConfig } from "../quorum.ts";
import { epochOf, type ServerId, type Zxid } from "../vocabulary.ts";

/** What a server has found in its present role. */
export interface Comparison {
  /** The first txn whose digest it has compared. What came before, it may have copied from a wrong tree. */
  readonly since: Zxid;
  /** The last txn after which its tree had the leader's digest; NO_ZXID if there is none. */
  readonly agreed: Zxid;
  /** The first txn after that one, if the digests differed then, and the digest of its own tree. */
  readonly dissent: { readonly zxid: Zxid; readonly digest: bigint } | null;
}

/** @returns a txn after which a quorum of `peers` had the same tree, and this server another; null if none is known */
export function divergenceOf(
  quorum: QuorumConfig,
  own: Comparison,
  peers: readonly (Comparison & { readonly id: ServerId })[],
): Zxid | null {
  const isSaidByQuorum = (says: (peer: Comparison) => boolean): boolean =>
    isQuorum(quorum, (id) => peers.some((peer) => peer.id === id && says(peer)));
  if (own.dissent !== null) {
    const { zxid } = own.dissent;
    return isSaidByQuorum((peer) => agreesAt(peer, zxid)) ? zxid : null;
  }
  // The leader is wrong, and so is whoever has its tree. Servers that differ from each other too prove nothing.
  const shared = peers.find(
    ({ dissent: one }) =>
      one !== null &&
      agreesAt(own, one.zxid) &&
      isSaidByQuorum(({ dissent: other }) => other?.zxid === one.zxid && other.digest === one.digest),
  );
  return shared?.dissent?.zxid ?? null;
}

/** The leader of a later epoch may have another tree. */
function agreesAt({ since, agreed, dissent }: Comparison, zxid: Zxid): boolean {
  return dissent === null && since <= zxid && agreed >= zxid && epochOf(agreed) === epochOf(zxid);
}
