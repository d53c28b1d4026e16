import {
  type ServingEffect,
  type ServingHot,
  servingMachine,
} from "../../../spec/serving/serving.machine.ts";
import { type ServerId, type SessionId, ZERO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { required } from "../../common/assert.ts";
import type { Charts, RunningChart } from "../../common/charts/chart-runners.ts";
import type { HandlersOf } from "../../common/charts/hot-handlers.ts";
import type { Cryptography } from "../../common/io/cryptography.ts";
import type {
  Effects,
  RemoteAddress,
  SocketId,
  TlsPeer,
} from "../../common/io/inputs-and-effects.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import { isSessionMove } from "../../common/protocol/txn.ts";
import { Authentication } from "../auth/authentication.ts";
import type { ApplyResult } from "../tree/database.ts";
import { WatchTable } from "../tree/watches/watch-table.ts";
import { ClientConnection } from "./connection/client-connection.ts";
import {
  awaitsFirstFrame,
  awaitsSession,
  isClosed,
  isDraining,
  isServed,
} from "./connection/connection-table.ts";
import { Connections } from "./connection/connections.ts";
import { Leases } from "./connection/leases.ts";
import { Logins } from "./connection/logins.ts";
import { MAX_FIRST_FRAME_BYTES, SessionOpening } from "./connection/session-opening.ts";
import { Notifications } from "./read/notifications.ts";
import { Reads } from "./read/reads.ts";
import { Requests } from "./requests.ts";
import { ClientMemory } from "./scheduler/client-memory.ts";
import type { ServingOptions } from "./serving-options.ts";
import type { Upstream } from "./upstream.ts";
import { LocalSessions } from "./write/local-sessions.ts";
import { ReadOnlyUpstream } from "./write/read-only-upstream.ts";

export interface ClientServiceOptions extends ServingOptions {
  readonly charts: Charts;
  readonly cryptography: Cryptography;
  /** Answers a four-letter word; null if there is no such word. `rest`: the bytes after it. */
  readonly fourLetterWord: (word: string, rest: Buffer) => Iterable<string> | null;
}

/** A timer whose only purpose is to cause another turn. */
const NEXT_TURN = "next turn";

/** The chart's hot event. */
interface ServingFunctions {
  TXN_APPLIED(txn: Txn, result: ApplyResult): void;
}

/**
 * All client connections of one server: reads requests, writes replies and watch events
 * (NIOServerCnxn, ZooKeeperServer). It consists of `Connections` (all connections and their chart
 * steps), `SessionOpening` (until a session is established), and `Requests` (afterwards). The
 * serving chart decides what they do between two roles.
 */
export class ClientService {
  /** The watches of this server's clients, which the database triggers. */
  readonly watches: WatchTable<ClientConnection>;
  readonly memory: ClientMemory;
  readonly leases: Leases;
  /** Must be started before anything else is called. */
  readonly chart: RunningChart<typeof servingMachine, ServingFunctions>;
  readonly #options: ClientServiceOptions;
  readonly #notifications: Notifications;
  readonly #authentication: Authentication;
  readonly #connections: Connections;
  readonly #openings: SessionOpening;
  readonly #requests: Requests;
  readonly #logins: Logins;
  /** Sessions that only this server knows (`localSessionsEnabled`); null if the setting is off. */
  readonly #keptLocals: LocalSessions | null;
  /**
   * Local sessions of the present role: the same as above, or those of read-only mode, which last
   * until this server has a leader.
   */
  #locals: LocalSessions | null;
  /** The last role that has started, and what the requests are passed to while it lasts. */
  #role: Upstream | null = null;
  #upstream: Upstream | null = null;
  /** The last txn that was proposed before the role started to serve. */
  #proposedUpTo: Zxid = ZERO_ZXID;

  constructor(options: ClientServiceOptions) {
    const { config, counters, database, logger } = options;
    this.#options = options;
    const notifications = new Notifications(database, counters, config, (watcher) =>
      this.watches.removeWatcher(watcher),
    );
    this.#notifications = notifications;
    this.watches = new WatchTable((watchers, ...event) =>
      notifications.changed(watchers, ...event),
    );
    database.watches = this.watches;
    const reads = new Reads(database, this.watches, config, counters, {
      event: (watcher, type, path) => notifications.missed(watcher, type, path),
      watchesTooMuch: (watcher) =>
        void notifications.overflowed.set(
          watcher,
          "its watches take too much memory (zoetrope.watchMemory)",
        ),
      watchesMuch: (watcher, bytes) =>
        this.#connections.warn(
          watcher,
          "A client's watches take most of zoetrope.watchMemory",
          bytes,
        ),
      refused: (connection, reason, bytes) =>
        this.#connections.warn(connection, `A request is refused: ${reason}`, bytes),
    });
    this.#authentication = new Authentication(config, options.cryptography, options.environment);
    this.#connections = new Connections(
      counters,
      logger,
      config.sessionlessTimeoutMs,
      (connection) => {
        this.watches.removeWatcher(connection);
        this.#requests.forget(connection);
      },
    );
    this.memory = new ClientMemory({
      limitBytes: config.clientMemoryBytes,
      logger,
      connections: () => this.#connections.all.values(),
      watchBytes: (connection) => this.watches.bytesOf(connection),
      disconnect: (connection, reason, bytes) =>
        this.#connections.disconnect(connection, reason, bytes),
    });
    this.#logins = new Logins({
      authentication: this.#authentication,
      maxIdentities: config.maxIdentities,
      connections: this.#connections,
      counters,
      logger,
      replied: (connection, op, xid, size) => {
        this.#requests.replied(connection, op, xid, 0, size, this.#requests.nowMs);
      },
    });
    this.#requests = new Requests(options, this.#connections, reads, this.#logins);
    this.leases = new Leases(options, this.#connections);
    const alive = (connection: ClientConnection): void => {
      this.#requests.awaitMove(connection);
      this.#confirmed(connection);
    };
    this.#openings = new SessionOpening(
      { ...options, alive },
      this.#connections,
      this.leases,
      this.#requests.orphans,
      () => this.chart.hasTag("newcomersWait"),
    );
    this.#keptLocals = config.localSessionsEnabled ? this.#localSessions() : null;
    this.#locals = this.#keptLocals;
    this.chart = options.charts.run<typeof servingMachine, ServingEffect, ServingFunctions>(
      servingMachine,
      {
        name: "serving",
        input: () => ({ leaderServes: config.leaderServes }),
        perform: (effect) => this.#perform(effect),
        handlers: (): HandlersOf<ServingHot, ServingFunctions> => ({
          "clients.committed": (txn, result) => this.#committed(txn, result),
        }),
      },
    );
  }

  // ---- sockets

  /** `tls`: what the handshake has verified; null for a plain connection. */
  accepted(socket: SocketId, remote: RemoteAddress, tls: TlsPeer | null, effects: Effects): void {
    const { config, counters, environment } = this.#options;
    const connections = this.#connections;
    const others = connections.countFrom(remote.host);
    const { outbox } = connections;
    const ids = this.#authentication.identitiesOf(remote, tls);
    const connection = new ClientConnection(
      socket,
      remote,
      ids,
      MAX_FIRST_FRAME_BYTES,
      outbox,
      environment,
    );
    connections.add(connection);
    counters.connectionsAccepted++;
    const { maxClientCnxns, maxCnxns } = config;
    if (maxCnxns > 0 && connections.all.size > maxCnxns) {
      this.#reject(connection, `more than ${maxCnxns} (maxCnxns)`);
    } else if (maxClientCnxns > 0 && others >= maxClientCnxns) {
      this.#reject(connection, `more than ${maxClientCnxns} from ${remote.host} (maxClientCnxns)`);
    }
    connections.takeEffects(effects);
  }

  /** `chunk` is valid only during this call. */
  data(socket: SocketId, chunk: Buffer, effects: Effects): void {
    const connection = this.#connections.all.get(socket);
    if (connection === undefined || isDraining[connection.state] || isClosed[connection.state]) {
      return;
    }
    const nowMs = this.#options.environment.monotonicMs();
    this.#requests.nowMs = nowMs;
    // For a connection without a session, the time limit applies however often it sends data.
    if (!awaitsFirstFrame[connection.state]) connection.heardMs = nowMs;
    this.memory.traffic += chunk.length;
    this.#options.counters.bytesReceived += chunk.length;
    if (connection.handshake.greeted) {
      connection.decoder.push(chunk);
    } else {
      this.#openings.greet(connection, chunk);
    }
    if (awaitsFirstFrame[connection.state]) this.#openings.takeFirstFrame(connection);
    if (isServed[connection.state]) {
      this.#touch(connection);
      this.#requests.scheduler.read(connection);
    }
    connection.decoder.copyUnread();
    this.#connections.takeEffects(effects);
  }

  /** Called in answer to `socket.drain`: everything written before it has been sent. */
  drained(socket: SocketId, effects: Effects): void {
    const connection = this.#connections.all.get(socket);
    if (connection === undefined) return;
    connection.drained(effects);
    connection.heardMs = this.#options.environment.monotonicMs();
    // Nothing is read from a paused client, but it accepts output, so it is alive.
    if (isServed[connection.state]) this.#touch(connection);
  }

  /** The last input of a socket. */
  closed(socket: SocketId, effects: Effects): void {
    const connection = this.#connections.all.get(socket);
    if (connection === undefined) return;
    if (!isClosed[connection.state]) this.#connections.step(connection, "LOST");
    connection.discard();
    this.#connections.remove(connection);
    this.#connections.takeEffects(effects);
  }

  /**
   * Called at TURN_ENDED, before the upstream sends what it collected, because paused connections
   * may now submit requests. Writes the turn's output (one socket.write per connection up to 60
   * KB), then closes connections that were waiting for that.
   */
  flush(effects: Effects): void {
    const nowMs = this.#options.environment.monotonicMs();
    const hasSlices = this.#openings.words.endTurn(nowMs, effects);
    this.#requests.nowMs = this.#options.environment.monotonicMs();
    // Nothing else may cause another turn: a client with many requests is not read, and waits for
    // its answers.
    const again = this.#requests.scheduler.endTurn(this.#heard) || hasSlices;
    // No output may be sent to a client after an event for it was left out.
    this.#notifications.endTurn(this.#overflowed);
    if (this.watches.sweep() || again) {
      effects.push({ type: "timer.set", id: NEXT_TURN, delayMs: 0 });
    }
    this.leases.send({
      type: "TURN_ENDED",
      minTimeoutMs: this.#options.config.minSessionTimeoutMs,
    });
    this.memory.traffic +=
      this.#connections.flush(effects, this.#holds) + this.watches.takeGrowth();
    this.memory.check(nowMs);
    if (nowMs >= this.#connections.nextSweepMs) this.#connections.sweep(nowMs);
    this.#locals?.expire(nowMs);
    this.#connections.takeEffects(effects);
  }

  // ---- the ensemble

  /**
   * Serving starts: the peer chart calls this on entering broadcast or standalone. Everything
   * applied so far is committed.
   */
  open(role: Upstream, epoch = 0, proposedUpTo: Zxid = ZERO_ZXID): void {
    this.#role = role;
    this.#proposedUpTo = proposedUpTo;
    this.chart.send({ type: "ROLE_STARTED", mode: role.mode, epoch });
  }

  /**
   * The role has ended, and another may soon start: established sessions remain connected for so
   * many ms.
   */
  suspend(keepMs: number): void {
    this.chart.send({ type: "LEADER_LOST", keepMs });
  }

  /**
   * The role will end as soon as all requests are `answered`: until the next one, new writes and
   * new clients wait.
   */
  pauseRequests(): void {
    this.chart.send({ type: "ROLE_ENDING" });
  }

  /**
   * Whether the ensemble has answered every write and every request for a session that was sent to
   * it.
   */
  get answered(): boolean {
    for (const connection of this.#connections.all.values()) {
      if (connection.isOpening || connection.queue.hasForwardedWrite) return false;
    }
    return this.#requests.orphans.size === 0;
  }

  /** There is no leader: clients that allow read-only servers may read this server's data. */
  openReadOnly(serverId: ServerId): void {
    const { bySession } = this.#connections;
    this.open(
      new ReadOnlyUpstream(serverId, {
        refused: ({ sessionId, op }) => {
          const connection = bySession.get(sessionId);
          if (connection !== undefined) {
            this.#requests.answerHere(connection, op, ErrorCode.NOTREADONLY);
          }
        },
        unknown: (sessionId) => {
          if (!this.#openings.isLastAnswer(sessionId)) return;
          const connection = bySession.get(sessionId);
          if (connection !== undefined) this.#connections.end(connection);
        },
      }),
    );
  }

  /**
   * The server will stop: closes each connection as soon as the requests that were read from it are
   * answered, and reads no more. Returns whether all are closed.
   */
  disconnectAnswered(effects: Effects): boolean {
    this.#connections.endAnswered();
    this.#connections.takeEffects(effects);
    return this.#connections.all.size === 0;
  }

  /** The role ends: every client connection is dropped, pending requests are forgotten. */
  close(effects: Effects): void {
    this.#notifications.endTurn(this.#overflowed);
    this.#connections.flush(effects, this.#holds);
    this.chart.send({ type: "ROLE_ENDED" });
    this.#connections.takeEffects(effects);
  }

  /** Called after `Database.apply`, in zxid order. `result` is used only during the call. */
  committed(txn: Txn, result: ApplyResult): void {
    if (this.chart.hot.TXN_APPLIED === undefined) this.chart.send({ type: "TXN_APPLIED" });
    this.chart.hot.TXN_APPLIED?.(txn, result);
  }

  #committed(txn: Txn, result: ApplyResult): void {
    if (isSessionMove(txn)) {
      // A later connection is answered only after its own move, which follows every write that this
      // server has passed on.
      this.#requests.orphans.delete(txn.sessionId);
      return this.#openings.moved(txn.sessionId, txn.zxid);
    }
    const connection = this.#connections.bySession.get(txn.sessionId);
    this.#requests.scheduler.applied(connection);
    if (txn.type === OpCode.createSession || txn.type === OpCode.closeSession) {
      this.#locals?.applied(txn.sessionId);
    }
    if (txn.type === OpCode.createSession) return this.#sessionCreated(connection);
    // A request of an ended connection, which this leader had already received, may have the xid of
    // a new one.
    if (this.#upstream === null || txn.zxid > this.#proposedUpTo) {
      this.#requests.committed(connection, txn, result);
    }
    const { audit } = this.#options;
    if (audit !== null && txn.body.type === OpCode.closeSession) {
      audit.sessionClosed(txn.sessionId, txn.body.paths ?? []);
    }
    if (txn.type === OpCode.closeSession) this.#openings.sessionClosed(txn.sessionId);
    if (connection === undefined) return;
    if (txn.type === OpCode.closeSession) {
      this.#sessionClosed(connection);
    } else if (connection.isOpening) {
      this.#openings.written(connection);
    }
  }

  /** The answer to `Upstream.revalidate`. */
  revalidated(sessionId: SessionId, valid: boolean): void {
    if (!this.#openings.isLastAnswer(sessionId)) return;
    const connection = this.#connections.bySession.get(sessionId);
    // The client has disconnected, or the session was closed, in the meantime.
    if (connection === undefined || !connection.isOpening) return;
    if (!valid && !this.#locals?.has(sessionId)) return this.#sessionClosed(connection);
    this.#options.counters.sessionsRevalidated++;
    if (connection.queue.awaitsMove) {
      this.#requests.moved(connection);
    } else {
      this.#confirmed(connection);
    }
  }

  /** The oldest pending sync is complete. */
  synced(): void {
    this.#requests.synced();
  }

  /** The answer to `Upstream.renew`. */
  renewed(): void {
    this.leases.send({ type: "REPORT_CONFIRMED" });
  }

  // ---- for the operator

  /** All open connections, including those without a session. */
  connections(): IterableIterator<ClientConnection> {
    return this.#connections.all.values();
  }

  /** Number of local sessions. */
  get localSessionCount(): number {
    return this.#locals?.size ?? 0;
  }

  get connectionCount(): number {
    return this.#connections.all.size;
  }

  #localSessions(): LocalSessions {
    const { config, environment, database } = this.#options;
    const { bySession } = this.#connections;
    return new LocalSessions({
      environment,
      tickTimeMs: config.tickTimeMs,
      upgrades: config.localSessionsUpgradingEnabled,
      isGlobal: (id) => database.sessions.has(id),
      confirmed: (id) => this.revalidated(id, true),
      closed: ({ sessionId, op }) => {
        const connection = bySession.get(sessionId);
        if (connection === undefined || !this.#requests.answerHere(connection, op, ErrorCode.OK)) {
          return false;
        }
        this.#connections.end(connection);
        return true;
      },
      expired: (id) => {
        const connection = bySession.get(id);
        if (connection !== undefined) this.#sessionClosed(connection);
      },
    });
  }

  #perform(effect: ServingEffect): void {
    switch (effect.type) {
      case "requests.open":
        return this.#serve(
          required(this.#role, "Requests go to a role that has started."),
          effect.newEpoch,
        );
      case "requests.pause":
        this.#openings.suspend();
        return this.#requests.suspend();
      case "role.forget":
        this.#role = null;
        this.#upstream = null;
        return this.leases.serve(null);
      case "newcomers.drop":
        return this.#connections.dropNewcomers();
      case "clients.drop":
        return this.#dropAll();
      case "sessions.drop":
        if (this.#connections.bySession.size > 0) this.#dropAll();
        return;
      default:
        effect satisfies never;
    }
  }

  #serve(role: Upstream, newEpoch: boolean): void {
    this.#locals = this.#keptLocals ?? (role.mode === "read-only" ? this.#localSessions() : null);
    const upstream = this.#locals?.serve(role) ?? role;
    this.#upstream = upstream;
    this.leases.serve(upstream);
    this.#requests.open(upstream, newEpoch);
    const { orphans } = this.#requests;
    // In a new epoch, writes to the last leader that are not committed by now never will be.
    if (!newEpoch) this.#locals?.lostWritesOf(orphans.keys());
    orphans.clear();
    this.#openings.open(upstream, newEpoch);
  }

  #dropAll(): void {
    this.#connections.dropAll();
    this.leases.serve(null);
    this.#openings.suspend();
    this.#locals?.lostWritesOf(this.#requests.orphans.keys());
    this.#requests.close();
  }

  #reject(connection: ClientConnection, reason: string): void {
    this.#options.counters.connectionsRejected++;
    this.#connections.drop(connection, reason);
  }

  #sessionCreated(connection: ClientConnection | undefined): void {
    if (
      connection === undefined ||
      !awaitsSession[connection.state] ||
      !connection.handshake.createsSession
    ) {
      return;
    }
    this.#options.counters.sessionsCreated++;
    this.#confirmed(connection);
  }

  #confirmed(connection: ClientConnection): void {
    this.#openings.confirm(connection);
    this.#logins.established(connection);
    // The client could not ping while it waited, so its first lease may have run out.
    const mustWait =
      this.#holds(connection) ||
      !this.leases.isFresh(connection, this.#options.environment.monotonicMs());
    if (connection.heardMs > connection.lease.fromMs || mustWait) this.#heard(connection);
    // A client may have sent requests before its session was established.
    this.#requests.nowMs = this.#options.environment.monotonicMs();
    this.#requests.scheduler.read(connection);
  }

  /** The session was closed by its client, whose answer has been written, or has expired. */
  #sessionClosed(connection: ClientConnection): void {
    if (awaitsSession[connection.state]) {
      this.#openings.refuse(connection);
    } else if (isServed[connection.state]) {
      this.#connections.end(connection);
    }
  }

  readonly #heard = (connection: ClientConnection): void => {
    connection.heardMs = this.#options.environment.monotonicMs();
    this.#touch(connection);
  };

  #touch(connection: ClientConnection): void {
    // Local sessions are kept alive even if there is no leader.
    (this.#upstream ?? this.#locals)?.touch(connection.sessionId, connection.timeoutMs);
    this.leases.heard(connection);
  }

  readonly #holds = (connection: ClientConnection): boolean =>
    this.chart.hasTag("holdsOutput") ||
    this.leases.holdsOutput(connection, this.#options.environment.monotonicMs());

  readonly #overflowed = (connection: ClientConnection, reason: string): void => {
    this.#connections.disconnect(connection, reason, this.memory.of(connection));
  };
}
