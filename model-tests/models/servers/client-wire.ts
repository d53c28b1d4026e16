/**
 * Sits between the core of a scripted client and the simulated network, in the `servers` searches.
 * It makes our client behave like other client libraries (a "habit"), and it can delay what the
 * client sends on one connection.
 */
import type { ConnectionCore } from "../../../src/client/connection/connection-core.ts";
import type { ClientIoEffect, ClientRuntime } from "../../../src/client/io.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import type { VirtualClock } from "../../../src/testing/host/clock.ts";

/**
 * - renumbers: begins its xids anew on each connection, as kazoo does.
 * - eager: sends its requests right behind the ConnectRequest, as Java's client does.
 * - staysConnected: keeps a silent connection open. It doubts its session meanwhile, and believes
 *   in it again after any answer.
 */
export type Habit = "renumbers" | "eager" | "staysConnected";

export class ClientWire {
  /** When the client last received bytes. */
  lastReceivedMs = 0;

  readonly #core: ConnectionCore;
  readonly #clock: VirtualClock;
  readonly #habit: Habit | undefined;
  readonly #perform: (effect: ClientIoEffect) => void;
  readonly #resume: () => readonly Buffer[];
  /** By socket. */
  readonly #delaysMs = new Map<number, number>();
  #socket = 0;
  /**
   * The last socket whose ConnectRequest had requests behind it, and the number of served
   * connections before it.
   */
  #early = { socket: 0, generation: -1 };

  constructor(
    core: ConnectionCore,
    runtime: ClientRuntime,
    clock: VirtualClock,
    habit: Habit | undefined,
  ) {
    this.#core = core;
    this.#clock = clock;
    this.#habit = habit;

    this.#perform = runtime.open({
      socketConnected: (socket) => core.socketConnected(socket),
      socketData: (socket, chunk) => {
        this.lastReceivedMs = clock.nowMs;
        core.socketData(socket, chunk);
      },
      socketClosed: (socket, error) => core.socketClosed(socket, error),
      timerFired: (id) => core.timerFired(id),
      turnEnded: () => core.turnEnded(),
      waits: core.waits,
      get pending() {
        return core.pending;
      },
    });

    const { stream } = core;
    this.#resume = stream.resume.bind(stream);
    if (habit === "eager") stream.resume = () => [stream.take()].filter(({ length }) => length > 0);
  }

  /** From now on, what is sent on that connection takes `byMs`, and its end never arrives. */
  delay(connection: "current" | "next", byMs: number): void {
    this.#delaysMs.set(this.#socket + (connection === "next" ? 1 : 0), byMs);
  }

  perform(effect: ClientIoEffect): void {
    const isSilenceTimer = effect.type === "timer.set" && effect.id.includes(".readTimeout.");
    if (isSilenceTimer && this.#habit === "staysConnected") return;
    if (effect.type === "socket.destroy" && this.#delaysMs.has(effect.socket)) return;

    if (effect.type === "socket.connect") this.#connecting(effect.socket);
    if (effect.type !== "socket.write") {
      this.#perform(effect);
      return;
    }

    const write = { ...effect, bytes: this.#withRequests(effect.socket, effect.bytes) };
    const delayMs = this.#delaysMs.get(effect.socket);
    if (delayMs === undefined) {
      this.#perform(write);
    } else {
      this.#clock.after(delayMs, () => this.#perform(write));
    }
  }

  #connecting(socket: number): void {
    this.#socket = socket;
    // The core would keep requests for the next attempt, because it does not know that they were
    // sent.
    if (this.#early.generation === this.#core.connection.generation) {
      this.#core.stream.fail(ErrorCode.CONNECTIONLOSS);
    }
    this.#early.generation = -1;
  }

  /**
   * An eager client appends its waiting requests to the first write on a socket, the
   * ConnectRequest.
   */
  #withRequests(socket: number, bytes: Buffer): Buffer {
    if (this.#habit !== "eager" || this.#early.socket === socket) return bytes;
    this.#early = { socket, generation: this.#core.connection.generation };
    return Buffer.concat([bytes, ...this.#resume()]);
  }
}
