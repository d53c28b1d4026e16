/** Finds the txns that lie behind the damage in a directory, for `zoetrope cut` and `salvage`. */
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { timeOfEntry } from "../../common/protocol/txn.ts";
import { logsFrom } from "../../server/persistence/file-names.ts";
import type { LogEnd } from "../../server/persistence/log/log-cursor.ts";
import { RecordScanner } from "../../server/persistence/log/log-format.ts";
import type { DataDirectory } from "./data-directory.ts";
import { read } from "./disk-calls.ts";

/** Complete txns after the damage, which a replay does not reach. */
interface UnreachableTxns {
  readonly count: number;
  readonly first: Zxid;
  readonly last: Zxid;
  /** The times of the first and of the last txn. */
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * The complete txns in the logs after `reach`; null if there are none, though a part of one may be
 * there.
 */
export async function txnsAfter(
  directory: DataDirectory,
  reach: Zxid,
): Promise<UnreachableTxns | null> {
  const counter = new TxnCounter();

  for (const log of logsFrom(await directory.logs(), (reach + 1) as Zxid)) {
    const [end] = await directory.walk([log], ({ zxid, entry }) => {
      if (zxid > reach) counter.add(zxid, entry);
      return true;
    });

    // The walk ends at the first invalid record, but intact records may follow it.
    counter.addRecordsIn(await readBytesAfter(directory, end!));
  }
  return counter.found;
}

/** The newest txn that any file mentions, whether a replay can reach it or not. */
export async function lastKnownIn(directory: DataDirectory, reach: Zxid): Promise<Zxid> {
  const committed = (await directory.commitMark()).zxid;
  const unreachable = await txnsAfter(directory, reach);
  return Math.max(committed, unreachable?.last ?? NO_ZXID, await directory.lastZxid()) as Zxid;
}

/** Reads what follows the last valid record of a log. */
async function readBytesAfter(
  { disk }: DataDirectory,
  { file, length, exact }: LogEnd,
): Promise<Buffer> {
  if (exact || file.size <= length) return Buffer.alloc(0);
  return read(disk, "log", file.name, length, file.size - length);
}

/** Counts txns, and remembers the first and the last one. */
class TxnCounter {
  found: UnreachableTxns | null = null;

  add(zxid: Zxid, entry: Buffer): void {
    const timeMs = timeOfEntry(entry);
    const { count, first, fromMs } = this.found ?? { count: 0, first: zxid, fromMs: timeMs };
    this.found = { count: count + 1, first, last: zxid, fromMs, toMs: timeMs };
  }

  /** Adds the complete records that begin at any offset in these bytes. */
  addRecordsIn(bytes: Buffer): void {
    const scanner = new RecordScanner(bytes.length);

    for (let offset = 0; offset < bytes.length; offset++) {
      // A record begins with a 32-bit checksum in a 64-bit field, so with four zero bytes.
      if (bytes[offset] !== 0 || bytes[offset + 3] !== 0) continue;

      scanner.reset(bytes, offset);
      if (!scanner.next()) continue;

      this.add(scanner.zxid, scanner.entry);
      offset = scanner.offset - 1;
    }
  }
}
