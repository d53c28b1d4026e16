/** A client at the protocol level. */

import { type SessionId, ZERO_ZXID } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import type { Effect, Effects } from "../../common/io/inputs-and-effects.ts";
import { FrameDecoder } from "../../common/protocol/jute/frame-decoder.ts";
import { JuteReader } from "../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { ConnectRequest, ConnectResponse, type RecordOf } from "../../common/protocol/records.ts";
import { sessionPassword } from "../../common/protocol/session-password.ts";
import type { StandaloneServer } from "./standalone-server.ts";

export interface Reply {
  readonly xid: number;
  readonly zxid: number;
  readonly err: number;
  readonly body: Buffer;
}

type ConnectFields = Partial<Omit<RecordOf<typeof ConnectRequest>, "sessionId">> & { readonly sessionId?: bigint };

/** A client at the protocol level: the test has the other end of the socket. */
export class RawClient {
  readonly server: StandaloneServer;
  readonly socket: number;
  /** All bytes that the server wrote. */
  received: Buffer[] = [];
  closed = false;
  paused = false;
  drainAsked = false;
  sessionId = 0n as SessionId;
  readonly #decoder = new FrameDecoder(0x7fffffff);
  #frames: Buffer[] = [];
  /** False until the first frame, which answers `connect`, has been read. */
  #greeted = true;
  #nextXid = 1;

  constructor(server: StandaloneServer, socket: number) {
    this.server = server;
    this.socket = socket;
  }

  /**
   * Passes bytes to the server and ends the turn. Afterwards, the memory is overwritten to find code that keeps it
   * without copying.
   */
  send(bytes: Buffer): this {
    const effects: Effects = [];
    const lent = Buffer.from(bytes);
    this.server.service.data(this.socket, lent, effects);
    lent.fill(0xa5);
    this.server.perform(effects);
    this.server.endTurn();
    return this;
  }

  /** Requests a session; returns the answer if it arrives at once. */
  connect(fields: ConnectFields = {}): RecordOf<typeof ConnectResponse> | null {
    this.#greeted = false;
    this.send(frame((writer) => ConnectRequest.write(writer, connectRequest(fields))));
    return this.greeting();
  }

  /** The answer to `connect`, if it has arrived. */
  greeting(): RecordOf<typeof ConnectResponse> | null {
    this.#decode();
    const bytes = this.#greeted ? undefined : this.#frames.shift();
    if (bytes === undefined) return null;
    this.#greeted = true;
    const response = ConnectResponse.read(new JuteReader(bytes));
    this.sessionId = response.sessionId;
    return response;
  }

  /** Sends one request and returns all replies and events up to the end of the turn. */
  ask(type: number, write: (writer: JuteWriter) => void = () => {}, xid = this.#nextXid++): Reply[] {
    this.send(request(xid, type, write));
    return this.replies();
  }

  /** Like `ask`, for a request that is answered by exactly one frame. */
  one(type: number, write: (writer: JuteWriter) => void = () => {}, xid = this.#nextXid++): Reply {
    const replies = this.ask(type, write, xid);
    assert(replies.length === 1, `One reply to ${type}, not ${replies.length}.`);
    return replies[0] as Reply;
  }

  /** Complete frames since the last call. */
  frames(): Buffer[] {
    this.#decode();
    const frames = this.#frames;
    this.#frames = [];
    return frames;
  }

  /** Replies and events since the last call. */
  replies(): Reply[] {
    this.greeting();
    return this.frames().map((bytes) => {
      const reader = new JuteReader(bytes);
      return { xid: reader.int(), zxid: reader.long(), err: reader.int(), body: reader.rest() };
    });
  }

  #decode(): void {
    const decoder = this.#decoder;
    for (const bytes of this.received) decoder.push(bytes);
    this.received = [];
    while (decoder.next()) this.#frames.push(Buffer.from(decoder.bytes.subarray(decoder.start, decoder.end)));
  }

  /** The client closes the connection. */
  hangUp(): void {
    const effects: Effects = [];
    this.closed = true;
    this.server.service.closed(this.socket, effects);
    this.server.perform(effects);
    this.server.endTurn();
  }

  /** Everything written so far has been sent. */
  drain(): void {
    this.drainAsked = false;
    const effects: Effects = [];
    this.server.service.drained(this.socket, effects);
    this.server.perform(effects);
    this.server.endTurn();
  }

  perform(effect: Effect): void {
    switch (effect.type) {
      case "socket.write":
        assert(!this.closed, "Nothing is written to a closed socket.");
        this.received.push(effect.bytes);
        return;
      case "socket.drain":
        this.drainAsked = true;
        return;
      case "socket.pause":
        this.paused = true;
        return;
      case "socket.resume":
        this.paused = false;
        return;
      case "socket.close":
      case "socket.destroy":
        this.closed = true;
        this.server.service.closed(this.socket, []);
    }
  }
}

export function frame(write: (writer: JuteWriter) => void): Buffer {
  const writer = new JuteWriter();
  writer.int(0);
  write(writer);
  writer.patchInt(0, writer.offset - 4);
  return writer.take();
}

export function request(xid: number, type: number, write: (writer: JuteWriter) => void = () => {}): Buffer {
  return frame((writer) => {
    writer.int(xid);
    writer.int(type);
    write(writer);
  });
}

/** `passwd`: default is the correct one. */
export function connectRequest(fields: ConnectFields): RecordOf<typeof ConnectRequest> {
  const sessionId = (fields.sessionId ?? 0n) as SessionId;
  const passwd = sessionId === 0n ? Buffer.alloc(16) : sessionPassword(sessionId);
  return {
    protocolVersion: 0,
    lastZxidSeen: ZERO_ZXID,
    timeOut: 10_000,
    passwd,
    readOnly: false,
    ...fields,
    sessionId,
  };
}
