/**
 * The disk of a server in the Zab model: its durable data and its pending writes. It stands in for
 * src/server/persistence, with as much detail as crashes can reveal. Each pending write completes
 * in a step of its own. Recovery and truncation execute production's recovery chart to its end
 * within one step.
 *
 * A `History` is a list of txns, and also represents the tree that results from them.
 */

import type { Identity } from "../../../../spec/ensemble/identity.ts";
import type { SessionSecret } from "../../../../spec/ensemble/session-secret.ts";
import { type History, lastZxid } from "../../../../spec/invariants/zab-view.ts";
import type { recoveryMachine } from "../../../../spec/storage/recovery.machine.ts";
import type { Cut, RecoveryEffect } from "../../../../spec/storage/recovery-setup.ts";
import {
  type Epoch,
  follows,
  NO_EPOCH,
  NO_ZXID,
  ZERO_ZXID,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { REPAIR_METADATA } from "../../../../src/server/persistence/epoch-metadata.ts";
import { leapsOver } from "../../../../src/server/persistence/log/log-replay.ts";
import type { EpochKind, StorageFact } from "../../../../src/server/persistence/storage-facts.ts";
import type { ChartMachine } from "../../../model-checker/chart-machine.ts";
import { ChartSlot } from "./chart-slot.ts";

export type RecoveryChart = ChartMachine<typeof recoveryMachine, RecoveryEffect>;

/** "epochMetadata": only the second line of currentEpoch changes. */
export type EpochWrite = readonly [
  kind: EpochKind | "epochMetadata",
  epoch: Epoch,
  epochMetadata: string | null,
];

export interface DiskState {
  readonly acceptedEpoch: Epoch;
  readonly currentEpoch: Epoch;

  /** Contents of the snapshots, oldest first. */
  readonly snapshots: readonly History[];

  /** Every txn in the log files, including those of a history that a snapshot has replaced. */
  readonly log: History;

  /** The group that is being written and synced, and the next one. */
  readonly writing: History;
  readonly gathered: History;

  /**
   * The second line of currentEpoch: see src/server/replication/membership/joint-configuration.ts.
   */
  readonly epochMetadata: string | null;

  /** The files ensembleId and sessionSecret. */
  readonly identity: Identity | null;
  readonly secret: SessionSecret | null;

  /** Pending writes of the epoch files, oldest first. */
  readonly epochWrites: readonly EpochWrite[];

  /**
   * A leader's tree that is being written. `cutting`: later txns must be removed from the log
   * first.
   */
  readonly snapshot: { readonly tree: History; readonly cutting: boolean } | null;

  /** The zxid of a pending truncation. */
  readonly truncateTo: Zxid | null;

  /** The log cannot be read. */
  readonly damaged?: true;
}

export const EMPTY_DISK: DiskState = {
  acceptedEpoch: 0 as Epoch,
  currentEpoch: 0 as Epoch,
  snapshots: [[]],
  log: [],
  writing: [],
  gathered: [],
  epochMetadata: null,
  identity: null,
  secret: null,
  epochWrites: [],
  snapshot: null,
  truncateTo: null,
};

/** The result of a recovery. */
export interface Recovered {
  readonly fact: Extract<StorageFact, { type: "RECOVERED" }>;
  readonly tree: History;
  /** Txns of the tree that were replayed from the log. */
  readonly replayed: History;
}

/** The operations on a `DiskState`. Each replaces the state, since states are shared. */
export class ModelDisk {
  #now: DiskState;
  readonly #recovery: RecoveryChart;
  readonly #autoCreate: boolean;

  /**
   * `autoCreate` is db.autocreate: whether an empty directory counts as an empty history instead of
   * none. The searches of repairs set it, so that only the repair's own rules keep an emptied
   * directory from counting as a history.
   */
  constructor(
    state: DiskState,
    recovery: RecoveryChart,
    { autoCreate = false }: { readonly autoCreate?: boolean | undefined } = {},
  ) {
    this.#now = state;
    this.#recovery = recovery;
    this.#autoCreate = autoCreate;
  }

  get state(): DiskState {
    return this.#now;
  }

  get busy(): boolean {
    const { writing, epochWrites, snapshot, truncateTo } = this.#now;
    return writing.length > 0 || epochWrites.length > 0 || snapshot !== null || truncateTo !== null;
  }

  /** Whether epoch metadata is being written, which later txns must not overtake. */
  get #writesEpochMetadata(): boolean {
    return this.#now.epochWrites.some(([kind]) => kind === "epochMetadata");
  }

  append(txn: History[number]): void {
    this.#set({ gathered: [...this.#now.gathered, txn] });
  }

  /**
   * While a group, epoch metadata or a leader's snapshot is being written, txns are collected in
   * the next group.
   */
  flush(): void {
    const { writing, gathered, snapshot } = this.#now;
    const mustWait = writing.length > 0 || snapshot !== null || this.#writesEpochMetadata;
    if (mustWait || gathered.length === 0) return;

    this.#set({ writing: gathered, gathered: [] });
  }

  /** @returns the zxid up to which the log is now durable */
  logSynced(): Zxid {
    const { log, writing } = this.#now;
    this.#set({ log: [...log, ...writing], writing: [] });
    return lastZxid(writing);
  }

  writeEpoch(...write: EpochWrite): void {
    this.#set({ epochWrites: [...this.#now.epochWrites, write] });
  }

  /** These writes are durable at once, which spares the search a step for each of them. */
  writeShared(files: Partial<Pick<DiskState, "identity" | "secret">>): void {
    this.#set(files);
  }

  /** Completes the oldest pending write of an epoch file, and returns it. */
  epochWritten(): EpochWrite {
    const [first, ...rest] = this.#now.epochWrites as [EpochWrite];
    const [kind, epoch, epochMetadata] = first;
    if (kind === "acceptedEpoch") {
      this.#set({ epochWrites: rest, acceptedEpoch: epoch });
    } else {
      this.#set({ epochWrites: rest, currentEpoch: epoch, epochMetadata });
    }
    return first;
  }

  /** Snapshots.storeReceivedTree: the tree replaces the history on disk. */
  replaceHistory(tree: History): void {
    const { log } = this.#now;
    this.#set({
      writing: [],
      gathered: [],
      snapshot: { tree, cutting: lastZxid(log) > lastZxid(tree) },
    });
  }

  /**
   * Executes one step of writing a leader's tree: first the log is cut, then the snapshot is
   * stored.
   * @returns the snapshot's zxid when it is complete
   */
  snapshotStep(): Zxid | null {
    const { snapshot, log, snapshots } = this.#now as DiskState & {
      snapshot: { tree: History; cutting: boolean };
    };
    const last = lastZxid(snapshot.tree);

    if (snapshot.cutting) {
      this.#set({
        log: log.filter(([zxid]) => zxid <= last),
        snapshot: { ...snapshot, cutting: false },
      });
      return null;
    }

    const others = snapshots.filter((older) => lastZxid(older) < last);
    this.#set({ snapshots: [...others, snapshot.tree], snapshot: null });
    return last;
  }

  truncate(zxid: Zxid): void {
    this.#set({ truncateTo: zxid });
  }

  /**
   * Loads everything again when no write is pending. A snapshot that is being written is abandoned,
   * but txns that were removed from the log for it stay removed. Returns null if the disk's content
   * cannot result from a crash.
   */
  recover(setsAside = false): Recovered | null {
    const { truncateTo, snapshot } = this.#now;
    if (snapshot?.cutting === true) this.snapshotStep();
    this.#set({ truncateTo: null, snapshot: null });
    return this.#recover(truncateTo, setsAside);
  }

  /** The history that a restart would load now. */
  peek(): History | null {
    const before = this.#now;
    const found = this.#recover(null, false);
    this.#now = before;
    return found?.tree ?? null;
  }

  /** Simulates a power failure: of the unsynced txns, the first `kept` remain. */
  crash(kept: number): void {
    const { log, writing, gathered } = this.#now;
    const written = this.#writesEpochMetadata ? writing : [...writing, ...gathered];
    this.#set({
      log: [...log, ...written.slice(0, kept)],
      writing: [],
      gathered: [],
      epochWrites: [],
      snapshot: null,
      truncateTo: null,
    });
  }

  /**
   * TxnLog.readLog: from the newest txn not above `from` up to `to`; empty if some are missing.
   * Production waits for pending writes. Here, these txns are returned at once, because the delay
   * makes no difference to the learner.
   */
  stretch(from: Zxid, to: Zxid): { readonly txns: History; readonly complete: boolean } {
    const { log, writing, gathered } = this.#now;
    const txns = this.#wholeUntil([...log, ...writing, ...gathered], from, to);
    return lastZxid(txns) >= to ? { txns, complete: true } : { txns: [], complete: false };
  }

  /** From the newest txn not above `from` up to the first gap or `to`. */
  #wholeUntil(log: History, from: Zxid, to: Zxid): History {
    const snapshots = this.#now.snapshots.map(lastZxid);
    const start = log.findLastIndex(([zxid]) => zxid <= from);
    const txns: History[number][] = [];
    if (start === -1) return txns;
    for (const txn of log.slice(start)) {
      const last = txns[txns.length - 1];
      if (last !== undefined && (last[0] >= to || !follows(last[0], txn[0]))) break;
      if (last !== undefined && leapsOver(snapshots, last[0], txn[0])) break;
      txns.push(txn);
    }
    return txns;
  }

  /** Runs production's recovery chart, and answers each of its effects at once from `now`. */
  #recover(truncateTo: Zxid | null, setsAside: boolean): Recovered | null {
    let recovered: Recovered | null = null;
    let emptyAt: Zxid = ZERO_ZXID;
    let tree: History = [];
    let replayed: History = [];

    const perform = (effect: RecoveryEffect): void => {
      switch (effect.type) {
        case "recovery.settle":
          return chart.send({ type: "WRITES_SETTLED" });

        case "recovery.list": {
          const hasLogs = this.#now.log.length > 0;
          return chart.send({
            type: "LISTED",
            snapshots: this.#names(truncateTo),
            hasLogs,
            initialize: false,
          });
        }

        case "recovery.inspectSnapshot":
          return chart.send({ type: "SNAPSHOT_WHOLE" });

        case "recovery.loadSnapshot":
          tree = this.#now.snapshots[Number(effect.file)] as History;
          return chart.send({ type: "SNAPSHOT_LOADED" });

        case "recovery.startEmpty":
          emptyAt = effect.zxid;
          tree = [];
          replayed = [];
          return;

        case "recovery.createSnapshot":
          this.#set({ snapshots: [[]] });
          return chart.send({ type: "SNAPSHOT_CREATED" });

        case "recovery.replay": {
          const found = this.#now.damaged ? null : this.#replay(tree, truncateTo);
          if (found === null) {
            const failure = {
              code: "LOG_GAP",
              message: "the log has a gap",
              file: "log",
              offset: 0,
            };
            return chart.send({ type: "DATA_REFUSED", failure });
          }

          replayed = found.replayed;
          tree = [...tree, ...replayed];
          const cuts = [...this.#removals(truncateTo), ...found.cuts];
          const last = tree.length === 0 ? emptyAt : lastZxid(tree);
          return chart.send({ type: "REPLAYED", lastZxid: last, committed: NO_ZXID, cuts });
        }

        case "recovery.readEpochs": {
          const { currentEpoch, acceptedEpoch, epochMetadata } = this.#now;
          const origin = epochMetadata === REPAIR_METADATA ? "repair" : "ensemble";
          const epochs = {
            currentEpoch,
            acceptedEpoch,
            acceptedCopy: acceptedEpoch,
            unfinishedEpoch: null,
            origin,
          } as const;
          return chart.send({ type: "EPOCHS_READ", epochs, unreadable: null });
        }

        case "recovery.revokeVote":
          this.#set({ currentEpoch: NO_EPOCH, epochMetadata: REPAIR_METADATA });
          return chart.send({ type: "EPOCH_WRITTEN" });

        case "recovery.setAside": {
          const { damaged: _, ...rest } = this.#now;
          this.#now = { ...rest, log: [], snapshots: [] };
          return chart.send({ type: "FILES_SET_ASIDE" });
        }

        case "recovery.cut":
          this.#cut(effect.cut);
          return chart.send({ type: "CUT_MADE" });

        case "recovery.writeEpoch":
          this.#set({ [effect.kind]: effect.epoch });
          return chart.send({ type: "EPOCH_WRITTEN" });

        case "recovery.recovered": {
          const { lastZxid, currentEpoch, acceptedEpoch } = effect;
          const damaged = effect.damage !== null && { damaged: true as const };
          recovered = {
            fact: {
              type: "RECOVERED",
              lastZxid,
              currentEpoch,
              acceptedEpoch,
              truncatedTo: truncateTo,
              ...damaged,
            },
            tree,
            replayed,
          };
          return;
        }

        default:
          // After recovery.failed, the data must not be served. recovery.probeLogs does not occur,
          // because logs here always have a snapshot.
          return;
      }
    };

    // A gap that the protocol has made must not be hidden by a repair.
    const mayRepair = this.#now.damaged === true || this.#now.epochMetadata === REPAIR_METADATA;
    const task = { truncateTo, mayRepair, damage: null, setsAside };
    const input = {
      ...task,
      epochFiles: true,
      autoCreate: this.#autoCreate,
      trustEmptySnapshot: false,
    };

    const { state, outputs } = this.#recovery.initial(input);
    const chart = new ChartSlot(this.#recovery, state, { perform, unexpected: () => {} });
    for (const output of outputs) if (output.type === "effect") perform(output.effect);
    return recovered;
  }

  /** Newest first, without snapshots after the limit of a truncation. */
  #names(truncateTo: Zxid | null): string[] {
    const limit = truncateTo ?? Number.POSITIVE_INFINITY;
    return this.#now.snapshots
      .flatMap((tree, i) => (lastZxid(tree) <= limit ? [String(i)] : []))
      .reverse();
  }

  #removals(truncateTo: Zxid | null): Cut[] {
    if (truncateTo === null) return [];
    const later = this.#now.snapshots.filter((tree) => lastZxid(tree) > truncateTo);
    return later.map((tree): Cut => ({ kind: "removeSnapshot", file: String(lastZxid(tree)) }));
  }

  /** LogReplay: applies every txn after the snapshot in order, without gaps. */
  #replay(tree: History, limit: Zxid | null): { replayed: History; cuts: Cut[] } | null {
    const { log } = this.#now;
    const replayed: History[number][] = [];
    let last = lastZxid(tree);

    for (const [i, txn] of log.entries()) {
      const zxid = txn[0];
      if (replayed.length === 0 && zxid <= last) continue;
      if (limit !== null && zxid > limit) {
        return { replayed, cuts: [{ kind: "truncateLog", file: "log", length: i }] };
      }
      if (!follows(last, zxid)) return null;
      replayed.push(txn);
      last = zxid;
    }

    return { replayed, cuts: [] };
  }

  #cut(cut: Cut): void {
    const { log, snapshots } = this.#now;
    if (cut.kind === "truncateLog") this.#set({ log: log.slice(0, cut.length) });
    if (cut.kind === "removeSnapshot") {
      this.#set({ snapshots: snapshots.filter((tree) => lastZxid(tree) !== Number(cut.file)) });
    }
  }

  #set(change: Partial<DiskState>): void {
    this.#now = { ...this.#now, ...change };
  }
}

/** An emptied disk. */
export const WIPED_DISK: DiskState = { ...EMPTY_DISK, currentEpoch: NO_EPOCH, snapshots: [] };

/** A disk with this history, as if it had been logged. */
export const diskWith = (log: History, epoch: Epoch): DiskState => ({
  ...EMPTY_DISK,
  log,
  acceptedEpoch: epoch,
  currentEpoch: epoch,
});
