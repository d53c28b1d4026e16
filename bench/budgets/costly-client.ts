/** A client that sends any requests without waiting for answers, and may stop reading the answers. */
import { connect, type Socket } from "node:net";
import { FrameDecoder } from "../../src/common/protocol/jute/frame-decoder.ts";
import type { RawRequest } from "../../src/testing/support/raw-requests.ts";
import { connectFrame, frame } from "../load/requests.ts";

const MAX_ANSWER_BYTES = 0x7fffffff;
const CHUNK_BYTES = 65_536;
const NOTIFICATION_XID = -1;
const PING_XID = -2;
const PING_FRAME = Buffer.from([0, 0, 0, 8, 0xff, 0xff, 0xff, 0xfe, 0, 0, 0, 11]);

export class CostlyClient {
  readonly #socket: Socket;
  readonly #decoder = new FrameDecoder(MAX_ANSWER_BYTES);
  #xid = 0;
  #answered = 0;
  #greeted = false;
  #errors = new Map<number, number>();
  #waiting: { until: number; resolve(): void }[] = [];
  ended = false;

  private constructor(port: number, timeoutMs: number) {
    const pings = setInterval(() => this.#socket.write(PING_FRAME), timeoutMs / 3);
    this.#socket = connect({ host: "127.0.0.1", port, noDelay: true });
    this.#socket.write(connectFrame(timeoutMs));
    this.#socket.on("data", (chunk) => this.#receive(chunk));
    this.#socket.on("error", () => {});
    this.#socket.on("close", () => {
      clearInterval(pings);
      this.ended = true;
      this.#settle();
    });
  }

  /** Resolves when the session is established, or the server has closed the connection. */
  static async open(port: number, timeoutMs = 10_000): Promise<CostlyClient> {
    const client = new CostlyClient(port, timeoutMs);
    await client.#until(0);
    return client;
  }

  /** The error codes of the answers, with their number. */
  get errors(): ReadonlyMap<number, number> {
    return this.#errors;
  }

  send(requests: readonly RawRequest[]): void {
    if (this.ended) return;
    this.#socket.write(Buffer.concat(requests.map(([type, write]) => frame(++this.#xid, type, write))));
  }

  /** Sends the same request several times; its bytes are encoded once. */
  repeat(times: number, [type, write]: RawRequest): void {
    if (this.ended) return;
    const bytes = frame(0, type, write);
    const atOnce = Math.ceil(CHUNK_BYTES / bytes.length);
    for (let left = times; left > 0; left -= atOnce) {
      const chunk = Buffer.alloc(bytes.length * Math.min(left, atOnce), bytes);
      for (let at = 4; at < chunk.length; at += bytes.length) chunk.writeInt32BE(++this.#xid, at);
      this.#socket.write(chunk);
    }
  }

  /** Resolves when at most `left` requests have not been answered, or the server has closed the connection. */
  answered(left = 0): Promise<void> {
    return this.#until(this.#xid - left);
  }

  ask(requests: readonly RawRequest[]): Promise<void> {
    this.send(requests);
    return this.answered();
  }

  /** Stops reading answers. */
  stopReading(): void {
    this.#socket.pause();
  }

  /** Closes the connection without ending the session. */
  leave(): void {
    this.#socket.destroy();
  }

  #until(answered: number): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push({ until: answered, resolve });
      this.#settle();
    });
  }

  #settle(): void {
    this.#waiting = this.#waiting.filter(({ until, resolve }) => {
      const waits = !this.ended && (!this.#greeted || this.#answered < until);
      if (!waits) resolve();
      return waits;
    });
  }

  #receive(chunk: Buffer): void {
    const decoder = this.#decoder;
    decoder.push(chunk);
    while (decoder.next()) {
      if (!this.#greeted) {
        this.#greeted = true;
        continue;
      }
      const xid = decoder.bytes.readInt32BE(decoder.start);
      if (xid === NOTIFICATION_XID || xid === PING_XID) continue;
      const err = decoder.bytes.readInt32BE(decoder.start + 12);
      if (err !== 0) this.#errors.set(err, (this.#errors.get(err) ?? 0) + 1);
      this.#answered++;
    }
    decoder.keep();
    this.#settle();
  }
}
