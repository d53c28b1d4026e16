/**
 * The life of a server's storage, and which of its jobs may run together. There are three jobs: a
 * snapshot writes the tree to a file, a purge removes old files, and the scrubber looks for damage.
 *
 * A job begins when its state is entered, and is cancelled when that state is left. So the three
 * jobs may overlap, but none of them runs while the history is loaded or replaced by a leader's.
 * src/server/persistence/storage.ts performs the effects.
 *
 * Sources: FileTxnSnapLog, PurgeTxnLog; TigerBeetle's scrubber; docs/design/repair.md.
 * Diagram: storage.
 */
import { assign, setup } from "xstate";
import { chartActions } from "../chart-actions.ts";
import type { Zxid } from "../vocabulary.ts";
import type { StorageFailure } from "./recovery-setup.ts";

interface StorageContext {
  /** Why the history in the files must not be used; null if it may be, or has been set aside. */
  readonly damage: StorageFailure | null;
  /** Whether a purge was requested and has not ended. */
  readonly owesPurge: boolean;
  /** Number of rounds in a row in which the scrubber has found damage. */
  readonly badRounds: number;
}

/** What a recovery is for. */
export interface RecoveryOrder {
  /** For a TRUNC, the zxid after which everything is removed; otherwise null. */
  readonly truncateTo: Zxid | null;
  /** Set if the TRUNC is for an observer, which may lose more than it is asked to. */
  readonly observes?: true;
  /** Whether damaged files are set aside (renamed), so that a leader's history can replace them. */
  readonly setsAside: boolean;
}

export type StorageEvent =
  | ({ readonly type: "RECOVER" } & RecoveryOrder)
  | { readonly type: "RECOVERY_ENDED"; readonly damage: StorageFailure | null }
  /** The tree has proved wrong, and so have the files that it comes from. */
  | { readonly type: "DISTRUSTED"; readonly damage: StorageFailure }
  /** The first megabyte of a leader's tree has been loaded (SNAP). */
  | { readonly type: "TREE_ARRIVES" }
  /** The tree arrives much faster than the disk writes it. */
  | { readonly type: "COPY_LAGS" }
  /** The whole tree has arrived, so the tree in memory is the leader's. */
  | { readonly type: "TREE_RECEIVED" }
  | { readonly type: "SNAPSHOT_DUE" | "SNAPSHOT_REQUESTED" }
  /**
   * The snapshot is durable, or has failed, or was given up because it must not show the txn that
   * is being applied.
   */
  | { readonly type: "SNAPSHOT_ENDED" }
  | { readonly type: "PURGE_DUE" | "PURGE_ENDED" }
  /** The scrubber's pause between two rounds is over. */
  | { readonly type: "RESTED" }
  /** The scrubber has verified all files, and found no damage. */
  | { readonly type: "FILES_WHOLE" }
  | { readonly type: "DAMAGE_FOUND"; readonly damage: StorageFailure }
  /** A new snapshot has every txn that was logged when the damage was found. */
  | { readonly type: "SNAPSHOT_COVERS" }
  /**
   * The scrubber has only listed the files, has set the damaged ones aside, or has failed to. A
   * later round finds any damage that remains.
   */
  | { readonly type: "SCRUB_ENDED" }
  | { readonly type: "CLOSE" | "WRITES_SETTLED" | "FAILED" };

export type StorageJob = "snapshot" | "purge" | "scrub";

export type StorageEffect =
  | ({ readonly type: "recovery.start" } & RecoveryOrder)
  /** Remove the txns after the leader's tree from the log. */
  | { readonly type: "log.cut" }
  /** Write the leader's tree from memory to a snapshot. */
  | { readonly type: "tree.store" }
  /** Begin to copy the leader's tree to a snapshot while it arrives, and end that copy. */
  | { readonly type: "copy.start" | "copy.seal" }
  /** Write a snapshot of the server's own tree. A throttled one pauses between its slices. */
  | { readonly type: "snapshot.write"; readonly isThrottled: boolean }
  | { readonly type: "purge.start" }
  | { readonly type: "scrub.verify" | "scrub.setAside" }
  /** Take a snapshot that makes the damaged file unnecessary, or else only log the damage. */
  | { readonly type: "scrub.replaceBySnapshot" | "scrub.giveUp"; readonly damage: StorageFailure }
  | { readonly type: "job.cancel"; readonly job: StorageJob }
  /** End all readings of the log. Their learners get a snapshot instead, or start again. */
  | { readonly type: "readers.fail" }
  /** Wait for all pending writes, and then send WRITES_SETTLED. */
  | { readonly type: "writes.settle" }
  /** Begin no more writes, and ignore the results of those that are under way. */
  | { readonly type: "disk.abandon" };

/**
 * Each repair keeps the damaged files. The number of repairs is limited, so that a disk that
 * damages every new copy of the data is not filled with such copies.
 */
export const MAX_REPAIRS = 3;

const storageSetup = setup({
  types: {
    context: {} as StorageContext,
    events: {} as StorageEvent,
    tags: {} as "takesTxns" | "writesSnapshot",
  },
  actions: chartActions<StorageEffect>(),
  guards: {
    foundDamage: ({ event }) => event.type === "RECOVERY_ENDED" && event.damage !== null,
    purgeIsDue: ({ context }) => context.owesPurge,
    haveRepairsFailed: ({ context }) => context.badRounds >= MAX_REPAIRS,
  },
});

const cancel = (job: StorageJob) => ({ type: "job.cancel", params: { job } }) as const;

const takeDamage = storageSetup.assign(({ event }) =>
  "damage" in event ? { damage: event.damage } : {},
);

const countBadRound = storageSetup.assign({ badRounds: ({ context }) => context.badRounds + 1 });

/** The transition for RECOVER, which is the same in every state that allows it. */
const recover = {
  target: "recovering",
  actions: {
    type: "recovery.start",
    params: ({ event: { truncateTo, setsAside, observes } }: { event: RecoveryOrder }) => ({
      truncateTo,
      setsAside,
      ...(observes && { observes }),
    }),
  },
} as const;

const snapshot = storageSetup.createStateConfig({
  description: "Fuzzy snapshots of the tree. If one fails, the log only stays longer.",
  initial: "idle",
  states: {
    idle: {
      description: "No snapshot is being written.",
      on: { SNAPSHOT_DUE: "throttled", SNAPSHOT_REQUESTED: "requested" },
    },
    throttled: {
      description:
        "Enough txns have been logged. " +
        "Nobody waits for this snapshot, so it pauses between its slices.",
      tags: "writesSnapshot",
      entry: { type: "snapshot.write", params: { isThrottled: true } },
      exit: cancel("snapshot"),
      on: { SNAPSHOT_ENDED: "idle", SNAPSHOT_REQUESTED: "requested" },
    },
    requested: {
      description: "An operator or the scrubber waits for this snapshot, so it runs at full speed.",
      tags: "writesSnapshot",
      entry: { type: "snapshot.write", params: { isThrottled: false } },
      exit: cancel("snapshot"),
      on: { SNAPSHOT_ENDED: "idle", SNAPSHOT_REQUESTED: {} },
    },
  },
});

const purge = storageSetup.createStateConfig({
  description: "Removal of the files that no recovery needs.",
  initial: "idle",
  states: {
    idle: { description: "No purge is due.", always: { guard: "purgeIsDue", target: "removing" } },
    removing: {
      description:
        "Removing old logs, then old snapshots. A purge that is cancelled begins again later.",
      entry: "purge.start",
      exit: cancel("purge"),
      on: { PURGE_ENDED: { target: "idle", actions: assign({ owesPurge: false }) } },
    },
  },
});

const scrub = storageSetup.createStateConfig({
  description: "Finds corruption before a restart needs the files. The tree in memory is intact.",
  initial: "resting",
  states: {
    resting: { description: "A pause between two rounds.", on: { RESTED: "verifying" } },
    verifying: {
      description: "Reading snapshots and logs slowly, newest first, and checking their checksums.",
      entry: "scrub.verify",
      exit: cancel("scrub"),
      on: {
        FILES_WHOLE: { target: "resting", actions: assign({ badRounds: 0 }) },
        DAMAGE_FOUND: [
          {
            guard: "haveRepairsFailed",
            target: "resting",
            description: "New snapshots have not helped, so the corruption is only reported.",
            actions: [
              countBadRound,
              { type: "scrub.giveUp", params: ({ event }) => ({ damage: event.damage }) },
            ],
          },
          {
            target: "covering",
            actions: {
              type: "scrub.replaceBySnapshot",
              params: ({ event }) => ({ damage: event.damage }),
            },
          },
        ],
        SCRUB_ENDED: "resting",
      },
    },
    covering: {
      description:
        "Starting a new log and writing a snapshot, " +
        "after which no recovery needs the corrupt file.",
      exit: cancel("scrub"),
      on: {
        SNAPSHOT_COVERS: { target: "settingAside", actions: countBadRound },
        SCRUB_ENDED: "resting",
      },
    },
    settingAside: {
      description:
        "Renaming the corrupt file and all older ones, so that those that remain have no gap.",
      entry: "scrub.setAside",
      exit: cancel("scrub"),
      on: { SCRUB_ENDED: "resting" },
    },
  },
});

export const storageMachine = storageSetup.createMachine({
  id: "storage",
  context: { damage: null, owesPurge: false, badRounds: 0 },
  initial: "open",
  states: {
    open: {
      description: "The server may use its disk.",
      initial: "unloaded",
      on: {
        PURGE_DUE: { actions: assign({ owesPurge: true }) },
        DISTRUSTED: { target: ".unloaded", actions: takeDamage },
        CLOSE: "closing",
        FAILED: "failed",
      },
      states: {
        unloaded: {
          description:
            "The files have not been read yet, or are corrupt. " +
            "Snapshots and logs stay as they are.",
          on: { RECOVER: recover },
        },

        recovering: {
          description: "Loading the history, and cutting it for a TRUNC (see the recovery chart).",
          on: {
            RECOVERY_ENDED: [
              { guard: "foundDamage", target: "unloaded", actions: takeDamage },
              { target: "ready", actions: takeDamage },
            ],
          },
        },

        ready: {
          description: "Txns are appended to the log, and learners may read it.",
          type: "parallel",
          tags: "takesTxns",
          exit: "readers.fail",
          on: {
            RECOVER: recover,
            TREE_ARRIVES: "replacing",
            TREE_RECEIVED: { target: "replacing.storing", actions: ["log.cut", "tree.store"] },
          },
          states: { snapshot, purge, scrub },
        },

        replacing: {
          description: "A leader's tree becomes this server's history.",
          tags: "takesTxns",
          initial: "copying",
          exit: cancel("snapshot"),
          on: { RECOVER: recover },
          states: {
            copying: {
              description:
                "Writing the tree to a temporary file while it arrives. " +
                "The old history is untouched.",
              entry: "copy.start",
              on: {
                TREE_RECEIVED: { target: "storing", actions: ["log.cut", "copy.seal"] },
                COPY_LAGS: {
                  target: "#storage.open.ready",
                  description: "The tree is written from memory later.",
                },
              },
            },
            storing: {
              description:
                "Removing the txns after the tree from the log, and only then giving the " +
                "snapshot its name. Otherwise a restart would replay those txns onto the tree.",
              on: { SNAPSHOT_ENDED: "#storage.open.ready" },
            },
          },
        },
      },
    },

    closing: {
      description: "Writing the txns that have been appended.",
      entry: "writes.settle",
      on: { WRITES_SETTLED: "closed", FAILED: "failed" },
    },
    closed: { type: "final", description: "Everything is written.", entry: "disk.abandon" },
    failed: {
      type: "final",
      description:
        "Nothing is written or acknowledged any more. Only a new process may read the disk again.",
      entry: "disk.abandon",
    },
  },
});
