/**
 * Runs the TypeScript client inside a simulation. The client does no I/O itself, but hands effects
 * to a runtime. This runtime performs them on the simulated network and the virtual clock, in place
 * of real sockets and timers.
 */
import type { ClientInputs, ClientIoEffect, ClientRuntime } from "../../client/io.ts";
import type { Random } from "../random.ts";
import type { ScheduledEvent, VirtualClock } from "./clock.ts";
import type { Sockets, Stream } from "./network.ts";

export interface SimClientOptions {
  readonly clock: VirtualClock;
  readonly network: Sockets;
  readonly random: Random;

  /** Name of the client's host in the simulated network, for injecting faults. */
  host(client: ClientInputs): string;

  /** Maps a name in the client's server list to a host in the simulated network. */
  resolve?(name: string): string;

  /** The runtime keeps in this set the clients that have a socket or a timer. */
  readonly activeClients?: Set<ClientInputs>;

  /** Called whenever a client has received something, to which the application may react. */
  onClientInput?(): void;
}

/** A runtime for any number of clients. */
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

/** The sockets and timers of one client. */
class SimClientIo {
  readonly #options: SimClientOptions;
  readonly #host: string;
  readonly #client: ClientInputs;
  readonly #streams = new Map<number, Stream>();
  readonly #timers = new Map<string, ScheduledEvent>();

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
      case "socket.destroy":
        return this.#destroy(effect.socket);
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

    // A socket that the client has destroyed is no longer in the map, and reports nothing more.
    const stream = this.#options.network.connect(address, {
      host: this.#host,
      connected: () => {
        if (streams.has(socket)) client.socketConnected(socket);
      },
      data: (chunk) => {
        if (!streams.has(socket)) return;
        client.socketData(socket, chunk);
        this.#options.onClientInput?.();
      },
      closed: (error) => {
        if (!streams.delete(socket)) return;
        client.socketClosed(socket, error);
        this.#options.onClientInput?.();
      },
    });

    streams.set(socket, stream);
    this.#updateActiveClients();
  }

  #destroy(socket: number): void {
    const stream = this.#streams.get(socket);
    this.#streams.delete(socket);
    this.#updateActiveClients();
    stream?.destroy();
  }

  #updateActiveClients(): void {
    const { activeClients } = this.#options;
    if (activeClients === undefined) return;

    if (this.#streams.size + this.#timers.size > 0) {
      activeClients.add(this.#client);
    } else {
      activeClients.delete(this.#client);
    }
  }

  #setTimer(id: string, delayMs: number): void {
    this.#clearTimer(id);

    const fire = (): void => {
      this.#timers.delete(id);
      this.#client.timerFired(id);
      this.#options.onClientInput?.();
    };
    this.#timers.set(id, this.#options.clock.after(delayMs, fire));
    this.#updateActiveClients();
  }

  #clearTimer(id: string): void {
    const timer = this.#timers.get(id);
    if (timer !== undefined) timer.cancelled = true;
    this.#timers.delete(id);
    this.#updateActiveClients();
  }
}
