/**
 * The real client without any server, for unit tests: the test plays the servers by hand, and
 * controls the clock.
 *
 * ```ts
 * const runtime = new ScriptedClientRuntime("a:1,b:1");
 * runtime.serve(); // accepts the socket and answers the handshake
 * const read = runtime.zk.getData("/x");
 * runtime.reply(runtime.sent()[0], { body: data("hello") });
 * ```
 */
import type { SessionId } from "../../spec/vocabulary.ts";
import type { ClientOptions } from "../../src/client/connect.ts";
import { parseConnectString } from "../../src/client/connection/connect-string.ts";
import { ConnectionCore } from "../../src/client/connection/connection-core.ts";
import { frame } from "../../src/client/connection/request.ts";
import { type ClientIoEffect, type ClientSocketId, formatAddress } from "../../src/client/io.ts";
import type { Stat } from "../../src/client/replies.ts";
import { digestLogin } from "../../src/client/system/digest-login.ts";
import type { SessionState } from "../../src/client/watches.ts";
import { ZooKeeper } from "../../src/client/zookeeper.ts";
import { assert } from "../../src/common/assert.ts";
import type { LogMessage } from "../../src/common/io/environment.ts";
import { FrameDecoder } from "../../src/common/protocol/jute/frame-decoder.ts";
import { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import type { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { OpCode, Xid } from "../../src/common/protocol/opcodes.ts";
import {
  ConnectRequest,
  ConnectResponse,
  GetDataResponse,
  type RecordOf,
} from "../../src/common/protocol/records.ts";

/** One frame that the client wrote after the handshake. */
export interface SentRequest {
  readonly xid: number;
  readonly op: number;
  /** Positioned at the record, after the header. */
  readonly record: JuteReader;
}

/** A server's answer. By default it is a success without a record. */
export interface ScriptedReply {
  readonly zxid?: number;
  readonly err?: number;
  readonly body?: (writer: JuteWriter) => void;
}

/** A socket that the client has opened. */
interface ScriptedSocket {
  readonly id: ClientSocketId;
  readonly server: string;
  /** "destroyed": by the client. "closed": by the test. */
  state: "connecting" | "open" | "destroyed" | "closed";
  /** What the client has written, and in how many writes. */
  readonly received: FrameDecoder;
  writes: number;
}

/** The session, and the stat of every node, unless a test gives others. */
export const SESSION = 0x100001234560000n as SessionId;
export const PASSWORD = Buffer.from("0123456789abcdef");

export const STAT: Stat = {
  czxid: 3 as Stat["czxid"],
  mzxid: 4 as Stat["mzxid"],
  ctime: 1_700_000_000_000,
  mtime: 1_700_000_000_001,
  version: 1,
  cversion: 2,
  aversion: 0,
  ephemeralOwner: 0n as SessionId,
  dataLength: 5,
  numChildren: 0,
  pzxid: 3 as Stat["pzxid"],
};

/** A client (`zk`), and a record of what it does. Methods for a server act on its newest socket. */
export class ScriptedClientRuntime {
  readonly zk: ZooKeeper;
  readonly sockets: ScriptedSocket[] = [];
  readonly logMessages: LogMessage[] = [];
  readonly states: SessionState[] = [];

  nowMs = 1000;
  /** Result of the next call of `random`. */
  random = 0.5;

  core!: ConnectionCore;

  /** When each timer is due, by id. */
  readonly #timers = new Map<string, number>();
  #isTurnEndRequested = false;

  constructor(connectString: string, options: ClientOptions = {}) {
    const { servers, chroot } = parseConnectString(connectString);
    const { sasl } = options;

    this.zk = new ZooKeeper((hooks) => {
      this.core = new ConnectionCore({
        servers,
        chroot,
        timeoutMs: options.sessionTimeoutMs ?? 30_000,
        expiresLocally: options.localExpiry ?? false,
        renewsSession: options.renewSession ?? false,
        readOnly: options.readOnly ?? false,
        maxFrameBytes: options.maxFrameBytes ?? 1_000_000,
        backoff: options.backoff ?? { firstMs: 100, maxMs: 1000 },
        session: options.session,
        holdsRequests: options.holdsRequests ?? false,
        login: sasl === undefined ? undefined : () => digestLogin(sasl),
        environment: {
          monotonicMs: () => this.nowMs,
          // The wall clock stands still, so that a time limit which relies on it fails its test.
          wallMs: () => STAT.mtime,
          random: () => this.random,
        },
        perform: (effect) => this.#perform(effect),
        observer: options.observer,
        logger: (logMessage) => {
          assert(!logMessage.message.includes("is not expected"), logMessage.message);
          this.logMessages.push(logMessage);
        },
        ...hooks,
        stateChanged: (state) => {
          this.states.push(state);
          hooks.stateChanged(state);
        },
      });
      return this.core;
    });
  }

  // ---- the servers

  /** The socket that the client opened most recently. */
  get socket(): ScriptedSocket {
    const socket = this.sockets.at(-1);
    assert(socket !== undefined, "The client has opened a socket.");
    return socket;
  }

  /** The TCP connection is established. */
  accept(): void {
    this.socket.state = "open";
    this.core.socketConnected(this.socket.id);
  }

  /** The attempt to connect fails. */
  refuse(): void {
    this.disconnect("ECONNREFUSED");
  }

  /** The server closes the socket. */
  disconnect(error?: string): void {
    this.socket.state = "closed";
    this.core.socketClosed(this.socket.id, error);
  }

  /** The ConnectRequest that the client has sent. */
  connectRequest(): RecordOf<typeof ConnectRequest> {
    const { received } = this.socket;
    assert(received.next(), "The client has sent a ConnectRequest.");
    return ConnectRequest.read(new JuteReader(received.bytes, received.start, received.end));
  }

  /** Accepts the socket, reads the ConnectRequest and opens or continues the session. */
  serve(answer: Partial<RecordOf<typeof ConnectResponse>> = {}): RecordOf<typeof ConnectRequest> {
    this.accept();
    const request = this.connectRequest();
    this.answerConnect(answer);
    return request;
  }

  /** Sends the ConnectResponse; `answer` replaces some of its fields. */
  answerConnect(answer: Partial<RecordOf<typeof ConnectResponse>> = {}): void {
    this.receive(
      frame((writer) =>
        ConnectResponse.write(writer, {
          protocolVersion: 0,
          timeOut: 30_000,
          sessionId: SESSION,
          passwd: PASSWORD,
          readOnly: false,
          ...answer,
        }),
      ),
    );
  }

  /** Answers that the session has expired. */
  expire(): void {
    this.answerConnect({ timeOut: 0, sessionId: 0n as SessionId, passwd: Buffer.alloc(16) });
  }

  /** Requests since the last call, without pings. Ends the turn first. */
  sent(): SentRequest[] {
    return this.frames().filter(({ op }) => op !== OpCode.ping);
  }

  /** Like `sent`, with pings. */
  frames(): SentRequest[] {
    this.endTurn();

    const { received } = this.socket;
    const requests: SentRequest[] = [];
    while (received.next()) {
      // Copied, because the reader must outlive the chunk.
      const record = new JuteReader(
        Buffer.from(received.bytes.subarray(received.start, received.end)),
      );
      requests.push({ xid: record.int(), op: record.int(), record });
    }
    return requests;
  }

  /** Answers a request that `sent` has returned. */
  reply(to: Pick<SentRequest, "xid"> | undefined, reply: ScriptedReply = {}): void {
    assert(to !== undefined, "The client has sent the request that the test is looking for.");
    this.receive(replyFrame(to.xid, reply));
  }

  /** Sends a watch event. */
  event(type: number, path: string, zxid = -1): void {
    this.receive(eventFrame(type, path, zxid));
  }

  /** Breaks the connection; the client tries the next server. */
  failOver(): void {
    this.disconnect("ECONNRESET");
    this.advance(1000);
  }

  /** Sends any bytes to the client. */
  receive(bytes: Buffer): void {
    this.core.socketData(this.socket.id, bytes);
  }

  // ---- time

  /** Fires all timers that are due by then, in order. */
  advance(ms: number): void {
    const endMs = this.nowMs + ms;

    for (;;) {
      const next = this.#earliestTimer();
      if (next === undefined || next.dueMs > endMs) break;

      this.nowMs = Math.max(this.nowMs, next.dueMs);
      this.#timers.delete(next.id);
      this.core.timerFired(next.id);
    }
    this.nowMs = endMs;
  }

  /** Ends the turn of the event loop, at which the client writes its collected requests. */
  endTurn(): void {
    if (!this.#isTurnEndRequested) return;

    this.#isTurnEndRequested = false;
    this.core.turnEnded();
  }

  get armedTimers(): number {
    return this.#timers.size;
  }

  #earliestTimer(): { readonly id: string; readonly dueMs: number } | undefined {
    let earliest: { readonly id: string; readonly dueMs: number } | undefined;
    for (const [id, dueMs] of this.#timers) {
      if (earliest === undefined || dueMs < earliest.dueMs) earliest = { id, dueMs };
    }
    return earliest;
  }

  #perform(effect: ClientIoEffect): void {
    switch (effect.type) {
      case "socket.connect": {
        const { socket: id, address } = effect;
        const received = new FrameDecoder(100_000_000);
        this.sockets.push({
          id,
          server: formatAddress(address),
          state: "connecting",
          received,
          writes: 0,
        });
        break;
      }

      case "socket.write": {
        const socket = this.#find(effect.socket);
        assert(socket.state === "open", "The client writes only to a socket that is open.");
        socket.received.push(effect.bytes);
        socket.writes++;
        break;
      }

      case "socket.destroy":
        this.#find(effect.socket).state = "destroyed";
        break;

      case "timer.set":
        this.#timers.set(effect.id, this.nowMs + effect.delayMs);
        break;

      case "timer.clear":
        this.#timers.delete(effect.id);
        break;

      case "turn.end":
        this.#isTurnEndRequested = true;
    }
  }

  #find(id: ClientSocketId): ScriptedSocket {
    const socket = this.sockets.find((candidate) => candidate.id === id);
    assert(socket !== undefined, "The client uses only a socket that it has opened before.");
    return socket;
  }
}

/** Records how promises settle, in order: "0 ok", "1 ConnectionLoss". */
export function outcomes(...promises: readonly Promise<unknown>[]): string[] {
  const list: string[] = [];
  promises.forEach((promise, i) => {
    promise.then(
      (value) => list.push(`${i} ${typeof value === "string" ? value : "ok"}`),
      (error: Error) => list.push(`${i} ${error.name}`),
    );
  });
  return list;
}

/** A client that already has a session. */
export function connected(
  connectString = "a:1,b:2,c:3",
  options: ClientOptions = {},
): ScriptedClientRuntime {
  const runtime = new ScriptedClientRuntime(connectString, options);
  runtime.serve();
  return runtime;
}

/** The body of a GetDataResponse. */
export function data(text: string): (writer: JuteWriter) => void {
  return (writer) => GetDataResponse.write(writer, { data: Buffer.from(text), stat: STAT });
}

/** The bytes of a reply. */
export function replyFrame(xid: number, { zxid = 7, err = 0, body }: ScriptedReply = {}): Buffer {
  return frame((writer) => {
    writer.int(xid);
    writer.long(zxid);
    writer.int(err);
    body?.(writer);
  });
}

/** The bytes of a watch event. */
export function eventFrame(type: number, path: string, zxid = -1): Buffer {
  return frame((writer) => {
    writer.int(Xid.notification);
    writer.long(zxid);
    writer.int(0); // no error
    writer.int(type);
    writer.int(3); // the state SyncConnected
    writer.ustring(path);
  });
}
