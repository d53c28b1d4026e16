/**
 * Records one connection between a client and a server, from the bytes that pass. This is the only
 * code that writes the clients' lines of a history: for the workloads of this project
 * (recorded-client.ts), and for any other program (program-recorder.ts).
 *
 * As in Jepsen, an operation begins with an "invoke" line and ends with "ok", "fail" (it has not
 * taken effect) or "info" (its outcome is unknown).
 */
import type { Tap } from "../../harness/processes/network/link.ts";
import { formatSessionId } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { FrameDecoder } from "../../src/common/protocol/jute/frame-decoder.ts";
import { JuteError, JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import { OpCode, Xid } from "../../src/common/protocol/opcodes.ts";
import {
  ConnectRequest,
  ConnectResponse,
  type RecordOf,
  ReplyHeader,
  RequestHeader,
  WatcherEvent,
} from "../../src/common/protocol/records.ts";
import { EventType } from "../../src/common/protocol/watch-events.ts";
import {
  type Connection,
  EVENT_TYPES,
  type Line,
  type Operation,
  type Where,
} from "../history/format.ts";
import type { Recorder } from "./recorder.ts";
import { failure, type RecordedRequest, recordedRequest } from "./requests.ts";

export type Handshake = RecordOf<typeof ConnectRequest>;

/** What the taps know of one client, across its connections. */
export class TappedClient {
  session = "0x0";

  /** The password of its session. It is only compared, and never written down. */
  password: Buffer | null = null;

  /** How many connections it has begun. */
  connections = 0;

  /** How many of them are open, and have been granted its session. */
  liveConnections = 0;

  /** The largest zxid in the answers that were recorded for it. */
  lastZxid = 0;

  readonly #nextProc: () => number;
  #proc: number | undefined;

  constructor(nextProc: () => number) {
    this.#nextProc = nextProc;
  }

  /** Its number in the history. A client that never gets a line gets no number either. */
  get proc(): number {
    this.#proc ??= this.#nextProc();
    return this.#proc;
  }
}

export interface TapOptions {
  readonly recorder: Recorder;

  /** The id of the server. */
  readonly server: number;

  /** The client that has sent this handshake, and the state to record for it, if any. */
  begin(handshake: Handshake): readonly [TappedClient, "connecting" | "resuming" | null];

  /** Called when the server has granted the client its session. */
  granted?(client: TappedClient, timeoutMs: number): void;

  /** Whether to record this connection. If not, the callee has refused it. */
  admits?(handshake: Handshake): boolean;

  /** Called for each operation that the client sends. */
  requested?(operation: Operation): void;

  /** Called for each operation that is answered with an error. */
  refused?(operation: Operation, err: string): void;

  /**
   * Called before an answer is recorded; `result` is null after an error. If the callee ends the
   * connection, the answer is lost.
   */
  answering?(operation: Operation, result: object | null): void;
}

/** A request without an answer. */
interface Pending {
  readonly xid: number;
  readonly type: number;
  readonly request: RecordedRequest;

  /** The id of its first operation. Those of the others follow it. */
  readonly firstId: number;
}

/** Larger than any frame that a server would accept or send. */
const MAX_FRAME_BYTES = 2 ** 30;

export class ConnectionTap implements Tap {
  readonly #options: TapOptions;
  readonly #requests = new FrameDecoder(MAX_FRAME_BYTES);
  readonly #replies = new FrameDecoder(MAX_FRAME_BYTES);

  /** null until the client has asked for a session. A four-letter word never does. */
  #client: TappedClient | null = null;
  #handshake: Handshake | null = null;
  #conn = 0;

  /** By xid, oldest first. Only requests with a reserved xid, such as setWatches, share one. */
  readonly #pending = new Map<number, Pending[]>();

  #hasSession = false;
  #hasEnded = false;
  #isSessionClosed = false;

  /**
   * The connection was refused, or had bytes after which the start of the next frame is unknown.
   */
  #isIgnored = false;

  constructor(options: TapOptions) {
    this.#options = options;
  }

  sent(chunk: Buffer): void {
    this.#decode(this.#requests, chunk, "client", (frame) => {
      if (this.#client === null) {
        this.#onHandshake(ConnectRequest.read(frame));
      } else {
        this.#onRequest(frame);
      }
    });

    // What is sent after the end may still reach the server, but no answer comes.
    if (this.#hasEnded) this.#giveUpRequests();
  }

  received(chunk: Buffer): void {
    if (this.#hasEnded || this.#client === null) return;

    this.#decode(this.#replies, chunk, "server", (frame) => {
      if (this.#hasEnded) return;

      if (this.#hasSession) {
        this.#onReply(frame);
      } else {
        this.#onHandshakeReply(ConnectResponse.read(frame));
      }
    });
  }

  /** @param broken describes an answer that breaks the protocol, and so ends the connection */
  ended(broken?: string): void {
    if (!this.#hasEnded) {
      this.#hasEnded = true;
      this.#giveUpRequests();
    }

    if (this.#hasSession || broken !== undefined) {
      const state = this.#isSessionClosed ? "closed" : "disconnected";
      this.#recordState(state, broken === undefined ? {} : { broken });
    }
    if (this.#hasSession) this.#client!.liveConnections--;
    this.#hasSession = false;
  }

  /** Hands each complete frame to `handle`. */
  #decode(
    frames: FrameDecoder,
    chunk: Buffer,
    sender: string,
    handle: (frame: JuteReader) => void,
  ): void {
    if (this.#isIgnored) return;

    try {
      frames.push(chunk);
      while (!this.#isIgnored && frames.next())
        handle(new JuteReader(frames.bytes, frames.start, frames.end));
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.#isIgnored = true;

      const detail = `A frame from the ${sender} cannot be decoded: ${error.message}.`;
      this.#recordState("undecodable", { detail });
    }
  }

  // ---- the handshake

  #onHandshake(handshake: Handshake): void {
    this.#isIgnored = this.#options.admits?.(handshake) === false;
    if (this.#isIgnored) return;

    const [client, state] = this.#options.begin(handshake);
    this.#client = client;
    this.#handshake = handshake;
    this.#conn = ++client.connections;

    if (state !== null) this.#recordState(state);
  }

  #onHandshakeReply(reply: RecordOf<typeof ConnectResponse>): void {
    const client = this.#client!;
    const { lastZxidSeen, passwd } = this.#handshake!;

    if (reply.timeOut <= 0) {
      // A wrong password gets the same answer as a session that has expired.
      const isOwner = client.password === null || passwd?.equals(client.password);
      this.#recordState(isOwner ? "expired" : "authFailed");
      this.ended();
      return;
    }

    this.#hasSession = true;
    client.liveConnections++;
    client.session = formatSessionId(reply.sessionId);
    client.password = reply.passwd && Buffer.from(reply.passwd);
    this.#options.granted?.(client, reply.timeOut);

    const state = reply.readOnly ? "readOnly" : "connected";
    this.#recordState(state, { timeoutMs: reply.timeOut, lastZxidSeen });
  }

  // ---- requests and replies

  #onRequest(frame: JuteReader): void {
    const { xid, type } = RequestHeader.read(frame);
    if (type === OpCode.ping) return;

    const { recorder } = this.#options;
    const request = recordedRequest(type, frame);
    const firstId = recorder.nextIds(request.operations.length);
    const pending = { xid, type, request, firstId };
    this.#pending.set(xid, [...(this.#pending.get(xid) ?? []), pending]);

    const t = recorder.now();
    const where = this.#where();
    for (const [index, operation] of request.operations.entries()) {
      recorder.write({ kind: "invoke", t, id: firstId + index, xid, ...where, ...operation });
      this.#options.requested?.(operation);
    }
  }

  #onReply(frame: JuteReader): void {
    const { xid, zxid, err } = ReplyHeader.read(frame);
    if (xid === Xid.ping) return;
    if (xid === Xid.notification) {
      this.#onEvent(WatcherEvent.read(frame), zxid);
      return;
    }

    const [pending, ...later] = this.#pending.get(xid) ?? [];
    if (pending === undefined) {
      this.ended(`The server has sent a reply with the xid ${xid}, for which no request waits`);
      return;
    }

    const { type, request, firstId } = pending;
    const answers =
      err === ErrorCode.OK ? request.answers(frame) : request.operations.map(() => failure(err));

    for (const [index, answer] of answers.entries()) {
      if (answer.kind !== "ok") this.#options.refused?.(request.operations[index]!, answer.err);
      const result = answer.kind === "ok" ? answer.res : null;
      this.#options.answering?.(request.operations[index]!, result);
    }
    if (this.#hasEnded) return;

    // Only now, so that a request whose reply cannot be decoded ends with an unknown outcome.
    if (later.length > 0) {
      this.#pending.set(xid, later);
    } else {
      this.#pending.delete(xid);
    }
    if (type === OpCode.closeSession && err === ErrorCode.OK) this.#isSessionClosed = true;

    // A login is answered by the connection itself, with a zxid that says nothing of the tree.
    const isLogin = type === OpCode.auth || type === OpCode.sasl;
    if (!isLogin) this.#client!.lastZxid = Math.max(this.#client!.lastZxid, zxid);

    const { recorder } = this.#options;
    const completion = { t: recorder.now(), xid, ...this.#where(), zxid: isLogin ? -1 : zxid };
    for (const [index, { kind, ...answer }] of answers.entries()) {
      recorder.write({ kind, id: firstId + index, ...completion, ...answer } as Line);
    }
  }

  #onEvent({ type: code, path }: RecordOf<typeof WatcherEvent>, zxid: number): void {
    // Only events about znodes are recorded. Keeper also sends some about the session.
    const type = EVENT_TYPES.find((name) => EventType[name] === code);
    if (type === undefined) return;

    const { recorder } = this.#options;
    recorder.write({ kind: "event", t: recorder.now(), ...this.#where(), type, path, zxid });
  }

  /** Records that the outcome of all requests without an answer is unknown. */
  #giveUpRequests(): void {
    const { recorder } = this.#options;

    for (const { xid, request, firstId } of [...this.#pending.values()].flat()) {
      const completion = { t: recorder.now(), xid, ...this.#where(), zxid: -1 };
      for (const index of request.operations.keys()) {
        recorder.write({ kind: "info", id: firstId + index, ...completion, err: "CONNECTIONLOSS" });
      }
    }
    this.#pending.clear();
  }

  #recordState(state: Connection["state"], details: Partial<Connection> = {}): void {
    // Without a valid handshake, the server gives no session, so there is nothing to record.
    if (this.#client === null) return;

    const { recorder } = this.#options;
    recorder.write({ kind: "conn", t: recorder.now(), ...this.#where(), state, ...details });
  }

  #where(): Where {
    const { proc, session } = this.#client!;
    return { proc, session, conn: this.#conn, server: this.#options.server };
  }
}
