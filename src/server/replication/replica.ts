/**
 * This server's copy of the replicated state. Every committed txn passes through it to the tree,
 * the committed log and the clients. The roles decide when a txn is committed.
 */
import type { OwnComparison } from "../../../spec/suspicion/divergence.ts";
import { formatZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import type { Environment, Logger } from "../../common/io/environment.ts";
import { JuteError } from "../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { decodeTxn, type Txn, type TxnBody } from "../../common/protocol/txn.ts";
import type { NamespaceSizes, ServerCounters } from "../../common/telemetry/counters.ts";
import type { Tracer } from "../../common/telemetry/tracer.ts";
import { threshold } from "../../common/threshold.ts";
import type { Storage } from "../persistence/storage.ts";
import type { ClientService } from "../requests/client-service.ts";
import type { Database } from "../tree/database.ts";
import { TreeSnapshotter } from "../tree/tree-snapshotter.ts";
import type { CommittedLog } from "./committed-log.ts";
import type { SnapshotSlices } from "./leader/history-sender.ts";
import type { SnapshotSink } from "./leader-connection.ts";

/** The replicated tree, and the committed txns that are kept for learners. */
export interface RoleState {
  readonly committedLog: CommittedLog;
  readonly lastProcessed: Zxid;
  /** Log size in bytes above which a learner gets a snapshot instead of txns from the log. */
  readonly mostLogBytes: number;
  /**
   * Copies an entry that is valid only during the call; the copy is valid until the committed log
   * removes the txn.
   * @throws JuteError if it is not a txn with this zxid
   */
  keep(zxid: Zxid, entry: Buffer): Buffer;
  /** Applies a committed txn and answers its client. Called in zxid order, once for each txn. */
  deliver(zxid: Zxid, entry: Buffer): void;
  /**
   * False until an epoch is established: the tree may contain later txns too, and those that are
   * applied may be lost.
   */
  exact(exact: boolean): void;
  /** The last txn before `zxid` if this history is known to lack that one; otherwise `zxid`. */
  lastUpTo(zxid: Zxid): Zxid;
  /** The tree as a stream for a learner. */
  slices(): SnapshotSlices;
  /** Prepares to receive a leader's stream; the tree is empty from now on. */
  receive(zxid: Zxid): SnapshotSink;
  /** The stream has ended: the tree is the leader's as of this txn. */
  received(zxid: Zxid, epochEnds: Buffer | null): void;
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
}

/**
 * zookeeper.snapshotSizeFactor: if the range of the log is longer than this fraction of the
 * snapshot, a snapshot is sent instead.
 */
const SNAPSHOT_SIZE_FACTOR = 0.33;

/** A power of two. If more txns wait for their commit, some are decoded twice. */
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
  /** Received txns that wait for their commit, by the low bits of their zxids. */
  readonly #decoded = new Array<{ readonly entry: Buffer; readonly txn: Txn } | null>(
    DECODED_TXNS.value,
  ).fill(null);
  #digestMismatchTold = false;
  /** Called for a txn that changes the members of the ensemble. */
  reconfigured: (configuration: string) => void = () => {};

  constructor(options: ReplicaOptions) {
    this.database = options.database;
    this.committedLog = options.committedLog;
    this.#storage = options.storage;
    this.#service = options.service;
    this.#counters = options.counters;
    this.#environment = options.environment;
    this.#logger = options.logger;
    this.#tracer = options.tracer;
  }

  get lastProcessed(): Zxid {
    return this.database.lastProcessedZxid;
  }

  get mostLogBytes(): number {
    return Math.max(1 << 20, this.database.approximateDataSize * SNAPSHOT_SIZE_FACTOR);
  }

  /**
   * The entry is decoded now: once logged, one that cannot be read would keep this server from
   * starting.
   */
  keep(zxid: Zxid, received: Buffer): Buffer {
    const entry = this.committedLog.memory.keep(zxid, received);
    const txn = decodeTxn(entry);
    if (txn.zxid !== zxid) {
      throw new JuteError(
        "OUT_OF_RANGE",
        `txn ${formatZxid(txn.zxid)} is sent as ${formatZxid(zxid)}`,
        0,
      );
    }
    this.#counters.proposalMs.add(Math.max(0, this.#environment.wallMs() - txn.time));
    this.#decoded[zxid & (DECODED_TXNS.value - 1)] = { entry, txn };
    return entry;
  }

  exact(exact: boolean): void {
    this.database.exact = exact;
    this.database.lineage.forgetDissent();
    if (!exact) this.#decoded.fill(null);
  }

  /** How the tree compares with the digests in its txns. */
  get comparison(): OwnComparison {
    return this.database.lineage.comparison;
  }

  lastUpTo(zxid: Zxid): Zxid {
    return this.database.lineage.lastUpTo(Math.min(zxid, this.lastProcessed) as Zxid);
  }

  slices(): TreeSnapshotter {
    return new TreeSnapshotter(this.database);
  }

  receive(zxid: Zxid): SnapshotSink {
    return this.#storage.snapshots.receiveTree(zxid);
  }

  received(zxid: Zxid, epochEnds: Buffer | null): void {
    if (epochEnds !== null) this.database.lineage.inherit(epochEnds, zxid);
    this.database.lastProcessedZxid = zxid;
  }

  deliver(zxid: Zxid, entry: Buffer): void {
    const decoded = this.#decoded[zxid & (DECODED_TXNS.value - 1)];
    this.#decoded[zxid & (DECODED_TXNS.value - 1)] = null;
    const txn = decoded?.entry === entry ? decoded.txn : decodeTxn(entry);
    assert(txn.zxid === zxid, "An entry is the txn it is announced as.");
    this.#counters.commitsReceived++;
    this.deliverTxn(txn, entry);
  }

  /** Applies a committed txn. Watches fire before any reply. */
  deliverTxn(txn: Txn, entry: Buffer): void {
    const { database } = this;
    assert(txn.zxid > database.lastProcessedZxid, "Commits come in zxid order, each once.");
    if (this.#tracer !== null) this.#tracer.applied(txn.zxid);
    const result = database.apply(txn);
    this.committedLog.add(txn.zxid, entry);
    const { body } = txn;
    if (body.type === OpCode.reconfig) this.reconfigured(body.data?.toString("utf8") ?? "");
    this.#counters.txnsApplied++;
    countWrites(this.#counters.writeSizes, body);
    this.#counters.propagationMs.add(Math.max(0, this.#environment.wallMs() - txn.time));
    if (database.exact) this.#storage.log.markCommitted(txn.zxid);
    if (txn.digest !== null && database.lineage.hasDissent) this.#reportMismatch(txn);
    this.#service.committed(txn, result);
    // The txn may be truncated later, but nothing could remove its parts from a snapshot with an
    // earlier zxid.
    if (!database.exact) {
      this.#storage.snapshots.postpone();
    } else {
      this.#storage.snapshots.takeIfDue();
    }
  }

  /**
   * A mismatch alone is only reported, once: the leader may be the one that is wrong
   * (spec/suspicion/divergence.ts).
   */
  #reportMismatch({ zxid, type }: Txn): void {
    this.#counters.digestMismatches++;
    if (this.#digestMismatchTold) return;
    this.#digestMismatchTold = true;
    this.#logger({
      level: "error",
      message: "the tree differs from its leader's: digest mismatch",
      data: { zxid: `0x${zxid.toString(16)}`, type },
    });
  }
}

/** Path and data of each node that is created, changed or deleted. */
function countWrites(sizes: NamespaceSizes, body: TxnBody): void {
  if (body.type === OpCode.multi) {
    for (const part of body.txns) countWrites(sizes, part);
  } else if (body.type === OpCode.closeSession) {
    for (const path of body.paths ?? []) sizes.add(path ?? "", path?.length ?? 0);
  } else if ("data" in body) {
    sizes.add(body.path ?? "", (body.path?.length ?? 0) + (body.data?.length ?? 0));
  } else if (body.type === OpCode.delete || body.type === OpCode.deleteContainer) {
    sizes.add(body.path ?? "", body.path?.length ?? 0);
  }
}
