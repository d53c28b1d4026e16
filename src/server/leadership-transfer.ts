/**
 * Runs the chart of the leadership transfer and the server's shutdown: tells it what has become true of the leader, the
 * successor and the clients, and performs its effects.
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
import type { Environment, Reporter } from "../common/io/environment.ts";
import type { Effects } from "../common/io/inputs-and-effects.ts";
import { PacketType } from "../common/protocol/quorum/quorum-packet.ts";
import type { ServerConfig } from "./config/config.ts";
import type { EnsembleMember } from "./replication/ensemble-member.ts";
import type { Proposal } from "./replication/leader/leader-broadcast.ts";
import type { LeaderRole } from "./replication/leader/leader-role.ts";
import type { LearnerHandler } from "./replication/leader/learner-handler.ts";
import type { ClientService } from "./requests/client-service.ts";

export interface LeadershipTransferOptions {
  readonly config: ServerConfig;
  readonly member: Pick<EnsembleMember, "peer" | "quorum" | "leaderRole" | "ports" | "reaches" | "forgetAnswerTo">;
  readonly service: ClientService;
  readonly charts: Charts;
  readonly environment: Environment;
  readonly report: Reporter;
  /** The effects array of the present step. */
  effects(): Effects;
  /** Ends the process. */
  stop(): void;
}

const PAUSED = "running.transfer.paused";
const STEPPED_DOWN = "running.transfer.steppedDown";
const STOPPING = "running.shutdown.stopping";

export class LeadershipTransfer {
  readonly chart: RunningChart<typeof leadershipTransferMachine>;
  readonly #options: LeadershipTransferOptions;
  /** The role whose requests wait, the successor's link to it, and the txn that only the successor has. */
  #paused: { readonly leader: LeaderRole; readonly follower: LearnerHandler; last?: Proposal } | null = null;
  /** Passes the successor's vote to the election. */
  #deliverVote: (() => void) | null = null;

  constructor(options: LeadershipTransferOptions) {
    const { charts, config } = options;
    this.#options = options;
    this.chart = charts.run<typeof leadershipTransferMachine, TransferEffect, object>(leadershipTransferMachine, {
      name: "transfer",
      input: () => ({ self: config.serverId, answerLimitMs: config.tickTimeMs / 4 }),
      perform: (effect) => this.#perform(effect),
      handlers: () => ({}),
    });
  }

  get isUnderWay(): boolean {
    return this.chart.hasTag("underWay");
  }

  order(successor: ServerId): void {
    if (!this.chart.done)
      this.chart.send({ type: "TRANSFER_ORDERED", successor, objection: this.#objection(successor) });
  }

  stop(): void {
    if (this.chart.done) return;
    const successor = this.#bestSuccessor();
    if (successor !== null) this.order(successor);
    this.chart.send({ type: "STOP" });
  }

  /** A LOOKING server has sent its vote. The successor must not get the answer that this server leads. */
  voted(from: ServerId, deliver: () => void): void {
    const { chart } = this;
    const isAwaited = chart.matches(`${PAUSED}.awaitingVote`) && this.#paused?.leader.primary != null;
    if (!(isAwaited || chart.matches(`${STEPPED_DOWN}.settling`)) || from !== chart.context.successor) return deliver();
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
    if (chart.matches(PAUSED)) return this.#factWhilePaused();
    const isStopping = chart.matches(STOPPING);
    if (!isStopping && !chart.matches(STEPPED_DOWN)) return null;
    const { member, service, config, effects } = this.#options;
    const { peer, quorum } = member;
    if (chart.matches(`${STEPPED_DOWN}.settling`) && !peer.matches("settling")) return { type: "ELECTION_BEGUN" };
    if (chart.matches(`${STEPPED_DOWN}.electing`) || chart.matches(`${STOPPING}.awaitingLeader`)) {
      const { leader } = peer.context;
      if (leader !== null && peer.hasTag("established")) return { type: "LEADER_FOUND", leader };
    }
    if (!isStopping) return null;
    if (!isQuorum(quorum, (id) => id === config.serverId || member.reaches(id))) return { type: "QUORUM_UNREACHABLE" };
    if (!chart.matches(`${STOPPING}.disconnecting`)) return null;
    if (service.disconnectAnswered(effects())) return { type: "CLIENTS_DISCONNECTED" };
    // Closes the connections that have just been ended.
    service.flush(effects());
    return null;
  }

  get #pause() {
    return required(this.#paused, "Requests are paused while the chart says so.");
  }

  #factWhilePaused(): TransferEvent | null {
    const { member } = this.#options;
    const { leader, follower, last } = this.#pause;
    const { broadcast } = leader;
    if (broadcast === null) return { type: "LEADERSHIP_LOST" };
    const connected = member.reaches(follower.sid);
    if (this.chart.matches(`${PAUSED}.awaitingVote.unconnected`)) return null;
    if (this.chart.matches(`${PAUSED}.awaitingVote.connected`)) return connected ? null : { type: "SUCCESSOR_LOST" };
    if (leader.follower(follower.sid) !== follower) return { type: "SUCCESSOR_LOST" };
    if (this.chart.matches(`${PAUSED}.replicating.committing`)) {
      if (broadcast.outstandingCount > 0) return null;
      return { type: broadcast.exhausted ? "COUNTER_EXHAUSTED" : "ALL_COMMITTED" };
    }
    if (follower.highestAck < required(last, "The successor has been sent the last txn.").zxid) return null;
    return { type: "SUCCESSOR_ACKED", dispensable: leader.isFollowedBy(member.quorum, follower.sid), connected };
  }

  #perform(effect: TransferEffect): void {
    const { member, report, effects, stop } = this.#options;
    const { refusal } = this.chart.context;
    const successor = this.chart.context.successor as ServerId;
    switch (effect.type) {
      case "requests.pause": {
        const leader = required(member.leaderRole, "Only a leader begins a transfer.");
        this.#paused = { leader, follower: required(leader.follower(successor), "The successor follows.") };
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
        // Not a warning: all servers may be stopping, and an operator who ordered it gets the reason as the answer.
        return report({
          level: "info",
          message: "the leadership was not transferred",
          data: { to: successor, reason: refusal },
        });
      case "leader.stepDown":
        this.#paused = null;
        report({ level: "info", message: "transferring the leadership", data: { to: successor } });
        return member.peer.send({ type: "LEADERSHIP_TRANSFERRED", successor });
      case "vote.deliver":
        this.#deliverVote?.();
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
    if (!leader.primary.mayPropose) return "a reconfig takes this server's vote, so it steps down by itself";
    if (successor === config.serverId) return `server ${successor} already leads`;
    if (!isVoter(quorum, successor)) return `server ${successor} is not a voting member of this ensemble`;
    if (!canLead(quorum, successor)) return `server ${successor} cannot be elected: its weight is 0`;
    if (leader.follower(successor) !== undefined) return null;
    return member.reaches(successor)
      ? `server ${successor} is not caught up: it has not received the leader's history yet`
      : `server ${successor} is unreachable`;
  }

  /**
   * The follower that should lead after this server has stopped. Null if this server does not lead, if no follower is
   * caught up, or if the others are no quorum without this server.
   *
   * Of several, it is the one that connected last: if all servers are restarted in turn, that one has probably had its turn.
   */
  #bestSuccessor(): ServerId | null {
    const { leaderRole: leader, quorum } = this.#options.member;
    const caughtUpSinceMs = this.#options.environment.monotonicMs() - this.chart.context.answerLimitMs;
    const followers = (leader?.view()?.synced ?? []).filter(
      ({ id, kind }) => kind === "participant" && isVoter(quorum, id),
    );
    if (!isQuorum(quorum, (id) => followers.some((follower) => follower.id === id))) return null;
    let successor: (typeof followers)[number] | null = null;
    for (const follower of followers) {
      if (!canLead(quorum, follower.id) || (follower.unackedSinceMs ?? caughtUpSinceMs) < caughtUpSinceMs) continue;
      if (successor === null || follower.connectedAtMs > successor.connectedAtMs) successor = follower;
    }
    return successor?.id ?? null;
  }
}
