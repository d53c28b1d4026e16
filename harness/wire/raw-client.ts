/**
 * A ZooKeeper client at the level of the wire protocol, for tests and benchmarks. It can send any
 * bytes, valid or not, and shows every frame that arrives. It has no transport of its own:
 * subclasses connect it to a TCP socket or directly to a server in memory.
 */

import type { SessionId } from "../../spec/vocabulary.ts";
import { frame } from "../../src/client/connection/request.ts";
import { assert } from "../../src/common/assert.ts";
import { FrameDecoder } from "../../src/common/protocol/jute/frame-decoder.ts";
import { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import type { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { ConnectResponse, type RecordOf } from "../../src/common/protocol/records.ts";
import { sessionPassword } from "../../src/common/protocol/session-password.ts";
import type { RawRequest } from "./raw-requests.ts";

const CHUNK_BYTES = 65_536;

const MAX_FRAME_BYTES = 0x7fffffff;

/** The header of a reply or a watch event, and its undecoded record. */
export interface Reply {
  readonly xid: number;
  readonly zxid: number;
  readonly err: number;
  readonly body: Buffer;
}

/** The fields of a ConnectRequest. All have defaults. */
export interface ConnectFields {
  readonly lastZxidSeen?: number | bigint;
  readonly timeOut?: number;
  /** Default: 0, which asks for a new session. */
  readonly sessionId?: bigint;
  /** Default: the correct password. */
  readonly passwd?: Buffer | null;
  /** null: not sent, as by clients before 3.4. */
  readonly readOnly?: boolean | null;
}

/** The owner of the connection provides `write`, and appends to `received`. */
export class RawClient {
  /** Bytes from the server that have not been decoded yet. */
  received: Buffer[] = [];

  closed = false;
  sessionId = 0n as SessionId;

  protected nextXid = 1;
  readonly #write: (bytes: Buffer) => void;
  #decoder = new FrameDecoder(MAX_FRAME_BYTES);

  /** True from `connect` until its answer has been read. */
  #awaitsConnectResponse = false;

  constructor(write: (bytes: Buffer) => void) {
    this.#write = write;
  }

  /** Sends bytes as they are. */
  send(bytes: Buffer): this {
    this.#write(bytes);
    return this;
  }

  /** Requests a session; returns the answer if it arrives at once. */
  connect(fields: ConnectFields = {}): RecordOf<typeof ConnectResponse> | null {
    this.#awaitsConnectResponse = true;
    return this.send(connectFrame(fields)).connectResponse();
  }

  /** The answer to `connect`, if it has arrived and was not read before. */
  connectResponse(): RecordOf<typeof ConnectResponse> | null {
    const bytes = this.#awaitsConnectResponse ? this.#nextFrame() : null;
    if (bytes === null) return null;

    this.#awaitsConnectResponse = false;
    const response = ConnectResponse.read(new JuteReader(bytes));
    this.sessionId = response.sessionId;
    return response;
  }

  /** Sends one request, and returns the replies and events that arrive at once. */
  ask(type: number, write?: RawRequest[1], xid = this.nextXid++): Reply[] {
    return this.send(request(xid, type, write)).replies();
  }

  /** Like `ask`, for a request that is answered by exactly one frame. */
  one(type: number, write?: RawRequest[1], xid = this.nextXid++): Reply {
    const replies = this.ask(type, write, xid);
    assert(
      replies.length === 1,
      `A request of the type ${type} gets exactly one reply, but it got ${replies.length}.`,
    );
    return replies[0] as Reply;
  }

  /** Sends requests with consecutive xids in one chunk. */
  pipeline(requests: readonly RawRequest[], firstXid = this.nextXid): this {
    this.nextXid = firstXid + requests.length;
    return this.send(
      Buffer.concat(requests.map(([type, write], index) => request(firstXid + index, type, write))),
    );
  }

  /** Sends the same request several times, in chunks of about 64 KB. Its bytes are encoded once. */
  repeat(times: number, [type, write]: RawRequest): void {
    const bytes = request(0, type, write);
    const perChunk = Math.ceil(CHUNK_BYTES / bytes.length);

    for (let remaining = times; remaining > 0; remaining -= perChunk) {
      const chunk = Buffer.alloc(bytes.length * Math.min(remaining, perChunk), bytes);

      // Each copy gets its own xid, which follows the four bytes of the length.
      for (let offset = 4; offset < chunk.length; offset += bytes.length) {
        chunk.writeInt32BE(this.nextXid++, offset);
      }
      this.send(chunk);
    }
  }

  /** Complete frames since the last call, without their lengths. */
  frames(): Buffer[] {
    const frames: Buffer[] = [];
    for (let next = this.#nextFrame(); next !== null; next = this.#nextFrame()) frames.push(next);
    return frames;
  }

  /** Replies and events since the last call. */
  replies(): Reply[] {
    this.connectResponse();
    return this.frames().map(replyIn);
  }

  #nextFrame(): Buffer | null {
    const decoder = this.#decoder;
    if (this.received.length > 0) {
      for (const bytes of this.received.splice(0)) decoder.push(bytes);
    }
    if (decoder.next()) return decoder.bytes.subarray(decoder.start, decoder.end);

    // Otherwise each of thousands of idle connections would keep its last chunk in memory.
    const isBetweenFrames = decoder.pendingBytes === 0 && decoder.awaitedFrameBytes === 0;
    if (isBetweenFrames && decoder.bytes.length > 0)
      this.#decoder = new FrameDecoder(MAX_FRAME_BYTES);
    return null;
  }
}

/** Decodes a frame from the server. */
export function replyIn(bytes: Buffer): Reply {
  const reader = new JuteReader(bytes);
  return { xid: reader.int(), zxid: reader.long(), err: reader.int(), body: reader.rest() };
}

/** The frame of a request: its length, its header, and the record that `write` adds. */
export function request(xid: number, type: number, write?: (writer: JuteWriter) => void): Buffer {
  return frame((writer) => {
    writer.int(xid);
    writer.int(type);
    write?.(writer);
  });
}

/**
 * The frame of a ConnectRequest. It is written field by field, because the production record
 * refuses a zxid beyond 2^53.
 */
export function connectFrame(fields: ConnectFields = {}): Buffer {
  const { lastZxidSeen = 0, timeOut = 10_000, sessionId = 0n, readOnly = false } = fields;
  const { passwd = sessionId === 0n ? Buffer.alloc(16) : sessionPassword(sessionId as SessionId) } =
    fields;

  return frame((writer) => {
    writer.int(0); // protocolVersion
    writer.int64(BigInt(lastZxidSeen));
    writer.int(timeOut);
    writer.int64(sessionId);
    writer.buffer(passwd);
    if (readOnly !== null) writer.bool(readOnly);
  });
}
