/**
 * The side of a server that faces its clients (ZooKeeper's NIOServerCnxn and ZooKeeperServer). It
 * does no I/O: the server passes it the events of client sockets and the txns that it applies, and
 * gets effects for the sockets back.
 *
 * Words that are used throughout this folder:
 *
 * - The *upstream* is this server's current role (leader, follower, observer, standalone or
 *   read-only), to which writes, syncs and requests for sessions go.
 * - A *turn* is one turn of the event loop. Output is collected, and sent at the end of the turn.
 * - *Leases*, *moves* and *orphans* belong to the rules of sessions (docs/sessions.md).
 *
 * Unlike in Apache ZooKeeper, clients stay connected while a new leader is elected. The serving
 * chart (spec/serving/serving.machine.ts) decides what happens to them between two roles.
 */
import {
  type ServingEffect,
  type ServingHot,
  servingMachine,
} from "../../../spec/serving/serving.machine.ts";
import { type ServerId, ZERO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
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
import { isSessionMove, type Txn } from "../../common/protocol/txn.ts";
import { Authentication } from "../auth/authentication.ts";
import { SessionGate } from "../sessions/gate.ts";
import type { Clients } from "../sessions/gate-options.ts";
import type { Upstream } from "../sessions/upstream.ts";
import type { ApplyResult } from "../tree/database.ts";
import type { WatchTable } from "../tree/watches/watch-table.ts";
import { ClientConnection } from "./connection/client-connection.ts";
import { ClientMemory } from "./connection/client-memory.ts";
import {
  awaitsFirstFrame,
  isClosed,
  isDraining,
  isPaused,
  isServed,
} from "./connection/connection-table.ts";
import { Connections, representsSession } from "./connection/connections.ts";
import { Logins } from "./connection/logins.ts";
import { SHORTEST_PAUSE_MS } from "./connection/pauses.ts";
import { MAX_FIRST_FRAME_BYTES, SessionOpening } from "./connection/session-opening.ts";
import type { WordText } from "./connection/word-answers.ts";
import { KeeperFeatures } from "./keeper/features.ts";
import { Notifications } from "./read/notifications.ts";
import { Reads } from "./read/reads.ts";
import { Requests, type RequestsOptions } from "./requests.ts";
import { ReadOnlyUpstream } from "./write/read-only-upstream.ts";

export interface ClientServiceOptions extends RequestsOptions {
  readonly charts: Charts;
  readonly cryptography: Cryptography;

  /** Answers a four-letter word; null if there is no such word. `rest`: the bytes after it. */
  readonly fourLetterWord: (word: string, rest: Buffer) => WordText | null;
}

/** Id of a timer whose only purpose is to cause another turn. */
const NEXT_TURN = "next turn";

/** Has the host begin another turn at once, even if no input arrives. */
export function askForTurn(effects: Effects): void {
  effects.push({ type: "timer.set", id: NEXT_TURN, delayMs: 0 });
}

/** The serving chart's hot event, which is so frequent that its handler is called directly. */
interface ServingFunctions {
  TXN_APPLIED(txn: Txn, result: ApplyResult): void;
}

/**
 * Joins the parts that serve clients: `Connections` keeps all connections, `SessionOpening` handles
 * one until its session is established, and `Requests` from then on. `SessionGate` decides what
 * a connection may send and receive.
 */
export class ClientService {
  /** The watches of this server's clients, which the database triggers. */
  readonly watches: WatchTable<ClientConnection>;
  readonly memory: ClientMemory;
  readonly sessions: SessionGate<ClientConnection>;

  /** null without `zoetrope.keeperExtensions`. */
  readonly keeper: KeeperFeatures | null;

  /** Must be started before anything else is called. */
  readonly chart: RunningChart<typeof servingMachine, ServingFunctions>;

  readonly #options: ClientServiceOptions;
  readonly #notifications: Notifications;
  readonly #authentication: Authentication;
  readonly #connections: Connections;
  readonly #openings: SessionOpening;
  readonly #requests: Requests;
  readonly #logins: Logins;

  /** The clients to be disconnected at the end of the turn, because of `zoetrope.watchMemory`. */
  readonly #overWatchLimit = new Set<ClientConnection>();

  /** The role that has started last; null once it has ended. */
  #role: Upstream | null = null;

  /** The last txn that had been proposed when the role started to serve. */
  #proposedUpTo: Zxid = ZERO_ZXID;

  constructor(options: ClientServiceOptions) {
    const { config, counters, database, logger } = options;
    this.#options = options;

    // Watches: the database triggers them, and `Notifications` writes their events.
    const notifications = new Notifications(options);
    this.#notifications = notifications;
    this.watches = notifications.watches;
    database.watches = this.watches;

    // Connections, and what limits and authenticates them.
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

    // Requests and sessions.
    this.keeper = config.keeperExtensions ? new KeeperFeatures(config) : null;
    const reads = this.#createReads();
    this.sessions = new SessionGate({
      ...options,
      clients: this.#clientsForGate(),
      timers: options.charts.timers,
      settings: {
        ...config,
        syncLimitMs: config.syncLimitTicks * config.tickTimeMs,
      },
    });
    this.#requests = new Requests(
      options,
      this.#connections,
      this.sessions,
      reads,
      this.#logins,
      this.keeper,
    );
    this.#openings = new SessionOpening(options, this.#connections, this.sessions, () =>
      this.chart.hasTag("newcomersWait"),
    );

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

  /** A client has connected. `tls`: what the TLS handshake has verified; null without TLS. */
  accepted(socket: SocketId, remote: RemoteAddress, tls: TlsPeer | null, effects: Effects): void {
    const { config, counters, environment } = this.#options;
    const connections = this.#connections;
    const others = connections.countFrom(remote.host);

    const connection = new ClientConnection(
      socket,
      remote,
      this.#authentication.identitiesOf(remote, tls),
      MAX_FIRST_FRAME_BYTES,
      connections.outbox,
      environment,
    );
    connections.add(connection);
    counters.connectionsAccepted++;

    // A limit of 0 means that there is none.
    const { maxClientCnxns, maxCnxns } = config;
    if (maxCnxns > 0 && connections.all.size > maxCnxns) {
      this.#reject(
        connection,
        `this server has too many connections: more than ${maxCnxns} (maxCnxns)`,
      );
    } else if (maxClientCnxns > 0 && others >= maxClientCnxns) {
      this.#reject(
        connection,
        `there are too many connections: more than ${maxClientCnxns} from ${remote.host} ` +
          "(maxClientCnxns). Close unused clients, or raise that limit",
      );
    }

    connections.takeEffects(effects);
  }

  /** Bytes have arrived from a client. `chunk` is valid only during this call. */
  data(socket: SocketId, chunk: Buffer, effects: Effects): void {
    const connection = this.#connections.all.get(socket);
    if (connection === undefined || isDraining[connection.state] || isClosed[connection.state]) {
      return;
    }

    const nowMs = this.#options.environment.monotonicMs();
    this.#requests.nowMs = nowMs;
    this.memory.trafficBytes += chunk.length;
    this.#options.counters.bytesReceived += chunk.length;

    // A client must not extend the time limit for its first frame by sending it byte by byte.
    if (!awaitsFirstFrame[connection.state]) {
      const silenceMs = nowMs - connection.lastActiveMs;
      if (silenceMs >= SHORTEST_PAUSE_MS) connection.previousSilenceMs = silenceMs;
      connection.lastActiveMs = nowMs;
    }

    if (connection.handshake.sendsFrames) {
      connection.decoder.push(chunk);
    } else {
      this.#openings.readFirstBytes(connection, chunk);
    }

    if (isPaused[connection.state]) {
      // These requests have not waited since the pause began, and must not be throttled for that.
      connection.account.waitingSinceMs = nowMs;
      if (!connection.mayReceiveWhilePaused) {
        this.#connections.setReceiving(connection, { isReceiving: false });
      }
    }

    // Each of these steps may establish or end the connection.
    if (awaitsFirstFrame[connection.state]) this.#openings.takeFirstFrame(connection);
    if (isServed[connection.state]) this.sessions.heard(connection);
    if (isServed[connection.state]) this.#requests.scheduler.read(connection);

    // The chunk's memory is reused after this call, so the unread rest is copied.
    connection.decoder.copyUnread();
    this.#connections.takeEffects(effects);
  }

  /** Called in answer to `socket.drain`: everything written before it has been sent. */
  drained(socket: SocketId, effects: Effects): void {
    const connection = this.#connections.all.get(socket);
    if (connection === undefined) return;

    connection.drained(effects);

    // The kernel accepts megabytes for a client that is frozen or cut off. So accepted output is a
    // sign of life only while the client is paused, when its pings may be unread.
    if (isPaused[connection.state]) {
      this.sessions.markActive(connection);
    } else if (!isServed[connection.state]) {
      connection.lastActiveMs = this.#options.environment.monotonicMs();
    }
  }

  /** Whether this is the socket of a client that has a session, or has asked for one. */
  hasSession(socket: SocketId): boolean {
    const connection = this.#connections.all.get(socket);
    return connection !== undefined && representsSession(connection.state);
  }

  /** The socket is gone. This is its last input. */
  closed(socket: SocketId, effects: Effects): void {
    const connection = this.#connections.all.get(socket);
    if (connection === undefined) return;

    // Many clients do not wait for the answer to their closeSession.
    const reason = connection.queue.head?.op === OpCode.closeSession ? "closed" : "lost";
    if (!isClosed[connection.state]) this.#connections.step(connection, "LOST", reason);
    connection.discard();
    this.#connections.remove(connection);
    this.#connections.takeEffects(effects);
  }

  /**
   * Ends a turn: resumes paused connections, and passes the turn's output to the sockets. To be
   * called before the upstream sends what it has collected, because resumed connections may submit
   * requests.
   */
  flush(effects: Effects): void {
    const nowMs = this.#options.environment.monotonicMs();
    const hasWordsLeft = this.#openings.words.endTurn(nowMs);

    this.#requests.nowMs = this.#options.environment.monotonicMs();
    const hasRequestsLeft = this.#requests.scheduler.endTurn(this.sessions.markActive);

    this.#enforceWatchLimit();

    const hasWatchesLeft = this.watches.sweep();

    // Output that turns out to wait for a lease has its report sent in this turn. A leader that is
    // a quorum by itself confirms that report at once, so the output is tried again.
    this.#reportAndSend(effects);
    if (this.sessions.leases.takeUrgency()) {
      this.sessions.leases.send({ type: "REPORT_DUE" });
      this.#reportAndSend(effects);
    }

    // Work that is left needs another turn, which nothing else may cause: a paused client is not
    // read, and only waits for its answers.
    const hasAnswersLeft = hasWordsLeft || hasRequestsLeft;
    const { hasOutputLeft } = this.#connections;
    if (hasAnswersLeft || hasWatchesLeft || hasOutputLeft) askForTurn(effects);

    this.memory.trafficBytes += this.watches.takeGrowth();
    this.memory.check(nowMs);

    if (nowMs >= this.#connections.nextSweepMs) this.#connections.sweep(nowMs);
    this.sessions.expireLocalSessions(nowMs);

    this.#connections.takeEffects(effects);
  }

  /** Called every half tick, to report the clients that are alive. */
  tick(): void {
    this.#requests.scheduler.tick(this.sessions.markActive);
    this.sessions.leases.tick();
  }

  /** Sends the report of active clients if it is due, and all output that need not wait. */
  #reportAndSend(effects: Effects): void {
    const minTimeoutMs = this.#options.config.minSessionTimeoutMs;
    this.sessions.leases.send({ type: "TURN_ENDED", minTimeoutMs });
    this.memory.trafficBytes += this.#connections.flush(effects, this.#mustHoldOutput);
  }

  // ---- the ensemble

  /**
   * A role starts to serve clients. Everything that has been applied so far is committed.
   * `proposedUpTo`: for a learner, the last txn that it has received and not yet applied.
   */
  open(role: Upstream, epoch = 0, proposedUpTo: Zxid = ZERO_ZXID): void {
    this.#role = role;
    this.#proposedUpTo = proposedUpTo;
    this.chart.send({ type: "ROLE_STARTED", mode: role.mode, epoch });
  }

  /**
   * The role has ended, and another may soon start. Established sessions stay connected for
   * `keepMs`.
   */
  suspend(keepMs: number): void {
    this.chart.send({ type: "LEADER_LOST", keepMs });
  }

  /**
   * The role will end as soon as `isEverythingAnswered`. New writes and new clients wait for the
   * next role.
   */
  pauseRequests(): void {
    this.chart.send({ type: "ROLE_ENDING" });
  }

  /**
   * Whether the ensemble has answered every write and every request for a session that was sent to
   * it.
   */
  get isEverythingAnswered(): boolean {
    for (const connection of this.#connections.all.values()) {
      if (connection.isOpening || connection.queue.hasForwardedWrite) return false;
    }

    return this.sessions.orphans.size === 0;
  }

  /** There is no leader: clients that allow read-only servers may read this server's data. */
  openReadOnly(serverId: ServerId): void {
    const { bySession } = this.#connections;

    this.open(
      new ReadOnlyUpstream(serverId, ({ sessionId, op }) => {
        const connection = bySession.get(sessionId);
        if (connection !== undefined) {
          this.#requests.answerHere(connection, op, ErrorCode.NOTREADONLY);
        }
      }),
    );
  }

  /** Whether a client is connected that has a session, or has asked for one. */
  get hasSessions(): boolean {
    return this.#connections.bySession.size > 0;
  }

  /** The server will stop: closes each connection whose client pauses between two requests. */
  disconnectPaused(effects: Effects): void {
    // The answer to a ping that waits for the next report would delay the stop.
    this.sessions.leases.reportActive();

    this.#connections.endPaused(this.#options.environment.monotonicMs());
    this.#connections.takeEffects(effects);

    // A pause causes no turn by itself.
    effects.push({ type: "timer.set", id: NEXT_TURN, delayMs: SHORTEST_PAUSE_MS });
  }

  /**
   * The server will stop: closes each connection as soon as the requests that were read from it are
   * answered, and reads no more.
   */
  disconnectAnswered(effects: Effects): void {
    this.#connections.endAnswered();
    this.#connections.takeEffects(effects);
  }

  /** The role ends: every client connection is dropped, pending requests are forgotten. */
  close(effects: Effects): void {
    // Output that is ready, and need not be held back, is still sent.
    this.#connections.flush(effects, this.#mustHoldOutput, Number.POSITIVE_INFINITY);

    this.chart.send({ type: "ROLE_ENDED" });
    this.#connections.takeEffects(effects);
  }

  /** Called after `Database.apply`, in zxid order. `result` is used only during the call. */
  committed(txn: Txn, result: ApplyResult): void {
    // In a state without a handler, the txn is an event for the chart: the first txn that is
    // applied without a leader makes the chart hold all output back.
    if (this.chart.hot.TXN_APPLIED === undefined) this.chart.send({ type: "TXN_APPLIED" });
    this.chart.hot.TXN_APPLIED?.(txn, result);
  }

  #committed(txn: Txn, result: ApplyResult): void {
    this.#requests.scheduler.limits.releaseOrphans();

    const connection = this.#connections.bySession.get(txn.sessionId);

    // A txn that was proposed before this role started answers nothing that was submitted to the
    // role. It may be the write of an ended connection, with the same xid as a new request.
    const isOfRequest = txn.type !== OpCode.createSession && !isSessionMove(txn);
    if (isOfRequest && (this.#role === null || txn.zxid > this.#proposedUpTo)) {
      this.#requests.committed(connection, txn, result);
    }

    const { audit } = this.#options;
    if (audit !== null && txn.body.type === OpCode.closeSession) {
      audit.sessionClosed(txn.sessionId, txn.body.paths ?? []);
    }

    this.sessions.applied(txn, connection);
  }

  /** The oldest pending sync is complete. */
  synced(): void {
    this.#requests.synced();
  }

  // ---- for the operator

  /** All open connections, including those without a session. */
  connections(): IterableIterator<ClientConnection> {
    return this.#connections.all.values();
  }

  /**
   * Disconnects a share of the clients, so that they connect to other servers. Their sessions stay.
   */
  shed(percentage: number, effects: Effects): void {
    const served = [...this.connections()].filter(({ state }) => isServed[state]);
    const count = Math.round((served.length * percentage) / 100);

    // The choice is spread over old and new connections, which often belong to different programs.
    for (let i = 0; i < count; i++) {
      this.#connections.end(served[Math.floor((i * served.length) / count)]!, "shed");
    }

    this.#options.counters.connectionsShed += count;
    this.#options.logger({
      level: "info",
      message:
        `${count} of ${served.length} client connections are closed, because an operator has ` +
        "asked for it (shed_connections)",
    });
    this.#connections.takeEffects(effects);
  }

  get connectionCount(): number {
    return this.#connections.all.size;
  }

  // ---- internals

  #createReads(): Reads {
    const { config, counters, database } = this.#options;
    const notifications = this.#notifications;
    const connections = this.#connections;

    return new Reads(database, this.watches, config, counters, {
      keeper: this.keeper,
      missedEvent: (watcher, type, path) => notifications.missed(watcher, type, path),
      watchLimitExceeded: (watcher) => this.#overWatchLimit.add(watcher),
      watchLimitNear: (watcher, bytes) =>
        connections.warn(watcher, "A client's watches take most of zoetrope.watchMemory", bytes),
      refused: (connection, reason, bytes) =>
        connections.warn(connection, `A request was rejected: ${reason}`, bytes),
    });
  }

  #clientsForGate(): Clients<ClientConnection> {
    const connections = this.#connections;

    return {
      bySession: connections.bySession,
      all: () => connections.all.values(),
      oldestUnreadSocket: () => connections.oldestUnreadSocket,
      attach: (connection, sessionId) => this.#openings.attach(connection, sessionId),
      confirm: (connection) => {
        this.#openings.confirm(connection);
        this.#logins.established(connection);
      },
      read: (connection) => {
        this.#requests.nowMs = this.#options.environment.monotonicMs();
        this.#requests.scheduler.read(connection);
      },
      awaitMove: (connection) => this.#requests.awaitMove(connection),
      moved: (connection) => this.#requests.moved(connection),
      refuse: (connection) => this.#openings.refuse(connection),
      answerClose: (connection) =>
        this.#requests.answerHere(connection, OpCode.closeSession, ErrorCode.OK),
      end: (connection, reason) => connections.end(connection, reason),
      sendAway: (connection, reason) => connections.reset(connection, reason),
      turnAway: (connection, why) => connections.drop(connection, why, "debug"),
    };
  }

  /** Performs an effect of the serving chart. */
  #perform(effect: ServingEffect): void {
    switch (effect.type) {
      case "requests.open": {
        const role = required(
          this.#role,
          "Requests are submitted only while this server is serving clients.",
        );
        this.#serve(role, effect.newEpoch);
        return;
      }

      case "requests.pause":
        this.#openings.suspend();
        this.#requests.suspend();
        return;

      case "role.forget":
        this.#role = null;
        this.sessions.roleEnded();
        return;

      case "newcomers.drop":
        this.#connections.dropNewcomers();
        return;

      case "clients.drop":
        this.#dropAll();
        return;

      case "sessions.drop":
        if (this.#connections.bySession.size > 0) this.#dropAll();
        return;

      default:
        effect satisfies never;
    }
  }

  /** Directs everything to a new role, including what has waited for one. */
  #serve(role: Upstream, newEpoch: boolean): void {
    this.sessions.roleStarted(role);
    this.#requests.open(role, newEpoch);
    this.#requests.scheduler.limits.releaseOrphans();
    this.sessions.resubmitted({ newEpoch });
    this.#openings.open(role);
  }

  #dropAll(): void {
    this.#connections.dropAll();
    this.sessions.clientsDropped();
    this.#openings.suspend();
    this.#requests.close();
  }

  #reject(connection: ClientConnection, reason: string): void {
    this.#options.counters.connectionsRejected++;
    this.#connections.drop(connection, reason);
  }

  /** Output waits while the tree may show uncommitted txns, or while an owner's lease is old. */
  readonly #mustHoldOutput = (connection: ClientConnection): boolean =>
    this.chart.hasTag("holdsOutput") || this.sessions.leases.holdsOutput(connection);

  #enforceWatchLimit(): void {
    if (this.#overWatchLimit.size === 0) return;

    const reason = "its watches take too much memory (zoetrope.watchMemory)";
    for (const watcher of this.#overWatchLimit) {
      this.#connections.disconnect(watcher, reason, this.memory.usedBy(watcher));
    }
    this.#overWatchLimit.clear();
  }
}
