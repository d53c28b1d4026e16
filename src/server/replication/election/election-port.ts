/**
 * Connects the election to the network. `ElectionChannels` keeps one connection (a "channel") to
 * each peer, and `ElectionRole` counts the votes. This class stands between them: it checks
 * incoming notifications before they count, and adds this server's configuration and id to outgoing
 * ones.
 *
 * The channels also carry heartbeats, one per "beat" (400 ms by default). A `FailureDetector` for
 * each peer watches them, so that a peer with an open but silent channel counts as unreachable.
 */
import { BEATS_OF_SILENCE } from "../../../../spec/suspicion/suspicion.machine.ts";
import type { PeerState, ServerId, Vote } from "../../../../spec/vocabulary.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import type { Heartbeat } from "../../../common/protocol/quorum/heartbeat.ts";
import {
  NOTIFICATION_VERSION,
  type Notification,
  notificationText,
} from "../../../common/protocol/quorum/notification.ts";
import {
  APACHE,
  OWN_VERSION,
  type PeerVersion,
  versionOfVote,
} from "../../../common/protocol/quorum/peer-version.ts";
import type { MessageLog } from "../../../common/telemetry/message-log.ts";
import type { Tracer } from "../../../common/telemetry/tracer.ts";
import type { ServerConfig } from "../../config/config.ts";
import { implausibleVote } from "../links/plausibility-checks.ts";
import type { EnsembleIdentity } from "../membership/ensemble-identity.ts";
import type { EnsembleMembership } from "../membership/ensemble-membership.ts";
import { PeerConfigurations } from "../membership/peer-configurations.ts";
import type { OwnHistory } from "../services/own-history.ts";
import type { RoleNotifications } from "../services/role-services.ts";
import { ElectionChannels } from "./election-channels.ts";
import type { ElectionRole } from "./election-role.ts";
import { FailureDetector } from "./failure-detector.ts";

/**
 * Passes a vote that has arrived to the election.
 * @param options.inAnyRound whether the vote of an Apache server counts even if it names an earlier
 * round
 */
export type DeliverVote = (options: { readonly inAnyRound: boolean }) => void;

export interface ElectionPortOptions {
  readonly config: ServerConfig;
  readonly membership: EnsembleMembership;
  readonly identity: Pick<EnsembleIdentity, "id" | "refuses">;
  readonly history: Pick<OwnHistory, "ignores">;
  readonly environment: Environment;
  readonly logger: Logger;
  effects(): Effects;
  newSocket(): number;
  readonly tracer: Tracer | null;
  readonly messages: MessageLog;

  /** The receiver of notifications. */
  role(): ElectionRole;

  /**
   * Called for the vote of a LOOKING server, which reaches the role when `deliver` is called. A
   * transfer of the leadership delays the vote of its successor in this way.
   */
  voted(from: ServerId, deliver: DeliverVote): void;

  /** The interval of heartbeats in ms. */
  readonly beatMs: number;

  /**
   * Called when a server that sends heartbeats appears, or comes back from a silence. It should get
   * a heartbeat at once.
   */
  peerAppeared(peer: ServerId): void;
}

/**
 * Time limit for opening a connection to another server. It is shorter if there are `others`,
 * further addresses of that server to try.
 */
export function connectTimeoutMs(config: ServerConfig, others: number): number {
  const { cnxTimeoutMs, addressCheckEnabled, addressCheckTimeoutMs } = config;
  return others > 0 && addressCheckEnabled
    ? Math.min(cnxTimeoutMs, addressCheckTimeoutMs)
    : cnxTimeoutMs;
}

export class ElectionPort implements RoleNotifications {
  readonly channels: ElectionChannels;

  /** One for each server that has asked for heartbeats. Apache's servers do not. */
  readonly detectors = new Map<ServerId, FailureDetector>();

  readonly #options: ElectionPortOptions;
  readonly #configurations: PeerConfigurations;

  /** The servers that the election chart takes for reachable. */
  readonly #reachable = new Set<ServerId>();

  /** What each member ran when it sent its last notification. */
  readonly #versions = new Map<ServerId, PeerVersion>();

  #beats = 0;

  constructor(options: ElectionPortOptions) {
    this.#options = options;
    this.#configurations = new PeerConfigurations(options.membership, options.logger);
    this.channels = this.#openChannels();
  }

  /** Whether this server sends and watches heartbeats. */
  get hasHeartbeats(): boolean {
    const { suspectAfterMs, standalone } = this.#options.config;
    return suspectAfterMs > 0 && !standalone;
  }

  /** Whether there is a channel to this server that has not fallen silent. */
  reaches(peer: ServerId): boolean {
    return this.channels.reaches(peer) && this.detectors.get(peer)?.isOverdue !== true;
  }

  /**
   * What a member was last seen running; null if it has sent no vote yet. Every member sends its
   * votes to all voters, so a leader knows this of its observers too.
   */
  versionOf(peer: ServerId): PeerVersion | null {
    return this.#versions.get(peer) ?? null;
  }

  /**
   * Counts a beat. Once per `suspectAfter`, it connects again to each voter that is silent.
   * @param voters returns the servers to stay connected to; a function, because most beats do not
   * need them
   */
  beat(voters: () => readonly ServerId[]): void {
    this.#beats++;

    // Without an election, nothing else would connect to a voter that was down at the last one.
    if (this.#beats % BEATS_OF_SILENCE === 0) {
      for (const peer of voters()) {
        if (!this.detectors.has(peer) && !this.channels.reaches(peer)) this.channels.renew(peer);
      }
    }

    for (const [peer, detector] of this.detectors) {
      detector.beat();
      this.#updateReachability(peer);
      if (!detector.isSilent) continue;

      // A silent channel may be broken without being closed. Only those to voters are replaced: an
      // observer that comes back connects by itself, so it can be forgotten until then.
      if (voters().includes(peer)) {
        if (detector.quietBeats % BEATS_OF_SILENCE === 1) this.channels.renew(peer);
      } else if (!this.channels.reaches(peer)) {
        this.detectors.delete(peer);
      }
    }
  }

  /**
   * Whether a server that sends heartbeats has no channel any more, as if its process has ended.
   */
  hasEnded(peer: ServerId): boolean {
    return this.detectors.has(peer) && !this.channels.reaches(peer);
  }

  /** Sends a heartbeat, which also tells the peer whether its own messages arrive here. */
  sendHeartbeat(peer: ServerId, heartbeat: Heartbeat): void {
    this.channels.sendHeartbeat(
      peer,
      this.reaches(peer) ? heartbeat : { ...heartbeat, hearsUs: false },
    );
  }

  /** Opens a channel if there is none, or none that answers. */
  connect(to: ServerId): void {
    this.channels.connect(to);
  }

  /** Sends this server's vote. */
  send(to: ServerId, state: PeerState, vote: Vote): void {
    const { tracer, messages } = this.#options;
    tracer?.voted(to, state, vote);
    messages.record("sent", to, notificationText(state, vote.leader), vote.zxid);
    this.channels.send(to, this.#notification(state, vote));
  }

  #notification(state: PeerState, vote: Vote): Notification {
    const { membership, config, identity } = this.#options;
    return {
      state,
      vote,
      version: NOTIFICATION_VERSION,
      config: membership.newLeaderText,
      ...(this.hasHeartbeats && { wantsHeartbeats: true }),
      sender: { sid: config.serverId, ensemble: identity.id },
      pastVoters: membership.pastVoters,
      senderVersion: OWN_VERSION,
    };
  }

  /**
   * Whether the peer has sent a configuration that differs from this server's, and in which this
   * server votes. If that peer leads, it may need this server for its quorum.
   */
  countsOnSelf(peer: ServerId): boolean {
    return this.#configurations.votersOf(peer).includes(this.#options.config.serverId);
  }

  #openChannels(): ElectionChannels {
    const { config, membership, environment, logger, effects, newSocket } = this.#options;

    return new ElectionChannels({
      self: config.serverId,
      addressOf: (id) => membership.addresses.of(id),
      introduced: (id, addresses) => membership.addresses.addIntroduction(id, addresses),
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
      write: (socket, bytes) => {
        effects().push({ type: "socket.write", socket, bytes });
      },
      close: (socket) => {
        effects().push({ type: "socket.close", socket });
      },
      destroy: (socket) => {
        effects().push({ type: "socket.destroy", socket });
      },

      isForeign: ({ sid, ensemble }, address) =>
        this.#options.identity.refuses(sid, address, ensemble),
      notified: (from, notification) => this.#notified(from, notification),
      heartbeat: (from, heartbeat) => this.#recordSignOfLife(from, heartbeat),
      greeting: () => {
        const { greeting } = this.#options.role();
        return greeting && this.#notification(greeting.state, greeting.vote);
      },

      up: (peer) => {
        // The chart is told of every new channel, even if it takes the peer for reachable already.
        if (this.reaches(peer)) this.#reachable.delete(peer);
        this.#updateReachability(peer);
      },
      down: (peer) => {
        this.detectors.get(peer)?.disconnected();
        this.#reachable.delete(peer);
        this.#options.role().reachabilityChanged(peer, { isReachable: false });
      },
    });
  }

  /**
   * Checks a notification, and passes its vote to the election.
   * @returns why the notification is invalid and its channel must be closed, or null
   */
  #notified(from: ServerId, notification: Notification): string | null {
    const { vote, state, config, wantsHeartbeats, sender } = notification;

    // The election would adopt an impossible round or epoch, and spread it to all servers.
    const problem = implausibleVote(vote);
    if (problem !== null) return problem;

    // The peer may have been restarted as a server without heartbeats, whose silence means nothing.
    if (wantsHeartbeats) {
      this.#recordSignOfLife(from, null);
    } else {
      this.detectors.delete(from);
    }
    this.#updateReachability(from);
    this.#options.messages.record(
      "received",
      from,
      notificationText(state, vote.leader),
      vote.zxid,
    );

    if (this.#options.membership.knows(from)) this.#versions.set(from, versionOfVote(notification));

    // A server that is still loading its data has not read the id of its ensemble. So it cannot
    // tell yet whether a sender that names an ensemble belongs to another one.
    const role = this.#options.role();
    if (role.chart.matches("idle") && sender?.ensemble) return null;

    // A server that no member lists may ask for the leader, but cannot name one.
    if (state !== "LOOKING" && !this.#options.membership.knows(from)) return null;

    if (this.#options.history.ignores(vote, { isLooking: state === "LOOKING" })) return null;

    const quorum = this.#configurations.record(from, config);
    if (state !== "LOOKING") {
      role.receiveVote(from, vote, state, quorum);
      return null;
    }

    const isApache = versionOfVote(notification) === APACHE;
    this.#options.voted(from, ({ inAnyRound }) => {
      const electionEpoch =
        inAnyRound && isApache
          ? Math.max(vote.electionEpoch, role.chart.context.round)
          : vote.electionEpoch;
      role.receiveVote(from, { ...vote, electionEpoch }, state, quorum);
    });
    return null;
  }

  /** A peer that takes part in heartbeats has sent one, or (null) a notification. */
  #recordSignOfLife(from: ServerId, heartbeat: Heartbeat | null): void {
    if (!this.hasHeartbeats) return;

    // Heartbeats can decide an election, so the history in them must be as plausible as a vote.
    if (heartbeat !== null) {
      const { zxid, currentEpoch } = heartbeat;
      const vote = { leader: from, zxid, peerEpoch: currentEpoch, electionEpoch: 0 };
      if (implausibleVote(vote) !== null) return;
    }

    const known = this.detectors.get(from);
    const isNew = known === undefined || known.isSilent;
    const detector = known ?? new FailureDetector(this.#options.beatMs);
    this.detectors.set(from, detector);
    detector.received(heartbeat);

    this.#updateReachability(from);
    if (isNew) this.#options.peerAppeared(from);
  }

  /** Tells the election whether the peer is reachable, if that has changed. */
  #updateReachability(peer: ServerId): void {
    const isReachable = this.reaches(peer);
    if (isReachable === this.#reachable.has(peer)) return;

    if (isReachable) {
      this.#reachable.add(peer);
    } else {
      this.#reachable.delete(peer);
    }
    this.#options.role().reachabilityChanged(peer, { isReachable });
  }
}
