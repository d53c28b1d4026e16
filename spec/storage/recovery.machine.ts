/**
 * Recovery of a server from its disk: newest valid snapshot → replay of the logs → epoch files →
 * removal of data that must not stay → ready. A TRUNC uses the same steps to remove everything
 * after a given zxid. src/server/persistence/recovery.ts performs the effects. Source:
 * FileTxnSnapLog.restore, FileTxnLog.truncate, QuorumPeer.loadDataBase. Diagram: recovery.
 *
 * Every step that changes the disk is a separate state, so that the chart covers a crash between
 * any two of them:
 * - Nothing is changed before snapshot, logs and epoch files have been read completely. A recovery
 *   that refuses the data leaves the disk unchanged.
 * - Newer data is removed first: snapshots, then logs, then the end of the last log. Each of these
 *   changes is called a cut. After a crash at any point, a history without gaps remains, and the
 *   next recovery finds it.
 * - A damaged member of an ensemble starts without a history and without a vote, but keeps its
 *   promise (acceptedEpoch). Its files are set aside (renamed) only when it has found a leader, and
 *   after the disk says that it has no vote (docs/design/repair.md).
 *
 * Differences from Apache ZooKeeper (docs/differences/storage.md):
 * a torn write at the end of the log
 * is cut off, a gap inside an epoch stops the start, a TRUNC also removes newer snapshots, and a
 * log that is ahead of currentEpoch can be explained by acceptedEpoch.
 */
import { assign } from "xstate";
import { implementing } from "../abstract-actions.ts";
import { NO_EPOCH, NO_ZXID, ZERO_ZXID } from "../vocabulary.ts";
import {
  acceptedBehind,
  currentAhead,
  currentLost,
  epochBehind,
  filesRemoved,
  logTooShort,
  logWithoutSnapshot,
  noSnapshot,
  recoverySetup,
  requiredAcceptedEpoch,
  requiredCurrentEpoch,
  snapshotAhead,
  snapshotNotCut,
  UNFINISHED_REPAIR,
  votingEpoch,
} from "./recovery-setup.ts";

/**
 * With NO_ZXID as its last zxid, a server can join an ensemble, but neither vote nor be elected.
 */
const startWithoutHistory = { type: "recovery.startEmpty", params: { zxid: NO_ZXID } } as const;
const startWithEmptyTree = { type: "recovery.startEmpty", params: { zxid: ZERO_ZXID } } as const;

export const recoveryMachine = recoverySetup.createMachine({
  id: "recovery",
  context: ({ input }) => ({
    ...input,
    snapshots: [],
    skipped: 0,
    hasSnapshot: false,
    seemsNew: false,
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
      description: "Listing the snapshots and logs.",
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
          description: "A sector that cannot be read counts as corruption.",
          guard: "isRepairableReadError",
          target: ".doubting",
          actions: assign({ damage: ({ event }) => event.failure }),
        },
      },
      states: {
        choosing: {
          description:
            "Selecting the newest snapshot that was not tried yet, because it needs the shortest " +
            "replay. Only a new directory has no snapshot.",
          always: [
            { guard: "isDamaged", target: "doubting" },
            { guard: "hasUntriedSnapshot", target: "inspecting" },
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
            "There are logs but no snapshot. If the logs contain txns, " +
            "the snapshot that they continue may have been lost.",
          entry: "recovery.probeLogs",
          on: {
            LOGS_EMPTY: "fresh",
            LOGS_HOLD_TXNS: [
              {
                description: "An operator has confirmed that the logs contain the whole history.",
                guard: "trustsLogsAlone",
                target: "replaying",
                actions: startWithEmptyTree,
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
              description: "The operator has declared that the server is new.",
              guard: "mayStartEmpty",
              target: "replaying",
              actions: [assign({ seemsNew: true }), startWithEmptyTree],
            },
            {
              description:
                "The server may have acknowledged txns that it no longer has. " +
                "It may join an ensemble, but it may neither vote nor be elected.",
              target: "replaying",
              actions: startWithoutHistory,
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
                  "The snapshot shows parts of txns that the log lacks. This tree never existed, " +
                  "and those txns may have been acknowledged.",
                guard: "isSnapshotAheadOfLog",
                target: "doubting",
                actions: assign({ damage: ({ event }) => snapshotAhead(event) }),
              },
              {
                description:
                  "The log once had a later committed txn, so its end has been erased, " +
                  "even if that looks like an incomplete write.",
                guard: "isLogTooShort",
                target: "doubting",
                actions: assign({ damage: ({ event }) => logTooShort(event) }),
              },
              {
                description:
                  "The TRUNC would lose txns before its zxid, and a server with less than it has " +
                  "acknowledged must not vote. Only Apache's leader asks a voter for this.",
                guard: "cutsTooMuch",
                target: "doubting",
                actions: assign({ damage: ({ context }) => snapshotNotCut(context) }),
              },
              {
                guard: "usesEpochFiles",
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
            "No snapshot can be loaded, or the log is corrupt. Only other servers can replace " +
            "the history. If they can, the epoch files are still needed for the promise.",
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
          description:
            "Reading both files, and the temporary file of an interrupted write of currentEpoch.",
          entry: "recovery.readEpochs",
          on: {
            EPOCHS_READ: [
              {
                guard: "hasNothingToKeep",
                target: "discarding",
                actions: assign(({ event }) => event.epochs),
              },
              {
                target: "judging",
                actions: assign(({ context, event }) => ({
                  ...event.epochs,
                  damage: context.damage ?? event.unreadable,
                })),
              },
            ],
            DATA_REFUSED: {
              description: "Neither acceptedEpoch nor its copy holds a number.",
              target: "#recovery.failed.epochs",
              actions: assign({ failure: ({ event }) => event.failure }),
            },
          },
        },

        discarding: {
          description:
            "The server has run alone and never had a node. Its files are renamed, " +
            "so that its sessions cannot win an election against data.",
          entry: "recovery.discard",
          on: {
            FILES_SET_ASIDE: {
              target: "judging",
              actions: [
                assign({
                  lastZxid: ZERO_ZXID,
                  hasSnapshot: false,
                  cuts: ({ context }) => context.cuts.filter(({ kind }) => !kind.endsWith("Log")),
                }),
                startWithEmptyTree,
              ],
            },
          },
        },

        judging: {
          description:
            "Checking that epoch of the last txn <= currentEpoch <= acceptedEpoch, " +
            "unless a crash explains a difference.",
          always: [
            {
              description:
                "A repair was interrupted. The files may look intact and still lack txns, " +
                "so the repair begins again.",
              guard: "hasUnfinishedRepair",
              target: "#recovery.damaged",
              actions: assign({ damage: UNFINISHED_REPAIR }),
            },
            { guard: "isDamaged", target: "#recovery.damaged" },
            {
              description:
                "The server has had a history, and has no file of it. " +
                "With its epoch, an empty tree could win an election.",
              guard: "hasOnlyEpochFiles",
              target: "#recovery.damaged",
              actions: assign({ damage: ({ context }) => filesRemoved(context) }),
            },
            {
              description:
                "currentEpoch names an epoch that was never accepted. " +
                "With it, this server could win an election with an old history.",
              guard: "isCurrentEpochImpossible",
              target: "#recovery.damaged",
              actions: assign({ damage: ({ context }) => currentAhead(context) }),
            },
            {
              description:
                "currentEpoch is missing, and may have been later than the log. " +
                "With the log's epoch, this server could help to elect an older history.",
              guard: "isCurrentEpochLost",
              target: "#recovery.damaged",
              actions: assign({ damage: ({ context }) => currentLost(context) }),
            },
            {
              description:
                "The log has txns of an epoch that this server never accepted, " +
                "so log and epoch files do not belong together.",
              guard: "isLogAheadWithoutReason",
              target: "#recovery.failed.epochs",
              actions: assign({ failure: ({ context }) => epochBehind(context) }),
            },
            {
              description:
                "A promise is lost, so this server could help a deposed leader to commit.",
              guard: "isAcceptedEpochBehind",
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
              guard: "isBeyondRepair",
              target: "#recovery.failed.history",
              actions: assign({ failure: ({ context }) => context.damage }),
            },
            { guard: "mustSetFilesAside", target: "revoking", actions: startWithoutHistory },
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
            "Storing that this server has no vote. This comes first, because the files that a " +
            "crash during the next step leaves in place could look like a complete history.",
          meta: implementing("giveUpFiles"),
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
          description:
            "Renaming all snapshots and logs, so that the leader's history is not mixed with " +
            "them. Nothing is deleted, because an operator may need these files.",
          entry: "recovery.setAside",
          on: {
            FILES_SET_ASIDE: { target: "#recovery.promising", actions: assign({ damage: null }) },
          },
        },
      },
    },

    cutting: {
      description:
        "All data is valid. What the next start must not find is removed: " +
        "snapshots and txns after a TRUNC, temporary files, and an incomplete last record.",
      always: [
        { guard: "mustCutFiles", target: "removing" },
        { guard: "needsSnapshot", target: "creating" },
        { guard: "usesEpochFiles", target: "promising" },
        { target: "ready" },
      ],
    },

    removing: {
      description: "Making the next cut.",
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
      description:
        "Writing the epoch files that are missing or too low, before an election relies on them.",
      initial: "checking",
      states: {
        checking: {
          description: "Checking whether an epoch file must be written.",
          always: [
            { guard: "mustWriteCurrentEpoch", target: "writingCurrent" },
            { guard: "mustWriteAcceptedEpoch", target: "writingAccepted" },
            { guard: "hasUnfinishedEpochFile", target: "tidying" },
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
            params: ({ context }) => ({
              kind: "currentEpoch",
              epoch: requiredCurrentEpoch(context),
            }),
          },
          on: {
            EPOCH_WRITTEN: {
              target: "checking",
              actions: assign({ currentEpoch: ({ context }) => requiredCurrentEpoch(context) }),
            },
          },
        },

        writingAccepted: {
          description:
            "Needed for a formerly standalone directory, or if acceptedEpoch and its copy differ.",
          entry: {
            type: "recovery.writeEpoch",
            params: ({ context }) => ({
              kind: "acceptedEpoch",
              epoch: requiredAcceptedEpoch(context),
            }),
          },
          on: {
            EPOCH_WRITTEN: {
              target: "checking",
              actions: assign(({ context }) => ({
                acceptedEpoch: requiredAcceptedEpoch(context),
                acceptedCopy: requiredAcceptedEpoch(context),
              })),
            },
          },
        },

        tidying: {
          description:
            "Removing the temporary file of an interrupted write of currentEpoch. Until " +
            "currentEpoch was stored, that file could explain why the log is ahead.",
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
        "A server with corrupt files has an empty database and no vote.",
      type: "final",
      entry: {
        type: "recovery.recovered",
        params: ({ context }) => ({
          lastZxid: context.lastZxid,
          currentEpoch: votingEpoch(context),
          acceptedEpoch: requiredAcceptedEpoch(context),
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
          description: "Files are corrupt, and other servers cannot replace them.",
        },
        epochs: { type: "final", description: "The epoch files contradict each other or the log." },
      },
    },
  },
});
