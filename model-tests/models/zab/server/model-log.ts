/**
 * The log and the epoch files as production's roles use them in the Zab model. It stands in for
 * Storage (src/server/persistence): it passes the roles' requests to the model's disk, and reports
 * the disk's answers as facts when the model decides that an operation completes.
 */

import type { Identity } from "../../../../spec/ensemble/identity.ts";
import type { SessionSecret } from "../../../../spec/ensemble/session-secret.ts";
import type { History } from "../../../../spec/invariants/zab-view.ts";
import { type Epoch, NO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../../src/common/assert.ts";
import type {
  EpochKind,
  LogReading,
  LogVisitor,
  RareFact,
} from "../../../../src/server/persistence/storage-facts.ts";
import type {
  RoleLog,
  RoleStorage,
} from "../../../../src/server/replication/services/role-services.ts";
import type { ModelDisk, Recovered } from "./model-disk.ts";
import { entryOf } from "./values.ts";

export interface LogState {
  readonly lastLogged: Zxid;
  readonly durableUpTo: Zxid;
}

/** The server's callbacks. */
export interface ModelLogOptions {
  appended(upTo: Zxid): void;
  fact(fact: RareFact): void;
  /** The tree has been loaded from the disk. */
  recovered(found: Recovered): void;
  /** The disk's content cannot result from a crash. */
  broken(): void;
  /** The tree in memory, which a snapshot contains. */
  tree(): History;
  lastProcessed(): Zxid;
}

/** A reading ends within `readLog`, so nothing is left to resume or cancel. */
const READING: LogReading = { resume: () => {}, cancel: () => {} };

export class ModelLog implements RoleLog, RoleStorage {
  readonly logsTxns = true;

  // One object stands for all parts of the storage.
  readonly log = this;
  readonly epochs = this;
  readonly snapshots = this;

  readonly disk: ModelDisk;
  readonly #options: ModelLogOptions;
  #lastLogged: Zxid;
  #durableUpTo: Zxid;

  constructor(disk: ModelDisk, { lastLogged, durableUpTo }: LogState, options: ModelLogOptions) {
    this.disk = disk;
    this.#options = options;
    this.#lastLogged = lastLogged;
    this.#durableUpTo = durableUpTo;
  }

  get state(): LogState {
    return { lastLogged: this.#lastLogged, durableUpTo: this.#durableUpTo };
  }

  get isQuiet(): boolean {
    const { epochWrites, truncateTo } = this.disk.state;
    const isWritten = this.#durableUpTo >= this.#lastLogged;
    return epochWrites.length === 0 && truncateTo === null && isWritten;
  }

  append(zxid: Zxid, entry: Buffer): void {
    assert(zxid > this.#lastLogged, "The log only grows.");
    this.#lastLogged = zxid;
    this.disk.append([zxid, entry[0] as number]);
  }

  flush(): void {
    this.disk.flush();
  }

  writeEpoch(kind: EpochKind, epoch: Epoch, epochMetadata: string | null = null): void {
    this.disk.writeEpoch(kind, epoch, epochMetadata);
  }

  writeEpochMetadata(currentEpoch: Epoch, epochMetadata: string | null): void {
    this.disk.writeEpoch("epochMetadata", currentEpoch, epochMetadata);
  }

  get storedCurrentEpoch(): Epoch {
    return this.disk.state.currentEpoch;
  }

  get identity(): Identity | null {
    return this.disk.state.identity;
  }

  readonly isIdentityDurable = true;

  writeIdentity(identity: Identity): void {
    this.disk.writeShared({ identity });
  }

  get secret(): SessionSecret | null {
    return this.disk.state.secret;
  }

  writeSecret(secret: SessionSecret): void {
    this.disk.writeShared({ secret });
  }

  get lastAppended(): Zxid {
    return this.#lastLogged;
  }

  /**
   * What the disk knows to be committed: nothing. Zab must be safe without this knowledge, which a
   * server may lose at any time.
   */
  readonly committed = NO_ZXID;
  readonly lacksMark = false;

  markCommitted(): void {}

  truncate(zxid: Zxid): void {
    this.disk.truncate(zxid);
  }

  /** The tree in memory came from a leader. */
  storeReceivedTree(): void {
    this.#restart(this.#options.lastProcessed());
    this.disk.replaceHistory(this.#options.tree());
  }

  distrust(): void {
    assert(false, "Trees in the model do not differ.");
  }

  repair(): void {
    this.recover(true);
  }

  /** Loads the tree from the disk. `setsAside`: the damaged files are set aside first. */
  recover(setsAside = false): void {
    const { truncateTo } = this.disk.state;
    const found = this.disk.recover(setsAside);
    if (found === null) {
      this.#options.broken();
      return;
    }

    const { lastZxid } = found.fact;
    this.#restart(lastZxid);
    this.#options.recovered(found);
    if (found.fact.damaged) {
      this.#options.fact(found.fact);
      return;
    }

    const { acceptedEpoch, currentEpoch, epochMetadata } = this.disk.state;
    const epochs = {
      acceptedEpoch,
      currentEpoch,
      ...(epochMetadata === null ? {} : { epochMetadata }),
    };
    this.#options.fact({ type: "RECOVERED", lastZxid, ...epochs, truncatedTo: truncateTo });
  }

  readLog(from: Zxid, to: Zxid, visitor: LogVisitor): LogReading {
    const { txns, complete } = this.disk.stretch(from, to);
    if (txns.every((txn) => visitor.entry(txn[0], entryOf(txn)))) {
      visitor.end(complete ? "complete" : "missing");
    }
    return READING;
  }

  // --- answers of the disk

  synced(upTo: Zxid): void {
    this.#durableUpTo = upTo;
    this.#options.appended(upTo);
  }

  epochWritten(): void {
    const [kind, epoch] = this.disk.epochWritten();
    this.#options.fact(
      kind === "epochMetadata"
        ? { type: "EPOCH_METADATA_WRITTEN" }
        : { type: "EPOCH_WRITTEN", kind, epoch },
    );
  }

  snapshotStep(): void {
    const zxid = this.disk.snapshotStep();
    if (zxid !== null) this.#options.fact({ type: "SNAPSHOT_TAKEN", reason: "received", zxid });
  }

  #restart(zxid: Zxid): void {
    this.#lastLogged = zxid;
    this.#durableUpTo = zxid;
  }
}
