/**
 * TCP sockets of one server process: takes effects and returns inputs. Received data is passed on
 * immediately; writes are sent in the order of the effects. Ids of accepted sockets are odd, ids of
 * sockets that the server opens are even.
 */
import { type AddressInfo, isIP, type Socket, type Server as TcpServer } from "node:net";
import type { Duplex } from "node:stream";
import type { Logger } from "../../common/io/environment.ts";
import type {
  Effect,
  Input,
  ListenPort,
  SocketId,
  TlsPeer,
} from "../../common/io/inputs-and-effects.ts";
import type { Slab } from "../../common/io/slab.ts";
import { lookUpServer } from "./name-cache.ts";
import type { Take } from "./shared-receive-buffer.ts";
import type { Transports } from "./transport.ts";

type ListenEffect = Extract<Effect, { type: "listen" }>;
type ConnectEffect = Extract<Effect, { type: "socket.connect" }>;

export interface SocketsOptions {
  readonly deliver: (input: Input) => void;
  readonly logger: Logger;
  readonly transports: Transports;
  /** Listen backlog of the client port; -1: the system's default. */
  readonly clientBacklog: number;
  /**
   * Number of further attempts, one second apart, if a port for other servers is in use
   * (electionPortBindRetry); 0: unlimited.
   */
  readonly bindRetries: number;
  /** The hosts of the members. */
  peerHosts?(): readonly string[];
}

const BIND_RETRY_MS = 1000;
/**
 * Number of attempts after which a host name that does not refer to this machine is reported again.
 */
const ATTEMPTS_PER_WARNING = 30;
/**
 * Election messages are answered whether the peer reads or not. A new connection repeats the latest
 * one.
 */
const MAX_UNSENT_ELECTION_BYTES = 256 * 1024;

/**
 * A socket stores its own data, and all sockets share the same listeners, because there may be
 * thousands.
 */
interface HostSocket extends Duplex {
  hostId: SocketId;
  /** The error that closed the socket. */
  failure: string | undefined;
  /** Whether bytes are copied (encrypted) when they are written. */
  copies: boolean;
  forElection: boolean;
}

export class Sockets {
  readonly #deliver: (input: Input) => void;
  readonly #options: SocketsOptions;
  readonly #sockets = new Map<SocketId, Duplex>();
  /**
   * By host name: where a port has been opened. The next one opens there too, even if the name
   * service is down.
   */
  readonly #ownAddresses = new Map<string, string>();
  /** Ports between servers may be open at several addresses. */
  readonly #listeners = new Map<
    string,
    { readonly port: ListenPort; readonly server: TcpServer }
  >();
  readonly #take: Take;
  readonly #closed: (this: HostSocket) => void;
  #nextAccepted = 1;

  constructor(options: SocketsOptions) {
    const { deliver } = options;
    const sockets = this.#sockets;
    this.#options = options;
    this.#deliver = deliver;
    this.#take = (socket, chunk) =>
      deliver({ type: "SOCKET_DATA", socket: (socket as Duplex as HostSocket).hostId, chunk });
    this.#closed = function () {
      const { hostId: socket, failure: error } = this;
      sockets.delete(socket);
      deliver(
        error === undefined
          ? { type: "SOCKET_CLOSED", socket }
          : { type: "SOCKET_CLOSED", socket, error },
      );
    };
  }

  listen(effect: ListenEffect, attempt = 0): void {
    const { port, host, number } = effect;
    const address = `${port} ${host} ${number}`;
    this.#listeners.get(address)?.server.close();
    const server = this.#options.transports[port].server(
      (socket, tls) => this.#accept(port, socket, tls),
      this.#take,
    );
    this.#listeners.set(address, { port, server });
    const isOpen = () => this.#listeners.get(address)?.server === server;
    server.on("error", (error: NodeJS.ErrnoException) => {
      if (!isOpen()) return;
      const { bindRetries, logger } = this.#options;
      if (host !== null && error.code === "EADDRNOTAVAIL") this.#ownAddresses.delete(host);
      const notYetHere = host !== null && isNotYetHere(host, error);
      if (notYetHere && attempt % ATTEMPTS_PER_WARNING === 0) {
        const problem =
          error.code === "EADDRNOTAVAIL" ? "leads to another machine" : "does not resolve";
        const message =
          `The ${port} port ${number} is not open yet: its host name ${host} ${problem}. ` +
          "It is tried again every second.";
        logger({ level: "warn", message });
      }
      // The previous process may still be using this port. An ensemble must start automatically, so
      // its ports are tried again; for the client port, the error is reported.
      const isBusy =
        error.code === "EADDRINUSE" &&
        !isForClients(port) &&
        (bindRetries === 0 || attempt < bindRetries);
      if (notYetHere || isBusy) {
        setTimeout(() => {
          if (isOpen()) this.listen(effect, attempt + 1);
        }, BIND_RETRY_MS).unref();
        return;
      }
      this.#deliver({ type: "LISTEN_FAILED", port, error: describe(error) });
    });
    server.on("listening", () => {
      if (!isOpen()) return;
      if (host !== null) this.#ownAddresses.set(host, (server.address() as AddressInfo).address);
      if (isForClients(port)) {
        // Testcontainers and scripts wait for these words of Apache ZooKeeper.
        const message = `binding to port ${host === null ? "0.0.0.0/0.0.0.0" : `/${host}`}:${number}`;
        this.#options.logger({ level: "info", message, data: { setting: `${port}Port` } });
      }
      this.#deliver({ type: "LISTENING", port });
    });
    const backlog =
      isForClients(port) && this.#options.clientBacklog > 0
        ? { backlog: this.#options.clientBacklog }
        : {};
    server.listen({
      port: number,
      ...(host === null ? {} : { host: this.#ownAddresses.get(host) ?? host }),
      ...backlog,
    });
  }

  unlisten(port: ListenPort): void {
    for (const [address, listener] of this.#listeners) {
      if (listener.port !== port) continue;
      this.#listeners.delete(address);
      listener.server.close();
    }
  }

  connect({ socket: id, host, port, to, timeoutMs }: ConnectEffect): void {
    const ready = (): void => {
      clearTimeout(timer);
      this.#deliver({ type: "SOCKET_CONNECTED", socket: id });
    };
    const socket = this.#options.transports[to].connect(host, port, ready, this.#take);
    const timer = setTimeout(
      () => socket.destroy(new Error(`no answer within ${timeoutMs} ms`)),
      timeoutMs,
    );
    socket.once("close", () => clearTimeout(timer));
    this.#adopt(id, socket, to);
  }

  /** `slab`: the memory that contains `bytes`, to be released when the kernel has accepted them. */
  write(id: SocketId, bytes: Buffer, slab: Slab | null): void {
    const socket = this.#sockets.get(id);
    if (socket === undefined) {
      slab?.release();
      return;
    }
    if (slab === null) {
      if ((socket as HostSocket).forElection && socket.writableLength > MAX_UNSENT_ELECTION_BYTES) {
        this.destroy(id);
      } else {
        socket.write(bytes);
      }
    } else if (socket.writableLength > 0) {
      // Earlier output still waits, perhaps because the peer does not read: a few bytes must not
      // keep a whole slab.
      if (bytes.length > slab.memory.length / 2) {
        socket.write(bytes, slab.release);
      } else {
        socket.write(Buffer.from(bytes));
        slab.release();
      }
    } else {
      socket.write(bytes);
      // The kernel nearly always accepts the data at once. Otherwise the slab is left to the
      // garbage collector: a callback for each write would make all writes slower.
      if (socket.writableLength === 0 || (socket as HostSocket).copies) slab.release();
    }
  }

  /** Reports when everything written so far was accepted by the kernel. */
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

  close(id: SocketId): void {
    const socket = this.#sockets.get(id);
    if (socket === undefined) return;
    // TLS holds the output back until it has checked the other side, and `end` would send it.
    if (socket.writableCorked > 0) return this.destroy(id);
    socket.end();
    // Further data from the other side is ignored, but must be read; otherwise its FIN would not be
    // noticed.
    socket.resume();
  }

  destroy(id: SocketId): void {
    const socket = this.#sockets.get(id);
    if (socket === undefined) return;
    // Data that the kernel accepts at once was already sent, so that an answer written just before
    // is not lost.
    socket.destroy(socket.writableLength > 0 ? DISCARDED : undefined);
  }

  pause(id: SocketId): void {
    const socket = this.#sockets.get(id);
    if (socket === undefined) return;
    // TLS notices the other side's end even during a pause. It must not end the output before
    // reading continues.
    socket.allowHalfOpen = true;
    socket.pause();
  }

  resume(id: SocketId): void {
    const socket = this.#sockets.get(id);
    if (socket === undefined) return;
    socket.allowHalfOpen = false;
    if (socket.readableEnded) socket.end();
    socket.resume();
  }

  closeAll(): void {
    for (const { port } of [...this.#listeners.values()]) this.unlisten(port);
    for (const socket of this.#sockets.values()) socket.destroy();
    this.#options.transports.close();
  }

  /**
   * Adds a client whose bytes do not arrive at the client port. `carrier`: the connection that
   * transports them.
   */
  join(stream: Duplex, carrier: Socket): void {
    const id = this.#accepted("client", stream, carrier, null);
    stream.on("data", (chunk: Buffer) => this.#deliver({ type: "SOCKET_DATA", socket: id, chunk }));
  }

  #accept(port: ListenPort, socket: Socket, tls: TlsPeer | null): void {
    // This server may never have called the one that calls it, and must know its address if the
    // name service fails later.
    if (port === "election") {
      for (const host of this.#options.peerHosts?.() ?? []) {
        if (isIP(host) === 0) lookUpServer(host, {}, () => {});
      }
    }
    this.#accepted(port, socket, socket, tls);
  }

  #accepted(port: ListenPort, stream: Duplex, carrier: Socket, tls: TlsPeer | null): SocketId {
    const id = this.#nextAccepted;
    this.#nextAccepted += 2;
    this.#adopt(id, stream, port);
    const remote = {
      host: plainAddress(carrier.remoteAddress ?? ""),
      port: carrier.remotePort ?? 0,
    };
    this.#deliver({ type: "SOCKET_ACCEPTED", socket: id, port, remote, tls });
    return id;
  }

  #adopt(id: SocketId, socket: Duplex, port: ListenPort): void {
    const known = socket as HostSocket;
    known.hostId = id;
    known.failure = undefined;
    known.forElection = port === "election";
    known.copies = "encrypted" in socket;
    this.#sockets.set(id, socket);
    socket.on("error", noteFailure).on("close", this.#closed);
  }
}

function isForClients(port: ListenPort): boolean {
  return port === "client" || port === "secureClient";
}

function noteFailure(this: Duplex, cause: NodeJS.ErrnoException): void {
  if (cause !== DISCARDED) (this as HostSocket).failure = describe(cause);
}

const NOTHING = Buffer.alloc(0);
/**
 * Without a given error, Node creates one for each write that still waits, and there may be
 * thousands.
 */
const DISCARDED = new Error("the connection was closed by this server");

function describe(error: NodeJS.ErrnoException): string {
  switch (error.code) {
    case "EADDRINUSE":
      return "the port is in use";
    case "EACCES":
      return "permission denied";
    case "EADDRNOTAVAIL":
      return "the address is not one of this machine";
    default:
      return error.message;
  }
}

/**
 * In container platforms, a host name may be unknown at first, or still refer to the previous
 * location of the container.
 */
function isNotYetHere(host: string, { code = "" }: NodeJS.ErrnoException): boolean {
  return isIP(host) === 0 && ["ENOTFOUND", "EAI_AGAIN", "EADDRNOTAVAIL"].includes(code);
}

/**
 * IPv4 clients of a dual-stack listener appear as `::ffff:1.2.3.4`; ACLs and operators use
 * `1.2.3.4`.
 */
export function plainAddress(address: string): string {
  return address.startsWith("::ffff:") ? address.slice("::ffff:".length) : address;
}
