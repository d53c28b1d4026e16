/**
 * Shares the file descriptors of this process among all its ports. A server that cannot open its
 * next log must stop, so connections may never take the last descriptors.
 *
 *     | for files: 100 | for connections with a session: nine tenths | for the others: the rest |
 *
 * A connection is *anonymous* until its peer has asked for a session, has named itself as a member,
 * or has logged in at the AdminServer. Anonymous connections may use whatever is free. When nothing
 * is, a new connection displaces an anonymous one of the port that has the most. There, those that
 * have sent nothing and those in a handshake form two groups, and the larger group loses its
 * oldest. So a flood mostly displaces itself.
 */
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { Logger } from "../../common/io/environment.ts";
import { RAISE_FILE_LIMIT } from "../../server/config/operator-advice.ts";
import { maxFileDescriptors } from "../process-figures.ts";
import { plainAddress, tcpSocketOf } from "./transport.ts";

/** For logs, snapshots, listening ports, and what Node opens for itself. */
const RESERVED_FOR_FILES = 100;

/** Sessions are never displaced, so they must leave room for other servers and for monitors. */
const SHARE_OF_SESSIONS = 0.9;

/** An operator can change the limit of a running process, with prlimit. */
const LIMIT_VALID_MS = 1000;

/** A listening port. All its connections must be given the same object. */
export interface BudgetedPort {
  /** Names the port in the log, such as "election". */
  readonly name: string;

  /** How many anonymous connections fit into memory, which can run out before the descriptors. */
  readonly maxAnonymous: number;
  readonly logger: Logger;
}

interface Connection {
  readonly tcp: Socket;

  /** null if this process has opened the connection. */
  readonly port: BudgetedPort | null;

  /** What must be destroyed to close it: `tcp`, or the TLS connection on top of that. */
  stream: Duplex;
  isIdentified: () => boolean;
}

const never = (): boolean => false;

/**
 * The connections of one port that may be anonymous. They are examined only when one must go, and
 * only from the front of each group.
 */
class Candidates {
  /** Both are ordered oldest first. A connection is in `#silent` until it is examined. */
  readonly #silent = new Set<Connection>();
  readonly #begun = new Set<Connection>();

  get size(): number {
    return this.#silent.size + this.#begun.size;
  }

  add(connection: Connection): void {
    if (!this.#begun.has(connection)) this.#silent.add(connection);
  }

  delete(connection: Connection): void {
    this.#silent.delete(connection);
    this.#begun.delete(connection);
  }

  /** The connection to displace next. The search drops those that have identified themselves. */
  nextToGo(): Connection | undefined {
    for (const connection of this.#silent) {
      if (connection.tcp.bytesRead === 0 && !connection.isIdentified()) break;
      this.#silent.delete(connection);
      if (!connection.isIdentified()) this.#begun.add(connection);
    }
    for (const connection of this.#begun) {
      if (!connection.isIdentified()) break;
      this.#begun.delete(connection);
    }

    // Every connection is silent at first, so always taking a silent one would let a flood of
    // unfinished handshakes shut out each newcomer.
    const [oldest] = this.#silent.size > this.#begun.size ? this.#silent : this.#begun;
    return oldest;
  }
}

export class DescriptorBudget {
  /** By their TCP sockets. */
  readonly #connections = new Map<Socket, Connection>();

  readonly #candidates = new Map<BudgetedPort, Candidates>();

  readonly #readLimit: () => number;
  #limit = Number.POSITIVE_INFINITY;
  #limitReadMs = Number.NEGATIVE_INFINITY;

  /** @param readLimit returns how many files the process may open; -1 if that is not known */
  constructor(readLimit: () => number) {
    this.#readLimit = readLimit;
  }

  /** How many clients may have a session at once. The server refuses further ones. */
  get maxSessions(): number {
    return Math.floor(this.#maxConnections * SHARE_OF_SESSIONS);
  }

  get #maxConnections(): number {
    return Math.max(this.#limit - RESERVED_FOR_FILES, this.#limit / 2);
  }

  /**
   * Counts a connection that a port has just accepted, before anything is read from it. If there is
   * no room, and no other connection is anonymous, this one is destroyed.
   */
  accepted(tcp: Socket, port: BudgetedPort): void {
    this.#add(tcp, port);

    // The search for the oldest drops those that have identified themselves, which may make room.
    const isFull = () => this.#candidateCount(port) > port.maxAnonymous;
    const oldest = isFull() ? this.#nextToGo(port) : undefined;
    if (oldest !== undefined && isFull()) {
      const reason = `${port.maxAnonymous} newer connections arrived, and no more fit into`;
      this.#displace(oldest, port, `${reason} zoetrope.clientMemory.`);
    }
  }

  /** Counts a connection to another server. It is never displaced. */
  opened(socket: Socket): void {
    this.#add(socket, null);
  }

  /**
   * Says how to find out whether an accepted connection has identified itself.
   * @param socket the TCP connection, or the TLS connection on top of it
   */
  identifyBy(socket: Socket, isIdentified: () => boolean): void {
    const connection = this.#connections.get(tcpSocketOf(socket));
    if (connection === undefined) return;

    connection.stream = socket;
    connection.isIdentified = isIdentified;
  }

  /** The server has closed its side. A peer that never closes the other one may be displaced. */
  finished(socket: Socket): void {
    const connection = this.#connections.get(tcpSocketOf(socket));
    if (connection === undefined) return;

    connection.isIdentified = never;
    this.#addCandidate(connection);
  }

  #add(tcp: Socket, port: BudgetedPort | null): void {
    const connection = { tcp, port, stream: tcp, isIdentified: never };
    this.#connections.set(tcp, connection);
    this.#addCandidate(connection);
    tcp.on("close", () => this.#remove(connection));

    this.#refreshLimit();
    while (this.#connections.size > this.#maxConnections) {
      const hasMadeRoom = this.#displaceAtFullestPort();
      if (!hasMadeRoom) return;
    }
  }

  #refreshLimit(): void {
    const nowMs = performance.now();
    if (nowMs - this.#limitReadMs < LIMIT_VALID_MS) return;
    this.#limitReadMs = nowMs;

    // If the limit cannot be read just now, the last one stays in force.
    const limit = this.#readLimit();
    if (limit > 0) this.#limit = limit;
  }

  /** @returns false if no connection is anonymous */
  #displaceAtFullestPort(): boolean {
    let fullest: { port: BudgetedPort; oldest: Connection; count: number } | undefined;
    for (const port of this.#candidates.keys()) {
      const oldest = this.#nextToGo(port);
      const count = this.#candidateCount(port);
      if (oldest !== undefined && count > (fullest?.count ?? 0)) fullest = { port, oldest, count };
    }
    if (fullest === undefined) return false;

    const reason = `this process may open only ${this.#limit} files and sockets.`;
    const advice = `If these are your own clients, ${RAISE_FILE_LIMIT}.`;
    this.#displace(fullest.oldest, fullest.port, `${reason} ${advice}`);
    return true;
  }

  #nextToGo(port: BudgetedPort): Connection | undefined {
    const next = this.#candidates.get(port)?.nextToGo();
    if (next === undefined) this.#candidates.delete(port);
    return next;
  }

  #displace(connection: Connection, { name, logger }: BudgetedPort, reason: string): void {
    const { remoteAddress = "", remotePort } = connection.tcp;
    logger({
      level: "warn",
      message: `Closing a connection to the ${name} port that has not identified itself: ${reason}`,
      data: { remote: { host: plainAddress(remoteAddress), port: remotePort } },
    });

    this.#remove(connection);
    connection.stream.destroy();
  }

  #remove(connection: Connection): void {
    this.#connections.delete(connection.tcp);
    this.#removeCandidate(connection);
  }

  #candidateCount(port: BudgetedPort): number {
    return this.#candidates.get(port)?.size ?? 0;
  }

  #addCandidate(connection: Connection): void {
    const { port } = connection;
    if (port === null) return;

    const candidates = this.#candidates.get(port) ?? new Candidates();
    candidates.add(connection);
    this.#candidates.set(port, candidates);
  }

  #removeCandidate(connection: Connection): void {
    const { port } = connection;
    if (port === null) return;

    this.#candidates.get(port)?.delete(connection);
    if (this.#candidateCount(port) === 0) this.#candidates.delete(port);
  }
}

/** The limit belongs to the process, so all servers in it share one budget. */
export const descriptorBudget = new DescriptorBudget(maxFileDescriptors);
