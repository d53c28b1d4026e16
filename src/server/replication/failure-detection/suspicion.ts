/**
 * Notices within seconds that a leader or a disk has failed, where Apache ZooKeeper waits for
 * syncLimit (docs/design/failure-detection.md).
 *
 * Servers exchange heartbeats on their election connections, once per "beat" (400 ms by default).
 * At each beat, this class collects what the server knows of itself and of the others, and draws a
 * "verdict" from it (assessment.ts). The suspicion chart (spec/suspicion) decides when a verdict
 * has lasted long enough to act on it, and suspicion-effects.ts performs its effects. A server that
 * suspects its leader first says so in its heartbeats (a pre-vote), and leaves only if a quorum
 * agrees.
 */

import { areForeign } from "../../../../spec/ensemble/identity.ts";
import { reportedZxid } from "../../../../spec/peer/setup.ts";
import { votersOf } from "../../../../spec/quorum.ts";
import type { LocalStatus } from "../../../../spec/suspicion/cluster-view.ts";
import {
  type SuspicionEffect,
  suspicionMachine,
} from "../../../../spec/suspicion/suspicion.machine.ts";
import { NO_EPOCH, type ServerId } from "../../../../spec/vocabulary.ts";
import { ChartRunners } from "../../../common/charts/chart-runners.ts";
import { patienceMsOf } from "../../config/config.ts";
import { MAX_EPOCHS_AHEAD } from "../links/plausibility-checks.ts";
import { type Assessment, assess, isSame, type Observation } from "./assessment.ts";
import { BeatTimers } from "./beat-timers.ts";
import { DiskWatch } from "./disk-watch.ts";
import { LinkWatch } from "./link-watch.ts";
import { SuspicionEffects } from "./suspicion-effects.ts";
import { beatMsOf, type SuspicionChart, type SuspicionOptions } from "./suspicion-options.ts";

/**
 * A follower answers a ping at each beat. After more quiet beats than this, its link is suspect.
 */
const MAX_LINK_QUIET_BEATS = 2;

export class Suspicion {
  readonly chart: SuspicionChart;
  readonly #options: SuspicionOptions;
  readonly #timers = new BeatTimers();
  readonly #disk: DiskWatch;
  readonly #links: LinkWatch;

  /** Whether the host's timer for the next beat has fired in this turn. */
  #isBeatDue = false;

  #assessment: Assessment | null = null;

  constructor(options: SuspicionOptions) {
    this.#options = options;

    const effects = new SuspicionEffects(options, {
      chart: () => this.chart,
      heartbeats: () => this.#heartbeats,
      diskWaitingMs: () => this.#disk.waitingMs,
    });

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
      perform: (effect) => effects.perform(effect),
      handlers: () => ({}),
    });

    this.#disk = new DiskWatch(options, this.chart);
    this.#links = new LinkWatch(options, this.chart);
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

    this.#links.turnEnded();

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
    this.#disk.beat();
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
    this.#links.beat();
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
      if (areForeign(identity.id, latest.sender.ensemble)) continue;

      // Heartbeats can decide an election, so they are ignored like the votes of their sender.
      const vote = { leader: id, peerEpoch: latest.currentEpoch, zxid: latest.zxid };
      if (!history.ignores(vote, latest)) heartbeats.push({ id, heartbeat: latest });
    }
    return heartbeats;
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
  get isLooking(): boolean {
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
    const { isLooking } = this;
    return {
      leader: peer.hasTag("hasRole") && !isLooking ? peer.context.leader : null,
      isLooking,
      isEstablished: peer.hasTag("established"),
      disk: this.#disk.status,
      currentEpoch: peer.context.currentEpoch,
      zxid: reportedZxid(peer.context),
      acceptedEpoch: peer.context.acceptedEpoch,
    };
  }
}
