import { isVoter } from "../../../../spec/quorum.ts";
import type { LeaderFailure } from "../../../../spec/suspicion/cluster-view.ts";
import type { SuspicionEffect } from "../../../../spec/suspicion/suspicion.machine.ts";
import type { Vote } from "../../../../spec/vocabulary.ts";
import { unreachable } from "../../../common/assert.ts";
import type { Observation } from "./assessment.ts";
import type { SuspicionChart, SuspicionOptions } from "./suspicion-options.ts";

/** The reasons to suspect a leader, as they are logged. */
const FAILURE_REASONS: Readonly<Record<LeaderFailure, string>> = {
  silent: "it is silent",
  disk: "its disk hangs or is full",
  "no quorum": "it does not reach a quorum",
  rival: "another server leads",
};

/** The event with which a leader steps down for each of these reasons. */
const END_OF_LEADING = {
  silent: "QUORUM_LOST",
  disk: "DISK_UNUSABLE",
  "no quorum": "QUORUM_LOST",
  rival: "OUTVOTED",
} as const satisfies Record<LeaderFailure, string>;

/** What the effects need to know of the failure detection. */
interface DetectionState {
  chart(): SuspicionChart;
  heartbeats(): Observation["heartbeats"];
  diskWaitingMs(): number;
}

export class SuspicionEffects {
  readonly #options: SuspicionOptions;
  readonly #state: DetectionState;

  constructor(options: SuspicionOptions, state: DetectionState) {
    this.#options = options;
    this.#state = state;
  }

  perform(effect: SuspicionEffect): void {
    const { peer, counters, logger } = this.#options;

    switch (effect.type) {
      case "suspicion.report": {
        counters.leaderSuspicions++;
        const data = { leader: effect.leader, reason: FAILURE_REASONS[effect.failing] };
        logger({
          level: "warn",
          message: "the leader is suspected of having failed; it is replaced if a quorum agrees",
          data,
        });
        return;
      }

      case "holdOff.report":
        this.#reportHoldOff(effect);
        return;

      case "role.end":
        counters.leadersAbandoned++;
        this.#endRole(effect.failing);
        return;

      case "sessions.prolong":
        this.#recordPreVote();
        return;

      case "epoch.skip": {
        // That server has promised to follow no leader of an earlier epoch, and would stay out for
        // ever. So this leader steps down, and the next epoch is later than the promised one.
        const { server, epoch } = effect;
        const message =
          "another server has accepted a later epoch than this leader's and cannot join, so " +
          "this leader steps down and a new epoch begins";
        logger({ level: "warn", message, data: { server, epoch } });
        peer.send({ type: "EPOCH_OVERTAKEN", epoch });
        return;
      }

      case "foreignHistory.warn": {
        const { server, epoch } = effect;
        const message =
          `Server ${server} has the history of a later epoch, so the data files of that ` +
          "server or of this ensemble must have been replaced. It cannot join, and its " +
          "own log says what to do.";
        logger({ level: "error", message, data: { code: "OTHER_HISTORY", server, epoch } });
        return;
      }

      case "election.appoint":
        this.#appoint(effect.vote);
        return;

      case "noPossibleLeader.warn": {
        // That server's quorum may be another than ours, so its peers may simply be down.
        const message =
          `No leader can be elected: server ${effect.ahead.join(", ")} has newer transactions ` +
          "than this one, but does not reach the quorum that it needs. Its /readyz names the " +
          "servers that it is not connected to. Start them, or check the network if they run.";
        const data = { code: "HISTORY_ELSEWHERE", ahead: [...effect.ahead] };
        logger({ level: "error", message, data });
        return;
      }

      case "stall.report": {
        const data = { code: "DISK_STALLED", sinceMs: this.#state.diskWaitingMs() };
        logger({
          level: "error",
          message:
            "The disk hangs: a write has not completed. Check the disks of dataDir and dataLogDir.",
          data,
        });
        return;
      }

      case "diskRecovery.report":
        logger({
          level: "info",
          message: "The disk works again.",
          data: { code: "DISK_ANSWERED" },
        });
        return;

      default:
        unreachable(effect, "Every effect of the statechart has a handler.");
    }
  }

  /** Logs why the failover will take longer than `suspectAfter`, if it will. */
  #reportHoldOff({ forDiskMs, forPauseMs }: Extract<SuspicionEffect, { type: "holdOff.report" }>) {
    const { logger, port } = this.#options;
    const { longestPauseMs, slowestWriteMs } = this.#state.chart().context;
    const reasons: string[] = [];

    if (forPauseMs > 0) {
      reasons.push(`a leader recently came back after a silence of ${longestPauseMs} ms`);
    }
    if (forDiskMs > 0) {
      reasons.push(`a recent write to this server's disk took ${Math.round(slowestWriteMs)} ms`);
    }
    if (reasons.length > 0) {
      const waitMs = Math.round(forDiskMs + forPauseMs);
      const why = reasons.join(" and ");
      const message = `this server waits before it votes to replace the leader, because ${why}`;
      logger({ level: "info", message, data: { waitMs } });
    }

    for (const [server, { isUnsteady }] of port.detectors) {
      if (!isUnsteady) continue;

      const message =
        "another server has just come back from a silence, so its vote to replace the leader " +
        "counts only after zoetrope.suspectAfter";
      logger({ level: "info", message, data: { server } });
    }
  }

  #recordPreVote(): void {
    const { config, membership, peer, floor } = this.#options;
    const epoch = peer.context.currentEpoch;

    // Only a server that has a part in replacing the leader sets a floor. An observer, or a server
    // that learns late of a new leader, would delay the expiry of dead clients for nothing.
    const isReplaced = this.#state
      .heartbeats()
      .some(({ heartbeat }) => heartbeat.isEstablished && heartbeat.currentEpoch > epoch);
    if (!isReplaced && isVoter(membership.quorum, config.serverId)) floor.preVoted(epoch);
  }

  /**
   * Decides an election that votes cannot decide, because some servers reach less than a quorum.
   * Any choice is safe, since the leader still compares the histories of a quorum in discovery.
   */
  #appoint(vote: Vote): void {
    const { peer, election, counters, logger } = this.#options;

    counters.leaderAppointments++;
    const data = { leader: vote.leader };
    logger({
      level: "info",
      message: "heartbeats have decided the election, because the votes did not reach a result",
      data,
    });

    // This server may be waiting for a server that does not know that it was elected.
    if (peer.matches("following")) {
      peer.send({
        type: "LEADER_LOST",
        reason: "the server that was elected has not become the leader",
      });
    }
    if (election?.chart.matches("looking")) election.chart.send({ type: "APPOINTED", vote });
  }

  /** A quorum would replace the leader, so this server ends its role and votes. */
  #endRole(failing: LeaderFailure): void {
    const { roles, peer, environment } = this.#options;
    const { leader, learner } = roles;

    if (leader !== null) {
      peer.send({ type: END_OF_LEADING[failing] });
    } else if (learner !== null && failing === "silent") {
      const { connection } = learner;
      const silentMs = Math.round(environment.monotonicMs() - connection.link.lastActivityMs);
      connection.lost(
        `nothing heard from the leader for ${silentMs} ms, and a quorum of the ` +
          "servers does not hear it either",
      );
    } else {
      const reason = `a quorum has given up the leader: ${FAILURE_REASONS[failing]}`;
      peer.send({ type: "LEADER_LOST", reason });
    }
  }
}
