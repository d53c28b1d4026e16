/**
 * This server's election port: manages channels over its sockets, and checks notifications before
 * they count.
 */
import type { PeerState, ServerId, Vote } from "../../../../spec/vocabulary.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import type { Heartbeat } from "../../../common/protocol/quorum/heartbeat.ts";
import {
  NOTIFICATION_VERSION,
  type Notification,
  notificationText,
} from "../../../common/protocol/quorum/notification.ts";
import type { MessageLog } from "../../../common/telemetry/message-log.ts";
import type { Tracer } from "../../../common/telemetry/tracer.ts";
import type { ServerConfig } from "../../config/config.ts";
import type { EnsembleIdentity } from "../membership/ensemble-identity.ts";
import type { EnsembleMembership } from "../membership/ensemble-membership.ts";
import { PeerConfigurations } from "../membership/peer-configurations.ts";
import { implausibleVote } from "../plausibility-checks.ts";
import type { RoleNotifications } from "../role-services.ts";
import { FailureDetector } from "../suspicion/failure-detector.ts";
import { ElectionChannels } from "./election-channels.ts";
import type { ElectionRole } from "./election-role.ts";

/**
 * `isInAnyRound`: whether the vote of an Apache server counts even if it names an earlier round.
 */
export type DeliverVote = (isInAnyRound: boolean) => void;

export interface ElectionPortOptions {
  readonly config: ServerConfig;
  readonly membership: EnsembleMembership;
  readonly identity: Pick<EnsembleIdentity, "id" | "refuses">;
  readonly environment: Environment;
  readonly logger: Logger;
  effects(): Effects;
  newSocket(): number;
  readonly tracer: Tracer | null;
  readonly messages: MessageLog;
  /** The receiver of notifications. */
  role(): ElectionRole;
  /** Called for the vote of a LOOKING server, which reaches the role when `deliver` is called. */
  voted(from: ServerId, deliver: DeliverVote): void;
  /** The interval of heartbeats in ms. */
  readonly beatMs: number;
  /**
   * Called when a server that sends heartbeats is heard for the first time, or again. It should get
   * one at once.
   */
  met(peer: ServerId): void;
}

/** A silent voter is called again after so many beats. */
const RENEWAL_BEATS = 5;
/** So is a voter that has never sent a heartbeat and has no channel. */
const STRANGER_BEATS = 50;

/** `others`: how many other addresses the server has. */
export function connectTimeoutMs(config: ServerConfig, others: number): number {
  const { cnxTimeoutMs, addressCheckEnabled, addressCheckTimeoutMs } = config;
  return others > 0 && addressCheckEnabled
    ? Math.min(cnxTimeoutMs, addressCheckTimeoutMs)
    : cnxTimeoutMs;
}

export class ElectionPort implements RoleNotifications {
  readonly channels: ElectionChannels;
  /** For the servers that have asked for heartbeats. */
  readonly detectors = new Map<ServerId, FailureDetector>();
  readonly #options: ElectionPortOptions;
  /** The servers that the election chart takes for reachable. */
  readonly #up = new Set<ServerId>();
  #beats = 0;
  readonly #configurations: PeerConfigurations;

  constructor(options: ElectionPortOptions) {
    this.#options = options;
    this.#configurations = new PeerConfigurations(options.membership, options.logger);
    this.channels = this.#openChannels();
  }

  get hasHeartbeats(): boolean {
    const { suspectAfterMs, standalone } = this.#options.config;
    return suspectAfterMs > 0 && !standalone;
  }

  /** Whether there is a channel to this server that has not fallen silent. */
  reaches(peer: ServerId): boolean {
    return this.channels.reaches(peer) && this.detectors.get(peer)?.isOverdue !== true;
  }

  /**
   * Counts a beat, and replaces the channels to silent `voters`. Most beats do not ask for these.
   */
  beat(voters: () => readonly ServerId[]): void {
    this.#beats++;
    const needed = (peer: ServerId): boolean => voters().includes(peer);
    if (this.#beats % STRANGER_BEATS === 0) {
      for (const peer of voters()) {
        if (!this.detectors.has(peer) && !this.channels.reaches(peer)) this.channels.renew(peer);
      }
    }
    for (const [peer, detector] of this.detectors) {
      detector.beat();
      this.#tellReach(peer);
      if (!detector.isSilent) continue;
      // Of a voter and an observer, only the observer calls.
      if (needed(peer) && detector.quietBeats % RENEWAL_BEATS === 1) {
        this.channels.renew(peer);
      } else if (!needed(peer) && !this.channels.reaches(peer)) {
        this.detectors.delete(peer);
      }
    }
  }

  /** `heartbeat`: the one for a peer that this server hears. */
  tell(peer: ServerId, heartbeat: Heartbeat): void {
    this.channels.beat(peer, this.reaches(peer) ? heartbeat : { ...heartbeat, hearsUs: false });
  }

  connect(to: ServerId): void {
    this.channels.connect(to);
  }

  send(to: ServerId, state: PeerState, vote: Vote): void {
    const { tracer, messages } = this.#options;
    tracer?.voted(to, state, vote);
    messages.record("sent", to, notificationText(state, vote.leader), vote.zxid);
    this.channels.send(to, this.#notification(state, vote));
  }

  #notification(state: PeerState, vote: Vote): Notification {
    const { membership, config, identity } = this.#options;
    const beats = this.hasHeartbeats && { wantsHeartbeats: true as const };
    const ours = { ...beats, sender: { sid: config.serverId, ensemble: identity.id } };
    return {
      state,
      vote,
      version: NOTIFICATION_VERSION,
      config: membership.newLeaderText,
      ...ours,
    };
  }

  /**
   * Whether this server votes in a configuration that the peer has sent and that differs from the
   * own one.
   */
  countsOnSelf(peer: ServerId): boolean {
    return this.#configurations.votersOf(peer).includes(this.#options.config.serverId);
  }

  #openChannels(): ElectionChannels {
    const { config, membership, environment, logger, effects, newSocket } = this.#options;
    return new ElectionChannels({
      self: config.serverId,
      addressOf: (id) => membership.addresses.of(id),
      introduced: (id, addresses) => membership.addresses.introduced(id, addresses),
      logger,
      introductionLimitMs: config.tickTimeMs * config.syncLimitTicks,
      nowMs: () => environment.monotonicMs(),
      failed: (id) => membership.addresses.failed(id),
      connect: ({ host, electionPort: port, others }) => {
        const socket = newSocket();
        const timeoutMs = connectTimeoutMs(config, others.length);
        effects().push({ type: "socket.connect", socket, host, port, to: "election", timeoutMs });
        return socket;
      },
      write: (socket, bytes) => void effects().push({ type: "socket.write", socket, bytes }),
      close: (socket) => void effects().push({ type: "socket.close", socket }),
      destroy: (socket) => void effects().push({ type: "socket.destroy", socket }),
      isForeign: ({ sid, ensemble }, address) =>
        this.#options.identity.refuses(sid, address, ensemble),
      notified: (from, notification) => this.#notified(from, notification),
      heartbeat: (from, heartbeat) => this.#heard(from, heartbeat),
      greeting: () => {
        const { greeting } = this.#options.role();
        return greeting && this.#notification(greeting.state, greeting.vote);
      },
      up: (peer) => {
        if (this.reaches(peer)) this.#up.delete(peer);
        this.#tellReach(peer);
      },
      down: (peer) => {
        this.detectors.get(peer)?.disconnected();
        this.#up.delete(peer);
        this.#options.role().chart.send({ type: "CHANNEL_DOWN", peer });
      },
    });
  }

  #notified(
    from: ServerId,
    { vote, state, config, wantsHeartbeats, sender }: Notification,
  ): string | null {
    const implausible = implausibleVote(vote);
    if (implausible !== null) return implausible;
    if (wantsHeartbeats) {
      this.#heard(from, null);
    } else {
      this.detectors.delete(from);
    }
    this.#tellReach(from);
    this.#options.messages.record("received", from, notificationText(state, vote.leader), vote.zxid);
    // A server that no member lists may ask for the leader, but cannot name one.
    if (state !== "LOOKING" && !this.#options.membership.knows(from)) return null;
    const quorum = this.#configurations.heard(from, config);
    const role = this.#options.role();
    if (state !== "LOOKING") {
      role.heard(from, vote, state, quorum);
    } else {
      this.#options.voted(from, (isInAnyRound) => {
        const electionEpoch =
          isInAnyRound && sender === undefined
            ? Math.max(vote.electionEpoch, role.chart.context.round)
            : vote.electionEpoch;
        role.heard(from, { ...vote, electionEpoch }, state, quorum);
      });
    }
    return null;
  }

  #heard(from: ServerId, heartbeat: Heartbeat | null): void {
    if (!this.hasHeartbeats) return;
    // Its history may become a vote of this server.
    const vote = heartbeat && {
      leader: from,
      zxid: heartbeat.zxid,
      peerEpoch: heartbeat.currentEpoch,
      electionEpoch: 0,
    };
    if (vote !== null && implausibleVote(vote) !== null) return;
    const { beatMs, config } = this.#options;
    const known = this.detectors.get(from);
    const detector =
      known ?? new FailureDetector(beatMs, config.syncLimitTicks * config.tickTimeMs);
    const isNew = known === undefined || known.isSilent;
    this.detectors.set(from, detector);
    detector.heard(heartbeat);
    this.#tellReach(from);
    if (isNew) this.#options.met(from);
  }

  #tellReach(peer: ServerId): void {
    const isUp = this.reaches(peer);
    if (isUp === this.#up.has(peer)) return;
    if (isUp) {
      this.#up.add(peer);
    } else {
      this.#up.delete(peer);
    }
    this.#options.role().chart.send({ type: isUp ? "CHANNEL_UP" : "CHANNEL_DOWN", peer });
  }
}
