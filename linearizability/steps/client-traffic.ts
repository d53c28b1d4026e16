/**
 * Reads the bytes between a replayed server and its clients, to learn which requests it answers.
 * Unlike the history of a run, these include pings.
 */
import { Frames } from "../../harness/wire/frames.ts";
import type { SessionId } from "../../spec/vocabulary.ts";
import type { Effect } from "../../src/common/io/inputs-and-effects.ts";
import type { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { ConnectRequest, ConnectResponse } from "../../src/common/protocol/records.ts";
import type { RecordedInput } from "../../src/host/recording/format.ts";

/** A ConnectRequest has at least its numbers and the length of its password. */
const MIN_CONNECT_BYTES = 28;

/**
 * A four-letter word reads as a larger length than this, and ends the reading of its connection.
 */
const MAX_FRAME_BYTES = 2 ** 30;

export interface ClientListener {
  /** A client asks to resume its session with this timeout. */
  resumes(session: SessionId, timeoutMs: number): void;

  /** A client sends a closeSession with the xid 0. */
  closesWithXid0(session: SessionId): void;

  /** The server responds to a request that arrived at this time. */
  answered(session: SessionId, arrivedMs: number, timeoutMs: number): void;
}

class Connection {
  readonly received = new Frames();
  readonly sent = new Frames();

  /** When the ConnectRequest arrived; null until then. */
  askedMs: number | null = null;

  /** The session that the client has asked for, and then the one that it has got. */
  session = 0n as SessionId;

  /** null until the ConnectResponse. */
  timeoutMs: number | null = null;

  /** The arrival times of the requests without a response, by xid. All pings have the same xid. */
  readonly waiting = new Map<number, number[]>();
}

/** The client connections of one process. */
export class ClientTraffic {
  readonly #listener: ClientListener;
  readonly #connections = new Map<number, Connection>();

  constructor(listener: ClientListener) {
    this.#listener = listener;
  }

  has(socket: number): boolean {
    return this.#connections.has(socket);
  }

  /** To be called before the server gets the input. */
  received(input: RecordedInput, nowMs: number): void {
    if (input.type === "SOCKET_ACCEPTED" && /client/i.test(input.port)) {
      this.#connections.set(input.socket, new Connection());
    }
    if (input.type === "SOCKET_CLOSED") this.#connections.delete(input.socket);
    if (input.type !== "SOCKET_DATA") return;

    const connection = this.#connections.get(input.socket);
    for (const frame of connection?.received.of(input.chunk, MAX_FRAME_BYTES) ?? []) {
      this.#request(connection!, frame, nowMs);
    }
    if (connection?.received.isBroken) this.#connections.delete(input.socket);
  }

  /** To be called for each effect when its turn has ended. */
  performed(effect: Effect): void {
    if (effect.type !== "socket.write") return;

    const connection = this.#connections.get(effect.socket);
    for (const frame of connection?.sent.of(effect.bytes, MAX_FRAME_BYTES) ?? []) {
      this.#response(connection!, frame);
    }
  }

  #request(connection: Connection, frame: JuteReader, nowMs: number): void {
    if (connection.askedMs === null) {
      connection.askedMs = nowMs;
      if (frame.remaining < MIN_CONNECT_BYTES) return;

      const { sessionId, timeOut } = ConnectRequest.read(frame);
      connection.session = sessionId;
      if (sessionId !== 0n) this.#listener.resumes(sessionId, timeOut);
      return;
    }

    const xid = frame.int();
    const op = frame.int();
    if (op === OpCode.closeSession && xid === 0) this.#listener.closesWithXid0(connection.session);

    const times = connection.waiting.get(xid) ?? [];
    times.push(nowMs);
    connection.waiting.set(xid, times);
  }

  #response(connection: Connection, frame: JuteReader): void {
    let arrivedMs = connection.askedMs ?? undefined;

    if (connection.timeoutMs === null) {
      const { sessionId, timeOut } = ConnectResponse.read(frame);
      connection.session = sessionId;
      connection.timeoutMs = timeOut;
    } else {
      const xid = frame.int();
      const times = connection.waiting.get(xid);
      arrivedMs = times?.shift();
      if (times?.length === 0) connection.waiting.delete(xid);
    }

    // A watch event has no request, and a timeout of 0 says that the session has expired.
    const { session, timeoutMs } = connection;
    if (arrivedMs !== undefined && timeoutMs > 0) {
      this.#listener.answered(session, arrivedMs, timeoutMs);
    }
  }
}
