/**
 * The types that the storage shares with the rest of the server: its configuration, the facts that
 * it reports, and the callbacks with which its log is read.
 *
 * A fact says that something has become durable, or has failed. The server must not acknowledge a
 * txn or an epoch before the storage has reported the fact for it.
 */
import type { Declaration } from "../../../spec/ensemble/standing.machine.ts";
import type { StorageFailure } from "../../../spec/storage/recovery-setup.ts";
import type { Epoch, Zxid } from "../../../spec/vocabulary.ts";
import type { Effects } from "../../common/io/inputs-and-effects.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import type { ServerCounters } from "../../common/telemetry/counters.ts";
import type { Tracer } from "../../common/telemetry/tracer.ts";
import type { SnapshotCompression } from "./file-names.ts";

/** The two epoch files, by their names. */
export type EpochKind = "acceptedEpoch" | "currentEpoch";

export type { StorageFailure };

/**
 * Why a snapshot was taken.
 * - due: enough txns were logged since the last snapshot.
 * - requested: an operator or the scrubber has asked for it.
 * - received: the tree came from a leader (SNAP), and replaces the history on disk.
 */
export type SnapshotReason = "due" | "requested" | "received";

export type StorageFact =
  /**
   * The database has been loaded from snapshot and log. `lastZxid` is NO_ZXID for an empty
   * directory that is not trusted. Epochs are those of `lastZxid` if the server keeps no epoch
   * files (standalone).
   */
  | {
      readonly type: "RECOVERED";
      readonly lastZxid: Zxid;
      readonly currentEpoch: Epoch;
      readonly acceptedEpoch: Epoch;
      /**
       * The zxid passed to `truncate`; null after `recover`. `lastZxid` can be smaller: then this
       * server never had the txns in between, and a DIFF is not sufficient.
       */
      readonly truncatedTo: Zxid | null;
      /**
       * The files are damaged, and have been left as they are. The server has no history until it
       * has called `repair` and received a leader's tree.
       */
      readonly damaged?: true;
      /** The second line of currentEpoch, if any; also set for a standalone server. */
      readonly epochMetadata?: string;
      /** What the operator has said with a file in dataDir. */
      readonly declaration?: Declaration;
      /** Only with `appliesOnlyCommitted`: which txns of the log are not in the database. */
      readonly commits?: KnownCommits;
      /** With `damaged`: the last txn that the lost history is known to have had committed. */
      readonly hadCommitted?: Zxid;
    }
  /** Everything appended up to this zxid is durable. Sent once per group, in order. */
  | { readonly type: "LOG_APPENDED"; readonly upTo: Zxid }
  /** The epoch file is durable. */
  | { readonly type: "EPOCH_WRITTEN"; readonly kind: EpochKind; readonly epoch: Epoch }
  /** The metadata in currentEpoch has changed, and the epoch has not. */
  | { readonly type: "EPOCH_METADATA_WRITTEN" }
  /** The id of the ensemble is durable. */
  | { readonly type: "IDENTITY_WRITTEN" }
  /** The secret for the passwords of sessions is durable. */
  | { readonly type: "SECRET_WRITTEN" }
  /** After `distrust`: the disk says that this server has no vote until it has been repaired. */
  | { readonly type: "VOTE_REVOKED" }
  /** The scrubber has found a damaged epoch file, and has written it again. */
  | { readonly type: "EPOCH_FILE_RESTORED" }
  /** The snapshot is complete, durable, and has its final name. */
  | { readonly type: "SNAPSHOT_TAKEN"; readonly reason: SnapshotReason; readonly zxid: Zxid }
  /**
   * Final: storage writes and acknowledges nothing more, and only a new process may read the disk
   * again.
   */
  | ({ readonly type: "STORAGE_FAILED" } & StorageFailure);

export type RecoveredFact = Extract<StorageFact, { type: "RECOVERED" }>;

/** All facts except LOG_APPENDED, which is so frequent that listeners get it without an object. */
export type RareFact = Exclude<StorageFact, { type: "LOG_APPENDED" }>;

/**
 * The host has found the log directory empty, although there was a log. Recovery could not notice
 * that, because the snapshots alone look like a whole history.
 */
export interface LostLog {
  readonly damage: StorageFailure;

  /**
   * Called when the server has durably given up its vote and its snapshots, so that a new log may
   * begin.
   */
  givenUp(): void;
}

export interface LoggedTxn {
  readonly zxid: Zxid;
  /** The encoded txn: header, record and digest, as in a PROPOSAL. */
  readonly entry: Buffer;
}

/** The result of a recovery that has applied only the txns that are known to be committed. */
export interface KnownCommits {
  /** The last zxid that is known to be committed. */
  readonly upTo: Zxid;
  /** The later txns of the log that are not in the database, oldest first. */
  readonly beyond: readonly LoggedTxn[];
}

export interface StorageConfig {
  /**
   * Whether to keep acceptedEpoch and currentEpoch, as members of an ensemble do. A standalone
   * server ignores these files.
   */
  readonly epochFiles: boolean;

  /**
   * Whether dataLogDir differs from dataDir. If so, a snapshot among the logs or a log among the
   * snapshots stops the start.
   */
  readonly separateLogDir: boolean;

  /**
   * The number of txns after which a snapshot is due. The actual number is chosen at random between
   * half and all of it, so that the servers of an ensemble do not all write at once. null means
   * DEFAULT_SNAP_COUNT, or more txns while the log is small compared with the tree.
   */
  readonly snapCount: number | null;

  /** Log size in bytes after which a snapshot is due, randomized in the same way. */
  readonly snapSizeLimitBytes: number;

  /** The compression of the snapshots that this server writes (`snapshot.compression.method`). */
  readonly compression: SnapshotCompression;

  /** Bytes by which a log file is extended at a time; 0 = no preallocation. */
  readonly preAllocSizeBytes: number;

  /** Number of snapshots that a purge keeps. */
  readonly snapRetainCount: number;

  /**
   * Whether the log is synced before its txns are acknowledged. With `forceSync=no`, a power
   * failure may lose acknowledged txns.
   */
  readonly forceSync: boolean;

  /** A write to the log that takes longer than this causes a warning. */
  readonly fsyncWarningThresholdMs: number;

  /**
   * Whether to write the digest section into snapshots and to expect it there (`digest.enabled`).
   */
  readonly digestEnabled: boolean;

  /**
   * Whether empty directories start with an empty tree at zxid 0 (`db.autocreate`); otherwise they
   * do only if the file `initialize` exists.
   */
  readonly autoCreate: boolean;

  /** Whether to start from logs without any snapshot (`snapshot.trust.empty`). */
  readonly trustEmptySnapshot: boolean;

  /**
   * Whether txns and snapshots are written. With `syncEnabled=false`, nothing is written except
   * acceptedEpoch, and the history continues only in memory. That is only for observers, whose acks
   * are not counted.
   */
  readonly logsTxns: boolean;

  /** Whether a start applies only txns that are known to be committed (`readonlymode.enabled`). */
  readonly appliesOnlyCommitted: boolean;

  /** Half ticks between two readings of all files by the scrubber (`zoetrope.scrubInterval`). */
  readonly stepsBetweenScrubs: number;

  /** For commands that only check files: recovery loads no nodes from a snapshot. */
  readonly withoutTree?: boolean;
}

export const DEFAULT_SNAP_COUNT = 100_000;

export const DEFAULT_STORAGE_CONFIG: StorageConfig = {
  epochFiles: true,
  separateLogDir: false,
  snapCount: null,
  snapSizeLimitBytes: 4 * 2 ** 30,
  compression: "none",
  preAllocSizeBytes: 64 * 2 ** 20,
  snapRetainCount: 3,
  forceSync: true,
  fsyncWarningThresholdMs: 1000,
  digestEnabled: true,
  autoCreate: true,
  trustEmptySnapshot: false,
  logsTxns: true,
  appliesOnlyCommitted: false,
  stepsBetweenScrubs: 0,
};

/** The metrics that the storage updates. */
export type StorageCounters = Pick<
  ServerCounters,
  | "fsyncMs"
  | "groupTxns"
  | "recoveredTxns"
  | "slowFsyncs"
  | "snapshotMs"
  | "snapshotsFailed"
  | "recoveryMs"
  | "repairs"
  | "scrubRounds"
  | "scrubFindings"
>;

/**
 * Receives each txn that recovery replays, oldest first. `entry` stays valid; it is a view into the
 * chunk that was read.
 */
export type ReplayedTxn = (txn: Txn, entry: Buffer) => void;

/**
 * Why reading the log for a learner has ended. After all but `complete`, a snapshot must be sent.
 * - complete: the visitor has received the whole range.
 * - missing: the log does not reach back to the beginning of the range.
 * - gap: txns of the range are not in the log.
 * - tooLarge: sending a snapshot is cheaper.
 * - failed: the disk has failed or hangs, or the history is being replaced. This is the only bad
 *   end that can come after the visitor has received entries.
 */
export type LogReadingEnd = "complete" | "missing" | "gap" | "tooLarge" | "failed";

/** Receives the entries of the log, oldest first. */
export interface LogVisitor {
  /**
   * The first entry is the newest one with a zxid <= `from`. `entry` stays valid after the call.
   * @returns false to pause the reading until `resume` is called
   */
  entry(zxid: Zxid, entry: Buffer): boolean;

  end(outcome: LogReadingEnd): void;
}

/** Controls a reading of the log that is under way. */
export interface LogReading {
  /** Continues after the visitor has returned false. */
  resume(): void;
  /** Ends the reading; the visitor is not called any more. */
  cancel(): void;
}

/** Writes a fact that the disk has confirmed to the trace. */
export function traceFact(tracer: Tracer, fact: RareFact): void {
  switch (fact.type) {
    case "RECOVERED":
      return tracer.persisted(fact.type, fact.lastZxid, fact.currentEpoch, fact.acceptedEpoch);
    case "EPOCH_WRITTEN":
      return tracer.persisted(fact.type, fact.kind, fact.epoch);
    case "SNAPSHOT_TAKEN":
      return tracer.persisted(fact.type, fact.zxid);
    case "STORAGE_FAILED":
      return tracer.persisted(fact.type, fact.code);
  }
}

/**
 * Records a turn's writes and renames in the trace, so that a check of the trace can see that each
 * fact comes after the writes that it depends on.
 */
export function traceWrites(tracer: Tracer, effects: Effects): void {
  for (const effect of effects) {
    if (effect.type === "disk.write") {
      tracer.diskRequested(effect.id, effect.type, `${effect.area}/${effect.file}`, effect.sync);
    } else if (effect.type === "disk.rename") {
      tracer.diskRequested(effect.id, effect.type, `${effect.area}/${effect.to}`, true);
    }
  }
}
