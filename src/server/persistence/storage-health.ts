/**
 * Answers questions about the condition of the disk and the files (`storage.health`), and changes
 * nothing. The monitoring commands show the answers to operators. The failure detector uses them to
 * notice that this server's own disk is full, hangs or cannot keep up.
 */
import { MAX_REPAIRS } from "../../../spec/storage/storage.machine.ts";
import type { EpochFiles } from "./epoch-files.ts";
import type { EpochStore } from "./epoch-store.ts";
import type { TxnLog } from "./log/txn-log.ts";
import type { Scrubber } from "./scrubber.ts";
import type { Snapshots } from "./snapshot/snapshots.ts";
import type { StorageServices } from "./storage-services.ts";

/** The parts of the storage that are watched. */
export interface WatchedParts {
  readonly log: Pick<TxnLog, "durable" | "lastAppended" | "backlogBytes">;
  readonly epochs: Pick<EpochStore, "isUnderRepair">;
  readonly epochFiles: Pick<EpochFiles, "pendingWrites" | "finishedWrites">;
  readonly snapshots: Pick<Snapshots, "lastFailure">;
  readonly scrubber: Pick<Scrubber, "lacksFiles">;
}

export class StorageHealth {
  readonly #services: StorageServices;
  readonly #parts: WatchedParts;

  constructor(services: StorageServices, parts: WatchedParts) {
    this.#services = services;
    this.#parts = parts;
  }

  /**
   * A sentence that says what is wrong with this server's history; null if nothing is, or once the
   * server has acknowledged a leader's history in its place.
   */
  get damage(): string | null {
    const { damage } = this.#services.chart;
    if (damage !== null) return damage.message;

    return this.#parts.epochs.isUnderRepair
      ? "Its corrupt files were renamed, and it is waiting for the leader's data."
      : null;
  }

  /** One sentence for each lasting fault of the disk that does not stop the server. */
  get troubles(): string[] {
    const troubles: string[] = [];

    const { lastFailure } = this.#parts.snapshots;
    if (lastFailure !== null) {
      troubles.push(`Its last snapshot failed: ${lastFailure.message}.`);
    }
    if (this.#services.chart.badRounds > MAX_REPAIRS) {
      troubles.push("Its disk corrupts every new copy of its data.");
    }

    return troubles;
  }

  /** Whether somebody has removed files that the next start needs, and none replace them yet. */
  get lacksFiles(): boolean {
    return this.#parts.scrubber.lacksFiles;
  }

  /** Whether writes are waiting because the disk is full. */
  get diskIsFull(): boolean {
    return this.#services.disk.isFull;
  }

  /** A number that changes whenever a txn or an epoch has been written. */
  get progress(): number {
    const { log, epochFiles } = this.#parts;
    return log.durable + epochFiles.finishedWrites;
  }

  /**
   * Null if no txn or epoch waits for the disk. Otherwise a number that stays the same until one of
   * them is written, so a disk hangs if this number does not change for a long time.
   */
  get awaitedWrite(): number | null {
    const { log, epochFiles } = this.#parts;
    if (epochFiles.pendingWrites > 0) return this.progress;

    const isRecovering = this.#services.chart.matches("open.recovering");
    return !isRecovering && log.durable < log.lastAppended ? this.progress : null;
  }

  /** About how many bytes wait for this disk, of txns that other servers committed without it. */
  get backlogBytes(): number {
    return this.#parts.log.backlogBytes;
  }
}
