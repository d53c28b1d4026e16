/**
 * Reads the first bytes of a client connection, and writes its ConnectResponse, for `ClientService`
 * (ZooKeeperServer.processConnectRequest). The first bytes are a four-letter word, which is
 * answered at once, or a ConnectRequest. A valid ConnectRequest goes to the `SessionGate`, which
 * decides when the client gets its session.
 */

import { formatSessionId, type SessionId } from "../../../../spec/vocabulary.ts";
import { required } from "../../../common/assert.ts";
import { type Cryptography, isSameSecret } from "../../../common/io/cryptography.ts";
import { JuteError } from "../../../common/protocol/jute/jute-reader.ts";
import { RAISE_FILE_LIMIT } from "../../config/operator-advice.ts";
import type { SessionGate } from "../../sessions/gate.ts";
import { passwordKindOf, SessionIds, SessionPasswords } from "../../sessions/session-ids.ts";
import type { Upstream } from "../../sessions/upstream.ts";
import type { ServingOptions } from "../base/serving-options.ts";
import type { ClientConnection } from "./client-connection.ts";
import { awaitsFirstFrame } from "./connection-table.ts";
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
import { WordAnswers, type WordText } from "./word-answers.ts";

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

export interface SessionOpeningOptions extends ServingOptions {
  readonly cryptography: Cryptography;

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
  readonly #gate: SessionGate<ClientConnection>;

  /** Says whether new clients wait for the next role. If not, they are dropped while none runs. */
  readonly #newClientsWait: () => boolean;

  /** null between two roles. */
  #upstream: Upstream | null = null;

  /** Created with the first role, which supplies this server's id. */
  #sessionIds: SessionIds | null = null;

  constructor(
    options: SessionOpeningOptions,
    connections: Connections,
    gate: SessionGate<ClientConnection>,
    newClientsWait: () => boolean,
  ) {
    this.#options = options;
    this.#connections = connections;
    this.#gate = gate;
    this.#newClientsWait = newClientsWait;

    const { config, generatedSecret, cryptography } = options;
    this.#passwords = new SessionPasswords(config.sessionSecret, generatedSecret, cryptography);
    this.words = new WordAnswers(connections, options);
    this.#throttle = new ConnectionThrottle(options.config, options.environment);
  }

  /** A role starts, and the ConnectRequests that have waited for one are read. */
  open(upstream: Upstream): void {
    this.#upstream = upstream;
    this.#sessionIds ??= new SessionIds(upstream.serverId, this.#options.environment);

    for (const connection of this.#connections.all.values()) {
      if (awaitsFirstFrame[connection.state] && connection.handshake.sendsFrames) {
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

  /** Makes the connection the one of this session. It then waits for the ensemble's answer. */
  attach(connection: ClientConnection, sessionId: SessionId): void {
    connection.sessionId = sessionId;
    connection.decoder.limit = this.#options.config.juteMaxBuffer;
    this.#connections.bySession.set(sessionId, connection);
    this.#connections.step(connection, "SESSION_REQUESTED");
  }

  /** The ensemble has confirmed the session, so its client gets the ConnectResponse. */
  confirm(connection: ClientConnection): void {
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
      this.#gate.create(connection, this.#newSessionId());
    } else if (this.#checkPassword(connection, decision)) {
      this.#gate.resume(connection, decision.sessionId, decision.lastZxidSeen);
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

  #newSessionId(): SessionId {
    const sessionIds = required(
      this.#sessionIds,
      "Sessions are created only while this server is serving clients.",
    );
    return sessionIds.next(this.#options.database.sessions, this.#passwords.kindOfNewSessions);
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
