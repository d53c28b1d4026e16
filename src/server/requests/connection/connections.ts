import type { ServerConnectionEffect } from "../../../../spec/connection/server-connection.machine.ts";
import { formatSessionId, type SessionId } from "../../../../spec/vocabulary.ts";
import { UNEXPECTED } from "../../../common/charts/compiled-table.ts";
import type { Logger, LogMessage } from "../../../common/io/environment.ts";
import type { Effects, SocketId } from "../../../common/io/inputs-and-effects.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import { threshold } from "../../../common/threshold.ts";
import type { ClientConnection } from "./client-connection.ts";
import {
  awaitsFirstFrame,
  awaitsSession,
  type ConnectionEventType,
  connectionEvents,
  connectionTable,
  isClosed,
  isDraining,
  isServed,
} from "./connection-table.ts";
import { END_REASONS, type EndReason, REASONS_OF_EVENTS } from "./end-reasons.ts";
import { Outbox } from "./outbox.ts";
import { Pauses } from "./pauses.ts";

const NO_SESSION = 0n as SessionId;
const SWEEP_INTERVAL_MS = 1000;

/**
 * Each connection with output costs a system call after the turn, which no slice measures. So only
 * this many are flushed in one turn. The output of the others grows meanwhile, and needs fewer
 * calls.
 */
const FLUSHES_PER_TURN = threshold("flushed connections", 1024, 2);

/**
 * Additional time in ms before a silent connection is closed, so that its session can expire first
 * and the connection ends for that reason.
 */
const SILENCE_GRACE_MS = 5000;

/**
 * The client connections of one server (NIOServerCnxnFactory). This class finds them by socket and
 * by session, takes their steps in the server-connection chart, flushes their output, and closes
 * them. There are three ways to close one:
 *
 * - `end` sends the remaining output first.
 * - `drop` sends nothing more; it is for a client that cannot be served.
 * - `disconnect` sends nothing more; it is for a client that uses too much memory.
 *
 * Effects for the sockets are collected here until the caller fetches them with `takeEffects`.
 */
export class Connections {
  readonly all = new Map<SocketId, ClientConnection>();

  /** The connection of each session that is served or requested here. */
  readonly bySession = new Map<SessionId, ClientConnection>();

  readonly outbox = new Outbox<ClientConnection>();

  /** Monotonic time in ms at which `sweep` is due. */
  nextSweepMs = 0;

  readonly #counters: ServerCounters;
  readonly #logger: Logger;
  readonly #sessionlessTimeoutMs: number;
  readonly #onSessionLeft: (connection: ClientConnection) => void;

  /** Number of connections by remote address. */
  readonly #countByHost = new Map<string, number>();

  /** Connections whose output the last `flush` has held back, oldest first. */
  #heldBack: ClientConnection[] = [];

  /** Whether some of those wait only for the next turn. */
  hasOutputLeft = false;

  readonly #pauses = new Pauses();

  #effects: Effects = [];

  /**
   * @param sessionlessTimeoutMs how long a socket may exist without a session; this includes a
   * socket that this server has closed and its peer has not
   * @param onSessionLeft called when a connection stops being the connection of its session
   */
  constructor(
    counters: ServerCounters,
    logger: Logger,
    sessionlessTimeoutMs: number,
    onSessionLeft: (connection: ClientConnection) => void,
  ) {
    this.#sessionlessTimeoutMs = sessionlessTimeoutMs;
    this.#counters = counters;
    this.#logger = logger;
    this.#onSessionLeft = onSessionLeft;
  }

  add(connection: ClientConnection): void {
    const { host } = connection.remote;
    this.all.set(connection.socket, connection);
    this.#countByHost.set(host, this.countFrom(host) + 1);
  }

  remove(connection: ClientConnection): void {
    const { host } = connection.remote;
    const others = this.countFrom(host) - 1;
    this.all.delete(connection.socket);

    if (others === 0) {
      this.#countByHost.delete(host);
    } else {
      this.#countByHost.set(host, others);
    }
  }

  /** The oldest socket that can still ask for a session; infinite if there is none. */
  get oldestUnreadSocket(): number {
    let oldest = Number.POSITIVE_INFINITY;
    for (const { state, socket } of this.all.values()) {
      if (awaitsFirstFrame[state]) oldest = Math.min(oldest, socket);
    }
    return oldest;
  }

  /** Number of open connections from one address. */
  countFrom(host: string): number {
    return this.#countByHost.get(host) ?? 0;
  }

  /**
   * Sends an event to the connection's chart. An event that its state does not handle is logged.
   * @param reason for the log, if the event ends the connection and has several possible causes
   */
  step(connection: ClientConnection, type: ConnectionEventType, reason?: EndReason): void {
    const from = connection.state;
    const next = connectionTable.next(from, connectionEvents[type]);
    if (next === UNEXPECTED) {
      this.#counters.unexpectedEvents++;
      const state = connectionTable.states[from];
      this.#logger({
        level: "error",
        message:
          "Internal error: a client's connection got an event that its state does not " +
          "expect. The event is ignored. This is a bug in Zoetrope; please report it",
        data: { state, type },
      });
      return;
    }

    connection.state = next;
    for (const effect of connectionTable.effects(from, connectionEvents[type])) {
      this.#perform(connection, effect);
    }

    if (representsSession(from) && !representsSession(next)) {
      this.#reportEnd(connection, reason ?? REASONS_OF_EVENTS[type]);
      this.#leaveSession(connection);
    }
  }

  /** Logs that a client has got its session, so that the session can be traced to an address. */
  reportStart({ sessionId, remote, timeoutMs, createsSession }: ClientConnection): void {
    this.#logger({
      level: "info",
      message: createsSession ? "session opened" : "session resumed",
      isKept: true,
      data: { session: formatSessionId(sessionId), remote, timeoutMs },
    });
  }

  /** `reason` is undefined if a warning has given it already. */
  #reportEnd({ sessionId, remote }: ClientConnection, reason: EndReason | undefined): void {
    if (reason === undefined) return;

    // The reason is part of the message, so that a crowd with one reason does not hide another.
    this.#logger({
      level: "info",
      message: `session disconnected: ${END_REASONS[reason]}`,
      isKept: reason !== "closed",
      data: { session: formatSessionId(sessionId), remote },
    });
  }

  /** Starts or stops receiving on the socket, without a step in the connection's chart. */
  setReceiving({ socket }: ClientConnection, { isReceiving }: { isReceiving: boolean }): void {
    this.#effects.push({ type: isReceiving ? "socket.resume" : "socket.pause", socket });
  }

  /** Closes the connection without sending anything, and logs the reason. */
  drop(connection: ClientConnection, reason: string, level: LogMessage["level"] = "warn"): void {
    const { remote, socket, sessionId } = connection;
    const session = sessionId !== NO_SESSION && { session: formatSessionId(sessionId) };
    this.#logger({
      level,
      message: `A client's connection was dropped: ${reason}`,
      data: { remote, socket, ...session },
    });
    this.step(connection, "BAD_BYTES");
  }

  /**
   * Closes the connection as soon as its output has been passed to the socket. Output that waits
   * for a lease is discarded instead: it could tell the client of a lock that has expired.
   */
  end(connection: ClientConnection, reason: EndReason): void {
    if (isServed[connection.state] && connection.lease.withholdsOutput) {
      this.step(connection, "LEASE_ENDED", reason);
      return;
    }

    this.step(connection, "ENDED", reason);

    // `flush` visits only the connections that have a writer, so this one gets a writer too.
    connection.output();
  }

  /** Closes the connection, and has the kernel discard the output that it has not sent yet. */
  reset(connection: ClientConnection, reason: EndReason): void {
    if (isClosed[connection.state]) {
      this.#effects.push({ type: "socket.destroy", socket: connection.socket });
    } else {
      this.step(connection, "LEASE_ENDED", reason);
    }
  }

  /** Logs a warning about a client. `bytes`: its size, if it has reached a limit. */
  warn({ remote, socket, sessionId }: ClientConnection, message: string, bytes?: number): void {
    this.#logger({
      level: "warn",
      message,
      data: {
        remote,
        socket,
        session: formatSessionId(sessionId),
        ...(bytes !== undefined && { bytes }),
      },
    });
  }

  /** Disconnects a client that uses too much memory. It can reconnect and catch up. */
  disconnect(connection: ClientConnection, reason: string, bytes: number): void {
    const { socket, state } = connection;
    if (isClosed[state]) return;

    this.warn(connection, `A client was disconnected: ${reason}`, bytes);
    if (isServed[state]) {
      this.step(connection, "OVERFLOWED");
      return;
    }

    // The chart takes its step when the host reports that the socket is gone.
    connection.discard();
    this.#effects.push({ type: "socket.destroy", socket });
  }

  /**
   * Passes the output of this turn to the sockets, and closes the connections that were waiting for
   * that. The output of a session stays here as long as `mustHold` says so. Returns the number of
   * bytes by which the unsent output may have grown.
   */
  flush(
    effects: Effects,
    mustHold: (connection: ClientConnection) => boolean,
    maxConnections = FLUSHES_PER_TURN.value,
  ): number {
    this.hasOutputLeft = false;
    if (this.#heldBack.length === 0 && this.outbox.dirty.length === 0) return 0;

    const withOutput = this.#heldBack;
    this.#heldBack = [];
    for (const connection of this.outbox.dirty) withOutput.push(connection);
    this.outbox.dirty.length = 0;

    let flushed = 0;
    let grownBytes = 0;
    for (const connection of withOutput) {
      if (connection.sessionId !== NO_SESSION && mustHold(connection)) {
        this.#heldBack.push(connection);
        grownBytes += connection.unflushedBytes;
        continue;
      }

      // The answer to a four-letter word cannot wait: its socket may be closed after this turn.
      if (flushed >= maxConnections && connection.sessionId !== NO_SESSION) {
        this.#heldBack.push(connection);
        this.hasOutputLeft = true;
        continue;
      }

      flushed++;
      const backlogBytes = connection.heldBytes - connection.unflushedBytes;
      connection.flush(effects);
      grownBytes += connection.heldBytes - backlogBytes;
      if (isDraining[connection.state]) this.step(connection, "FLUSHED");
    }

    return grownBytes;
  }

  /**
   * Closes connections without a sign of life, since a peer behind a broken cable never closes its
   * end. Sessions are not affected; the leader decides about their expiry.
   */
  sweep(nowMs: number): void {
    this.nextSweepMs = nowMs + SWEEP_INTERVAL_MS;

    for (const connection of this.all.values()) {
      const { state, timeoutMs, socket } = connection;
      const maxSilenceMs = representsSession(state)
        ? timeoutMs + SILENCE_GRACE_MS
        : this.#sessionlessTimeoutMs;
      if (nowMs - connection.lastActiveMs <= maxSilenceMs) continue;

      if (!isClosed[state] && !representsSession(state)) this.#counters.sessionlessExpired++;
      if (isClosed[state]) {
        this.#effects.push({ type: "socket.destroy", socket });
      } else {
        this.step(connection, "SILENT");
      }
    }
  }

  /**
   * Disconnects the clients that wait for a session, because there has been no leader for so long
   * that another server may be better for them. Four-letter words are still answered.
   */
  dropNewcomers(): void {
    for (const connection of this.all.values()) {
      const { state, handshake } = connection;
      if (awaitsSession[state] || (awaitsFirstFrame[state] && handshake.sendsFrames)) {
        this.step(connection, "ROLE_ENDED");
      }
    }
  }

  /**
   * For a server that is stopping: ends the connections whose clients pause, and those that have
   * not asked for a session yet. To be called at the end of every turn.
   */
  endPaused(nowMs: number): void {
    for (const connection of this.all.values()) {
      const { state } = connection;
      if (awaitsFirstFrame[state]) {
        this.step(connection, "ROLE_ENDED");
      } else if (isServed[state] && this.#pauses.isPausing(connection, nowMs)) {
        this.end(connection, "stopping");
      }
    }
  }

  /**
   * For a server that is stopping: ends the connections whose requests are all answered, and stops
   * reading from the others.
   */
  endAnswered(): void {
    for (const connection of this.all.values()) {
      const { state, queue, account, socket } = connection;
      if (isClosed[state] || isDraining[state]) continue;

      if (!isServed[state]) {
        this.step(connection, "ROLE_ENDED", "stopping");
      } else if (queue.length === 0 && account.deferred === null) {
        this.end(connection, "stopping");
      } else {
        this.#effects.push({ type: "socket.pause", socket });
      }
    }
  }

  /**
   * Closes the connections of all clients without sending anything, because the server's role has
   * ended. Four-letter words need no role, and are still answered.
   */
  dropAll(): void {
    for (const connection of this.all.values()) {
      const { state, handshake } = connection;
      if (handshake.sendsFrames && !isClosed[state]) this.step(connection, "ROLE_ENDED");
    }
  }

  /** Appends the effects of all steps since the last call. */
  takeEffects(effects: Effects): void {
    if (this.#effects.length === 0) return;

    for (const effect of this.#effects) effects.push(effect);
    this.#effects = [];
  }

  #leaveSession(connection: ClientConnection): void {
    // The session may have a newer connection already.
    if (this.bySession.get(connection.sessionId) === connection) {
      this.bySession.delete(connection.sessionId);
    }

    this.#onSessionLeft(connection);
  }

  #perform(connection: ClientConnection, effect: ServerConnectionEffect): void {
    const { socket } = connection;
    switch (effect.type) {
      case "connection.pause": {
        // A client in a long line is resumed and paused again in each round. Its socket stays as it
        // is, which saves two system calls.
        const last = this.#effects.at(-1);
        if (last?.type === "socket.resume" && last.socket === socket) {
          this.#effects.pop();
        } else {
          this.#effects.push({ type: "socket.pause", socket });
        }
        return;
      }

      case "connection.resume":
        this.#effects.push({ type: "socket.resume", socket });
        return;

      case "connection.close":
        this.#effects.push({ type: "socket.close", socket });
        return;

      case "connection.destroy":
        this.#counters.connectionsDropped++;
        connection.discard();
        this.#effects.push({ type: "socket.destroy", socket });
        return;

      default:
        effect satisfies never;
    }
  }
}

/** Whether a connection in this state has a session, or has asked for one. */
export function representsSession(state: number): boolean {
  return (isServed[state] || awaitsSession[state]) as boolean;
}
