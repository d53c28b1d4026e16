/**
 * The part of the trace check (life.ts) that follows the disk's operations and their answers. The
 * facts that the storage reports must be based on them: txns are durable after the fsync of their
 * write, and an epoch or a snapshot when its synced file has its final name. An epoch file may also
 * be changed in place, and is then durable after its fsync.
 */
import { formatZxid, NO_ZXID, type Zxid } from "../../spec/vocabulary.ts";
import type { TraceHeader } from "../../src/common/telemetry/trace.schema.ts";
import type { Refuse } from "./violation.ts";

/** An operation that the disk has not answered yet. */
interface Asked {
  readonly operation: "disk.write" | "disk.rename";
  readonly file: string;
  readonly sync: boolean;
  /** The last txn that had been passed to the log by then; the write cannot hold a later one. */
  readonly upTo: Zxid;
}

export class DiskAnswers {
  readonly #forceSync: boolean;
  readonly #logsTxns: boolean;
  readonly #refuse: Refuse;
  readonly #asked = new Map<number, Asked>();
  /** Files that are durable under their final name, and have not been reported yet. */
  readonly #names = new Set<string>();
  /** Files whose last completed write was synced. */
  readonly #synced = new Set<string>();
  /** The last txn that the log's completed writes can have made durable. */
  #logged: Zxid = NO_ZXID;

  constructor(
    { forceSync, logsTxns = true }: Pick<TraceHeader, "forceSync" | "logsTxns">,
    refuse: Refuse,
  ) {
    this.#forceSync = forceSync;
    this.#logsTxns = logsTxns;
    this.#refuse = refuse;
  }

  /** The server asks the disk for an operation. A file must be synced before it is renamed. */
  ask(id: number, operation: Asked["operation"], file: string, sync: boolean, upTo: Zxid): void {
    this.#asked.set(id, { operation, file, sync, upTo });

    // Nothing relies on a file that is set aside.
    if (operation !== "disk.rename" || file.includes("/damaged-")) return;
    if (this.#synced.delete(temporaryOf(file))) return;
    this.#refuse(
      "disk-answered",
      `a file is renamed to ${file}`,
      "an fsync of the file before it is renamed",
    );
  }

  /** The disk has completed an operation. */
  done(id: number): void {
    const asked = this.#asked.get(id);
    if (asked === undefined) return; // The result of a read or a removal, on which no fact depends.
    this.#asked.delete(id);

    const { operation, file, sync, upTo } = asked;
    if (operation === "disk.rename") {
      this.#names.add(file.replace(COMPRESSED, ""));
    } else if (file.startsWith("log/")) {
      if ((sync || !this.#forceSync) && upTo > this.#logged) this.#logged = upTo;
    } else if (sync) {
      this.#synced.add(isSnapshot(file) ? SNAPSHOT_IN_MAKING : file);
      if (EPOCH_FILES.includes(file)) this.#names.add(file);
    }
  }

  /** Checks LOG_APPENDED. */
  logged(upTo: Zxid): void {
    if (upTo <= this.#logged) return;
    const reached =
      "an fsync of the log up to that zxid first; the last one reached " +
      `${formatZxid(this.#logged)}`;
    this.#refuse("disk-answered", `LOG_APPENDED up to ${formatZxid(upTo)}`, reached);
  }

  /** Checks that a file is complete and has its final name. */
  named(file: string): void {
    if (!this.#logsTxns && file !== ACCEPTED_EPOCH) return;
    if (!this.#names.delete(file)) {
      this.#refuse(
        "disk-answered",
        `${file} is reported as written`,
        "that the disk has first completed the rename of its temporary file",
      );
    }
  }

  /** The file will be written again. */
  forget(file: string): void {
    this.#names.delete(file);
  }
}

const ACCEPTED_EPOCH = "snap/acceptedEpoch";
const EPOCH_FILES = [ACCEPTED_EPOCH, "snap/currentEpoch"];

/** The suffix of a compressed snapshot. It is removed, because SNAPSHOT_TAKEN has only the zxid. */
const COMPRESSED = /\.(gz|snappy)$/;

/** Stands for the temporary file of any snapshot, since only one is written at a time. */
const SNAPSHOT_IN_MAKING = "snapshot";

function isSnapshot(file: string): boolean {
  return file.startsWith("snap/snapshot");
}

function temporaryOf(file: string): string {
  return isSnapshot(file) ? SNAPSHOT_IN_MAKING : `${file}.tmp`;
}
