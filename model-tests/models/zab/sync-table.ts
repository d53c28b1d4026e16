/**
 * Searches the leader's choice between DIFF, TRUNC and SNAP. It runs production's HistorySender for
 * every leader and learner with histories of up to three epochs, for all possible contents of the
 * leader's memory and log, and while the leader commits more txns. Afterwards the learner must have
 * the leader's history.
 *
 * The model is a table of cases: three steps choose the leader's history, the learner's history,
 * and what the leader still has of its own; the fourth synchronizes.
 *
 * If an epoch has txns, a quorum had adopted its initial history, so every later leader has exactly
 * that history of earlier epochs.
 */

import {
  counterOf,
  type Epoch,
  epochOf,
  follows,
  makeZxid,
  ZERO_ZXID,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { PacketType } from "../../../src/common/protocol/quorum/quorum-packet.ts";
import {
  type HistoryLink,
  HistorySender,
  type HistorySenderOptions,
  type LogStretch,
} from "../../../src/server/replication/leader/history-sender.ts";
import { CommittedLog } from "../../../src/server/replication/replica/committed-log.ts";
import { always, type Model, sometimes } from "../../model-checker/model.ts";
import { type PlainStep, plainModel } from "../../model-checker/plain-model.ts";
import { type DiskState, EMPTY_DISK, ModelDisk, type RecoveryChart } from "./server/model-disk.ts";

export interface TableBounds {
  readonly epochs: number;
  readonly txnsPerEpoch: number;
  /** Number of txns that the leader commits while it reads its log. */
  readonly commits: number;
}

export const TABLE_BOUNDS: TableBounds = { epochs: 3, txnsPerEpoch: 2, commits: 2 };

type Zxids = readonly Zxid[];

/** The parts of its history that the leader still has; all numbers count txns. */
interface Kept {
  /** Number of txns in memory, at the end of the history. */
  readonly window: number;

  /** Number of txns removed from the start of the log … */
  readonly purged: number;

  /**
   * … and the range from `hole[0]` to before `hole[1]` that is missing in the log, because a
   * snapshot from an older leader replaced it.
   */
  readonly hole: readonly [number, number] | null;

  /** A txn before the gap that only an older leader had logged and that was never committed. */
  readonly tail: Zxid | null;
}

interface Outcome {
  /** "DIFF", "TRUNC" or "SNAP", after "log, " if the leader has read its log. */
  readonly plan: string;
  readonly leader: Zxids;
  readonly learner: Zxids;
  /** False if the transfer was interrupted. */

  readonly ended: boolean;
  /**
   * Txns sent as committed that the leader does not have. A broken connection does not undo this.
   */
  readonly uncommitted: Zxids;
  /** Why the learner could not accept what it was sent; null if it could. */
  readonly wrong: string | null;
}

export interface TableState {
  readonly leader: Zxids | null;
  readonly learner: Zxids | null;
  /** The last zxid that the learner reports. */
  readonly reported: Zxid;
  readonly kept: Kept | null;
  readonly outcome: Outcome | null;
}

export const tableBoundsText = ({ epochs, txnsPerEpoch, commits }: TableBounds): string =>
  `${epochs} epochs, ${txnsPerEpoch} txns in each, every window, log, hole and tail before it, ` +
  `${commits} commits meanwhile`;

export function syncTable(bounds: TableBounds = TABLE_BOUNDS): Model<TableState> {
  const planned = (name: string, plan: string) =>
    sometimes<TableState>(name, ({ outcome }) => outcome?.plan === plan && outcome.ended);

  return plainModel<TableState>({
    name: "sync table",
    initial: [{ leader: null, learner: null, reported: ZERO_ZXID, kept: null, outcome: null }],
    actions: ["Leader has", "Learner has", "Leader keeps", "Synchronize"],
    steps: (state) => stepsOf(bounds, state),
    properties: {
      always: [
        always("I1 ProcessConsistency", ({ outcome }) => {
          if (outcome === null || outcome.wrong !== null) return true;
          return (
            outcome.uncommitted.length === 0 &&
            (!outcome.ended || isEqual(outcome.leader, outcome.learner))
          );
        }),
        always(
          "Z10 NoUnexpectedMessage",
          ({ outcome }) => outcome === null || outcome.wrong === null,
        ),
        always("a synchronization ends", ({ outcome }) => outcome === null || outcome.ended),
      ],
      sometimes: [
        planned("the window is enough", "DIFF"),
        planned("too much is cut off", "TRUNC"),
        planned("the whole tree is sent", "SNAP"),
        planned("the log is enough", "log, DIFF"),
        planned("the log has nothing of use", "log, SNAP"),
        sometimes("the log has a hole, so the whole tree is sent", ({ kept, outcome }) => {
          return (
            kept !== null &&
            kept.hole !== null &&
            kept.tail === null &&
            outcome?.plan === "log, SNAP"
          );
        }),
        sometimes("before the hole there is what was never committed", ({ kept, outcome }) => {
          return kept !== null && kept.tail !== null && outcome?.plan === "log, SNAP";
        }),
      ],
    },
    lanes: ["leader", "learner"],
  });
}

/** Each step fills in the first field of the state that is still null, in every possible way. */
function* stepsOf(bounds: TableBounds, state: TableState): Generator<PlainStep<TableState>> {
  const { leader, learner, reported, kept, outcome } = state;
  const all = historiesOf(bounds);

  if (leader === null) {
    for (const history of all) {
      yield {
        action: "Leader has",
        detail: text(history),
        lane: 0,
        next: { ...state, leader: history },
      };
    }
  } else if (learner === null) {
    for (const history of all) {
      if (!agree(leader, history)) continue;
      for (const zxid of reports(leader, history, bounds)) {
        const detail = `${text(history)} and says ${text([zxid])}`;
        yield {
          action: "Learner has",
          detail,
          lane: 1,
          next: { ...state, learner: history, reported: zxid },
        };
      }
    }
  } else if (kept === null) {
    for (const keep of keeps(leader, bounds)) {
      yield {
        action: "Leader keeps",
        detail: JSON.stringify(keep),
        lane: 0,
        next: { ...state, kept: keep },
      };
    }
  } else if (outcome === null) {
    for (const commits of new Set([0, bounds.commits])) {
      const next = {
        ...state,
        outcome: synchronized(leader, learner, reported, kept, commits, bounds),
      };
      yield { action: "Synchronize", detail: `with ${commits} commits meanwhile`, lane: 0, next };
    }
  }
}

// --- the cases

function historiesOf({ epochs, txnsPerEpoch }: TableBounds): Zxids[] {
  let all: Zxids[] = [[]];
  for (let epoch = 1; epoch <= epochs; epoch++) {
    all = all.flatMap((history) =>
      Array.from({ length: txnsPerEpoch + 1 }, (_, count) => [...history, ...txnsIn(epoch, count)]),
    );
  }
  return all;
}

const txnsIn = (epoch: number, count: number): Zxids =>
  Array.from({ length: count }, (_, i) => makeZxid(epoch as Epoch, i + 1));

const epochsOf = (history: Zxids): Set<Epoch> => new Set(history.map(epochOf));

const before = (history: Zxids, epoch: Epoch): Zxids =>
  history.filter((zxid) => epochOf(zxid) < epoch);

/** Whether the learner's history can have arisen before this leader's epoch. */
const agree = (leader: Zxids, learner: Zxids): boolean =>
  [...epochsOf(learner)].every((epoch) => isEqual(before(leader, epoch), before(learner, epoch)));

/**
 * A learner of another implementation that led an epoch without logging a txn reports the start of
 * that epoch.
 */
function reports(leader: Zxids, learner: Zxids, { epochs }: TableBounds): Zxid[] {
  const found = [learner[learner.length - 1] ?? ZERO_ZXID];
  for (let epoch = 1 as Epoch; epoch <= epochs; epoch++) {
    const newer = learner.every((zxid) => epochOf(zxid) < epoch);
    if (newer && isEqual(before(leader, epoch), learner)) found.push(makeZxid(epoch, 0));
  }
  return found;
}

/** Every way in which the leader's history can be spread over its memory and its log. */
function* keeps(leader: Zxids, bounds: TableBounds): Generator<Kept> {
  const { length } = leader;

  // The start of the log may have been purged.
  for (let purged = 0; purged <= length; purged++) {
    for (let window = 0; window <= length - purged; window++) {
      yield { window, purged, hole: null, tail: null };
    }
  }

  // The log may have a hole where the leader, as a learner, once received a snapshot.
  for (let from = 0; from < length; from++) {
    for (let to = from + 1; to <= length; to++) {
      for (let window = 0; window <= length - to; window++) {
        for (const tail of [null, ...tails(leader, from, bounds)]) {
          yield { window, purged: 0, hole: [from, to], tail };
        }
      }
    }
  }
}

/**
 * Txns that the leader may have logged alone after the first `length` txns, if the next txn came
 * from a later leader.
 */
function* tails(leader: Zxids, length: number, { epochs }: TableBounds): Generator<Zxid> {
  const last = leader[length - 1] ?? ZERO_ZXID;
  for (let epoch = Math.max(epochOf(last), 1); epoch <= epochs; epoch++) {
    const tail = makeZxid(epoch as Epoch, epoch === epochOf(last) ? counterOf(last) + 1 : 1);
    if (epoch < epochOf(leader[length] as Zxid)) yield tail;
  }
}

// --- a synchronization

function synchronized(
  leader: Zxids,
  learner: Zxids,
  reported: Zxid,
  kept: Kept,
  commits: number,
  { epochs }: TableBounds,
): Outcome {
  const side = new LeaderSide(leader, kept, txnsIn(epochs + 1, commits));
  const { packets, ended } = side.send(reported);
  const { plan, history } = side;

  const uncommitted = packets.flatMap((packet) =>
    packet.type === PacketType.COMMIT && !history.includes(packet.zxid) ? [packet.zxid] : [],
  );

  const result = received(learner, packets);
  const wrong = typeof result === "string" ? result : null;
  const now = typeof result === "string" ? learner : result;
  return { plan, leader: history, learner: now, ended, uncommitted, wrong };
}

/** Simulates LeaderRole (src/server/replication/leader/leader-role.ts) around HistorySender. */
class LeaderSide {
  history: Zxids;
  plan = "";
  readonly #committedLog: CommittedLog;
  #disk: ModelDisk;
  #toCommit: Zxids;

  constructor(history: Zxids, { window, purged, hole, tail }: Kept, toCommit: Zxids) {
    this.history = history;
    this.#toCommit = toCommit;

    this.#committedLog = new CommittedLog(Math.max(window, 1));
    for (const zxid of history.slice(history.length - window)) this.#committedLog.add(zxid, ENTRY);

    const inLog = history.filter(
      (_, i) => i >= purged && (hole === null || i < hole[0] || i >= hole[1]),
    );
    const received = hole === null ? [] : [history.slice(0, hole[1])];
    const snapshots = received.map((tree) => tree.map((zxid) => [zxid, 0] as const));
    if (hole !== null && tail !== null) inLog.splice(hole[0], 0, tail);
    const log = inLog.map((zxid) => [zxid, 0] as const);
    this.#disk = this.#diskWith({ ...EMPTY_DISK, snapshots, log });
  }

  /** Recovery is not needed here. */
  #diskWith(state: DiskState): ModelDisk {
    return new ModelDisk(state, null as unknown as RecoveryChart);
  }

  /** Synchronizes a learner that reports this zxid. `ended`: whether the whole history was sent. */
  send(reported: Zxid): { readonly packets: readonly Sent[]; readonly ended: boolean } {
    const packets: Sent[] = [];
    const pending: Reading[] = [];

    // The link is congested after the first txn from the log, and more txns are committed in the
    // meantime.
    const link = {
      congested: this.#toCommit.length > 0,
      hold: () => {},
      sendBulk: (type: number, zxid: number) => void packets.push({ type, zxid: zxid as Zxid }),
      sendRaw: () => {},
    } satisfies HistoryLink;

    let ended = false;
    this.plan = "";
    const sender = new HistorySender(link, {
      committedLog: this.#committedLog,
      lastProcessed: () => lastOf(this.history),
      readLog: (from, to, visitor) => this.#readLog(from, to, visitor, pending),
      mayKeepHistory: () => true,
      senderData: () => null,
      openSnapshot: () => {
        packets.push({ type: "tree", tree: this.history });
        return { next: () => null, close: () => {} };
      },
      forward: () => {},
      sent: () => {
        ended = true;
      },
      broken: () => {},
      scheduleMore: () => {},
      planChosen: (kind) => {
        this.plan += kind;
      },
    });

    sender.start(reported);
    for (let reading = pending.shift(); reading !== undefined; reading = pending.shift()) {
      reading.resume();
      while (reading.paused) {
        this.#commitMore();
        link.congested = false;
        sender.sendMore();
      }
    }

    if (!ended) return { packets, ended };

    // Txns that were not committed during the transfer follow as live traffic.
    for (const zxid of this.#commitMore()) {
      packets.push({ type: PacketType.PROPOSAL, zxid }, { type: PacketType.COMMIT, zxid });
    }
    return { packets, ended };
  }

  #readLog(from: Zxid, to: Zxid, visitor: Visitor, pending: Reading[]): LogStretch {
    if (!this.plan.startsWith("log, ")) this.plan = `log, ${this.plan}`;
    const { txns, complete } = this.#disk.stretch(from, to);
    const zxids = txns.map(([zxid]) => zxid);
    const reading = new Reading(zxids, {
      entry: (zxid, entry) => visitor.entry(zxid, entry),
      end: () => visitor.end(complete),
    });
    pending.push(reading);
    return reading;
  }

  #commitMore(): Zxids {
    const committed = this.#toCommit;
    for (const zxid of committed) this.#committedLog.add(zxid, ENTRY);
    const { log, ...rest } = this.#disk.state;
    this.#disk = this.#diskWith({
      ...rest,
      log: [...log, ...committed.map((zxid) => [zxid, 0] as const)],
    });
    this.history = [...this.history, ...committed];
    this.#toCommit = [];
    return committed;
  }
}

type Visitor = Parameters<HistorySenderOptions["readLog"]>[2];

/** A packet on the link; `tree` is the stream that follows SNAP. */
type Sent =
  { readonly type: number; readonly zxid: Zxid } | { readonly type: "tree"; readonly tree: Zxids };

/** A range of the log, which is returned in a later turn than the request. */
class Reading implements LogStretch {
  paused = false;
  #at = 0;
  #over = false;
  readonly #zxids: Zxids;
  readonly #visitor: Visitor;

  constructor(zxids: Zxids, visitor: Visitor) {
    this.#zxids = zxids;
    this.#visitor = visitor;
  }

  resume(): void {
    this.paused = false;
    while (!this.#over && !this.paused && this.#at < this.#zxids.length) {
      const zxid = this.#zxids[this.#at] as Zxid;
      this.#at++;
      const wantsMore = this.#visitor.entry(zxid, ENTRY);
      this.paused = !wantsMore && !this.#over;
    }

    if (this.#over || this.paused) return;
    this.#over = true;
    this.#visitor.end(true);
  }

  cancel(): void {
    this.#over = true;
    this.paused = false;
  }
}

/** Plays the learner. Returns its history at the end, or what is wrong with the packets. */
function received(learner: Zxids, packets: readonly Sent[]): Zxids | string {
  let history = learner;
  const proposed: Zxid[] = [];

  for (const packet of packets) {
    if (packet.type === "tree") {
      history = packet.tree;
      continue;
    }

    const { type, zxid } = packet;
    if (type === PacketType.TRUNC) {
      if (zxid !== ZERO_ZXID && !history.includes(zxid)) {
        return `it cannot cut its log at ${text([zxid])}`;
      }
      history = history.filter((own) => own <= zxid);
    } else if (type === PacketType.PROPOSAL) {
      if (!follows(proposed[proposed.length - 1] ?? lastOf(history), zxid)) {
        return `${text([zxid])} follows nothing`;
      }
      proposed.push(zxid);
    } else if (type === PacketType.COMMIT) {
      if (proposed.shift() !== zxid) return `${text([zxid])} was not proposed`;
      history = [...history, zxid];
    }
  }

  return history;
}

// --- helper functions

const ENTRY = Buffer.alloc(1);

const lastOf = (history: Zxids): Zxid => history[history.length - 1] ?? ZERO_ZXID;

const isEqual = (a: Zxids, b: Zxids): boolean =>
  a.length === b.length && a.every((zxid, i) => zxid === b[i]);

const text = (history: Zxids): string =>
  `[${history.map((zxid) => `${epochOf(zxid)}.${counterOf(zxid)}`).join(" ")}]`;
