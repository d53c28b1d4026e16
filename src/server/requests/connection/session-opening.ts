/**
 * Takes a client connection from its first byte to its session, for `ClientService`
 * (ZooKeeperServer.processConnectRequest). The first bytes are one of three things:
 *
 * - A four-letter word, which is answered at once.
 * - A ConnectRequest for a new session, which is answered when its createSession is applied.
 * - A ConnectRequest that resumes a session, which is answered when the leader has revalidated the
 *   session. In an ensemble, the leader first commits a *move*: a txn that records that the session
 *   has a new connection, so that all servers stop taking writes from older ones.
 *
 * The requests go to the *upstream*, which is this server's current role (leader, follower, ...).
 * docs/decisions/0009-clients-stay-when-a-leader-goes.md gives the reasons for moves and leases.
 */

import { formatSessionId, type SessionId, type Zxid } from "../../../../spec/vocabulary.ts";
import { required } from "../../../common/assert.ts";
import type { Charts } from "../../../common/charts/chart-runners.ts";
import { type Cryptography, isSameSecret } from "../../../common/io/cryptography.ts";
import { JuteError } from "../../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { threshold } from "../../../common/threshold.ts";
import { RAISE_FILE_LIMIT } from "../../config/operator-advice.ts";
import { passwordKindOf, SessionIds, SessionPasswords } from "../../sessions/session-ids.ts";
import type { ServingOptions } from "../base/serving-options.ts";
import type { Upstream } from "../base/upstream.ts";
import type { ClientConnection } from "./client-connection.ts";
import { awaitsFirstFrame, awaitsSession } from "./connection-table.ts";
import { ConnectionThrottle } from "./connection-throttle.ts";
import type { Connections } from "./connections.ts";
import {
  judgeConnectRequest,
  type ReadOnlyByte,
  type ResumeRequest,
  unsupportedFraming,
  writeConnectResponse,
  writeSessionRefusal,
} from "./handshake.ts";
import type { Leases } from "./leases.ts";
import type { OrphanedWrites } from "./orphaned-writes.ts";
import { WordAnswers, type WordText } from "./word-answers.ts";
import type { WriteAccess } from "./write-access.ts";

/**
 * A ConnectRequest has 45 bytes. The limit is low, so that clients without a session cannot use
 * much memory.
 */
export const MAX_FIRST_FRAME_BYTES = 1024;

/** Length of a four-letter word, and of the length prefix of a frame. */
const WORD_BYTES = 4;
const LOWER_CASE_A = 0x61;
const LOWER_CASE_Z = 0x7a;

/** What telnet sends when its user presses Ctrl-C. */
const TELNET_INTERRUPT = 0xfff4fffd;

/** The type of a TLS record with a ClientHello, and the first byte of its version. */
const TLS_HANDSHAKE = 0x1603;

/** If a move takes longer than this, its client is answered before the move is committed. */
const SLOW_MOVE_MS = 100;

/** The map of newest sockets grows by at least this many entries before it is pruned again. */
const MIN_ENTRIES_BETWEEN_PRUNES = threshold("newest sockets", 1000, 1);

export interface SessionOpeningOptions extends ServingOptions {
  readonly charts: Pick<Charts, "timers">;
  readonly cryptography: Cryptography;

  /** Called when the leader says that the session is alive, while its move is still uncommitted. */
  readonly confirmBeforeMove: (connection: ClientConnection) => void;

  /** Answers a four-letter word; null if there is no such word. `rest`: the bytes after it. */
  readonly fourLetterWord: (word: string, rest: Buffer) => WordText | null;
}

/** One object handles all connections of a server that have no established session yet. */
export class SessionOpening {
  readonly words: WordAnswers;
  readonly #options: SessionOpeningOptions;
  readonly #connections: Connections;
  readonly #throttle: ConnectionThrottle;
  readonly #passwords: SessionPasswords;
  readonly #leases: Leases;
  readonly #orphans: OrphanedWrites;

  /** Says whether new clients wait for the next role. If not, they are dropped while none runs. */
  readonly #newClientsWait: () => boolean;

  /** For each open session, the zxid of the last move that this process has applied. */
  readonly #lastMoveZxids = new Map<SessionId, Zxid>();

  /** For each session, the number of unanswered calls of `Upstream.revalidate`. */
  readonly #pendingRevalidations = new Map<SessionId, number>();

  /**
   * Of the sockets that have asked for a session, the one that was accepted last. An entry is
   * needed as long as an older socket may still ask for the same session.
   */
  readonly #newestSockets = new Map<SessionId, number>();
  #pruneAtSize = MIN_ENTRIES_BETWEEN_PRUNES.value;

  /** null between two roles. */
  #upstream: Upstream | null = null;

  /** Created with the first role, which supplies this server's id. */
  #sessionIds: SessionIds | null = null;

  constructor(
    options: SessionOpeningOptions,
    connections: Connections,
    leases: Leases,
    orphans: OrphanedWrites,
    newClientsWait: () => boolean,
  ) {
    this.#options = options;
    this.#connections = connections;
    this.#leases = leases;
    this.#orphans = orphans;
    this.#newClientsWait = newClientsWait;

    const { config, generatedSecret, cryptography } = options;
    this.#passwords = new SessionPasswords(config.sessionSecret, generatedSecret, cryptography);
    this.words = new WordAnswers(connections, options);
    this.#throttle = new ConnectionThrottle(options.config, options.environment);
  }

  /**
   * A role starts, and the connections that have waited for one continue. `newEpoch`: whether the
   * epoch differs from that of the last role, whose leader may have received their requests.
   */
  open(upstream: Upstream, newEpoch: boolean): void {
    this.#upstream = upstream;
    this.#sessionIds ??= new SessionIds(upstream.serverId, this.#options.environment);

    // The last role's revalidations will never be answered.
    this.#pendingRevalidations.clear();

    for (const connection of this.#connections.all.values()) {
      if (connection.isOpening) {
        this.#repeatRequest(connection, upstream, newEpoch);
      } else if (awaitsFirstFrame[connection.state] && connection.handshake.sendsFrames) {
        this.takeFirstFrame(connection);
      }
    }
  }

  /** No session is requested until the next `open`. */
  suspend(): void {
    this.#upstream = null;
  }

  /**
   * Decides by the first four bytes whether the client sends a four-letter word or frames. Words
   * are answered even while this server serves no clients. Frames are passed to the decoder.
   */
  readFirstBytes(connection: ClientConnection, chunk: Buffer): void {
    // Whatever follows a word is ignored.
    if (this.words.has(connection)) return;

    const { handshake } = connection;
    const bytes =
      handshake.firstBytes === null ? chunk : Buffer.concat([handshake.firstBytes, chunk]);
    if (bytes.length < WORD_BYTES) {
      // The chunk is valid only during the call, so the bytes are copied.
      connection.handshake.firstBytes = Buffer.from(bytes);
      return;
    }
    handshake.firstBytes = null;

    if (bytes.readUInt32BE(0) === TELNET_INTERRUPT) {
      this.#connections.drop(connection, "it sent telnet's interrupt signal (Ctrl-C)", "debug");
      return;
    }

    const answer = this.#answerToWord(bytes);
    if (answer === null) {
      handshake.sendsFrames = true;
      connection.decoder.push(bytes);
      return;
    }

    this.#options.counters.packetsReceived++;
    this.words.add(connection, answer);
  }

  /** Handles the connection's ConnectRequest, if all of it has arrived. */
  takeFirstFrame(connection: ClientConnection): void {
    // The frame stays in the decoder until `open` comes back for it.
    if (this.#upstream === null && this.#newClientsWait()) return;

    try {
      if (!connection.decoder.next()) return;
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.#connections.drop(connection, explainBadFrameLength(error.value));
      return;
    }

    this.#options.counters.packetsReceived++;
    connection.counters.received++;

    // During an election every client tries every server, so this is only a debug message.
    const upstream = this.#upstream;
    if (upstream === null) {
      this.#connections.drop(connection, "this server is not serving clients", "debug");
      return;
    }

    if (upstream.mode === "leader" && !this.#options.config.leaderServes) {
      const reason = "this server leads and serves no clients (leaderServes=no)";
      this.#connections.drop(connection, reason, "debug");
      return;
    }

    this.#handleConnectRequest(connection, upstream);
  }

  /**
   * Counts an answer to `Upstream.revalidate`, and returns whether it answers the session's latest
   * request. Any other answer is meant for an earlier connection of the session.
   */
  countRevalidation(sessionId: SessionId): boolean {
    const pending = this.#pendingRevalidations.get(sessionId) ?? 1;
    if (pending > 1) {
      this.#pendingRevalidations.set(sessionId, pending - 1);
    } else {
      this.#pendingRevalidations.delete(sessionId);
    }

    return pending === 1;
  }

  /** A move was applied: the session has a new connection, and no other one may write any more. */
  moved(sessionId: SessionId, zxid: Zxid): void {
    this.#lastMoveZxids.set(sessionId, zxid);

    const connection = this.#connections.bySession.get(sessionId);
    if (connection === undefined) return;

    // A connection that waits for its session sees its own move before the confirmation. If it sees
    // two moves, nobody knows which connection the client has opened last.
    const { handshake, queue, account, isOpening } = connection;
    if (isOpening) handshake.appliedMoves++;
    const isAmbiguous = isOpening && handshake.appliedMoves > 1;

    // An established connection is the older one. It stays open while it is idle: if it were
    // closed, its client would reconnect and take the session back.
    if (!isOpening) connection.writeAccess = "superseded";
    const isBusyAndSuperseded = !isOpening && (queue.length > 0 || account.deferred !== null);

    if (isAmbiguous || isBusyAndSuperseded) this.#connections.end(connection, "moved");
  }

  /** The session's closeSession was applied. */
  sessionClosed(sessionId: SessionId): void {
    this.#lastMoveZxids.delete(sessionId);
  }

  /**
   * A write of this connection's session was applied. If `#revalidate` has postponed its request
   * because of an earlier connection's writes, it tries again.
   */
  writeApplied(connection: ClientConnection): void {
    const isPostponed =
      !connection.handshake.createsSession && !this.#pendingRevalidations.has(connection.sessionId);

    if (this.#upstream !== null && isPostponed) this.#revalidate(connection, this.#upstream);
  }

  /**
   * The local session for which this connection waits has timed out here. Its upgrade may be
   * committed but not applied yet, so only the leader can say whether the session has ended.
   */
  localSessionExpired(connection: ClientConnection): void {
    const isAsked = this.#pendingRevalidations.has(connection.sessionId);
    if (this.#upstream !== null && !isAsked) this.#ask(connection, this.#upstream);
  }

  /** The ensemble has confirmed the session, so its client gets the ConnectResponse. */
  confirm(connection: ClientConnection): void {
    // This server may have learned of the session only since the request.
    this.#limitTimeout(connection, connection.sessionId);
    this.#options.charts.timers.clear(slowMoveTimer(connection));

    const { sessionId, timeoutMs } = connection;
    const password = this.#passwords.of(sessionId);
    const readOnly = this.#readOnlyByte(connection);
    writeConnectResponse(connection.output(), sessionId, password, timeoutMs, readOnly);
    this.#countSent(connection);

    this.#connections.step(connection, "SESSION_CONFIRMED");
    this.#connections.reportStart(connection);
  }

  /** The session does not exist, or belongs to another client. The client takes it as expired. */
  refuse(connection: ClientConnection): void {
    writeSessionRefusal(connection.output(), this.#readOnlyByte(connection));
    this.#countSent(connection);

    this.#connections.step(connection, "SESSION_REFUSED");
  }

  /** null if the bytes do not begin with a four-letter word that this server knows. */
  #answerToWord(bytes: Buffer): WordText | null {
    if (!startsWithWord(bytes)) return null;

    const word = bytes.toString("latin1", 0, WORD_BYTES);
    return this.#options.fourLetterWord(word, bytes.subarray(WORD_BYTES));
  }

  /** Handles the frame that the connection's decoder has just returned. */
  #handleConnectRequest(connection: ClientConnection, upstream: Upstream): void {
    const { config, counters, database } = this.#options;
    const { bytes, start, end } = connection.decoder;

    const advice = unsupportedFraming(bytes, start, end);
    if (advice !== null && config.keeperExtensions) {
      this.#connections.drop(connection, advice);
      return;
    }

    // Like Apache ZooKeeper, this server then ignores the version, and ClickHouse disconnects.
    if (advice !== null) this.#connections.warn(connection, advice);

    const decision = judgeConnectRequest(bytes, start, end, database.lastProcessedZxid, config);
    if (decision.verdict === "drop") {
      this.#connections.drop(connection, decision.reason);
      return;
    }

    connection.handshake.sendsReadOnly = decision.readOnly !== null;
    if (upstream.mode === "read-only" && decision.readOnly !== true) {
      const reason =
        "this server has no leader and serves only reads, but the client does not " +
        "accept a read-only server";
      this.#connections.drop(connection, reason, "debug");
      return;
    }

    // A client that replaces its own connection needs no further descriptor.
    const { bySession } = this.#connections;
    const isReplacement = decision.verdict === "reattach" && bySession.has(decision.sessionId);
    const maxSessions = this.#options.maxSessions?.() ?? Number.POSITIVE_INFINITY;
    if (bySession.size >= maxSessions && !isReplacement) {
      counters.connectionsRejected++;
      const reason = `this server has file descriptors for only ${maxSessions} sessions`;
      this.#connections.drop(connection, `${reason}. For more, ${RAISE_FILE_LIMIT}`);
      return;
    }

    const kindIfCreated = config.localSessionsEnabled ? "local" : "new";
    if (!this.#throttle.admits(decision.verdict === "create" ? kindIfCreated : "renewed")) {
      counters.connectionsDropped++;
      const reason =
        "too many clients are connecting at the same time (connection_throttle_tokens)";
      this.#connections.drop(connection, reason);
      return;
    }

    connection.timeoutMs = decision.timeoutMs;
    if (decision.verdict === "create") {
      this.#create(connection, upstream);
    } else if (this.#checkPassword(connection, decision)) {
      this.#reattach(connection, upstream, decision);
    }
  }

  /**
   * Returns whether the client may resume the session; if not, its connection ends. This comes
   * before anything else is done for the session. Apache ZooKeeper first closes the session's other
   * connection, so that there a wrong password disconnects the real owner.
   */
  #checkPassword(connection: ClientConnection, { sessionId, passwd }: ResumeRequest): boolean {
    const expected = this.#passwords.of(sessionId);

    // A refusal would make the client give up a session that another server can resume.
    if (expected === null && this.#options.database.sessions.has(sessionId)) {
      const reason =
        passwordKindOf(sessionId) === "configured"
          ? "its session was created by a server with zoetrope.sessionSecretFile, and this " +
            "server has none. Give all servers the same file"
          : "its session's password depends on a secret that this server has not got yet";
      this.#connections.drop(connection, reason);
      return false;
    }

    if (expected === null || passwd === null || !isSameSecret(expected, passwd)) {
      this.#options.logger({
        level: "info",
        message: "session not resumed: the password is wrong",
        data: { session: formatSessionId(sessionId), remote: connection.remote },
      });
      this.refuse(connection);
      return false;
    }

    return true;
  }

  #create(connection: ClientConnection, upstream: Upstream): void {
    const sessionIds = required(
      this.#sessionIds,
      "Sessions are created only while this server is serving clients.",
    );
    const { sessions } = this.#options.database;
    const sessionId = sessionIds.next(sessions, this.#passwords.kindOfNewSessions);

    connection.handshake.createsSession = true;
    this.#attach(connection, sessionId);
    this.#submitCreateSession(connection, upstream);
  }

  #submitCreateSession({ sessionId, timeoutMs }: ClientConnection, upstream: Upstream): void {
    // The record of a createSession is only its timeout.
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

  /** Repeats the request for a session that the last role has not answered. */
  #repeatRequest(connection: ClientConnection, upstream: Upstream, newEpoch: boolean): void {
    if (!connection.handshake.createsSession) {
      this.#revalidate(connection, upstream);
    } else if (newEpoch) {
      // The new leader's history does not contain the createSession, and never will.
      this.#submitCreateSession(connection, upstream);
    } else {
      // The leader is the same, and may or may not still have the createSession.
      this.#connections.end(connection, "unknownOutcome");
    }
  }

  /** Resumes an existing session on this connection. */
  #reattach(connection: ClientConnection, upstream: Upstream, request: ResumeRequest): void {
    const { sessionId, lastZxidSeen } = request;
    this.#limitTimeout(connection, sessionId);

    // If the leader does not answer, the client had better try another server. Its attempt still
    // counts as a sign of life, so that its session does not expire while it is turned away.
    if (!this.#leases.admits(connection)) {
      upstream.keepAlive([{ sessionId, timeoutMs: connection.timeoutMs }]);
      const cause = upstream.isBehind
        ? "it is too far behind its leader"
        : "it gets no response from a leader that has a quorum";
      this.#connections.drop(
        connection,
        `this server cannot resume the session, because ${cause}`,
        "debug",
      );
      return;
    }

    // A session has only one connection on a server: the latest one to ask for it.
    const previous = this.#connections.bySession.get(sessionId);
    if (previous !== undefined) this.#connections.end(previous, "moved");

    connection.writeAccess = this.#writeAccessOf(connection, sessionId, lastZxidSeen);
    this.#attach(connection, sessionId);
    this.#revalidate(connection, upstream);

    // The upstream may have answered during the call.
    if (!awaitsSession[connection.state]) return;

    const check = () => this.#checkSession(connection);
    this.#options.charts.timers.set(slowMoveTimer(connection), SLOW_MOVE_MS, check);
  }

  /** Asks the upstream whether the session is alive, and for its move to this connection. */
  #revalidate(connection: ClientConnection, upstream: Upstream): void {
    const { config, database } = this.#options;
    const { sessionId } = connection;

    // No write of an earlier connection may take effect after the client has its answer. A move is
    // ordered after those writes. But local sessions (known only to this server) and those of a
    // standalone server have no moves, so they wait until the writes are applied.
    const isLocal = config.localSessionsEnabled && !database.sessions.has(sessionId);
    if ((isLocal || upstream.mode === "standalone") && this.#orphans.has(sessionId)) return;

    this.#ask(connection, upstream);
  }

  #ask({ sessionId, timeoutMs }: ClientConnection, upstream: Upstream): void {
    this.#pendingRevalidations.set(sessionId, (this.#pendingRevalidations.get(sessionId) ?? 0) + 1);
    upstream.revalidate(sessionId, timeoutMs);
  }

  /**
   * A ConnectRequest may have waited in the network or in the socket for any time, and Java's
   * client sends requests right behind it. Looks for signs that the client has moved on in the
   * meantime.
   */
  #writeAccessOf(
    { socket }: ClientConnection,
    sessionId: SessionId,
    lastZxidSeen: number,
  ): WriteAccess {
    if (this.#recordSocket(sessionId, socket) > socket) return "overtaken";

    const predatesLastMove = lastZxidSeen < (this.#lastMoveZxids.get(sessionId) ?? lastZxidSeen);
    return predatesLastMove ? "unproven" : "granted";
  }

  /**
   * In an ensemble, a resumed session gets no longer timeout than it was created with, because the
   * next leader will know only that one.
   */
  #limitTimeout(connection: ClientConnection, sessionId: SessionId): void {
    if (this.#upstream?.mode === "standalone") return;

    const createdWithMs = this.#options.database.sessions.get(sessionId);
    connection.timeoutMs = Math.min(connection.timeoutMs, createdWithMs ?? connection.timeoutMs);
  }

  /**
   * Records that this socket asks for the session, and returns the newest socket that has done so.
   * Sockets are numbered in the order in which they were accepted.
   */
  #recordSocket(sessionId: SessionId, socket: number): number {
    const newest = Math.max(socket, this.#newestSockets.get(sessionId) ?? 0);
    this.#newestSockets.set(sessionId, newest);

    if (this.#newestSockets.size >= this.#pruneAtSize) this.#pruneNewestSockets();
    return newest;
  }

  /** Forgets the sockets that are older than every socket that can still ask for a session. */
  #pruneNewestSockets(): void {
    let oldestUnread = Number.POSITIVE_INFINITY;
    for (const { state, socket } of this.#connections.all.values()) {
      if (awaitsFirstFrame[state]) oldestUnread = Math.min(oldestUnread, socket);
    }

    for (const [sessionId, socket] of this.#newestSockets) {
      if (socket < oldestUnread) this.#newestSockets.delete(sessionId);
    }

    this.#pruneAtSize = 2 * this.#newestSockets.size + MIN_ENTRIES_BETWEEN_PRUNES.value;
  }

  /**
   * The move is slow. A client that is not answered in time tries the next server, where its move
   * would take as long again. So the leader is asked only whether the session is alive, which needs
   * no disk.
   */
  #checkSession(connection: ClientConnection): void {
    if (!awaitsSession[connection.state]) return;

    this.#upstream?.checkSession(connection, (isAlive) => {
      if (isAlive && awaitsSession[connection.state]) this.#options.confirmBeforeMove(connection);
    });
  }

  /** Makes the connection the one of this session. It then waits for the ensemble's answer. */
  #attach(connection: ClientConnection, sessionId: SessionId): void {
    connection.sessionId = sessionId;
    connection.decoder.limit = this.#options.config.juteMaxBuffer;
    this.#connections.bySession.set(sessionId, connection);

    // The lease may count from now, because the leader starts the session's timeout later: when it
    // gets the request that the caller is about to send.
    connection.lease.fromMs = this.#options.environment.monotonicMs();

    this.#connections.step(connection, "SESSION_REQUESTED");
    this.#leases.sessionRequested();
  }

  #readOnlyByte({ handshake }: ClientConnection): ReadOnlyByte {
    return handshake.sendsReadOnly ? this.#upstream?.mode === "read-only" : null;
  }

  #countSent(connection: ClientConnection): void {
    this.#options.counters.packetsSent++;
    connection.counters.sent++;
  }
}

/** The id of the timer that notices a slow move of this connection's session. */
function slowMoveTimer({ socket }: ClientConnection): string {
  return `client.${socket}:move`;
}

/**
 * The first four bytes of a connection are the length of its first frame. If that length is
 * impossible, the client speaks another protocol. Returns the reason for the log.
 */
function explainBadFrameLength(length: number): string {
  const bytes = length >>> 0;
  if (bytes >>> 16 === TLS_HANDSHAKE) {
    return "it uses TLS, and this port does not (see secureClientPort and client.portUnification)";
  }

  const hex = bytes.toString(16).padStart(8, "0");
  return `it does not speak ZooKeeper's protocol: its first bytes are 0x${hex}`;
}

/** Four lower-case letters. Read as the length of a frame, they would be far above any limit. */
function startsWithWord(bytes: Buffer): boolean {
  for (let at = 0; at < WORD_BYTES; at++) {
    const letter = bytes[at] as number;
    if (letter < LOWER_CASE_A || letter > LOWER_CASE_Z) return false;
  }

  return true;
}
