/**
 * The listening ports and the connections of one server. The server does no I/O, and knows a
 * connection only by a number. The methods of `Sockets` perform its effects (`socket.write`,
 * `listen`, …) in order, and what happens on the network is delivered to it as inputs.
 *
 * Accepted connections get odd numbers here. The server gives even numbers to those that it opens.
 */
import { isIP, type Server, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { Logger } from "../../common/io/environment.ts";
import type {
  Effect,
  Input,
  ListenPort,
  SocketId,
  TlsPeer,
} from "../../common/io/inputs-and-effects.ts";
import { type Slab, slabPool } from "../../common/io/slab.ts";
import { setLongTimeout } from "../long-timeout.ts";
import { shareOfCrowd } from "./crowd-share.ts";
import { type BudgetedPort, descriptorBudget } from "./descriptor-budget.ts";
import type { LateHeartbeats } from "./late-heartbeats.ts";
import { Listener } from "./listener.ts";
import { lookUpServer } from "./name-cache.ts";
import { RECORD_BYTES, RecordWriter } from "./tls-records.ts";
import {
  HANDSHAKE_BEGUN,
  type OnAccepted,
  plain,
  plainAddress,
  type Transports,
  tcpSocketOf,
} from "./transport.ts";

type ListenEffect = Extract<Effect, { type: "listen" }>;

/** One address at which a port should be open. */
interface OwnAddress {
  readonly port: ListenPort;
  readonly listener: Listener;

  /** Whether it could not be opened. It is tried again for as long as the port has another one. */
  hasFailed: boolean;
}
type ConnectEffect = Extract<Effect, { type: "socket.connect" }>;

export interface SocketsOptions {
  /** Passes an input to the server. */
  readonly deliver: (input: Input) => void;
  readonly logger: Logger;
  readonly transports: Transports;
  /** Listen backlog of the client port; -1: the longest that the system allows. */
  readonly clientBacklog: number;
  /**
   * Number of further attempts, one second apart, if a port for other servers is in use
   * (electionPortBindRetry); 0: unlimited.
   */
  readonly bindRetries: number;
  /** The memory that the anonymous connections of each port may take (descriptor-budget.ts). */
  readonly anonymousBytes: number;
  /** Whether the peer of this connection has asked for a session, or named itself as a member. */
  readonly isIdentified: (socket: SocketId) => boolean;
  /** The host names or addresses of the ensemble's current members. */
  peerHosts?(): readonly string[];
  /** Everything for an election socket passes through it. */
  readonly lateHeartbeats?: LateHeartbeats;
}

const BIND_RETRY_MS = 1000;

/**
 * The system lowers this to its own limit. With Node's default of 511, the rest of a fleet that
 * connects at once would have to try again seconds later.
 */
const MAX_BACKLOG = 65_535;

/** Roughly the memory that a TLS handshake takes, or the statechart for a server that connects. */
const HANDSHAKE_BYTES = 32 * 1024;

/** While its own host name does not lead to this machine, a server warns at every 30th attempt. */
const ATTEMPTS_PER_WARNING = 30;

/**
 * A server answers election messages whether its peer reads them or not, so the answers could pile
 * up without limit. Closing the connection loses nothing: a new one repeats the latest message.
 */
const MAX_UNSENT_ELECTION_BYTES = 256 * 1024;

/** How long another server has to close its side of a connection that this server has closed. */
const LINGER_MS = 10_000;

/**
 * A socket stores its own data, and all sockets share the same listeners, because there may be
 * thousands.
 */
interface HostSocket extends Duplex {
  hostId: SocketId;
  /** The TCP or TLS connection. For a WebSocket, that is not the stream itself. */
  carrier: Socket;
  /** The error that closed the socket. */
  failure: string | undefined;
  /** Whether a write copies its bytes at once, as TLS does to encrypt them. */
  copiesOnWrite: boolean;
  isForElection: boolean;
  isForClient: boolean;
  /** The number of the last turn in which bytes have arrived. */
  lastInputTurn: number;
  /** null unless this is a client with TLS. */
  records: RecordWriter | null;
}

export class Sockets {
  readonly #deliver: (input: Input) => void;
  readonly #options: SocketsOptions;
  readonly #sockets = new Map<SocketId, Duplex>();

  /**
   * For each host name, its addresses when a port was opened. The next port opens there too, even
   * if DNS is down by then.
   */
  readonly #ownAddresses = new Map<string, readonly string[]>();

  /** By port, host and number, because a port for other servers may have several addresses. */
  readonly #listeners = new Map<string, OwnAddress>();

  // The listeners that all sockets share.
  readonly #onData: (socket: Duplex, chunk: Buffer) => void;
  readonly #onEnd: (this: HostSocket) => void;
  readonly #onClose: (this: HostSocket) => void;

  /** The sockets whose peers have stopped sending, and that are closed after this turn. */
  readonly #halfClosed: Duplex[] = [];

  #turn = 1;
  #nextAcceptedId = 1;

  /** Whether a client port has taken a connection since the last `takeHasAccepted`. */
  #hasAccepted = false;

  constructor(options: SocketsOptions) {
    const { deliver } = options;
    const sockets = this.#sockets;
    this.#options = options;
    this.#deliver = deliver;

    this.#onData = (stream, chunk) => {
      const socket = stream as HostSocket;
      socket.lastInputTurn = this.#turn;
      deliver({ type: "SOCKET_DATA", socket: socket.hostId, chunk });
    };

    const peerEnded = (socket: HostSocket): void => this.#peerEnded(socket);
    this.#onEnd = function () {
      peerEnded(this);
    };

    this.#onClose = function () {
      const { hostId: socket, failure: error } = this;
      sockets.delete(socket);
      options.lateHeartbeats?.closed(this);
      deliver(
        error === undefined
          ? { type: "SOCKET_CLOSED", socket }
          : { type: "SOCKET_CLOSED", socket, error },
      );
    };
  }

  /**
   * Opens a port, and delivers LISTENING or LISTEN_FAILED.
   * @param attempt how many earlier attempts have failed
   */
  listen(effect: ListenEffect, attempt = 0): void {
    const { port, host, number } = effect;
    const { clientBacklog, logger } = this.#options;
    const key = `${port} ${host} ${number}`;

    // The port may be closed, or opened anew, before this attempt has an outcome.
    const isWanted = () => this.#listeners.get(key)?.listener === listener;
    const retry = (): void => {
      if (isWanted()) this.listen(effect, attempt + 1);
    };
    const failed = (error: NodeJS.ErrnoException): void => {
      if (isWanted()) this.#listenFailed(effect, address, attempt, error, retry);
    };

    const listener = new Listener({
      host,
      port: number,
      addresses: host === null ? undefined : this.#ownAddresses.get(host),
      backlog: isForClients(port) && clientBacklog > 0 ? clientBacklog : MAX_BACKLOG,
      createServer: () => this.#createServer(port),
      skipped: (address, error) => {
        const message =
          `The ${port} port ${number} is not open at ${address}, one of the addresses of ` +
          `${host}: ${describe(error)}. It is open at the other one.`;
        logger({ level: "warn", message });
      },
      budget: this.#budgetOf(port),
    });

    const earlier = this.#listeners.get(key);
    const address = { port, listener, hasFailed: attempt > 0 && earlier?.hasFailed === true };
    earlier?.listener.close();
    this.#listeners.set(key, address);

    listener.open().then(() => {
      address.hasFailed = false;
      if (isWanted()) this.#listening(effect, listener);
    }, failed);
  }

  #budgetOf(port: ListenPort): BudgetedPort {
    const { transports, anonymousBytes, logger } = this.#options;

    // The server sees a plain client at once, and applies its own limits, such as maxClientCnxns.
    const hasHandshake = port !== "client" || transports.client !== plain;
    const maxAnonymous = hasHandshake
      ? Math.ceil(anonymousBytes / HANDSHAKE_BYTES)
      : Number.POSITIVE_INFINITY;
    return { name: port, maxAnonymous, logger };
  }

  #createServer(port: ListenPort): Server {
    const accepted: OnAccepted = (socket, tls) => this.#accept(port, socket, tls);
    const server = this.#options.transports[port].server(accepted, this.#onData);

    // With TLS, `accepted` is called only after the handshake, which is part of accepting too.
    const noteNewcomer = (): void => {
      this.#hasAccepted ||= isForClients(port);
    };
    return server.on("connection", noteNewcomer).on(HANDSHAKE_BEGUN, noteNewcomer);
  }

  /** Whether a client port has taken a connection since the last call. */
  takeHasAccepted(): boolean {
    const hasAccepted = this.#hasAccepted;
    this.#hasAccepted = false;
    return hasAccepted;
  }

  #listening({ port, host, number }: ListenEffect, { addresses }: Listener): void {
    if (host !== null) this.#ownAddresses.set(host, addresses);

    if (isForClients(port)) {
      // Testcontainers and scripts wait for these words of Apache ZooKeeper.
      const address = host === null ? "0.0.0.0/0.0.0.0" : `/${host}`;
      const message = `binding to port ${address}:${number}`;
      this.#options.logger({ level: "info", message, data: { setting: `${port}Port` } });
    }

    this.#deliver({ type: "LISTENING", port });
  }

  /** Tries again later if the problem may pass, and otherwise tells the server. */
  #listenFailed(
    { port, host, number }: ListenEffect,
    address: OwnAddress,
    attempt: number,
    error: NodeJS.ErrnoException,
    retry: () => void,
  ): void {
    const { bindRetries, logger } = this.#options;
    if (host !== null && error.code === "EADDRNOTAVAIL") this.#ownAddresses.delete(host);

    const awaitsDns = host !== null && mayBeStaleName(host, error);
    if (awaitsDns && attempt % ATTEMPTS_PER_WARNING === 0) {
      const problem =
        error.code === "EADDRNOTAVAIL" ? "resolves to another machine" : "does not resolve";
      const message =
        `The ${port} port ${number} is not open yet: its host name ${host} ${problem}. ` +
        "It is tried again every second.";
      logger({ level: "warn", message });
    }

    // The previous process may still be using the port. An ensemble must come up without an
    // operator, so ports for other servers are tried again. A client port in use is reported.
    const hasRetriesLeft = bindRetries === 0 || attempt < bindRetries;
    const awaitsFreePort = error.code === "EADDRINUSE" && !isForClients(port) && hasRetriesLeft;

    if (awaitsDns || awaitsFreePort) {
      setTimeout(retry, BIND_RETRY_MS).unref();
      return;
    }

    // With multiAddress.enabled, one working address is enough.
    const isNews = !address.hasFailed;
    address.hasFailed = true;
    const hasOther = [...this.#listeners.values()].some((it) => it.port === port && !it.hasFailed);
    if (!hasOther) {
      this.unlisten(port);
      this.#deliver({ type: "LISTEN_FAILED", port, error: describe(error) });
      return;
    }

    if (isNews) {
      const message =
        `The ${port} port ${number} is not open at ${host ?? "0.0.0.0"}: ${describe(error)}. ` +
        "The server uses its other addresses, and tries this one again every second.";
      logger({ level: "warn", message });
    }
    setTimeout(retry, BIND_RETRY_MS).unref();
  }

  /** Closes a port at all its addresses. Its connections stay open. */
  unlisten(port: ListenPort): void {
    for (const [key, open] of this.#listeners) {
      if (open.port !== port) continue;
      this.#listeners.delete(key);
      open.listener.close();
    }
  }

  /** Connects to another server, and delivers SOCKET_CONNECTED or SOCKET_CLOSED. */
  connect({ socket: id, host, port, to, timeoutMs }: ConnectEffect): void {
    const ready = (): void => {
      cancelTimer();
      this.#deliver({ type: "SOCKET_CONNECTED", socket: id });
    };
    const socket = this.#options.transports[to].connect(host, port, ready, this.#onData);

    const cancelTimer = setLongTimeout(
      () => socket.destroy(new Error(`no response within ${timeoutMs} ms`)),
      timeoutMs,
    );
    socket.once("close", cancelTimer);

    descriptorBudget.opened(socket);
    this.#adopt(id, socket, socket, to);
  }

  /**
   * @param slab the pooled block of memory that contains `bytes`, or null. It is released for reuse
   * once the socket no longer needs the bytes.
   * @param hasMore whether the next call writes to this socket too. Such parts share one system
   * call, so that a long value does not wake its reader three times.
   */
  write(id: SocketId, bytes: Buffer, slab: Slab | null, { hasMore } = NOTHING_MORE): void {
    const socket = this.#sockets.get(id) as HostSocket | undefined;
    if (socket === undefined) {
      slab?.release();
    } else if (socket.isForElection && slab === null) {
      this.#writeElectionMessage(socket, bytes);
    } else if (socket.copiesOnWrite && socket.records === null) {
      // A TLS socket to a server is corked until its certificate is checked, and must stay so.
      writeBytes(socket, bytes, slab);
    } else {
      if (hasMore && socket.writableCorked === 0) socket.cork();
      writeBytes(socket, bytes, slab);
      if (!hasMore) socket.uncork();
    }
  }

  #writeElectionMessage(socket: HostSocket, bytes: Buffer): void {
    if (socket.writableLength > MAX_UNSENT_ELECTION_BYTES) {
      this.destroy(socket.hostId);
    } else {
      socket.write(this.#options.lateHeartbeats?.outgoing(socket, bytes) ?? bytes);
    }
  }

  /** Delivers SOCKET_DRAINED when the kernel has accepted everything that was written so far. */
  drain(id: SocketId): void {
    const socket = this.#sockets.get(id);
    if (socket === undefined) return;

    const drained = (): void => {
      if (this.#sockets.has(id)) this.#deliver({ type: "SOCKET_DRAINED", socket: id });
    };
    if (socket.writableLength === 0) {
      setImmediate(drained);
    } else {
      socket.write(NOTHING, drained);
    }
  }

  /** Closes a connection after its output has been sent. */
  close(id: SocketId): void {
    const socket = this.#sockets.get(id);
    if (socket === undefined) return;

    // TLS holds the output back until it has checked the other side, and `end` would send it.
    if (socket.writableCorked > 0) {
      this.destroy(id);
      return;
    }

    descriptorBudget.finished((socket as HostSocket).carrier);
    socket.end();
    // Further data from the other side is ignored, but must be read; otherwise its FIN would not be
    // noticed.
    socket.resume();

    // A peer that has lost its power sends no FIN. The server destroys such a client's socket
    // later, but it has already forgotten an election socket.
    if ((socket as HostSocket).isForElection) {
      socket.once(
        "close",
        setLongTimeout(() => this.destroy(id), LINGER_MS),
      );
    }
  }

  /** Closes a connection at once, and drops the output that still waits. */
  destroy(id: SocketId, { mayWait = true } = {}): void {
    const socket = this.#sockets.get(id);
    if (socket === undefined) return;

    const { isForClient, carrier } = socket as HostSocket;
    if (isForClient && carrier.bytesWritten > 0) {
      // libuv refuses a reset while it is passing a FIN to the kernel, which takes one turn.
      if (!isPassingFin(carrier)) {
        resetAtClose(carrier);
      } else if (mayWait) {
        setImmediate(() => this.destroy(id, { mayWait: false }));
        return;
      }
    }
    socket.destroy(socket.writableLength > 0 ? DISCARDED : undefined);
  }

  /** Stops reading from a connection, so that TCP slows its sender down. */
  pause(id: SocketId): void {
    this.#sockets.get(id)?.pause();
  }

  resume(id: SocketId): void {
    const socket = this.#sockets.get(id);
    if (socket === undefined) return;

    if (socket.readableEnded) this.#halfClosed.push(socket);
    socket.resume();
  }

  /**
   * A peer that has stopped sending may still read. If its last bytes have come in this turn, their
   * answer has not been written yet.
   */
  #peerEnded(socket: HostSocket): void {
    if (socket.lastInputTurn === this.#turn) {
      this.#halfClosed.push(socket);
    } else {
      endUnlessPaused(socket);
    }
  }

  /** To be called when the effects of a turn have been performed. */
  turnEnded(): void {
    this.#turn++;
    if (this.#halfClosed.length > 0) this.#halfClosed.splice(0).forEach(endUnlessPaused);
  }

  closeAll(): void {
    for (const { port } of [...this.#listeners.values()]) this.unlisten(port);

    for (const [id, socket] of this.#sockets) {
      // TLS passes one write to the kernel at once, and the following ones before the next
      // `setImmediate`. A client's last answer may be among them.
      if ((socket as HostSocket).records !== null && socket.writableLength > 0) {
        setImmediate(() => this.destroy(id));
      } else {
        this.destroy(id);
      }
    }

    this.#options.transports.close();
  }

  /**
   * Adds a client that has not come through the client port, such as a browser with a WebSocket.
   * @param carrier the TCP or TLS connection below `stream`, which has the client's address
   */
  join(stream: Duplex, carrier: Socket): void {
    this.#announce("client", stream, carrier, null);
    stream.on("data", (chunk: Buffer) => this.#onData(stream, chunk));
  }

  #accept(port: ListenPort, socket: Socket, tls: TlsPeer | null): void {
    // This server may never have connected to the peer that connects to it. It looks up all members
    // now, so that their addresses are cached if DNS fails later.
    if (port === "election") {
      for (const host of this.#options.peerHosts?.() ?? []) {
        if (isIP(host) === 0) lookUpServer(host, {}, () => {});
      }
    }

    this.#announce(port, socket, socket, tls);
  }

  /** Numbers an incoming connection, and delivers SOCKET_ACCEPTED. */
  #announce(port: ListenPort, stream: Duplex, carrier: Socket, tls: TlsPeer | null): void {
    const id = this.#nextAcceptedId;
    this.#nextAcceptedId += 2;
    this.#adopt(id, stream, carrier, port);
    descriptorBudget.identifyBy(carrier, () => this.#options.isIdentified(id));

    const remote = {
      host: plainAddress(carrier.remoteAddress ?? ""),
      port: carrier.remotePort ?? 0,
    };
    this.#deliver({ type: "SOCKET_ACCEPTED", socket: id, port, remote, tls });
  }

  /** What TLS has encrypted stays in memory if its client does not read. */
  readonly #portionBytes = (): number => shareOfCrowd(this.#sockets.size, RECORD_BYTES);

  /** Makes a connection known under its number, until it closes. */
  #adopt(id: SocketId, socket: Duplex, carrier: Socket, port: ListenPort): void {
    const hostSocket = socket as HostSocket;
    hostSocket.hostId = id;
    hostSocket.carrier = carrier;
    hostSocket.failure = undefined;
    hostSocket.lastInputTurn = 0;
    hostSocket.isForElection = port === "election";
    hostSocket.isForClient = isForClients(port);
    hostSocket.copiesOnWrite = "encrypted" in socket;
    hostSocket.records =
      hostSocket.copiesOnWrite && isForClients(port)
        ? new RecordWriter(socket, this.#portionBytes)
        : null;

    this.#sockets.set(id, socket);
    socket.allowHalfOpen = true;
    socket.on("error", recordFailure).on("end", this.#onEnd).on("close", this.#onClose);
  }
}

/** Writes the bytes, and releases their slab as early as possible. */
function writeBytes(socket: HostSocket, bytes: Buffer, slab: Slab | null): void {
  if (slab === null) {
    socket.write(bytes);
  } else if (socket.writableLength === 0 && socket.writableCorked === 0) {
    socket.write(bytes);

    // The kernel usually accepts the data at once, and a callback for each write would make all
    // writes slower.
    const isEncrypted = socket.copiesOnWrite && socket.records?.hasPortionsLeft !== true;
    if (socket.writableLength === 0 || isEncrypted) {
      slab.release();
    } else {
      socket.write(NOTHING, slab.release);
    }
  } else if (bytes.length > slab.memory.length / 2) {
    socket.write(bytes, slab.release);
  } else {
    // These bytes wait, perhaps for a peer that does not read, and must not hold a whole slab.
    const copy = slabPool.keep(bytes);
    socket.write(copy.bytes, copy.slab.release);
    slab.release();
  }
}

function isForClients(port: ListenPort): boolean {
  return port === "client" || port === "secureClient";
}

function isPassingFin(socket: Socket): boolean {
  const { destroyed, writableEnded, writableFinished, writableLength } = socket;
  return !destroyed && writableEnded && !writableFinished && writableLength === 0;
}

/**
 * Makes the next `destroy` send a RST. After an ordinary close, the kernel would go on sending what
 * it has accepted, which can take a slow link minutes. The client would believe in its locks that
 * long.
 */
function resetAtClose(carrier: Socket): void {
  // `resetAndDestroy` sets this flag too, but it takes no error, and throws for a TLS socket.
  Object.assign(tcpSocketOf(carrier), { resetAndClosing: true });
}

/** For the server, the peer's end of a paused connection is unread, like the bytes before it. */
function endUnlessPaused(socket: Duplex): void {
  if (socket.writable && !socket.isPaused()) socket.end();
}

function recordFailure(this: Duplex, cause: NodeJS.ErrnoException): void {
  if (cause !== DISCARDED) (this as HostSocket).failure = describe(cause);
}

const NOTHING = Buffer.alloc(0);
const NOTHING_MORE = { hasMore: false };

/**
 * The error with which a socket is destroyed on purpose. Without one, Node would create an error
 * for each write that still waits, and there may be thousands.
 */
const DISCARDED = new Error("the connection was closed by this server");

function describe(error: NodeJS.ErrnoException): string {
  // If all addresses of a name have failed, Node's error has no message of its own.
  if (error instanceof AggregateError) return error.errors.map(describe).join("; ");

  switch (error.code) {
    case "EADDRINUSE":
      return "the port is in use";
    case "EACCES":
      return "permission denied";
    case "EADDRNOTAVAIL":
      return "the address does not belong to this machine";
    default:
      return error.message;
  }
}

/**
 * Whether listening failed because of a host name that DNS may soon correct. On container
 * platforms, a name may be unknown at first, or still refer to the container's previous location.
 */
function mayBeStaleName(host: string, { code = "" }: NodeJS.ErrnoException): boolean {
  return isIP(host) === 0 && ["ENOTFOUND", "EAI_AGAIN", "EADDRNOTAVAIL"].includes(code);
}
