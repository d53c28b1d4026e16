/**
 * The connections that carry votes and heartbeats between servers (QuorumCnxManager.java).
 * `ElectionPort` gives this class its sockets, and receives the decoded messages.
 *
 * Two servers keep one connection, their "channel". So that they do not open two at the same time,
 * only the one that the server with the larger id has opened is kept. A server with a smaller id
 * connects, introduces itself and closes again, which makes the other one connect back.
 *
 * A vote replaces all earlier ones. So there is no queue: only the latest notification for each
 * peer is kept, and it is sent again on each new channel.
 */
import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { Logger } from "../../../common/io/environment.ts";
import { JuteError } from "../../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { type Heartbeat, writeHeartbeat } from "../../../common/protocol/quorum/heartbeat.ts";
import type { Sender } from "../../../common/protocol/quorum/identity.ts";
import {
  ElectionDecoder,
  type ElectionMessage,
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
  readonly logger: Logger;

  /**
   * Time limit in ms for the introduction of a connecting server (QuorumCnxManager.setSockOpts:
   * tickTime * syncLimit).
   */
  readonly introductionLimitMs: number;

  /** Monotonic time in ms. */
  nowMs(): number;

  /** null if the server's address is unknown. */
  addressOf(id: ServerId): ElectionAddress | null;

  /**
   * Called with the addresses that a connecting server names. It may be in no configuration yet,
   * and about to join a running ensemble.
   * @returns whether one of the addresses can be used
   */
  introduced(id: ServerId, addresses: readonly string[]): boolean;

  /**
   * Called when the server could not be reached at its address. From then on, `addressOf` may give
   * another one.
   */
  failed(id: ServerId): void;

  /** Begins to open a connection, and returns its socket. */
  connect(address: ElectionAddress): number;

  write(socket: number, bytes: Buffer): void;

  /** Sends what was written, then closes. */
  close(socket: number): void;

  /** Closes at once. */
  destroy(socket: number): void;

  /** Whether the sender belongs to another ensemble. */
  isForeign(sender: Sender, address: string): boolean;

  /**
   * A notification has arrived.
   * @returns why it is invalid, which closes the channel; or null
   */
  notified(from: ServerId, notification: Notification): string | null;

  /** A heartbeat has arrived. */
  heartbeat(from: ServerId, heartbeat: Heartbeat): void;

  /** What a new channel begins with instead of the latest notification, if that is outdated. */
  greeting(): Notification | null;

  /** There is a new channel to the peer. */
  up(peer: ServerId): void;

  /** The peer does not listen, or its channel has ended. */
  down(peer: ServerId): void;
}

/** A connection that this server has opened. */
interface OutgoingConnection {
  readonly kind: "outgoing";
  readonly peer: ServerId;
  readonly address: string;
  readonly decoder: ElectionDecoder;

  /** Whether it becomes the channel. If not, it only makes the peer connect back. */
  readonly keep: boolean;

  /** How many other addresses may be tried if this one fails. */
  readonly untried: number;
}

/** A connection that this server has accepted. */
interface IncomingConnection {
  readonly kind: "incoming";

  /** null until the peer has introduced itself. */
  peer: ServerId | null;
  readonly address: string;
  readonly decoder: ElectionDecoder;

  /** Monotonic time in ms at which it was accepted. */
  readonly sinceMs: number;
}

type Connection = OutgoingConnection | IncomingConnection;

/**
 * Maximum number of messages per second from a peer; an election takes a few dozen. Each message is
 * answered, so a peer that sends without reading could otherwise fill this server's memory.
 */
const MAX_MESSAGES_PER_SECOND = 1000;
const COUNTING_WINDOW_MS = 1000;

/** A long configuration counts as several messages, because it has to be parsed. */
const CONFIG_CHARACTERS_PER_MESSAGE = 512;

/**
 * A broken channel is opened again at once only one time in this interval. A peer may close each
 * channel as soon as it is open: it rejects this server's certificate, or another server has the
 * same id. Further channels are then opened by the next notifications.
 */
const REOPEN_INTERVAL_MS = 1000;

/**
 * A channel is replaced if a vote on it has had no answer for this time. A firewall, or the peer's
 * machine, may have forgotten the connection.
 */
const ANSWER_LIMIT_MS = 1000;

export class ElectionChannels {
  readonly #self: ServerId;
  readonly #options: ElectionChannelsOptions;
  readonly #writer = new JuteWriter();

  /** All connections, by socket. */
  readonly #sockets = new Map<number, Connection>();

  /** By peer: the socket of its channel, and that of a connection that is being opened to it. */
  readonly #channels = new Map<ServerId, number>();
  readonly #connecting = new Map<ServerId, number>();

  /** The latest notification for each peer, sent again whenever a channel to it is opened. */
  readonly #latest = new Map<ServerId, Buffer>();

  /** The last heartbeat with its encoding. Most are the same for all peers and for many beats. */
  #lastHeartbeat: { readonly heartbeat: Heartbeat; readonly bytes: Buffer } | null = null;

  /** Number of messages from each peer since `#countedFromMs`. */
  readonly #counts = new Map<ServerId, number>();
  #countedFromMs = 0;

  /** By peer: when its broken channel was last opened again at once. */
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

  /** Sends a notification now, or as soon as there is a channel. */
  send(to: ServerId, notification: Notification): void {
    writeNotification(this.#writer, notification);
    const bytes = this.#writer.take();
    this.#latest.set(to, bytes);

    const socket = this.#channels.get(to);
    if (socket === undefined) {
      this.#dial(to);
      return;
    }
    this.#options.write(socket, bytes);

    // The vote of a LOOKING server expects an answer, so silence shows that the channel is broken.
    if (notification.state === "LOOKING" && !this.#unansweredMs.has(socket)) {
      this.#unansweredMs.set(socket, this.#options.nowMs());
    }
  }

  /** Sends a heartbeat. Does nothing without a channel. */
  sendHeartbeat(to: ServerId, heartbeat: Heartbeat): void {
    const socket = this.#channels.get(to);
    if (socket === undefined) return;

    if (this.#lastHeartbeat?.heartbeat !== heartbeat) {
      writeHeartbeat(this.#writer, heartbeat);
      this.#lastHeartbeat = { heartbeat, bytes: this.#writer.take() };
    }
    this.#options.write(socket, this.#lastHeartbeat.bytes);
  }

  /** The servers to which there is a channel. */
  get peers(): ServerId[] {
    return [...this.#channels.keys()];
  }

  /** The latest notification for this peer will not be sent again. */
  forget(peer: ServerId): void {
    this.#latest.delete(peer);
  }

  /** Whether there is a channel to this peer. */
  reaches(peer: ServerId): boolean {
    return this.#channels.has(peer);
  }

  /** Opens a channel if there is none, or none that answers. */
  connect(to: ServerId): void {
    const socket = this.#channels.get(to);
    if (socket === undefined) {
      this.renew(to);
      return;
    }

    const unansweredMs = this.#unansweredMs.get(socket);
    if (unansweredMs !== undefined && this.#options.nowMs() - unansweredMs >= ANSWER_LIMIT_MS) {
      this.renew(to);
    }
  }

  /**
   * Opens a new channel. The current one, if any, is used until then. The network may only be slow,
   * so a channel that has itself replaced another one first gets some time to deliver.
   */
  renew(to: ServerId): void {
    const { atMs = 0, keptMs = 0 } = this.#replacements.get(to) ?? {};
    if (!this.#channels.has(to) || this.#options.nowMs() >= atMs + keptMs) this.#dial(to);
  }

  /** Begins to connect. `untried`: how many other addresses are left; by default all. */
  #dial(to: ServerId, untried?: number): void {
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

  /** Takes a connection to the election port. `address`: the other end's, for log messages. */
  accepted(socket: number, address: string): void {
    const sinceMs = this.#options.nowMs();
    const decoder = new ElectionDecoder("acceptor");
    this.#sockets.set(socket, { kind: "incoming", peer: null, sinceMs, address, decoder });
  }

  /** The server at the other end of this connection, once it has introduced itself. */
  peerOf(socket: number): ServerId | null {
    return this.#sockets.get(socket)?.peer ?? null;
  }

  /** Closes the connections whose introduction has not come in time. */
  tick(): void {
    const latestMs = this.#options.nowMs() - this.#options.introductionLimitMs;
    for (const [socket, connection] of this.#sockets) {
      if (
        connection.kind === "incoming" &&
        connection.peer === null &&
        connection.sinceMs < latestMs
      ) {
        this.#drop(socket);
      }
    }
  }

  /** A connection that this server has opened is ready. */
  connected(socket: number): void {
    const connection = this.#sockets.get(socket);
    if (connection === undefined || connection.kind !== "outgoing") return;

    this.#introduceSelf(socket);
    this.#connecting.delete(connection.peer);

    // Each replacement in a row gets twice the time. Otherwise, on a slow network, every channel
    // would be replaced before its first answer arrives.
    if (this.#channels.has(connection.peer)) {
      const doubledMs =
        2 * (this.#replacements.get(connection.peer)?.keptMs ?? ANSWER_LIMIT_MS / 2);
      const keptMs = Math.min(doubledMs, this.#options.introductionLimitMs);
      this.#replacements.set(connection.peer, { atMs: this.#options.nowMs(), keptMs });
    }

    if (connection.keep) {
      this.#establish(connection.peer, socket);
    } else {
      // The peer has the larger id, and connects back when it has read the introduction.
      this.#sockets.delete(socket);
      this.#options.close(socket);
    }
  }

  /** Sends this server's id and addresses. The peer's configuration may lack them. */
  #introduceSelf(socket: number): void {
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
  }

  /** Handles bytes from a peer. `chunk` is valid only during this call. */
  data(socket: number, chunk: Buffer): void {
    const connection = this.#sockets.get(socket);
    if (connection === undefined) return;
    connection.decoder.push(chunk);

    // Any bytes show that the connection works, so it need not be replaced.
    this.#unansweredMs.delete(socket);
    if (connection.peer !== null && this.#channels.get(connection.peer) === socket) {
      this.#replacements.delete(connection.peer);
    }

    try {
      for (
        let message = connection.decoder.next();
        message !== null;
        message = connection.decoder.next()
      ) {
        const staysOpen = this.#receive(socket, connection, message);
        if (!staysOpen) return;
      }
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;

      this.#options.logger({
        level: "warn",
        message: "a peer sent invalid data on the election port; its connection is closed",
        data: { from: connection.peer, address: connection.address, reason: error.message },
      });
      this.#options.destroy(socket);
      this.closed(socket);
    } finally {
      connection.decoder.copyUnread();
    }
  }

  /**
   * Handles one message.
   * @returns whether the connection stays open
   * @throws JuteError if the message is impossible, or the peer sends too many
   */
  #receive(socket: number, connection: Connection, message: ElectionMessage): boolean {
    if (message.type === "INITIAL_MESSAGE")
      return this.#introduced(socket, connection, message.initial);

    const { peer, address } = connection;
    if (message.type === "MALFORMED") {
      if (peer !== null) this.#count(peer, 1);
      this.#options.logger({
        level: "warn",
        message: "an invalid election message was ignored",
        data: { from: peer, address, reason: message.error.message },
      });
      return true;
    }

    // What was written is still sent, so that the other server learns from this server's last vote
    // why it is refused.
    const content = message.type === "HEARTBEAT" ? message.heartbeat : message.notification;
    if (this.#isMisaddressed(connection, content)) {
      this.#options.close(socket);
      this.closed(socket);
      return false;
    }
    if (peer === null) return true;

    // Heartbeats are not counted: they are not answered, and a server that was paused reads
    // hundreds at once.
    if (message.type === "HEARTBEAT") {
      this.#options.heartbeat(peer, message.heartbeat);
      return true;
    }

    const configLength = message.notification.config?.length ?? 0;
    this.#count(peer, 1 + Math.floor(configLength / CONFIG_CHARACTERS_PER_MESSAGE));

    const problem = this.#options.notified(peer, message.notification);
    if (problem !== null) throw new JuteError("OUT_OF_RANGE", problem, 0);
    return true;
  }

  /**
   * Whether the sender is not the server that the connection was meant for. Its vote must not
   * count: it may belong to another ensemble, or be counted under two ids.
   */
  #isMisaddressed(
    { peer, address }: Connection,
    { sender }: { readonly sender?: Sender },
  ): boolean {
    // Apache's servers do not name themselves.
    if (sender === undefined) return false;
    if (this.#options.isForeign(sender, address)) return true;
    if (sender.sid === peer) return false;

    const message =
      "a different server responds at the address of a configured server; " +
      "correct the server.N lines";
    this.#options.logger({
      level: "warn",
      message,
      data: { server: peer, address, found: sender.sid },
    });
    return true;
  }

  /** Counts messages of a peer, and throws a JuteError if it sends too many. */
  #count(peer: ServerId, messages: number): void {
    const nowMs = this.#options.nowMs();
    if (nowMs - this.#countedFromMs >= COUNTING_WINDOW_MS) {
      this.#countedFromMs = nowMs;
      this.#counts.clear();
    }

    const count = (this.#counts.get(peer) ?? 0) + messages;
    this.#counts.set(peer, count);
    if (count > MAX_MESSAGES_PER_SECOND) {
      throw new JuteError(
        "OUT_OF_RANGE",
        `The server has sent ${count} election messages within one second, but at most ` +
          `${MAX_MESSAGES_PER_SECOND} are allowed`,
        count,
      );
    }
  }

  /** A connection has ended, or could not be opened. */
  closed(socket: number): void {
    const connection = this.#sockets.get(socket);
    if (connection === undefined) return;

    this.#forget(socket);
    const { peer } = connection;
    if (peer === null) return;

    if (this.#connecting.get(peer) === socket) this.#connectFailed(peer, connection);
    if (this.#channels.get(peer) === socket) this.#channelEnded(peer);
  }

  #connectFailed(peer: ServerId, connection: Connection): void {
    this.#connecting.delete(peer);
    this.#options.failed(peer);
    if (this.#channels.has(peer)) return;

    // The peer counts as down only when none of its addresses is left.
    if (connection.kind === "outgoing" && connection.untried > 0) {
      this.#dial(peer, connection.untried - 1);
    } else {
      this.#options.down(peer);
    }
  }

  #channelEnded(peer: ServerId): void {
    this.#channels.delete(peer);
    this.#options.down(peer);

    // If only the network failed, the last notification may be lost. A new channel sends it again.
    if (this.#self > peer) this.#reopen(peer);
  }

  #reopen(peer: ServerId): void {
    const nowMs = this.#options.nowMs();
    const lastMs = this.#reopenedMs.get(peer) ?? Number.NEGATIVE_INFINITY;
    if (nowMs - lastMs < REOPEN_INTERVAL_MS) return;

    this.#reopenedMs.set(peer, nowMs);
    this.#dial(peer);
  }

  /**
   * The peer of an accepted connection has named its id and addresses.
   * @returns whether the connection stays open
   */
  #introduced(socket: number, connection: Connection, { sid, addresses }: InitialMessage): boolean {
    if (connection.kind !== "incoming") return true;

    const refusal = this.#refusal(sid, addresses);
    if (refusal !== null) {
      this.#options.logger({
        level: "warn",
        message: "a server was rejected on the election port",
        data: { sid, address: connection.address, reason: refusal },
      });
      this.#drop(socket);
      return false;
    }

    if (sid < this.#self) {
      // The peer has a smaller id and only wants this server to connect. It has lost the previous
      // connection, or connected before it arrived. The new connection replaces the old one when it
      // is established, so that the peer is reachable throughout.
      this.#drop(socket);
      this.#dial(sid);
      return false;
    }

    connection.peer = sid;
    this.#establish(sid, socket);
    return true;
  }

  /** Why a server that introduces itself like this is refused, or null. */
  #refusal(sid: ServerId, addresses: readonly string[]): string | null {
    if (sid === this.#self)
      return "it uses this server's own id; check that each server has a different myid";
    if (sid < 0) return "its server id is negative";

    if (this.#options.introduced(sid, addresses) || this.#options.addressOf(sid) !== null) {
      return null;
    }

    return (
      "it is not in the configuration, and either it did not send its address or too many " +
      "such servers are connected"
    );
  }

  /** Makes this connection the channel to the peer. */
  #establish(peer: ServerId, socket: number): void {
    const old = this.#channels.get(peer);
    this.#channels.set(peer, socket);

    // The accepting side closes the older connection. If the opening side did, the peer could
    // notice the end before it receives the new introduction, and take this server for down.
    const isAcceptor = peer > this.#self;
    if (old !== undefined && old !== socket && isAcceptor) this.#drop(old);

    // But a silent peer closes nothing. So the opening side closes the connections before that one.
    for (const [other, connection] of this.#sockets) {
      const wasChannel =
        connection.kind === "outgoing" && connection.peer === peer && connection.keep;
      if (wasChannel && other !== old && other !== socket) this.#drop(other);
    }

    this.#options.up(peer);

    // The peer may have missed the latest notification, or have restarted since.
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
