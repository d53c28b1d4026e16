/**
 * One ZooKeeper session of the bench's load generator.
 *
 * The generator must need less CPU time than the servers that it measures, so a session does as
 * little as possible. It sends its requests from a ring, which is a buffer of encoded requests that
 * is repeated. Of each reply it reads only the header.
 */
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { connectFrame, request } from "../../harness/wire/raw-client.ts";
import { OpCode, Xid } from "../../src/common/protocol/opcodes.ts";
import { type Recorder, recordLatency } from "./latencies.ts";
import type { RequestRing } from "./requests.ts";

/** Measurements of all sessions of a process since the window began. */
export interface Tally<R extends Recorder = Recorder> {
  /** A read that waits behind a write of its own session counts as a read, with that wait. */
  readonly reads: R;
  readonly writes: R;

  /** Number of replies with an error code. */
  errors: number;
  firstError: number;

  /** False during warm-up and at the end, when replies are not counted. */
  open: boolean;
}

/** The start of a reply: its length (4 bytes), xid (4), zxid (8) and error code (4). */
const HEADER_BYTES = 20;
const LENGTH_BYTES = 4;
const XID_OFFSET = 4;
const ERROR_OFFSET = 16;

/**
 * A ConnectResponse begins with its length, the version, the session timeout and the session id.
 */
const MIN_CONNECT_RESPONSE_BYTES = 20;
const TIMEOUT_OFFSET = 8;

/**
 * A session sends no pings, so it asks for a timeout that outlasts its pauses. Most servers grant
 * only 40 s.
 */
export const SESSION_TIMEOUT_MS = 600_000;

const RECEIVE_BYTES = 256 * 1024;
const MICROS_PER_MS = 1000;

/** Only one read happens at a time, so all sessions share this buffer. */
const received = Buffer.allocUnsafe(RECEIVE_BYTES);

export interface LoadSessionOptions {
  readonly host?: string | undefined;
  readonly port: number;
  readonly tls?: boolean;
  readonly ring: RequestRing;

  /** The index of the request in the ring with which this session begins. */
  readonly first: number;

  /** The maximum number of requests in progress. */
  readonly outstanding: number;

  readonly tally: Tally;
}

export class LoadSession {
  readonly #socket: Socket;
  readonly #ring: RequestRing;
  readonly #tally: Tally;
  readonly #outstanding: number;
  readonly #first: number;

  /** Ring buffer with the times in ms at which pending requests were sent. */
  readonly #sentAt: Float64Array;

  /** Collects a header that arrives in several pieces, of which `#headerFill` bytes are here. */
  readonly #header = Buffer.alloc(HEADER_BYTES);
  #headerFill = 0;

  /** Remaining bytes of the current reply. */
  #toSkip = 0;
  #isWatchEvent = false;

  #isConnected = false;

  /** Total numbers of requests sent and answered. */
  #sent = 0;
  #answered = 0;

  /** How many of the sent requests have been written to the socket. */
  #flushed = 0;

  /** Whether each reply triggers the next request, until `#sent` reaches `#limit`. */
  #refills = false;
  #limit = 0;

  #onIdle: (() => void) | null = null;
  #fail: (error: Error) => void = () => {};

  private constructor({
    host = "127.0.0.1",
    port,
    tls = false,
    ring,
    first,
    outstanding,
    tally,
  }: LoadSessionOptions) {
    this.#ring = ring;
    this.#first = first;
    this.#tally = tally;
    this.#outstanding = outstanding;
    this.#sentAt = new Float64Array(outstanding);

    const callback = (bytes: number): boolean => {
      this.#receive(bytes);
      return true;
    };
    const options = { host, port, noDelay: true, onread: { buffer: received, callback } };

    // The server's certificate is not checked, because this does not influence the measured speed.
    this.#socket = tls
      ? connectTls({ ...options, rejectUnauthorized: false }).setNoDelay(true)
      : connect(options);
  }

  /** Resolves when the session is established. */
  static async open(options: LoadSessionOptions): Promise<LoadSession> {
    const session = new LoadSession(options);
    await session.#establish();
    return session;
  }

  /** Calls `listener` for every later failure, which ends the run. */
  onFailure(listener: (error: Error) => void): void {
    this.#fail = listener;
  }

  /**
   * Keeps `outstanding` requests in progress until `stop`, or until `limit` more have been sent.
   */
  start(limit = Number.POSITIVE_INFINITY): void {
    this.#limit = this.#sent + limit;
    this.#refills = true;
    this.#send(Math.min(this.#outstanding, limit), performance.now());
  }

  /**
   * Adds a request that is due at `dueMs` to the next `flush`, even if earlier ones are unanswered;
   * its latency counts from `dueMs`. Returns false if `outstanding` requests are in progress, which
   * happens only if the server cannot keep up.
   */
  offer(dueMs: number): boolean {
    if (this.#sent - this.#answered >= this.#outstanding) return false;

    this.#sentAt[this.#sent % this.#outstanding] = dueMs;
    this.#sent++;
    return true;
  }

  /** Sends no more requests, and resolves when all are answered. */
  async stop(): Promise<void> {
    this.#limit = 0;
    await this.idle();
  }

  /** Resolves when all requests have been answered. */
  idle(): Promise<void> {
    if (this.#answered === this.#sent) return Promise.resolve();
    return new Promise((resolve) => {
      this.#onIdle = resolve;
    });
  }

  /** Ends the session and its connection. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#socket.once("close", () => resolve()));
    this.#fail = () => {};
    this.#socket.end(request(this.#ring.length, OpCode.closeSession));
    await closed;
  }

  #establish(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#fail = reject;
      this.#onIdle = resolve;
      this.#socket.on("error", (error) => this.#fail(error));
      this.#socket.on("close", () =>
        this.#fail(new Error("The server closed a connection of the load generator")),
      );
      this.#socket.write(connectFrame({ timeOut: SESSION_TIMEOUT_MS }));
    });
  }

  /** Processes the first `bytes` of the shared buffer, which may begin and end within replies. */
  #receive(bytes: number): void {
    if (!this.#isConnected) {
      this.#receiveConnectResponse(bytes);
      return;
    }

    const answeredBefore = this.#answered;
    const nowMs = performance.now();
    let at = 0;
    while (at < bytes) {
      if (this.#toSkip > 0) {
        // The body of a reply is skipped.
        const step = Math.min(this.#toSkip, bytes - at);
        this.#toSkip -= step;
        at += step;
        if (this.#toSkip === 0 && !this.#isWatchEvent) this.#completeReply(nowMs);
      } else if (this.#headerFill === 0 && bytes - at >= HEADER_BYTES) {
        // A whole header is read where it is.
        this.#beginReply(received, at, nowMs);
        at += HEADER_BYTES;
      } else {
        // A header that is divided between two reads is copied together.
        const step = Math.min(HEADER_BYTES - this.#headerFill, bytes - at);
        received.copy(this.#header, this.#headerFill, at, at + step);
        this.#headerFill += step;
        at += step;
        if (this.#headerFill < HEADER_BYTES) break;

        this.#headerFill = 0;
        this.#beginReply(this.#header, 0, nowMs);
      }
    }

    const replies = this.#answered - answeredBefore;
    if (replies > 0 && this.#refills) {
      this.#send(Math.min(replies, this.#limit - this.#sent), nowMs);
    }
    if (this.#answered === this.#sent && this.#onIdle !== null) this.#notifyIdle();
  }

  /** The answer to the ConnectRequest arrives alone and in one piece on all known systems. */
  #receiveConnectResponse(bytes: number): void {
    if (bytes < MIN_CONNECT_RESPONSE_BYTES || received.readInt32BE(0) + LENGTH_BYTES !== bytes) {
      this.#fail(
        new Error(
          `The server's response to a session request has ${bytes} bytes, and is not ` +
            "one complete ConnectResponse",
        ),
      );
      return;
    }
    if (received.readInt32BE(TIMEOUT_OFFSET) <= 0) {
      this.#fail(new Error("The server refused to open a session for the load generator"));
      return;
    }

    this.#isConnected = true;
    this.#notifyIdle();
  }

  #beginReply(bytes: Buffer, at: number, nowMs: number): void {
    const length = bytes.readInt32BE(at);
    const xid = bytes.readInt32BE(at + XID_OFFSET);
    const err = bytes.readInt32BE(at + ERROR_OFFSET);

    this.#toSkip = length + LENGTH_BYTES - HEADER_BYTES;
    this.#isWatchEvent = xid === Xid.notification;
    if (this.#isWatchEvent) return;

    // The xid of a request is its index in the ring, and replies must arrive in order.
    const expected = (this.#first + this.#answered) % this.#ring.length;
    if (xid !== expected) {
      this.#fail(
        new Error(
          `The server replied to request ${xid}, but the reply to request ` +
            `${expected} was due first`,
        ),
      );
      return;
    }

    if (err !== (this.#ring.expectedError ?? 0)) {
      this.#tally.errors++;
      this.#tally.firstError ||= err;
    }

    if (this.#toSkip === 0) this.#completeReply(nowMs);
  }

  #completeReply(nowMs: number): void {
    const { open, reads, writes } = this.#tally;
    if (open) {
      const sentMs = this.#sentAt[this.#answered % this.#outstanding] as number;
      const isWrite = this.#ring.writes[(this.#first + this.#answered) % this.#ring.length] === 1;
      recordLatency(isWrite ? writes : reads, (nowMs - sentMs) * MICROS_PER_MS);
    }
    this.#answered++;
  }

  #send(count: number, nowMs: number): void {
    for (let i = 0; i < count; i++) this.offer(nowMs);
    this.flush();
  }

  /** Writes the offered requests with one system call. */
  flush(): void {
    const { bytes, offsets, length } = this.#ring;
    const from = (this.#first + this.#flushed) % length;
    let to = from + this.#sent - this.#flushed;
    if (to === from) return;

    this.#flushed = this.#sent;
    if (to <= length) {
      this.#socket.write(bytes.subarray(offsets[from], offsets[to]));
      return;
    }

    // The requests wrap around the end of the ring, perhaps more than once.
    this.#socket.cork();
    this.#socket.write(bytes.subarray(offsets[from]));
    for (to -= length; to > 0; to -= length) {
      this.#socket.write(bytes.subarray(0, offsets[Math.min(to, length)]));
    }
    this.#socket.uncork();
  }

  #notifyIdle(): void {
    const onIdle = this.#onIdle;
    this.#onIdle = null;
    onIdle?.();
  }
}
