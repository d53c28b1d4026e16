/**
 * Passes the leadership to a chosen follower, on an operator's order or before a leader is stopped
 * (docs/design/failover.md).
 *
 * The leader lets new requests wait until everything is committed. It then sends one more txn,
 * which changes nothing, to the successor alone, and steps down. The successor has the longest
 * history, and wins the election by the ordinary rules.
 *
 * The chart in spec/ensemble/leadership-transfer.machine.ts has these phases, and those of the
 * shutdown. This class performs its effects. At the end of each turn of the event loop, it also
 * checks whether something that the chart waits for has happened (a "fact").
 */
import {
  leadershipTransferMachine,
  type TransferEffect,
  type TransferEvent,
} from "../../spec/ensemble/leadership-transfer.machine.ts";
import { canLead, isQuorum, isVoter } from "../../spec/quorum.ts";
import type { ServerId } from "../../spec/vocabulary.ts";
import { required, unreachable } from "../common/assert.ts";
import type { Charts, RunningChart } from "../common/charts/chart-runners.ts";
import type { Environment, Logger } from "../common/io/environment.ts";
import type { Effects } from "../common/io/inputs-and-effects.ts";
import { PacketType } from "../common/protocol/quorum/quorum-packet.ts";
import { patienceMsOf, type ServerConfig } from "./config/config.ts";
import type { DeliverVote } from "./replication/election/election-port.ts";
import type { EnsembleMember } from "./replication/ensemble-member.ts";
import type { LeaderBroadcast, Proposal } from "./replication/leader/leader-broadcast.ts";
import type { LeaderRole } from "./replication/leader/leader-role.ts";
import type { SyncedLearnerView } from "./replication/leader/leader-view.ts";
import type { LearnerHandler } from "./replication/leader/learner-handler.ts";
import type { ClientService } from "./requests/client-service.ts";

export interface LeadershipTransferOptions {
  readonly config: ServerConfig;
  readonly member: Pick<
    EnsembleMember,
    "peer" | "quorum" | "leaderRole" | "ports" | "reaches" | "forgetAnswerTo"
  >;
  readonly service: ClientService;
  readonly charts: Charts;
  readonly environment: Environment;
  readonly logger: Logger;

  /** The list of effects of the input that is being processed. */
  effects(): Effects;

  /** Ends the process. */
  stop(): void;
}

/**
 * A check for each event of the chart. It returns false if the event has not happened. Otherwise it
 * returns the event's data, or true if the event has none.
 */
type Facts = {
  readonly [Event in TransferEvent as Event["type"]]?: () => keyof Event extends "type"
    ? boolean
    : Omit<Event, "type"> | false;
};

/** A transfer while this server still leads, and its requests wait. */
interface Pause {
  readonly leader: LeaderRole;

  /** The successor's connection to the leader. */
  readonly follower: LearnerHandler;

  /** The txn that only the successor has, once it is sent. */
  last?: Proposal;
}

export class LeadershipTransfer {
  readonly chart: RunningChart<typeof leadershipTransferMachine>;
  readonly #options: LeadershipTransferOptions;
  #paused: Pause | null = null;

  /** Passes the successor's vote, which is being held back, to the election. */
  #deliverVote: DeliverVote | null = null;

  constructor(options: LeadershipTransferOptions) {
    const { charts, config } = options;
    this.#options = options;
    this.chart = charts.run<typeof leadershipTransferMachine, TransferEffect, object>(
      leadershipTransferMachine,
      {
        name: "transfer",
        input: () => ({
          self: config.serverId,
          answerLimitMs: config.tickTimeMs / 4,
          patienceMs: patienceMsOf(config),
          syncLimitMs: config.syncLimitTicks * config.tickTimeMs,
        }),
        perform: (effect) => this.#perform(effect),
        handlers: () => ({}),
      },
    );
  }

  get isUnderWay(): boolean {
    return this.chart.hasTag("underWay");
  }

  get isStopping(): boolean {
    return this.chart.hasTag("stopping");
  }

  /** Begins a transfer to this server, unless there is an objection. */
  order(successor: ServerId): void {
    if (this.chart.done) return;
    this.chart.send({ type: "TRANSFER_ORDERED", successor, objection: this.#objection(successor) });
  }

  /**
   * Stops the server. A leader first lets a follower take over, if one is fit for that, and any
   * server first sends its clients away.
   */
  stop(): void {
    if (this.chart.done) return;

    const successor = this.#bestSuccessor();
    if (successor !== null) this.order(successor);
    this.chart.send({ type: "STOP", hasSessions: this.#options.service.hasSessions });
  }

  /**
   * A LOOKING server has sent its vote. The successor's vote is held back until this server is
   * LOOKING too. It would otherwise be answered with "this server leads", and the successor would
   * follow it again.
   */
  voted(from: ServerId, deliver: DeliverVote): void {
    const { chart } = this;
    const isAwaited = chart.accepts("SUCCESSOR_VOTED") && this.#paused?.leader.primary != null;
    const isHeldBack = from === chart.context.successor && (isAwaited || chart.hasTag("keepsVote"));
    if (!isHeldBack) {
      deliver({ inAnyRound: false });
      return;
    }

    this.#deliverVote = deliver;
    if (isAwaited) chart.send({ type: "SUCCESSOR_VOTED" });
  }

  /** Called at the end of each turn: tells the chart what has happened, one fact after another. */
  progress(): void {
    for (let fact = this.#fact(); fact !== null; fact = this.#fact()) this.chart.send(fact);
  }

  /** The first event that the chart is waiting for and that has happened, or null. */
  #fact(): TransferEvent | null {
    const { chart } = this;
    if (!chart.hasTag("underWay") && !chart.hasTag("stopping")) return null;

    for (const type of Object.keys(this.#facts) as TransferEvent["type"][]) {
      if (!chart.accepts(type)) continue;

      const data = this.#facts[type]?.();
      if (data === true) return { type } as TransferEvent;
      if (data) return { type, ...data } as TransferEvent;
    }
    return null;
  }

  /**
   * The checks run in this order, each only while the chart accepts its event. The failures come
   * first, because the later checks rely on a leader that still serves.
   */
  readonly #facts: Facts = {
    LEADERSHIP_LOST: () => this.#pause.leader.broadcast === null,

    SUCCESSOR_UNREACHABLE: () => !this.#options.member.reaches(this.#pause.follower.sid),

    // A successor that has connected again is lost too: it may lack the last txn.
    SUCCESSOR_LOST: () => {
      const { leader, follower } = this.#pause;
      return leader.follower(follower.sid) !== follower;
    },

    COUNTER_EXHAUSTED: () => this.#isAllCommitted && this.#broadcast.exhausted,

    ALL_COMMITTED: () => this.#isAllCommitted,

    SUCCESSOR_ACKED: () => {
      const { member } = this.#options;
      const { leader, follower, last } = this.#pause;
      const { zxid } = required(
        last,
        "During a leadership transfer, the last transaction has been sent to the successor.",
      );
      if (follower.highestAck < zxid) return false;

      return {
        dispensable: leader.isFollowedBy(member.quorum, follower.sid),
        connected: member.reaches(follower.sid),
      };
    },

    // After stepping down, this server waits for its disk, and may back off, before it votes.
    ELECTION_BEGUN: () => {
      const { peer } = this.#options.member;
      return !peer.matches("settling") && !peer.matches("backingOff");
    },

    // While the requests are paused, the established leader is still this server.
    LEADER_FOUND: () => {
      const { member, config } = this.#options;
      const { peer } = member;
      if (peer.matches("standalone")) return { leader: config.serverId };

      const { leader } = peer.context;
      if (this.#paused !== null || leader === null || !peer.hasTag("established")) return false;
      return { leader };
    },

    QUORUM_UNREACHABLE: () => {
      const { member, config } = this.#options;

      // A leader can commit without election connections. An observer often has none to the
      // voters that have restarted since its last election.
      if (this.#paused !== null || member.peer.hasTag("established")) return false;
      return !isQuorum(member.quorum, (id) => id === config.serverId || member.reaches(id));
    },

    // This check also does the work: it disconnects each client for which the time has come.
    CLIENTS_DISCONNECTED: () => {
      const { service, effects } = this.#options;
      if (this.chart.hasTag("awaitsPauses")) {
        service.disconnectPaused(effects());
      } else {
        service.disconnectAnswered(effects());
      }
      if (service.connectionCount === 0) return true;

      // The connections that have just been ended are closed in this turn.
      service.flush(effects());
      return false;
    },
  };

  get #pause(): Pause {
    return required(
      this.#paused,
      "Requests are paused during this phase of a leadership transfer.",
    );
  }

  get #broadcast(): LeaderBroadcast {
    return this.#pause.leader.serving.broadcast;
  }

  get #isAllCommitted(): boolean {
    return this.#broadcast.outstandingCount === 0;
  }

  #perform(effect: TransferEffect): void {
    const successor = this.chart.context.successor as ServerId;

    switch (effect.type) {
      case "requests.pause":
        return this.#pauseRequests(successor);
      case "lastTxn.send":
        return this.#sendLastTxn();
      case "successor.disconnect":
        return this.#disconnectSuccessor(successor);
      case "leader.stepDown":
        return this.#stepDown(successor);
      case "vote.deliver":
        return this.#releaseVote();
      case "requests.resume":
        return this.#resumeRequests();
      case "refusal.report":
        return this.#logRefusal(successor);
      case "clientPorts.close":
        return this.#closeClientPorts();
      case "server.stop":
        return this.#options.stop();
      default:
        unreachable(effect, "Every effect of the statechart has a handler.");
    }
  }

  /** While new txns are proposed, the successor could not get ahead of the other followers. */
  #pauseRequests(successor: ServerId): void {
    const leader = required(
      this.#options.member.leaderRole,
      "Only a leader begins a leadership transfer.",
    );
    const follower = required(
      leader.follower(successor),
      "The successor in a leadership transfer is a follower of this leader.",
    );
    this.#paused = { leader, follower };
    leader.serving.pause();
  }

  /** Gives the successor the longest history. Not even the leader logs this txn. */
  #sendLastTxn(): void {
    const pause = this.#pause;
    const last = pause.leader.serving.emptyProposal();
    pause.last = last;
    pause.follower.send(PacketType.PROPOSAL, last.zxid, last.entry);
  }

  /**
   * Makes the successor begin the election before the others do, because they wait only 200 ms for
   * a better vote.
   */
  #disconnectSuccessor(successor: ServerId): void {
    // If the successor got an old answer that this server leads, it would try to follow it again.
    this.#options.member.forgetAnswerTo(successor);
    this.#pause.follower.closed("it is disconnected so that it can be elected as the next leader");
  }

  #stepDown(successor: ServerId): void {
    const { member, logger } = this.#options;
    this.#paused = null;
    logger({ level: "info", message: "transferring the leadership", data: { to: successor } });
    member.peer.send({ type: "LEADERSHIP_TRANSFERRED", successor });
  }

  #releaseVote(): void {
    // After a reconfig, an Apache server counts its rounds from the start, so its vote would be
    // ignored as an old one.
    this.#deliverVote?.({ inAnyRound: true });
    this.#deliverVote = null;
  }

  /** The transfer has failed, and the epoch continues. */
  #resumeRequests(): void {
    const { leader, follower, last } = this.#pause;
    this.#paused = null;

    // The transfer may have failed because the role has ended.
    if (leader.primary === null) return;

    // The successor may have logged the last txn, so its zxid must not be used for another one.
    if (last !== undefined) leader.primary.broadcast.propose(last, follower);
    leader.primary.resume();
  }

  #logRefusal(successor: ServerId): void {
    // This is no warning: all servers may be stopping, and an operator who has ordered the transfer
    // gets the reason as the answer.
    this.#options.logger({
      level: "info",
      message: "the leadership was not transferred",
      data: { to: successor, reason: this.chart.context.refusal },
    });
  }

  /** A client that is disconnected must not come back to this server, which is about to end. */
  #closeClientPorts(): void {
    const { ports } = this.#options.member;
    ports.close("client");
    ports.close("secureClient");
  }

  /** Why the leadership cannot be transferred to this server, as a clause; null if it can. */
  #objection(successor: ServerId): string | null {
    const { member, config } = this.#options;
    const { leaderRole: leader, quorum } = member;

    if (leader?.primary == null) return "this server is not the leader";
    if (!leader.primary.mayPropose) {
      return "a reconfig is removing this server from the voters, so it will step down anyway";
    }

    if (successor === config.serverId) return `server ${successor} already leads`;
    if (!isVoter(quorum, successor)) {
      return `server ${successor} is not a voting member of this ensemble`;
    }
    if (!canLead(quorum, successor)) {
      return `server ${successor} cannot be elected: its weight is 0`;
    }

    if (leader.follower(successor) !== undefined) return null;
    return member.reaches(successor)
      ? `server ${successor} is not caught up: it has not received the leader's history yet`
      : `server ${successor} is unreachable`;
  }

  /**
   * The follower that should lead after this server has stopped. Null if this server does not lead,
   * if no follower is caught up, or if the others are no quorum without this server.
   *
   * Of several, it is the one that connected last: if all servers are restarted in turn, that one
   * has probably had its turn.
   */
  #bestSuccessor(): ServerId | null {
    const { member, environment } = this.#options;
    const { leaderRole: leader, quorum } = member;
    const nowMs = environment.monotonicMs();

    const voters = (leader?.view()?.synced ?? []).filter(
      ({ id, kind }) => kind === "participant" && isVoter(quorum, id),
    );
    if (!isQuorum(quorum, (id) => voters.some((voter) => voter.id === id))) return null;

    // A follower that is slow with its acks would not acknowledge the last txn in time either.
    const oldestUnackedMs = nowMs - this.chart.context.answerLimitMs;
    let successor: SyncedLearnerView | null = null;
    for (const voter of voters) {
      const isBehind = voter.unackedSinceMs !== null && voter.unackedSinceMs < oldestUnackedMs;
      if (!canLead(quorum, voter.id) || isBehind) continue;
      if (successor === null || voter.connectedAtMs > successor.connectedAtMs) successor = voter;
    }
    return successor?.id ?? null;
  }
}
