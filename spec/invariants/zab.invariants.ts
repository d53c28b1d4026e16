/**
 * The properties of Zab as named in the paper (DSN'11) and ZooKeeper's TLA+ specifications (Z1 to
 * Z10), and further ones that an implementation needs (I1 to I8, I10). A server delivers the txns
 * that it applies while it serves, that is in the broadcast phase.
 */

import { epochOf, NO_EPOCH, NO_ZXID } from "../vocabulary.ts";
import {
  comparable,
  type GhostView,
  type History,
  holds,
  isContinuous,
  isPrefix,
  isSuffix,
  lastZxid,
  type ServerView,
  sameTxn,
  type ZabView,
} from "./zab-view.ts";

export interface ZabInvariant {
  readonly id: string;
  readonly name: string;
  readonly sentence: string;
  holds(view: ZabView): boolean;
}

/** A change of a server that no step may cause. */
export interface ZabStepInvariant {
  readonly id: string;
  readonly name: string;
  readonly sentence: string;
  /** `ghost`: the state before the step. */
  happens(before: ServerView, after: ServerView, ghost: GhostView): boolean;
}

const NOTHING: History = [];

const serves = ({ phase }: ServerView): boolean => phase === "broadcast";
const leads = ({ role, phase }: ServerView): boolean =>
  role === "leading" && (phase === "synchronization" || phase === "broadcast");

/** The txns that each serving server has delivered. */
function deliveries({ servers }: ZabView): History[] {
  const delivered: History[] = [];
  for (const server of servers) if (serves(server)) delivered.push(server.tree ?? NOTHING);
  return delivered;
}

function everyPair<T>(items: readonly T[], agree: (a: T, b: T) => boolean): boolean {
  for (let i = 0; i < items.length; i++) {
    for (let j = i + 1; j < items.length; j++) {
      if (!agree(items[i] as T, items[j] as T)) return false;
    }
  }
  return true;
}

const noAlarm = ({ ghost }: ZabView, id: string): boolean =>
  !ghost.alarms.some((alarm) => alarm.startsWith(`${id}:`));

const newestEstablished = ({ ghost }: ZabView): number => Math.max(0, ...ghost.established);

const isAbout = (history: History, other: History): boolean =>
  history.every((txn) => holds(other, txn));

const indexIn = (history: History, wanted: History[number]): number =>
  history.findIndex((txn) => sameTxn(txn, wanted));

/** Whether every history with b has a before it. */
const precedes = (history: History, a: History[number], b: History[number]): boolean => {
  const at = indexIn(history, b);
  if (at === -1) return true;
  const before = indexIn(history, a);
  return before !== -1 && before < at;
};

export const ZAB_INVARIANTS: readonly ZabInvariant[] = [
  {
    id: "Z1",
    name: "Integrity",
    sentence: "A server delivers only txns that a primary has broadcast.",
    holds: (view) =>
      deliveries(view).every((delivered) => isAbout(delivered, view.ghost.broadcast)),
  },
  {
    id: "Z2",
    name: "Agreement",
    sentence: "If one server delivers a and another b, one of them delivers both.",
    holds: (view) => everyPair(deliveries(view), (a, b) => isAbout(a, b) || isAbout(b, a)),
  },
  {
    id: "Z3",
    name: "TotalOrder",
    sentence: "If a server delivers a before b, each server that delivers b delivers a before it.",
    holds: (view) =>
      everyPair(
        deliveries(view),
        (one, other) =>
          one.every((b, i) => one.slice(0, i).every((a) => precedes(other, a, b))) &&
          other.every((b, i) => other.slice(0, i).every((a) => precedes(one, a, b))),
      ),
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
          broadcast.every(
            (a) => a[0] >= b[0] || epochOf(a[0]) !== epochOf(b[0]) || precedes(delivered, a, b),
          ),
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
          (txn, i) => i === 0 || epochOf(txn[0]) >= epochOf((delivered[i - 1] as typeof txn)[0]),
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
        const earlier = (history: History) =>
          history.filter(([zxid]) => epochOf(zxid) < primary.epoch);
        const mayKnow = newestEstablished(view) <= primary.epoch ? view.ghost.committed : NOTHING;
        const delivered = primary.tree ?? NOTHING;
        const followers = view.servers.filter((s) => serves(s) && s.epoch === primary.epoch);
        return [mayKnow, ...followers.map((s) => s.tree ?? NOTHING)].every((h) =>
          isAbout(earlier(h), delivered),
        );
      }),
  },
  {
    id: "Z7",
    name: "PrefixConsistency",
    sentence: "Of two servers' delivered histories one is a prefix of the other.",
    holds: (view) => everyPair(deliveries(view), comparable),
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
    sentence: "No server receives a packet, an answer or a commit that its state does not allow.",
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
        const leader = servers.find(({ self }) => self === follower.leader);
        const initial = (logged ?? NOTHING).filter(([zxid]) => epochOf(zxid) < epoch);
        if (tree !== null && !isPrefix(initial, tree)) return false;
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
          (leader.logged !== null && isAbout(view.ghost.committed, leader.logged)),
      ),
  },
  {
    id: "I4",
    name: "CommittedLogDurability",
    sentence: "Committed txns are durable on a quorum, also after TRUNC, SNAP and restarts.",
    holds: (view) =>
      view.ghost.committed.every((txn) =>
        view.isQuorum(({ durable }) => durable !== null && holds(durable, txn)),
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
      servers.every(
        ({ reported, durable, currentEpoch }) =>
          reported === null ||
          (durable !== null &&
            (currentEpoch === NO_EPOCH ? NO_ZXID : lastZxid(durable)) === reported.zxid &&
            currentEpoch === reported.epoch),
      ),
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
        ({ durable, logged, tree, window }) =>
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
        (a, b) => lastZxid(a) !== lastZxid(b) || (isPrefix(a, b) && isPrefix(b, a)),
      ),
  },
];

export const ZAB_STEP_INVARIANTS: readonly ZabStepInvariant[] = [
  {
    id: "I4",
    name: "CommittedStaysLogged",
    sentence: "A committed txn disappears from a server's disk without a TRUNC.",
    happens: ({ durable, bringing }, after, { committed }) => {
      // A leader may decide to truncate a txn that it commits a moment later. It then sends the txn
      // again and relies on no earlier ack.
      if (durable === null || bringing === "truncation") return false;
      const now = after.durable ?? NOTHING;
      return committed.some((txn) => holds(durable, txn) && !holds(now, txn));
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
 * With damaged disks, these two replace I4 and EpochsNeverDecrease: the damage itself removes txns,
 * and a server without a history has NO_EPOCH.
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
            currentEpoch !== NO_EPOCH && !holds(durable ?? NOTHING, txn),
        ),
    ),
};

export const REPAIR_STEP_INVARIANT: ZabStepInvariant = {
  id: "D2",
  name: "PromisesOutliveDamage",
  sentence: "acceptedEpoch decreases, or currentEpoch does so without the loss of the vote.",
  happens: (before, after) =>
    after.acceptedEpoch < before.acceptedEpoch ||
    (after.currentEpoch < before.currentEpoch && after.currentEpoch !== NO_EPOCH),
};

export const REPAIR_GOAL: ZabInvariant = {
  id: "D3",
  name: "a server without a vote has the committed txns again",
  sentence: "A damaged server has received a leader's tree.",
  holds: ({ servers, ghost }) =>
    ghost.committed.length > 0 &&
    servers.some(
      ({ currentEpoch, tree }) =>
        currentEpoch === NO_EPOCH && isAbout(ghost.committed, tree ?? NOTHING),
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
        (a, b) => isPrefix(a, b) && isPrefix(b, a),
      ),
  },
];

/** States that a search must reach; otherwise its bounds are too small to prove anything. */
export const ZAB_GOALS: readonly ZabInvariant[] = [
  {
    id: "G1",
    name: "a txn commits",
    sentence: "A leader commits a write.",
    holds: ({ ghost }) => ghost.broadcast.some((txn) => holds(ghost.committed, txn)),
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
    holds: ({ servers }) => servers.some(({ bringing }) => bringing === "truncation"),
  },
  {
    id: "G5",
    name: "a server is synchronized with a snapshot",
    sentence: "A server stores a tree that it has received.",
    holds: ({ servers }) => servers.some(({ bringing }) => bringing === "snapshot"),
  },
  {
    id: "G6",
    name: "a server is synchronized with committed txns",
    sentence: "A follower logs a part of its leader's history.",
    holds: ({ servers }) =>
      servers.some(
        ({ bringing, logged, durable }) =>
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
