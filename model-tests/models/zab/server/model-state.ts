/**
 * A server's tree in the Zab model. It stands in for Replica (src/server/replication). Zab does not
 * depend on what a txn does, so the tree is simply the list of the txns that were applied.
 */

import { type History, lastZxid, type Txn } from "../../../../spec/invariants/zab-view.ts";
import { ZERO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../../src/common/assert.ts";
import type { SnapshotSink } from "../../../../src/server/replication/links/leader-connection.ts";
import type { CommittedLog } from "../../../../src/server/replication/replica/committed-log.ts";
import type {
  RoleState,
  SnapshotSlices,
} from "../../../../src/server/replication/replica/replica.ts";
import { LineageRecorder } from "../../../../src/server/tree/lineage.ts";
import type { Recovered } from "./model-disk.ts";
import { entryOf, proposalOf, snapshotBytes, txnOf, txnsOf } from "./values.ts";

export interface TreeState {
  /** Applied txns; empty while a leader's snapshot replaces them. */
  readonly tree: History;

  /** The contents of the committedLog: the last txns, kept in memory for learners. */
  readonly window: History;

  /** Zxid of an empty tree: zero, or NO_ZXID on a disk that has lost everything. */
  readonly emptyAt: Zxid;
}

/** A leader's snapshot arrives as a single packet: see `Member`. */
const NO_SINK: SnapshotSink = { push: () => {}, done: false, rest: () => Buffer.alloc(0) };

export class ModelState implements RoleState {
  readonly committedLog: CommittedLog;
  readonly maxLogBytes = 0;

  /** The search delays commits by delaying their packets. */
  readonly hasTime = (): boolean => true;

  /** Called for each txn after it was applied. */
  applied: (txn: Txn) => void = () => {};

  tree: History;
  #emptyAt: Zxid;

  constructor(committedLog: CommittedLog, { tree, window, emptyAt }: TreeState) {
    this.committedLog = committedLog;
    for (const txn of window) committedLog.add(txn[0], entryOf(txn));
    this.tree = tree;
    this.#emptyAt = emptyAt;
  }

  get state(): TreeState {
    return {
      tree: this.tree,
      window: txnsOf(this.committedLog.after(-1 as Zxid)),
      emptyAt: this.#emptyAt,
    };
  }

  get lastProcessed(): Zxid {
    return this.tree.length === 0 ? this.#emptyAt : lastZxid(this.tree);
  }

  /** The same as `lastProcessed`, under the name that production's Database has for it. */
  get lastProcessedZxid(): Zxid {
    return this.lastProcessed;
  }

  /** Production keeps the lineage with the tree. Here it is derived again whenever it is needed. */
  get lineage(): LineageRecorder {
    const recorder = new LineageRecorder();
    for (const txn of this.tree) recorder.recordTxn(proposalOf(txn).txn);
    return recorder;
  }

  keep(_zxid: Zxid, entry: Buffer): Buffer {
    return entry;
  }

  setExact(): void {}

  deliver(zxid: Zxid, entry: Buffer): void {
    const txn = txnOf(zxid, entry);
    assert(txn[0] > this.lastProcessed, "Commits come in zxid order, each once.");

    this.tree = [...this.tree, txn];
    this.committedLog.add(txn[0], entryOf(txn));
    this.applied(txn);
  }

  /** A snapshot for a learner, in a single slice. */
  slices(): SnapshotSlices {
    let bytes: Buffer | null = snapshotBytes(this.tree);
    return {
      next: () => {
        const slice = bytes;
        bytes = null;
        return slice;
      },
      close: () => {},
    };
  }

  /** A leader's snapshot begins to arrive. */
  receive(): SnapshotSink {
    this.tree = [];
    return NO_SINK;
  }

  received(): void {}

  /** Called when the whole snapshot has arrived. */
  replace(tree: History): void {
    this.tree = tree;
    this.#emptyAt = ZERO_ZXID;
  }

  recovered({ tree, fact, replayed }: Recovered): void {
    this.tree = tree;
    if (tree.length === 0) this.#emptyAt = fact.lastZxid;
    this.committedLog.clear();
    for (const txn of replayed) this.committedLog.add(txn[0], entryOf(txn));
  }
}
