/**
 * This server's part in elections: runs the election chart and sends its messages. It exists from
 * the start to the end of the process, because a server that has a leader still answers servers
 * that are looking for one. Production and the model checker use this same class.
 */
import {
  type ElectionEffect,
  electionMachine,
} from "../../../../spec/election/election.machine.ts";
import { isVoter, type QuorumConfig, votersOf } from "../../../../spec/quorum.ts";
import type { Epoch, PeerState, ServerId, Vote, Zxid } from "../../../../spec/vocabulary.ts";
import type { RunningChart } from "../../../common/charts/chart-runners.ts";
import type { ElectionServices, RoleElection } from "../role-services.ts";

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

  look(zxid: Zxid, currentEpoch: Epoch): void {
    this.chart.send({ type: "LOOK", zxid, currentEpoch });
  }

  /** Later votes must contain the newly established epoch. */
  established(epoch: Epoch): void {
    this.chart.send({ type: "EPOCH_ESTABLISHED", epoch });
  }

  /**
   * What a new channel begins with once the leader is established. With this server's last vote, a
   * newcomer would elect that leader on one peer's word.
   */
  get greeting(): { readonly state: PeerState; readonly vote: Vote } | null {
    if (!this.chart.matches("settled.established")) return null;
    const vote = this.chart.context.proposal;
    return { state: this.#settledState(vote), vote };
  }

  /** `quorum`: the quorum rule of the sender's configuration; null if it is the same as ours. */
  heard(from: ServerId, vote: Vote, state: PeerState, quorum: QuorumConfig | null): void {
    this.chart.send({
      type: "NOTIFICATION",
      from,
      vote,
      state,
      ...(quorum === null ? {} : { quorum }),
    });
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
      case "notification.answer":
        return notifications.send(
          effect.to,
          effect.settled ? this.#settledState(effect.vote) : "LOOKING",
          effect.vote,
        );
      case "election.decided":
        return elected(effect.vote.leader);
      case "election.outvoted":
        return outvoted();
      default:
        effect satisfies never;
    }
  }

  #settledState(vote: Vote): PeerState {
    const { self, quorum } = this.#services;
    // Others would join a leader that has stepped down again and again, for as long as its disk
    // hangs.
    if (vote.leader === self && !this.#services.isBetweenRoles?.()) return "LEADING";
    return isVoter(quorum, self) ? "FOLLOWING" : "OBSERVING";
  }
}
