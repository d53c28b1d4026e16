/**
 * Tells the operator if a quorum of the servers in zoo.cfg is there, but waits for other servers
 * with data (spec/ensemble/witnesses.ts).
 */
import { type Standing, standingShownBy, WORTH } from "../../../../spec/ensemble/standing.ts";
import { lacksWitnesses } from "../../../../spec/peer/setup.ts";
import { isQuorum, type QuorumConfig, votersOf } from "../../../../spec/quorum.ts";
import type { LocalStatus } from "../../../../spec/suspicion/cluster-view.ts";
import type { ServerId, Vote } from "../../../../spec/vocabulary.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import type { ServerConfig } from "../../config/config.ts";
import { explainWait, type WaitForData } from "../../config/operator-advice.ts";
import type { EnsembleMembership } from "../membership/ensemble-membership.ts";
import type { OwnStanding } from "../services/own-standing.ts";
import type { PeerChart } from "../services/peer-chart.ts";

export interface WitnessWatchOptions {
  readonly config: ServerConfig;
  readonly environment: Pick<Environment, "monotonicMs">;
  readonly logger: Logger;
  readonly peer: PeerChart;
  readonly standing: Pick<OwnStanding, "current">;
  readonly membership: Pick<EnsembleMembership, "quorum" | "peerQuorums">;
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
    const wait = this.#lastingWait;
    return wait === null ? [] : [explainWait(wait, this.#options.config)];
  }

  /** Called every half tick. */
  tick(): void {
    const { config, environment, logger, peer } = this.#options;
    this.#sinceMs = this.#wait === null ? null : (this.#sinceMs ?? environment.monotonicMs());
    if (peer.hasTag("established")) this.#logged = null;

    const wait = this.#lastingWait;
    if (wait === null) return;

    const message = explainWait(wait, config);
    if (message === this.#logged) return;
    this.#logged = message;

    // The servers of a new ensemble may well start one after the other.
    const level = wait.cause === "new ensemble" ? "warn" : "error";
    logger({ level, message, data: { code: "EMPTY_SERVER" } });
  }

  get #lastingWait(): WaitForData | null {
    const nowMs = this.#options.environment.monotonicMs();
    return nowMs - (this.#sinceMs ?? nowMs) < REPORT_AFTER_MS ? null : this.#wait;
  }

  get #wait(): WaitForData | null {
    const { peer, isLooking } = this.#options;
    if (peer.matches("leading.discovery")) return this.#ownWait();

    const awaitsLeader =
      peer.matches("following.discovery.awaitingLeaderInfo") ||
      peer.matches("following.synchronization.awaitingPlan");
    return isLooking() || awaitsLeader ? this.#waitAsSeenFromHere() : null;
  }

  #ownWait(): WaitForData | null {
    const { context } = this.#options.peer;
    if (!lacksWitnesses(context)) return null;

    const { self, pastVoters, standings } = context;
    const voters = [...new Set(pastVoters.flatMap(({ quorum }) => quorum.voters))];
    return sparingMembers(waitAmong(voters, (id) => standings[id] ?? null, [self]));
  }

  /**
   * Only a leader is told who has joined it. The other servers go by their election ports, and by
   * their candidate's quorum rule: their own may lack a reconfig, or the voters before an edit.
   */
  #waitAsSeenFromHere(): WaitForData | null {
    const { config, membership, peer, standing, isLooking, vote } = this.#options;
    const self = config.serverId;
    const candidate = vote()?.leader ?? self;
    const rule = membership.peerQuorums.get(candidate) ?? membership.quorum;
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
    const wait = sparingMembers(waitAmong(voters, standingOf, [canWaive ? self : candidate]));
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
      return standingShownBy({ peerEpoch: heartbeat.currentEpoch, zxid: heartbeat.zxid });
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

/** While a member is stopped for the command, the empty servers could elect a restored one. */
function sparingMembers(wait: WaitForData): WaitForData {
  const { empty, restored } = wait;
  return restored.length > 0 && empty.length > 0 ? { ...wait, commandOn: empty } : wait;
}
