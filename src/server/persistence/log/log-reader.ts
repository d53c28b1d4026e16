/**
 * Reads the log for a learner that is too far behind for the txns that the leader keeps in memory
 * (LearnerHandler, TxnLogProposalIterator). The writer goes on at the same time, so the newest file
 * may end with an incomplete record.
 *
 * The learner treats the entries as committed, but a log can contain txns that never were: txns
 * that only a deposed leader had logged can remain when a SNAP replaces its history, and only the
 * gap after them reveals that. The log is therefore read twice. Entries are passed on only in the
 * second pass, after the first has found the whole range to be complete.
 */

import { follows, type Zxid } from "../../../../spec/vocabulary.ts";
import { threshold } from "../../../common/threshold.ts";
import type { DiskClient } from "../disk-client.ts";
import { type LogFile, logsFrom, logsOf, snapshotsOf } from "../file-names.ts";
import { type Job, list } from "../job.ts";
import type { LoggedTxn, LogReadingEnd } from "../storage-facts.ts";
import { LogCursor } from "./log-cursor.ts";
import { LOG_HEADER_BYTES } from "./log-format.ts";
import { leapsOver } from "./log-replay.ts";
import type { ActiveLog } from "./log-writer.ts";

// Reading hundreds of small files from a slow disk can take longer than initLimit, at each attempt
// of the learner, while a snapshot needs no disk. So if there are more than a few files, each of
// them counts with a minimum size.
const FEW_FILES = threshold("few logs", 16, 2);
const MIN_BYTES_PER_FILE = 2 ** 20;

export interface LogReaderOptions {
  readonly disk: DiskClient;
  /** The reading begins with the newest txn that is not after this zxid. */
  readonly from: Zxid;
  /** The reading ends with the first txn that is not before this zxid. */
  readonly to: Zxid;
  /** Largest total size of log files to read, in bytes; 0 = no limit. */
  readonly maxBytes: number;
  /** The file that is being written. */
  readonly active: () => ActiveLog | null;
  /** Receives the entries, oldest first. If it returns a job, the reading waits for that job. */
  take(txn: LoggedTxn): Job | null;
}

/** The part of the files that is read. */
interface Range {
  /** Oldest first. */
  readonly logs: readonly LogFile[];
  /** Where the reading begins in the first log. */
  readonly firstOffset: number;
  /** The zxids of all snapshots, which reveal gaps in the logs. */
  readonly snapshots: readonly Zxid[];
}

/** Everything that was appended up to `to` must have been written before this is called. */
export function* readLog(options: LogReaderOptions): Job<LogReadingEnd> {
  const { disk, from } = options;
  const snapshots = snapshotsOf(yield* list(disk, "snap")).map((file) => file.zxid);
  const logs = logsFrom(logsOf(yield* list(disk, "log")), from);

  if (logs.length === 0 || logs[0]!.zxid > from) return "missing";

  const range = { logs, snapshots, firstOffset: offsetOf(from, logs[0]!, options.active()) };
  if (isTooLarge(range, options)) return "tooLarge";

  const firstPass = yield* readRange({ ...options, take: () => null }, range);
  if (firstPass !== "complete") return firstPass;

  // Only "failed" tells the caller that it may have received a part of the entries.
  const secondPass = yield* readRange(options, range);
  return secondPass === "complete" ? "complete" : "failed";
}

/** The last place in a log that is known not to lie behind the txn `zxid`. */
function offsetOf(zxid: Zxid, log: LogFile, active: ActiveLog | null): number {
  if (active?.name !== log.name) return 0;
  return active.bookmarks.findLast((bookmark) => bookmark.zxid <= zxid)?.offset ?? 0;
}

function isTooLarge({ logs, firstOffset }: Range, options: LogReaderOptions): boolean {
  const { maxBytes } = options;
  if (maxBytes <= 0) return false;

  // The padding of the file that is being written is not read, and does not count.
  const active = options.active();
  const bytes = logs.reduce(
    (sum, log) => sum + (log.name === active?.name ? active.end : log.size),
    -firstOffset,
  );

  return bytes > maxBytes || logs.length > Math.max(FEW_FILES.value, maxBytes / MIN_BYTES_PER_FILE);
}

function* readRange(
  { disk, from, to, take }: LogReaderOptions,
  { logs, firstOffset, snapshots }: Range,
): Job<LogReadingEnd> {
  let last: LoggedTxn | null = null;

  for (const file of logs) {
    const log: LogCursor = new LogCursor(
      disk,
      file,
      file === logs[0] ? firstOffset : 0,
      last?.zxid,
    );
    while (yield* log.read()) {
      while (log.next()) {
        const txn = { zxid: log.zxid, entry: log.entry };

        if (txn.zxid > from) {
          if (last === null) return "missing";
          if (!continues(last.zxid, log) || leapsOver(snapshots, last.zxid, txn.zxid)) return "gap";

          // The log has no txn `from`, so the first entry is the one before it.
          if (last.zxid < from) yield* take(last) ?? [];
        }

        last = txn;
        if (txn.zxid < from) continue;

        yield* take(txn) ?? [];
        if (txn.zxid >= to) return "complete";
      }
    }
  }

  return last === null || last.zxid < from ? "missing" : "gap";
}

/** Whether the cursor's record certainly comes right after the txn `last`. */
function continues(last: Zxid, { zxid, offset, previous }: LogCursor): boolean {
  if (zxid === last + 1) return true;

  // If a file begins with a new epoch, the files with the end of the last epoch could be missing. A
  // learner would keep such a gap for ever, so the header must name the txn before the file.
  const beginsFile = offset <= LOG_HEADER_BYTES;
  return follows(last, zxid) && (!beginsFile || previous === last);
}
