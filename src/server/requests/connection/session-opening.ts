import type { SessionId, Zxid } from "../../../../spec/vocabulary.ts";
import { required } from "../../../common/assert.ts";
import type { Charts } from "../../../common/charts/chart-runners.ts";
import { type Cryptography, isSameSecret } from "../../../common/io/cryptography.ts";
import { JuteError } from "../../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { SessionIds, SessionPasswords } from "../../sessions/session-ids.ts";
import type { ServingOptions } from "../serving-options.ts";
import type { Upstream } from "../upstream.ts";
import type { ClientConnection } from "./client-connection.ts";
import { awaitsFirstFrame, awaitsSession } from "./connection-table.ts";
import { ConnectionThrottle } from "./connection-throttle.ts";
import type { Connections } from "./connections.ts";
import {
  judgeConnectRequest,
  type ReadOnlyByte,
  writeConnectResponse,
  writeSessionRefusal,
} from "./handshake.ts";
import type { Leases } from "./leases.ts";
import type { OrphanedWrites } from "./orphaned-writes.ts";
import { WordAnswers } from "./word-answers.ts";
import type { WriteAccess } from "./write-access.ts";

/**
 * A ConnectRequest has 45 bytes. The limit is low, so that clients without a session cannot use
 * much memory.
 */
export const MAX_FIRST_FRAME_BYTES = 1024;
const TELNET_INTERRUPT = 0xfff4fffd;
/** The type of a TLS record with a ClientHello, and the first byte of its version. */
const TLS_HANDSHAKE = 0x1603;

/** If a move takes longer, its client is answered before the commit. */
const SLOW_MOVE_MS = 100;
const PRUNE_AFTER = 1000;
const slowMoveTimer = ({ socket }: ClientConnection): string => `client.${socket}:move`;

export interface OpeningsOptions extends ServingOptions {
  readonly charts: Pick<Charts, "timers">;
  /** The session of this connection lives, and its move is not committed yet. */
  readonly alive: (connection: ClientConnection) => void;
  readonly cryptography: Cryptography;
  readonly fourLetterWord: (word: string, rest: Buffer) => Iterable<string> | null;
}

/**
 * Handles a connection's first bytes: a four-letter word, or the request for a new or existing
 * session.
 */
export class SessionOpening {
  readonly words: WordAnswers;
  readonly #options: OpeningsOptions;
  readonly #connections: Connections;
  readonly #throttle: ConnectionThrottle;
  readonly #passwords: SessionPasswords;
  readonly #leases: Leases;
  readonly #orphans: OrphanedWrites;
  /** The last move of each open session that this process has applied. */
  readonly #movedAt = new Map<SessionId, Zxid>();
  /** Number of unanswered calls of `Upstream.revalidate` for each session. */
  readonly #asked = new Map<SessionId, number>();
  /**
   * The last accepted socket that has asked for each session. It matters as long as an older one
   * may still ask.
   */
  readonly #newestSockets = new Map<SessionId, number>();
  #pruneAtSize = PRUNE_AFTER;
  #upstream: Upstream | null = null;
  #sessionIds: SessionIds | null = null;
  /** Whether a new client waits for the next role, if there is none. */
  readonly #waits: () => boolean;

  constructor(
    options: OpeningsOptions,
    connections: Connections,
    leases: Leases,
    orphans: OrphanedWrites,
    waits: () => boolean,
  ) {
    this.#waits = waits;
    this.#passwords = new SessionPasswords(options.config.sessionSecret, options.cryptography);
    this.#leases = leases;
    this.#orphans = orphans;
    this.#options = options;
    this.#connections = connections;
    this.words = new WordAnswers(connections);
    this.#throttle = new ConnectionThrottle(options.config, options.environment);
  }

  /**
   * `newEpoch`: whether this leader differs from the one that may have received requests for
   * sessions.
   */
  open(upstream: Upstream, newEpoch: boolean): void {
    this.#upstream = upstream;
    this.#asked.clear();
    const { environment, config } = this.#options;
    this.#sessionIds ??= new SessionIds(
      upstream.serverId,
      environment,
      config.sessionSecret !== null,
    );
    for (const connection of this.#connections.all.values()) {
      if (connection.isOpening) {
        this.#askAgain(connection, upstream, newEpoch);
      } else if (awaitsFirstFrame[connection.state] && connection.handshake.greeted) {
        this.takeFirstFrame(connection);
      }
    }
  }

  suspend(): void {
    this.#upstream = null;
  }

  /** Four-letter words are handled first, and are answered even if clients are not served. */
  greet(connection: ClientConnection, chunk: Buffer): void {
    if (this.words.has(connection)) return;
    const bytes =
      connection.handshake.firstBytes === null
        ? chunk
        : Buffer.concat([connection.handshake.firstBytes, chunk]);
    if (bytes.length < 4) {
      // The chunk is valid only during the call, so the bytes are copied.
      connection.handshake.firstBytes = Buffer.from(bytes);
      return;
    }
    connection.handshake.firstBytes = null;
    if (bytes.readUInt32BE(0) === TELNET_INTERRUPT) {
      return this.#connections.drop(connection, "telnet was interrupted", "debug");
    }
    const answer = isWord(bytes)
      ? this.#options.fourLetterWord(bytes.toString("latin1", 0, 4), bytes.subarray(4))
      : null;
    connection.handshake.greeted = answer === null;
    if (answer === null) return connection.decoder.push(bytes);
    this.#options.counters.packetsReceived++;
    this.words.add(connection, answer);
  }

  takeFirstFrame(connection: ClientConnection): void {
    const { decoder } = connection;
    if (this.#upstream === null && this.#waits()) return;
    try {
      if (!decoder.next()) return;
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      return this.#connections.drop(connection, notAFirstFrame(error.value));
    }
    const { config, counters, database } = this.#options;
    counters.packetsReceived++;
    connection.counters.received++;
    const upstream = this.#upstream;
    // During an election, every client tries every server, so this is not worth a log message.
    if (upstream === null) {
      return this.#connections.drop(connection, "this server is not serving clients", "debug");
    }
    if (upstream.mode === "leader" && !config.leaderServes) {
      return this.#connections.drop(
        connection,
        "this server leads and serves no clients (leaderServes=no)",
        "debug",
      );
    }
    const greeting = judgeConnectRequest(
      decoder.bytes,
      decoder.start,
      decoder.end,
      database.lastProcessedZxid,
      config,
    );
    if (greeting.verdict === "drop") return this.#connections.drop(connection, greeting.reason);
    connection.handshake.sendsReadOnly = greeting.readOnly !== null;
    if (upstream.mode === "read-only" && greeting.readOnly !== true) {
      return this.#connections.drop(
        connection,
        "no leader, and the client does not ask for a read-only server",
        "debug",
      );
    }
    const opened = config.localSessionsEnabled ? "local" : "new";
    if (!this.#throttle.admits(greeting.verdict === "create" ? opened : "renewed")) {
      counters.connectionsDropped++;
      return this.#connections.drop(
        connection,
        "too many new connections at a time (connection_throttle_tokens)",
      );
    }
    connection.timeoutMs = greeting.timeoutMs;
    if (greeting.verdict === "create") return this.#create(connection, upstream);
    // Apache first closes the session's other connection, so that a wrong password disconnects the
    // real owner.
    const { sessionId, passwd, lastZxidSeen } = greeting;
    const right = this.#passwords.of(sessionId);
    if (right === null && database.sessions.has(sessionId)) {
      this.#connections.drop(
        connection,
        "its session needs a zoetrope.sessionSecretFile, and this server has none",
      );
    } else if (right === null || passwd === null || !isSameSecret(right, passwd)) {
      this.refuse(connection);
    } else {
      this.#reattach(connection, upstream, sessionId, lastZxidSeen);
    }
  }

  /**
   * Counts an answer to `Upstream.revalidate`. Returns false if it is for an earlier connection of
   * the session.
   */
  isLastAnswer(sessionId: SessionId): boolean {
    const asked = this.#asked.get(sessionId) ?? 1;
    if (asked > 1) {
      this.#asked.set(sessionId, asked - 1);
    } else {
      this.#asked.delete(sessionId);
    }
    return asked === 1;
  }

  /**
   * A txn says that the session has a new connection, so no other one may write. An idle one stays:
   * if it were closed, its client would take the session back. The move of a waiting connection
   * precedes its confirmation. If there are two moves, nobody knows which connection the client has
   * opened last.
   */
  moved(sessionId: SessionId, zxid: Zxid): void {
    this.#movedAt.set(sessionId, zxid);
    const connection = this.#connections.bySession.get(sessionId);
    if (connection === undefined) return;
    const { handshake, queue, account, isOpening } = connection;
    if (!isOpening) connection.writeAccess = "superseded";
    if (isOpening ? ++handshake.moves > 1 : queue.length > 0 || account.deferred !== null) {
      this.#connections.end(connection);
    }
  }

  sessionClosed(sessionId: SessionId): void {
    this.#movedAt.delete(sessionId);
  }

  /** A write of this session was applied, for which its new connection may have waited. */
  written(connection: ClientConnection): void {
    if (
      this.#upstream !== null &&
      !connection.handshake.createsSession &&
      !this.#asked.has(connection.sessionId)
    ) {
      this.#revalidate(connection, this.#upstream);
    }
  }

  /** The ensemble has confirmed the session, so its client gets an answer. */
  confirm(connection: ClientConnection): void {
    // This server may have learned of the session only since the request.
    this.#limitTimeout(connection, connection.sessionId);
    const { sessionId, timeoutMs } = connection;
    this.#options.charts.timers.clear(slowMoveTimer(connection));
    const password = this.#passwords.of(sessionId);
    writeConnectResponse(
      connection.output(),
      sessionId,
      password,
      timeoutMs,
      this.#readOnlyByte(connection),
    );
    this.#countSent(connection);
    this.#connections.step(connection, "SESSION_CONFIRMED");
  }

  /** The session does not exist, or belongs to another client. */
  refuse(connection: ClientConnection): void {
    writeSessionRefusal(connection.output(), this.#readOnlyByte(connection));
    this.#countSent(connection);
    this.#connections.step(connection, "SESSION_REFUSED");
  }

  #create(connection: ClientConnection, upstream: Upstream): void {
    const sessionId = required(
      this.#sessionIds,
      "Only a server with a role creates sessions.",
    ).next(this.#options.database.sessions);
    connection.handshake.createsSession = true;
    this.#attach(connection, sessionId);
    this.#askFor(connection, upstream);
  }

  /**
   * Requests to the last leader were not executed if there is a new epoch. In the same epoch, this
   * is unknown.
   */
  #askAgain(connection: ClientConnection, upstream: Upstream, newEpoch: boolean): void {
    if (!connection.handshake.createsSession) {
      this.#revalidate(connection, upstream);
    } else if (newEpoch) {
      this.#askFor(connection, upstream);
    } else {
      this.#connections.end(connection);
    }
  }

  /**
   * No write of an earlier connection may take effect after the answer. In an ensemble, the move
   * comes after them. Local sessions and those of a standalone server have no moves, so they wait
   * here.
   */
  #revalidate({ sessionId, timeoutMs }: ClientConnection, upstream: Upstream): void {
    const { config, database } = this.#options;
    const isLocal = config.localSessionsEnabled && !database.sessions.has(sessionId);
    if ((isLocal || upstream.mode === "standalone") && this.#orphans.has(sessionId)) return;
    this.#asked.set(sessionId, (this.#asked.get(sessionId) ?? 0) + 1);
    upstream.revalidate(sessionId, timeoutMs);
  }

  #askFor({ sessionId, timeoutMs }: ClientConnection, upstream: Upstream): void {
    const body = Buffer.allocUnsafe(4);
    body.writeInt32BE(timeoutMs);
    upstream.submit({
      sessionId,
      cxid: 0,
      op: OpCode.createSession,
      body,
      authInfo: [],
      owner: upstream.serverId,
    });
  }

  #reattach(
    connection: ClientConnection,
    upstream: Upstream,
    sessionId: SessionId,
    lastZxidSeen: number,
  ): void {
    this.#limitTimeout(connection, sessionId);
    if (!this.#leases.admits(connection)) {
      upstream.keepAlive([{ sessionId, timeoutMs: connection.timeoutMs }]);
      return this.#connections.drop(
        connection,
        "no leader with a quorum answers this server",
        "debug",
      );
    }
    // A session has only one connection: the latest one of its client.
    const previous = this.#connections.bySession.get(sessionId);
    if (previous !== undefined) this.#connections.end(previous);
    connection.writeAccess = this.#writeAccessOf(connection, sessionId, lastZxidSeen);
    this.#attach(connection, sessionId);
    this.#revalidate(connection, upstream);
    if (!awaitsSession[connection.state]) return;
    const check = () => this.#checkSession(connection);
    this.#options.charts.timers.set(slowMoveTimer(connection), SLOW_MOVE_MS, check);
  }

  #writeAccessOf(
    { socket }: ClientConnection,
    sessionId: SessionId,
    lastZxidSeen: number,
  ): WriteAccess {
    if (this.#noteSocket(sessionId, socket) > socket) return "overtaken";

    // A ConnectRequest may have waited in the socket for any time, and Java's client sends requests
    // right behind it.
    const predatesLastMove = lastZxidSeen < (this.#movedAt.get(sessionId) ?? lastZxidSeen);
    return predatesLastMove ? "unproven" : "granted";
  }

  /** The next leader will know only the timeout with which the session was created. */
  #limitTimeout(connection: ClientConnection, sessionId: SessionId): void {
    const createdWithMs =
      this.#upstream?.mode === "standalone"
        ? undefined
        : this.#options.database.sessions.get(sessionId);
    connection.timeoutMs = Math.min(connection.timeoutMs, createdWithMs ?? connection.timeoutMs);
  }

  /** Returns the session's newest socket. */
  #noteSocket(sessionId: SessionId, socket: number): number {
    const sockets = this.#newestSockets;
    const newest = Math.max(socket, sockets.get(sessionId) ?? 0);
    if (sockets.set(sessionId, newest).size < this.#pruneAtSize) return newest;
    let oldestUnread = Number.POSITIVE_INFINITY;
    for (const other of this.#connections.all.values()) {
      if (awaitsFirstFrame[other.state]) oldestUnread = Math.min(oldestUnread, other.socket);
    }
    for (const [id, known] of sockets) if (known < oldestUnread) sockets.delete(id);
    this.#pruneAtSize = 2 * sockets.size + PRUNE_AFTER;
    return newest;
  }

  /**
   * A client that is not answered in time tries the next server, where its move would take as long
   * again.
   */
  #checkSession(connection: ClientConnection): void {
    if (!awaitsSession[connection.state]) return;
    this.#upstream?.checkSession(connection, (isAlive) => {
      if (isAlive && awaitsSession[connection.state]) this.#options.alive(connection);
    });
  }

  #attach(connection: ClientConnection, sessionId: SessionId): void {
    connection.sessionId = sessionId;
    // The leader starts the session's timeout when it gets the request that follows.
    connection.lease.fromMs = this.#options.environment.monotonicMs();
    connection.decoder.limit = this.#options.config.juteMaxBuffer;
    this.#connections.bySession.set(sessionId, connection);
    this.#connections.step(connection, "SESSION_REQUESTED");
    this.#leases.send({ type: "SESSION_REQUESTED" });
  }

  #readOnlyByte({ handshake }: ClientConnection): ReadOnlyByte {
    return handshake.sendsReadOnly ? this.#upstream?.mode === "read-only" : null;
  }

  #countSent(connection: ClientConnection): void {
    this.#options.counters.packetsSent++;
    connection.counters.sent++;
  }
}

/**
 * The first four bytes of a connection are the length of its first frame, unless the client speaks
 * another protocol.
 */
function notAFirstFrame(length: number): string {
  const bytes = length >>> 0;
  if (bytes >>> 16 === TLS_HANDSHAKE) {
    return "it uses TLS, and this port does not (see secureClientPort and client.portUnification)";
  }
  return (
    "it does not speak ZooKeeper's protocol: " +
    `its first bytes are 0x${bytes.toString(16).padStart(8, "0")}`
  );
}

/** Four lower-case letters. Read as the length of a frame, they would be far above any limit. */
function isWord(bytes: Buffer): boolean {
  for (let at = 0; at < 4; at++) {
    const letter = bytes[at] as number;
    if (letter < 0x61 || letter > 0x7a) return false;
  }
  return true;
}
