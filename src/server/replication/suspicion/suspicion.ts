/**
 * Runs the suspicion chart: at each beat it collects what this server knows of itself and has heard of the others,
 * sends its heartbeats, and passes the verdict to the chart (spec/suspicion).
 */

import { standing } from "../../../../spec/peer/setup.ts";
import { type QuorumConfig, votersOf } from "../../../../spec/quorum.ts";
import { divergenceOf } from "../../../../spec/suspicion/divergence.ts";
import {
  BEATS_OF_SILENCE,
  type Failing,
  type Outlook,
  patienceFor,
  type Standing,
  statusOf,
  type Verdict,
  verdictOf,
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

export interface SuspicionOptions {
  readonly config: ServerConfig;
  readonly storage: Pick<Storage, "diskIsFull" | "awaitedWrite">;
  readonly replica: Pick<Replica, "comparison">;
  readonly environment: Environment;
  readonly counters: ServerCounters;
  readonly report: Reporter;
  readonly charts: Charts;
  readonly port: ElectionPort;
  readonly member: {
    readonly peer: PeerChart;
    readonly election: ElectionRole | null;
    readonly roles: Roles;
    readonly quorum: QuorumConfig;
    readonly learnsFrom: ServerId | null;
  };
}

/** A write that takes so long is a fault, and not the delay of a busy disk. */
const STALLED_AFTER_MS = 2500;
/** Fewer than a full disk needs to count as stalled, so that followers whose disks are full too have said so by then. */
const SLOW_AFTER_BEATS = 2;

/** These verdicts end a role or an election, so the chart gets each, even if the one before was the same. */
const DECISIVE: readonly Verdict["type"][] = ["LEADER_DESERTED", "LEADER_ENDED", "LEADER_APPOINTED", "EPOCH_OVERTAKEN"];

/** Without heartbeats, beats only watch the disk. */
export function beatMsOf({ suspectAfterMs, standalone, tickTimeMs }: ServerConfig): number {
  return suspectAfterMs === 0 || standalone ? tickTimeMs / 2 : Math.ceil(suspectAfterMs / BEATS_OF_SILENCE);
}

const CONNECTING = ["following.discovery.connecting", "following.discovery.retrying"];
/** The states in which a follower has had no answer from its leader yet. */
const UNANSWERED = [...CONNECTING, "following.discovery.awaitingLeaderInfo"];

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
    const { config, member, port } = this.#options;
    if (member.peer.done) return;
    this.#watchDisk();
    if (!port.hasHeartbeats) return;
    port.beat(votersOf(member.quorum).filter((id) => id !== config.serverId && !this.#mayBeDeafTo(id)));
    this.#watchLinks();
    member.roles.leader?.pingLearners((sid) => port.contacts.has(sid));
    const verdict = this.#verdict(this.#outlook());
    const isNews = verdict.type !== this.#lastVerdict || DECISIVE.includes(verdict.type);
    this.#lastVerdict = verdict.type;
    if (isNews) this.chart.send(verdict);
    this.#compareTrees();
    this.tell(port.contacts.keys());
  }

  /** Sends a heartbeat to these servers. */
  tell(peers: Iterable<ServerId>): void {
    const { port, replica } = this.#options;
    const status = Object.assign(statusOf(this.#outlook()), replica.comparison);
    for (const id of peers) port.tell(id, status);
  }

  /** The latest heartbeats of the servers that are not silent. */
  get #heard() {
    return [...this.#options.port.contacts.values()].filter((it) => !it.isSilent && it.latest).map((it) => it.latest!);
  }

  #verdict(outlook: Outlook): Verdict {
    const verdict = verdictOf(outlook);
    // A link that comes and goes can alternate these two, and votes decide nothing meanwhile.
    const drawn = verdict.type === "HISTORY_ELSEWHERE" ? "LEADER_APPOINTED" : verdict.type;
    this.#drawnBeats = drawn === this.#drawn ? this.#drawnBeats + 1 : 1;
    this.#drawn = drawn;
    if (this.#drawnBeats >= patienceFor(outlook, verdict)) return verdict;
    return { type: outlook.own.leader === null ? "NO_LEADER" : "LEADER_WORKS" };
  }

  #compareTrees(): void {
    const { member, replica } = this.#options;
    if (!member.peer.state.endsWith(".broadcast")) return;
    const peers = this.#heard.filter(({ isEstablished }) => isEstablished);
    const zxid = divergenceOf(member.quorum, replica.comparison, peers);
    if (zxid !== null) member.peer.send({ type: "TREE_DIFFERS", zxid });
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

  #watchLinks(): void {
    const { member, port } = this.#options;
    const { leader, learner } = member.roles;
    for (const [id, contact] of port.contacts) {
      const link = id === member.learnsFrom && learner !== null ? learner.connection.link : leader?.follower(id)?.link;
      if (link === undefined) contact.linkQuietBeats = Number.POSITIVE_INFINITY;
      else {
        contact.linkQuietBeats = this.#heardMs.get(link) === link.lastHeardMs ? contact.linkQuietBeats + 1 : 1;
        this.#heardMs.set(link, link.lastHeardMs);
      }
    }
  }

  #outlook(): Outlook {
    const { config, member, port } = this.#options;
    const { contacts } = port;
    const own = this.#standing();
    const leader = own.leader === null ? undefined : contacts.get(own.leader);
    // Followers speak only when they are asked, so their silence begins a round trip later than the leader's.
    const isHeard = (id: ServerId): boolean => {
      const contact = contacts.get(id);
      const isNew = contact?.linkQuietBeats === Number.POSITIVE_INFINITY;
      return contact === undefined || isNew || contact.linkQuietBeats <= 2 * contact.limit;
    };
    const { roles, quorum, learnsFrom } = member;
    return {
      self: config.serverId,
      quorum,
      own,
      peers: this.#heard,
      others: port.channels.peers.filter((id) => contacts.get(id)?.latest == null && port.reaches(id)),
      followers: own.isEstablished ? (roles.leader?.followers().filter(isHeard) ?? null) : null,
      isLeaderSilent: learnsFrom === own.leader && leader?.isSilent === true && leader.linkQuietBeats >= leader.limit,
      hasLeaderEnded: this.#hasLeaderEnded,
      lastPlausibleEpoch: own.acceptedEpoch + MAX_EPOCHS_AHEAD,
    };
  }

  /**
   * A leader that hears a follower on neither connection keeps the one for heartbeats, on which the follower may still
   * learn that. A proxy would accept a new one, and carry nothing.
   */
  #mayBeDeafTo(id: ServerId): boolean {
    const { member, port } = this.#options;
    const quietBeats = port.contacts.get(id)?.linkQuietBeats ?? 0;
    return member.roles.leader?.follower(id) !== undefined && quietBeats > 2 && port.channels.reaches(id);
  }

  get #hasLeaderEnded(): boolean {
    const { member, port } = this.#options;
    const { leader, connectAttempts } = member.peer.context;
    if (leader === null || connectAttempts === 0 || !CONNECTING.some((state) => member.peer.matches(state)))
      return false;
    return port.contacts.has(leader) && !port.channels.reaches(leader);
  }

  /** Votes can elect a server that never learns of it. Whoever waits for such a leader still has none. */
  get #isLooking(): boolean {
    const { member, port } = this.#options;
    const { peer, election } = member;
    if (!UNANSWERED.some((state) => peer.matches(state))) return election?.chart.matches("looking") === true;
    const leader = port.contacts.get(peer.context.leader as ServerId);
    return leader !== undefined && (leader.isSilent || leader.latest?.leader !== peer.context.leader);
  }

  #standing(): Standing {
    const { peer } = this.#options.member;
    const hasRole = ["leading", "following", "observing"].some((role) => peer.matches(role));
    const disk = this.#writeBeats >= SLOW_AFTER_BEATS ? "slow" : "works";
    const isLooking = this.#isLooking;
    return {
      leader: hasRole && !isLooking ? peer.context.leader : null,
      isLooking,
      isEstablished: peer.state.endsWith(".broadcast"),
      disk: this.isDiskStalled ? "stalled" : disk,
      currentEpoch: peer.context.currentEpoch,
      zxid: standing(peer.context),
      acceptedEpoch: peer.context.acceptedEpoch,
    };
  }

  #perform(effect: SuspicionEffect): void {
    const { config, member, counters, report, storage } = this.#options;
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
        return member.peer.send({ type: "LEADER_LOST", reason: "the server that was elected has ended" });
      case "epoch.skip": {
        const { server, epoch } = effect;
        const message = "a server has accepted a later epoch and cannot join, so a new epoch begins";
        report({ level: "warn", message, data: { server, epoch } });
        this.#drawnBeats = 0;
        return member.peer.send({ type: "EPOCH_OVERTAKEN", epoch });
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
        if (member.peer.matches("following"))
          member.peer.send({ type: "LEADER_LOST", reason: "the server that was elected does not lead" });
        this.#drawnBeats = 0;
        if (member.election?.chart.matches("looking"))
          member.election.chart.send({ type: "APPOINTED", vote: effect.vote });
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
    const { member, environment } = this.#options;
    const { leader, learner } = member.roles;
    const reason = `a quorum has given up the leader: ${FAILINGS[failing]}`;
    if (leader !== null) return member.peer.send({ type: "QUORUM_LOST" });
    if (learner === null || failing !== "silent") return member.peer.send({ type: "LEADER_LOST", reason });
    const silentMs = Math.round(environment.monotonicMs() - learner.connection.link.lastHeardMs);
    learner.connection.lost(`nothing heard from the leader for ${silentMs} ms, and a quorum misses it too`);
  }
}
