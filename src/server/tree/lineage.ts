/**
 * Derives the lineage of a tree (spec/ensemble/lineage.ts) from the txns that are applied to it.
 * Each snapshot carries the lineage, so it needs no file of its own, and outlasts a purge.
 */
import {
  type Lineage,
  lastZxidOf,
  MAX_PERIODS,
  type Period,
  type Writer,
} from "../../../spec/ensemble/lineage.ts";
import {
  counterOf,
  epochOf,
  type SessionId,
  ZERO_ZXID,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { txnId } from "../../common/protocol/lineage-text.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { isStartTxn, type Txn, type TxnBody } from "../../common/protocol/txn.ts";
import { type DataTree, nodesBelow } from "./data-tree.ts";

/**
 * A snapshot has no place for a lineage, so it is stored as an ACL with this key, which no node
 * uses. Each entry has one line of the text as its id. Apache ZooKeeper reads and drops it.
 */
export const LINEAGE_ACL = { key: -2, scheme: "zoetrope.lineage" } as const;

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

/** Applying a txn allocates nothing here, unless it begins a period. */
export class LineageRecorder {
  #periods: (Omit<Period, "last"> & { last: Zxid })[] = [];
  #lastChange = ZERO_ZXID;

  /** The time and session of the last txn. Until one is applied, there may only be its id. */
  #lastTimeMs = 0;
  #lastSessionId: SessionId | null = null;
  #lastTxnId: string | null = null;

  /** A copy, which later txns do not change. */
  get current(): Lineage {
    const sessionId = this.#lastSessionId;
    return {
      periods: this.#periods.map((period) => ({ ...period })),
      lastChange: this.#lastChange,
      lastTxnId: sessionId === null ? this.#lastTxnId : txnId(this.#lastTimeMs, sessionId),
    };
  }

  /** Continues from this lineage. */
  adopt({ periods, lastChange, lastTxnId }: Lineage): void {
    this.#periods = periods.slice(-MAX_PERIODS).map((period) => ({ ...period }));
    this.#lastChange = lastChange;
    this.#lastSessionId = null;
    this.#lastTxnId = lastTxnId;
  }

  /**
   * The tree is that of the snapshot with this zxid. A lineage that ends elsewhere is not of this
   * history: an old Apache ZooKeeper may have passed it on, or somebody has renamed the file.
   */
  loadedAt(zxid: Zxid, tree: DataTree): void {
    if (lastZxidOf(this.current) !== zxid) this.adopt(lineageShownBy(tree, zxid));
  }

  /** The log still has the txn after which the snapshot is named. */
  recordLastOfSnapshot(id: string): void {
    this.#lastTxnId ??= id;
  }

  /** Records the newest txn of the history. */
  recordTxn(txn: Txn): void {
    const { zxid, time, sessionId, body } = txn;
    const period = this.#periods[this.#periods.length - 1];

    // Zxids within an epoch are consecutive, and count from 1.
    const beginsEpoch = period?.last !== zxid - 1 || counterOf(zxid) === 1;
    if (beginsEpoch || period.first === ZERO_ZXID || isStartTxn(txn)) {
      const writer = writerOf(txn, { beginsEpoch });
      this.#periods.push({ writer, first: zxid, last: zxid, id: txnId(time, sessionId) });
      if (this.#periods.length > MAX_PERIODS) this.#periods.shift();
    } else {
      period.last = zxid;
    }

    this.#lastTimeMs = time;
    this.#lastSessionId = sessionId;
    if (changesNodes(body)) this.#lastChange = zxid;
  }
}

/** Who wrote the period that begins with this txn. No leader has the epoch 0. */
function writerOf(txn: Txn, { beginsEpoch }: { readonly beginsEpoch: boolean }): Writer {
  if (isStartTxn(txn) || epochOf(txn.zxid) === 0) return "standalone";
  return beginsEpoch ? "leader" : "unknown";
}

/** What the nodes of a snapshot without a lineage show of it. This visits every node. */
function lineageShownBy(tree: DataTree, zxid: Zxid): Lineage {
  if (zxid <= 0) return { periods: [], lastChange: ZERO_ZXID, lastTxnId: null };

  // The start of an epoch is no txn. A fuzzy snapshot has later txns too, which are replayed.
  let lastChange = 0;
  const recordChange = (at: number): void => {
    if (at > lastChange && at <= zxid && counterOf(at as Zxid) > 0) lastChange = at;
  };

  let checksum = 0;
  for (const node of nodesBelow(tree, tree.root)) {
    const aclChanges = Math.max(0, tree.aversion(node));
    recordChange(tree.mzxid(node));
    recordChange(tree.pzxid(node));

    // A change of an ACL leaves no zxid in its node, so it may have been the last txn.
    if (aclChanges > 0) recordChange(zxid);

    const hash = Math.imul((tree.mtime(node) >>> 0) ^ aclChanges, ODD_MULTIPLIER);
    checksum = (checksum + hash + (tree.pzxid(node) >>> 0)) >>> 0;
  }

  // Servers that were given copies of one snapshot recognize each other by the id.
  const id = `${zxid.toString(16)}.${checksum.toString(16)}`;
  const writer = epochOf(zxid) === 0 ? "standalone" : "unknown";
  return {
    periods: [{ writer, first: ZERO_ZXID, last: zxid, id }],
    lastChange: lastChange as Zxid,
    lastTxnId: null,
  };
}

/** Spreads the bits of a number (Knuth's multiplicative hash). */
const ODD_MULTIPLIER = 0x9e3779b1;
