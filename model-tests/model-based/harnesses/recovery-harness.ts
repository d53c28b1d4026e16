/**
 * The test harness (see ../replay.ts) for the recovery chart in a real Storage. Unlike
 * with the other charts, the content of the disk determines the path, and the harness can only let
 * an operation succeed or fail. recovery-disks.ts runs it on many disks.
 */
import type { EventObject } from "xstate";
import {
  createTxn,
  SMALL_STORAGE,
  StorageHarness,
  sessionTxn,
} from "../../../harness/in-memory/storage-harness.ts";
import { makeZxid, type Zxid } from "../../../spec/vocabulary.ts";
import type { DiskEffect, DiskInput } from "../../../src/common/io/disk-io.ts";
import { filesOf } from "../../../src/server/persistence/epoch-files.ts";
import { logHeader } from "../../../src/server/persistence/log/log-format.ts";
import { Storage } from "../../../src/server/persistence/storage.ts";
import type { EpochKind, StorageFact } from "../../../src/server/persistence/storage-facts.ts";
import { Database } from "../../../src/server/tree/database.ts";
import { type FakeDisk, LOSES_UNSYNCED } from "../../../src/testing/host/fake-disk.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";

/** What is on the disk, and how the storage is configured and started. */
export interface DiskScenario {
  /** snapshot.3: valid, truncated, damaged, missing, or with parts of a txn that no log has. */
  readonly newest: "good" | "short" | "changed" | "none" | "ahead";
  /** snapshot.0. */
  readonly oldest: "good" | "none";
  /**
   * log.1 and log.4 with txns 1 to 5: valid, torn at the end, damaged in txn 4, without txns,
   * missing, without a committed txn 6, with nothing but sessions, with a copy among the
   * snapshots, or followed by a txn of an epoch that the server has never accepted.
   */
  readonly logs:
    | "whole"
    | "torn"
    | "changed"
    | "empty"
    | "none"
    | "short"
    | "sessions"
    | "misplaced"
    | "of a later epoch";
  /** The state of the files acceptedEpoch and currentEpoch; see `diskOf`. */
  readonly epochs:
    | "good"
    | "none"
    | "only promised"
    | "nonsense"
    | "leftover"
    | "ahead"
    | "repair"
    | "forgotten";
  readonly truncateTo: Zxid | null;
  readonly epochFiles: boolean;
  readonly autoCreate: boolean;
  readonly trustEmptySnapshot: boolean;
  /**
   * Whether other servers can replace damaged files, and whether they are set aside because the
   * tree is wrong.
   */
  readonly repair: "impossible" | "possible" | "now";
}

/** The txn after which the tree differed from the other servers', if `repair` is "now". */
export const DISTRUSTED = 5 as Zxid;

/** The undamaged disk, which is written once. */
let whole: FakeDisk | undefined;

/** The disk of a standalone server that has had five sessions, and never a node. */
function diskWithOnlySessions(): FakeDisk {
  const harness = StorageHarness.fresh({ epochFiles: false });
  for (let zxid = 1; zxid <= 5; zxid++) {
    harness.storage.log.append(zxid as Zxid, sessionTxn(zxid).entry);
  }
  harness.storage.log.flush();
  harness.settle();
  return harness.disk.clone(LOSES_UNSYNCED);
}

/** The disk of a server that applied txn 4 while it wrote snapshot.3, and has lost that txn. */
function diskWithSnapshotAhead(): FakeDisk {
  const harness = StorageHarness.fresh();
  harness.logDurably(1, 3);
  harness.msPerClockRead = 20;
  harness.storage.snapshots.request();
  harness.logDurably(4, 4);

  const disk = harness.disk.clone(LOSES_UNSYNCED);
  disk.remove("log", "log.4");
  return disk;
}

/** A disk whose log has a txn of epoch 2. Its epoch is 0, or it has only promised epoch 3. */
function diskWithLaterEpoch(epochs: DiskScenario["epochs"]): FakeDisk {
  const harness = StorageHarness.fresh();
  const { zxid, entry } = createTxn(makeZxid(2, 1));
  harness.storage.log.append(zxid, entry);
  harness.storage.log.flush();
  harness.settle();

  const disk = harness.disk.clone(LOSES_UNSYNCED);
  if (epochs === "only promised") {
    for (const file of filesOf("acceptedEpoch")) disk.put("snap", file, Buffer.from("3"));
    disk.remove("snap", "currentEpoch");
  }
  return disk;
}

function diskOf({ newest, oldest, logs, epochs }: DiskScenario): FakeDisk {
  if (newest === "ahead") return diskWithSnapshotAhead();
  if (logs === "sessions") return diskWithOnlySessions();
  if (logs === "of a later epoch") return diskWithLaterEpoch(epochs);

  if (whole === undefined) {
    const harness = StorageHarness.fresh();
    harness.logDurably(1, 3);
    harness.takeSnapshot();
    harness.logDurably(4, 5);
    whole = harness.disk;
  }

  const disk = whole.clone(LOSES_UNSYNCED);
  const bytes = (area: "snap" | "log", file: string) =>
    Buffer.from(disk.files(area).get(file) as Buffer);

  // The snapshots.
  const third = bytes("snap", "snapshot.3");
  if (newest === "short") disk.put("snap", "snapshot.3", third.subarray(0, third.length >> 1));
  if (newest === "changed") disk.put("snap", "snapshot.3", flipped(third, third.length >> 1));
  if (newest === "none") disk.remove("snap", "snapshot.3");
  if (oldest === "none") disk.remove("snap", "snapshot.0");

  // The logs. Each record ends with the byte 0x42.
  const last = bytes("log", "log.4");
  const end = last.lastIndexOf(0x42);
  if (logs === "torn") disk.put("log", "log.4", last.subarray(0, end - 3));
  if (logs === "changed") disk.put("log", "log.4", flipped(last, 40));
  if (logs === "none" || logs === "empty") {
    for (const file of ["log.1", "log.4"]) disk.remove("log", file);
  }
  if (logs === "empty") disk.put("log", "log.1", logHeader());
  if (logs === "misplaced") disk.put("snap", "log.4", last);

  // The epoch files, and the mark of what is committed.
  const promises = ["acceptedEpoch", "acceptedEpoch.copy"];
  if (epochs === "none") {
    for (const kind of [...promises, "currentEpoch"]) disk.remove("snap", kind);
  }
  if (epochs === "forgotten") {
    for (const kind of promises) disk.put("snap", kind, Buffer.from("one"));
  }
  if (epochs === "ahead") disk.put("snap", "currentEpoch", Buffer.from("4"));
  if (epochs === "repair") disk.put("snap", "currentEpoch", Buffer.from("-1\nrepair\n"));
  if (logs === "short") {
    disk.put(
      "log",
      "lastCommitted",
      Buffer.from(`${"6".padStart(16, "0")} ${"6".padStart(16, "0")}\n`),
    );
  }
  if (epochs === "nonsense") disk.put("snap", "currentEpoch", Buffer.from("one"));
  if (epochs === "leftover") disk.put("snap", "currentEpoch.tmp", Buffer.from("0"));
  return disk;
}

function flipped(bytes: Buffer, at: number): Buffer {
  const changed = Buffer.from(bytes);
  changed[at] = (changed[at] as number) ^ 1;
  return changed;
}

export class RecoveryHarness extends RecordingHarness {
  readonly timers = null;
  readonly #scenario: DiskScenario;
  readonly #disk: FakeDisk;
  readonly #storage: Storage;
  readonly #pendingDiskOps: DiskEffect[] = [];
  readonly #setAside: string[] = [];
  #answer: DiskInput | null = null;

  constructor(scenario: DiskScenario) {
    super();
    const { epochFiles, autoCreate, trustEmptySnapshot, truncateTo } = scenario;
    const separateLogDir = scenario.logs === "misplaced";
    this.#scenario = scenario;
    this.#disk = diskOf(scenario);
    this.#disk.attach((input) => {
      this.#answer = input;
    });

    this.#storage = new Storage({
      database: new Database(),
      effects: () => ({ push: (effect: DiskEffect) => this.#onDiskEffect(effect) }),
      fact: (fact) => this.#onFact(fact),
      logger: () => {},
      environment: { monotonicMs: () => 0, wallMs: () => 0, random: () => 0.5 },
      config: { ...SMALL_STORAGE, epochFiles, autoCreate, trustEmptySnapshot, separateLogDir },
      mayRepair: () => scenario.repair !== "impossible",
      stepped: (chart, _from, event, to) => {
        if (chart === "recovery" && event.type !== "xstate.init") {
          this.steps.push({ event: event as EventObject, to });
        }
      },
    });

    if (scenario.repair === "now") {
      this.#storage.distrust(DISTRUSTED);
      // The scenario decides what currentEpoch holds, so these writes do not reach the disk.
      for (const { id } of this.#pendingDiskOps)
        this.#storage.disk.input({ type: "DISK_DONE", id });
      this.#pendingDiskOps.length = 0;
      this.outputs.length = 0;
      this.#storage.repair();
    } else if (truncateTo === null) {
      this.#storage.recover();
    } else {
      this.#storage.truncate(truncateTo);
    }
  }

  /** If there is no epoch file or no log, no read is needed. */
  override mayFollow({ type }: EventObject): boolean {
    const { newest, logs } = this.#scenario;
    if (type === "EPOCHS_READ") return true;
    return (
      logs === "none" &&
      type === (newest === "short" || newest === "changed" ? "DATA_REFUSED" : "REPLAYED")
    );
  }

  /**
   * The disk determines the content of a file; `next` in recovery-disks.ts computes the expected
   * event.
   */
  override payloadIsOpen(): boolean {
    return true;
  }

  /**
   * Answers disk operations until the chart receives an event. For `DISK_FAILED`, the next
   * operation fails.
   */
  provoke(event: EventObject): Obstacle {
    // At a start there are no pending writes, so this event occurs at once.
    if (event.type === "WRITES_SETTLED") {
      return this.steps.length > 0 ? null : "a write is still under way";
    }

    while (this.steps.length === 0) {
      const effect = this.#pendingDiskOps.shift();
      if (effect === undefined) return "no disk operation is under way";
      if (event.type === "DISK_FAILED") {
        // An epoch file that cannot be read is damage, as in the scenarios with invalid ones.
        const code =
          effect.type === "disk.read" && effect.file.includes("Epoch") ? "EACCES" : "EIO";
        this.#storage.disk.input({ type: "DISK_FAILED", id: effect.id, code, message: "injected" });
        continue;
      }
      this.#performOnDisk(effect);
    }

    // A standalone server also reads the epoch metadata in currentEpoch, which does not affect the
    // chart.
    const [next] = this.#pendingDiskOps;
    if (!this.#scenario.epochFiles && next?.type === "disk.read" && next.file === "currentEpoch") {
      this.#pendingDiskOps.shift();
      this.#performOnDisk(next);
    }
    return null;
  }

  /** Performs the operation and passes the result to the storage. */
  #performOnDisk(effect: DiskEffect): void {
    this.#disk.perform(effect);
    this.#disk.step();
    const answer = this.#answer;
    this.#answer = null;
    if (answer !== null) this.#storage.disk.input(answer);
  }

  #onDiskEffect(effect: DiskEffect): void {
    this.#pendingDiskOps.push(effect);
    if (effect.type === "disk.truncate") {
      this.outputs.push(`cut truncate ${effect.file} ${effect.length}`);
    }
    if (effect.type === "disk.rename" && effect.to.startsWith("damaged-")) {
      this.#setAside.push(effect.from);
    }
    // Before an epoch is written, the remains of an earlier write are removed; in a repair, only
    // after another write.
    const revokes = this.#scenario.repair === "now" && !this.#isSetAside;
    // A snapshot that fails removes its own temporary file.
    if (effect.type === "disk.remove" && !revokes && !effect.file.startsWith("snapshot-")) {
      this.outputs.push(`removed ${effect.file}`);
    }
  }

  /** Whether all logs and snapshots have been moved out of the way. */
  get #isSetAside(): boolean {
    const left = [...this.#disk.files("log").keys(), ...this.#disk.files("snap").keys()];
    return !left.some((name) => /^(log\.|snapshot\.|lastCommitted)/.test(name));
  }

  #onFact(fact: StorageFact): void {
    if (fact.type === "RECOVERED") {
      const { repair } = this.#scenario;
      if (repair === "now" ? !this.#isSetAside : this.#setAside.length > 0) {
        this.outputs.push(`aside ${this.#setAside}`);
      }
      this.outputs.push(
        `fact RECOVERED ${fact.lastZxid} ${fact.currentEpoch} ${fact.acceptedEpoch}`,
      );
    } else if (fact.type === "STORAGE_FAILED") {
      this.outputs.push(`fact STORAGE_FAILED ${fact.code} ${fact.file}`);
    }
  }

  expected(effect: ChartEffect, _chart: Reference): readonly string[] {
    switch (effect.type) {
      case "recovery.recovered":
        return [
          `fact RECOVERED ${effect["lastZxid"]} ${effect["currentEpoch"]} ` +
            `${effect["acceptedEpoch"]}`,
        ];
      case "recovery.failed": {
        const { code, file } = effect["failure"] as { code: string; file: string };
        return [`fact STORAGE_FAILED ${code} ${file}`];
      }
      case "recovery.cut": {
        const { kind, file, length } = effect["cut"] as {
          kind: string;
          file: string;
          length?: number;
        };
        return kind === "truncateLog" ? [`cut truncate ${file} ${length}`] : [`removed ${file}`];
      }
      case "recovery.writeEpoch":
        return filesOf(effect["kind"] as EpochKind).map((file) => `removed ${file}.tmp`);
      default:
        return [];
    }
  }
}
