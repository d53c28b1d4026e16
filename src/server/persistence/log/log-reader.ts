/**
 * Reads the log for a learner that is too far behind for the committed log in memory
 * (LearnerHandler, TxnLogProposalIterator). The writer goes on at the same time, so the newest file
 * may end with an incomplete record.
 *
 * The learner treats the entries as committed, but a log can contain txns that never were: those
 * that only a deposed leader had logged remain when a SNAP replaces its history, and only the gap
 * after them reveals it. The log is therefore read twice: entries are returned only after the whole
 * range was found to be complete.
 */
import type { Zxid } from "../../../../spec/vocabulary.ts";
import type { DiskClient } from "../disk-client.ts";
import { type LogFile, logsFrom, logsOf, snapshotsOf } from "../file-names.ts";
import { type Job, list } from "../job.ts";
import type { LoggedTxn, LogReadingEnd } from "../storage-facts.ts";
import { LogCursor } from "./log-cursor.ts";
import { follows, LOG_HEADER_BYTES } from "./log-format.ts";
import { leapsOver } from "./log-replay.ts";
import type { ActiveLog } from "./log-writer.ts";

/**
 * Beyond a few files, each counts as at least so many bytes. Reading hundreds of small files from a
 * slow disk can take longer than initLimit, at each attempt of the learner, while a snapshot needs
 * no disk.
 */
const FEW_FILES = 16;
const BYTES_PER_FILE = 2 ** 20;

export interface LogReaderOptions {
  readonly disk: DiskClient;
  readonly from: Zxid;
  readonly to: Zxid;
  /** Largest total size of log files to read, in bytes; 0 = no limit. */
  readonly maxBytes: number;
  /** The file that is being written. */
  readonly active: () => ActiveLog | null;
  /** Receives the entries, oldest first. The reading waits for the job that it may return. */
  take(txn: LoggedTxn): Job | null;
}

/** Everything that was appended up to `to` must be in the files. */
export function* readLog(options: LogReaderOptions): Job<LogReadingEnd> {
  const { disk, from, maxBytes } = options;
  const snapshots = snapshotsOf(yield* list(disk, "snap")).map((file) => file.zxid);
  const logs = logsFrom(logsOf(yield* list(disk, "log")), from);
  if (logs.length === 0 || logs[0]!.zxid > from) return "missing";
  // The padding of the active file is not read and does not count.
  const active = options.active();
  const bytes = logs.reduce(
    (sum, log) => sum + (log.name === active?.name ? active.end : log.size),
    0,
  );
  if (
    maxBytes > 0 &&
    (bytes > maxBytes || logs.length > Math.max(FEW_FILES, maxBytes / BYTES_PER_FILE))
  ) {
    return "tooLarge";
  }
  const survey = yield* readRange({ ...options, take: () => null }, logs, snapshots);
  if (survey !== "complete") return survey;
  return (yield* readRange(options, logs, snapshots)) === "complete" ? "complete" : "failed";
}

function* readRange(
  { disk, from, to, take }: LogReaderOptions,
  logs: readonly LogFile[],
  snapshots: readonly Zxid[],
): Job<LogReadingEnd> {
  let last: LoggedTxn | null = null;
  for (const file of logs) {
    const log = new LogCursor(disk, file);
    while (yield* log.read()) {
      while (log.next()) {
        const txn = { zxid: log.zxid, entry: log.entry };
        if (txn.zxid > from) {
          if (last === null) return "missing";
          if (!continues(last.zxid, log) || leapsOver(snapshots, last.zxid, txn.zxid)) return "gap";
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

/**
 * A learner keeps a gap for ever. So a file that begins an epoch counts only if it names the txn
 * before it.
 */
function continues(last: Zxid, { zxid, offset, previous }: LogCursor): boolean {
  return (
    zxid === last + 1 || (follows(last, zxid) && (offset > LOG_HEADER_BYTES || previous === last))
  );
}
