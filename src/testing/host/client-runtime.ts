/**
 * The environment of clients in a simulated ensemble, with its network and clock instead of sockets
 * and timers.
 */
import type { ClientInputs, ClientIoEffect, ClientRuntime } from "../../client/io.ts";
import type { Random } from "../random.ts";
import type { Happening, VirtualClock } from "./clock.ts";
import type { Sockets, Stream } from "./network.ts";

export interface SimClientOptions {
  readonly clock: VirtualClock;
  readonly network: Sockets;
  readonly random: Random;
  /** Name of the client's host in the simulated network, for injecting faults. */
  host(client: ClientInputs): string;
  /** Maps a name in the client's server list to a host in the simulated network. */
  resolve?(name: string): string;
  /** Clients that have a socket or a timer. */
  readonly living?: Set<ClientInputs>;
  /** Called whenever a client has received something, to which the application may react. */
  told?(): void;
}

export function clientRuntime(options: SimClientOptions): ClientRuntime {
  const { clock, random } = options;
  return {
    environment: {
      monotonicMs: () => clock.nowMs,
      wallMs: () => clock.wallMs,
      random: random.next,
    },
    open: (client) => {
      const io = new SimClientIo(options, options.host(client), client);
      return (effect) => io.perform(effect);
    },
  };
}

class SimClientIo {
  readonly #options: SimClientOptions;
  readonly #host: string;
  readonly #client: ClientInputs;
  readonly #streams = new Map<number, Stream>();
  readonly #timers = new Map<string, Happening>();

  constructor(options: SimClientOptions, host: string, client: ClientInputs) {
    this.#options = options;
    this.#host = host;
    this.#client = client;
  }

  perform(effect: ClientIoEffect): void {
    switch (effect.type) {
      case "socket.connect": {
        const { host, port } = effect.address;
        return this.#connect(effect.socket, `${this.#options.resolve?.(host) ?? host}:${port}`);
      }
      case "socket.write":
        return this.#streams.get(effect.socket)?.write(effect.bytes);
      case "socket.destroy": {
        const stream = this.#streams.get(effect.socket);
        this.#streams.delete(effect.socket);
        this.#live();
        return stream?.destroy();
      }
      case "timer.set":
        return this.#setTimer(effect.id, effect.delayMs);
      case "timer.clear":
        return this.#clearTimer(effect.id);
      case "turn.end":
        this.#options.clock.after(0, () => this.#client.turnEnded());
    }
  }

  #connect(socket: number, address: string): void {
    const streams = this.#streams;
    const client = this.#client;
    const told = this.#options.told ?? (() => {});
    const stream = this.#options.network.connect(address, {
      host: this.#host,
      connected: () => {
        if (streams.has(socket)) client.socketConnected(socket);
      },
      data: (chunk) => {
        if (!streams.has(socket)) return;
        client.socketData(socket, chunk);
        told();
      },
      closed: (error) => {
        if (!streams.delete(socket)) return;
        client.socketClosed(socket, error);
        told();
      },
    });
    streams.set(socket, stream);
    this.#live();
  }

  #live(): void {
    const { living } = this.#options;
    if (living === undefined) return;
    if (this.#streams.size + this.#timers.size > 0) {
      living.add(this.#client);
    } else {
      living.delete(this.#client);
    }
  }

  #setTimer(id: string, delayMs: number): void {
    this.#clearTimer(id);
    const fire = (): void => {
      this.#timers.delete(id);
      this.#client.timerFired(id);
      this.#options.told?.();
    };
    this.#timers.set(id, this.#options.clock.after(delayMs, fire));
    this.#live();
  }

  #clearTimer(id: string): void {
    const timer = this.#timers.get(id);
    if (timer !== undefined) timer.cancelled = true;
    this.#timers.delete(id);
    this.#live();
  }
}
