/**
 * Runs the suspicion chart: at each beat it collects what this server knows of itself and has heard of the others,
 * sends its heartbeats, and passes the verdict to the chart (spec/suspicion).
 */

import { standing } from "../../../../spec/peer/setup.ts";
import { type QuorumConfig, votersOf } from "../../../../spec/quorum.ts";
import {
  BEATS_OF_SILENCE,
  type Failing,
  patienceFor,
  type Standing,
  type Verdict,
} from "../../../../spec/suspicion/outlook.ts";
import { type SuspicionEffect, suspicionMachine } from "../../../../spec/suspicion/suspicion.machine.ts";
import { NO_EPOCH, type ServerId } from "../../../../spec/vocabulary.ts";
import type { Charts, RunningChart } from "../../../common/charts/chart-runners.ts";
import type { Environment, Reporter } from "../../../common/io/environment.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import type { ServerConfig } from "../../config/config.ts";
import type { Storage } from "../../persistence/storage.ts";
import type { ElectionPort } from "../election/election-port.ts";
import type { ElectionRole } from "../election/election-role.ts";
import type { PacketLink } from "../packet-link.ts";
import type { Roles } from "../peer.ts";
import type { PeerChart } from "../peer-chart.ts";
import { MAX_EPOCHS_AHEAD } from "../plausibility-checks.ts";
import type { Replica } from "../replica.ts";
import { type Assessment, assess, type Observation } from "./assessment.ts";

export interface SuspicionOptions {
  readonly config: ServerConfig;
  readonly storage: Pick<Storage, "diskIsFull" | "awaitedWrite" | "backlogBytes">;
  readonly replica: Pick<Replica, "comparison">;
  readonly environment: Environment;
  readonly counters: ServerCounters;
  readonly report: Reporter;
  readonly charts: Charts;
  readonly port: ElectionPort;
  readonly peer: PeerChart;
  readonly roles: Readonly<Roles>;
  /** null on a standalone server, which only watches its disk. */
  readonly election: ElectionRole | null;
  readonly membership: { readonly quorum: QuorumConfig };
  /** The server that this learner has connected to. */
  learnsFrom(): ServerId | null;
}

/** A write that takes so long is a fault, and not the delay of a busy disk. */
const STALLED_AFTER_MS = 2500;
/** Fewer than a full disk needs to count as stalled, so that followers whose disks are full too have said so by then. */
const SLOW_AFTER_BEATS = 2;

/** How far the log may fall behind what the other servers commit, on a disk that has stalled and on a slow one. */
const MOST_BACKLOG_BYTES = { stalled: 32 * 2 ** 20, slow: 256 * 2 ** 20 };

/** These verdicts end a role or an election, so the chart gets each, even if the one before was the same. */
const DECISIVE: readonly Verdict["type"][] = ["LEADER_DESERTED", "LEADER_ENDED", "LEADER_APPOINTED", "EPOCH_OVERTAKEN"];

/** Without heartbeats, beats only watch the disk. */
export function beatMsOf({ suspectAfterMs, standalone, tickTimeMs }: ServerConfig): number {
  return suspectAfterMs === 0 || standalone ? tickTimeMs / 2 : Math.ceil(suspectAfterMs / BEATS_OF_SILENCE);
}

const FAILINGS: Readonly<Record<Failing, string>> = {
  silent: "it is silent",
  disk: "its disk hangs or is full",
  "no quorum": "it does not reach a quorum",
  rival: "another server leads",
};

export class Suspicion {
  readonly chart: RunningChart<typeof suspicionMachine>;
  readonly #options: SuspicionOptions;
  /** The write that the disk was working on at the last beat, and for how many beats. */
  #write: number | null = null;
  #writeBeats = 0;
  /** The verdict of the last beat, and for how many beats in a row it has been drawn. */
  #drawn = "NO_LEADER";
  #drawnBeats = 0;
  /** When each link was last heard, as of the last beat. */
  readonly #heardMs = new WeakMap<PacketLink, number>();
  /** The last verdict that has counted. */
  #lastVerdict = "NO_LEADER";
  #assessment: Assessment | null = null;

  constructor(options: SuspicionOptions) {
    this.#options = options;
    this.chart = options.charts.run<typeof suspicionMachine, SuspicionEffect, object>(suspicionMachine, {
      name: "suspicion",
      input: () => undefined,
      perform: (effect) => this.#perform(effect),
      handlers: () => ({}),
    });
  }

  get isDiskStalled(): boolean {
    return this.chart.matches("disk.stalled");
  }

  /** The servers that are heard, and say that they have lost their history. */
  get withoutHistory(): ServerId[] {
    return this.#heard.flatMap(({ id, currentEpoch }) => (currentEpoch === NO_EPOCH ? id : []));
  }

  /** To be called after everything that has arrived was read. */
  beat(): void {
    const { config, peer, membership, roles, port } = this.#options;
    if (peer.done) return;
    this.#watchDisk();
    this.#boundBacklog();
    if (!port.hasHeartbeats) return;
    port.beat(() => votersOf(membership.quorum).filter((id) => id !== config.serverId && !this.#mayBeDeafTo(id)));
    this.#watchLinks();
    roles.leader?.pingLearners((sid) => port.contacts.has(sid));
    let assessment = this.#assess();
    const verdict = this.#verdict(assessment);
    const isNews = verdict.type !== this.#lastVerdict || DECISIVE.includes(verdict.type);
    this.#lastVerdict = verdict.type;
    if (isNews) {
      this.chart.send(verdict);
      assessment = this.#assess();
    }
    if (assessment.divergence !== null) {
      peer.send({ type: "TREE_DIFFERS", zxid: assessment.divergence });
      assessment = this.#assess();
    }
    for (const id of port.contacts.keys()) port.tell(id, assessment.heartbeat);
  }

  /** Sends a heartbeat between two beats. */
  tell(peer: ServerId): void {
    this.#options.port.tell(peer, this.#assess().heartbeat);
  }

  #assess(): Assessment {
    this.#assessment = assess(this.#observe(), this.#assessment);
    return this.#assessment;
  }

  /** The latest heartbeats of the servers that are not silent. */
  get #heard(): Observation["peers"] {
    const heard = [];
    for (const { latest, isSilent } of this.#options.port.contacts.values())
      if (latest && !isSilent) heard.push(latest);
    return heard;
  }

  #verdict({ seen: outlook, verdict }: Assessment): Verdict {
    // A link that comes and goes can alternate these two, and votes decide nothing meanwhile.
    const drawn = verdict.type === "HISTORY_ELSEWHERE" ? "LEADER_APPOINTED" : verdict.type;
    this.#drawnBeats = drawn === this.#drawn ? this.#drawnBeats + 1 : 1;
    this.#drawn = drawn;
    if (this.#drawnBeats >= patienceFor(outlook, verdict)) return verdict;
    return { type: outlook.own.leader === null ? "NO_LEADER" : "LEADER_WORKS" };
  }

  #watchDisk(): void {
    const { config, storage } = this.#options;
    const write = storage.awaitedWrite;
    this.#writeBeats = write !== null && write === this.#write ? this.#writeBeats + 1 : 0;
    this.#write = write;
    const limit = storage.diskIsFull ? 0 : STALLED_AFTER_MS / beatMsOf(config);
    const isStalled = this.#writeBeats >= Math.max(BEATS_OF_SILENCE, limit);
    if (isStalled && !this.isDiskStalled) this.chart.send({ type: "DISK_STALLED" });
    else if (this.#writeBeats === 0 && this.isDiskStalled) this.chart.send({ type: "DISK_ANSWERED" });
  }

  /** A backlog shows that a quorum works without this disk, so this cannot end the roles of all servers. */
  #boundBacklog(): void {
    const { storage, peer, roles, report } = this.#options;
    const bytes = storage.backlogBytes;
    if (bytes <= MOST_BACKLOG_BYTES[this.isDiskStalled ? "stalled" : "slow"] || !peer.hasTag("established")) return;
    const message = "The disk does not keep up with the ensemble. This server leaves it until the disk has caught up.";
    report({ level: "error", message, data: { code: "DISK_BEHIND", bytes } });
    peer.send(
      roles.leader === null ? { type: "LEADER_LOST", reason: "the disk is too far behind" } : { type: "QUORUM_LOST" },
    );
  }

  #watchLinks(): void {
    const { roles, learnsFrom, port } = this.#options;
    const { leader, learner } = roles;
    for (const [id, contact] of port.contacts) {
      const link = id === learnsFrom() && learner !== null ? learner.connection.link : leader?.follower(id)?.link;
      if (link === undefined) contact.linkQuietBeats = Number.POSITIVE_INFINITY;
      else {
        contact.linkQuietBeats = this.#heardMs.get(link) === link.lastHeardMs ? contact.linkQuietBeats + 1 : 1;
        this.#heardMs.set(link, link.lastHeardMs);
      }
    }
  }

  #observe(): Observation {
    const { config, replica, membership, roles, learnsFrom, port } = this.#options;
    const { contacts } = port;
    const own = this.#standing();
    const leader = own.leader === null ? undefined : contacts.get(own.leader);
    // Followers speak only when they are asked, so their silence begins a round trip later than the leader's.
    const isHeard = (id: ServerId): boolean => {
      const contact = contacts.get(id);
      const isNew = contact?.linkQuietBeats === Number.POSITIVE_INFINITY;
      return contact === undefined || isNew || contact.linkQuietBeats <= 2 * contact.limit;
    };
    return {
      self: config.serverId,
      quorum: membership.quorum,
      own,
      peers: this.#heard,
      others: port.channels.peers.filter((id) => contacts.get(id)?.latest == null && port.reaches(id)),
      followers: own.isEstablished ? (roles.leader?.followers().filter(isHeard) ?? null) : null,
      isLeaderSilent: learnsFrom() === own.leader && leader?.isSilent === true && leader.linkQuietBeats >= leader.limit,
      hasLeaderEnded: this.#hasLeaderEnded,
      lastPlausibleEpoch: own.acceptedEpoch + MAX_EPOCHS_AHEAD,
      comparison: replica.comparison,
      beatMs: beatMsOf(config),
    };
  }

  /**
   * A leader that hears a follower on neither connection keeps the one for heartbeats, on which the follower may still
   * learn that. A proxy would accept a new one, and carry nothing.
   */
  #mayBeDeafTo(id: ServerId): boolean {
    const { roles, port } = this.#options;
    const quietBeats = port.contacts.get(id)?.linkQuietBeats ?? 0;
    return roles.leader?.follower(id) !== undefined && quietBeats > 2 && port.channels.reaches(id);
  }

  get #hasLeaderEnded(): boolean {
    const { peer, port } = this.#options;
    const { leader, connectAttempts } = peer.context;
    if (leader === null || connectAttempts === 0 || !peer.matches("following") || !peer.hasTag("unconnected"))
      return false;
    return port.contacts.has(leader) && !port.channels.reaches(leader);
  }

  /** Votes can elect a server that never learns of it. Whoever waits for such a leader still has none. */
  get #isLooking(): boolean {
    const { peer, election, port } = this.#options;
    if (!peer.matches("following") || !peer.hasTag("unanswered")) return election?.chart.matches("looking") === true;
    const leader = port.contacts.get(peer.context.leader as ServerId);
    return leader !== undefined && (leader.isSilent || leader.latest?.leader !== peer.context.leader);
  }

  #standing(): Standing {
    const { peer } = this.#options;
    const disk = this.#writeBeats >= SLOW_AFTER_BEATS ? "slow" : "works";
    const isLooking = this.#isLooking;
    return {
      leader: peer.hasTag("hasRole") && !isLooking ? peer.context.leader : null,
      isLooking,
      isEstablished: peer.hasTag("established"),
      disk: this.isDiskStalled ? "stalled" : disk,
      currentEpoch: peer.context.currentEpoch,
      zxid: standing(peer.context),
      acceptedEpoch: peer.context.acceptedEpoch,
    };
  }

  #perform(effect: SuspicionEffect): void {
    const { config, peer, election, counters, report, storage } = this.#options;
    switch (effect.type) {
      case "doubt.report": {
        counters.leaderSuspicions++;
        const data = { leader: effect.leader, reason: FAILINGS[effect.failing] };
        return report({ level: "warn", message: "the leader is suspected", data });
      }
      case "role.end":
        counters.leaderDesertions++;
        return this.#endRole(effect.failing);
      case "role.abandon":
        return peer.send({ type: "LEADER_LOST", reason: "the server that was elected has ended" });
      case "epoch.skip": {
        const { server, epoch } = effect;
        const message = "a server has accepted a later epoch and cannot join, so a new epoch begins";
        report({ level: "warn", message, data: { server, epoch } });
        this.#drawnBeats = 0;
        return peer.send({ type: "EPOCH_OVERTAKEN", epoch });
      }
      case "threat.report": {
        const { server, epoch } = effect;
        const message =
          "A server has the history of a later epoch, as if it alone had been restored from a backup. Stop it, or it wins the next election and replaces the data of this ensemble.";
        return report({ level: "error", message, data: { code: "OTHER_HISTORY", server, epoch } });
      }
      case "election.appoint": {
        counters.leaderAppointments++;
        const data = { leader: effect.vote.leader };
        report({ level: "info", message: "heartbeats have decided the election", data });
        if (peer.matches("following"))
          peer.send({ type: "LEADER_LOST", reason: "the server that was elected does not lead" });
        this.#drawnBeats = 0;
        if (election?.chart.matches("looking")) election.chart.send({ type: "APPOINTED", vote: effect.vote });
        return;
      }
      case "constraint.report": {
        const message =
          "Nobody can lead: only this server reaches a quorum, and others have a later history. Restore the links of one of them.";
        return report({ level: "error", message, data: { code: "HISTORY_ELSEWHERE", ahead: [...effect.ahead] } });
      }
      case "stall.report": {
        // A full disk has been reported already.
        if (storage.diskIsFull) return;
        const data = { code: "DISK_STALLED", sinceMs: Math.round(this.#writeBeats * beatMsOf(config)) };
        return report({ level: "error", message: "The disk hangs: a write has not ended.", data });
      }
      case "recovery.report":
        return report({ level: "info", message: "The disk works again.", data: { code: "DISK_ANSWERED" } });
      default:
        effect satisfies never;
    }
  }

  #endRole(failing: Failing): void {
    const { roles, peer, environment } = this.#options;
    const { leader, learner } = roles;
    const reason = `a quorum has given up the leader: ${FAILINGS[failing]}`;
    if (leader !== null) return peer.send({ type: "QUORUM_LOST" });
    if (learner === null || failing !== "silent") return peer.send({ type: "LEADER_LOST", reason });
    const silentMs = Math.round(environment.monotonicMs() - learner.connection.link.lastHeardMs);
    learner.connection.lost(`nothing heard from the leader for ${silentMs} ms, and a quorum misses it too`);
  }
}
