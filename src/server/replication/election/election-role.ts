/**
 * This server's part in fast leader election (FastLeaderElection.java): runs the election chart
 * (spec/election), which counts the votes, and sends the chart's notifications. It exists from the
 * start to the end of the process, because a server that has a leader still answers servers that
 * are looking for one. Production and the model checker use this same class.
 */
import { showsWitnesses } from "../../../../spec/election/counting.ts";
import {
  type ElectionEffect,
  electionMachine,
} from "../../../../spec/election/election.machine.ts";
import type { Standing } from "../../../../spec/ensemble/standing.ts";
import { isVoter, type QuorumConfig, votersOf } from "../../../../spec/quorum.ts";
import type { Epoch, PeerState, ServerId, Vote, Zxid } from "../../../../spec/vocabulary.ts";
import { unreachable } from "../../../common/assert.ts";
import type { RunningChart } from "../../../common/charts/chart-runners.ts";
import type { ElectionServices, RoleElection } from "../services/role-services.ts";

export class ElectionRole implements RoleElection {
  readonly chart: RunningChart<typeof electionMachine>;
  readonly #services: ElectionServices;

  constructor(services: ElectionServices) {
    this.#services = services;
    this.chart = services.charts.run<typeof electionMachine, ElectionEffect, object>(
      electionMachine,
      {
        name: "election",
        input: () => ({ self: services.self, quorum: services.quorum }),
        perform: (effect) => this.#perform(effect),
        handlers: () => ({}),
      },
    );
  }

  /** Begins an election, with a vote for this server and its history. */
  look(zxid: Zxid, currentEpoch: Epoch): void {
    this.chart.send({ type: "LOOK", zxid, currentEpoch });
  }

  /**
   * This server serves in this epoch. Its answers must name the epoch from now on, so that a server
   * that joins later finds a quorum of equal votes.
   */
  established(epoch: Epoch): void {
    this.chart.send({ type: "EPOCH_ESTABLISHED", epoch });
  }

  /**
   * The first notification on a new channel while the leader is established; otherwise null. The
   * channel would else repeat this server's last LOOKING vote, and a newcomer would elect that
   * leader on the word of one peer.
   */
  get greeting(): { readonly state: PeerState; readonly vote: Vote } | null {
    if (!this.chart.matches("settled.established")) return null;

    const vote = this.chart.context.proposal;
    return { state: this.#settledState(vote), vote };
  }

  showsWitnesses(own: Standing): boolean {
    return showsWitnesses(this.chart.context, own);
  }

  /**
   * Counts the vote of another server.
   * @param quorum the quorum rule of the sender's configuration; null if it is the same as ours
   */
  receiveVote(from: ServerId, vote: Vote, state: PeerState, quorum: QuorumConfig | null): void {
    this.chart.send({
      type: "NOTIFICATION",
      from,
      vote,
      state,
      ...(quorum === null ? {} : { quorum }),
    });
  }

  /** Tells the chart whether a peer can be reached, so that it need not wait for a dead one. */
  reachabilityChanged(peer: ServerId, { isReachable }: { readonly isReachable: boolean }): void {
    this.chart.send({ type: isReachable ? "CHANNEL_UP" : "CHANNEL_DOWN", peer });
  }

  /** The quorum rule has changed, by which votes are counted. */
  changeQuorum(quorum: QuorumConfig): void {
    this.chart.send({ type: "MEMBERSHIP_CHANGED", quorum });
  }

  #perform(effect: ElectionEffect): void {
    const { self, quorum, notifications, elected, outvoted } = this.#services;

    switch (effect.type) {
      case "channels.connect":
        for (const id of votersOf(quorum)) notifications.connect(id);
        return;

      case "notification.broadcast":
        for (const id of effect.to ?? votersOf(quorum)) {
          if (id !== self) notifications.send(id, "LOOKING", effect.vote);
        }
        return;

      case "notification.answer": {
        const { to, vote, settled, observes } = effect;
        const state = settled ? this.#settledState(vote) : "LOOKING";
        notifications.send(to, observes ? "OBSERVING" : state, vote);
        return;
      }

      case "election.decided":
        elected(effect.vote.leader);
        return;

      case "election.outvoted":
        outvoted();
        return;

      default:
        unreachable(effect, "Every effect of the statechart has a handler.");
    }
  }

  /** The state that this server names in its answers once it has decided for this vote. */
  #settledState(vote: Vote): PeerState {
    const { self, quorum } = this.#services;

    // A leader that has stepped down votes again only when its disk is idle. If it went on saying
    // LEADING, others would try to join it again and again, for as long as that disk hangs.
    if (vote.leader === self && !this.#services.isBetweenRoles?.()) return "LEADING";
    return isVoter(quorum, self) ? "FOLLOWING" : "OBSERVING";
  }
}
