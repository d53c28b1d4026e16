/**
 * Recovery of a server from its disk: newest valid snapshot → replay of the logs → epoch files →
 * removal of data that must not stay → ready. TRUNC uses the same steps to remove everything after
 * a given zxid. Source: FileTxnSnapLog.restore, FileTxnLog.truncate, QuorumPeer.loadDataBase.
 * Diagram: recovery.
 *
 * Every step that changes the disk is a separate state, so that the chart covers a crash between
 * any two of them:
 * - Nothing is changed before snapshot, logs and epoch files have been read completely. A failed
 *   recovery leaves the disk unchanged.
 * - Newer data is removed first: snapshots, then logs, then the end of the last log. After a crash
 *   at any point, a history without gaps remains, and the next recovery finds it.
 * - A damaged member of an ensemble starts without a history and without a vote, and keeps its
 *   promises. Its files are set aside only when it has found a leader, and after the disk says that
 *   it has no vote (decision 14).
 *
 * Differences from Apache ZooKeeper (deviations.md, "recovery"): torn tails are cut off, gaps
 * inside an epoch stop the start, TRUNC removes newer snapshots too, and a log that is ahead of
 * currentEpoch is explained by acceptedEpoch.
 */
import { assign } from "xstate";
import { implementing } from "../abstract-actions.ts";
import { NO_EPOCH, NO_ZXID, ZERO_ZXID } from "../vocabulary.ts";
import {
  acceptedBehind,
  currentAhead,
  dueEpoch,
  duePromise,
  epochBehind,
  logTooShort,
  logWithoutSnapshot,
  noSnapshot,
  recoverySetup,
  snapshotNotCut,
  UNFINISHED_REPAIR,
} from "./recovery-setup.ts";

const startWithoutHistory = { type: "recovery.startEmpty", params: { zxid: NO_ZXID } } as const;

export const recoveryMachine = recoverySetup.createMachine({
  id: "recovery",
  context: ({ input }) => ({
    ...input,
    snapshots: [],
    skipped: 0,
    hasSnapshot: false,
    hasLogs: false,
    initialize: false,
    cuts: [],
    lastZxid: NO_ZXID,
    currentEpoch: null,
    acceptedEpoch: null,
    acceptedCopy: null,
    unfinishedEpoch: null,
    origin: "ensemble",
    failure: null,
  }),
  initial: "settling",
  on: {
    DISK_FAILED: {
      target: ".failed.disk",
      actions: assign({ failure: ({ event }) => event.failure }),
    },
  },
  states: {
    settling: {
      description:
        "Waiting until pending writes are complete, so that they do not interfere with recovery.",
      entry: "recovery.settle",
      on: { WRITES_SETTLED: "listing" },
    },
    listing: {
      description: "Listing snapshots and logs.",
      entry: "recovery.list",
      on: {
        LISTED: {
          target: "history",
          actions: assign(({ event }) => ({
            snapshots: event.snapshots,
            hasLogs: event.hasLogs,
            initialize: event.initialize,
          })),
        },
        DATA_REFUSED: {
          description:
            "Snapshots are in the log directory or logs in the snapshot directory, " +
            "so a path is wrong.",
          target: "failed.layout",
          actions: assign({ failure: ({ event }) => event.failure }),
        },
      },
    },
    history: {
      description: "Building the tree from the newest usable snapshot and the logs after it.",
      initial: "choosing",
      on: {
        DATA_REFUSED: {
          target: ".doubting",
          actions: assign({ damage: ({ event }) => event.failure }),
        },
        DISK_FAILED: {
          description: "A sector that cannot be read is damage too.",
          guard: "unreadableFile",
          target: ".doubting",
          actions: assign({ damage: ({ event }) => event.failure }),
        },
      },
      states: {
        choosing: {
          description:
            "Selecting the newest snapshot that was not tried yet. Only a new directory has none.",
          always: [
            { guard: "damaged", target: "doubting" },
            { guard: "hasCandidate", target: "inspecting" },
            {
              guard: "mustHaveSnapshot",
              target: "doubting",
              actions: assign({ damage: ({ context }) => noSnapshot(context) }),
            },
            { guard: "hasLogs", target: "probing" },
            { target: "fresh" },
          ],
        },
        inspecting: {
          description:
            "Checking the end of the file first, " +
            "because an interrupted write leaves an incomplete snapshot.",
          entry: {
            type: "recovery.inspectSnapshot",
            params: ({ context }) => ({ file: context.snapshots[0] ?? "" }),
          },
          on: {
            SNAPSHOT_WHOLE: "loading",
            SNAPSHOT_UNUSABLE: {
              target: "choosing",
              actions: assign(({ context }) => ({
                snapshots: context.snapshots.slice(1),
                skipped: context.skipped + 1,
              })),
            },
          },
        },
        loading: {
          description:
            "Loading the snapshot into an empty database. " +
            "The checksums at its end decide whether it is valid.",
          entry: {
            type: "recovery.loadSnapshot",
            params: ({ context }) => ({ file: context.snapshots[0] ?? "" }),
          },
          on: {
            SNAPSHOT_LOADED: { target: "replaying", actions: assign({ hasSnapshot: true }) },
            SNAPSHOT_UNUSABLE: {
              target: "choosing",
              actions: assign(({ context }) => ({
                snapshots: context.snapshots.slice(1),
                skipped: context.skipped + 1,
              })),
            },
          },
        },
        probing: {
          description:
            "There are logs but no snapshot. This is only acceptable if the logs contain no txns.",
          entry: "recovery.probeLogs",
          on: {
            LOGS_EMPTY: "fresh",
            LOGS_HOLD_TXNS: [
              {
                description: "An operator has confirmed that the logs contain the whole history.",
                guard: "trustsLogsAlone",
                target: "replaying",
                actions: { type: "recovery.startEmpty", params: { zxid: ZERO_ZXID } },
              },
              {
                target: "doubting",
                actions: assign({ damage: ({ event }) => logWithoutSnapshot(event.file) }),
              },
            ],
          },
        },
        fresh: {
          description: "The directory is empty: either the server is new, or it has lost its data.",
          always: [
            {
              guard: "mayStartEmpty",
              target: "replaying",
              actions: { type: "recovery.startEmpty", params: { zxid: ZERO_ZXID } },
            },
            {
              description:
                "The server may join an ensemble, " +
                "but with its empty history it may neither vote nor be elected.",
              target: "replaying",
              actions: { type: "recovery.startEmpty", params: { zxid: NO_ZXID } },
            },
          ],
        },
        replaying: {
          description:
            "Applying all txns after the snapshot, in zxid order and without gaps, " +
            "up to the end or to the zxid of TRUNC.",
          entry: "recovery.replay",
          on: {
            REPLAYED: [
              {
                description:
                  "The end of the log has been erased, which can look like an incomplete write.",
                guard: "logTooShort",
                target: "doubting",
                actions: assign({ damage: ({ event }) => logTooShort(event) }),
              },
              {
                description:
                  "Only Apache's leader asks a voter for that. " +
                  "With less than it had, it must not vote.",
                guard: "cutsTooMuch",
                target: "doubting",
                actions: assign({ damage: ({ context }) => snapshotNotCut(context) }),
              },
              {
                guard: "keepsEpochs",
                target: "#recovery.epochs",
                actions: assign(({ event }) => ({ lastZxid: event.lastZxid, cuts: event.cuts })),
              },
              {
                target: "#recovery.cutting",
                actions: assign(({ event }) => ({ lastZxid: event.lastZxid, cuts: event.cuts })),
              },
            ],
          },
        },
        doubting: {
          description:
            "No snapshot can be loaded, or the log is damaged. " +
            "Only other servers can replace that.",
          always: [
            { guard: "mayRepair", target: "#recovery.epochs" },
            {
              target: "#recovery.failed.history",
              actions: assign({ failure: ({ context }) => context.damage }),
            },
          ],
        },
      },
    },
    epochs: {
      description:
        "Reading and checking the epochs that this server has accepted (acceptedEpoch) and " +
        "followed (currentEpoch).",
      initial: "reading",
      states: {
        reading: {
          description: "Reading both files and temporary files of interrupted renames.",
          entry: "recovery.readEpochs",
          on: {
            EPOCHS_READ: {
              target: "judging",
              actions: assign(({ context, event }) => ({
                ...event.epochs,
                damage: context.damage ?? event.unreadable,
              })),
            },
            DATA_REFUSED: {
              description: "Neither acceptedEpoch nor its copy holds a number.",
              target: "#recovery.failed.epochs",
              actions: assign({ failure: ({ event }) => event.failure }),
            },
          },
        },
        judging: {
          description:
            "Checking that epoch of the last txn <= currentEpoch <= acceptedEpoch, " +
            "unless a crash explains a difference.",
          always: [
            {
              guard: "unfinishedRepair",
              target: "#recovery.damaged",
              actions: assign({ damage: UNFINISHED_REPAIR }),
            },
            { guard: "damaged", target: "#recovery.damaged" },
            {
              guard: "currentImpossible",
              target: "#recovery.damaged",
              actions: assign({ damage: ({ context }) => currentAhead(context) }),
            },
            {
              guard: "logUnexplained",
              target: "#recovery.failed.epochs",
              actions: assign({ failure: ({ context }) => epochBehind(context) }),
            },
            {
              guard: "acceptedBehind",
              target: "#recovery.failed.epochs",
              actions: assign({ failure: ({ context }) => acceptedBehind(context) }),
            },
            { target: "#recovery.cutting" },
          ],
        },
      },
    },
    damaged: {
      description:
        "The history is lost: the server may have acknowledged txns that it no longer has.",
      initial: "deciding",
      states: {
        deciding: {
          description:
            "A repair needs other servers that have the history, " +
            "and the epoch that this one has promised.",
          always: [
            {
              guard: "beyondRepair",
              target: "#recovery.failed.history",
              actions: assign({ failure: ({ context }) => context.damage }),
            },
            { guard: "setsAside", target: "revoking", actions: startWithoutHistory },
            {
              description:
                "The files stay as they are, for an operator, " +
                "until a quorum of other servers has a leader.",
              target: "#recovery.ready",
              actions: [assign({ lastZxid: NO_ZXID, origin: "repair" }), startWithoutHistory],
            },
          ],
        },
        revoking: {
          description:
            "Storing that this server has no vote. " +
            "What remains of its files could look like a history.",
          meta: implementing("loseHistory"),
          entry: "recovery.revokeVote",
          on: {
            EPOCH_WRITTEN: {
              target: "settingAside",
              actions: assign({
                lastZxid: NO_ZXID,
                currentEpoch: NO_EPOCH,
                unfinishedEpoch: null,
                origin: "repair",
              }),
            },
          },
        },
        settingAside: {
          description: "Renaming all snapshots and logs. Nothing is deleted.",
          entry: "recovery.setAside",
          on: {
            FILES_SET_ASIDE: { target: "#recovery.promising", actions: assign({ damage: null }) },
          },
        },
      },
    },
    cutting: {
      description:
        "All data is valid. Newer snapshots, " +
        "later logs and an incomplete last record are removed one after the other.",
      always: [
        { guard: "hasCut", target: "removing" },
        { guard: "needsSnapshot", target: "creating" },
        { guard: "keepsEpochs", target: "promising" },
        { target: "ready" },
      ],
    },
    removing: {
      description: "Removing one of them.",
      entry: { type: "recovery.cut", params: ({ context }) => ({ cut: context.cuts[0]! }) },
      on: {
        CUT_MADE: {
          target: "cutting",
          actions: assign({ cuts: ({ context }) => context.cuts.slice(1) }),
        },
      },
    },
    creating: {
      description:
        "Writing the first snapshot of a new directory. " +
        "Later starts need it to know that the logs are complete.",
      entry: "recovery.createSnapshot",
      on: {
        SNAPSHOT_CREATED: { target: "cutting", actions: assign({ hasSnapshot: true }) },
      },
    },
    promising: {
      description: "Writing epoch files that are missing or too low. An epoch never decreases.",
      initial: "checking",
      states: {
        checking: {
          description: "Checking whether an epoch file must be written.",
          always: [
            { guard: "currentDue", target: "writingCurrent" },
            { guard: "acceptedDue", target: "writingAccepted" },
            { guard: "leftUnfinished", target: "tidying" },
            { target: "#recovery.ready" },
          ],
        },
        writingCurrent: {
          description:
            "Needed for a formerly standalone directory, " +
            "or after a crash between the synced txns and currentEpoch.",
          meta: implementing("catchUpEpoch", "enterEpoch"),
          entry: {
            type: "recovery.writeEpoch",
            params: ({ context }) => ({ kind: "currentEpoch", epoch: dueEpoch(context) }),
          },
          on: {
            EPOCH_WRITTEN: {
              target: "checking",
              actions: assign({ currentEpoch: ({ context }) => dueEpoch(context) }),
            },
          },
        },
        writingAccepted: {
          description:
            "Needed for a formerly standalone directory, or if acceptedEpoch and its copy differ.",
          entry: {
            type: "recovery.writeEpoch",
            params: ({ context }) => ({ kind: "acceptedEpoch", epoch: duePromise(context) }),
          },
          on: {
            EPOCH_WRITTEN: {
              target: "checking",
              actions: assign(({ context }) => ({
                acceptedEpoch: duePromise(context),
                acceptedCopy: duePromise(context),
              })),
            },
          },
        },
        tidying: {
          description:
            "currentEpoch is stored, so the temporary file of its last write is removed.",
          entry: {
            type: "recovery.cut",
            params: { cut: { kind: "removeLeftover", file: "currentEpoch.tmp" } },
          },
          on: { CUT_MADE: "#recovery.ready" },
        },
      },
    },
    ready: {
      description:
        "Database, log and epochs agree with the disk. " +
        "A damaged server has an empty database and no vote.",
      type: "final",
      entry: {
        type: "recovery.recovered",
        params: ({ context }) => ({
          lastZxid: context.lastZxid,
          currentEpoch: dueEpoch(context),
          acceptedEpoch: duePromise(context),
          damage: context.damage,
        }),
      },
    },
    failed: {
      description: "The server does not start, because its data may be wrong.",
      initial: "disk",
      entry: { type: "recovery.failed", params: ({ context }) => ({ failure: context.failure! }) },
      states: {
        disk: { type: "final", description: "An operation failed: EIO, ENOSPC, EACCES." },
        layout: { type: "final", description: "Files are in the wrong directory." },
        history: {
          type: "final",
          description: "Files are damaged, and other servers cannot replace them.",
        },
        epochs: { type: "final", description: "The epoch files contradict each other or the log." },
      },
    },
  },
});
