/**
 * The load generator's client for the load "churn". It opens a session, sends one request and
 * closes the session, again and again. Each such connection counts as one write.
 */
import { connect } from "node:net";
import { connectFrame, request } from "../../harness/wire/raw-client.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { recordLatency } from "./latencies.ts";
import type { Tally } from "./load-session.ts";

const CONNECT = connectFrame({ timeOut: 30_000 });
const CLOSE = request(1, OpCode.closeSession);

/** Offset of the error code in a reply. */
const ERROR_AT = 16;

/** Only one read happens at a time, so all clients share this buffer. */
const received = Buffer.allocUnsafe(4096);

export class ShortSessions {
  readonly #port: number;
  readonly #frames: readonly Buffer[];
  readonly #tally: Tally;
  #fail: (error: Error) => void = () => {};

  /** Set by `stop`, and called when the current session has ended. */
  #onStopped: (() => void) | null = null;

  constructor(port: number, frame: Buffer, tally: Tally) {
    this.#port = port;
    this.#frames = [CONNECT, frame, CLOSE];
    this.#tally = tally;
  }

  onFailure(listener: (error: Error) => void): void {
    this.#fail = listener;
  }

  /**
   * Begins a session, and the next one when it has ended. Each frame is sent when the one before is
   * answered. The answers are short, so each arrives in one piece.
   */
  start(): void {
    const tally = this.#tally;
    const startedMs = performance.now();
    let answers = 0;

    const onAnswer = (): boolean => {
      // The first answer is the ConnectResponse, which has no error code.
      const error = answers === 0 ? 0 : received.readInt32BE(ERROR_AT);
      if (error !== 0) tally.errors++;
      tally.firstError ||= error;

      answers++;
      const next = this.#frames[answers];
      if (next !== undefined) {
        socket.write(next);
      } else {
        // A reset leaves no port waiting in TIME_WAIT, of which the machine would run out.
        socket.resetAndDestroy();
      }
      return true;
    };

    const socket = connect({
      host: "127.0.0.1",
      port: this.#port,
      noDelay: true,
      onread: { buffer: received, callback: onAnswer },
    });
    socket.on("error", () => {});
    socket.on("close", () => {
      if (answers < this.#frames.length) {
        this.#fail(
          new Error(
            `A connection was closed after only ${answers} of ${this.#frames.length} responses`,
          ),
        );
        return;
      }

      if (tally.open) recordLatency(tally.writes, (performance.now() - startedMs) * 1000);
      if (this.#onStopped === null) {
        this.start();
      } else {
        this.#onStopped();
      }
    });

    socket.write(CONNECT);
  }

  /** Begins no further session, and resolves when the current one has ended. */
  stop(): Promise<void> {
    return new Promise((resolve) => {
      this.#onStopped = resolve;
    });
  }
}
