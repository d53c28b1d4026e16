/**
 * The parts of the recovery chart: its context, events and effects, and the conditions of its
 * guards. The states are in recovery.machine.ts.
 */
import { setup } from "xstate";
import { chartActions } from "../chart-actions.ts";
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
  /** Name of errno, or an own code: CORRUPT_RECORD, LOG_GAP, NO_VALID_SNAPSHOT, … */
  readonly code: string;
  readonly message: string;
  /** What the operator can do if the server cannot repair itself. */
  readonly advice?: string;
  /**
   * `log/log.100000001` or `snap/currentEpoch`; only the area if the problem is not in a single
   * file.
   */
  readonly file: string;
  /** Byte offset in the file; 0 if there is no specific position. */
  readonly offset: number;
}

/** A change that recovery makes to the disk before the server may use it. */
export type Cut =
  | {
      readonly kind: "removeSnapshot" | "removeLog" | "removeLeftover" | "removeMarker";
      readonly file: string;
    }
  | { readonly kind: "truncateLog"; readonly file: string; readonly length: number };

export interface RecoveryInput {
  /** TRUNC: remove everything after this zxid. null = a normal start. */
  readonly truncateTo: Zxid | null;
  /**
   * The TRUNC is for an observer. It has acknowledged nothing, so it may lose more than its master
   * asks for.
   */
  readonly observes?: true;
  /** false for a standalone server, which has no epoch files. */
  readonly epochFiles: boolean;
  readonly autoCreate: boolean;
  readonly trustEmptySnapshot: boolean;
  /**
   * Whether the other servers can have a quorum without this one, and so can replace its files
   * (decision 14).
   */
  readonly mayRepair: boolean;
  /** Why the history in the files must not be used; at first, what is known from before. */
  readonly damage: StorageFailure | null;
  /** Whether a leader has been found, so that damaged files are set aside now. */
  readonly setsAside: boolean;
}

/** An epoch is null if its file is missing or does not hold a number. */
interface StoredEpochs {
  /** NO_EPOCH: the history was lost, and no leader's history was acknowledged since. */
  readonly currentEpoch: Epoch | null;
  readonly acceptedEpoch: Epoch | null;
  /** No other server knows what this one has promised, so acceptedEpoch is stored twice. */
  readonly acceptedCopy: Epoch | null;
  /** The content of currentEpoch.tmp, if a rename was interrupted. */
  readonly unfinishedEpoch: Epoch | null;
  /**
   * What the epoch metadata in currentEpoch says: that no other server has this history, or that a
   * repair has begun.
   */
  readonly origin: "ensemble" | "standalone" | "repair";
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
  readonly hasLogs: boolean;
  /** Whether the marker file `initialize` exists: the directory is empty on purpose. */
  readonly initialize: boolean;
  readonly cuts: readonly Cut[];
  readonly lastZxid: Zxid;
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
  /** The end of the file is that of a complete snapshot. */
  | { readonly type: "SNAPSHOT_WHOLE" }
  | { readonly type: "SNAPSHOT_UNUSABLE" }
  | { readonly type: "SNAPSHOT_LOADED" }
  | { readonly type: "LOGS_EMPTY" }
  | { readonly type: "LOGS_HOLD_TXNS"; readonly file: string }
  /** `committed`: a committed txn that the log is known to have had; NO_ZXID if there is none. */
  | {
      readonly type: "REPLAYED";
      readonly lastZxid: Zxid;
      readonly committed: Zxid;
      readonly cuts: readonly Cut[];
    }
  | { readonly type: "FILES_SET_ASIDE" }
  | { readonly type: "CUT_MADE" }
  | { readonly type: "SNAPSHOT_CREATED" }
  /** `unreadable`: currentEpoch does not hold a number. */
  | {
      readonly type: "EPOCHS_READ";
      readonly epochs: StoredEpochs;
      readonly unreadable: StorageFailure | null;
    }
  | { readonly type: "EPOCH_WRITTEN" }
  /** The data is inconsistent, and any repair could lose an acknowledged txn. */
  | { readonly type: "DATA_REFUSED"; readonly failure: StorageFailure }
  | { readonly type: "DISK_FAILED"; readonly failure: StorageFailure };

export type RecoveryEffect =
  | { readonly type: "recovery.settle" }
  | { readonly type: "recovery.list" }
  | { readonly type: "recovery.inspectSnapshot"; readonly file: string }
  | { readonly type: "recovery.loadSnapshot"; readonly file: string }
  | { readonly type: "recovery.probeLogs" }
  /**
   * Create an empty tree at this zxid. NO_ZXID: the server must not be elected with this history.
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
  /** Write NO_EPOCH into currentEpoch, with the epoch metadata that a repair has begun. */
  | { readonly type: "recovery.revokeVote" }
  /** Rename all snapshots and logs. */
  | { readonly type: "recovery.setAside" }
  | {
      readonly type: "recovery.recovered";
      /** If this is not null, the database is empty and the files are as they were. */
      readonly damage: StorageFailure | null;
      readonly lastZxid: Zxid;
      readonly currentEpoch: Epoch;
      readonly acceptedEpoch: Epoch;
    }
  | { readonly type: "recovery.failed"; readonly failure: StorageFailure };

/** Epochs start at 0, also for a server that must not be elected. */
const logEpoch = ({ lastZxid }: RecoveryContext): Epoch =>
  epochOf(lastZxid === NO_ZXID ? ZERO_ZXID : lastZxid);

/**
 * Whether the disk came back empty and no leader's history was acknowledged since: the data may be
 * the beginning of a history that no quorum has. With `initialize` and `db.autocreate`, the
 * operator declares that it can be used anyway.
 */
const historyLost = (context: RecoveryContext): boolean =>
  context.origin === "repair" ||
  (context.epochFiles &&
    !context.initialize &&
    !context.autoCreate &&
    (context.lastZxid === NO_ZXID || context.currentEpoch === NO_EPOCH));

/** The latest epoch that this server may have promised; null if neither file tells. */
const promised = ({ acceptedEpoch, acceptedCopy }: RecoveryContext): Epoch | null =>
  acceptedEpoch === null ? acceptedCopy : (Math.max(acceptedEpoch, acceptedCopy ?? 0) as Epoch);

/** The value that acceptedEpoch and its copy must have. */
export const duePromise = (context: RecoveryContext): Epoch =>
  promised(context) ?? logEpoch(context);

/** The epoch in the file; null if there is no valid one. */
const knownEpoch = ({ currentEpoch }: RecoveryContext): Epoch | null =>
  currentEpoch === NO_EPOCH ? null : currentEpoch;

/**
 * The new value for currentEpoch if the log is ahead of it; null if there is no explanation for
 * that. A learner makes synced txns durable before currentEpoch (ZOOKEEPER-4643), so a crash in
 * between is normal. It had accepted the epoch by then, and a txn of an epoch implies that the log
 * has that epoch's whole initial history.
 */
function caughtUpEpoch(context: RecoveryContext): Epoch | null {
  const epoch = logEpoch(context);
  const { unfinishedEpoch } = context;
  const acceptedEpoch = promised(context);
  if (unfinishedEpoch !== null && unfinishedEpoch >= epoch) return unfinishedEpoch;
  return acceptedEpoch !== null && acceptedEpoch >= epoch ? epoch : null;
}

/**
 * The value that currentEpoch must have so that the last txn is not ahead of it. NO_EPOCH remains
 * until a history is acknowledged.
 */
export function dueEpoch(context: RecoveryContext): Epoch {
  if (historyLost(context)) return NO_EPOCH;
  const known = knownEpoch(context);
  if (known !== null && known >= logEpoch(context)) return known;
  return caughtUpEpoch(context) ?? logEpoch(context);
}

const because = (code: string, file: string, message: string): StorageFailure => ({
  code,
  file,
  offset: 0,
  message,
});

/**
 * Advice for a server whose files cannot be read completely. `kept`: the last txn that can be read.
 * It never suggests deleting what may be the only copy of an acknowledged write.
 */
export const wayOut = (kept: string): string =>
  "Restore the file from a backup if there is one. Otherwise, if the other servers of the " +
  "ensemble have a quorum without this one, move this server's version-2 directories aside and " +
  "start it without them: it synchronizes from the leader and nothing is lost. A standalone " +
  `server, or the last one left, loses every write after ${kept} that way: keep the moved files.`;

export const noSnapshot = ({ truncateTo, skipped }: RecoveryContext): StorageFailure => {
  const upTo = truncateTo === null ? "" : ` up to ${formatZxid(truncateTo)}`;
  const message = `No snapshot${upTo} can be loaded (${skipped} tried).`;
  return {
    ...because("NO_VALID_SNAPSHOT", "snap", message),
    advice: wayOut("the newest snapshot that can be restored"),
  };
};

export const logWithoutSnapshot = (file: string): StorageFailure =>
  because(
    "LOG_WITHOUT_SNAPSHOT",
    file,
    "The log holds txns, but there is no snapshot to apply them to. " +
      "If there never was one, set snapshot.trust.empty=true.",
  );

export const logTooShort = ({
  lastZxid,
  committed,
}: Extract<RecoveryEvent, { type: "REPLAYED" }>): StorageFailure => {
  const message =
    `The log ends at ${formatZxid(lastZxid)}, ` +
    `but snap/lastCommitted says that it had the committed txn ${formatZxid(committed)}. ` +
    "If you have put older files here on purpose, remove that file.";
  return because("LOG_TOO_SHORT", "log", message);
};

export const snapshotNotCut = ({ truncateTo }: RecoveryContext): StorageFailure => {
  const message =
    `The leader wants the history cut after ${formatZxid(truncateTo ?? NO_ZXID)}, ` +
    "but the txns up to there are only in a later snapshot.";
  return because("TRUNC_INTO_SNAPSHOT", "snap", message);
};

export const treeDiffers = (zxid: Zxid): StorageFailure => {
  const message =
    `After txn ${formatZxid(zxid)}, ` +
    "the digest of this server's tree differs from that of a quorum.";
  return because("TREE_DIFFERS", "snap", message);
};

export const UNFINISHED_REPAIR = because(
  "UNFINISHED_REPAIR",
  "snap/currentEpoch",
  "A repair has begun here, and was interrupted before the server had its leader's history.",
);

export const epochBehind = (context: RecoveryContext): StorageFailure => {
  const last = formatZxid(context.lastZxid);
  const message =
    `currentEpoch ${context.currentEpoch} is older than the log, which ends at ${last}, ` +
    `and acceptedEpoch ${context.acceptedEpoch} does not explain it.`;
  return because("EPOCH_BEHIND_LOG", "snap/currentEpoch", message);
};

export const acceptedBehind = (context: RecoveryContext): StorageFailure => {
  const message =
    `acceptedEpoch ${context.acceptedEpoch} is older than currentEpoch ${dueEpoch(context)}: ` +
    "a promise to a leader is lost.";
  return because("ACCEPTED_EPOCH_BEHIND", "snap/acceptedEpoch", message);
};

export const currentAhead = (context: RecoveryContext): StorageFailure => {
  const message =
    `currentEpoch ${context.currentEpoch} is later than the epoch ${promised(context)} in ` +
    "acceptedEpoch and its copy.";
  return because("BAD_EPOCH_FILE", "snap/currentEpoch", message);
};

export const recoverySetup = setup({
  types: {
    context: {} as RecoveryContext,
    events: {} as RecoveryEvent,
    input: {} as RecoveryInput,
  },
  actions: chartActions<RecoveryEffect>(),
  guards: {
    hasCandidate: ({ context }) => context.snapshots.length > 0,
    mustHaveSnapshot: ({ context }) => context.skipped > 0 || context.truncateTo !== null,
    hasLogs: ({ context }) => context.hasLogs,
    mayStartEmpty: ({ context }) => context.initialize || context.autoCreate,
    mayRepair: ({ context }) => context.mayRepair,
    unreadableFile: ({ context, event }) =>
      context.mayRepair && event.type === "DISK_FAILED" && event.failure.code === "EIO",
    logTooShort: ({ event }) => event.type === "REPLAYED" && event.lastZxid < event.committed,
    cutsTooMuch: ({ context, event }) =>
      !context.observes &&
      event.type === "REPLAYED" &&
      event.lastZxid < (context.truncateTo ?? NO_ZXID) &&
      event.cuts.some(({ kind }) => kind === "removeSnapshot"),
    damaged: ({ context }) => context.damage !== null,
    unfinishedRepair: ({ context }) => context.damage === null && context.origin === "repair",
    /** A server that does not know its promises could help a deposed leader to commit. */
    beyondRepair: ({ context }) =>
      context.damage !== null &&
      (!context.mayRepair || context.origin === "standalone" || promised(context) === null),
    setsAside: ({ context }) => context.damage !== null && context.setsAside,
    /** Two files say that it was never accepted. */
    currentImpossible: ({ context }) =>
      context.mayRepair &&
      context.acceptedEpoch !== null &&
      context.acceptedCopy !== null &&
      duePromise(context) >= logEpoch(context) &&
      duePromise(context) < dueEpoch(context),
    trustsLogsAlone: ({ context }) => context.trustEmptySnapshot,
    hasCut: ({ context }) => context.cuts.length > 0,
    needsSnapshot: ({ context }) => !context.hasSnapshot && context.lastZxid !== NO_ZXID,
    keepsEpochs: ({ context }) => context.epochFiles,
    logUnexplained: ({ context }) => {
      const known = knownEpoch(context);
      return known !== null && logEpoch(context) > known && caughtUpEpoch(context) === null;
    },
    acceptedBehind: ({ context }) => duePromise(context) < dueEpoch(context),
    currentDue: ({ context }) => context.currentEpoch !== dueEpoch(context),
    acceptedDue: ({ context }) =>
      context.acceptedEpoch === null || context.acceptedEpoch !== context.acceptedCopy,
    leftUnfinished: ({ context }) => context.unfinishedEpoch !== null,
  },
});
