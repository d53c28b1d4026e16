/** What is known of the txns that a tree has gone through (decision 14). */
import type { OwnComparison } from "../../../spec/suspicion/divergence.ts";
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";

const MAX_EPOCHS = 1000;
const EPOCH_BYTES = 16;
export const MAX_EPOCH_ENDS_BYTES = MAX_EPOCHS * EPOCH_BYTES;

export class Lineage {
  /** The last txn before each epoch, and that epoch's first. */
  readonly #epochs: { readonly after: Zxid; readonly first: Zxid }[] = [];
  #since = NO_ZXID;
  #agreed = NO_ZXID;
  #agreedBefore = NO_ZXID;
  #dissent: OwnComparison["dissent"] = null;

  epochBegins(after: Zxid, first: Zxid): void {
    if (this.#epochs.push({ after, first }) > MAX_EPOCHS) this.#epochs.shift();
  }

  /**
   * Where the epochs have ended, as pairs of longs. A snapshot does not show that, so these bytes
   * go with it.
   */
  get epochEnds(): Buffer {
    const longs = this.#epochs.flatMap(({ after, first }) => [BigInt(after), BigInt(first)]);
    const bytes = Buffer.alloc(8 * longs.length);
    for (const [index, long] of longs.entries()) bytes.writeBigInt64BE(long, 8 * index);
    return bytes;
  }

  /** Takes the `epochEnds` that go with a snapshot of this zxid. */
  inherit(epochEnds: Buffer, zxid: Zxid): void {
    const zxidAt = (at: number) => Number(epochEnds.readBigInt64BE(at)) as Zxid;
    for (let at = 0; at + EPOCH_BYTES <= epochEnds.length; at += EPOCH_BYTES) {
      const after = zxidAt(at);
      const first = zxidAt(at + 8);
      if (after < first && first <= zxid) this.epochBegins(after, first);
    }
  }

  /**
   * The last txn before `zxid` if this history is known to have skipped that one; otherwise `zxid`.
   */
  lastUpTo(zxid: Zxid): Zxid {
    return this.#epochs.find(({ after, first }) => after < zxid && zxid < first)?.after ?? zxid;
  }

  /** The tree has the digest that this txn carries. */
  agrees(zxid: Zxid): void {
    if (this.#since === NO_ZXID || this.#dissent !== null) {
      this.#agreedBefore = this.#agreed;
      this.#since = zxid;
      this.#dissent = null;
    }
    this.#agreed = zxid;
  }

  /** `own`: the tree's digest; null if it may be fuzzy, or have been sent a history with a hole. */
  differs(zxid: Zxid, own: { readonly hi: number; readonly lo: number } | null): void {
    if (own === null) {
      this.#since = NO_ZXID;
    } else {
      this.#dissent ??= {
        zxid,
        digest: BigInt.asIntN(64, (BigInt(own.hi) << 32n) + BigInt(own.lo)),
      };
    }
  }

  /** The next leader may have another tree. */
  roleChanges(): void {
    if (this.#dissent !== null) this.#since = NO_ZXID;
    this.#dissent = null;
  }

  get dissents(): boolean {
    return this.#dissent !== null;
  }

  get comparison(): OwnComparison {
    return {
      since: this.#since,
      agreed: this.#agreed,
      agreedBefore: this.#agreedBefore,
      dissent: this.#dissent,
    };
  }
}
