/** Runs the scrub chart: verifies the files of a running server, and replaces damaged ones by a new snapshot. */
import { type ScrubEffect, scrubMachine } from "../../../spec/storage/scrub.machine.ts";
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import { ChartRunner } from "../../common/charts/chart-runner.ts";
import type { ChartSteps } from "../../common/charts/chart-trace.ts";
import type { Environment, Reporter } from "../../common/io/environment.ts";
import type { Database } from "../tree/database.ts";
import type { DiskClient, Done } from "./disk-client.ts";
import {
  type LogFile,
  logsOf,
  parseLogName,
  type SnapshotCompression,
  type SnapshotFile,
  snapshotsOf,
} from "./file-names.ts";
import { follows } from "./log/log-format.ts";
import type { LogWriter } from "./log/log-writer.ts";
import { asidePrefix, placed, setAside } from "./set-aside.ts";
import type { StorageCounters, StorageFailure } from "./storage-facts.ts";
import { verifyLog, verifySnapshot } from "./verify-file.ts";

/** Calls of `step` between two rounds: ten ticks. */
const RESTING_STEPS = 20;

export interface ScrubberOptions {
  readonly disk: DiskClient;
  readonly log: Pick<LogWriter, "active" | "durable" | "lastAppended" | "roll">;
  readonly database: Pick<Database, "lastProcessedZxid">;
  readonly environment: Pick<Environment, "wallMs">;
  readonly report: Reporter;
  readonly counters: StorageCounters | null;
  readonly stepped: ChartSteps | undefined;
  /** Gets the names in the snapshot directory. */
  verifyEpochs(listed: ReadonlySet<string>): void;
  /** That of new snapshots. */
  readonly compression: SnapshotCompression;
  /** Whether a snapshot is being written without pauses. */
  writesSnapshot(): boolean;
  takeSnapshot(): void;
}

interface Files {
  readonly snapshots: readonly SnapshotFile[];
  readonly logs: readonly LogFile[];
}

/** What is known in one round. Answers of the disk to an earlier round are ignored. */
interface Round {
  /** The read that the next step performs. */
  read: (() => void) | null;
  /** The zxid in the name of the file that is being verified, or is damaged. */
  at: Zxid;
  /** A snapshot of this txn makes the damaged file unnecessary. */
  needed: Zxid;
  hasOrdered: boolean;
  /** The zxid of the snapshot that has done so. */
  covered: Zxid;
}

const newRound = (): Round => ({ read: null, at: NO_ZXID, needed: NO_ZXID, hasOrdered: false, covered: NO_ZXID });

export class Scrubber {
  readonly #options: ScrubberOptions;
  readonly #chart: ChartRunner<typeof scrubMachine, ScrubEffect>;
  #round = newRound();
  #steps = 0;
  /** Null unless a rename is under way. */
  #whenRenamed: (() => void)[] | null = null;

  constructor(options: ScrubberOptions) {
    this.#options = options;
    this.#chart = new ChartRunner<typeof scrubMachine, ScrubEffect>(scrubMachine, {
      name: "scrub",
      input: undefined,
      perform: (effect) => this.#perform(effect),
      timer: () => assert(false, "The scrub chart sets no timers."),
      unexpected: (state, event) => assert(false, `The scrubber does not expect ${event} in ${state}.`),
    });
    const { stepped } = options;
    if (stepped !== undefined)
      this.#chart.onTransition = (from, event, to) => stepped("scrub", from, event, to, this.#chart);
    this.#chart.start();
  }

  /** Reads a megabyte at most. To be called every half tick while everything in the tree is committed. */
  step(): void {
    const round = this.#round;
    const { read } = round;
    round.read = null;
    read?.();
    if (this.#chart.matches("covering")) this.#orderSnapshot(round);
    else if (this.#chart.matches("resting") && ++this.#steps >= RESTING_STEPS) this.#chart.send({ type: "RESTED" });
  }

  snapshotTaken(zxid: Zxid): void {
    // A snapshot that has replaced the file under its name would not match what has been read so far.
    if (this.#chart.matches("verifying") && zxid === this.#round.at) return this.stop(() => {});
    if (!this.#chart.matches("covering") || zxid < this.#round.needed) return;
    this.#round.covered = zxid;
    this.#chart.send({ type: "SNAPSHOT_COVERS" });
  }

  /** Ends the round, and calls back when no file is being renamed. */
  stop(stopped: () => void): void {
    this.#round = newRound();
    if (!this.#chart.matches("resting")) this.#chart.send({ type: "INTERRUPTED" });
    if (this.#whenRenamed === null) stopped();
    else this.#whenRenamed.push(stopped);
  }

  #perform(effect: ScrubEffect): void {
    switch (effect.type) {
      case "scrub.verify":
        this.#steps = 0;
        this.#round = newRound();
        return this.#verify(this.#round);
      case "scrub.cover":
        return this.#cover(effect.damage);
      case "scrub.setAside":
        return this.#list(this.#round, (files) => this.#setAside(this.#round, files));
      default:
        effect satisfies never;
    }
  }

  #list(round: Round, listed: (files: Files, snapNames: ReadonlySet<string>) => void): void {
    const { disk } = this.#options;
    disk.list("snap", (snapFailure, snapFiles) =>
      disk.list("log", (logFailure, logFiles) => {
        if (round !== this.#round) return;
        const failure = snapFailure ?? logFailure;
        if (failure !== null) return this.#giveUp(failure);
        listed(
          { snapshots: snapshotsOf(snapFiles), logs: logsOf(logFiles) },
          new Set(snapFiles.map(({ name }) => name)),
        );
      }),
    );
  }

  #verify(round: Round): void {
    const { disk, log, counters, verifyEpochs } = this.#options;
    const { active, durable } = log;
    const slowly: Pick<DiskClient, "read"> = {
      read: (...what) => {
        round.read = () => disk.read(...what);
      },
    };
    this.#list(round, ({ snapshots, logs }, snapNames) => {
      verifyEpochs(snapNames);
      const missing = missingFile({ snapshots, logs }, active?.name ?? null, durable);
      if (missing !== null) {
        round.at = durable;
        const damage = { code: "FILE_MISSING", message: `${missing} is missing.`, file: missing, offset: 0 };
        return this.#chart.send({ type: "DAMAGE_FOUND", damage });
      }
      const ofLog = (file: LogFile, next: LogFile | undefined) => (done: Done) => {
        // A leader's snapshot stands for the txns before it.
        const isJoined = next !== undefined && !snapshots.some(({ zxid }) => follows(zxid, next.zxid));
        const continues = isJoined ? next.zxid : null;
        verifyLog(slowly, file, { durable, continues, reachesDurable: file.name === active?.name }, done);
      };
      const waiting = [
        ...logs
          .map((file, at) => ({ zxid: file.zxid, verify: ofLog(file, logs[at + 1]) }))
          .filter(({ zxid }) => zxid <= durable),
        ...snapshots.map((file) => ({ zxid: file.zxid, verify: (done: Done) => verifySnapshot(slowly, file, done) })),
      ].sort((a, b) => a.zxid - b.zxid);
      const next = (failure: StorageFailure | null): void => {
        if (round !== this.#round) return;
        // A purge may have removed the file.
        if (failure !== null && failure.code !== "ENOENT") {
          if (DAMAGE.has(failure.code)) this.#chart.send({ type: "DAMAGE_FOUND", damage: failure });
          else this.#giveUp(failure);
          return;
        }
        const file = waiting.pop();
        round.at = file?.zxid ?? NO_ZXID;
        if (file !== undefined) return file.verify(next);
        if (counters !== null) counters.scrubRounds++;
        this.#chart.send({ type: "FILES_WHOLE" });
      };
      next(null);
    });
  }

  #cover({ code, message, file, offset }: StorageFailure): void {
    const { log, report, counters } = this.#options;
    if (counters !== null) counters.scrubFindings++;
    const data = { code: "SCRUB_FOUND_DAMAGE", cause: code, file, offset };
    report({ level: "error", message: `${message} A new snapshot replaces it. Check the disk.`, data });
    log.roll();
    this.#round.needed = log.lastAppended;
  }

  #orderSnapshot(round: Round): void {
    const { database, writesSnapshot, takeSnapshot } = this.#options;
    if (writesSnapshot() || database.lastProcessedZxid < round.needed) return;
    if (round.hasOrdered) return this.stop(() => {});
    round.hasOrdered = true;
    takeSnapshot();
  }

  /** In the order of a purge, for the same reason. */
  #setAside(round: Round, { snapshots, logs }: Files): void {
    const { disk, environment, report, compression } = this.#options;
    const isOld = ({ zxid }: LogFile): boolean => zxid <= round.at;
    const isNew = (file: SnapshotFile): boolean => file.zxid >= round.covered && file.compression === compression;
    const older = snapshots.filter((file) => isOld(file) && !isNew(file)).reverse();
    const files = [...placed("log", logs.filter(isOld)), ...placed("snap", older)];
    const prefix = asidePrefix(environment.wallMs());
    const waiting: (() => void)[] = [];
    this.#whenRenamed = waiting;
    const done: Done = (failure) => {
      this.#whenRenamed = null;
      for (const stopped of waiting) stopped();
      if (round !== this.#round) return;
      if (failure !== null && failure.code !== "ENOENT") return this.#giveUp(failure);
      if (failure !== null) return this.stop(() => {});
      const message = "A new snapshot has replaced the damaged file, which is set aside with the older ones.";
      report({ level: "warn", message, data: { code: "SCRUB_REPAIRED", files: files.length, as: `${prefix}*` } });
      this.#chart.send({ type: "FILES_SET_ASIDE" });
    };
    setAside(disk, files, prefix, done, () => round === this.#round);
  }

  #giveUp({ code, message }: StorageFailure): void {
    this.#options.report({ level: "warn", message: `The files are not verified: ${message}`, data: { code } });
    this.stop(() => {});
  }
}

/** A file that a recovery would need, and that has been removed. Gaps between two logs show when these are read. */
function missingFile({ snapshots: [newest], logs }: Files, active: string | null, durable: Zxid): string | null {
  if (newest === undefined) return "snap/snapshot.*";
  const written = active === null ? null : parseLogName({ name: active, size: 0 });
  if (written !== null && written.zxid <= durable && !logs.some(({ name }) => name === active)) return `log/${active}`;
  const continues = logs.some(({ zxid }) => zxid <= newest.zxid || follows(newest.zxid, zxid));
  return durable > newest.zxid && !continues ? "log/log.*" : null;
}

/** Other errors, such as too many open files, say nothing about a file's content. */
const DAMAGE: ReadonlySet<string> = new Set(["BAD_SNAPSHOT", "CORRUPT_RECORD", "LOG_GAP", "EIO"]);
