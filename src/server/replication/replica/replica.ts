/**
 * This server's copy of the replicated state. The roles (leader, learner, standalone) decide when a
 * txn is committed, and then deliver it here. The replica applies the txn to the tree, keeps it in
 * the committed log for learners that are behind, and has its client answered.
 *
 * An "entry" is a txn in serialized form, as in the log and in a PROPOSAL.
 */
import type { OwnComparison } from "../../../../spec/suspicion/divergence.ts";
import { formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import { reportProgress } from "../../../common/progress.ts";
import { JuteError } from "../../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { decodeTxn, type Txn, type TxnBody } from "../../../common/protocol/txn.ts";
import type { NamespaceSizes, ServerCounters } from "../../../common/telemetry/counters.ts";
import type { Tracer } from "../../../common/telemetry/tracer.ts";
import { threshold } from "../../../common/threshold.ts";
import type { TimeSlice } from "../../../common/time-slice.ts";
import type { Storage } from "../../persistence/storage.ts";
import type { ClientService } from "../../requests/client-service.ts";
import type { Database } from "../../tree/database.ts";
import { TreeSnapshotter } from "../../tree/tree-snapshotter.ts";
import type { SnapshotSink } from "../links/leader-connection.ts";
import type { CommittedLog } from "./committed-log.ts";

/** The tree as a stream in slices (TreeSnapshotter in src/server/tree). */
export interface SnapshotSlices {
  /** The next slice of about this many nodes, valid until the next call; null at the end. */
  next(budgetNodes: number): Buffer | null;

  close(): void;
}

/** What the roles need from the replica. The model checker implements it with plain data. */
export interface RoleState {
  readonly committedLog: CommittedLog;

  /** The zxid of the last txn in the tree. */
  readonly lastProcessed: Zxid;

  /** Log size in bytes above which a learner gets a snapshot instead of txns from the log. */
  readonly maxLogBytes: number;

  /**
   * Copies an entry that is valid only during the call; the copy is valid until the committed log
   * removes the txn.
   * @throws JuteError if it is not a txn with this zxid
   */
  keep(zxid: Zxid, entry: Buffer): Buffer;

  /**
   * Whether this turn has time for another txn. If not, a serving role leaves its committed txns
   * for the next turn, as if the packets that commit them had been slower.
   */
  hasTime(): boolean;

  /** Applies a committed txn and answers its client. Called in zxid order, once for each txn. */
  deliver(zxid: Zxid, entry: Buffer): void;

  /**
   * Says whether the tree is exactly the result of the committed txns up to `lastProcessed`. It is
   * not until an epoch is established: a tree from a snapshot may contain parts of later txns, and
   * txns that are applied before then may still be truncated.
   */
  setExact(setExact: boolean): void;

  /** The tree as a stream for a learner (SNAP). */
  slices(): SnapshotSlices;

  /** Prepares to receive a leader's stream; the tree is empty from now on. */
  receive(zxid: Zxid): SnapshotSink;

  /** The stream has ended: the tree is the leader's as of this txn. */
  received(zxid: Zxid): void;
}

export interface ReplicaOptions {
  readonly database: Database;
  readonly storage: Storage;
  readonly service: ClientService;
  readonly committedLog: CommittedLog;
  readonly counters: ServerCounters;
  readonly environment: Pick<Environment, "wallMs">;
  readonly logger: Logger;
  readonly tracer: Tracer | null;

  /** The time of each turn in which txns are applied. */
  readonly slice: TimeSlice;

  /** Called when a txn that changes the members of the ensemble was applied, with their list. */
  reconfigured(configuration: string): void;
}

/**
 * zookeeper.snapshotSizeFactor: if the range of the log is longer than this fraction of the
 * snapshot, a snapshot is sent instead.
 */
const SNAPSHOT_SIZE_FACTOR = 0.33;

/** A range of the log up to this size is always sent instead of a snapshot. */
const MIN_LOG_BYTES = 2 ** 20;

/**
 * Size of the cache of decoded txns, a power of two. If more txns wait for their commit, some are
 * decoded twice.
 */
const DECODED_TXNS = threshold("decoded txns", 4096, 2);

export class Replica implements RoleState {
  readonly database: Database;
  readonly committedLog: CommittedLog;
  readonly #storage: Storage;
  readonly #service: ClientService;
  readonly #counters: ServerCounters;
  readonly #environment: Pick<Environment, "wallMs">;
  readonly #logger: Logger;
  readonly #tracer: Tracer | null;
  readonly #slice: TimeSlice;
  readonly #reconfigured: ReplicaOptions["reconfigured"];

  /** Received txns that wait for their commit, indexed by the low bits of their zxids. */
  readonly #decoded = new Array<{ readonly entry: Buffer; readonly txn: Txn } | null>(
    DECODED_TXNS.value,
  ).fill(null);

  #hasLoggedMismatch = false;

  constructor(options: ReplicaOptions) {
    this.database = options.database;
    this.committedLog = options.committedLog;
    this.#storage = options.storage;
    this.#service = options.service;
    this.#counters = options.counters;
    this.#environment = options.environment;
    this.#logger = options.logger;
    this.#tracer = options.tracer;
    this.#slice = options.slice;
    this.#reconfigured = options.reconfigured;
  }

  get lastProcessed(): Zxid {
    return this.database.lastProcessedZxid;
  }

  get maxLogBytes(): number {
    return Math.max(MIN_LOG_BYTES, this.database.approximateDataSize * SNAPSHOT_SIZE_FACTOR);
  }

  /**
   * Copies an entry that the leader has sent. The entry is decoded now, and not only at its commit:
   * once it is logged, an entry that cannot be read would keep this server from starting.
   */
  keep(zxid: Zxid, received: Buffer): Buffer {
    const entry = this.committedLog.memory.keep(zxid, received);
    const txn = decodeTxn(entry);
    if (txn.zxid !== zxid) {
      throw new JuteError(
        "OUT_OF_RANGE",
        `A packet with the zxid ${formatZxid(zxid)} contains the transaction ` +
          `${formatZxid(txn.zxid)} instead`,
        0,
      );
    }

    this.#counters.proposalMs.add(Math.max(0, this.#environment.wallMs() - txn.time));
    this.#decoded[zxid & (DECODED_TXNS.value - 1)] = { entry, txn };
    return entry;
  }

  setExact(exact: boolean): void {
    this.database.exact = exact;
    this.database.agreement.forgetDissent();
    if (!exact) this.#decoded.fill(null);

    // This comes before the first new txn, so that the snapshot needs only one log after it.
    if (exact) this.#storage.snapshots.takeIfOwed();
  }

  /** How the digest of this tree compares with the leader's digests, which the txns carry. */
  get comparison(): OwnComparison {
    return this.database.agreement.comparison;
  }

  slices(): SnapshotSlices {
    const source = new TreeSnapshotter(this.database);
    const next = (budgetNodes: number): Buffer | null => {
      source.recycle();
      return source.next(budgetNodes);
    };
    return { next, close: () => source.close() };
  }

  receive(zxid: Zxid): SnapshotSink {
    return this.#storage.snapshots.receiveTree(zxid);
  }

  received(zxid: Zxid): void {
    this.database.loadedAt(zxid);
  }

  hasTime(): boolean {
    return !this.#slice.isOver();
  }

  /** Applies a committed txn that is given as an entry, as on a learner. */
  deliver(zxid: Zxid, entry: Buffer): void {
    const slot = zxid & (DECODED_TXNS.value - 1);
    const decoded = this.#decoded[slot];
    this.#decoded[slot] = null;

    // A later txn may have taken the slot, or the entry may come from this server's own log.
    const txn = decoded?.entry === entry ? decoded.txn : decodeTxn(entry);
    assert(
      txn.zxid === zxid,
      "A committed log entry contains the transaction with the zxid of that commit.",
    );

    this.#counters.commitsReceived++;
    this.deliverTxn(txn, entry);
  }

  /** Applies a committed txn and answers its client. Watches fire before any reply. */
  deliverTxn(txn: Txn, entry: Buffer): void {
    const { database } = this;
    const { body } = txn;
    assert(txn.zxid > database.lastProcessedZxid, "Commits come in zxid order, each once.");
    if (this.#tracer !== null) this.#tracer.applied(txn.zxid);

    // Tree and committed log change together: a gap in the list would be passed on to learners.
    const result = database.apply(txn);
    this.committedLog.add(txn.zxid, entry);
    if (body.type === OpCode.reconfig) this.#reconfigured(body.data?.toString("utf8") ?? "");

    this.#counters.txnsApplied++;
    countWrites(this.#counters.writeSizes, body);
    this.#counters.propagationMs.add(Math.max(0, this.#environment.wallMs() - txn.time));

    // Only in an established epoch is an applied txn sure to be committed. The storage records
    // that, so that this server can refuse a leader that would truncate the txn.
    if (database.exact) this.#storage.log.markCommitted(txn.zxid);
    if (txn.digest !== null && database.agreement.hasDissent) this.#reportMismatch(txn);

    this.#service.committed(txn, result);

    // A running snapshot may pick up the changes of this txn. If the txn can still be truncated,
    // that must not happen: nothing could remove its changes from the snapshot.
    if (database.exact) {
      this.#storage.snapshots.takeIfDue();
    } else {
      this.#storage.snapshots.postpone();
    }
  }

  /**
   * A digest that differs from the leader's is only logged, once, because the leader may be the one
   * that is wrong. It takes a quorum to decide that (spec/suspicion/divergence.ts).
   */
  #reportMismatch({ zxid, type }: Txn): void {
    this.#counters.digestMismatches++;
    if (this.#hasLoggedMismatch) return;

    this.#hasLoggedMismatch = true;
    this.#logger({
      level: "error",
      message:
        "this server's znodes differ from its leader's after the same " +
        "transaction: digest mismatch",
      data: { zxid: `0x${zxid.toString(16)}`, type },
    });
  }
}

/** Adds the size of path and data of each node that a txn writes to the metrics. */
function countWrites(sizes: NamespaceSizes, body: TxnBody): void {
  if (body.type === OpCode.multi) {
    for (const part of body.txns) {
      reportProgress();
      countWrites(sizes, part);
    }
  } else if (body.type === OpCode.closeSession) {
    for (const path of body.paths ?? []) sizes.add(path ?? "", path?.length ?? 0);
  } else if ("data" in body) {
    sizes.add(body.path ?? "", (body.path?.length ?? 0) + (body.data?.length ?? 0));
  } else if (body.type === OpCode.delete || body.type === OpCode.deleteContainer) {
    sizes.add(body.path ?? "", body.path?.length ?? 0);
  }
}
