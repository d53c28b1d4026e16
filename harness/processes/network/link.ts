/**
 * A link is a TCP proxy in front of one port of a server. Clients and other servers are given the
 * proxy's port, so that faults can be injected into their connections. Each of the two directions
 * has a `Wire`, which holds its current faults, such as a delay.
 */

import { connect, createServer, type Server, type Socket } from "node:net";
import { formatAddress } from "../../../src/client/io.ts";
import { Wire } from "../../../src/testing/host/wire.ts";
import type { Random } from "../../../src/testing/random.ts";
import type { LinkKind, Route } from "../testbed.ts";
import { Pipe, type PipeOptions } from "./pipe.ts";

/** Sees the bytes of one connection as its client does, that is, on the near side of the faults. */
export interface Tap {
  /** The client has sent these bytes. The server has not got them yet. */
  sent(chunk: Buffer): void;

  /** These bytes are passed on to the client. */
  received(chunk: Buffer): void;

  /** The client gets nothing more. This may be called several times. */
  ended(): void;
}

/** What a tap can do with its connection. */
export interface TappedConnection {
  /** The port from which the client has connected. */
  readonly clientPort: number;

  reset(): void;

  /** From now on, the connection carries nothing. Neither side is told. */
  silence(): void;
}

export interface LinkOptions {
  /** Id of the connecting server; 0 for clients. */
  readonly from: number;
  readonly to: number;
  readonly kind: LinkKind;
  readonly listenPort: number;

  /** Default: the loopback address. */
  readonly listenHost?: string | undefined;
  readonly targetPort: number;
  readonly targetHost?: string | undefined;
  readonly random: Random;

  /** Changes the first bytes of a connection. */
  readonly rewrite?: ((first: Buffer) => Buffer) | undefined;

  /** Makes the tap for a new connection. */
  readonly tap?: ((connection: TappedConnection) => Tap) | undefined;
}

const HOST = "127.0.0.1";

/**
 * Time in ms to wait until somebody listens on the target port. A proxy accepts a connection before
 * it knows this, and can then only reset it, while a kernel would have refused it. The difference
 * matters: a server whose connection is reset assumes that its leader is gone, but after a refusal
 * it tries again. Leaders start to listen shortly after their election, so links to quorum ports
 * keep trying for a while.
 */
const CONNECT_WITHIN_MS: Readonly<Record<LinkKind, number>> = {
  quorum: 1000,
  election: 60,
  client: 60,
};

const RETRY_MS = 10;

export class Link implements Route {
  readonly from: number;
  readonly to: number;
  readonly kind: LinkKind;
  readonly port: number;

  /** The direction towards the server, and the other one. */
  readonly forth = new Wire();
  readonly back = new Wire();

  readonly #options: LinkOptions;
  readonly #relays = new Set<Relay>();
  readonly #server: Server;

  /** Number of accepted connections so far. */
  accepted = 0;

  constructor(options: LinkOptions) {
    this.from = options.from;
    this.to = options.to;
    this.kind = options.kind;
    this.port = options.listenPort;
    this.#options = options;
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (near) =>
      this.#accept(near),
    );
  }

  get address(): string {
    return formatAddress({ host: this.#options.listenHost ?? HOST, port: this.port });
  }

  listen(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen({ host: this.#options.listenHost ?? HOST, port: this.port }, resolve);
    });
  }

  /** Number of open connections. */
  get connections(): number {
    return this.#relays.size;
  }

  /** Resets every connection. @returns their number */
  reset(): number {
    const count = this.#relays.size;
    for (const relay of [...this.#relays]) relay.reset();
    return count;
  }

  /** The open connections carry nothing more. The returned function resets them. */
  forget(): () => void {
    const relays = [...this.#relays];
    for (const relay of relays) relay.forget();
    return () => {
      for (const relay of relays) relay.reset();
    };
  }

  close(): Promise<void> {
    this.reset();
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
    });
  }

  #accept(near: Socket): void {
    this.accepted++;
    // Errors are followed by "close", which is handled.
    near.on("error", () => {});
    if (this.forth.refuse || this.back.refuse) {
      near.resetAndDestroy();
      return;
    }

    const { targetPort, targetHost, random, rewrite, tap } = this.#options;
    const { forth, back } = this;
    const ended = (): void => {
      this.#relays.delete(relay);
    };
    const relay = new Relay({
      near,
      forth,
      back,
      targetPort,
      targetHost,
      random,
      rewrite,
      tap,
      connectWithinMs: CONNECT_WITHIN_MS[this.kind],
      ended,
    });

    this.#relays.add(relay);
    relay.start();
  }
}

interface RelayOptions {
  /** The socket that the proxy has accepted. */
  readonly near: Socket;
  readonly forth: Wire;
  readonly back: Wire;
  readonly targetPort: number;
  readonly targetHost?: string | undefined;
  readonly random: Random;
  readonly rewrite?: ((first: Buffer) => Buffer) | undefined;
  readonly tap: LinkOptions["tap"];
  readonly connectWithinMs: number;
  readonly ended: () => void;
}

/** One proxied connection: the accepted socket (near), one to the target (far), and two pipes. */
class Relay {
  readonly #options: RelayOptions;
  readonly #forth: Pipe;
  #back: Pipe | null = null;
  #far: Socket | null = null;
  readonly #tap: Tap | undefined;

  /** Whether the connection was accepted during a fault that never lets it reach the target. */
  readonly #halfOpen: boolean;
  readonly #giveUpAtMs: number;
  #retry: NodeJS.Timeout | null = null;

  /** Number of directions that have forwarded their end. */
  #finished = 0;
  #over = false;

  constructor(options: RelayOptions) {
    this.#options = options;
    const { near, forth, back } = options;
    this.#halfOpen = forth.halfOpen || back.halfOpen;
    this.#giveUpAtMs = performance.now() + options.connectWithinMs;

    // The tap listens before the pipe does, so it sees each chunk before the server can.
    const tap = options.tap?.({
      clientPort: near.remotePort ?? 0,
      reset: () => this.reset(),
      silence: () => this.forget(),
    });
    if (tap !== undefined) {
      near.on("data", (chunk: Buffer) => tap.sent(chunk));
      near.once("end", () => tap.ended()).once("close", () => tap.ended());
    }
    this.#tap = tap;
    this.#forth = this.#pipe(near, forth, { rewrite: options.rewrite });

    // The connecting side gave up before the target was reached.
    const gaveUp = (): void => {
      if (this.#far !== null) return;
      this.#end();
      near.destroy();
    };
    near.once("end", gaveUp).once("close", gaveUp);
  }

  start(): void {
    const { forth, back } = this.#options;
    forth.watch(this.#proceed);
    back.watch(this.#proceed);
    this.#proceed();
  }

  reset(): void {
    if (this.#over) return;
    this.#end();
    this.#options.near.resetAndDestroy();
    this.#far?.resetAndDestroy();
  }

  forget(): void {
    if (this.#back === null) return;
    this.#forth.close();
    this.#back.close();
  }

  /** Connects to the target as soon as no fault prevents it. */
  readonly #proceed = (): void => {
    const { near, forth, back, targetPort, targetHost = HOST } = this.#options;
    if (this.#over || this.#far !== null) return;

    if (this.#halfOpen) {
      if (!forth.halfOpen && !back.halfOpen) this.reset();
      return;
    }

    // A TCP handshake needs both directions.
    if (forth.hold || back.hold) return;

    const far = connect({ host: targetHost, port: targetPort, noDelay: true, allowHalfOpen: true });
    this.#far = far;
    far.on("error", () => {});
    const refused = (): void => this.#refused();
    far.once("close", refused);
    far.once("connect", () => {
      far.off("close", refused);
      this.#back = this.#pipe(far, back, { tap: this.#tap });
      this.#forth.connect(far);
      this.#back.connect(near);
    });
  };

  /** Nobody listens on the target port, at least not yet. */
  #refused(): void {
    if (this.#over) return;
    this.#far = null;
    if (performance.now() < this.#giveUpAtMs) {
      this.#retry = setTimeout(this.#proceed, RETRY_MS);
    } else {
      this.reset();
    }
  }

  #pipe(source: Socket, wire: Wire, options: Pick<PipeOptions, "rewrite" | "tap">): Pipe {
    const { random } = this.#options;
    const finished = (): void => this.#pipeFinished();
    return new Pipe({ source, wire, random, ...options, cut: () => this.reset(), finished });
  }

  #pipeFinished(): void {
    this.#finished++;
    if (this.#finished === 2) this.#end();
  }

  #end(): void {
    if (this.#over) return;
    this.#over = true;
    this.#tap?.ended();

    const { forth, back, ended } = this.#options;
    forth.unwatch(this.#proceed);
    back.unwatch(this.#proceed);
    this.#forth.close();
    this.#back?.close();
    if (this.#retry !== null) clearTimeout(this.#retry);
    ended();
  }
}
