/**
 * The initial states and the steps of the election model: servers that only elect
 * (election-net.ts). The rest of Zab is reduced to two facts: an ensemble gets a new epoch, and a
 * server starts a new election when its leader is lost.
 *
 * A state is an array of integers, its `words`. `i` and `j` are servers, counted from 0.
 */

import type { ElectionServer } from "../../../spec/invariants/election.invariants.ts";
import { isQuorum, type QuorumConfig } from "../../../spec/quorum.ts";
import type { Epoch, ServerId, Zxid } from "../../../spec/vocabulary.ts";
import type { EmitSuccessor, Words } from "../../model-checker/model.ts";
import { ElectionNet } from "./election-net.ts";
import type { Voters } from "./voter.ts";

/** The limits of a search, which keep its states finite. */
export interface ElectionBounds {
  readonly voters: number;
  readonly observers: number;

  /**
   * For each server, the possible contents of its disk at the start, as [currentEpoch, lastZxid];
   * all combinations are tried.
   */
  readonly histories: readonly (readonly (readonly [number, number])[])[];

  /** Number of voters that never start; these are the last ones. */
  readonly asleep: number;

  /**
   * Whether all servers start at once with open channels, or one by one with channels that open in
   * any order.
   */
  readonly start: "together" | "apart";

  readonly crashes: number;

  /** Total number of channels that break. */
  readonly breaks: number;

  /** Total number of epochs that leaders establish. */
  readonly epochs: number;

  /** A server starts a new election only if that does not lead to a later round than this one. */
  readonly rounds: number;

  /** AllServersDecide is only required from states in which this many rounds are left. */
  readonly spareRounds: number;

  /**
   * Whether timers are slower than messages: a timer fires only if no message to its server is in
   * transit.
   */
  readonly timersOutlastMessages: boolean;
}

export const ACTIONS = [
  "Start",
  "Crash",
  "Connect",
  "Break",
  "NoticeDown",
  "Deliver",
  "Repeat",
  "EndWait",
  "LookAnew",
  "Establish",
] as const;
export type ActionKind = (typeof ACTIONS)[number];
const kinds = Object.fromEntries(ACTIONS.map((name, kind) => [name, kind])) as Record<
  ActionKind,
  number
>;

/** All servers must be able to decide without further servers, so a start counts as a fault. */
export const FAULTS: readonly ActionKind[] = ["Start", "Crash", "Break"];

export interface Action {
  readonly kind: ActionKind;
  readonly server: number;
  /** The sender, or the other end of the channel. */
  readonly other: number;
  readonly decision: number;
}

/** Encoded as 4 bits for the kind, 3 for each server, and the rest for the decision. */
export function actionOf(action: number): Action {
  return {
    kind: ACTIONS[action & 15] as ActionKind,
    server: (action >> 4) & 7,
    other: (action >> 7) & 7,
    decision: action >> 10,
  };
}

// The crashes, breaks and epochs so far share one word, with 4 bits each.
const A_CRASH = 1;
const A_BREAK = 1 << 4;
const AN_EPOCH = 1 << 8;
const crashesIn = (spent: number): number => spent & 15;
const breaksIn = (spent: number): number => (spent >> 4) & 15;
const epochsIn = (spent: number): number => (spent >> 8) & 15;

/** What a server's disk holds, as one word. The order of the words is that of votes. */
function historyWord(epoch: number, zxid: number): number {
  return epoch * 64 + zxid;
}
export const epochOfWord = (word: number): Epoch => (word >> 6) as Epoch;
export const zxidOfWord = (word: number): Zxid => (word & 63) as Zxid;

export class ElectionSystem {
  readonly bounds: ElectionBounds;
  readonly quorum: QuorumConfig;
  readonly net: ElectionNet;
  readonly voters: Voters;
  /** Servers, voters first. */
  readonly size: number;
  readonly width: number;

  // Indexes of the words after those of `net`.
  /** One word for each server: see `historyWord`. */
  readonly #disks: number;
  /** The numbers of crashes, breaks and epochs so far. */
  readonly #spent: number;
  /** One bit for each server that has completed discovery and synchronization. */
  readonly #established: number;

  readonly #scratch: Int32Array;

  constructor(bounds: ElectionBounds) {
    this.bounds = bounds;
    this.size = bounds.voters + bounds.observers;
    const { size } = this;
    this.quorum = { voters: Array.from({ length: bounds.voters }, (_, i) => (i + 1) as ServerId) };
    this.net = new ElectionNet({ quorum: this.quorum, size, at: 0 });
    this.voters = this.net.voters;

    this.#disks = this.net.width;
    this.#spent = this.#disks + size;
    this.#established = this.#spent + 1;
    this.width = this.#established + 1;
    this.#scratch = new Int32Array(this.width);
  }

  server(words: Words, i: number): ElectionServer {
    return this.net.server(words, i);
  }

  history(words: Words, i: number): number {
    return words[this.#disks + i] as number;
  }

  initial(emit: (words: Words) => void): void {
    const { net } = this;
    const words = this.#scratch;
    const seen = new Set<string>();

    for (const histories of combinations(this.bounds.histories)) {
      // Histories in the same order behave alike, unless new epochs change them.
      const order = orderOf(histories);
      if (this.bounds.epochs === 0 && seen.has(order)) continue;
      seen.add(order);

      words.fill(0);
      this.net.clear(words);
      histories.forEach(([epoch, zxid], i) => {
        words[this.#disks + i] = historyWord(epoch, zxid);
      });

      if (this.bounds.start === "together") {
        const awake = Array.from({ length: this.size }, (_, i) => i).filter(
          (i) => !this.#isAsleep(i),
        );
        for (const i of awake) this.#look(words, i);
        for (const i of awake) {
          for (const j of awake) {
            if (i === j) continue;
            net.raise(words, i, j);
            net.resend(words, i, j);
          }
        }
      }

      emit(words);
    }
  }

  successors(before: Words, emit: EmitSuccessor): void {
    const { size, bounds, net } = this;
    const spent = before[this.#spent] as number;

    for (let i = 0; i < size; i++) {
      const view = this.server(before, i);
      if (view.phase === "idle") {
        if (!this.#isAsleep(i)) this.#emit(before, emit, "Start", i, 0, this.#start);
        continue;
      }

      let hasUnreadMessage = false;
      for (let j = 0; j < size; j++) {
        if (j === i) continue;
        if (net.underWay(before, j, i) !== 0) {
          hasUnreadMessage = true;
          this.#emit(before, emit, "Deliver", i, j, this.#deliver);
        }

        const up = net.isUp(before, i, j);
        const otherRuns = net.isRunning(before, j);
        if (up ? !otherRuns : net.mayNotice(before, i, j)) {
          this.#emit(before, emit, "NoticeDown", i, j, this.#notice);
        }
        if (i < j && otherRuns && !up) this.#emit(before, emit, "Connect", i, j, this.#connect);
        if (i < j && otherRuns && up && breaksIn(spent) < bounds.breaks) {
          this.#emit(before, emit, "Break", i, j, this.#break);
        }
      }

      if (!hasUnreadMessage || !bounds.timersOutlastMessages) {
        for (const { id, event } of this.voters.timers(net.state(before, i))) {
          const kind = id.includes("finalizeWait") ? "EndWait" : "Repeat";
          this.#emit(before, emit, kind, i, 0, (words) => net.step(words, i, event));
        }
      }

      // What the rest of Zab would do after an election: give up, or establish an epoch.
      if (view.phase === "settled") {
        if (view.round < bounds.rounds && !this.#hasEnsemble(before, i)) {
          this.#emit(before, emit, "LookAnew", i, 0, this.#look);
        }
        if (this.#mayEstablish(before, i)) {
          this.#emit(before, emit, "Establish", i, 0, this.#establish);
        }
      }

      if (crashesIn(spent) < bounds.crashes) this.#emit(before, emit, "Crash", i, 0, this.#crash);
    }
  }

  /** Applies `change` to a copy of the state, and emits the result. */
  #emit(
    before: Words,
    emit: EmitSuccessor,
    kind: ActionKind,
    i: number,
    j: number,
    change: (words: Words, i: number, j: number) => void,
  ): void {
    const words = this.#scratch;
    words.set(before);
    this.net.decision = 0;
    this.net.outvoted = -1;
    change(words, i, j);

    // A server that learns that its leader will not be established starts a new election at once.
    if (this.net.outvoted !== -1 && this.server(words, i).round < this.bounds.rounds) {
      this.#look(words, i);
    }

    this.#forget(words);
    emit(words, kinds[kind] | (i << 4) | (j << 7) | (this.net.decision << 10));
  }

  // ---- steps

  readonly #look = (words: Words, i: number): void => {
    this.#leave(words, i);
    const word = this.history(words, i);
    this.net.look(words, i, zxidOfWord(word), epochOfWord(word));
  };

  #leave(words: Words, i: number): void {
    words[this.#established] = (words[this.#established] as number) & ~(1 << i);
  }

  readonly #start = (words: Words, i: number): void => {
    this.net.disconnect(words, i);
    this.#look(words, i);
  };

  readonly #crash = (words: Words, i: number): void => {
    this.#leave(words, i);
    words[this.#spent] = (words[this.#spent] as number) + A_CRASH;
    this.net.crash(words, i);
  };

  readonly #connect = (words: Words, i: number, j: number): void => this.net.connect(words, i, j);

  readonly #break = (words: Words, i: number, j: number): void => {
    this.net.hangUp(words, i, j);
    words[this.#spent] = (words[this.#spent] as number) + A_BREAK;
  };

  readonly #notice = (words: Words, i: number, j: number): void => this.net.notice(words, i, j);

  readonly #deliver = (words: Words, i: number, j: number): void => this.net.deliver(words, i, j);

  /**
   * Discovery and synchronization, as far as votes depend on them: a new epoch, and the leader's
   * history.
   */
  readonly #establish = (words: Words, i: number): void => {
    const leader = this.server(words, i).vote.leader - 1;
    let word = this.history(words, leader);

    // A leader starts the epoch after the newest one among its followers.
    if (leader === i) {
      let epoch = 0;
      for (let j = 0; j < this.size; j++) {
        if (this.#follows(words, j, i)) {
          epoch = Math.max(epoch, epochOfWord(this.history(words, j)));
        }
      }
      word = historyWord(epoch + 1, zxidOfWord(word));
      words[this.#spent] = (words[this.#spent] as number) + AN_EPOCH;
    }

    words[this.#disks + i] = word;
    words[this.#established] = (words[this.#established] as number) | (1 << i);
    this.net.established(words, i, epochOfWord(word));
  };

  // ---- what may happen

  #isAsleep(i: number): boolean {
    const { voters, asleep } = this.bounds;
    return i < voters && i >= voters - asleep;
  }

  #follows(words: Words, i: number, leader: number): boolean {
    const { phase, vote } = this.server(words, i);
    return phase === "settled" && vote.leader === leader + 1;
  }

  /**
   * Whether the server can continue: otherwise it is a leader without a quorum, or a follower of a
   * server that does not lead, and gives up.
   */
  #hasEnsemble(words: Words, i: number): boolean {
    const leader = this.server(words, i).vote.leader - 1;
    if (leader !== i) return this.#follows(words, leader, leader);
    return isQuorum(this.quorum, (id) => this.#follows(words, id - 1, i));
  }

  #mayEstablish(words: Words, i: number): boolean {
    if (this.#isEstablished(words, i)) return false;
    const leader = this.server(words, i).vote.leader - 1;

    // A follower adopts its leader's state once that is established.
    if (leader !== i) {
      return this.#follows(words, leader, leader) && this.#isEstablished(words, leader);
    }

    const hasEpochsLeft = epochsIn(words[this.#spent] as number) < this.bounds.epochs;
    return hasEpochsLeft && isQuorum(this.quorum, (id) => this.#follows(words, id - 1, i));
  }

  #isEstablished(words: Words, i: number): boolean {
    return (((words[this.#established] as number) >> i) & 1) === 1;
  }

  /** Once no fault is left, no open channel is replaced, so delivered messages can be forgotten. */
  #forget(words: Words): void {
    const spent = words[this.#spent] as number;
    const { crashes, breaks } = this.bounds;
    if (crashesIn(spent) >= crashes && breaksIn(spent) >= breaks) this.net.forget(words);
  }
}

/**
 * The order of the servers' histories, with ties decided by server id. As long as there is no new
 * epoch, the other fields of a vote follow from the server it names, so histories in the same order
 * give the same graph (tested in election-model.test.ts).
 */
export function orderOf(histories: readonly (readonly [number, number])[]): string {
  const words = histories.map(([epoch, zxid]) => historyWord(epoch, zxid));
  return [...words.keys()]
    .sort((a, b) => (words[a] as number) - (words[b] as number) || a - b)
    .join();
}

/** Every way to take one item from each of the lists. */
function* combinations<T>(choices: readonly (readonly T[])[]): Generator<T[]> {
  const [first, ...rest] = choices;
  if (first === undefined) {
    yield [];
    return;
  }
  for (const choice of first) for (const others of combinations(rest)) yield [choice, ...others];
}
