/** A client that opens a session, sends one request and closes the session, again and again. */
import { connect } from "node:net";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { connectFrame, request } from "../../src/testing/support/raw-client.ts";
import { recordLatency } from "./latencies.ts";
import type { Tally } from "./load-session.ts";

const CONNECT = connectFrame({ timeOut: 30_000 });
const CLOSE = request(1, OpCode.closeSession);
/** Offset of the error code in a reply. */
const ERROR_AT = 16;
const received = Buffer.allocUnsafe(4096);

export class ShortSessions {
  readonly #port: number;
  readonly #frames: readonly Buffer[];
  readonly #tally: Tally;
  #failed: (error: Error) => void = () => {};
  #stopped: (() => void) | null = null;

  constructor(port: number, frame: Buffer, tally: Tally) {
    this.#port = port;
    this.#frames = [CONNECT, frame, CLOSE];
    this.#tally = tally;
  }

  onFailure(failed: (error: Error) => void): void {
    this.#failed = failed;
  }

  /**
   * Each frame is sent when the one before is answered. The answers are short, so each arrives in
   * one piece.
   */
  start(): void {
    const tally = this.#tally;
    const startedMs = performance.now();
    let answers = 0;
    const callback = (): boolean => {
      const error = answers === 0 ? 0 : received.readInt32BE(ERROR_AT);
      if (error !== 0) tally.errors++;
      tally.firstError ||= error;
      const next = this.#frames[++answers];
      if (next !== undefined) {
        socket.write(next);
      }
      // A reset leaves no port waiting in TIME_WAIT, of which the machine would run out.
      else {
        socket.resetAndDestroy();
      }
      return true;
    };
    const socket = connect({
      host: "127.0.0.1",
      port: this.#port,
      noDelay: true,
      onread: { buffer: received, callback },
    });
    socket.on("error", () => {});
    socket.on("close", () => {
      if (answers < this.#frames.length) {
        return this.#failed(new Error(`A connection ended after ${answers} answers`));
      }
      if (tally.open) recordLatency(tally.writes, (performance.now() - startedMs) * 1000);
      if (this.#stopped === null) {
        this.start();
      } else {
        this.#stopped();
      }
    });
    socket.write(CONNECT);
  }

  /** Resolves when the present session has ended. */
  stop(): Promise<void> {
    return new Promise((resolve) => {
      this.#stopped = resolve;
    });
  }
}
