/**
 * Notices within seconds that a leader or a disk has failed, where Apache ZooKeeper waits for
 * syncLimit (docs/decisions/0013-heartbeats-and-suspicion.md).
 *
 * Servers exchange heartbeats on their election connections, once per "beat" (400 ms by default).
 * At each beat, this class collects what the server knows of itself and of the others, and draws a
 * "verdict" from it (assessment.ts). The suspicion chart (spec/suspicion) decides when a verdict
 * has lasted long enough to act on it, and this class performs its effects. A server that suspects
 * its leader first says so in its heartbeats (a pre-vote), and leaves only if a quorum agrees.
 */

import { areForeign } from "../../../spec/ensemble/identity.ts";
import { reportedZxid } from "../../../spec/peer/setup.ts";
import { votersOf } from "../../../spec/quorum.ts";
import type { LeaderFailure, LocalStatus } from "../../../spec/suspicion/cluster-view.ts";
import {
  BEATS_OF_SILENCE,
  type SuspicionEffect,
  suspicionMachine,
} from "../../../spec/suspicion/suspicion.machine.ts";
import { NO_EPOCH, type ServerId, type Vote } from "../../../spec/vocabulary.ts";
import { unreachable } from "../../common/assert.ts";
import {
  ChartRunners,
  type ChartRunnersOptions,
  type RunningChart,
} from "../../common/charts/chart-runners.ts";
import type { Environment, Logger } from "../../common/io/environment.ts";
import type { ServerCounters } from "../../common/telemetry/counters.ts";
import { patienceMsOf, type ServerConfig } from "../config/config.ts";
import type { TxnLog } from "../persistence/log/txn-log.ts";
import type { StorageHealth } from "../persistence/storage-health.ts";
import type { ExpiryFloor } from "../sessions/floor.ts";
import type { ElectionPort } from "./election/election-port.ts";
import type { ElectionRole } from "./election/election-role.ts";
import {
  type Assessment,
  assess,
  isSame,
  type Observation,
} from "./failure-detection/assessment.ts";
import { BeatTimers } from "./failure-detection/beat-timers.ts";
import type { PacketLink } from "./links/packet-link.ts";
import { MAX_EPOCHS_AHEAD } from "./links/plausibility-checks.ts";
import type { EnsembleMembership } from "./membership/ensemble-membership.ts";
import type { Roles } from "./peer.ts";
import type { Replica } from "./replica/replica.ts";
import type { OwnHistory } from "./services/own-history.ts";
import type { PeerChart } from "./services/peer-chart.ts";

export interface SuspicionOptions extends ChartRunnersOptions {
  readonly config: ServerConfig;
  readonly storage: Pick<
    StorageHealth,
    "diskIsFull" | "awaitedWrite" | "progress" | "backlogBytes"
  >;
  readonly log: Pick<TxnLog, "catchUpMark">;
  readonly replica: Pick<Replica, "comparison">;
  readonly environment: Environment;
  readonly counters: ServerCounters;
  readonly logger: Logger;
  readonly identity: { readonly id: string | null };
  readonly history: Pick<OwnHistory, "ignores" | "ignoreVotesFor">;
  readonly floor: Pick<ExpiryFloor, "preVoted">;
  readonly port: ElectionPort;
  readonly peer: PeerChart;
  readonly roles: Readonly<Roles>;
  readonly membership: Pick<EnsembleMembership, "quorum" | "has">;

  /** null on a standalone server, which only watches its disk. */
  readonly election: ElectionRole | null;

  /** The server that this learner has connected to. */
  learnsFrom(): ServerId | null;
}

/**
 * How far the log may fall behind what the other servers commit, on a disk that has failed and on a
 * slow one.
 */
const MAX_BACKLOG_BYTES = { failed: 32 * 2 ** 20, slow: 256 * 2 ** 20 };

/** A write that is seen waiting at this many beats in a row has waited for a whole beat. */
const BEATS_OF_WAITING_WRITE = 2;

/**
 * A follower answers a ping at each beat. After more quiet beats than this, its link is suspect.
 */
const MAX_LINK_QUIET_BEATS = 2;

/** The states in which a follower needs nothing but more bytes from its leader. */
const RECEIVING_STATES = [
  "following.synchronization.awaitingPlan",
  "following.synchronization.receivingSnapshot",
  "following.synchronization.receivingHistory",
] as const;

/** The interval of beats in ms. Without heartbeats, beats only watch the disk. */
export function beatMsOf({ suspectAfterMs, standalone, tickTimeMs }: ServerConfig): number {
  if (suspectAfterMs === 0 || standalone) return tickTimeMs / 2;
  return Math.ceil(suspectAfterMs / BEATS_OF_SILENCE);
}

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

export class Suspicion {
  readonly chart: RunningChart<typeof suspicionMachine>;
  readonly #options: SuspicionOptions;
  readonly #timers = new BeatTimers();

  /** Whether the host's timer for the next beat has fired in this turn. */
  #isBeatDue = false;

  /**
   * The disk's progress at the last beat, and at how many beats in a row a write has been waiting
   * without any.
   */
  #progress = 0;
  #waitingBeats = 0;

  /** The time of each link's last activity, as of the last beat. */
  readonly #linkActivityMs = new WeakMap<PacketLink, number>();

  /** A synchronization that has received nothing for a long time, although its leader is alive. */
  #stalledSync: { readonly leader: ServerId; readonly link: PacketLink } | null = null;

  /** For how many beats in a row the leader should have been sending its history. */
  #expectingBeats = 0;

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
        patienceMs: patienceMsOf(config),
        syncLimitMs: config.syncLimitTicks * config.tickTimeMs,
        initLimitMs: config.initLimitTicks * config.tickTimeMs,
      }),
      perform: (effect) => this.#perform(effect),
      handlers: () => ({}),
    });
  }

  /** The members whose heartbeats say that they have lost their history. */
  get withoutHistory(): ServerId[] {
    return this.#heartbeats
      .filter(({ heartbeat }) => heartbeat.currentEpoch === NO_EPOCH)
      .map(({ id }) => id);
  }

  /** Starts the host's timer for the beats, which repeats itself. */
  startTimer(): void {
    const { timers, config } = this.#options;

    // The timer only leaves a mark. Its work is done at the end of the turn.
    timers.set("beat", beatMsOf(config), () => {
      this.#isBeatDue = true;
      this.startTimer();
    });
  }

  /**
   * To be called at the end of each turn, after everything that has arrived was read. So no peer
   * counts as silent while its heartbeat waits in a buffer.
   */
  turnEnded(): void {
    const { peer, log } = this.#options;
    const isBeatDue = this.#isBeatDue;
    this.#isBeatDue = false;
    if (isBeatDue) log.catchUpMark();
    if (peer.done) return;

    if (this.#stalledSync !== null) this.#avoidLeaderIfSyncFailed(this.#stalledSync);

    if (isBeatDue) {
      this.#beat();
    } else if (this.chart.hasTag("preVotes")) {
      // The pre-vote that completes the quorum may have arrived in this turn.
      this.#actOnVerdict();
    }
  }

  #beat(): void {
    const { config, membership, port, roles } = this.#options;

    this.#timers.advance(beatMsOf(config));
    this.#watchDisk();
    this.#boundBacklog();
    if (!port.hasHeartbeats) {
      this.#timers.fireDue();
      return;
    }

    // A connection may be broken without being closed, so those to silent voters are replaced.
    port.beat(() =>
      votersOf(membership.quorum).filter((id) => id !== config.serverId && !this.#mayBeDeafTo(id)),
    );

    // The link between leader and learner is a second witness, so that a failure of the election
    // connection alone does not cost an election. Pings keep an idle link from being quiet.
    this.#watchLinks();
    this.#watchSynchronization();
    roles.leader?.pingLearners((sid) => port.detectors.has(sid));

    for (const [server, detector] of port.detectors) {
      const tookMs = detector.takePauseMs();
      if (tookMs > 0) this.chart.send({ type: "PAUSE_ENDED", server, tookMs });
    }

    const { heartbeat } = this.#actOnVerdict();
    for (const id of port.detectors.keys()) port.sendHeartbeat(id, heartbeat);
  }

  /** Sends a heartbeat between two beats, to a peer that has just appeared. */
  sendHeartbeat(peer: ServerId): void {
    this.#options.port.sendHeartbeat(peer, this.#assess().heartbeat);
  }

  /** Lets the chart react to the current verdict. Returns the assessment after that. */
  #actOnVerdict(): Assessment {
    let assessment = this.#assess();
    const stateBefore = this.chart.state;

    // The verdict comes before the timers, because it may cancel one: the leader may be back.
    if (!isSame(assessment.verdict, this.chart.context.verdict)) {
      this.chart.send(assessment.verdict);
    }
    this.#timers.fireDue();

    // The chart may have cast a pre-vote or ended the role, which the heartbeat must show.
    if (this.chart.state !== stateBefore || this.chart.context.verdict === null) {
      assessment = this.#assess();
    }

    // A server whose tree differs from a quorum's must not go on serving it.
    if (assessment.divergence !== null) {
      this.#options.peer.send({ type: "TREE_DIFFERS", zxid: assessment.divergence });
      assessment = this.#assess();
    }

    return assessment;
  }

  #assess(): Assessment {
    this.#assessment = assess(this.#observe(), this.#assessment);
    return this.#assessment;
  }

  /**
   * The latest heartbeats of the members that are not silent. A server that may join the ensemble
   * later gets heartbeats, but its own do not count.
   */
  get #heartbeats(): Observation["heartbeats"] {
    const { port, membership, identity, history } = this.#options;
    const heartbeats = [];
    for (const [id, { latest, isSilent }] of port.detectors) {
      if (!latest || isSilent || !membership.has(id)) continue;

      // The heartbeat may have arrived before this server knew the id of its ensemble.
      if (areForeign(identity.id, latest.sender?.ensemble ?? null)) continue;

      // Heartbeats can decide an election, so they are ignored like the votes of their sender.
      const vote = { leader: id, peerEpoch: latest.currentEpoch, zxid: latest.zxid };
      if (!history.ignores(vote, latest)) heartbeats.push({ id, heartbeat: latest });
    }
    return heartbeats;
  }

  get #disk(): LocalStatus["disk"] {
    if (this.chart.matches("disk.working")) return "works";
    return this.chart.matches("disk.failed") ? "failed" : "busy";
  }

  /** Tells the chart when a write has to wait for the disk, and when it has ended. */
  #watchDisk(): void {
    const { chart } = this;
    const { progress, awaitedWrite, diskIsFull } = this.#options.storage;

    const hasWriteEnded =
      progress !== this.#progress || (awaitedWrite === null && this.#waitingBeats > 0);
    if (hasWriteEnded) {
      // The chart remembers how slow the disk is. A fast write to a fast disk changes nothing.
      const tookMs = Math.max(0, this.#waitingBeats - 1) * chart.context.beatMs;
      if (tookMs > 0 || chart.context.slowestWriteMs > 0)
        chart.send({ type: "WRITE_ENDED", tookMs });

      this.#progress = progress;
      this.#waitingBeats = 0;
    }

    if (awaitedWrite !== null) {
      this.#waitingBeats++;
      if (this.#waitingBeats === BEATS_OF_WAITING_WRITE) chart.send({ type: "WRITE_WAITS" });
    }
    if (diskIsFull && chart.accepts("DISK_FULL")) chart.send({ type: "DISK_FULL" });
  }

  /**
   * Ends this server's role if too many committed txns wait in memory for its disk. Such a backlog
   * shows that a quorum works without this disk, so this cannot end the roles of all servers.
   */
  #boundBacklog(): void {
    const { storage, peer, roles, logger } = this.#options;
    const bytes = storage.backlogBytes;
    const maxBytes = this.#disk === "failed" ? MAX_BACKLOG_BYTES.failed : MAX_BACKLOG_BYTES.slow;
    if (bytes <= maxBytes || !peer.hasTag("established")) return;

    const message =
      "The disk does not keep up with the ensemble's writes. This server leaves the ensemble " +
      "until its disk has caught up.";
    logger({ level: "error", message, data: { code: "DISK_BEHIND", bytes } });

    if (roles.leader === null) {
      peer.send({
        type: "LEADER_LOST",
        reason: "this server's disk is too far behind the ensemble's writes",
      });
    } else {
      peer.send({ type: "DISK_UNUSABLE" });
    }
  }

  /** Tells each peer's detector whether anything has arrived on the link to that peer. */
  #watchLinks(): void {
    for (const [id, detector] of this.#options.port.detectors) {
      const link = this.#linkTo(id);
      if (link === undefined) {
        detector.observeLink("none");
        continue;
      }

      const isQuiet = this.#linkActivityMs.get(link) === link.lastActivityMs;
      detector.observeLink(isQuiet ? "quiet" : "active");
      this.#linkActivityMs.set(link, link.lastActivityMs);
    }
  }

  /**
   * Notices that heartbeats arrive from the leader while its history does not. Heartbeats are
   * small, so the usual cause is a network that drops large packets.
   */
  #watchSynchronization(): void {
    const { config, peer, environment, logger, learnsFrom } = this.#options;
    const leader = learnsFrom();
    const link = leader === null ? undefined : this.#linkTo(leader);
    const isReceiving = RECEIVING_STATES.some((state) => peer.matches(state));

    const wasStalled = this.#stalledSync !== null;
    this.#stalledSync = null;
    if (leader === null || link === undefined || !isReceiving) {
      this.#expectingBeats = 0;
      return;
    }

    // The link is also quiet while either server is paused or waits for its disk, or while the
    // network drops everything. That time is no evidence.
    const isExpecting = !link.isPaused && this.#shouldBeSending(leader);
    this.#expectingBeats = isExpecting ? this.#expectingBeats + 1 : 0;

    // The synchronization is given up after initLimit, and the stall must be noticed before that.
    const limitMs = this.chart.context.initLimitMs / 2;
    const quietMs = Math.round(environment.monotonicMs() - link.lastActivityMs);
    const hasEvidence = wasStalled || this.#expectingBeats * beatMsOf(config) >= limitMs;
    if (quietMs < limitMs || !hasEvidence) return;

    this.#stalledSync = { leader, link };
    if (wasStalled) return;

    const message =
      "The leader's heartbeats arrive, but its data does not. The network may be dropping large " +
      "packets: check the MTU between the two servers, for example with ping -M do -s 1472.";
    logger({ level: "error", message, data: { code: "SYNC_STALLED", leader, quietMs } });
  }

  /** Whether recent heartbeats show that a leader waits neither for a quorum nor for its disk. */
  #shouldBeSending(leader: ServerId): boolean {
    const { peer, port } = this.#options;
    const detector = port.detectors.get(leader);
    const heartbeat = detector?.isRecent ? detector.latest : null;

    // A leader stores the new epoch as its current one when its synchronization begins.
    return (
      heartbeat?.leader === leader &&
      heartbeat.currentEpoch === peer.context.acceptedEpoch &&
      heartbeat.disk === "works"
    );
  }

  /**
   * That leader would win the next election too, because only it has the txns that do not arrive.
   * The synchronization itself is never cut short, so a slow one can still succeed.
   */
  #avoidLeaderIfSyncFailed({ leader, link }: { leader: ServerId; link: PacketLink }): void {
    if (this.#linkTo(leader) === link) return;

    this.#stalledSync = null;
    this.#options.history.ignoreVotesFor(leader);
  }

  /** The link on which this server learns from that one, or leads it. */
  #linkTo(id: ServerId): PacketLink | undefined {
    const { roles, learnsFrom } = this.#options;
    const { leader, learner } = roles;
    if (id === learnsFrom() && learner !== null) return learner.connection.link;
    return leader?.follower(id)?.link;
  }

  /** Whether this leader still has signs of life from a follower, on either connection. */
  #isFollowerAlive(id: ServerId, own: LocalStatus): boolean {
    // A follower that sends no heartbeats, such as Apache's, is judged only by syncLimit.
    const detector = this.#options.port.detectors.get(id);
    if (detector === undefined) return true;

    // On a thin link a ping may wait behind a large txn, while heartbeats pass.
    const heartbeat = detector.isSilent ? null : detector.latest;
    const saysItFollows =
      heartbeat?.hearsUs && heartbeat.isEstablished && heartbeat.currentEpoch === own.currentEpoch;
    if (saysItFollows) return true;

    const isNewLink = detector.linkQuietBeats === Number.POSITIVE_INFINITY;
    return isNewLink || detector.linkQuietBeats <= detector.limitBeats;
  }

  /** Collects everything on which the verdict depends; see `ClusterView` for the fields. */
  #observe(): Observation {
    const { config, replica, membership, roles, learnsFrom, port } = this.#options;
    const { detectors } = port;
    const own = this.#localStatus();
    const heartbeats = this.#heartbeats;
    const leader = own.leader === null ? undefined : detectors.get(own.leader);
    const followers = own.isEstablished ? roles.leader?.followers() : undefined;

    return {
      self: config.serverId,
      quorum: membership.quorum,
      own,
      heartbeats,
      unsteady: heartbeats.filter(({ id }) => detectors.get(id)?.isUnsteady).map(({ id }) => id),
      ensemble: this.#options.identity.id,
      preVotes: this.chart.hasTag("preVotes"),
      withoutHeartbeats: port.channels.peers.filter(
        (id) => detectors.get(id)?.latest == null && port.reaches(id),
      ),
      followers: followers?.filter((id) => this.#isFollowerAlive(id, own)) ?? null,
      isLeaderSilent:
        learnsFrom() === own.leader &&
        leader?.isSilent === true &&
        leader.linkQuietBeats >= leader.limitBeats,
      lastPlausibleEpoch: own.acceptedEpoch + MAX_EPOCHS_AHEAD,
      comparison: replica.comparison,
      beatMs: beatMsOf(config),
    };
  }

  /**
   * Whether this leader may be unable to receive anything from a follower. It then keeps the
   * election connection instead of replacing it, because its heartbeats may still tell the follower
   * so. A proxy would accept a new connection, and carry nothing.
   */
  #mayBeDeafTo(id: ServerId): boolean {
    const { roles, port } = this.#options;
    const isLinkQuiet = (port.detectors.get(id)?.linkQuietBeats ?? 0) > MAX_LINK_QUIET_BEATS;
    return roles.leader?.follower(id) !== undefined && isLinkQuiet && port.channels.reaches(id);
  }

  /** Whether this server is in need of a leader. */
  get #isLooking(): boolean {
    const { peer, election, port } = this.#options;
    const awaitsLeader = peer.matches("following") && peer.hasTag("unanswered");
    if (!awaitsLeader) return election?.chart.matches("looking") === true;

    // Votes can elect a server that never learns of it. A follower that waits for such a server
    // still has no leader.
    const elected = peer.context.leader as ServerId;
    const detector = port.detectors.get(elected);
    return detector !== undefined && (detector.isSilent || detector.latest?.leader !== elected);
  }

  /** What this server says about itself in its heartbeats. */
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
    const { config, peer, counters, logger } = this.#options;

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
        const message =
          "No leader can be elected: only this server reaches a quorum, but other servers have " +
          "newer transactions. Repair the network connections of one of those servers.";
        const data = { code: "HISTORY_ELSEWHERE", ahead: [...effect.ahead] };
        logger({ level: "error", message, data });
        return;
      }

      case "stall.report": {
        const data = { code: "DISK_STALLED", sinceMs: this.#waitingBeats * beatMsOf(config) };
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
    const { longestPauseMs, slowestWriteMs } = this.chart.context;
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
    const { peer, floor } = this.#options;
    const epoch = peer.context.currentEpoch;

    // A server that learns late of a new leader has had no part in its election. It would only
    // delay the expiry of dead clients once more.
    const isReplaced = this.#heartbeats.some(
      ({ heartbeat }) => heartbeat.isEstablished && heartbeat.currentEpoch > epoch,
    );
    if (!isReplaced) floor.preVoted(epoch);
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
