/**
 * The test harness (see ../replay.ts) for the storage chart in a real Storage. The harness
 * plays the rest of the server and the disk.
 *
 * The storage's jobs run side by side, and each advances when the disk answers it. So the harness
 * notes which job has asked for each operation, and answers only the job whose event it wants.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import {
  createTxn,
  SMALL_STORAGE,
  StorageHarness,
} from "../../../harness/in-memory/storage-harness.ts";
import { treeDiffers } from "../../../spec/storage/recovery-setup.ts";
import {
  MAX_REPAIRS,
  type StorageEvent,
  type StorageJob,
} from "../../../spec/storage/storage.machine.ts";
import type { Epoch, Zxid } from "../../../spec/vocabulary.ts";
import { required } from "../../../src/common/assert.ts";
import type { DiskEffect } from "../../../src/common/io/disk-io.ts";
import { THRESHOLDS } from "../../../src/common/threshold.ts";
import type { ReceivedTree } from "../../../src/server/persistence/snapshot/received-tree.ts";
import { Storage } from "../../../src/server/persistence/storage.ts";
import type { StorageFact } from "../../../src/server/persistence/storage-facts.ts";
import { Database } from "../../../src/server/tree/database.ts";
import { TreeSnapshotter } from "../../../src/server/tree/tree-snapshotter.ts";
import { type FakeDisk, LOSES_UNSYNCED } from "../../../src/testing/host/fake-disk.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";

/** The log has three txns at the start. A leader's tree and a TRUNC both end before the last. */
const LOGGED_TXNS = 3;
const LEADERS_ZXID = 2 as Zxid;

/** With the lowered threshold, one block of a tree starts its copy, and 65 make that copy lag. */
const FIRST_CHUNK_BYTES = 600;
const NODE_BYTES = 20_000;

/** More inputs than any event needs. */
const MAX_INPUTS = 200;

const DAMAGE = treeDiffers(LEADERS_ZXID);

/** The events to try in a state. */
export const storageAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).flatMap((type) => eventsOf(type as StorageEvent["type"], snapshot));

function eventsOf(type: StorageEvent["type"], { context }: AnyMachineSnapshot): StorageEvent[] {
  switch (type) {
    case "RECOVER":
      return [
        { type, truncateTo: null, setsAside: false },
        context.damage === null
          ? { type, truncateTo: LEADERS_ZXID, setsAside: false }
          : { type, truncateTo: null, setsAside: true },
      ];
    case "RECOVERY_ENDED":
      return [{ type, damage: context.damage }];
    case "DISTRUSTED":
    case "DAMAGE_FOUND":
      return [{ type, damage: DAMAGE }];
    default:
      return [{ type }];
  }
}

const FINDS_DAMAGE: StorageEvent[] = [{ type: "RESTED" }, { type: "DAMAGE_FOUND", damage: DAMAGE }];
const REPAIRS: StorageEvent[] = [{ type: "SNAPSHOT_COVERS" }, { type: "SCRUB_ENDED" }];

/** The scrubber finds damage in every round, until it gives up. */
export const REPAIRS_DO_NOT_HELP: readonly StorageEvent[] = [
  { type: "RECOVER", truncateTo: null, setsAside: false },
  { type: "RECOVERY_ENDED", damage: null },
  ...Array.from({ length: MAX_REPAIRS }, () => [...FINDS_DAMAGE, ...REPAIRS]).flat(),
  ...FINDS_DAMAGE,
];

/** Who has asked for an operation. A "reader" reads the log for a learner; "log" is all others. */
type Owner = StorageJob | "recovery" | "reader" | "log";

interface Operation {
  readonly effect: DiskEffect;
  readonly owner: Owner;
}

/** The states in which each job may use the disk. */
const RUNS_IN: Readonly<Record<StorageJob, RegExp>> = {
  snapshot: /snapshot\.(throttled|requested)|replacing/,
  purge: /purge\.removing/,
  scrub: /scrub\.(verifying|covering|settingAside)/,
};

/** The disk at the start and the bytes of the leader's tree, which are made once. */
let material: { readonly disk: FakeDisk; readonly tree: Buffer } | undefined;

function makeMaterial(): NonNullable<typeof material> {
  const own = StorageHarness.fresh();
  own.logDurably(1, LOGGED_TXNS);

  const leaders = new Database();
  for (let zxid = 1; zxid <= LEADERS_ZXID; zxid++) leaders.apply(createTxn(zxid, NODE_BYTES).txn);

  const source = new TreeSnapshotter(leaders);
  const parts: Buffer[] = [];
  while (!source.ended) parts.push(Buffer.from(source.next(1) ?? []));
  return { disk: own.disk, tree: Buffer.concat(parts) };
}

export class StorageChartHarness extends RecordingHarness {
  readonly timers = null;
  readonly #disk: FakeDisk;
  readonly #treeBytes: Buffer;
  readonly #database = new Database();
  readonly #storage: Storage;

  /** The operations without an answer, oldest first. */
  readonly #pending: Operation[] = [];
  /** The owner of the operations that are asked for now; null after a step of the chart. */
  #owner: Owner | null = "log";

  /** The object's state and last event, and the last event that the chart has repeated. */
  #state = "open.unloaded";
  #lastEvent = "";
  #repeatedEvent = "";

  /** The leader's tree while it arrives, and how many of its bytes have. */
  #arriving: { readonly tree: ReceivedTree; bytes: number } | null = null;
  #isReading = false;
  #hasPurged = false;
  /** Whether the harness lets snapshots fail while it causes the current event. */
  #failsSnapshots = false;
  #sideEvents: readonly string[] = [];

  constructor() {
    super();
    material ??= makeMaterial();
    this.#treeBytes = material.tree;
    this.#disk = material.disk.clone(LOSES_UNSYNCED);
    this.#disk.attach((input) => this.#storage.disk.input(input));

    this.#storage = new Storage({
      database: this.#database,
      effects: () => ({ push: (effect: DiskEffect) => this.#onDiskEffect(effect) }),
      fact: (fact) => this.#onFact(fact),
      logger: ({ message, data }) => {
        if (data?.["code"] !== "SCRUB_FOUND_DAMAGE") return;
        const givesUp = message.includes("Replace the disk");
        this.outputs.push(givesUp ? "scrubber gives up" : "scrubber reports the damage");
      },
      environment: { monotonicMs: () => 0, wallMs: () => 0, random: () => 0.5 },
      config: { ...SMALL_STORAGE, snapCount: 4 },
      mayRepair: () => true,
      stepped: (chart, _from, event, to) => this.#onStep(chart, event, to),
    });
  }

  /** Closing ends at once if no write is under way. */
  override mayFollow({ type }: EventObject): boolean {
    return type === "WRITES_SETTLED" || this.#sideEvents.includes(type);
  }

  /** The storage describes the damage itself. */
  override payloadIsOpen(type: string): boolean {
    return type === "RECOVERY_ENDED" || type === "DAMAGE_FOUND";
  }

  environmentKey(): string {
    return this.#hasWholeTree ? "" : "no tree";
  }

  provoke(event: EventObject): Obstacle {
    this.#owner = "log";
    this.#sideEvents = [];
    this.#failsSnapshots = false;

    const obstacle = this.#provoke(event as StorageEvent);
    this.#checkEndedJobs();

    // The writes of the log are left open only where an event is to end them.
    if (this.#state.startsWith("open")) while (this.#answer("log")) {}
    this.#startReading();
    return obstacle;
  }

  #provoke(event: StorageEvent): Obstacle {
    const storage = this.#storage;
    const { type } = event;

    const needsTree = type === "SNAPSHOT_DUE" || type === "SNAPSHOT_REQUESTED" || type === "RESTED";
    if (needsTree && !this.#hasWholeTree) return "the server does that only with a whole tree";

    switch (event.type) {
      case "RECOVER":
        return this.#recover(event);
      case "RECOVERY_ENDED":
        // The recovery first waits for the writes of all others.
        return this.#until(type, () => this.#answer("log") || this.#answer("recovery"));
      case "DISTRUSTED":
        storage.distrust(LEADERS_ZXID);
        return null;

      case "TREE_ARRIVES":
        this.#arriving = null;
        withSmallBlocks(() => this.#receiveTreeUpTo(FIRST_CHUNK_BYTES));
        return null;
      case "COPY_LAGS":
        withSmallBlocks(() => this.#receiveTreeUpTo(this.#treeBytes.length - 1));
        return null;
      case "TREE_RECEIVED":
        return this.#completeTree();

      case "SNAPSHOT_DUE":
        return this.#until(type, () => {
          this.#logTxn();
          while (this.#answer("log")) {}
          storage.snapshots.takeIfDue();
          return true;
        });
      case "SNAPSHOT_REQUESTED":
        storage.snapshots.request();
        return null;
      case "SNAPSHOT_ENDED":
        return this.#until(type, () => this.#answer("log") || this.#answer("snapshot"));

      case "PURGE_DUE":
        storage.purge();
        return null;
      case "PURGE_ENDED":
        this.#hasPurged = true;
        return this.#until(type, () => this.#answer("purge"));

      case "RESTED":
      case "FILES_WHOLE":
        return this.#until(type, () => this.#answer("scrub") || this.#stepScrubber());
      case "DAMAGE_FOUND":
        // If a snapshot has just replaced the bad file, only the next round counts it as damage.
        this.#sideEvents = ["SCRUB_ENDED", "RESTED"];
        return this.#until(type, () => this.#answerWithBadSectors() || this.#stepScrubber());
      case "SNAPSHOT_COVERS":
        return this.#coverDamage(type);
      case "SCRUB_ENDED":
        return this.#endScrubbing();

      case "CLOSE":
        if (this.#state.startsWith("open.ready") && this.#hasWholeTree) this.#logTxn();
        storage.close();
        return null;
      case "WRITES_SETTLED":
        return this.#until(type, () => this.#answer("log") || this.#answer("recovery"));
      case "FAILED":
        return this.#failWrite();
    }
  }

  /** Gives inputs until the chart has got the event. If it never does, the replay says so. */
  #until(type: string, giveInput: () => boolean): null {
    const hasHappened = () => this.steps.some(({ event }) => event.type === type);
    for (let i = 0; i < MAX_INPUTS && !hasHappened(); i++) if (!giveInput()) break;
    return null;
  }

  // ---- the server

  /** False while a leader's tree arrives, and after a repair. */
  get #hasWholeTree(): boolean {
    return this.#arriving === null && this.#database.lastProcessedZxid >= 0;
  }

  #recover({ truncateTo, setsAside }: Extract<StorageEvent, { type: "RECOVER" }>): Obstacle {
    const storage = this.#storage;
    if (truncateTo !== null && (this.#hasPurged || !this.#hasWholeTree)) {
      return "the files may no longer reach back to that txn";
    }

    this.#arriving = null;
    if (setsAside) {
      storage.repair();
    } else if (truncateTo === null) {
      storage.recover();
    } else {
      storage.truncate(truncateTo);
    }
    return null;
  }

  #logTxn(): void {
    const { zxid, entry, txn } = createTxn(this.#database.lastProcessedZxid + 1);
    this.#storage.log.append(zxid, entry);
    this.#database.apply(txn);
    this.#storage.log.flush();
  }

  /** Keeps one reading of the log open while that is allowed, so that its end can be seen. */
  #startReading(): void {
    if (this.#isReading || !this.#state.startsWith("open.ready")) return;

    this.#isReading = true;
    this.#owner = "reader";
    this.#storage.log.readLog(1 as Zxid, 1 as Zxid, {
      entry: () => true,
      end: (outcome) => {
        this.#isReading = false;
        this.outputs.push(`reading of the log has ${outcome}`);
      },
    });
  }

  #receiveTreeUpTo(end: number): void {
    this.#arriving ??= { tree: this.#storage.snapshots.receiveTree(LEADERS_ZXID), bytes: 0 };

    const { tree, bytes } = this.#arriving;
    this.#arriving.bytes = end;
    tree.push(this.#treeBytes.subarray(bytes, end));
  }

  #completeTree(): null {
    this.#receiveTreeUpTo(this.#treeBytes.length);
    this.#arriving = null;
    this.#database.lastProcessedZxid = LEADERS_ZXID;

    this.#storage.snapshots.storeReceivedTree();
    this.outputs.push(`log ends at ${this.#storage.log.lastAppended}`);
    return null;
  }

  /** While the storage closes, the write that it waits for fails. Otherwise that of an epoch. */
  #failWrite(): Obstacle {
    const isClosing = this.#state === "closing";
    if (isClosing && this.#storage.isQuiet) return "no write that matters is under way";

    if (!isClosing) this.#storage.epochs.writeEpoch("acceptedEpoch", 1 as Epoch);
    return this.#until("FAILED", () => this.#fail("log", "EIO"));
  }

  // ---- the scrubber

  #stepScrubber(): true {
    this.#owner = "scrub";
    this.#storage.scrubber.step();
    return true;
  }

  #answerWithBadSectors(): boolean {
    const next = this.#pending.find(({ owner }) => owner === "scrub");
    return next?.effect.type === "disk.read" ? this.#fail("scrub", "EIO") : this.#answer("scrub");
  }

  /** Lets the scrubber take the snapshot that replaces the damaged file, or try to. */
  #coverDamage(type: string): Obstacle {
    if (!this.#hasWholeTree) return "the server does that only with a whole tree";

    this.#sideEvents = ["SNAPSHOT_REQUESTED", "SNAPSHOT_ENDED"];
    const advanceSnapshot = (): boolean => {
      if (!this.#state.includes("snapshot.requested")) return false;
      return this.#failsSnapshots ? this.#fail("snapshot", "ENOSPC") : this.#answer("snapshot");
    };
    return this.#until(
      type,
      () => this.#answer("log") || advanceSnapshot() || this.#stepScrubber(),
    );
  }

  /** Only the last job of a round ends with this event if all goes well; the others must fail. */
  #endScrubbing(): Obstacle {
    if (this.#state.includes("scrub.verifying")) {
      return this.#until("SCRUB_ENDED", () => this.#fail("scrub", "EMFILE"));
    }
    if (this.#state.includes("scrub.covering")) {
      this.#failsSnapshots = true;
      return this.#coverDamage("SCRUB_ENDED");
    }
    return this.#until("SCRUB_ENDED", () => this.#answer("scrub"));
  }

  // ---- the disk

  /** Performs the oldest operation of this owner. @returns false if there is none */
  #answer(owner: Owner): boolean {
    const effect = this.#takeOperation(owner);
    if (effect === undefined) return false;

    this.#disk.perform(effect);
    this.#disk.step();
    return true;
  }

  /** Like `#answer`, but the operation fails. */
  #fail(owner: Owner, code: string): boolean {
    const effect = this.#takeOperation(owner);
    if (effect === undefined) return false;

    this.#storage.disk.input({ type: "DISK_FAILED", id: effect.id, code, message: "injected" });
    return true;
  }

  #takeOperation(owner: Owner): DiskEffect | undefined {
    const index = this.#pending.findIndex((operation) => operation.owner === owner);
    if (index < 0) return undefined;

    this.#owner = owner;
    return this.#pending.splice(index, 1)[0]?.effect;
  }

  /** Answers the jobs that the chart has ended. None of them may ask for anything more. */
  #checkEndedJobs(): void {
    const hasEnded = (owner: Owner): boolean => {
      if (this.#state === "closed" || this.#state === "failed") return true;
      return owner in RUNS_IN && !RUNS_IN[owner as StorageJob].test(this.#state);
    };

    const earlier = new Set(this.#pending);
    for (const { owner } of earlier) if (hasEnded(owner)) this.#answer(owner);

    for (const { owner, effect } of this.#pending.filter((operation) => !earlier.has(operation))) {
      if (hasEnded(owner)) this.outputs.push(`error: ${owner} has ended, but does ${effect.type}`);
    }
  }

  // ---- what the storage does

  #onStep(chart: string, event: EventObject, to: string): void {
    if (event.type === "xstate.init") {
      if (chart !== "recovery") return;
      const { input } = event as unknown as { input: ChartEffect };
      this.outputs.push(recoveryOutput(input));
    } else if (chart === "storage") {
      this.steps.push({ event, to });
      this.#state = to;
      this.#lastEvent = event.type;
      this.#owner = null;
      if (event.type === "WRITES_SETTLED") this.outputs.push(this.#durability());
    } else {
      this.#owner = "recovery";
    }
  }

  #durability(): string {
    const { durable, lastAppended } = this.#storage.log;
    return durable >= lastAppended ? "log is durable" : `log is durable only up to ${durable}`;
  }

  #onFact(fact: StorageFact): void {
    if (fact.type === "RECOVERED") {
      this.outputs.push(fact.damaged ? "server learns of damage" : "server gets its tree");
    } else if (fact.type === "STORAGE_FAILED") {
      this.outputs.push("server learns of the failure");
    }
  }

  #onDiskEffect(effect: DiskEffect): void {
    const owner = this.#ownerOf(effect);
    this.#pending.push({ effect, owner });

    if (isOnUnfinishedSnapshot(effect)) {
      if (effect.type === "disk.write" && effect.offset === 0) this.outputs.push("snapshot begins");
      if (effect.type === "disk.rename") this.outputs.push("snapshot is stored");
      if (effect.type === "disk.remove") this.outputs.push("snapshot is discarded");
    } else if (this.#owner === null && owner !== "log") {
      this.outputs.push(`${owner} begins`);
    }
  }

  /** An operation continues the job that got the last input, unless a step has begun a new job. */
  #ownerOf(effect: DiskEffect): Owner {
    if (isOnUnfinishedSnapshot(effect)) return "snapshot";

    const isOnEpochFile = fileOf(effect).includes("Epoch");
    if (isOnEpochFile && this.#owner !== "recovery") return "log";

    // The cut of the log waits for the last write of a cancelled snapshot.
    if (this.#owner === "snapshot" && effect.area === "log") return "log";
    if (this.#owner !== null) return this.#owner;

    // Every other job begins with the listing of a directory.
    if (effect.type !== "disk.list" || !this.#state.startsWith("open.ready")) return "log";
    return effect.area === "log" || this.#lastEvent === "SNAPSHOT_COVERS" ? "scrub" : "purge";
  }

  // ---- what the chart demands

  expectedOf(event: EventObject): readonly string[] {
    const step = event as StorageEvent;
    this.#repeatedEvent = step.type;

    switch (step.type) {
      case "RECOVERY_ENDED":
        return [step.damage === null ? "server gets its tree" : "server learns of damage"];
      case "WRITES_SETTLED":
        return ["log is durable"];
      case "FAILED":
        return ["server learns of the failure"];
      default:
        return [];
    }
  }

  expected(effect: ChartEffect, _chart: Reference): readonly string[] {
    switch (effect.type) {
      case "recovery.start":
        return [recoveryOutput(effect)];
      case "log.cut":
        return [`log ends at ${LEADERS_ZXID}`];
      case "readers.fail":
        return ["reading of the log has failed"];

      case "snapshot.write":
      case "tree.store":
      case "copy.start":
        return ["snapshot begins"];
      case "job.cancel": {
        // For the other jobs, see `#checkEndedJobs`.
        if (effect["job"] !== "snapshot") return [];
        const isComplete = this.#repeatedEvent === "SNAPSHOT_ENDED" && !this.#failsSnapshots;
        return [isComplete ? "snapshot is stored" : "snapshot is discarded"];
      }

      case "purge.start":
        return ["purge begins"];
      case "scrub.verify":
      case "scrub.setAside":
        return ["scrub begins"];
      case "scrub.replaceBySnapshot":
        return ["scrubber reports the damage"];
      case "scrub.giveUp":
        return ["scrubber gives up"];
      default:
        return [];
    }
  }
}

function recoveryOutput({ truncateTo, setsAside }: ChartEffect): string {
  if (setsAside === true) return "recovery begins, and sets the files aside";
  return truncateTo === null ? "recovery begins" : `recovery begins, and cuts after ${truncateTo}`;
}

function fileOf(effect: DiskEffect): string {
  if (effect.type === "disk.list") return "";
  return effect.type === "disk.rename" ? effect.from : effect.file;
}

/** A snapshot has a temporary name until it is complete. */
function isOnUnfinishedSnapshot(effect: DiskEffect): boolean {
  return fileOf(effect).startsWith("snapshot-");
}

/** In production, a tree is copied from its first megabyte on, and lags at 64 of them. */
function withSmallBlocks(act: () => void): void {
  const block = required(THRESHOLDS.get("snapshot sync"), "Snapshots are written in blocks.");
  const { value } = block;

  block.value = block.loweredValue;
  try {
    act();
  } finally {
    block.value = value;
  }
}
