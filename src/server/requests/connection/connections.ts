import type { ServerConnectionEffect } from "../../../../spec/connection/server-connection.machine.ts";
import { formatSessionId, type SessionId } from "../../../../spec/vocabulary.ts";
import { UNEXPECTED } from "../../../common/charts/compiled-table.ts";
import type { Logger, LogMessage } from "../../../common/io/environment.ts";
import type { Effects, SocketId } from "../../../common/io/inputs-and-effects.ts";
import type { ServerCounters } from "../../../common/telemetry/counters.ts";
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
import { Outbox } from "./outbox.ts";

const NO_SESSION = 0n as SessionId;
const SWEEP_INTERVAL_MS = 1000;
/**
 * Additional time in ms before a silent connection is closed, so that its session can expire first
 * and the connection ends for that reason.
 */
const SILENCE_GRACE_MS = 5000;

/** The connections of one server, and their steps in the server-connection chart. */
export class Connections {
  readonly all = new Map<SocketId, ClientConnection>();
  /** The connection of each session that is served or requested here. */
  readonly bySession = new Map<SessionId, ClientConnection>();
  readonly outbox = new Outbox<ClientConnection>();
  /** Connections whose output was held back. */
  #written: ClientConnection[] = [];
  readonly #perHost = new Map<string, number>();
  readonly #counters: ServerCounters;
  readonly #logger: Logger;
  readonly #sessionlessTimeoutMs: number;
  readonly #left: (connection: ClientConnection) => void;
  /** Monotonic time in ms at which `sweep` is due. */
  nextSweepMs = 0;
  /**
   * Effects of steps that were caused without an effects array at hand; `takeEffects` appends them.
   */
  #effects: Effects = [];

  /**
   * @param sessionlessTimeoutMs time after which a connection without a session is closed,
   * including those closed by this server
   * @param left called when a connection no longer represents its session
   */
  constructor(
    counters: ServerCounters,
    logger: Logger,
    sessionlessTimeoutMs: number,
    left: (connection: ClientConnection) => void,
  ) {
    this.#sessionlessTimeoutMs = sessionlessTimeoutMs;
    this.#counters = counters;
    this.#logger = logger;
    this.#left = left;
  }

  add(connection: ClientConnection): void {
    const { host } = connection.remote;
    this.all.set(connection.socket, connection);
    this.#perHost.set(host, this.countFrom(host) + 1);
  }

  remove(connection: ClientConnection): void {
    const { host } = connection.remote;
    const others = this.countFrom(host) - 1;
    this.all.delete(connection.socket);
    if (others === 0) {
      this.#perHost.delete(host);
    } else {
      this.#perHost.set(host, others);
    }
  }

  /** Number of open connections from one address. */
  countFrom(host: string): number {
    return this.#perHost.get(host) ?? 0;
  }

  step(connection: ClientConnection, type: ConnectionEventType): void {
    const from = connection.state;
    const next = connectionTable.next(from, connectionEvents[type]);
    if (next === UNEXPECTED) {
      this.#counters.unexpectedEvents++;
      const state = connectionTable.states[from];
      this.#logger({
        level: "error",
        message: "An event that a client's connection does not expect",
        data: { state, type },
      });
      return;
    }
    connection.state = next;
    for (const effect of connectionTable.effects(from, connectionEvents[type])) {
      this.#perform(connection, effect);
    }
    if (standsForSession(from) && !standsForSession(next)) this.#leave(connection);
  }

  /** Closes the connection without sending anything. */
  drop(connection: ClientConnection, reason: string, level: LogMessage["level"] = "warn"): void {
    const { remote, socket } = connection;
    this.#logger({
      level,
      message: `A client's connection is dropped: ${reason}`,
      data: { remote, socket },
    });
    this.step(connection, "BAD_BYTES");
  }

  /** Closes the connection when its output was passed to the socket. */
  end(connection: ClientConnection): void {
    this.step(connection, "ENDED");
    // At the end of a turn, only connections with a writer are checked.
    connection.output();
  }

  /** Logs which client has reached a limit, and with how many bytes. */
  warn({ remote, socket, sessionId }: ClientConnection, message: string, bytes: number): void {
    this.#logger({
      level: "warn",
      message,
      data: { remote, socket, session: formatSessionId(sessionId), bytes },
    });
  }

  /** Disconnects a client that uses too much memory. It can reconnect and catch up. */
  disconnect(connection: ClientConnection, reason: string, bytes: number): void {
    const { socket, state } = connection;
    if (isClosed[state]) return;
    this.warn(connection, `A client is disconnected: ${reason}`, bytes);
    if (isServed[state]) return this.step(connection, "OVERFLOWED");
    connection.discard();
    this.#effects.push({ type: "socket.destroy", socket });
  }

  /**
   * Passes the turn's output to the sockets, then closes connections that were waiting for that.
   * Output for a session stays here as long as `holds` says so. Returns the number of bytes that
   * the sockets have not sent.
   */
  flush(effects: Effects, holds: (connection: ClientConnection) => boolean): number {
    let unread = 0;
    const written = this.#written.concat(this.outbox.dirty.splice(0));
    this.#written = [];
    for (const connection of written) {
      if (connection.sessionId !== NO_SESSION && holds(connection)) {
        this.#written.push(connection);
        continue;
      }
      connection.flush(effects);
      unread += connection.unsent;
      if (isDraining[connection.state]) this.step(connection, "FLUSHED");
    }
    return unread;
  }

  /**
   * Closes connections without a sign of life, since a peer behind a broken cable sends no end.
   * Sessions are not affected; the leader decides about their expiry.
   */
  sweep(nowMs: number): void {
    this.nextSweepMs = nowMs + SWEEP_INTERVAL_MS;
    for (const connection of this.all.values()) {
      const { state, timeoutMs, socket } = connection;
      const patienceMs = standsForSession(state)
        ? timeoutMs + SILENCE_GRACE_MS
        : this.#sessionlessTimeoutMs;
      if (nowMs - connection.heardMs <= patienceMs) continue;
      if (!isClosed[state] && !standsForSession(state)) this.#counters.sessionlessExpired++;
      if (isClosed[state]) {
        this.#effects.push({ type: "socket.destroy", socket });
      } else {
        this.step(connection, "SILENT");
      }
    }
  }

  /**
   * Disconnects clients without a session, because there has been no leader for so long that
   * another server may be better for them.
   */
  dropNewcomers(): void {
    for (const connection of this.all.values()) {
      const { state, handshake } = connection;
      if (awaitsSession[state] || (awaitsFirstFrame[state] && handshake.greeted)) {
        this.step(connection, "ROLE_ENDED");
      }
    }
  }

  /** Ends all connections without unanswered requests, and stops reading from the others. */
  endAnswered(): void {
    for (const connection of this.all.values()) {
      const { state, queue, account, socket } = connection;
      if (isClosed[state] || isDraining[state]) continue;
      if (!isServed[state]) {
        this.step(connection, "ROLE_ENDED");
      } else if (queue.length === 0 && account.deferred === null) {
        this.end(connection);
      } else {
        this.#effects.push({ type: "socket.pause", socket });
      }
    }
  }

  /** Called when the role ends. */
  dropAll(): void {
    for (const connection of this.all.values()) {
      if (!isClosed[connection.state]) this.step(connection, "ROLE_ENDED");
    }
  }

  /** Appends the effects of all steps since the last call. */
  takeEffects(effects: Effects): void {
    if (this.#effects.length === 0) return;
    for (const effect of this.#effects) effects.push(effect);
    this.#effects = [];
  }

  #leave(connection: ClientConnection): void {
    if (this.bySession.get(connection.sessionId) === connection) {
      this.bySession.delete(connection.sessionId);
    }
    this.#left(connection);
  }

  #perform(connection: ClientConnection, effect: ServerConnectionEffect): void {
    const { socket } = connection;
    switch (effect.type) {
      case "connection.pause":
        this.#effects.push({ type: "socket.pause", socket });
        return;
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

function standsForSession(state: number): boolean {
  return (isServed[state] || awaitsSession[state]) as boolean;
}
