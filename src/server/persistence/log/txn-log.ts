/**
 * The txn log as the rest of the server uses it (`storage.log`). Leaders and followers append to
 * it, and a leader reads it for learners that are far behind.
 *
 * It also keeps the commit mark: a small file with the last zxid that is known to be committed and
 * durable here. With the mark, a later recovery can tell a damaged log from an interrupted write.
 */
import { formatZxid, NO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import type { Tracer } from "../../../common/telemetry/tracer.ts";
import type { CommitMark } from "../commit-mark.ts";
import { type Job, run, until } from "../job.ts";
import type { StorageChart } from "../storage-chart.ts";
import type { LoggedTxn, LogReading, LogReadingEnd, LogVisitor } from "../storage-facts.ts";
import type { StorageServices } from "../storage-services.ts";
import { cutLogAfter } from "./log-cut.ts";
import { type LogReaderOptions, readLog } from "./log-reader.ts";
import type { LogWriter } from "./log-writer.ts";

export interface TxnLogOptions {
  readonly writer: LogWriter;
  readonly mark: CommitMark;
  /** null if the logs have no directory of their own, or nobody could repair this server. */
  readonly markCopy: CommitMark | null;
  readonly tracer: Tracer | null;
  /** A number that identifies the write that waits for the disk; null if none waits. */
  readonly awaitedWrite: () => number | null;
}

export class TxnLog {
  /**
   * Whether txns are written at all. An observer with `syncEnabled=false` keeps its history only in
   * memory, and its appends are never answered.
   */
  readonly logsTxns: boolean;

  readonly #services: StorageServices;
  readonly #chart: StorageChart;
  readonly #writer: LogWriter;
  readonly #mark: CommitMark;
  readonly #markCopy: CommitMark | null;
  readonly #tracer: Tracer | null;
  readonly #awaitedWrite: () => number | null;

  /** The last zxid that was passed to `markCommitted`. The mark on the disk lags behind it. */
  #committed = NO_ZXID;

  /** For each reading that is under way, the function that makes it fail. */
  readonly #readings = new Set<() => void>();

  /** The write that was waiting for the disk when a reading was last cancelled. */
  #writeAtCancel: number | null = null;

  constructor(services: StorageServices, options: TxnLogOptions) {
    this.logsTxns = services.config.logsTxns;
    this.#services = services;
    this.#chart = services.chart;
    this.#writer = options.writer;
    this.#mark = options.mark;
    this.#markCopy = options.markCopy;
    this.#tracer = options.tracer;
    this.#awaitedWrite = options.awaitedWrite;
  }

  // ---- appending

  /**
   * Queues an encoded txn (header, record and digest, as in a PROPOSAL). The txn is durable when
   * LOG_APPENDED reaches its zxid.
   */
  append(zxid: Zxid, entry: Buffer): void {
    if (!this.#chart.hasTag("takesTxns")) {
      assert(!this.#chart.isOpen, "Transactions are logged only after recovery has finished.");
      return;
    }

    if (this.#tracer !== null) this.#tracer.logged(zxid);
    if (this.logsTxns) this.#writer.append(zxid, entry);
  }

  /**
   * Writes the queued txns as one group: now, or right after the group that is under way. To be
   * called at the end of each turn of the event loop.
   */
  flush(): void {
    const { disk, environment } = this.#services;
    if (disk.isFull) disk.retry();
    if (this.#writer.unwritten > 0) this.#writer.flush();

    // The copy says nothing about this disk, so it need not wait until the txn is durable here.
    if (this.#markCopy !== null && this.#chart.isOpen) {
      this.#markCopy.write(this.#committed, true, environment);
    }

    if (this.#committed <= this.#mark.zxid || !this.#chart.matches("open.ready")) return;

    // A quorum can commit a txn that is not on this disk yet. If the mark named that txn, the log
    // would look damaged after a crash.
    const marked = Math.min(this.#committed, this.#writer.durable) as Zxid;
    const isLastTxn = marked === this.#writer.lastAppended;
    this.#mark.write(marked, isLastTxn, environment);
  }

  /** The last zxid that was appended or recovered, durable or not. */
  get lastAppended(): Zxid {
    return this.#writer.lastAppended;
  }

  /** Everything up to this zxid is durable. */
  get durable(): Zxid {
    return this.#writer.durable;
  }

  // ---- the commit mark

  /**
   * Records that a quorum has everything up to this zxid. A later `flush` writes the mark, and
   * nothing waits for that write.
   */
  markCommitted(zxid: Zxid): void {
    if (this.logsTxns) this.#committed = zxid;
  }

  /** Lets the next `flush` write the mark despite its rate limit, so that its lag stays bounded. */
  catchUpMark(): void {
    this.#mark.allowWrite(this.#services.environment.monotonicMs());
  }

  /** Writes the mark for the last time, when the server stops. */
  markStop(): void {
    const committed = Math.min(this.#committed, this.#writer.durable);
    const zxid = Math.max(committed, this.#mark.zxid) as Zxid;
    if (zxid > 0 && this.#chart.matches("open.ready")) {
      this.#mark.writeLast(zxid, this.#services.environment);
      this.#markCopy?.writeLast(zxid, this.#services.environment);
    }
  }

  /**
   * The last txn in the log that is known to be committed, also from before a restart; NO_ZXID if
   * there is none.
   */
  get committed(): Zxid {
    // Without fsync, the other servers may lose a committed txn in a power failure, and the
    // operator has accepted that.
    if (!this.#services.config.forceSync) return NO_ZXID;

    const known = Math.max(this.#committed, this.#mark.zxid);
    return Math.min(known, this.#writer.lastAppended) as Zxid;
  }

  /** Whether the log has come without a commit mark, so that any of its txns may be committed. */
  get lacksMark(): boolean {
    return this.#services.config.forceSync && this.#mark.isMissing && this.committed === NO_ZXID;
  }

  /** About how many bytes of committed txns still wait in memory for this server's disk. */
  get backlogBytes(): number {
    return this.#writer.unwrittenUpTo(this.#committed);
  }

  // ---- reading

  /**
   * Passes the entries from the newest one <= `from` up to `to` to the visitor.
   * @param maxBytes the reading ends with `tooLarge` if the log files are larger than this
   * (`snapshotSizeFactor`); 0 for no limit
   */
  readLog(from: Zxid, to: Zxid, visitor: LogVisitor, maxBytes = 0): LogReading {
    let resumeJob = (): void => {};
    let cancelJob = (): void => {};

    const end = (outcome: LogReadingEnd): void => {
      cancelJob();
      const wasUnderWay = this.#readings.delete(fail);
      if (wasUnderWay) visitor.end(outcome);
    };
    const fail = (): void => end("failed");

    const take = ({ zxid, entry }: LoggedTxn): Job | null => {
      // The visitor may pause the reading, and may also end it from within this call.
      const wantsMore = visitor.entry(zxid, entry);
      if (wantsMore && this.#readings.has(fail)) return null;

      return until((resume) => {
        resumeJob = resume;
      });
    };

    const { disk } = this.#services;
    const active = () => this.#writer.active;
    this.#readings.add(fail);
    cancelJob = run(this.#read({ disk, from, to, maxBytes, active, take }), end, fail);

    return {
      resume: () => resumeJob(),
      cancel: () => {
        cancelJob();
        const wasUnderWay = this.#readings.delete(fail);
        if (wasUnderWay) this.#writeAtCancel = this.#awaitedWrite();
      },
    };
  }

  *#read(options: LogReaderOptions): Job<LogReadingEnd> {
    // If a learner has given up during the write that is still under way, the disk may hang. After
    // a failed reading the learner gets the tree from memory, which needs no disk.
    const mayHang = this.#writeAtCancel !== null && this.#writeAtCancel === this.#awaitedWrite();
    if (!this.#chart.matches("open.ready") || mayHang) return "failed";

    // A quorum of other servers may have committed txns that are not in these files yet.
    yield* this.#writer.untilDurable(Math.min(options.to, this.#writer.lastAppended) as Zxid);

    return yield* readLog(options);
  }

  // ---- for `Storage`, when the history is loaded again or replaced

  /** Ends every reading with `failed`, because its files may change now. */
  failReadings(): void {
    for (const fail of [...this.#readings]) fail();
  }

  /** Forgets `markCommitted`, which spoke of the history that the server has had so far. */
  forgetCommitted(): void {
    this.#committed = NO_ZXID;
  }

  /**
   * Makes the log end at the zxid of a tree that a leader has sent (SNAP). Txns that are appended
   * from now on are written after the cut.
   */
  cutAfter(zxid: Zxid): void {
    // This job is never cancelled: it holds the writer, and a recovery waits for the release.
    run(
      this.#cutAfter(zxid),
      () => this.#writer.release(),
      ({ failure }) => this.#services.fail(failure),
    );
  }

  *#cutAfter(zxid: Zxid): Job {
    const { disk, logger } = this.#services;
    const isAhead = this.#writer.lastAppended > zxid;
    this.forgetCommitted();
    this.#writer.replaceHistory(zxid);

    // A write of the old history that is still under way could land behind the cut.
    yield* until((settled) => disk.whenSettled(settled));
    if (!isAhead || this.#chart.isDone) return;

    logger({
      level: "warn",
      message:
        "This server's log has transactions that are newer than the leader's " +
        "snapshot. They are discarded.",
      data: { code: "LOG_REPLACED", zxid: formatZxid(zxid) },
    });

    // The mark goes first: after a crash, a log that ends before its mark would count as damaged.
    yield* this.#mark.lowerTo(zxid);
    yield* cutLogAfter(disk, zxid);
  }
}
