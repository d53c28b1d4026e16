/**
 * The parts of the recovery chart: its context, events, effects and guards, the rules for the epoch
 * files, and the messages for damage. The states are in recovery.machine.ts.
 *
 * A member of an ensemble has two epoch files. `acceptedEpoch` is the newest epoch that it has
 * promised to follow; it is also called the promise. `currentEpoch` is the newest epoch whose
 * leader it has synchronized with. After a recovery, this holds unless the history is lost:
 *
 *     epoch of the last txn <= currentEpoch <= acceptedEpoch
 *
 * The exception is a server that has crashed in its first synchronization: its currentEpoch is 0.
 */
import { setup } from "xstate";
import { chartActions } from "../chart-actions.ts";
import { epochInVotes, type Origin } from "../ensemble/histories.ts";
import {
  type Epoch,
  epochOf,
  formatZxid,
  NO_EPOCH,
  NO_ZXID,
  ZERO_ZXID,
  type Zxid,
} from "../vocabulary.ts";

/** Why the disk or its content stopped the server. */
export interface StorageFailure {
  /** The name of an errno, or a code of our own: CORRUPT_RECORD, LOG_GAP, NO_VALID_SNAPSHOT, … */
  readonly code: string;
  readonly message: string;
  /** What the operator can do, if that does not follow from the code. */
  readonly advice?: string;
  /** After damage to a history: the last txn up to which it is whole, if there is one. */
  readonly wholeUpTo?: Zxid;
  /**
   * `log/log.100000001` or `snap/currentEpoch`; only the area if the problem is not in a single
   * file.
   */
  readonly file: string;
  /** Byte offset in the file; 0 if there is no specific position. */
  readonly offset: number;
}

/**
 * A change that recovery makes to the disk before the server may use it. A "leftover" is the
 * temporary file of an interrupted write, and a "marker" is a file such as `initialize`.
 */
export type Cut =
  | {
      readonly kind: "removeSnapshot" | "removeLog" | "removeLeftover" | "removeMarker";
      readonly file: string;
    }
  | { readonly kind: "truncateLog"; readonly file: string; readonly length: number };

/** What a recovery is for, and the settings that it depends on. */
export interface RecoveryInput {
  /** For a TRUNC, the zxid after which everything is removed; null for a normal start. */
  readonly truncateTo: Zxid | null;

  /**
   * Set if the TRUNC is for an observer. An observer has acknowledged nothing, so it may lose more
   * than its master asks for.
   */
  readonly observes?: true;

  /** Whether the server keeps epoch files. A standalone server does not. */
  readonly epochFiles: boolean;

  /** Whether an empty directory is that of a new server (`db.autocreate`). */
  readonly autoCreate: boolean;

  /** Whether logs without a snapshot are a whole history (`snapshot.trust.empty`). */
  readonly trustEmptySnapshot: boolean;

  /**
   * Whether the other servers are a quorum without this one, so that they can replace its files
   * (docs/design/repair.md).
   */
  readonly mayRepair: boolean;

  /**
   * Why the history in the files must not be used. As an input, it is damage that is known before
   * the recovery; in the context, it may also be damage that the recovery has found.
   */
  readonly damage: StorageFailure | null;

  /**
   * Whether damaged files are set aside (renamed) now. That waits until a leader has been found.
   */
  readonly setsAside: boolean;
}

/** The content of the epoch files. An epoch is null if its file is missing or has no number. */
interface StoredEpochs {
  /** NO_EPOCH means that the history was lost, and no leader's history was acknowledged since. */
  readonly currentEpoch: Epoch | null;
  readonly acceptedEpoch: Epoch | null;
  /** No other server knows what this one has promised, so acceptedEpoch is stored twice. */
  readonly acceptedCopy: Epoch | null;
  /** The content of currentEpoch.tmp, if a rename was interrupted. */
  readonly unfinishedEpoch: Epoch | null;
  /** Who has written the history; "repair" if it is damaged, and its repair has begun. */
  readonly origin: Origin | "repair";
}

export interface RecoveryContext extends RecoveryInput, StoredEpochs {
  /** Names of the snapshots that were not tried yet, newest first. */
  readonly snapshots: readonly string[];
  /** Number of snapshots that could not be used. */
  readonly skipped: number;
  /**
   * Whether the tree came from a snapshot. Otherwise one is written before the server may use this
   * directory.
   */
  readonly hasSnapshot: boolean;
  /** Whether it has no snapshot or log, and may begin with an empty tree. */
  readonly seemsNew: boolean;
  readonly hasLogs: boolean;
  /** Whether an operator's marker file exists: the directory may be empty on purpose. */
  readonly initialize: boolean;
  /** The changes to the disk that are still to be made, in order. */
  readonly cuts: readonly Cut[];
  /** The last txn of the history; NO_ZXID if the server has none that it may vote with. */
  readonly lastZxid: Zxid;
  /** Why the recovery has failed. */
  readonly failure: StorageFailure | null;
}

export type RecoveryEvent =
  /** No write is pending any more; a snapshot that was being written was abandoned. */
  | { readonly type: "WRITES_SETTLED" }
  | {
      readonly type: "LISTED";
      readonly snapshots: readonly string[];
      readonly hasLogs: boolean;
      readonly initialize: boolean;
    }
  /** At a quick look, the file is a complete snapshot. */
  | { readonly type: "SNAPSHOT_WHOLE" }
  | { readonly type: "SNAPSHOT_UNUSABLE" }
  | { readonly type: "SNAPSHOT_LOADED" }
  | { readonly type: "LOGS_EMPTY" }
  | { readonly type: "LOGS_HOLD_TXNS"; readonly file: string }
  /** `committed` is a committed txn that the log is known to have had, or NO_ZXID. */
  | {
      readonly type: "REPLAYED";
      readonly lastZxid: Zxid;
      readonly committed: Zxid;
      /** The last txn of which the loaded snapshot may show a part, if that is known. */
      readonly snapshotUpTo?: Zxid;
      readonly cuts: readonly Cut[];
    }
  | { readonly type: "FILES_SET_ASIDE" }
  | { readonly type: "CUT_MADE" }
  | { readonly type: "SNAPSHOT_CREATED" }
  /** `unreadable` is set if currentEpoch exists, but does not hold a number. */
  | {
      readonly type: "EPOCHS_READ";
      readonly epochs: StoredEpochs;
      readonly unreadable: StorageFailure | null;
      /** Set if the server has run alone and never had a node (`hasNothingToKeep`). */
      readonly hasNothingToKeep?: true;
    }
  | { readonly type: "EPOCH_WRITTEN" }
  /** The disk works, but what it holds cannot be right. */
  | { readonly type: "DATA_REFUSED"; readonly failure: StorageFailure }
  | { readonly type: "DISK_FAILED"; readonly failure: StorageFailure };

export type RecoveryEffect =
  | { readonly type: "recovery.settle" }
  | { readonly type: "recovery.list" }
  | { readonly type: "recovery.inspectSnapshot"; readonly file: string }
  | { readonly type: "recovery.loadSnapshot"; readonly file: string }
  | { readonly type: "recovery.probeLogs" }
  /**
   * Create an empty tree at this zxid. With NO_ZXID, the server can neither vote nor be elected.
   */
  | { readonly type: "recovery.startEmpty"; readonly zxid: Zxid }
  | { readonly type: "recovery.replay" }
  | { readonly type: "recovery.cut"; readonly cut: Cut }
  | { readonly type: "recovery.createSnapshot" }
  | { readonly type: "recovery.readEpochs" }
  | {
      readonly type: "recovery.writeEpoch";
      readonly kind: "currentEpoch" | "acceptedEpoch";
      readonly epoch: Epoch;
    }
  /** Write NO_EPOCH into currentEpoch, with epoch metadata that says that a repair has begun. */
  | { readonly type: "recovery.revokeVote" }
  /** Rename all snapshots and logs. */
  | { readonly type: "recovery.setAside" }
  /** The same for a history that is whole, but has only sessions. */
  | { readonly type: "recovery.discard" }
  | {
      readonly type: "recovery.recovered";
      /** If this is not null, the database is empty and the files are as they were. */
      readonly damage: StorageFailure | null;
      readonly lastZxid: Zxid;
      readonly currentEpoch: Epoch;
      readonly acceptedEpoch: Epoch;
    }
  | { readonly type: "recovery.failed"; readonly failure: StorageFailure };

// ---- the rules for the epoch files

/** The epoch of the last txn; 0 if there is no history. */
function logEpoch({ lastZxid }: RecoveryContext): Epoch {
  return epochOf(lastZxid === NO_ZXID ? ZERO_ZXID : lastZxid);
}

/**
 * Whether the server has lost its history, and has not acknowledged a leader's since. Whatever it
 * has by now may be only the beginning of a history, so it must not vote with that.
 */
function isHistoryLost(context: RecoveryContext): boolean {
  if (context.origin === "repair") return true;
  if (!context.epochFiles || context.initialize || context.autoCreate) return false;

  return context.lastZxid === NO_ZXID || context.currentEpoch === NO_EPOCH;
}

/** The latest epoch that this server may have promised; null if neither file tells. */
function storedPromise({ acceptedEpoch, acceptedCopy }: RecoveryContext): Epoch | null {
  if (acceptedEpoch === null) return acceptedCopy;

  // A crash can come between the writes of the two files.
  return Math.max(acceptedEpoch, acceptedCopy ?? 0) as Epoch;
}

/** The epoch in currentEpoch; null if there is no valid one. NO_EPOCH counts as no epoch yet. */
function storedCurrentEpoch({ currentEpoch }: RecoveryContext): Epoch | null {
  return currentEpoch === NO_EPOCH ? (0 as Epoch) : currentEpoch;
}

/**
 * The new value for currentEpoch if the log is ahead of it; null if there is no explanation for
 * that. A learner makes the txns of a synchronization durable before currentEpoch (ZOOKEEPER-4643),
 * so a crash in between is normal.
 */
function caughtUpEpoch(context: RecoveryContext): Epoch | null {
  const epoch = logEpoch(context);

  // The write of currentEpoch had begun, so the history for that epoch was durable.
  const { unfinishedEpoch } = context;
  if (unfinishedEpoch !== null && unfinishedEpoch >= epoch) return unfinishedEpoch;

  // The learner had accepted the epoch before it got the txns, and a txn of an epoch implies that
  // the log has that epoch's whole initial history. The same is not known of a later accepted
  // epoch.
  const acceptedEpoch = storedPromise(context);
  if (acceptedEpoch === null || acceptedEpoch < epoch) return null;

  // But an emptied server may have acknowledged more than it has copied so far. With an epoch, it
  // would count as a witness (spec/ensemble/witnesses.ts).
  const wasEmpty = storedCurrentEpoch(context) === 0 && context.origin === "ensemble";
  return wasEmpty ? (0 as Epoch) : epoch;
}

/** The value that acceptedEpoch and its copy must have after the recovery. */
export function requiredAcceptedEpoch(context: RecoveryContext): Epoch {
  return storedPromise(context) ?? logEpoch(context);
}

/** The value that currentEpoch must have after the recovery. */
export function requiredCurrentEpoch(context: RecoveryContext): Epoch {
  if (isHistoryLost(context)) return NO_EPOCH;
  if (context.seemsNew) return 0 as Epoch;

  const stored = storedCurrentEpoch(context);
  if (stored !== null && stored >= logEpoch(context)) return stored;

  return caughtUpEpoch(context) ?? logEpoch(context);
}

/** The currentEpoch with which the server takes part in elections. */
export function votingEpoch(context: RecoveryContext): Epoch {
  const { origin, epochFiles } = context;
  const currentEpoch = requiredCurrentEpoch(context);
  return origin === "repair" || !epochFiles ? currentEpoch : epochInVotes(origin, currentEpoch);
}

// ---- what the operator is told

function failure(code: string, file: string, message: string): StorageFailure {
  return { code, file, offset: 0, message };
}

/** There are snapshots, but none can be loaded; or a TRUNC finds none that is old enough. */
export function noSnapshot({ truncateTo, skipped }: RecoveryContext): StorageFailure {
  const upTo = truncateTo === null ? "" : ` up to ${formatZxid(truncateTo)}`;
  const message = `No snapshot${upTo} can be loaded. Snapshot files that were tried: ${skipped}.`;
  return failure("NO_VALID_SNAPSHOT", "snap", message);
}

export function logWithoutSnapshot(file: string): StorageFailure {
  return failure(
    "LOG_WITHOUT_SNAPSHOT",
    file,
    "The log holds transactions, but there is no snapshot to apply them to. " +
      "If there never was one, set snapshot.trust.empty=true.",
  );
}

/** The log ends before the commit mark, the file that names a txn which the log once had. */
export function logTooShort({
  lastZxid,
  committed,
}: Extract<RecoveryEvent, { type: "REPLAYED" }>): StorageFailure {
  const message =
    `The log ends at ${formatZxid(lastZxid)}, ` +
    `but log/lastCommitted says that it had the committed transaction ${formatZxid(committed)}. ` +
    "Is the newest log missing? " +
    "If you have copied a backup over existing files, copy it into empty directories instead.";
  return failure("LOG_TOO_SHORT", "log", message);
}

export const SNAPSHOT_AHEAD_OF_LOG = "SNAPSHOT_AHEAD_OF_LOG";

/** The snapshot was written while txns were applied, and the log lacks some of these txns. */
export function snapshotAhead({
  lastZxid,
  snapshotUpTo = NO_ZXID,
}: Pick<
  Extract<RecoveryEvent, { type: "REPLAYED" }>,
  "lastZxid" | "snapshotUpTo"
>): StorageFailure {
  const message =
    `The snapshot contains parts of the transactions up to ${formatZxid(snapshotUpTo)}, but the ` +
    `log ends at ${formatZxid(lastZxid)}. The log has lost its end, or was copied before the ` +
    "snapshot.";
  return failure(SNAPSHOT_AHEAD_OF_LOG, "log", message);
}

/** A TRUNC would remove a snapshot, and with it txns that must be kept. */
export function snapshotNotCut({ truncateTo }: RecoveryContext): StorageFailure {
  const message =
    "The leader has asked this server to discard all transactions after " +
    `${formatZxid(truncateTo ?? NO_ZXID)}. That is not possible, because the earlier ones ` +
    "exist only in a snapshot that contains later ones too.";
  return failure("TRUNC_INTO_SNAPSHOT", "snap", message);
}

/** The files have valid checksums, but the tree that they give has proved wrong. */
export function treeDiffers(zxid: Zxid): StorageFailure {
  const message =
    `After transaction ${formatZxid(zxid)}, this server's znodes differ from those of a ` +
    "quorum of the servers (their digests do not match).";
  return failure("TREE_DIFFERS", "snap", message);
}

export const UNFINISHED_REPAIR = failure(
  "UNFINISHED_REPAIR",
  "snap/currentEpoch",
  "This server waits for a copy of its leader's data, because `zoetrope rejoin` was run or " +
    "a repair was interrupted.",
);

/** The log is ahead of currentEpoch, and no crash explains that. */
export function epochBehind(context: RecoveryContext): StorageFailure {
  const last = formatZxid(context.lastZxid);
  const message =
    `The epoch files do not match the log. The log ends at ${last}, which is in a later ` +
    `epoch than currentEpoch ${context.currentEpoch}. With acceptedEpoch ` +
    `${context.acceptedEpoch}, a crash cannot have caused that.`;
  return failure("EPOCH_BEHIND_LOG", "snap/currentEpoch", message);
}

/**
 * acceptedEpoch is behind currentEpoch, and the server cannot assume that currentEpoch is wrong.
 */
export function acceptedBehind(context: RecoveryContext): StorageFailure {
  const currentEpoch = requiredCurrentEpoch(context);
  const message =
    `The file acceptedEpoch is out of date: it contains ${context.acceptedEpoch}, but ` +
    `currentEpoch is ${currentEpoch}. So this server no longer knows which epoch it has ` +
    "promised to follow.";
  return failure("ACCEPTED_EPOCH_BEHIND", "snap/acceptedEpoch", message);
}

/**
 * currentEpoch is ahead of both acceptedEpoch and its copy, so currentEpoch is the damaged file.
 */
export function currentAhead(context: RecoveryContext): StorageFailure {
  const message =
    `The file currentEpoch seems to be corrupt: it contains ${context.currentEpoch}, which ` +
    `is later than the epoch ${storedPromise(context)} in acceptedEpoch and its copy.`;
  return failure("BAD_EPOCH_FILE", "snap/currentEpoch", message);
}

/** The file currentEpoch is gone, and the other files do not show what it said. */
export function currentLost(context: RecoveryContext): StorageFailure {
  const message =
    `The file currentEpoch is missing. It named an epoch from ${logEpoch(context)} to ` +
    `${storedPromise(context)}, so this server does not know how recent its history is.`;
  return failure("BAD_EPOCH_FILE", "snap/currentEpoch", message);
}

/** Somebody has removed the snapshots and logs of a member, and left its epoch files. */
export function filesRemoved({ currentEpoch }: RecoveryContext): StorageFailure {
  const message =
    `There is no snapshot, but snap/currentEpoch says that this server had the data of epoch ` +
    `${currentEpoch}. To begin with an empty ensemble, remove all files of every server.`;
  return failure("NO_VALID_SNAPSHOT", "snap", message);
}

export const recoverySetup = setup({
  types: {
    context: {} as RecoveryContext,
    events: {} as RecoveryEvent,
    input: {} as RecoveryInput,
  },
  actions: chartActions<RecoveryEffect>(),
  guards: {
    // ---- the history

    hasUntriedSnapshot: ({ context }) => context.snapshots.length > 0,

    /** A directory with an unusable snapshot, or with a history to truncate, is not a new one. */
    mustHaveSnapshot: ({ context }) => context.skipped > 0 || context.truncateTo !== null,

    hasLogs: ({ context }) => context.hasLogs,
    trustsLogsAlone: ({ context }) => context.trustEmptySnapshot,
    mayStartEmpty: ({ context }) => context.initialize || context.autoCreate,

    /** Only a server that can be repaired gains something from treating EIO as damage. */
    isRepairableReadError: ({ context, event }) =>
      context.mayRepair && event.type === "DISK_FAILED" && event.failure.code === "EIO",

    isLogTooShort: ({ event }) => event.type === "REPLAYED" && event.lastZxid < event.committed,

    isSnapshotAheadOfLog: ({ event }) =>
      event.type === "REPLAYED" && event.lastZxid < (event.snapshotUpTo ?? NO_ZXID),

    /** A TRUNC removes a snapshot, and the remaining files do not reach the zxid of the TRUNC. */
    cutsTooMuch: ({ context, event }) =>
      !context.observes &&
      event.type === "REPLAYED" &&
      event.lastZxid < (context.truncateTo ?? NO_ZXID) &&
      event.cuts.some(({ kind }) => kind === "removeSnapshot"),

    mustCutFiles: ({ context }) => context.cuts.length > 0,
    needsSnapshot: ({ context }) => !context.hasSnapshot && context.lastZxid !== NO_ZXID,

    // ---- the epochs

    usesEpochFiles: ({ context }) => context.epochFiles,

    hasNothingToKeep: ({ event }) =>
      event.type === "EPOCHS_READ" && event.hasNothingToKeep === true,

    /** acceptedEpoch, its copy and the log all agree that currentEpoch was never accepted. */
    isCurrentEpochImpossible: ({ context }) =>
      context.mayRepair &&
      context.acceptedEpoch !== null &&
      context.acceptedCopy !== null &&
      requiredAcceptedEpoch(context) >= logEpoch(context) &&
      requiredAcceptedEpoch(context) < requiredCurrentEpoch(context),

    /** A server writes currentEpoch before its first acceptedEpoch, so no crash explains this. */
    isCurrentEpochLost: ({ context }) =>
      context.mayRepair &&
      context.origin === "ensemble" &&
      context.lastZxid > ZERO_ZXID &&
      context.currentEpoch === null &&
      context.unfinishedEpoch === null &&
      requiredAcceptedEpoch(context) > logEpoch(context),

    hasOnlyEpochFiles: ({ context }) =>
      !context.hasSnapshot &&
      !context.initialize &&
      context.lastZxid === ZERO_ZXID &&
      (context.currentEpoch ?? 0) > 0,

    isLogAheadWithoutReason: ({ context }) => {
      const stored = storedCurrentEpoch(context);
      return stored !== null && logEpoch(context) > stored && caughtUpEpoch(context) === null;
    },

    isAcceptedEpochBehind: ({ context }) =>
      requiredAcceptedEpoch(context) < requiredCurrentEpoch(context),

    mustWriteCurrentEpoch: ({ context }) => context.currentEpoch !== requiredCurrentEpoch(context),

    mustWriteAcceptedEpoch: ({ context }) =>
      context.acceptedEpoch === null || context.acceptedEpoch !== context.acceptedCopy,

    hasUnfinishedEpochFile: ({ context }) => context.unfinishedEpoch !== null,

    // ---- damage

    isDamaged: ({ context }) => context.damage !== null,
    mayRepair: ({ context }) => context.mayRepair,
    hasUnfinishedRepair: ({ context }) => context.damage === null && context.origin === "repair",

    /**
     * The other servers are no quorum; or they never had this history; or this server does not know
     * its promise, and could therefore help a deposed leader to commit.
     */
    isBeyondRepair: ({ context }) =>
      context.damage !== null &&
      (!context.mayRepair || context.origin === "standalone" || storedPromise(context) === null),

    mustSetFilesAside: ({ context }) => context.damage !== null && context.setsAside,
  },
});
