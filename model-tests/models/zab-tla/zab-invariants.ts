/**
 * The ten invariants of ZooKeeper's Zab.tla with their original names, and goals that show that the
 * search reached relevant states. Histories are compared by (zxid, value). A committed index beyond
 * the end of a history is an error. To "deliver" a txn is to commit it, and a "primary" is a
 * leader.
 *
 * LocalPrimaryOrder is stricter than in the specification: that one requires only that *some* two
 * txns of a primary are ordered, which is always true for two equal txns; this one requires it for
 * all.
 */

import { always, type StateProperty, sometimes } from "../../checker/model.ts";
import {
  BROADCAST,
  epochLeaderShift,
  FOLLOWING,
  LEADING,
  SYNCHRONIZATION,
  type ZabState,
} from "./zab-layout.ts";
import { epochOfZxid, type History } from "./zab-values.ts";

interface Delivered {
  readonly zxid: number;
  readonly value: number;
}

/**
 * "Should not be triggered": no action reached a condition that the specification declares
 * impossible.
 */
const shouldNotBeTriggered = always<ZabState>(
  "ShouldNotBeTriggered",
  (view) => view.violated === 0,
);

/** At most one established leader per epoch at any time. */
const leadership1 = always<ZabState>("Leadership1", (view) => {
  for (let i = 0; i < view.servers; i++) {
    for (let j = i + 1; j < view.servers; j++) {
      if (
        isEstablished(view, i) &&
        isEstablished(view, j) &&
        view.currentEpoch[i] === view.currentEpoch[j]
      ) {
        return false;
      }
    }
  }
  return true;
});

/** At most one established leader per epoch in the whole run. */
const leadership2 = always<ZabState>("Leadership2", (view) => {
  const all = (1 << view.servers) - 1;
  for (let epoch = 1; epochLeaderShift(view.servers, epoch) < 31; epoch++) {
    const leaders = (view.epochLeader >> epochLeaderShift(view.servers, epoch)) & all;
    if ((leaders & (leaders - 1)) !== 0) return false;
  }
  return true;
});

/** The committed histories of two servers are equal up to the length of the shorter one. */
const prefixConsistency = always<ZabState>("PrefixConsistency", (view) => {
  for (let i = 0; i < view.servers; i++) {
    for (let j = i + 1; j < view.servers; j++) {
      const shorter = Math.min(view.committed[i] as number, view.committed[j] as number);
      for (let at = 0; at < shorter; at++)
        if (!equal(txn(view, i, at), txn(view, j, at))) return false;
    }
  }
  return true;
});

/** A follower delivers only txns that a primary has broadcast. */
const integrity = always<ZabState>("Integrity", (view) => {
  for (let i = 0; i < view.servers; i++) {
    if (view.state[i] !== FOLLOWING) continue;
    for (let at = 0; at < (view.committed[i] as number); at++) {
      const delivered = txn(view, i, at);
      if (
        !view.proposalMsgsLog.some((p) => p.zxid === delivered?.zxid && p.data === delivered.value)
      ) {
        return false;
      }
    }
  }
  return true;
});

/** If two followers deliver txns, one of them delivers all of the other's. */
const agreement = always<ZabState>("Agreement", (view) => {
  for (let i = 0; i < view.servers; i++) {
    for (let j = i + 1; j < view.servers; j++) {
      if (view.state[i] !== FOLLOWING || view.state[j] !== FOLLOWING) continue;
      const iHasForeign = someUndelivered(view, i, j);
      const jHasForeign = someUndelivered(view, j, i);
      if (iHasForeign && jHasForeign) return false;
    }
  }
  return true;
});

/** A server that delivers b has delivered everything that any server delivers before b. */
const totalOrder = always<ZabState>("TotalOrder", (view) => {
  for (let i = 0; i < view.servers; i++) {
    for (let j = 0; j < view.servers; j++) {
      if ((view.committed[i] as number) < 2 || (view.committed[j] as number) < 2) continue;
      if (!keepsOrder(view, i, j)) return false;
    }
  }
  return true;
});

/**
 * A server that delivers a txn of a primary has delivered, in order, all txns that this primary
 * broadcast before it.
 */
const localPrimaryOrder = always<ZabState>("LocalPrimaryOrder", (view) => {
  const log = view.proposalMsgsLog;
  for (const next of log) {
    if (next.epoch > (view.currentEpoch[next.source] as number)) continue;

    for (const previous of log) {
      if (
        previous.source !== next.source ||
        previous.epoch !== next.epoch ||
        previous.zxid >= next.zxid
      ) {
        continue;
      }

      for (let j = 0; j < view.servers; j++) {
        const count = view.committed[j] as number;
        if (count < 2) continue;
        const history = view.history[j] as History;
        const at = indexOf(history, count, next.zxid, next.data);
        if (at !== -1 && indexOf(history, at, previous.zxid, previous.data) === -1) return false;
      }
    }
  }
  return true;
});

/** Txns of an earlier epoch are delivered before those of a later one. */
const globalPrimaryOrder = always<ZabState>("GlobalPrimaryOrder", (view) => {
  for (let i = 0; i < view.servers; i++) {
    for (let at = 1; at < (view.committed[i] as number); at++) {
      const before = txn(view, i, at - 1);
      const after = txn(view, i, at);
      if (
        before === undefined ||
        after === undefined ||
        epochOfZxid(before.zxid) > epochOfZxid(after.zxid)
      ) {
        return false;
      }
    }
  }
  return true;
});

/**
 * A serving primary has delivered every txn of earlier epochs that its serving followers have
 * delivered.
 */
const primaryIntegrity = always<ZabState>("PrimaryIntegrity", (view) => {
  for (let i = 0; i < view.servers; i++) {
    if (view.state[i] !== LEADING || view.zabState[i] !== BROADCAST) continue;
    for (let j = 0; j < view.servers; j++) {
      if (
        view.state[j] !== FOLLOWING ||
        view.zabState[j] !== BROADCAST ||
        view.connectInfo[j] !== i + 1
      ) {
        continue;
      }
      if (((view.learners[i] as number) & (1 << j)) === 0) continue;
      for (let at = 0; at < (view.committed[j] as number); at++) {
        const delivered = txn(view, j, at);
        if (delivered === undefined) return false;
        if (epochOfZxid(delivered.zxid) >= (view.currentEpoch[i] as number)) continue;
        const history = view.history[i] as History;
        if (indexOf(history, view.committed[i] as number, delivered.zxid, delivered.value) === -1) {
          return false;
        }
      }
    }
  }
  return true;
});

export const ZAB_INVARIANTS: readonly StateProperty<ZabState>[] = [
  shouldNotBeTriggered,
  leadership1,
  leadership2,
  prefixConsistency,
  integrity,
  agreement,
  totalOrder,
  localPrimaryOrder,
  globalPrimaryOrder,
  primaryIntegrity,
];

export const ZAB_GOALS: readonly StateProperty<ZabState>[] = [
  sometimes("a leader serves", (view) => isServing(view)),
  sometimes(
    "a txn is committed by a leader and a follower",
    (view) => view.committed.filter((c) => c > 0).length >= 2,
  ),
  sometimes("the longest history is committed everywhere", (view) =>
    view.committed.every((c) => c >= 2),
  ),
  sometimes("a second epoch serves", (view) =>
    view.state.some((s, i) => s === LEADING && serves(view, i) && view.currentEpoch[i]! > 1),
  ),
  sometimes("a committed history spans two epochs", (view) =>
    view.history.some(
      (h, i) =>
        view.committed[i]! > 1 &&
        epochOfZxid(h[0]?.zxid ?? 0) < epochOfZxid(h[view.committed[i]! - 1]?.zxid ?? 0),
    ),
  ),
  sometimes("a server holds a txn that a later leader does not", (view) =>
    view.state.some(
      (s, i) =>
        s === LEADING &&
        serves(view, i) &&
        view.history.some((h) => h.length > view.history[i]!.length),
    ),
  ),
];

function isEstablished(view: ZabState, i: number): boolean {
  return (
    view.state[i] === LEADING &&
    (view.zabState[i] === SYNCHRONIZATION || view.zabState[i] === BROADCAST)
  );
}

function isServing(view: ZabState): boolean {
  return view.state.some((state, i) => state === LEADING && serves(view, i));
}

function serves(view: ZabState, i: number): boolean {
  return view.zabState[i] === BROADCAST;
}

function txn(view: ZabState, server: number, at: number): Delivered | undefined {
  return (view.history[server] as History)[at];
}

function equal(a: Delivered | undefined, b: Delivered | undefined): boolean {
  return a !== undefined && b !== undefined && a.zxid === b.zxid && a.value === b.value;
}

/** Index in the first `count` txns of a history, or -1. */
function indexOf(history: History, count: number, zxid: number, value: number): number {
  for (let at = 0; at < Math.min(count, history.length); at++) {
    const txn = history[at];
    if (txn?.zxid === zxid && txn.value === value) return at;
  }
  return -1;
}

/** Whether i delivers a txn that j does not. */
function someUndelivered(view: ZabState, i: number, j: number): boolean {
  for (let at = 0; at < (view.committed[i] as number); at++) {
    const mine = txn(view, i, at);
    if (mine === undefined) return true;
    if (
      indexOf(view.history[j] as History, view.committed[j] as number, mine.zxid, mine.value) === -1
    ) {
      return true;
    }
  }
  return false;
}

function keepsOrder(view: ZabState, i: number, j: number): boolean {
  const theirs = view.history[j] as History;
  for (let second = 1; second < (view.committed[i] as number); second++) {
    const b = txn(view, i, second);
    if (b === undefined) return false;
    const at = indexOf(theirs, view.committed[j] as number, b.zxid, b.value);
    if (at === -1) continue;
    for (let first = 0; first < second; first++) {
      const a = txn(view, i, first);
      if (a === undefined || indexOf(theirs, at, a.zxid, a.value) === -1) return false;
    }
  }
  return true;
}
