/**
 * Tells the operator if a quorum of the servers in zoo.cfg is there, but waits for other servers
 * with data (spec/ensemble/witnesses.ts).
 */
import { WORTH } from "../../../../spec/ensemble/standing.ts";
import { lacksWitnesses } from "../../../../spec/peer/setup.ts";
import { isQuorum, type QuorumConfig, votersOf } from "../../../../spec/quorum.ts";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import type { ServerConfig } from "../../config/config.ts";
import { explainWait, type WaitForData } from "../../config/operator-advice.ts";
import type { OwnStanding } from "../services/own-standing.ts";
import type { PeerChart } from "../services/peer-chart.ts";

export interface WitnessWatchOptions {
  readonly config: ServerConfig;
  readonly environment: Pick<Environment, "monotonicMs">;
  readonly logger: Logger;
  readonly peer: PeerChart;
  readonly standing: Pick<OwnStanding, "current">;
  readonly membership: { readonly quorum: QuorumConfig };
  reaches(id: ServerId): boolean;

  /** Whether this server has no leader that knows of its election. */
  isLooking(): boolean;

  /** The members whose heartbeats or votes show that they have no leader's history. */
  peersWithoutEpoch(): readonly ServerId[];
}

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
    logger({ level: wait.mayBeNew ? "warn" : "error", message, data: { code: "EMPTY_SERVER" } });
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

    const { pastVoters, standings } = context;
    const voters = [...new Set(pastVoters.flatMap(({ quorum }) => quorum.voters))];
    const isEmpty = (id: ServerId) =>
      id in standings && WORTH[standings[id]!].history !== "witness";
    const absent = voters.filter((id) => !(id in standings));
    const empty = voters.filter(isEmpty);
    return { absent, empty, mayBeNew: absent.length + empty.length === voters.length };
  }

  /** Only a leader is told who has joined it. The other servers go by their election ports. */
  #waitAsSeenFromHere(): WaitForData | null {
    const { config, membership, peer, standing, reaches, isLooking, peersWithoutEpoch } =
      this.#options;
    const { also = [], ...own } = membership.quorum;

    // Without a quorum, the servers wait as Apache's do, and no command would help.
    const isAbsent = (id: ServerId) => id !== config.serverId && !reaches(id);
    if (!isQuorum(own, (id) => !isAbsent(id))) return null;

    const isWitness = WORTH[standing.current].history === "witness";
    const withoutData = [...(isWitness ? [] : [config.serverId]), ...peersWithoutEpoch()];
    const isMissed = (id: ServerId) => isAbsent(id) || withoutData.includes(id);

    // After a change of zoo.cfg, the election itself needs a quorum of the earlier voters too.
    const withholdsPromise = peer.context.newEpoch > 0 && !peer.context.trustsLeader;
    const waits = isLooking()
      ? also.some((quorum) => isQuorum(quorum, isAbsent))
      : withholdsPromise || [own, ...also].some((quorum) => isQuorum(quorum, isMissed));
    if (!waits) return null;

    const voters = votersOf(membership.quorum);
    return {
      absent: voters.filter(isAbsent),
      empty: voters.filter((id) => isMissed(id) && !isAbsent(id)),
      mayBeNew: voters.every(isMissed),
    };
  }
}
