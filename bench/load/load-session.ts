/**
 * One ZooKeeper session of the load generator. It sends prepared frames from a ring, and reads only
 * xid and error code of each reply. All code here runs for each of millions of requests.
 */
import { connect, type Socket } from "node:net";
import type { RecordableHistogram } from "node:perf_hooks";
import { connect as connectTls } from "node:tls";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { connectFrame, request } from "../../src/testing/support/raw-client.ts";
import { recordLatency } from "./latencies.ts";
import type { RequestRing } from "./requests.ts";

/** Measurements of all sessions of a process since the window began. */
export interface Tally {
  readonly reads: RecordableHistogram;
  readonly writes: RecordableHistogram;
  /** Number of replies with an error code. */
  errors: number;
  firstError: number;
  /** False during warm-up and at the end, when replies are not counted. */
  open: boolean;
}

const HEADER_BYTES = 20;
const RECEIVE_BYTES = 256 * 1024;
const SESSION_TIMEOUT_MS = 30_000;
const MICROS_PER_MS = 1000;

/** Only one read happens at a time, so all sessions share this buffer. */
const received = Buffer.allocUnsafe(RECEIVE_BYTES);

export interface LoadSessionOptions {
  readonly host?: string | undefined;
  readonly port: number;
  readonly tls?: boolean;
  readonly ring: RequestRing;
  /** Where in the ring this session begins. */
  readonly first: number;
  readonly outstanding: number;
  readonly tally: Tally;
}

export class LoadSession {
  readonly #socket: Socket;
  readonly #ring: RequestRing;
  readonly #tally: Tally;
  readonly #outstanding: number;
  /** Ring buffer with the times in ms at which pending requests were sent. */
  readonly #sentAt: Float64Array;
  readonly #header = Buffer.alloc(HEADER_BYTES);
  #headerFill = 0;
  /** Remaining bytes of the current reply. */
  #toSkip = 0;
  #connected = false;
  /** Total numbers of requests sent and answered. */
  #sent = 0;
  #answered = 0;
  /** So many of the sent requests have been given to the socket. */
  #flushed = 0;
  readonly #first: number;
  #limit = 0;
  /** Whether each answer triggers the next request. */
  #refills = false;
  #idle: (() => void) | null = null;
  #failed: (error: Error) => void = () => {};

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
    await session.#stands();
    return session;
  }

  /** Calls `failed` for every later failure, which ends the run. */
  onFailure(failed: (error: Error) => void): void {
    this.#failed = failed;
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
    this.#sentAt[this.#sent++ % this.#outstanding] = dueMs;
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
      this.#idle = resolve;
    });
  }

  /** Ends the session and its connection. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#socket.once("close", () => resolve()));
    this.#failed = () => {};
    this.#socket.end(request(this.#ring.length, OpCode.closeSession));
    await closed;
  }

  #stands(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#failed = reject;
      this.#idle = resolve;
      this.#socket.on("error", (error) => this.#failed(error));
      this.#socket.on("close", () => this.#failed(new Error("The server closed the connection")));
      this.#socket.write(connectFrame({ timeOut: SESSION_TIMEOUT_MS }));
    });
  }

  #receive(bytes: number): void {
    if (!this.#connected) return this.#greeted(bytes);
    const before = this.#answered;
    const nowMs = performance.now();
    let at = 0;
    while (at < bytes) {
      if (this.#toSkip > 0) {
        const step = Math.min(this.#toSkip, bytes - at);
        this.#toSkip -= step;
        at += step;
        if (this.#toSkip === 0) this.#completed(nowMs);
      } else if (this.#headerFill === 0 && bytes - at >= HEADER_BYTES) {
        this.#replyBegins(received, at, nowMs);
        at += HEADER_BYTES;
      } else {
        const step = Math.min(HEADER_BYTES - this.#headerFill, bytes - at);
        received.copy(this.#header, this.#headerFill, at, at + step);
        this.#headerFill += step;
        at += step;
        if (this.#headerFill < HEADER_BYTES) break;
        this.#headerFill = 0;
        this.#replyBegins(this.#header, 0, nowMs);
      }
    }
    const done = this.#answered - before;
    if (done > 0 && this.#refills) this.#send(Math.min(done, this.#limit - this.#sent), nowMs);
    if (this.#answered === this.#sent && this.#idle !== null) this.#tellIdle();
  }

  /** The answer to the ConnectRequest arrives alone and in one piece on all known systems. */
  #greeted(bytes: number): void {
    if (bytes < 20 || received.readInt32BE(0) + 4 !== bytes) {
      this.#failed(new Error(`An answer of ${bytes} bytes to the ConnectRequest`));
      return;
    }
    if (received.readInt32BE(8) <= 0) {
      this.#failed(new Error("The server refused the session"));
      return;
    }
    this.#connected = true;
    this.#tellIdle();
  }

  #replyBegins(bytes: Buffer, at: number, nowMs: number): void {
    const length = bytes.readInt32BE(at);
    const xid = bytes.readInt32BE(at + 4);
    const err = bytes.readInt32BE(at + 16);
    const expected = (this.#first + this.#answered) % this.#ring.length;
    if (xid !== expected) {
      this.#failed(new Error(`The reply to request ${xid} where that to ${expected} is next`));
      return;
    }
    if (err !== 0) {
      this.#tally.errors++;
      this.#tally.firstError ||= err;
    }
    this.#toSkip = length + 4 - HEADER_BYTES;
    if (this.#toSkip === 0) this.#completed(nowMs);
  }

  #completed(nowMs: number): void {
    const { open, reads, writes } = this.#tally;
    if (open) {
      const micros =
        (nowMs - (this.#sentAt[this.#answered % this.#outstanding] as number)) * MICROS_PER_MS;
      const wrote = this.#ring.writes[(this.#first + this.#answered) % this.#ring.length] === 1;
      recordLatency(wrote ? writes : reads, micros);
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
    this.#socket.cork();
    this.#socket.write(bytes.subarray(offsets[from]));
    for (to -= length; to > 0; to -= length) {
      this.#socket.write(bytes.subarray(0, offsets[Math.min(to, length)]));
    }
    this.#socket.uncork();
  }

  #tellIdle(): void {
    const idle = this.#idle;
    this.#idle = null;
    idle?.();
  }
}
