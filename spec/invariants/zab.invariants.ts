/**
 * The properties of Zab, which the model checker evaluates in every state and the checkers of
 * running ensembles on what they observe. The letter of an id says where a property belongs:
 *
 * - Z: those of the paper (Junqueira et al., DSN 2011) and of ZooKeeper's TLA+ specifications
 * - I: further ones that an implementation needs, about disks and memory
 * - D: those for servers with damaged disks
 * - L: liveness
 * - G: goals, which show that a search has reached the interesting states
 *
 * In the paper's words, a "primary" is an established leader, and a server "delivers" the txns that
 * it applies while it serves clients, that is in the broadcast phase. `ghost` is the checker's own
 * record of all that was ever broadcast and committed.
 */

import { epochOf, NO_EPOCH, NO_ZXID } from "../vocabulary.ts";
import {
  areComparable,
  contains,
  type GhostView,
  type History,
  isContinuous,
  isPrefix,
  isSameTxn,
  isSuffix,
  lastZxid,
  type ServerView,
  type Txn,
  type ZabView,
  zxidOf,
} from "./zab-view.ts";

/**
 * A property of a state. `id` and `name` appear in reports; `sentence` states what `contains`
 * evaluates.
 */
export interface ZabInvariant {
  readonly id: string;
  readonly name: string;
  readonly sentence: string;
  holds(view: ZabView): boolean;
}

/** A change of a server that no step may cause. Here the `sentence` describes the violation. */
export interface ZabStepInvariant {
  readonly id: string;
  readonly name: string;
  readonly sentence: string;
  /** Whether the step violates the property. `ghost` is the ghost state before the step. */
  happens(before: ServerView, after: ServerView, ghost: GhostView): boolean;
}

const NOTHING: History = [];

/** Whether the server serves clients. */
function serves({ phase }: ServerView): boolean {
  return phase === "broadcast";
}

/** Whether the server is a leader that has finished discovery, and so has an epoch of its own. */
function leads({ role, phase }: ServerView): boolean {
  return role === "leading" && (phase === "synchronization" || phase === "broadcast");
}

/** The txns that each serving server has delivered. */
function deliveries({ servers }: ZabView): History[] {
  return servers.filter(serves).map(({ tree }) => tree ?? NOTHING);
}

/** Whether each unordered pair of different items agrees. */
function everyPair<T>(items: readonly T[], agree: (a: T, b: T) => boolean): boolean {
  for (let i = 0; i < items.length; i++) {
    for (let j = i + 1; j < items.length; j++) {
      if (!agree(items[i] as T, items[j] as T)) return false;
    }
  }
  return true;
}

/** Some violations show only during a step. The checker records those as alarms, under this id. */
function noAlarm({ ghost }: ZabView, id: string): boolean {
  return !ghost.alarms.some((alarm) => alarm.startsWith(`${id}:`));
}

function newestEstablished({ ghost }: ZabView): number {
  return Math.max(0, ...ghost.established);
}

/** Whether every txn of `history` is also in `other`, in any order. */
function isSubset(history: History, other: History): boolean {
  return history.every((txn) => contains(other, txn));
}

function isSameHistory(a: History, b: History): boolean {
  return isPrefix(a, b) && isPrefix(b, a);
}

function indexIn(history: History, wanted: Txn): number {
  return history.findIndex((txn) => isSameTxn(txn, wanted));
}

/**
 * Whether the history has `earlier` before `later`. That is also true if it does not have `later`.
 */
function precedes(history: History, earlier: Txn, later: Txn): boolean {
  const laterIndex = indexIn(history, later);
  if (laterIndex === -1) return true;

  const earlierIndex = indexIn(history, earlier);
  return earlierIndex !== -1 && earlierIndex < laterIndex;
}

/** Whether `other` has, before each txn of `history`, all that `history` has before that txn. */
function keepsOrderOf(history: History, other: History): boolean {
  return history.every((later, i) =>
    history.slice(0, i).every((earlier) => precedes(other, earlier, later)),
  );
}

/** Whether the same primary has broadcast `a` before `b`. */
function isEarlierInEpoch(a: Txn, b: Txn): boolean {
  return zxidOf(a) < zxidOf(b) && epochOf(zxidOf(a)) === epochOf(zxidOf(b));
}

/** These must hold in every state. */
export const ZAB_INVARIANTS: readonly ZabInvariant[] = [
  {
    id: "Z1",
    name: "Integrity",
    sentence: "A server delivers only txns that a primary has broadcast.",
    holds: (view) =>
      deliveries(view).every((delivered) => isSubset(delivered, view.ghost.broadcast)),
  },
  {
    id: "Z2",
    name: "Agreement",
    sentence: "If one server delivers a and another b, one of them delivers both.",
    holds: (view) => everyPair(deliveries(view), (a, b) => isSubset(a, b) || isSubset(b, a)),
  },
  {
    id: "Z3",
    name: "TotalOrder",
    sentence: "If a server delivers a before b, each server that delivers b delivers a before it.",
    holds: (view) =>
      everyPair(deliveries(view), (a, b) => keepsOrderOf(a, b) && keepsOrderOf(b, a)),
  },
  {
    id: "Z4",
    name: "LocalPrimaryOrder",
    sentence:
      "If a primary broadcasts a before b, each server that delivers b delivers a before it.",
    holds: (view) => {
      const { broadcast } = view.ghost;
      return deliveries(view).every((delivered) =>
        broadcast.every((b) =>
          broadcast.every((a) => !isEarlierInEpoch(a, b) || precedes(delivered, a, b)),
        ),
      );
    },
  },
  {
    id: "Z5",
    name: "GlobalPrimaryOrder",
    sentence: "Txns of an earlier epoch are delivered before those of a later one.",
    holds: (view) =>
      deliveries(view).every((delivered) =>
        delivered.every(
          ([zxid], i) => i === 0 || epochOf(zxid) >= epochOf(zxidOf(delivered[i - 1] as Txn)),
        ),
      ),
  },
  {
    id: "Z6",
    name: "PrimaryIntegrity",
    sentence:
      "Before it broadcasts, " +
      "a primary has delivered every txn of earlier epochs that any server delivers.",
    holds: (view) =>
      view.servers.every((primary) => {
        if (primary.role !== "leading" || !serves(primary)) return true;

        // A primary that has been replaced cannot know what its successors have committed.
        const isNewest = newestEstablished(view) <= primary.epoch;
        const committed = isNewest ? view.ghost.committed : NOTHING;
        const deliveredInEpoch = view.servers
          .filter((server) => serves(server) && server.epoch === primary.epoch)
          .map(({ tree }) => tree ?? NOTHING);

        return [committed, ...deliveredInEpoch].every((history) => {
          const ofEarlierEpochs = history.filter(([zxid]) => epochOf(zxid) < primary.epoch);
          return isSubset(ofEarlierEpochs, primary.tree ?? NOTHING);
        });
      }),
  },
  {
    id: "Z7",
    name: "PrefixConsistency",
    sentence: "Of two servers' delivered histories one is a prefix of the other.",
    holds: (view) => everyPair(deliveries(view), areComparable),
  },
  {
    id: "Z8",
    name: "Leadership1",
    sentence: "An epoch has at most one leader in synchronization or broadcast.",
    holds: ({ servers }) => everyPair(servers.filter(leads), (a, b) => a.epoch !== b.epoch),
  },
  {
    id: "Z9",
    name: "Leadership2",
    sentence:
      "An epoch is established at most once: " +
      "it has only one leader, which does not establish it again.",
    holds: ({ ghost }) => everyPair(ghost.established, (a, b) => a !== b),
  },
  {
    id: "Z10",
    name: "NoUnexpectedMessage",
    sentence: "No server receives a packet, a reply or a commit that its state does not allow.",
    holds: (view) => noAlarm(view, "Z10"),
  },
  {
    id: "I1",
    name: "ProcessConsistency",
    sentence:
      "A follower that has acknowledged NEWLEADER has logged a prefix of its leader's log, " +
      "and has applied all txns of earlier epochs that it has.",
    holds: ({ servers }) =>
      servers.every((follower) => {
        if (follower.role !== "following" || !follower.synchronized) return true;

        const { logged, tree, epoch } = follower;
        const ofEarlierEpochs = (logged ?? NOTHING).filter(([zxid]) => epochOf(zxid) < epoch);
        if (tree !== null && !isPrefix(ofEarlierEpochs, tree)) return false;

        // If the leader has moved on, its log says nothing about this epoch any more.
        const leader = servers.find(({ self }) => self === follower.leader);
        if (leader === undefined || !leads(leader) || leader.epoch !== epoch) return true;

        return logged !== null && leader.logged !== null && isPrefix(logged, leader.logged);
      }),
  },
  {
    id: "I2",
    name: "CommittedLogMonotonicity",
    sentence: "New commits only extend the committed history.",
    holds: (view) => noAlarm(view, "I2"),
  },
  {
    id: "I3",
    name: "LeaderLogCompleteness",
    sentence: "The leader of the newest epoch has every txn that was ever committed.",
    holds: (view) =>
      view.servers.every(
        (leader) =>
          !leads(leader) ||
          leader.epoch < newestEstablished(view) ||
          (leader.logged !== null && isSubset(view.ghost.committed, leader.logged)),
      ),
  },
  {
    id: "I4",
    name: "CommittedLogDurability",
    sentence: "Committed txns are durable on a quorum, also after TRUNC, SNAP and restarts.",
    holds: (view) =>
      view.ghost.committed.every((txn) =>
        view.isQuorum(({ durable }) => durable !== null && contains(durable, txn)),
      ),
  },
  {
    id: "I5",
    name: "EpochDiscipline",
    sentence:
      "On disk, currentEpoch <= acceptedEpoch, the log has no later epoch, " +
      "and no server accepts or starts an epoch that it has not stored.",
    holds: (view) =>
      noAlarm(view, "I5") &&
      view.servers.every(({ currentEpoch, acceptedEpoch, durable, phase, epoch }) => {
        if (currentEpoch > acceptedEpoch) return false;
        if (durable !== null && epochOf(lastZxid(durable)) > acceptedEpoch) return false;
        return phase !== "broadcast" || currentEpoch === epoch;
      }),
  },
  {
    id: "I6",
    name: "DurableBeforeAck",
    sentence: "An ack is sent only after the acknowledged txn is on disk.",
    holds: (view) => noAlarm(view, "I6"),
  },
  {
    id: "I7",
    name: "MemoryWithinDisk",
    sentence:
      "A server reports exactly the history that its disk contains, " +
      "and none after it has lost its data.",
    holds: ({ servers }) =>
      servers.every(({ reported, durable, currentEpoch }) => {
        if (reported === null) return true;
        if (durable === null) return false;

        // NO_EPOCH marks a server that has lost its data.
        const zxidOnDisk = currentEpoch === NO_EPOCH ? NO_ZXID : lastZxid(durable);
        return reported.zxid === zxidOnDisk && reported.epoch === currentEpoch;
      }),
  },
  {
    id: "I8",
    name: "LogContinuity",
    sentence:
      "The zxids of an epoch have no gaps in the log, " +
      "and the recent txns in memory are those of the tree.",
    holds: (view) =>
      noAlarm(view, "I8") &&
      view.servers.every(
        ({ durable, logged, tree, committedLog: window }) =>
          durable !== null &&
          isContinuous(durable) &&
          (logged === null || isContinuous(logged)) &&
          (tree === null || isSuffix(window, tree)),
      ),
  },
  {
    id: "I10",
    name: "DigestAgreement",
    sentence: "Servers that have applied the same last zxid have the same tree.",
    holds: ({ servers }) =>
      everyPair(
        servers.flatMap(({ tree }) => (tree === null ? [] : [tree])),
        (a, b) => lastZxid(a) !== lastZxid(b) || isSameHistory(a, b),
      ),
  },
];

/** No step may cause any of these changes. */
export const ZAB_STEP_INVARIANTS: readonly ZabStepInvariant[] = [
  {
    id: "I4",
    name: "CommittedStaysLogged",
    sentence: "A committed txn disappears from a server's disk, unless it was still outstanding.",
    happens: ({ durable, logged, syncStep: bringing, epoch }, after, { committed }) => {
      // A leader may decide to truncate a txn that it commits a moment later. It then sends the txn
      // again and relies on no earlier ack.
      if (durable === null || bringing === "truncation") return false;

      // It sends a SNAP instead of that TRUNC if its tree has no txn of its own epoch yet.
      const wasOutstanding = ([zxid]: Txn): boolean =>
        bringing === "snapshot" &&
        epochOf(zxid) === epoch &&
        epochOf(lastZxid(logged ?? NOTHING)) < epoch;

      const durableAfter = after.durable ?? NOTHING;
      return committed.some(
        (txn) => contains(durable, txn) && !contains(durableAfter, txn) && !wasOutstanding(txn),
      );
    },
  },
  {
    id: "I5",
    name: "EpochsNeverDecrease",
    sentence: "An epoch on disk decreases.",
    happens: (before, after) =>
      after.acceptedEpoch < before.acceptedEpoch || after.currentEpoch < before.currentEpoch,
  },
];

/**
 * Replaces CommittedLogDurability in searches with damaged disks, where the damage itself removes
 * txns. A damaged server sets its currentEpoch to NO_EPOCH, and has no vote until it is repaired.
 */
export const REPAIR_INVARIANT: ZabInvariant = {
  id: "D1",
  name: "CommittedIsNotOutvoted",
  sentence:
    "Every quorum of servers that have a vote includes one whose disk has each committed txn.",
  holds: (view) =>
    view.ghost.committed.every(
      (txn) =>
        !view.isQuorum(
          ({ durable, currentEpoch }) =>
            currentEpoch !== NO_EPOCH && !contains(durable ?? NOTHING, txn),
        ),
    ),
};

/** Replaces EpochsNeverDecrease in searches with damaged disks. */
export const REPAIR_STEP_INVARIANT: ZabStepInvariant = {
  id: "D2",
  name: "PromisesOutliveDamage",
  sentence: "acceptedEpoch decreases, or currentEpoch does so without the loss of the vote.",
  happens: (before, after) =>
    after.acceptedEpoch < before.acceptedEpoch ||
    (after.currentEpoch < before.currentEpoch && after.currentEpoch !== NO_EPOCH),
};

/** A state that a search with damaged disks must reach. */
export const REPAIR_GOAL: ZabInvariant = {
  id: "D3",
  name: "a server without a vote has the committed txns again",
  sentence: "A server with corrupt files has received a leader's tree.",
  holds: ({ servers, ghost }) =>
    ghost.committed.length > 0 &&
    servers.some(
      ({ currentEpoch, tree }) =>
        currentEpoch === NO_EPOCH && isSubset(ghost.committed, tree ?? NOTHING),
    ),
};

/** States that must be reachable from every state without further faults. */
export const ZAB_LIVENESS: readonly ZabInvariant[] = [
  {
    id: "L1",
    name: "AllServersConverge",
    sentence:
      "One leader serves, all other servers follow it, " +
      "and all have applied and logged the same txns.",
    holds: ({ servers }) =>
      servers.every(serves) &&
      new Set(servers.map(({ epoch }) => epoch)).size === 1 &&
      everyPair(
        servers.flatMap(({ tree, durable }) => [tree ?? NOTHING, durable ?? NOTHING]),
        isSameHistory,
      ),
  },
];

/** States that a search must reach; otherwise its bounds are too small to prove anything. */
export const ZAB_GOALS: readonly ZabInvariant[] = [
  {
    id: "G1",
    name: "a txn commits",
    sentence: "A leader commits a write.",
    holds: ({ ghost }) => ghost.broadcast.some((txn) => contains(ghost.committed, txn)),
  },
  {
    id: "G2",
    name: "two epochs commit",
    sentence: "A write of an old epoch and one of a newer epoch are committed.",
    holds: ({ ghost }) => new Set(ghost.committed.map(([zxid]) => epochOf(zxid))).size > 1,
  },
  {
    id: "G3",
    name: "all servers serve",
    sentence: "A leader and all its followers are in the broadcast phase of one epoch.",
    holds: ({ servers }) =>
      servers.every(serves) && new Set(servers.map(({ epoch }) => epoch)).size === 1,
  },
  {
    id: "G4",
    name: "an uncommitted txn is truncated",
    sentence: "A server truncates its log.",
    holds: ({ servers }) => servers.some(({ syncStep: bringing }) => bringing === "truncation"),
  },
  {
    id: "G5",
    name: "a server is synchronized with a snapshot",
    sentence: "A server stores a tree that it has received.",
    holds: ({ servers }) => servers.some(({ syncStep: bringing }) => bringing === "snapshot"),
  },
  {
    id: "G6",
    name: "a server is synchronized with committed txns",
    sentence: "A follower logs a part of its leader's history.",
    holds: ({ servers }) =>
      servers.some(
        ({ syncStep: bringing, logged, durable }) =>
          bringing === "history" && logged?.length !== durable?.length,
      ),
  },
  {
    id: "G7",
    name: "a deposed leader has not noticed it yet",
    sentence: "Two servers lead in the broadcast phase, in different epochs.",
    holds: ({ servers }) =>
      servers.filter((server) => server.role === "leading" && serves(server)).length > 1,
  },
];
