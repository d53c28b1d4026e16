/**
 * Tells the operator if a quorum of the servers in zoo.cfg is there, but waits for other servers
 * with data (spec/ensemble/witnesses.ts).
 */
import { type Standing, standingShownBy, WORTH } from "../../../../spec/ensemble/standing.ts";
import { lacksWitnesses } from "../../../../spec/peer/setup.ts";
import { isQuorum, type QuorumConfig, votersOf } from "../../../../spec/quorum.ts";
import type { LocalStatus } from "../../../../spec/suspicion/cluster-view.ts";
import { counterOf, type ServerId, type Vote, type Zxid } from "../../../../spec/vocabulary.ts";
import type { Environment, Logger, LogMessage } from "../../../common/io/environment.ts";
import type { ServerConfig } from "../../config/config.ts";
import {
  explainMissedReconfig,
  explainWait,
  type WaitForData,
} from "../../config/operator-advice.ts";
import type { EnsembleMembership } from "../membership/ensemble-membership.ts";
import type { OwnStanding } from "../services/own-standing.ts";
import type { PeerChart } from "../services/peer-chart.ts";

export interface WitnessWatchOptions {
  readonly config: ServerConfig;
  readonly environment: Pick<Environment, "monotonicMs">;
  readonly logger: Logger;
  readonly peer: PeerChart;
  readonly standing: Pick<OwnStanding, "current">;
  readonly membership: Pick<EnsembleMembership, "quorum" | "current" | "ofPeers">;
  reaches(id: ServerId): boolean;

  /** Whether this server has no leader that knows of its election. */
  isLooking(): boolean;

  /** This server's vote in its last election; null if it is standalone. */
  vote(): Vote | null;

  /** A server's latest heartbeat, if it sends any. */
  heartbeatOf(id: ServerId): LocalStatus | null;
}

/** The standing of a voter; null if it is absent. */
type StandingOf = (id: ServerId) => Standing | null;

/** A shorter wait is part of an ordinary start. */
const REPORT_AFTER_MS = 1000;

export class WitnessWatch {
  readonly #options: WitnessWatchOptions;

  /** When the present wait was first noticed, in monotonic ms. */
  #sinceMs: number | null = null;

  /** The last message in the log, until this server serves. Each election repeats the wait. */
  #logged: string | null = null;

  constructor(options: WitnessWatchOptions) {
    this.#options = options;
  }

  /** For the operator: the message about the present wait, if there is one. */
  get troubles(): string[] {
    const report = this.#lastingReport;
    return report === null ? [] : [report.message];
  }

  /** Called every half tick. */
  tick(): void {
    const { environment, logger, peer } = this.#options;
    this.#sinceMs = this.#report === null ? null : (this.#sinceMs ?? environment.monotonicMs());
    if (peer.hasTag("established")) this.#logged = null;

    const report = this.#lastingReport;
    if (report === null || report.message === this.#logged) return;

    this.#logged = report.message;
    logger(report);
  }

  get #lastingReport(): LogMessage | null {
    const nowMs = this.#options.environment.monotonicMs();
    return nowMs - (this.#sinceMs ?? nowMs) < REPORT_AFTER_MS ? null : this.#report;
  }

  get #report(): LogMessage | null {
    const { config, peer, isLooking } = this.#options;
    const leads = peer.matches("leading.discovery");
    const awaitsLeader =
      peer.matches("following.discovery.awaitingLeaderInfo") ||
      peer.matches("following.synchronization.awaitingPlan");
    if (!leads && !awaitsLeader && !isLooking()) return null;

    // No command is named then, because it would give up the writes of servers that are running.
    const ahead = this.#aheadOfCandidate();
    if (ahead.length > 0) {
      const message = explainMissedReconfig(this.#candidate, ahead);
      return { level: "warn", message, data: { code: "MISSED_RECONFIG" } };
    }

    const wait = this.#waitOfRivals() ?? (leads ? this.#ownWait() : this.#waitAsSeenFromHere());
    if (wait === null) return null;

    // The servers of a new ensemble may well start one after the other.
    const level = wait.cause === "new ensemble" ? "warn" : "error";
    return { level, message: explainWait(wait, config), data: { code: "EMPTY_SERVER" } };
  }

  get #candidate(): ServerId {
    return this.#options.vote()?.leader ?? this.#options.config.serverId;
  }

  /** The present members that know of a reconfig that the candidate's history lacks. */
  #aheadOfCandidate(): ServerId[] {
    const { config, membership, vote } = this.#options;
    const history = vote();
    if (history === null || standingShownBy(history) !== "member") return [];

    const versionOf = (id: ServerId) => (membership.ofPeers.get(id) ?? membership.current).version;

    // The version of a reconfig is its zxid. One with the counter 0 is a copy of a file.
    const isLater = (version: number) => version > history.zxid && counterOf(version as Zxid) > 0;
    return [config.serverId, ...membership.ofPeers.keys()]
      .filter((id) => this.#standingOf(id) === "member" && isLater(versionOf(id)))
      .sort((one, other) => one - other);
  }

  #ownWait(): WaitForData | null {
    const { context } = this.#options.peer;
    if (!lacksWitnesses(context)) return null;

    const { self, pastVoters, standings } = context;
    const voters = [...new Set(pastVoters.flatMap(({ quorum }) => quorum.voters))];
    return waitAmong(voters, (id) => standings[id] ?? null, [self]);
  }

  /**
   * Members and restored servers do not join each other, and both lack witnesses. The command is
   * for the members: on an empty server, it could let a restored one lead instead.
   */
  #waitOfRivals(): WaitForData | null {
    const { quorum } = this.#options.membership;
    const standingOf: StandingOf = (id) => this.#standingOf(id);
    const isMember = (id: ServerId) => WORTH[standingOf(id) ?? "lost"].history === "witness";
    const members = quorum.voters.filter(isMember);
    const wait = waitAmong(quorum.voters, standingOf, members);

    const areRivals = members.length > 0 && wait.restored.length > 0;
    const mayElectMember = isQuorum(quorum, (id) => isMember(id) || wait.empty.includes(id));
    return areRivals && mayElectMember && isQuorum(quorum, (id) => !isMember(id)) ? wait : null;
  }

  /**
   * Only a leader is told who has joined it. The other servers go by their election ports, and by
   * their candidate's quorum rule: their own may lack a reconfig, or the voters before an edit.
   */
  #waitAsSeenFromHere(): WaitForData | null {
    const { config, membership, peer, standing, isLooking } = this.#options;
    const self = config.serverId;
    const candidate = this.#candidate;
    const rule = membership.ofPeers.get(candidate)?.quorum ?? membership.quorum;
    const { also = [], ...current } = rule;
    const voters = votersOf(rule);
    const standingOf: StandingOf = (id) => this.#standingOf(id);

    // Without a quorum, the servers wait as Apache's do, and no command would help.
    const isAbsent = (id: ServerId) => standingOf(id) === null;
    if (!isQuorum(current, (id) => !isAbsent(id))) return null;

    // The command gives an empty server its vote. A corrupt one needs a repair instead.
    const isLost = (id: ServerId) => standingOf(id) === "lost";
    if (!isQuorum(current, (id) => !isAbsent(id) && !isLost(id))) {
      const empty = voters.filter((id) => isLost(id) && !(id === self && peer.context.damaged));
      return config.autoCreate || empty.length === 0 ? null : waitAmong(voters, standingOf, empty);
    }

    // After a change of zoo.cfg, the election itself needs a quorum of the earlier voters too. The
    // command makes only its own server forget them.
    if (isLooking()) {
      const areAbsent = (quorum: QuorumConfig) => isQuorum(quorum, isAbsent);
      const forgetter = membership.quorum.also?.some(areAbsent) ? self : candidate;
      return also.some(areAbsent) ? waitAmong(voters, standingOf, [forgetter]) : null;
    }

    // The command changes the standing of neither a restored nor a corrupt server.
    const canWaive = WORTH[standing.current].votesFor === "anybody";
    const wait = waitAmong(voters, standingOf, [canWaive ? self : candidate]);
    const isNoWitness = (id: ServerId) => WORTH[standingOf(id) ?? "lost"].history !== "witness";
    if ([current, ...also].some((quorum) => isQuorum(quorum, isNoWitness))) return wait;

    const withholdsPromise = peer.context.newEpoch > 0 && !peer.context.trustsLeader;
    return withholdsPromise ? { ...wait, cause: "unchecked leader" } : null;
  }

  #standingOf(id: ServerId): Standing | null {
    const { config, standing, reaches, vote, heartbeatOf } = this.#options;
    if (id === config.serverId) return standing.current;
    if (!reaches(id)) return null;

    const heartbeat = heartbeatOf(id);
    if (heartbeat !== null) {
      // A server that is still loading its data shows none.
      const shown = standingShownBy({ peerEpoch: heartbeat.currentEpoch, zxid: heartbeat.zxid });
      const awaitsDisk = heartbeat.leader === null && !heartbeat.isLooking;
      return shown === "empty" && awaitsDisk ? null : shown;
    }

    // Apache's servers send no heartbeats, but the vote for one shows its history.
    const own = vote();
    return own?.leader === id ? standingShownBy(own) : "member";
  }
}

function waitAmong(
  voters: readonly ServerId[],
  standingOf: StandingOf,
  commandOn: readonly ServerId[],
): WaitForData {
  const having = (...standings: (Standing | null)[]): ServerId[] =>
    voters.filter((id) => standings.includes(standingOf(id)));

  const absent = having(null);
  const empty = having("empty", "declaredNew", "lost");
  const restored = having("restored", "ranAlone");
  const cause = absent.length + empty.length === voters.length ? "new ensemble" : "lost writes";
  return { absent, empty, restored, cause, commandOn };
}
