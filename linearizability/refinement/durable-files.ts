/**
 * Reads from the bytes of a disk what its server has made durable: the two epochs and the
 * history of txns. The refinement check takes its disk actions from changes of these values. The
 * files are read without recovery's code and without asking the server, so that a bug there cannot
 * hide itself.
 *
 * Damage from outside is left out: a server must go on as if it had the files that it wrote, or
 * give up its vote.
 */
import { ZERO_ZXID, type Zxid } from "../../spec/vocabulary.ts";
import type { DiskArea } from "../../src/common/io/disk-io.ts";
import { filesOf } from "../../src/server/persistence/epoch-files.ts";
import { parseLogName, parseSnapshotName } from "../../src/server/persistence/file-names.ts";
import { LOG_HEADER_BYTES, RecordScanner } from "../../src/server/persistence/log/log-format.ts";
import type { PagedBytes } from "../../src/testing/host/paged-bytes.ts";
import { EMPTY, type Histories } from "./abstract-state/histories.ts";
import type { Cause, Durable } from "./zab-mapping.ts";

/** The simulated disk of a server, or one that is rebuilt from its recording. */
export interface ObservedDisk {
  /** Is called when the server may have changed what is durable of a file. */
  changed: ((area: DiskArea, name: string) => void) | null;

  /** The keys are the names of the files. */
  files(area: DiskArea): ReadonlyMap<string, unknown>;

  /** null if there is no such file. */
  durable(area: DiskArea, name: string): PagedBytes | null;
}

interface LogRecord {
  readonly zxid: Zxid;
  readonly checksum: number;
  /** Offset of the next record. */
  readonly end: number;
}

const EPOCH_FILES = ["currentEpoch", ...filesOf("acceptedEpoch")];
const CHUNK_BYTES = 2048;

export class DurableFiles implements Durable {
  /** The newest snapshot and all logged txns after it, as a number in `Histories`. */
  history = EMPTY;

  readonly #disk: ObservedDisk;
  readonly #histories: Histories;
  readonly #historyAt: (zxid: Zxid) => number;

  /** The first line of each epoch file, by the file's name. */
  readonly #epochs = new Map<string, string>();

  /** The zxid of each snapshot, by the file's name. */
  readonly #snapshots = new Map<string, Zxid>();

  /** The records of each log file, by the zxid in its name. */
  readonly #logs = new Map<Zxid, LogRecord[]>();

  /** `historyAt` returns the history of a snapshot with this zxid. Its content is not read. */
  constructor(disk: ObservedDisk, histories: Histories, historyAt: (zxid: Zxid) => number) {
    this.#disk = disk;
    this.#histories = histories;
    this.#historyAt = historyAt;
  }

  get acceptedEpoch(): number {
    return Math.max(...filesOf("acceptedEpoch").map((file) => Number(this.#epochs.get(file) ?? 0)));
  }

  get currentEpoch(): number {
    return Number(this.#epochs.get("currentEpoch") ?? 0);
  }

  /** Whether the disk has neither an epoch file nor a snapshot nor a log. */
  get areGone(): boolean {
    const names = (["snap", "log"] as const).flatMap((area) => [...this.#disk.files(area).keys()]);
    return !names.some(
      (name) =>
        EPOCH_FILES.includes(name) ||
        parseLogName({ name, size: 0 }) !== null ||
        parseSnapshotName({ name, size: 0 }) !== null,
    );
  }

  /** Takes snapshots and logs as they are, with any damage; on request the epochs too. */
  readAnew({ withEpochs }: { readonly withEpochs: boolean }): void {
    this.#snapshots.clear();
    this.#logs.clear();
    if (withEpochs) this.#epochs.clear();
    this.history = EMPTY;

    for (const area of ["snap", "log"] as const) {
      for (const name of this.#disk.files(area).keys()) {
        if (withEpochs || !EPOCH_FILES.includes(name)) this.read(area, name);
      }
    }
  }

  /** To be called when the server has changed this file. Returns which kind of file it is. */
  read(area: DiskArea, name: string): Cause {
    const bytes = this.#disk.durable(area, name);
    const log = parseLogName({ name, size: 0 });
    const snapshot = parseSnapshotName({ name, size: 0 });

    if (EPOCH_FILES.includes(name)) this.#readEpoch(name, bytes);
    if (log !== null) this.#readLog(log.zxid, bytes);
    if (snapshot === null) return "other";

    if (bytes === null) {
      this.#snapshots.delete(name);
    } else {
      this.#snapshots.set(name, snapshot.zxid);
    }
    this.#replay();
    return "snapshot";
  }

  #readEpoch(name: string, bytes: PagedBytes | null): void {
    if (bytes === null) {
      this.#epochs.delete(name);
      return;
    }

    const [line = ""] = bytes.whole().toString("latin1").split("\n");

    // In a damaged file, only the digit that the server has overwritten is its own.
    const fixed = (this.#epochs.get(name) ?? "0").replace(
      /./g,
      (old, at: number) => line[at]?.match(/\d/)?.[0] ?? old,
    );
    this.#epochs.set(name, /^(-1|\d+)$/.test(line) ? line : fixed);
  }

  #readLog(first: Zxid, bytes: PagedBytes | null): void {
    const records = this.#logs.get(first) ?? [];
    const end = records.at(-1)?.end ?? LOG_HEADER_BYTES;

    if (bytes === null) {
      this.#logs.delete(first);
    } else if (bytes.length < end) {
      // The file was truncated.
      this.#logs.set(
        first,
        records.filter((record) => record.end <= bytes.length),
      );
    } else {
      const added = recordsIn(bytes, end);
      records.push(...added);
      this.#logs.set(first, records);

      // Records that continue the history need no replay of all files.
      if (added.every(({ zxid }) => zxid > this.#histories.zxidOf(this.history))) {
        this.#apply(added);
        return;
      }
    }

    this.#replay();
  }

  /** Computes the history anew, from the newest snapshot and all txns after it. */
  #replay(): void {
    const newest = Math.max(ZERO_ZXID, ...this.#snapshots.values()) as Zxid;
    this.history = this.#historyAt(newest);
    for (const [, records] of [...this.#logs].sort(([a], [b]) => a - b)) {
      const hasLaterTxns = (records.at(-1)?.zxid ?? newest) > newest;
      if (hasLaterTxns) this.#apply(records.filter(({ zxid }) => zxid > newest));
    }
  }

  #apply(records: readonly LogRecord[]): void {
    for (const { zxid, checksum } of records) {
      this.history = this.#histories.extend(this.history, zxid, checksum);
    }
  }
}

/** The complete records of a log file from this offset on. */
function recordsIn(bytes: PagedBytes, from: number): LogRecord[] {
  const records: LogRecord[] = [];
  const scanner = new RecordScanner(bytes.length);

  let at = from;
  while (scanner.stop === "more" && at + scanner.needed <= bytes.length) {
    const chunk = bytes.read(at, scanner.needed + CHUNK_BYTES);
    scanner.reset(chunk, 0);
    while (scanner.next()) {
      records.push({
        zxid: scanner.zxid,
        checksum: chunk.readUInt32BE(scanner.recordAt + 4),
        end: at + scanner.offset,
      });
    }
    at += scanner.offset;
  }

  return records;
}
