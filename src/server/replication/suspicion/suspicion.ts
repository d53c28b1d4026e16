/**
 * Runs the suspicion chart: at each beat it collects what this server knows of itself and has heard
 * of the others, sends its heartbeats, and passes the verdict to the chart (spec/suspicion).
 */

import { reportedZxid } from "../../../../spec/peer/setup.ts";
import { votersOf } from "../../../../spec/quorum.ts";
import type { LeaderFailure, LocalStatus } from "../../../../spec/suspicion/cluster-view.ts";
import {
  BEATS_OF_SILENCE,
  type SuspicionEffect,
  suspicionMachine,
} from "../../../../spec/suspicion/suspicion.machine.ts";
import { NO_EPOCH, type ServerId } from "../../../../spec/vocabulary.ts";
import {
  ChartRunners,
  type ChartRunnersOptions,
  type RunningChart,
} from "../../../common/charts/chart-runners.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import type { ServerConfig } from "../../config/config.ts";
import type { StorageHealth } from "../../persistence/storage-health.ts";
import type { ElectionPort } from "../election/election-port.ts";
import type { ElectionRole } from "../election/election-role.ts";
import type { EnsembleMembership } from "../membership/ensemble-membership.ts";
import type { PacketLink } from "../packet-link.ts";
import type { Roles } from "../peer.ts";
import type { PeerChart } from "../peer-chart.ts";
import { MAX_EPOCHS_AHEAD } from "../plausibility-checks.ts";
import type { Replica } from "../replica.ts";
import { type Assessment, assess, isSame, type Observation } from "./assessment.ts";
import { BeatTimers } from "./beat-timers.ts";

export interface SuspicionOptions extends Omit<ChartRunnersOptions, "timers"> {
  readonly config: ServerConfig;
  readonly storage: Pick<
    StorageHealth,
    "diskIsFull" | "awaitedWrite" | "progress" | "backlogBytes"
  >;
  readonly replica: Pick<Replica, "comparison">;
  readonly environment: Environment;
  readonly counters: ServerCounters;
  readonly logger: Logger;
  readonly identity: { readonly id: string | null };
  readonly port: ElectionPort;
  readonly peer: PeerChart;
  readonly roles: Readonly<Roles>;
  /** null on a standalone server, which only watches its disk. */
  readonly election: ElectionRole | null;
  readonly membership: Pick<EnsembleMembership, "quorum" | "has">;
  /** The server that this learner has connected to. */
  learnsFrom(): ServerId | null;
}

/**
 * How far the log may fall behind what the other servers commit, on a disk that has failed and on a
 * slow one.
 */
const MAX_BACKLOG_BYTES = { failed: 32 * 2 ** 20, slow: 256 * 2 ** 20 };

/** Without heartbeats, beats only watch the disk. */
export function beatMsOf({ suspectAfterMs, standalone, tickTimeMs }: ServerConfig): number {
  return suspectAfterMs === 0 || standalone
    ? tickTimeMs / 2
    : Math.ceil(suspectAfterMs / BEATS_OF_SILENCE);
}

const FAILINGS: Readonly<Record<LeaderFailure, string>> = {
  silent: "it is silent",
  disk: "its disk hangs or is full",
  "no quorum": "it does not reach a quorum",
  rival: "another server leads",
};

export class Suspicion {
  readonly chart: RunningChart<typeof suspicionMachine>;
  readonly #options: SuspicionOptions;
  readonly #timers = new BeatTimers();
  /**
   * The disk's progress at the last beat, and at how many beats in a row a write has been waiting
   * without any.
   */
  #progress = 0;
  #waitingBeats = 0;
  /** When each link was last heard, as of the last beat. */
  readonly #heardMs = new WeakMap<PacketLink, number>();
  #assessment: Assessment | null = null;

  constructor(options: SuspicionOptions) {
    this.#options = options;
    const { config } = options;
    const charts = new ChartRunners({ ...options, timers: this.#timers.timers });
    this.chart = charts.run<typeof suspicionMachine, SuspicionEffect, object>(suspicionMachine, {
      name: "suspicion",
      input: () => ({
        self: config.serverId,
        beatMs: beatMsOf(config),
        syncLimitMs: config.syncLimitTicks * config.tickTimeMs,
        initLimitMs: config.initLimitTicks * config.tickTimeMs,
      }),
      perform: (effect) => this.#perform(effect),
      handlers: () => ({}),
    });
  }

  /** The servers that are heard, and say that they have lost their history. */
  get withoutHistory(): ServerId[] {
    return this.#heard.flatMap(({ id, heartbeat }) =>
      heartbeat.currentEpoch === NO_EPOCH ? id : [],
    );
  }

  /** To be called after everything that has arrived was read. */
  beat(): void {
    const { config, peer, membership, roles, port } = this.#options;
    if (peer.done) return;
    this.#timers.advance(beatMsOf(config));
    this.#watchDisk();
    this.#boundBacklog();
    if (!port.hasHeartbeats) return this.#timers.fireDue();
    port.beat(() =>
      votersOf(membership.quorum).filter((id) => id !== config.serverId && !this.#mayBeDeafTo(id)),
    );
    this.#watchLinks();
    roles.leader?.pingLearners((sid) => port.detectors.has(sid));
    let assessment = this.#assess();
    const { state } = this.chart;
    if (!isSame(assessment.verdict, this.chart.context.verdict)) {
      this.chart.send(assessment.verdict);
    }
    this.#timers.fireDue();
    if (this.chart.state !== state || this.chart.context.verdict === null) {
      assessment = this.#assess();
    }
    if (assessment.divergence !== null) {
      peer.send({ type: "TREE_DIFFERS", zxid: assessment.divergence });
      assessment = this.#assess();
    }
    for (const id of port.detectors.keys()) port.tell(id, assessment.heartbeat);
  }

  /** Sends a heartbeat between two beats. */
  tell(peer: ServerId): void {
    this.#options.port.tell(peer, this.#assess().heartbeat);
  }

  #assess(): Assessment {
    this.#assessment = assess(this.#observe(), this.#assessment);
    return this.#assessment;
  }

  /** A server that may join the ensemble later gets heartbeats, but its own do not count. */
  get #heard(): Observation["heard"] {
    const { port, membership } = this.#options;
    const heard = [];
    for (const [id, { latest, isSilent }] of port.detectors) {
      if (latest && !isSilent && membership.has(id)) heard.push({ id, heartbeat: latest });
    }
    return heard;
  }

  get #disk(): LocalStatus["disk"] {
    if (this.chart.matches("disk.working")) return "works";
    return this.chart.matches("disk.failed") ? "failed" : "busy";
  }

  #watchDisk(): void {
    const { chart } = this;
    const { progress, awaitedWrite, diskIsFull } = this.#options.storage;
    if (progress !== this.#progress || (awaitedWrite === null && this.#waitingBeats > 0)) {
      const tookMs = Math.max(0, this.#waitingBeats - 1) * chart.context.beatMs;
      // A fast write to a fast disk would change nothing.
      if (tookMs > 0 || chart.context.slowestWriteMs > 0)
        chart.send({ type: "WRITE_ENDED", tookMs });
      this.#progress = progress;
      this.#waitingBeats = 0;
    }
    if (awaitedWrite !== null && ++this.#waitingBeats === 2) chart.send({ type: "WRITE_WAITS" });
    if (diskIsFull && chart.accepts("DISK_FULL")) chart.send({ type: "DISK_FULL" });
  }

  /**
   * A backlog shows that a quorum works without this disk, so this cannot end the roles of all
   * servers.
   */
  #boundBacklog(): void {
    const { storage, peer, roles, logger } = this.#options;
    const bytes = storage.backlogBytes;
    if (
      bytes <= MAX_BACKLOG_BYTES[this.#disk === "failed" ? "failed" : "slow"] ||
      !peer.hasTag("established")
    ) {
      return;
    }
    const message =
      "The disk does not keep up with the ensemble. " +
      "This server leaves it until the disk has caught up.";
    logger({ level: "error", message, data: { code: "DISK_BEHIND", bytes } });
    peer.send(
      roles.leader === null
        ? { type: "LEADER_LOST", reason: "the disk is too far behind" }
        : { type: "QUORUM_LOST" },
    );
  }

  #watchLinks(): void {
    const { roles, learnsFrom, port } = this.#options;
    const { leader, learner } = roles;
    for (const [id, detector] of port.detectors) {
      const link =
        id === learnsFrom() && learner !== null
          ? learner.connection.link
          : leader?.follower(id)?.link;
      if (link === undefined) {
        detector.linkQuietBeats = Number.POSITIVE_INFINITY;
      } else {
        detector.linkQuietBeats =
          this.#heardMs.get(link) === link.lastHeardMs ? detector.linkQuietBeats + 1 : 1;
        this.#heardMs.set(link, link.lastHeardMs);
      }
    }
  }

  #observe(): Observation {
    const { config, replica, membership, roles, learnsFrom, port } = this.#options;
    const { detectors } = port;
    const own = this.#localStatus();
    const heard = this.#heard;
    const leader = own.leader === null ? undefined : detectors.get(own.leader);
    // Followers speak only when they are asked, so their silence begins a round trip later than the
    // leader's. On a thin link the question may wait behind a large txn, while heartbeats pass.
    const isHeard = (id: ServerId): boolean => {
      const detector = detectors.get(id);
      const isNew = detector?.linkQuietBeats === Number.POSITIVE_INFINITY;
      const says = detector?.isSilent ? null : detector?.latest;
      if (says?.hearsUs && says.isEstablished && says.currentEpoch === own.currentEpoch) {
        return true;
      }
      return detector === undefined || isNew || detector.linkQuietBeats <= 2 * detector.limit;
    };
    return {
      self: config.serverId,
      quorum: membership.quorum,
      own,
      heard,
      unsteady: heard.flatMap(({ id }) => (detectors.get(id)?.isUnsteady ? id : [])),
      ensemble: this.#options.identity.id,
      preVotes: this.chart.hasTag("preVotes"),
      withoutHeartbeats: port.channels.peers.filter(
        (id) => detectors.get(id)?.latest == null && port.reaches(id),
      ),
      followers: own.isEstablished ? (roles.leader?.followers().filter(isHeard) ?? null) : null,
      isLeaderSilent:
        learnsFrom() === own.leader &&
        leader?.isSilent === true &&
        leader.linkQuietBeats >= leader.limit,
      hasLeaderEnded: this.#hasLeaderEnded,
      lastPlausibleEpoch: own.acceptedEpoch + MAX_EPOCHS_AHEAD,
      comparison: replica.comparison,
      beatMs: beatMsOf(config),
    };
  }

  /**
   * A leader that hears a follower on neither connection keeps the one for heartbeats, on which the
   * follower may still learn that. A proxy would accept a new one, and carry nothing.
   */
  #mayBeDeafTo(id: ServerId): boolean {
    const { roles, port } = this.#options;
    const quietBeats = port.detectors.get(id)?.linkQuietBeats ?? 0;
    return roles.leader?.follower(id) !== undefined && quietBeats > 2 && port.channels.reaches(id);
  }

  get #hasLeaderEnded(): boolean {
    const { peer, port } = this.#options;
    const { leader, connectAttempts } = peer.context;
    if (
      leader === null ||
      connectAttempts === 0 ||
      !peer.matches("following") ||
      !peer.hasTag("unconnected")
    ) {
      return false;
    }
    return port.detectors.has(leader) && !port.channels.reaches(leader);
  }

  /**
   * Votes can elect a server that never learns of it. Whoever waits for such a leader still has
   * none.
   */
  get #isLooking(): boolean {
    const { peer, election, port } = this.#options;
    if (!peer.matches("following") || !peer.hasTag("unanswered")) {
      return election?.chart.matches("looking") === true;
    }
    const leader = port.detectors.get(peer.context.leader as ServerId);
    return (
      leader !== undefined && (leader.isSilent || leader.latest?.leader !== peer.context.leader)
    );
  }

  #localStatus(): LocalStatus {
    const { peer } = this.#options;
    const isLooking = this.#isLooking;
    return {
      leader: peer.hasTag("hasRole") && !isLooking ? peer.context.leader : null,
      isLooking,
      isEstablished: peer.hasTag("established"),
      disk: this.#disk,
      currentEpoch: peer.context.currentEpoch,
      zxid: reportedZxid(peer.context),
      acceptedEpoch: peer.context.acceptedEpoch,
    };
  }

  #perform(effect: SuspicionEffect): void {
    const { config, peer, election, counters, logger } = this.#options;
    switch (effect.type) {
      case "suspicion.report": {
        counters.leaderSuspicions++;
        const data = { leader: effect.leader, reason: FAILINGS[effect.failing] };
        return logger({ level: "warn", message: "the leader is suspected", data });
      }
      case "role.end":
        counters.leadersAbandoned++;
        return this.#endRole(effect.failing);
      case "role.abandon":
        return peer.send({ type: "LEADER_LOST", reason: "the server that was elected has ended" });
      case "epoch.skip": {
        const { server, epoch } = effect;
        const message =
          "a server has accepted a later epoch and cannot join, so a new epoch begins";
        logger({ level: "warn", message, data: { server, epoch } });
        return peer.send({ type: "EPOCH_OVERTAKEN", epoch });
      }
      case "threat.report": {
        const { server, epoch } = effect;
        const message =
          "A server has the history of a later epoch, as if it alone had been restored from a " +
          "backup. Stop it, or it wins the next election and replaces the data of this ensemble.";
        return logger({ level: "error", message, data: { code: "OTHER_HISTORY", server, epoch } });
      }
      case "election.appoint": {
        counters.leaderAppointments++;
        const data = { leader: effect.vote.leader };
        logger({ level: "info", message: "heartbeats have decided the election", data });
        if (peer.matches("following")) {
          peer.send({ type: "LEADER_LOST", reason: "the server that was elected does not lead" });
        }
        if (election?.chart.matches("looking")) {
          election.chart.send({ type: "APPOINTED", vote: effect.vote });
        }
        return;
      }
      case "constraint.report": {
        const message =
          "Nobody can lead: only this server reaches a quorum, " +
          "and others have a later history. Restore the links of one of them.";
        return logger({
          level: "error",
          message,
          data: { code: "HISTORY_ELSEWHERE", ahead: [...effect.ahead] },
        });
      }
      case "stall.report": {
        const data = { code: "DISK_STALLED", sinceMs: this.#waitingBeats * beatMsOf(config) };
        return logger({ level: "error", message: "The disk hangs: a write has not ended.", data });
      }
      case "recovery.report":
        return logger({
          level: "info",
          message: "The disk works again.",
          data: { code: "DISK_ANSWERED" },
        });
      default:
        effect satisfies never;
    }
  }

  #endRole(failing: LeaderFailure): void {
    const { roles, peer, environment } = this.#options;
    const { leader, learner } = roles;
    const reason = `a quorum has given up the leader: ${FAILINGS[failing]}`;
    if (leader !== null) return peer.send({ type: "QUORUM_LOST" });
    if (learner === null || failing !== "silent") return peer.send({ type: "LEADER_LOST", reason });
    const silentMs = Math.round(environment.monotonicMs() - learner.connection.link.lastHeardMs);
    learner.connection.lost(
      `nothing heard from the leader for ${silentMs} ms, and a quorum misses it too`,
    );
  }
}
