/**
 * Runs the chart of the leadership transfer and the server's shutdown: tells it what has become
 * true of the leader, the successor and the clients, and performs its effects.
 */
import {
  leadershipTransferMachine,
  type TransferEffect,
  type TransferEvent,
} from "../../spec/ensemble/leadership-transfer.machine.ts";
import { canLead, isQuorum, isVoter } from "../../spec/quorum.ts";
import type { ServerId } from "../../spec/vocabulary.ts";
import { required } from "../common/assert.ts";
import type { Charts, RunningChart } from "../common/charts/chart-runners.ts";
import type { Environment, Logger } from "../common/io/environment.ts";
import type { Effects } from "../common/io/inputs-and-effects.ts";
import { PacketType } from "../common/protocol/quorum/quorum-packet.ts";
import type { ServerConfig } from "./config/config.ts";
import type { DeliverVote } from "./replication/election/election-port.ts";
import type { EnsembleMember } from "./replication/ensemble-member.ts";
import type { Proposal } from "./replication/leader/leader-broadcast.ts";
import type { LeaderRole } from "./replication/leader/leader-role.ts";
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
  /** The effects array of the present step. */
  effects(): Effects;
  /** Ends the process. */
  stop(): void;
}

/** By event: whether it has happened, or its data if it has. */
type Facts = {
  readonly [Event in TransferEvent as Event["type"]]?: () => keyof Event extends "type"
    ? boolean
    : Omit<Event, "type"> | false;
};

export class LeadershipTransfer {
  readonly chart: RunningChart<typeof leadershipTransferMachine>;
  readonly #options: LeadershipTransferOptions;
  /**
   * The role whose requests wait, the successor's link to it, and the txn that only the successor
   * has.
   */
  #paused: {
    readonly leader: LeaderRole;
    readonly follower: LearnerHandler;
    last?: Proposal;
  } | null = null;
  /** Passes the successor's vote to the election. */
  #deliverVote: DeliverVote | null = null;

  constructor(options: LeadershipTransferOptions) {
    const { charts, config } = options;
    this.#options = options;
    this.chart = charts.run<typeof leadershipTransferMachine, TransferEffect, object>(
      leadershipTransferMachine,
      {
        name: "transfer",
        input: () => ({ self: config.serverId, answerLimitMs: config.tickTimeMs / 4 }),
        perform: (effect) => this.#perform(effect),
        handlers: () => ({}),
      },
    );
  }

  get isUnderWay(): boolean {
    return this.chart.hasTag("underWay");
  }

  order(successor: ServerId): void {
    if (!this.chart.done) {
      this.chart.send({
        type: "TRANSFER_ORDERED",
        successor,
        objection: this.#objection(successor),
      });
    }
  }

  stop(): void {
    if (this.chart.done) return;
    const successor = this.#bestSuccessor();
    if (successor !== null) this.order(successor);
    this.chart.send({ type: "STOP" });
  }

  /**
   * A LOOKING server has sent its vote. The successor must not get the answer that this server
   * leads.
   */
  voted(from: ServerId, deliver: DeliverVote): void {
    const { chart } = this;
    const isAwaited = chart.accepts("SUCCESSOR_VOTED") && this.#paused?.leader.primary != null;
    if (!(isAwaited || chart.hasTag("keepsVote")) || from !== chart.context.successor) {
      return deliver(false);
    }
    this.#deliverVote = deliver;
    if (isAwaited) chart.send({ type: "SUCCESSOR_VOTED" });
  }

  /** Called at the end of each turn. */
  progress(): void {
    for (let fact = this.#fact(); fact !== null; fact = this.#fact()) this.chart.send(fact);
  }

  /** What the chart is waiting for, if it has happened. */
  #fact(): TransferEvent | null {
    const { chart } = this;
    if (!chart.hasTag("underWay") && !chart.hasTag("stopping")) return null;
    for (const type of Object.keys(this.#facts) as TransferEvent["type"][]) {
      const data = chart.accepts(type) && this.#facts[type]?.();
      if (data) return { type, ...(data !== true && data) } as TransferEvent;
    }
    return null;
  }

  /** They are asked in this order, each only while the chart accepts its event. */
  readonly #facts: Facts = {
    LEADERSHIP_LOST: () => this.#pause.leader.broadcast === null,
    SUCCESSOR_UNREACHABLE: () => !this.#options.member.reaches(this.#pause.follower.sid),
    SUCCESSOR_LOST: () =>
      this.#pause.leader.follower(this.#pause.follower.sid) !== this.#pause.follower,
    COUNTER_EXHAUSTED: () => this.#isAllCommitted && this.#pause.leader.serving.broadcast.exhausted,
    ALL_COMMITTED: () => this.#isAllCommitted,
    SUCCESSOR_ACKED: () => {
      const { member } = this.#options;
      const { leader, follower, last } = this.#pause;
      if (follower.highestAck < required(last, "The successor has been sent the last txn.").zxid) {
        return false;
      }
      return {
        dispensable: leader.isFollowedBy(member.quorum, follower.sid),
        connected: member.reaches(follower.sid),
      };
    },
    ELECTION_BEGUN: () => !this.#options.member.peer.matches("settling"),
    LEADER_FOUND: () => {
      const { peer } = this.#options.member;
      const { leader } = peer.context;
      return this.#paused === null && leader !== null && peer.hasTag("established") && { leader };
    },
    QUORUM_UNREACHABLE: () => {
      const { member, config } = this.#options;
      return (
        this.#paused === null &&
        !isQuorum(member.quorum, (id) => id === config.serverId || member.reaches(id))
      );
    },
    CLIENTS_DISCONNECTED: () => {
      const { service, effects } = this.#options;
      if (service.disconnectAnswered(effects())) return true;
      // Closes the connections that have just been ended.
      service.flush(effects());
      return false;
    },
  };

  get #isAllCommitted(): boolean {
    return this.#pause.leader.serving.broadcast.outstandingCount === 0;
  }

  get #pause() {
    return required(this.#paused, "Requests are paused while the chart says so.");
  }

  #perform(effect: TransferEffect): void {
    const { member, logger, effects, stop } = this.#options;
    const { refusal } = this.chart.context;
    const successor = this.chart.context.successor as ServerId;
    switch (effect.type) {
      case "requests.pause": {
        const leader = required(member.leaderRole, "Only a leader begins a transfer.");
        this.#paused = {
          leader,
          follower: required(leader.follower(successor), "The successor follows."),
        };
        return leader.serving.pause();
      }
      case "lastTxn.send": {
        const last = this.#pause.leader.serving.emptyProposal();
        this.#pause.last = last;
        return this.#pause.follower.send(PacketType.PROPOSAL, last.zxid, last.entry);
      }
      case "successor.disconnect":
        // If the successor heard that this server leads, it would try to follow it again.
        member.forgetAnswerTo(successor);
        return this.#pause.follower.closed("it is to become the leader");
      case "requests.resume": {
        const { leader, follower, last } = this.#pause;
        this.#paused = null;
        // The transfer may have failed because the role has ended.
        if (leader.primary === null) return;
        if (last !== undefined) leader.primary.broadcast.propose(last, follower);
        return leader.primary.resume();
      }
      case "refusal.report":
        // Not a warning: all servers may be stopping, and an operator who ordered it gets the
        // reason as the answer.
        return logger({
          level: "info",
          message: "the leadership was not transferred",
          data: { to: successor, reason: refusal },
        });
      case "leader.stepDown":
        this.#paused = null;
        logger({ level: "info", message: "transferring the leadership", data: { to: successor } });
        return member.peer.send({ type: "LEADERSHIP_TRANSFERRED", successor });
      case "vote.deliver":
        // After a reconfig, an Apache server counts its rounds from the start.
        this.#deliverVote?.(true);
        this.#deliverVote = null;
        return;
      case "clientPorts.close":
        member.ports.close("client");
        return void effects().push({ type: "unlisten", port: "secureClient" });
      case "server.stop":
        return stop();
      default:
        effect satisfies never;
    }
  }

  #objection(successor: ServerId): string | null {
    const { member, config } = this.#options;
    const { leaderRole: leader, quorum } = member;
    if (leader?.primary == null) return "this server does not lead";
    if (!leader.primary.mayPropose) {
      return "a reconfig takes this server's vote, so it steps down by itself";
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
    const { leaderRole: leader, quorum } = this.#options.member;
    const caughtUpSinceMs =
      this.#options.environment.monotonicMs() - this.chart.context.answerLimitMs;
    const followers = (leader?.view()?.synced ?? []).filter(
      ({ id, kind }) => kind === "participant" && isVoter(quorum, id),
    );
    if (!isQuorum(quorum, (id) => followers.some((follower) => follower.id === id))) return null;
    let successor: (typeof followers)[number] | null = null;
    for (const follower of followers) {
      if (
        !canLead(quorum, follower.id) ||
        (follower.unackedSinceMs ?? caughtUpSinceMs) < caughtUpSinceMs
      ) {
        continue;
      }
      if (successor === null || follower.connectedAtMs > successor.connectedAtMs) {
        successor = follower;
      }
    }
    return successor?.id ?? null;
  }
}
