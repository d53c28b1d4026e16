/**
 * What a server knows about the history that led to its tree, beyond the tree itself. The Database
 * updates it with each txn. It has three parts (see docs/decisions/0014-repair-from-peers.md):
 *
 * - Where each epoch ended. With this, a leader can tell whether a learner's last txn belongs to
 *   the ensemble's history, even when the log of that time is gone.
 * - Its last txn, and its last change of a node. With these, two servers can tell whether they have
 *   the same history, and not only the same zxids (spec/ensemble/histories.ts).
 * - How the tree's digest compared with the leader's, which each txn carries. Servers exchange this
 *   in heartbeats, so that a quorum can tell whose tree is wrong. A "dissent" is the first txn at
 *   which the two digests differed.
 */
import type { Stamp } from "../../../spec/ensemble/histories.ts";
import type { OwnComparison } from "../../../spec/suspicion/divergence.ts";
import { NO_ZXID, type SessionId, ZERO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import type { Txn, TxnBody } from "../../common/protocol/txn.ts";

/** Older epochs are forgotten. */
const MAX_EPOCHS = 1000;

/** An entry of `epochEnds` consists of two zxids, as big-endian longs. */
const ZXID_BYTES = 8;
const EPOCH_BYTES = 2 * ZXID_BYTES;

/** The maximum size of `Lineage.epochEnds`. */
export const MAX_EPOCH_ENDS_BYTES = MAX_EPOCHS * EPOCH_BYTES;

/**
 * Whether this txn has changed a node. It does not matter who has asked for it: when a server
 * removes an ephemeral or a TTL node, the next client in line takes the lock.
 */
export function changesNodes(body: TxnBody): boolean {
  switch (body.type) {
    case OpCode.closeSession:
      // Apache ZooKeeper has the list only since 3.6. Without it, the session may have had nodes.
      return body.paths === null || body.paths.length > 0;
    case OpCode.createSession:
    case OpCode.check:
    case OpCode.error:
      return false;
    case OpCode.multi:
      return body.txns.some(changesNodes) && !body.txns.some(({ type }) => type === OpCode.error);
    default:
      return true;
  }
}

/** A stamp that is overwritten for each txn, so that applying a txn allocates nothing. */
class LatestStamp {
  zxid = NO_ZXID;
  timeMs = 0;
  sessionId: SessionId | null = null;

  set(zxid: Zxid, timeMs: number, sessionId: SessionId | null): void {
    this.zxid = zxid;
    this.timeMs = timeMs;
    this.sessionId = sessionId;
  }

  get value(): Stamp | null {
    const { zxid, timeMs, sessionId } = this;
    return zxid === NO_ZXID ? null : { zxid, timeMs, sessionId };
  }
}

/** The lineage of one tree. A tree that is loaded from a snapshot starts a new one. */
export class Lineage {
  /** For each epoch, oldest first: its `first` txn, which came directly `after` that other txn. */
  readonly #epochs: { readonly after: Zxid; readonly first: Zxid }[] = [];

  /**
   * The digests were equal after every txn from `#since` to `#agreed`. NO_ZXID if none is known.
   */
  #since = NO_ZXID;
  #agreed = NO_ZXID;

  /** The last txn before `#since` at which the digests were equal. */
  #agreedBefore = NO_ZXID;

  /** The first txn after `#agreed` at which the digests differed, with this tree's digest. */
  #dissent: OwnComparison["dissent"] = null;

  readonly #lastTxn = new LatestStamp();
  readonly #lastChange = new LatestStamp();

  /** The zxid of the snapshot from which the tree was loaded. */
  #loadedAt = ZERO_ZXID;

  /** Records that the tree comes from a snapshot, whose txns are not known one by one. */
  recordSnapshot(zxid: Zxid): void {
    this.#loadedAt = zxid;
  }

  /** Records the txn after which that snapshot is named, if the log still has it. */
  recordLastOfSnapshot({ zxid, timeMs, sessionId }: Stamp): void {
    this.#lastTxn.set(zxid, timeMs, sessionId);
  }

  /** Records the newest txn of the history. */
  recordTxn({ zxid, time, sessionId, body }: Txn): void {
    this.#lastTxn.set(zxid, time, sessionId);
    if (changesNodes(body)) this.#lastChange.set(zxid, time, sessionId);
  }

  /** null if no txn is known since the snapshot. */
  get lastTxn(): Stamp | null {
    return this.#lastTxn.value;
  }

  /** The last txn that `changesNodes`; null if there was none since the snapshot. */
  get lastChange(): Stamp | null {
    return this.#lastChange.value;
  }

  /** No node has changed after this zxid. */
  get changedUpTo(): Zxid {
    return Math.max(this.#loadedAt, this.#lastChange.zxid) as Zxid;
  }

  /** Records that the txn `first` followed directly after the txn `after` of an earlier epoch. */
  recordEpochStart(after: Zxid, first: Zxid): void {
    this.#epochs.push({ after, first });
    if (this.#epochs.length > MAX_EPOCHS) this.#epochs.shift();
  }

  /**
   * Where the epochs have ended, encoded as pairs of longs. The format of a snapshot has no place
   * for this, so these bytes are stored and sent beside the snapshot.
   */
  get epochEnds(): Buffer {
    const longs = this.#epochs.flatMap(({ after, first }) => [BigInt(after), BigInt(first)]);
    const bytes = Buffer.alloc(ZXID_BYTES * longs.length);
    for (const [index, long] of longs.entries()) bytes.writeBigInt64BE(long, ZXID_BYTES * index);
    return bytes;
  }

  /** Adopts the `epochEnds` that came with a snapshot of `zxid`. Later epochs are left out. */
  inherit(epochEnds: Buffer, zxid: Zxid): void {
    const zxidAt = (at: number) => Number(epochEnds.readBigInt64BE(at)) as Zxid;
    for (let at = 0; at + EPOCH_BYTES <= epochEnds.length; at += EPOCH_BYTES) {
      const after = zxidAt(at);
      const first = zxidAt(at + ZXID_BYTES);
      if (after < first && first <= zxid) this.recordEpochStart(after, first);
    }
  }

  /**
   * The last txn of this history that is not after `zxid`. That is `zxid` itself, unless its epoch
   * is known to have ended earlier.
   */
  lastUpTo(zxid: Zxid): Zxid {
    return this.#epochs.find(({ after, first }) => after < zxid && zxid < first)?.after ?? zxid;
  }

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
