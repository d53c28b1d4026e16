/**
 * The next-state relation of the Zab model: for a given state, it emits every step that is enabled.
 * A step is an election's result, a disk operation that completes, a packet that arrives, a
 * timeout, a client's write or a fault. Writes and faults are limited by the state's budget.
 *
 * A state is an array of integers, its "words" (see layout.ts). Servers are counted from 0.
 */

import type { ServerId } from "../../../spec/vocabulary.ts";
import type { EmitSuccessor, Words } from "../../model-checker/model.ts";
import type { ElectionSteps, Elections } from "./elections.ts";
import {
  A_BREAK,
  A_CRASH,
  A_WIPE,
  A_WRITE,
  type ActionKind,
  actionOf,
  breaksIn,
  crashesIn,
  DESPITE_QUORUM,
  requestsOf,
  wipesIn,
  writesIn,
  type ZabBounds,
  ZabLayout,
} from "./layout.ts";
import type { LearnerEvents, ServerInfo, ZabMachines } from "./machines.ts";
import type { PartialOrderReduction } from "./partial-order-reduction.ts";
import { SLOTS, type Slot } from "./server/outputs.ts";

export class ZabActions implements ElectionSteps {
  readonly #machines: ZabMachines;
  readonly #bounds: ZabBounds;
  readonly #at: ZabLayout;
  readonly #quiet: PartialOrderReduction | null;
  readonly #elections: Elections;

  /** The successor that is being built. The explorer copies it, so one array suffices. */
  readonly #next: Words;

  // Ids of events without data from the state, created once.
  readonly #events: Readonly<
    Record<
      | "sync"
      | "wipe"
      | "epoch"
      | "truncate"
      | "snapshot"
      | "quorum"
      | "limit"
      | "reconfig"
      | "connected"
      | "failed"
      | "gone"
      | "outvoted",
      number
    >
  >;

  /** By the leader that is elected. */
  readonly #elected: readonly number[];
  /** By the number of unsynced txns that survive the crash. */
  readonly #crash: number[] = [];
  /** By the number of earlier writes. */
  readonly #propose: number[] = [];

  // The arguments of the running call of `successors`.
  #words: Words;
  #emit: EmitSuccessor = () => {};

  /** `quiet`: packets that learners receive at once; null: every delivery is a separate step. */
  constructor(
    machines: ZabMachines,
    bounds: ZabBounds,
    quiet: PartialOrderReduction | null,
    elections: Elections,
  ) {
    this.#quiet = quiet;
    this.#elections = elections;
    this.#machines = machines;
    this.#bounds = bounds;
    this.#at = new ZabLayout(bounds.servers);
    this.#next = new Int32Array(machines.width);
    this.#words = this.#next;

    this.#events = {
      sync: machines.serverEvent({ type: "LOG_SYNCED" }),
      wipe: machines.serverEvent({ type: bounds.repairs ? "DAMAGE" : "WIPE" }),
      epoch: machines.serverEvent({ type: "EPOCH_WRITTEN" }),
      truncate: machines.serverEvent({ type: "TRUNCATED" }),
      snapshot: machines.serverEvent({ type: "SNAPSHOT_STEP" }),
      quorum: machines.serverEvent({ type: "QUORUM_CHECK" }),
      limit: machines.serverEvent({ type: "INIT_LIMIT" }),
      reconfig: machines.serverEvent({ type: "RECONFIG_TIMER" }),
      connected: machines.serverEvent({ type: "CONNECTED" }),
      failed: machines.serverEvent({ type: "CONNECT_FAILED" }),
      gone: machines.serverEvent({ type: "LEADER_GONE" }),
      outvoted: machines.serverEvent({ type: "OUTVOTED" }),
    };

    this.#elected = Array.from({ length: bounds.servers }, (_, i) =>
      machines.serverEvent({ type: "ELECTED", leader: (i + 1) as ServerId }),
    );

    // A server without a history also receives the txns that exist at the start.
    const maxKept = bounds.txns + bounds.history + (bounds.membership === undefined ? 0 : 2);
    for (let kept = 0; kept <= maxKept; kept++) {
      this.#crash.push(machines.serverEvent({ type: "CRASH", kept }));
    }

    for (const value of requestsOf(bounds)) {
      this.#propose.push(machines.serverEvent({ type: "PROPOSE", value }));
    }
  }

  successors(words: Words, emit: EmitSuccessor): void {
    this.#words = words;
    this.#emit = emit;
    const { servers } = this.#at;

    this.#elections.successors(words, this);
    for (let server = 0; server < servers; server++) this.#ofServer(server, this.#info(server));
    for (let learner = 0; learner < servers; learner++) {
      for (let leader = 0; leader < servers; leader++) {
        if (learner !== leader) this.#ofLinks(learner, leader);
      }
    }
  }

  /** Brings a successor into its normal form, so that equivalent states are equal, and emits it. */
  #emitState(next: Words, action: number): void {
    if (this.#quiet !== null) this.#machines.takeQuietly(next, this.#quiet);
    this.#machines.renumber(next);
    this.#elections.tidy(next, this);

    if (this.#elections.isWithin(next)) this.#emit(next, action);
  }

  #info(server: number): ServerInfo {
    return this.#machines.serverInfo(this.#words[server] as number);
  }

  /** A copy of the state, to be changed and emitted. */
  #fresh(): Words {
    this.#next.set(this.#words);
    return this.#next;
  }

  /** Emits a step in which one server handles an event, at no cost to the budget. */
  #alone(kind: ActionKind, server: number, event: number, parameter = 0): void {
    const next = this.#fresh();
    this.#run(next, server, event);
    this.#emitState(next, actionOf(kind, server, 0, parameter));
  }

  /**
   * Executes one server's step. If it requests a connection and the leader is already listening,
   * the connection is opened at once.
   */
  #run(next: Words, server: number, event: number): void {
    const wanted = this.#machines.step(next, server, event);
    if (wanted !== -1 && this.#mayConnect(next, server, wanted)) {
      this.#connect(next, server, wanted);
    }
  }

  #mayConnect(words: Words, learner: number, leader: number): boolean {
    const { listening } = this.#machines.serverInfo(words[leader] as number);
    return (
      listening &&
      this.#machines.linkInfo(words[this.#at.pair(learner, leader)] as number).freeSlot !== -1
    );
  }

  #connect(next: Words, learner: number, leader: number): void {
    const pair = this.#at.pair(learner, leader);
    const slot = this.#machines.linkInfo(next[pair] as number).freeSlot as Slot;

    this.#machines.stepLink(next, pair, this.#machines.linkEvents.open[slot]);
    this.#machines.step(next, leader, this.#ofLearner(learner).accept[slot]);
    this.#machines.step(next, learner, this.#events.connected);
  }

  // --- steps of the election

  info(server: number): ServerInfo {
    return this.#info(server);
  }

  fresh(): Words {
    return this.#fresh();
  }

  elected(next: Words, server: number, leader: number): void {
    this.#run(next, server, this.#elected[leader] as number);
  }

  outvoted(next: Words, server: number): void {
    this.#run(next, server, this.#events.outvoted);
  }

  emit(next: Words, action: number): void {
    this.#emitState(next, action);
  }

  mayConnect(server: number, leader: number): boolean {
    return this.#mayConnect(this.#words, server, leader);
  }

  // --- one server

  #ofServer(server: number, info: ServerInfo): void {
    const budget = this.#words[this.#at.budget] as number;

    // Each disk operation completes in a step of its own, so a crash can come before any of them.
    if (info.logSyncs) this.#alone("log synced", server, this.#events.sync);
    if (info.epochWrites) this.#alone("epoch written", server, this.#events.epoch);
    if (info.truncates) this.#alone("log truncated", server, this.#events.truncate);
    if (info.snapshots) this.#alone("snapshot step", server, this.#events.snapshot);

    if (info.lacksQuorum) this.#alone("quorum lost", server, this.#events.quorum);
    if (info.hasReconfigTimer) this.#alone("reconfig timer", server, this.#events.reconfig);
    if (info.mayPropose && writesIn(budget) < this.#bounds.txns) this.#ask(server, budget);
    if (info.hasLeaderTimer) this.#leaderTimesOut(server, info, budget);
    if (info.connectingTo !== -1) this.#connecting(server, info.connectingTo);

    if (wipesIn(budget) > 0) this.#paid("wipe", server, this.#events.wipe, A_WIPE);

    // A crash keeps any prefix of the txns that were written but not synced.
    if (crashesIn(budget) > 0) {
      for (let kept = 0; kept <= info.unsynced; kept++) {
        this.#paid("crash", server, this.#crash[kept] as number, A_CRASH, kept);
      }
    }
  }

  /** A client's next request. One that is refused may be repeated, and changes nothing. */
  #ask(server: number, budget: number): void {
    const { machine } = this.#machines.servers;
    const event = this.#propose[writesIn(budget)] as number;
    const local = this.#words[server] as number;

    if (machine.next(machine.step(local, event)) !== local) {
      this.#paid("propose", server, event, -A_WRITE);
    }
  }

  /** Emits a step in which one server handles an event, and subtracts `price` from the budget. */
  #paid(kind: ActionKind, server: number, event: number, price: number, parameter = 0): void {
    const next = this.#fresh();
    next[this.#at.budget] = (next[this.#at.budget] as number) - price;
    this.#run(next, server, event);
    this.#emitState(next, actionOf(kind, server, 0, parameter));
  }

  /**
   * The end of a leader's initLimit. If it has no quorum of connections, this is the normal course
   * and does not count as a fault.
   */
  #leaderTimesOut(server: number, { quorumRule }: ServerInfo, budget: number): void {
    let connected = 1 << server;
    for (let other = 0; other < this.#at.servers; other++) {
      if (other === server) continue;
      const { open } = this.#machines.linkInfo(this.#words[this.#at.pair(other, server)] as number);
      if (open[0] || open[1]) connected |= 1 << other;
    }

    if (quorumRule.quorums[connected] !== true) {
      if (this.#elections.isQuiet(this.#words)) {
        this.#alone("leader times out", server, this.#events.limit);
      }
    } else if (breaksIn(budget) > 0) {
      this.#paid("leader times out", server, this.#events.limit, A_BREAK, DESPITE_QUORUM);
    }
  }

  #connecting(server: number, leader: number): void {
    if (this.#mayConnect(this.#words, server, leader)) {
      const next = this.#fresh();
      this.#connect(next, server, leader);
      this.#emitState(next, actionOf("connect", server, leader));
    }

    if (!this.#info(leader).listening && this.#elections.isQuiet(this.#words)) {
      this.#alone("give up connecting", server, this.#events.failed);
    }
  }

  // --- one pair of servers

  #ofLearner(learner: number): LearnerEvents {
    return this.#machines.learnerEvents[learner] as LearnerEvents;
  }

  #ofLinks(learner: number, leader: number): void {
    const pair = this.#at.pair(learner, leader);
    const info = this.#machines.linkInfo(this.#words[pair] as number);

    if (info.toLearner !== -1) {
      const next = this.#fresh();
      this.#machines.stepLink(next, pair, this.#machines.linkEvents.takenDown);
      this.#run(next, learner, info.toLearner);
      this.#emitState(next, actionOf("learner takes", learner, leader, info.toLearner));
    }

    // A learner may notice the end of its connection before it has read everything in transit.
    if (info.learnerNotices) {
      const next = this.#fresh();
      this.#run(next, learner, this.#events.gone);
      this.#emitState(next, actionOf("learner notices", learner, leader));
    }

    for (const slot of SLOTS) {
      if (info.toLeader[slot] !== -1) this.#leaderTakes(learner, leader, slot, info.toLeader[slot]);
      if (info.leaderNotices[slot]) this.#leaderNotices(learner, leader, slot);
      if (info.open[slot] && breaksIn(this.#words[this.#at.budget] as number) > 0) {
        this.#cut(learner, leader, slot);
      }
    }
  }

  #leaderTakes(learner: number, leader: number, slot: Slot, packet: number): void {
    const event = this.#machines.upEvent(learner, slot, packet);
    const next = this.#fresh();
    const pair = this.#at.pair(learner, leader);
    this.#machines.stepLink(next, pair, this.#machines.linkEvents.takenUp[slot]);
    this.#run(next, leader, event);
    this.#emitState(next, actionOf("leader takes", leader, learner, event));
  }

  #leaderNotices(learner: number, leader: number, slot: Slot): void {
    const next = this.#fresh();
    this.#run(next, leader, this.#ofLearner(learner).gone[slot]);
    this.#emitState(next, actionOf("leader notices", leader, learner, slot));
  }

  #cut(learner: number, leader: number, slot: Slot): void {
    const next = this.#fresh();
    next[this.#at.budget] = (next[this.#at.budget] as number) - A_BREAK;
    this.#machines.stepLink(
      next,
      this.#at.pair(learner, leader),
      this.#machines.linkEvents.cut[slot],
    );
    this.#emitState(next, actionOf("cut", learner, leader, slot));
  }
}
