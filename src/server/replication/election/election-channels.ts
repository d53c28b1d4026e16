/**
 * One connection per pair of servers for election messages, opened by the server with the larger id
 * and kept open (QuorumCnxManager; reference "Election port"). Only the latest message is sent,
 * since it replaces all earlier ones.
 */
import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { Logger } from "../../../common/io/environment.ts";
import { JuteError } from "../../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { type Heartbeat, writeHeartbeat } from "../../../common/protocol/quorum/heartbeat.ts";
import type { Sender } from "../../../common/protocol/quorum/identity.ts";
import {
  ElectionDecoder,
  type InitialMessage,
  type Notification,
  writeInitialMessage,
  writeNotification,
} from "../../../common/protocol/quorum/notification.ts";
import { bracketed } from "../../config/ensemble/server-address.ts";

/** Address of a server's election port. */
interface ElectionAddress {
  readonly host: string;
  readonly electionPort: number;
  /** Further addresses, tried in this order if it cannot be reached there. */
  readonly others: readonly Pick<ElectionAddress, "host" | "electionPort">[];
}

export interface ElectionChannelsOptions {
  readonly self: ServerId;
  /** null if the server's address is unknown. */
  addressOf(id: ServerId): ElectionAddress | null;
  /**
   * Called for a server that is in no configuration and may join a running ensemble.
   * @returns whether one of the
   * addresses can be used
   */
  introduced(id: ServerId, addresses: readonly string[]): boolean;
  readonly logger: Logger;
  /**
   * Time limit in ms for the introduction of a connecting server (QuorumCnxManager.setSockOpts:
   * tickTime * syncLimit).
   */
  readonly introductionLimitMs: number;
  nowMs(): number;
  connect(address: ElectionAddress): number;
  /**
   * Called when the server could not be reached at its address. From then on, `addressOf` may give
   * another one.
   */
  failed(id: ServerId): void;
  write(socket: number, bytes: Buffer): void;
  /** Sends what was written, then closes. */
  close(socket: number): void;
  destroy(socket: number): void;
  /** Whether the sender belongs to another ensemble. */
  isForeign(sender: Sender, address: string): boolean;
  /** @returns an error, or null */
  notified(from: ServerId, notification: Notification): string | null;
  heartbeat(from: ServerId, heartbeat: Heartbeat): void;
  /** What a new channel begins with instead of the latest message, if that is outdated. */
  greeting(): Notification | null;
  up(peer: ServerId): void;
  /** The peer does not listen, or the connection broke. */
  down(peer: ServerId): void;
}

type Side =
  /**
   * A connection opened by this server. If `peer` has a smaller id, it is used; otherwise it only
   * makes `peer` connect back.
   */
  | {
      readonly kind: "outgoing";
      readonly peer: ServerId;
      readonly keep: boolean;
      /** How many other addresses may be tried if this one fails. */
      readonly untried: number;
      readonly address: string;
      readonly decoder: ElectionDecoder;
    }
  /** An accepted connection; `peer` is known after its initial message. */
  | {
      readonly kind: "incoming";
      peer: ServerId | null;
      readonly sinceMs: number;
      readonly address: string;
      readonly decoder: ElectionDecoder;
    };

/**
 * Maximum number of messages per second from a peer. An election takes a few dozen messages of each
 * server. Each is answered, even if the peer does not read the answers.
 */
const MESSAGES_PER_SECOND = 1000;
/** A long configuration counts as several messages, because it has to be parsed. */
const LIST_CHARACTERS_PER_MESSAGE = 512;

/**
 * A peer may close each channel as soon as it is open: it rejects this server's certificate, or
 * another server has the same id. Further channels are then opened by the next notifications.
 */
const REOPEN_INTERVAL_MS = 1000;

/**
 * A channel on which a vote has had no answer for so long may have been forgotten by a firewall, or
 * by its peer.
 */
const ANSWER_LIMIT_MS = 1000;

export class ElectionChannels {
  readonly #self: ServerId;
  readonly #options: ElectionChannelsOptions;
  readonly #sockets = new Map<number, Side>();
  /** Established channels. */
  readonly #channels = new Map<ServerId, number>();
  readonly #connecting = new Map<ServerId, number>();
  /** The latest message for each peer, sent again whenever a channel to it is opened. */
  readonly #latest = new Map<ServerId, Buffer>();
  readonly #writer = new JuteWriter();
  #lastBeat: { readonly heartbeat: Heartbeat; readonly bytes: Buffer } | null = null;
  /** Number of messages from each peer since `#countedFromMs`. */
  readonly #counts = new Map<ServerId, number>();
  #countedFromMs = 0;
  /** When a broken channel was last opened again at once. */
  readonly #reopenedMs = new Map<ServerId, number>();

  /** By socket: when a vote was sent after which nothing has arrived. */
  readonly #unansweredMs = new Map<number, number>();
  /**
   * By peer: when its channel was last replaced, and for how long the new one is kept although
   * nothing arrives.
   */
  readonly #replacements = new Map<ServerId, { readonly atMs: number; readonly keptMs: number }>();

  constructor(options: ElectionChannelsOptions) {
    this.#self = options.self;
    this.#options = options;
  }

  send(to: ServerId, notification: Notification): void {
    writeNotification(this.#writer, notification);
    const bytes = this.#writer.take();
    this.#latest.set(to, bytes);
    const socket = this.#channels.get(to);
    if (socket === undefined) return this.#call(to);
    this.#options.write(socket, bytes);
    if (notification.state === "LOOKING" && !this.#unansweredMs.has(socket)) {
      this.#unansweredMs.set(socket, this.#options.nowMs());
    }
  }

  /** Does nothing without a channel. The same object is encoded only once. */
  beat(to: ServerId, heartbeat: Heartbeat): void {
    const socket = this.#channels.get(to);
    if (socket === undefined) return;
    if (this.#lastBeat?.heartbeat !== heartbeat) {
      writeHeartbeat(this.#writer, heartbeat);
      this.#lastBeat = { heartbeat, bytes: this.#writer.take() };
    }
    this.#options.write(socket, this.#lastBeat.bytes);
  }

  /** The servers to which there is a channel. */
  get peers(): ServerId[] {
    return [...this.#channels.keys()];
  }

  /** The latest message for this peer will not be sent again. */
  forget(peer: ServerId): void {
    this.#latest.delete(peer);
  }

  reaches(peer: ServerId): boolean {
    return this.#channels.has(peer);
  }

  /** Opens a channel if there is none, or none that answers. */
  connect(to: ServerId): void {
    const socket = this.#channels.get(to);
    const sinceMs =
      socket === undefined ? Number.NEGATIVE_INFINITY : this.#unansweredMs.get(socket);
    if (sinceMs !== undefined && this.#options.nowMs() - sinceMs >= ANSWER_LIMIT_MS) this.renew(to);
  }

  /**
   * Opens a new channel. The present one, if any, is used until then. It may only be slow, so each
   * gets more time.
   */
  renew(to: ServerId): void {
    const { atMs = 0, keptMs = 0 } = this.#replacements.get(to) ?? {};
    if (!this.#channels.has(to) || this.#options.nowMs() >= atMs + keptMs) this.#call(to);
  }

  #call(to: ServerId, untried?: number): void {
    if (to === this.#self || this.#connecting.has(to)) return;
    const address = this.#options.addressOf(to);
    if (address === null) return;
    const socket = this.#options.connect(address);
    this.#connecting.set(to, socket);
    this.#sockets.set(socket, {
      kind: "outgoing",
      peer: to,
      keep: this.#self > to,
      untried: untried ?? address.others.length,
      address: textOf(address),
      decoder: new ElectionDecoder("initiator"),
    });
  }

  /** `address`: the other end's, for reports. */
  accepted(socket: number, address: string): void {
    const sinceMs = this.#options.nowMs();
    const decoder = new ElectionDecoder("acceptor");
    this.#sockets.set(socket, { kind: "incoming", peer: null, sinceMs, address, decoder });
  }

  /**
   * Closes connections without an introduction, which could otherwise use up the file descriptors.
   */
  tick(): void {
    const latestMs = this.#options.nowMs() - this.#options.introductionLimitMs;
    for (const [socket, side] of this.#sockets) {
      if (side.kind === "incoming" && side.peer === null && side.sinceMs < latestMs) {
        this.#drop(socket);
      }
    }
  }

  connected(socket: number): void {
    const side = this.#sockets.get(socket);
    if (side === undefined || side.kind !== "outgoing") return;
    const own = this.#options.addressOf(this.#self) ?? {
      host: "localhost",
      electionPort: 0,
      others: [],
    };
    writeInitialMessage(this.#writer, {
      sid: this.#self,
      addresses: [own, ...own.others].map(textOf),
    });
    this.#options.write(socket, this.#writer.take());
    this.#connecting.delete(side.peer);
    if (this.#channels.has(side.peer)) {
      const doubledMs = 2 * (this.#replacements.get(side.peer)?.keptMs ?? ANSWER_LIMIT_MS / 2);
      const keptMs = Math.min(doubledMs, this.#options.introductionLimitMs);
      this.#replacements.set(side.peer, { atMs: this.#options.nowMs(), keptMs });
    }
    if (side.keep) {
      this.#establish(side.peer, socket);
    } else {
      this.#sockets.delete(socket);
      this.#options.close(socket);
    }
  }

  /** `chunk` is valid only during this call. */
  data(socket: number, chunk: Buffer): void {
    const side = this.#sockets.get(socket);
    if (side === undefined) return;
    side.decoder.push(chunk);
    this.#unansweredMs.delete(socket);
    if (side.peer !== null && this.#channels.get(side.peer) === socket) {
      this.#replacements.delete(side.peer);
    }
    try {
      for (let message = side.decoder.next(); message !== null; message = side.decoder.next()) {
        if (message.type === "INITIAL_MESSAGE") {
          if (!this.#introduced(socket, side, message.initial)) return;
        } else if (message.type === "MALFORMED") {
          if (side.peer !== null) this.#count(side.peer, 1);
          this.#options.logger({
            level: "warn",
            message: "an invalid election message was ignored",
            data: { from: side.peer, address: side.address, reason: message.error.message },
          });
        } else if (
          this.#isMisaddressed(
            side,
            message.type === "HEARTBEAT" ? message.heartbeat : message.notification,
          )
        ) {
          // The server learns from the last vote why it is refused.
          this.#options.close(socket);
          return this.closed(socket);
        } else if (message.type === "HEARTBEAT") {
          // These are not counted: they are not answered, and a server that was paused reads
          // hundreds at once.
          if (side.peer !== null) this.#options.heartbeat(side.peer, message.heartbeat);
        } else if (side.peer !== null) {
          this.#count(
            side.peer,
            1 +
              Math.floor((message.notification.config?.length ?? 0) / LIST_CHARACTERS_PER_MESSAGE),
          );
          const wrong = this.#options.notified(side.peer, message.notification);
          if (wrong !== null) throw new JuteError("OUT_OF_RANGE", wrong, 0);
        }
      }
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.#options.logger({
        level: "warn",
        message: "a peer sent invalid data on the election port; its connection is closed",
        data: { from: side.peer, address: side.address, reason: error.message },
      });
      this.#options.destroy(socket);
      this.closed(socket);
    } finally {
      side.decoder.copyUnread();
    }
  }

  #isMisaddressed({ peer, address }: Side, { sender }: { readonly sender?: Sender }): boolean {
    if (sender === undefined) return false;
    if (this.#options.isForeign(sender, address)) return true;
    if (sender.sid === peer) return false;
    const message = "the address of a server leads to another one; correct the list of servers";
    this.#options.logger({
      level: "warn",
      message,
      data: { server: peer, address, found: sender.sid },
    });
    return true;
  }

  #count(peer: ServerId, messages: number): void {
    const nowMs = this.#options.nowMs();
    if (nowMs - this.#countedFromMs >= 1000) {
      this.#countedFromMs = nowMs;
      this.#counts.clear();
    }
    const count = (this.#counts.get(peer) ?? 0) + messages;
    this.#counts.set(peer, count);
    if (count > MESSAGES_PER_SECOND) {
      throw new JuteError("OUT_OF_RANGE", `${count} messages within a second`, count);
    }
  }

  closed(socket: number): void {
    const side = this.#sockets.get(socket);
    if (side === undefined) return;
    this.#forget(socket);
    const { peer } = side;
    if (peer === null) return;
    if (this.#connecting.get(peer) === socket) {
      this.#connecting.delete(peer);
      this.#options.failed(peer);
      if (this.#channels.has(peer)) return;
      if (side.kind === "outgoing" && side.untried > 0) return this.#call(peer, side.untried - 1);
      this.#options.down(peer);
    }
    if (this.#channels.get(peer) === socket) {
      this.#channels.delete(peer);
      this.#options.down(peer);
      // If only the network failed, the last message may be lost, so the new channel sends it
      // again.
      if (this.#self > peer && this.#mayReopen(peer)) this.#call(peer);
    }
  }

  #mayReopen(peer: ServerId): boolean {
    const nowMs = this.#options.nowMs();
    if (nowMs - (this.#reopenedMs.get(peer) ?? Number.NEGATIVE_INFINITY) < REOPEN_INTERVAL_MS) {
      return false;
    }
    this.#reopenedMs.set(peer, nowMs);
    return true;
  }

  /** @returns whether the connection stays open */
  #introduced(socket: number, side: Side, { sid, addresses }: InitialMessage): boolean {
    if (side.kind !== "incoming") return true;
    const refusal = this.#refusal(sid, addresses);
    if (refusal !== null) {
      this.#options.logger({
        level: "warn",
        message: "a server was refused on the election port",
        data: { sid, address: side.address, reason: refusal },
      });
      this.#drop(socket);
      return false;
    }
    if (sid < this.#self) {
      // The peer has a smaller id and only wants this server to connect. It has lost the previous
      // connection, or connected before it arrived. The new connection replaces the old one when it
      // is established, so that the peer is reachable throughout.
      this.#drop(socket);
      this.#call(sid);
      return false;
    }
    side.peer = sid;
    this.#establish(sid, socket);
    return true;
  }

  #refusal(sid: ServerId, addresses: readonly string[]): string | null {
    if (sid === this.#self) return "it claims to be this server";
    if (sid < 0) return "server numbers are not negative";
    if (this.#options.introduced(sid, addresses) || this.#options.addressOf(sid) !== null) {
      return null;
    }
    return (
      "it is not in the configuration and did not send its address, " +
      "or there are too many such servers"
    );
  }

  #establish(peer: ServerId, socket: number): void {
    const old = this.#channels.get(peer);
    this.#channels.set(peer, socket);
    // The accepting side closes the older connection. If this side did, the peer could notice the
    // end before it receives the new introduction. But it does close the one before that, which a
    // silent peer would never close.
    if (old !== undefined && old !== socket && peer > this.#self) this.#drop(old);
    for (const [other, side] of this.#sockets) {
      if (
        side.kind === "outgoing" &&
        side.peer === peer &&
        side.keep &&
        other !== old &&
        other !== socket
      ) {
        this.#drop(other);
      }
    }
    this.#options.up(peer);
    const latest = this.#latest.get(peer);
    if (latest === undefined) return;
    const greeting = this.#options.greeting();
    if (greeting === null) {
      this.#options.write(socket, latest);
    } else {
      this.send(peer, greeting);
    }
  }

  #forget(socket: number): void {
    this.#sockets.delete(socket);
    this.#unansweredMs.delete(socket);
  }

  #drop(socket: number): void {
    this.#forget(socket);
    this.#options.destroy(socket);
  }
}

function textOf({ host, electionPort }: Pick<ElectionAddress, "host" | "electionPort">): string {
  return `${bracketed(host)}:${electionPort}`;
}
