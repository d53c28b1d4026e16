/** This server's election port: manages channels over its sockets, and checks notifications before they count. */
import type { PeerState, ServerId, Vote } from "../../../../spec/vocabulary.ts";
import type { Environment, Reporter } from "../../../common/io/environment.ts";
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
import type { EnsembleMembership } from "../membership/ensemble-membership.ts";
import { PeerConfigurations } from "../membership/peer-configurations.ts";
import { implausibleVote } from "../plausibility-checks.ts";
import type { RoleNotifications } from "../role-world.ts";
import { Contact } from "../suspicion/contact.ts";
import { ElectionChannels } from "./election-channels.ts";
import type { ElectionRole } from "./election-role.ts";

export interface ElectionPortOptions {
  readonly config: ServerConfig;
  readonly membership: EnsembleMembership;
  readonly environment: Environment;
  readonly report: Reporter;
  effects(): Effects;
  newSocket(): number;
  readonly tracer: Tracer | null;
  readonly messages: MessageLog;
  /** The receiver of notifications. */
  role(): ElectionRole;
  /** Called for the vote of a LOOKING server, which reaches the role when `deliver` is called. */
  voted(from: ServerId, deliver: () => void): void;
  /** The interval of heartbeats in ms. */
  readonly beatMs: number;
  /** Called when a server that sends heartbeats is heard for the first time, or again. It should get one at once. */
  met(peer: ServerId): void;
}

/** A silent voter is called again after so many beats. */
const RENEWAL_BEATS = 5;
/** So is a voter that has never sent a heartbeat and has no channel. */
const STRANGER_BEATS = 50;
/** Longer than heartbeats need to decide an election. They cannot where Apache's servers are needed, so votes go on. */
const MOST_HELD_BEATS = 20;

/** `others`: how many other addresses the server has. */
export function connectTimeoutMs(config: ServerConfig, others: number): number {
  const { cnxTimeoutMs, addressCheckEnabled, addressCheckTimeoutMs } = config;
  return others > 0 && addressCheckEnabled ? Math.min(cnxTimeoutMs, addressCheckTimeoutMs) : cnxTimeoutMs;
}

export class ElectionPort implements RoleNotifications {
  readonly channels: ElectionChannels;
  /** The servers that have asked for heartbeats. */
  readonly contacts = new Map<ServerId, Contact>();
  readonly #options: ElectionPortOptions;
  /** The servers that the election chart takes for reachable. */
  readonly #up = new Set<ServerId>();
  /** By sender: its latest notification, if that names a candidate that says that it cannot lead. */
  readonly #held = new Map<ServerId, { readonly candidate: ServerId; readonly sinceBeat: number; deliver(): void }>();
  #beats = 0;
  readonly #configurations: PeerConfigurations;

  constructor(options: ElectionPortOptions) {
    this.#options = options;
    this.#configurations = new PeerConfigurations(options.membership, options.report);
    this.channels = this.#openChannels();
  }

  get hasHeartbeats(): boolean {
    const { suspectAfterMs, standalone } = this.#options.config;
    return suspectAfterMs > 0 && !standalone;
  }

  /** Whether there is a channel to this server that has not fallen silent. */
  reaches(peer: ServerId): boolean {
    return this.channels.reaches(peer) && this.contacts.get(peer)?.isOverdue !== true;
  }

  /** Counts a beat, and replaces the channels to silent `voters`. Most beats do not ask for these. */
  beat(voters: () => readonly ServerId[]): void {
    this.#beats++;
    const needed = (peer: ServerId): boolean => voters().includes(peer);
    if (this.#beats % STRANGER_BEATS === 0)
      for (const peer of voters())
        if (!this.contacts.has(peer) && !this.channels.reaches(peer)) this.channels.renew(peer);
    for (const [peer, contact] of this.contacts) {
      contact.beat();
      this.#tellReach(peer);
      if (!contact.isSilent) continue;
      // Of a voter and an observer, only the observer calls.
      if (needed(peer) && contact.quietBeats % RENEWAL_BEATS === 1) this.channels.renew(peer);
      else if (!needed(peer) && !this.channels.reaches(peer)) this.contacts.delete(peer);
    }
    this.#release();
  }

  /** `heartbeat`: the one for a peer that this server hears. */
  tell(peer: ServerId, heartbeat: Heartbeat): void {
    this.channels.beat(peer, this.reaches(peer) ? heartbeat : { ...heartbeat, hearsUs: false });
  }

  connect(to: ServerId): void {
    this.channels.connect(to);
  }

  send(to: ServerId, state: PeerState, vote: Vote): void {
    const { tracer, messages, membership } = this.#options;
    tracer?.voted(to, state, vote);
    messages.record(true, to, notificationText(state, vote.leader), vote.zxid);
    const beats = this.hasHeartbeats && { beats: true as const };
    this.channels.send(to, { state, vote, version: NOTIFICATION_VERSION, config: membership.newLeaderText, ...beats });
  }

  /** Whether this server votes in a configuration that the peer has sent and that differs from the own one. */
  countsOnSelf(peer: ServerId): boolean {
    return this.#configurations.votersOf(peer).includes(this.#options.config.serverId);
  }

  #openChannels(): ElectionChannels {
    const { config, membership, environment, report, effects, newSocket } = this.#options;
    return new ElectionChannels({
      self: config.serverId,
      addressOf: (id) => membership.addresses.of(id),
      introduced: (id, addresses) => membership.addresses.introduced(id, addresses),
      report,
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
      notified: (from, notification) => this.#notified(from, notification),
      heartbeat: (from, heartbeat) => this.#heard(from, heartbeat),
      up: (peer) => {
        if (this.reaches(peer)) this.#up.delete(peer);
        this.#tellReach(peer);
      },
      down: (peer) => {
        this.contacts.get(peer)?.disconnected();
        this.#held.delete(peer);
        this.#up.delete(peer);
        this.#options.role().chart.send({ type: "CHANNEL_DOWN", peer });
      },
    });
  }

  #notified(from: ServerId, { vote, state, config, beats }: Notification): string | null {
    const implausible = implausibleVote(vote);
    if (implausible !== null) return implausible;
    if (beats) this.#heard(from, null);
    else this.contacts.delete(from);
    this.#tellReach(from);
    this.#options.messages.record(false, from, notificationText(state, vote.leader), vote.zxid);
    const quorum = this.#configurations.heard(from, config);
    const count = (): void => this.#options.role().heard(from, vote, state, quorum);
    const deliver = state === "LOOKING" ? () => this.#options.voted(from, count) : count;
    const sinceBeat = this.#held.get(from)?.sinceBeat ?? this.#beats;
    this.#held.delete(from);
    if (this.#isUnfit(vote.leader) && this.#options.role().chart.matches("looking"))
      this.#held.set(from, { candidate: vote.leader, sinceBeat, deliver });
    else deliver();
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
    const known = this.contacts.get(from);
    const contact = known ?? new Contact(from, this.#options.beatMs);
    const isNew = known === undefined || known.isSilent;
    this.contacts.set(from, contact);
    contact.heard(heartbeat);
    this.#tellReach(from);
    if (isNew) this.#options.met(from);
    this.#release();
  }

  #release(): void {
    for (const [sender, { candidate, sinceBeat, deliver }] of this.#held) {
      if (this.#isUnfit(candidate) && this.#beats - sinceBeat < MOST_HELD_BEATS) continue;
      this.#held.delete(sender);
      deliver();
    }
  }

  /** A vote for a server that cannot lead helps nobody, and the best vote would spread to all. */
  #isUnfit(candidate: ServerId): boolean {
    const contact = this.contacts.get(candidate);
    return contact?.latest?.isFit === false && !contact.isSilent;
  }

  #tellReach(peer: ServerId): void {
    const isUp = this.reaches(peer);
    if (isUp === this.#up.has(peer)) return;
    if (isUp) this.#up.add(peer);
    else this.#up.delete(peer);
    this.#options.role().chart.send({ type: isUp ? "CHANNEL_UP" : "CHANNEL_DOWN", peer });
  }
}
