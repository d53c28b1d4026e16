/**
 * How a tree's digest compared with the leader's, which each txn carries. Servers exchange this in
 * heartbeats, so that a quorum can tell whose tree is wrong
 * (docs/design/repair.md). A "dissent" is the first txn at which the two digests
 * differed.
 */
import type { OwnComparison } from "../../../spec/suspicion/divergence.ts";
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";

/** A tree that is loaded from a snapshot starts a new one. */
export class DigestAgreement {
  /**
   * The digests were equal after every txn from `#since` to `#agreed`. NO_ZXID if none is known.
   */
  #since = NO_ZXID;
  #agreed = NO_ZXID;

  /** The last txn before `#since` at which the digests were equal. */
  #agreedBefore = NO_ZXID;

  /** The first txn after `#agreed` at which the digests differed, with this tree's digest. */
  #dissent: OwnComparison["dissent"] = null;

  /** Records that the tree has the digest that this txn carries. */
  recordAgreement(zxid: Zxid): void {
    // The first agreement, or the first after a difference, starts a new run of agreeing txns.
    if (this.#since === NO_ZXID || this.#dissent !== null) {
      this.#agreedBefore = this.#agreed;
      this.#since = zxid;
      this.#dissent = null;
    }
    this.#agreed = zxid;
  }

  /**
   * Records that the tree does not have the digest that this txn carries.
   *
   * @param own the tree's digest; null if the difference proves nothing, because the tree may still
   * be fuzzy or may have been sent a history with a gap
   */
  recordDifference(zxid: Zxid, own: { readonly hi: number; readonly lo: number } | null): void {
    if (own === null) {
      this.#since = NO_ZXID;
    } else {
      this.#dissent ??= {
        zxid,
        digest: BigInt.asIntN(64, (BigInt(own.hi) << 32n) + BigInt(own.lo)),
      };
    }
  }

  /**
   * Forgets a dissent when the server's role changes, since the next leader may have another tree.
   */
  forgetDissent(): void {
    if (this.#dissent !== null) this.#since = NO_ZXID;
    this.#dissent = null;
  }

  /** Whether the tree currently differs from the leader's. */
  get hasDissent(): boolean {
    return this.#dissent !== null;
  }

  /** What this server has found, to be compared with the findings of the other servers. */
  get comparison(): OwnComparison {
    return {
      since: this.#since,
      agreed: this.#agreed,
      agreedBefore: this.#agreedBefore,
      dissent: this.#dissent,
    };
  }
}
