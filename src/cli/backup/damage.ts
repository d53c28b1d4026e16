/**
 * What a server would find at its start. The server's own recovery decides that, on a disk that
 * ignores all changes.
 */

import type { RecoveryEvent } from "../../../spec/storage/recovery-setup.ts";
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { DiskEffect } from "../../common/io/disk-io.ts";
import type { LogMessage } from "../../common/io/environment.ts";
import { timeOfEntry } from "../../common/protocol/txn.ts";
import { CommitMark } from "../../server/persistence/commit-mark.ts";
import { logsFrom } from "../../server/persistence/file-names.ts";
import type { LogEnd } from "../../server/persistence/log/log-cursor.ts";
import { RecordScanner } from "../../server/persistence/log/log-format.ts";
import { Storage } from "../../server/persistence/storage.ts";
import type {
  StorageConfig,
  StorageFact,
  StorageFailure,
} from "../../server/persistence/storage-facts.ts";
import { Database } from "../../server/tree/database.ts";
import type { DataDirectory } from "./data-directory.ts";
import { finished, read } from "./disk-calls.ts";

/** Complete txns after the damage, which a replay does not reach. */
interface Unreachable {
  readonly count: number;
  readonly first: Zxid;
  readonly last: Zxid;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Verdict {
  /** Why a server does not start from these files alone; null if it does. */
  readonly failure: StorageFailure | null;
  /** The last txn that a replay reaches; NO_ZXID if there is no snapshot to begin with. */
  readonly reach: Zxid;
  /** What the server would log on the way, such as snapshots that it skips. */
  readonly warnings: readonly LogMessage[];
}

export async function verdictOn({ disk }: DataDirectory, config: StorageConfig): Promise<Verdict> {
  const database = new Database({ extendedTypes: true, digest: config.digestEnabled });
  const warnings: LogMessage[] = [];
  let hasSnapshot = false;
  const fact = await new Promise<StorageFact>((resolve) => {
    const push = (effect: DiskEffect): void => {
      const answer = (failure: StorageFailure | null, result = {}): void =>
        storage.disk.input(
          failure
            ? { type: "DISK_FAILED", id: effect.id, ...failure }
            : { type: "DISK_DONE", id: effect.id, ...result },
        );
      if (effect.type === "disk.list") {
        disk.list(effect.area, (failure, files) => answer(failure, { files }));
      } else if (effect.type !== "disk.read") {
        queueMicrotask(() => answer(null));
      } else {
        disk.read(
          effect.area,
          effect.file,
          effect.offset,
          effect.length,
          (failure, bytes) => answer(failure, { bytes }),
          { gunzip: effect.gunzip === true },
        );
      }
    };
    const storage: Storage = new Storage({
      database,
      config: { ...config, appliesOnlyCommitted: false },
      environment: { monotonicMs: () => 0, wallMs: () => 0, random: () => 0 },
      effects: () => ({ push }),
      logger: (logMessage) => logMessage.level !== "info" && warnings.push(logMessage),
      stepped: (_chart, _from, { type }) => {
        hasSnapshot ||= type === ("SNAPSHOT_LOADED" satisfies RecoveryEvent["type"]);
      },
      fact: resolve,
    });
    storage.recover();
  });
  const failure = fact.type === "STORAGE_FAILED" ? fact : null;
  return {
    failure,
    reach: failure === null || hasSnapshot ? database.lastProcessedZxid : NO_ZXID,
    warnings,
  };
}

/**
 * The complete txns in the logs after `reach`; null if there are none, though a part of one may be
 * there.
 */
export async function txnsAfter(
  directory: DataDirectory,
  reach: Zxid,
): Promise<Unreachable | null> {
  const lost = new Lost();
  for (const log of logsFrom(await directory.logs(), (reach + 1) as Zxid)) {
    const [end] = await directory.walk([log], ({ zxid, entry }) => {
      if (zxid > reach) lost.add(zxid, entry);
      return true;
    });
    lost.search(await restOf(directory, end!));
  }
  return lost.found;
}

/** The newest txn of which any file tells, whether it can be reached or not. */
export async function lastKnownIn(directory: DataDirectory, reach: Zxid): Promise<Zxid> {
  const committed = await finished(new CommitMark(directory.disk).load());
  const behind = await txnsAfter(directory, reach);
  return Math.max(committed, behind?.last ?? NO_ZXID, await directory.lastZxid()) as Zxid;
}

async function restOf({ disk }: DataDirectory, { file, length, exact }: LogEnd): Promise<Buffer> {
  return exact || file.size <= length
    ? Buffer.alloc(0)
    : read(disk, "log", file.name, length, file.size - length);
}

class Lost {
  found: Unreachable | null = null;

  add(zxid: Zxid, entry: Buffer): void {
    const ms = timeOfEntry(entry);
    const { count, first, fromMs } = this.found ?? { count: 0, first: zxid, fromMs: ms };
    this.found = { count: count + 1, first, last: zxid, fromMs, toMs: ms };
  }

  /** Finds complete records at any position. */
  search(bytes: Buffer): void {
    const scanner = new RecordScanner(bytes.length);
    for (let at = 0; at < bytes.length; at++) {
      // The upper half of the checksum is zero in every record.
      if (bytes[at] !== 0 || bytes[at + 3] !== 0) continue;
      scanner.reset(bytes, at);
      if (!scanner.next()) continue;
      this.add(scanner.zxid, scanner.entry);
      at = scanner.offset - 1;
    }
  }
}
