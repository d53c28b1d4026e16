import type { SessionId } from "../../spec/vocabulary.ts";
import { JuteError } from "../protocol/jute-reader.ts";
import { OpCode } from "../protocol/opcodes.ts";
import { SessionIds } from "../session/session-ids.ts";
import type { ClientConnection } from "./client-connection.ts";
import { awaitsFirstFrame, awaitsSession, isServed } from "./connection-table.ts";
import { ConnectionThrottle } from "./connection-throttle.ts";
import type { Connections } from "./connections.ts";
import { judgeConnectRequest, type ReadOnlyByte, writeConnectResponse, writeSessionRefusal } from "./handshake.ts";
import type { ServingOptions } from "./serving-options.ts";
import type { Upstream } from "./upstream.ts";
import { WordAnswers } from "./word-answers.ts";

/** A ConnectRequest has 45 bytes. The limit is low, so that clients without a session cannot use much memory. */
export const MAX_FIRST_FRAME_BYTES = 1024;
/** Part of the session timeout for which clients wait for an answer before they try another server. */
const CLIENT_WAITS = 2 / 3;
const TELNET_INTERRUPT = 0xfff4fffd;
/** The type of a TLS record with a ClientHello, and the first byte of its version. */
const TLS_HANDSHAKE = 0x1603;

export interface OpeningsOptions extends ServingOptions {
  readonly fourLetterWord: (word: string, rest: Buffer) => Iterable<string> | null;
}

/** Handles a connection's first bytes: a four-letter word, or the request for a new or existing session. */
export class Openings {
  readonly words: WordAnswers;
  readonly #options: OpeningsOptions;
  readonly #connections: Connections;
  readonly #throttle: ConnectionThrottle;
  #upstream: Upstream | null = null;
  #sessionIds: SessionIds | null = null;
  /** Monotonic time in ms until which new clients may wait for a leader. */
  #waitUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: OpeningsOptions, connections: Connections) {
    this.#options = options;
    this.#connections = connections;
    this.words = new WordAnswers(connections);
    this.#throttle = new ConnectionThrottle(options.config, options.environment);
  }

  /** `newEpoch`: whether this leader differs from the one that may have received requests for sessions. */
  open(upstream: Upstream, newEpoch: boolean): void {
    this.#upstream = upstream;
    this.#sessionIds ??= new SessionIds(upstream.serverId, this.#options.environment);
    for (const connection of this.#connections.all.values()) {
      if (awaitsSession[connection.state]) this.#askAgain(connection, upstream, newEpoch);
      else if (awaitsFirstFrame[connection.state] && connection.greeted) this.takeFirstFrame(connection);
      else if (!newEpoch && isServed[connection.state]) this.#claim(connection, upstream);
    }
  }

  /**
   * There is no leader. New clients wait until this monotonic time, since a disconnected client may take a second to
   * come back.
   */
  suspend(waitUntilMs: number): void {
    this.#upstream = null;
    this.#waitUntilMs = waitUntilMs;
  }

  close(): void {
    this.suspend(Number.NEGATIVE_INFINITY);
  }

  /** Four-letter words are handled first, and are answered even if clients are not served. */
  greet(connection: ClientConnection, chunk: Buffer): void {
    if (this.words.has(connection)) return;
    const bytes = connection.opening === null ? chunk : Buffer.concat([connection.opening, chunk]);
    if (bytes.length < 4) {
      // The chunk is valid only during the call, so the bytes are copied.
      connection.opening = Buffer.from(bytes);
      return;
    }
    connection.opening = null;
    if (bytes.readUInt32BE(0) === TELNET_INTERRUPT)
      return this.#connections.drop(connection, "telnet was interrupted", "debug");
    const answer = isWord(bytes)
      ? this.#options.fourLetterWord(bytes.toString("latin1", 0, 4), bytes.subarray(4))
      : null;
    connection.greeted = answer === null;
    if (answer === null) return connection.decoder.push(bytes);
    this.#options.counters.packetsReceived++;
    this.words.add(connection, answer);
  }

  takeFirstFrame(connection: ClientConnection): void {
    const { decoder } = connection;
    if (this.#upstream === null && this.#options.environment.monotonicMs() <= this.#waitUntilMs) return;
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
    if (upstream === null) return this.#connections.drop(connection, "this server is not serving clients", "debug");
    if (upstream.mode === "leader" && !config.leaderServes)
      return this.#connections.drop(connection, "this server leads and serves no clients (leaderServes=no)", "debug");
    const greeting = judgeConnectRequest(decoder.bytes, decoder.start, decoder.end, database.lastProcessedZxid, config);
    if (greeting.verdict === "drop") return this.#connections.drop(connection, greeting.reason);
    connection.sendsReadOnly = greeting.readOnly !== null;
    if (upstream.mode === "read-only" && greeting.readOnly !== true)
      return this.#connections.drop(
        connection,
        "no leader, and the client does not ask for a read-only server",
        "debug",
      );
    const opened = config.localSessionsEnabled ? "local" : "new";
    if (!this.#throttle.admits(greeting.verdict === "create" ? opened : "renewed")) {
      counters.connectionsDropped++;
      return this.#connections.drop(connection, "too many new connections at a time (connection_throttle_tokens)");
    }
    if (greeting.verdict === "refuse") return this.refuse(connection);
    connection.timeoutMs = greeting.timeoutMs;
    if (greeting.verdict === "create") this.#create(connection, upstream);
    else this.#reattach(connection, upstream, greeting.sessionId);
  }

  /** The ensemble has confirmed the session, so its client gets an answer. */
  confirm(connection: ClientConnection): void {
    const { sessionId, timeoutMs } = connection;
    writeConnectResponse(connection.output(), sessionId, timeoutMs, this.#readOnlyByte(connection));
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
    const sessionId = this.#sessionIds?.next(this.#options.database.sessions) as SessionId;
    connection.createsSession = true;
    this.#attach(connection, sessionId);
    this.#askFor(connection, upstream);
  }

  /** Requests to the last leader were not executed if there is a new epoch. In the same epoch, this is unknown. */
  #askAgain(connection: ClientConnection, upstream: Upstream, newEpoch: boolean): void {
    if (!connection.createsSession) upstream.revalidate(connection.sessionId, connection.timeoutMs);
    else if (newEpoch) this.#askFor(connection, upstream);
    else this.#connections.end(connection);
  }

  /**
   * A leader refuses writes that do not come through the session's owner. For it, that is the server to which the last
   * connection led: an observer may have changed its follower since. A client that has not been heard for a while may be
   * connected to another server by now, and must not lose its session there.
   */
  #claim(connection: ClientConnection, upstream: Upstream): void {
    const { sessionId, timeoutMs, heardMs } = connection;
    const silentMs = this.#options.environment.monotonicMs() - heardMs;
    if (silentMs < timeoutMs * CLIENT_WAITS) upstream.revalidate(sessionId, timeoutMs);
    else this.#connections.end(connection);
  }

  #askFor({ sessionId, timeoutMs }: ClientConnection, upstream: Upstream): void {
    const body = Buffer.allocUnsafe(4);
    body.writeInt32BE(timeoutMs);
    upstream.submit({ sessionId, cxid: 0, op: OpCode.createSession, body, authInfo: [], owner: upstream.serverId });
  }

  #reattach(connection: ClientConnection, upstream: Upstream, sessionId: SessionId): void {
    // A session has only one connection: the latest one of its client.
    const previous = this.#connections.bySession.get(sessionId);
    if (previous !== undefined) this.#connections.end(previous);
    this.#attach(connection, sessionId);
    upstream.revalidate(sessionId, connection.timeoutMs);
  }

  #attach(connection: ClientConnection, sessionId: SessionId): void {
    connection.sessionId = sessionId;
    connection.decoder.limit = this.#options.config.juteMaxBuffer;
    this.#connections.bySession.set(sessionId, connection);
    this.#connections.step(connection, "SESSION_REQUESTED");
  }

  #readOnlyByte({ sendsReadOnly }: ClientConnection): ReadOnlyByte {
    return sendsReadOnly ? this.#upstream?.mode === "read-only" : null;
  }

  #countSent(connection: ClientConnection): void {
    this.#options.counters.packetsSent++;
    connection.counters.sent++;
  }
}

/** The first four bytes of a connection are the length of its first frame, unless the client speaks another protocol. */
function notAFirstFrame(length: number): string {
  const bytes = length >>> 0;
  if (bytes >>> 16 === TLS_HANDSHAKE)
    return "it uses TLS, and this port does not (see secureClientPort and client.portUnification)";
  return `it does not speak ZooKeeper's protocol: its first bytes are 0x${bytes.toString(16).padStart(8, "0")}`;
}

/** Four lower-case letters. Read as the length of a frame, they would be far above any limit. */
function isWord(bytes: Buffer): boolean {
  for (let at = 0; at < 4; at++) {
    const letter = bytes[at] as number;
    if (letter < 0x61 || letter > 0x7a) return false;
  }
  return true;
}
