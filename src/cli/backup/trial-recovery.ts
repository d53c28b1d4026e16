/**
 * Runs a server's own recovery on a data directory, without changing any file. The commands take
 * their verdict and their trees from it, so they and the server cannot disagree.
 */
import { decidedId } from "../../../spec/ensemble/identity.ts";
import type { RecoveryEvent } from "../../../spec/storage/recovery-setup.ts";
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { DiskEffect } from "../../common/io/disk-io.ts";
import type { LogMessage } from "../../common/io/environment.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import type { DiskClient } from "../../server/persistence/disk-client.ts";
import { Storage } from "../../server/persistence/storage.ts";
import type {
  StorageConfig,
  StorageFact,
  StorageFailure,
} from "../../server/persistence/storage-facts.ts";
import { type ApplyResult, Database } from "../../server/tree/database.ts";

export interface Trial {
  readonly disk: DiskClient;
  /** Waits until a running server has completed its current write. */
  readonly pause: () => Promise<void>;
  /** A file that the recovery does not get to see. */
  readonly without?: string;
  /** Snapshots that the recovery finds empty, so that it needs an older one and all txns since. */
  readonly emptied?: ReadonlySet<string>;
  /** The last txn to recover, as in a leader's TRUNC; by default, the last one of the log. */
  readonly limit?: Zxid | null;
}

/** The result of a trial recovery. */
export interface Verdict {
  /** Why a server does not start from these files alone; null if it does. */
  readonly failure: StorageFailure | null;
  /** The last txn that a replay reaches; NO_ZXID if there is no snapshot to begin with. */
  readonly reach: Zxid;
  /** The snapshot with which the replay began. */
  readonly snapshot: string | null;
  /** What the server would log on the way, such as snapshots that it skips. */
  readonly warnings: readonly LogMessage[];
  /** The tree at `reach`. */
  readonly database: Database;
  /** The id of the ensemble, from the snapshot or its own file. */
  readonly ensembleId: string | null;
}

/** Follows a history without keeping its nodes, for which the machine may have no memory left. */
class DatabaseWithoutTree extends Database {
  override apply(txn: Txn): ApplyResult {
    return super.apply({ ...txn, body: { type: OpCode.error, err: 0 }, digest: null });
  }
}

export async function verdictOn(trial: Trial, config: StorageConfig): Promise<Verdict> {
  const { disk, without, emptied, limit = null } = trial;
  const database = config.withoutTree
    ? new DatabaseWithoutTree({ extendedTypes: true, digest: false })
    : new Database({ extendedTypes: true, digest: config.digestEnabled });
  const warnings: LogMessage[] = [];
  let lastRead: string | null = null;
  let snapshot: string | null = null;
  let storage: Storage;

  // The first fact that the storage reports is the outcome of its recovery.
  const fact = await new Promise<StorageFact>((resolve) => {
    /** Passes reads to the real disk, and only pretends to perform changes. */
    const performReadOnly = (effect: DiskEffect): void => {
      const answer = (failure: StorageFailure | null, result = {}): void =>
        storage.disk.input(
          failure
            ? { type: "DISK_FAILED", id: effect.id, ...failure }
            : { type: "DISK_DONE", id: effect.id, ...result },
        );

      if (effect.type === "disk.list") {
        disk.list(effect.area, (failure, all) => {
          const files = all
            .filter(({ name }) => name !== without)
            .map((file) => (emptied?.has(file.name) ? { ...file, size: 0 } : file));
          answer(failure, { files });
        });
      } else if (effect.type === "disk.read") {
        lastRead = effect.file;
        disk.read(
          effect.area,
          effect.file,
          effect.offset,
          effect.length,
          (failure, bytes) => answer(failure, { bytes }),
          { gunzip: effect.gunzip === true, spare: effect.spare },
        );
      } else {
        queueMicrotask(() => answer(null));
      }
    };

    storage = new Storage({
      database,
      config: { ...config, appliesOnlyCommitted: false },
      environment: { monotonicMs: () => 0, wallMs: () => 0, random: () => 0 },
      effects: () => ({ push: performReadOnly }),
      logger: (logMessage) => {
        if (logMessage.level !== "info") warnings.push(logMessage);
      },
      stepped: (_chart, _from, { type }) => {
        if (type === ("SNAPSHOT_LOADED" satisfies RecoveryEvent["type"])) snapshot = lastRead;
      },
      fact: resolve,
    });

    // Like an observer, a command has acknowledged nothing, so it may end before the limit.
    if (limit === null) storage.recover();
    else storage.truncate(limit, { observes: true });
  });

  const failure = fact.type === "STORAGE_FAILED" ? fact : null;
  return {
    failure,
    reach: failure === null || snapshot !== null ? database.lastProcessedZxid : NO_ZXID,
    snapshot,
    warnings,
    database,
    ensembleId: decidedId(storage!.epochs.identity),
  };
}

/**
 * Like `verdictOn`, for a directory whose server may be running. A log that grows while it is read
 * looks damaged, but at another place each time, so a failure is checked twice. `grows` tells that
 * the second check got further.
 */
export async function verdictWhileRunning(
  trial: Trial,
  config: StorageConfig,
): Promise<Verdict & { readonly grows: boolean }> {
  // The tree of a failed check is dropped, so that two of them need not fit into memory.
  const first = await verdictOn(trial, config).then((it) => (it.failure === null ? it : it.reach));
  if (typeof first !== "number") return { ...first, grows: false };

  await trial.pause();
  const again = await verdictOn(trial, config);
  const grows = again.failure === null || (first !== NO_ZXID && again.reach > first);
  return { ...again, grows, failure: grows ? null : again.failure };
}
