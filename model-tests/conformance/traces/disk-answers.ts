/**
 * The disk's results in a trace. The facts that the storage reports must be based on them: a log
 * group is durable after its fsync, and an epoch or a snapshot when its synced file has its final
 * name, or when a changed digit was synced.
 */
import { formatZxid, NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { TraceHeader } from "../../../src/common/telemetry/trace.schema.ts";
import type { Refuse } from "./durable.ts";

interface Asked {
  readonly operation: "disk.write" | "disk.rename";
  readonly file: string;
  readonly sync: boolean;
  /** The last txn that had been passed to the log by then, which limits the group. */
  readonly upTo: Zxid;
}

export class DiskAnswers {
  readonly #forceSync: boolean;
  readonly #logsTxns: boolean;
  readonly #refuse: Refuse;
  readonly #asked = new Map<number, Asked>();
  readonly #names = new Set<string>();
  /** Files whose last completed write was synced. */
  readonly #synced = new Set<string>();
  #logged: Zxid = NO_ZXID;

  constructor(
    { forceSync, logsTxns = true }: Pick<TraceHeader, "forceSync" | "logsTxns">,
    refuse: Refuse,
  ) {
    this.#forceSync = forceSync;
    this.#logsTxns = logsTxns;
    this.#refuse = refuse;
  }

  ask(id: number, operation: Asked["operation"], file: string, sync: boolean, upTo: Zxid): void {
    this.#asked.set(id, { operation, file, sync, upTo });
    // Nothing relies on a file that is set aside.
    if (operation !== "disk.rename" || file.includes("/damaged-")) return;
    if (this.#synced.delete(temporaryOf(file))) return;
    this.#refuse("disk-answered", `a file is renamed to ${file}`, "its fsync first");
  }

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
    const reached = `an fsync of the log, which reached ${formatZxid(this.#logged)}`;
    this.#refuse("disk-answered", `LOG_APPENDED up to ${formatZxid(upTo)}`, reached);
  }

  /** Checks that a file is complete and has its final name. */
  named(file: string): void {
    if (!this.#logsTxns && file !== ACCEPTED_EPOCH) return;
    if (!this.#names.delete(file)) {
      this.#refuse("disk-answered", `${file} is said to be written`, "its rename, answered");
    }
  }

  /** The file will be written again. */
  forget(file: string): void {
    this.#names.delete(file);
  }
}

const ACCEPTED_EPOCH = "snap/acceptedEpoch";
const EPOCH_FILES = [ACCEPTED_EPOCH, "snap/currentEpoch"];

/** SNAPSHOT_TAKEN names the zxid alone. */
const COMPRESSED = /\.(gz|snappy)$/;

/** Only one snapshot is written at a time. */
const SNAPSHOT_IN_MAKING = "snapshot";

function isSnapshot(file: string): boolean {
  return file.startsWith("snap/snapshot");
}

function temporaryOf(file: string): string {
  return isSnapshot(file) ? SNAPSHOT_IN_MAKING : `${file}.tmp`;
}
