/**
 * Runs the suspicion chart: at each beat it collects what this server knows of itself and has heard of the others,
 * sends its heartbeats, and passes the verdict to the chart (spec/suspicion).
 */

import { standing } from "../../../../spec/peer/setup.ts";
import { type QuorumConfig, votersOf } from "../../../../spec/quorum.ts";
import { divergenceOf } from "../../../../spec/suspicion/divergence.ts";
import {
  type Failing,
  type Outlook,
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
import { implausibleAcceptedEpoch } from "../plausibility-checks.ts";
import type { Replica } from "../replica.ts";
import { BEATS_OF_SILENCE, type Contact } from "./contact.ts";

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

/** A leader that waits for followers no longer votes, so votes may never show a quorum for it. */
const AWAITED_AFTER_BEATS = 2;
const OVERTAKEN_AFTER_BEATS = 20;
/** While a server restarts, it is often true for a moment that nobody can lead. That is no reason for an alarm. */
const CONSTRAINED_AFTER_BEATS = 20;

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
  /** For how many beats in a row heartbeats could have decided the election. */
  #undecidedBeats = 0;
  /** When each link was last heard, as of the last beat. */
  readonly #heardMs = new WeakMap<PacketLink, number>();
  #overtakenBeats = 0;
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
    const { contacts } = this.#options.port;
    return [...contacts].flatMap(([id, { isSilent, latest }]) =>
      !isSilent && latest?.currentEpoch === NO_EPOCH ? id : [],
    );
  }

  /** To be called after everything that has arrived was read. */
  beat(): void {
    const { config, member, port } = this.#options;
    if (member.peer.done) return;
    this.#watchDisk();
    if (!port.hasHeartbeats) return;
    port.beat(votersOf(member.quorum).filter((id) => id !== config.serverId && !this.#mayBeDeafTo(id)));
    this.#watchLinks();
    if (this.#hasElectedTheDead)
      member.peer.send({ type: "LEADER_LOST", reason: "the server that was elected has ended" });
    member.roles.leader?.pingLearners((sid) => port.contacts.has(sid));
    const verdict = this.#afterVotes(verdictOf(this.#outlook()));
    const isNews =
      verdict.type !== this.#lastVerdict || verdict.type === "LEADER_DESERTED" || verdict.type === "LEADER_APPOINTED";
    this.#lastVerdict = verdict.type;
    if (isNews) this.chart.send(verdict);
    this.#compareTrees();
    this.#compareEpochs();
    this.tell(port.contacts.keys());
  }

  #compareTrees(): void {
    const { member, port, replica } = this.#options;
    if (!member.peer.state.endsWith(".broadcast")) return;
    const peers = [...port.contacts].flatMap(([id, { isSilent, latest }]) =>
      !isSilent && latest?.isEstablished ? { ...latest, id } : [],
    );
    const zxid = divergenceOf(member.quorum, replica.comparison, peers);
    if (zxid !== null) member.peer.send({ type: "TREE_DIFFERS", zxid });
  }

  /**
   * A server can have accepted an epoch that nobody has established, or a flipped bit can say so. A leader that fails,
   * because others have really gone on to that epoch, is replaced before this counts.
   */
  #compareEpochs(): void {
    const { member, port, report } = this.#options;
    const own = member.peer.context.acceptedEpoch;
    const isAhead = ({ isSilent, latest }: Contact): boolean =>
      !isSilent &&
      latest?.hearsUs === true &&
      latest.acceptedEpoch > own &&
      implausibleAcceptedEpoch(latest.acceptedEpoch, own, true) === null;
    const works = member.peer.matches("leading.broadcast") && this.chart.matches("leader.trusting");
    const ahead = works ? [...port.contacts].find(([, contact]) => isAhead(contact)) : undefined;
    this.#overtakenBeats = ahead === undefined ? 0 : this.#overtakenBeats + 1;
    if (ahead === undefined || this.#overtakenBeats < OVERTAKEN_AFTER_BEATS) return;
    const [server, { acceptedEpoch: epoch, currentEpoch }] = [ahead[0], ahead[1].latest!];
    if (currentEpoch > own) {
      const message =
        "A server has the history of a later epoch, as if it alone had been restored from a backup. Stop it, or it wins the next election and replaces the data of this ensemble.";
      if (this.#overtakenBeats === OVERTAKEN_AFTER_BEATS)
        report({ level: "error", message, data: { code: "OTHER_HISTORY", server, epoch: currentEpoch } });
      return;
    }
    const message = "a server has accepted a later epoch and cannot join, so a new epoch begins";
    report({ level: "warn", message, data: { server, epoch } });
    member.peer.send({ type: "EPOCH_OVERTAKEN", epoch });
  }

  /** Sends a heartbeat to these servers. */
  tell(peers: Iterable<ServerId>): void {
    const { member, port, replica } = this.#options;
    const { acceptedEpoch } = member.peer.context;
    const status = { ...statusOf(this.#outlook()), ...replica.comparison, acceptedEpoch };
    for (const id of peers) port.tell(id, status);
  }

  /** Votes come first, because Apache's servers take part in them. They need less time than a silence. */
  #afterVotes(verdict: Verdict): Verdict {
    const isAboutElection = verdict.type === "LEADER_APPOINTED" || verdict.type === "HISTORY_ELSEWHERE";
    this.#undecidedBeats = isAboutElection ? this.#undecidedBeats + 1 : 0;
    return isAboutElection && this.#undecidedBeats < this.#patienceFor(verdict) ? { type: "NO_LEADER" } : verdict;
  }

  #patienceFor(verdict: Verdict): number {
    if (verdict.type !== "LEADER_APPOINTED") return CONSTRAINED_AFTER_BEATS;
    const isAwaited = this.#options.port.contacts.get(verdict.vote.leader)?.latest?.isEstablished === false;
    return isAwaited ? AWAITED_AFTER_BEATS : BEATS_OF_SILENCE;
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
      peers: [...contacts].flatMap(([id, { isSilent, latest }]) =>
        isSilent || latest === null ? [] : { ...latest, id },
      ),
      others: port.channels.peers.filter((id) => contacts.get(id)?.latest == null && port.reaches(id)),
      followers: own.isEstablished ? (roles.leader?.followers().filter(isHeard) ?? null) : null,
      isLeaderSilent: learnsFrom === own.leader && leader?.isSilent === true && leader.linkQuietBeats >= leader.limit,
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

  /** The quorum port refuses connections, and the election connection has ended too. */
  get #hasElectedTheDead(): boolean {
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
    return {
      leader: hasRole && !this.#isLooking ? peer.context.leader : null,
      isLooking: this.#isLooking,
      isEstablished: peer.state.endsWith(".broadcast"),
      disk: this.isDiskStalled ? "stalled" : disk,
      currentEpoch: peer.context.currentEpoch,
      zxid: standing(peer.context),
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
      case "election.appoint": {
        counters.leaderAppointments++;
        const data = { leader: effect.vote.leader };
        report({ level: "info", message: "heartbeats have decided the election", data });
        if (member.peer.matches("following"))
          member.peer.send({ type: "LEADER_LOST", reason: "the server that was elected does not lead" });
        this.#undecidedBeats = 0;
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
