/**
 * A client of this project whose connections are recorded in the history of a run. Its taps
 * (connection-tap.ts) sit between the client library and its sockets, not in a proxy. So they work
 * in the simulator too, and the library has certainly been given every recorded answer.
 */

import type { Testbed } from "../../harness/processes/testbed.ts";
import { connect, type ZooKeeper } from "../../src/client/index.ts";
import {
  type ClientInputs,
  type ClientIoEffect,
  type ClientRuntime,
  type ClientSocketId,
  formatAddress,
} from "../../src/client/io.ts";
import type { Logger } from "../../src/common/io/environment.ts";
import type { Random } from "../../src/testing/random.ts";
import { ConnectionTap, TappedClient } from "./connection-tap.ts";
import type { Recorder } from "./recorder.ts";

export interface RecordedClientOptions {
  readonly recorder: Recorder;

  /** A connect string. */
  readonly addresses: string;
  readonly timeoutMs: number;

  readonly random: Random;

  /** Whether the client accepts a server in read-only mode. */
  readonly readOnly: boolean;
  readonly cluster: Pick<Testbed, "network" | "clientRuntime" | "sandbox">;

  /** Whether its paths start above the sandbox's root, so that it can create that root. */
  readonly isOutside?: boolean;
}

/**
 * The client reconnects soon after a fault, but not too often if servers are overloaded: each
 * abandoned attempt leaves a session, which costs two txns.
 */
const BACKOFF = { firstMs: 20, maxMs: 2000 };

export class RecordedClient {
  readonly zk: ZooKeeper;

  /** The client's number in the history. */
  readonly proc: number;

  readonly #options: RecordedClientOptions;
  readonly #client = new TappedClient(() => this.proc);

  /** The taps of the open sockets. */
  readonly #taps = new Map<ClientSocketId, ConnectionTap>();

  /** The tap of the current or last socket. */
  #lastTap: ConnectionTap | null = null;
  #hasVanished = false;

  /** Performs an effect of the library, without a tap. */
  #perform: (effect: ClientIoEffect) => void = () => {};

  constructor(options: RecordedClientOptions) {
    const { recorder, addresses, timeoutMs, random, readOnly, cluster, isOutside } = options;
    const { chroot = "", root = "" } = cluster.sandbox ?? {};
    this.#options = options;
    this.proc = recorder.nextProc();

    const given = cluster.clientRuntime(addresses);
    const runtime: ClientRuntime = {
      environment: { ...given.environment, random: random.next },
      open: (inputs) => this.#tapEffects(given.open(this.#tapInputs(inputs))),
    };

    // The library logs an error only when it gives up a connection because of an invalid answer.
    const logger: Logger = ({ level, message, data }) => {
      if (level === "error") this.#lastTap?.ended(String(data?.["reason"] ?? message));
    };

    // In the history, a client has exactly one session. It learns of its expiry only from the
    // servers, because the checker judges what they say.
    const oneSession = { renewSession: false, localExpiry: false };
    this.zk = connect(addresses + chroot + (isOutside ? "" : root), {
      ...oneSession,
      sessionTimeoutMs: timeoutMs,
      readOnly,
      runtime,
      logger,
      backoff: BACKOFF,
    });
  }

  /** Whether the session is neither expired nor closed. */
  get alive(): boolean {
    const { state } = this.zk;
    return (
      state === "connecting" ||
      state === "connected" ||
      state === "readOnly" ||
      state === "disconnected"
    );
  }

  /**
   * Simulates a client whose process or machine is gone: servers receive nothing from it any more,
   * and nothing is recorded. Returns a function that closes its sockets, which stay open until
   * then.
   */
  vanish(): () => void {
    const sockets = [...this.#taps.keys()];
    for (const socket of sockets) this.#endTap(socket);

    const { recorder } = this.#options;
    const { proc, session } = this.#client;
    const where = { proc, session, conn: 0, server: 0 };
    recorder.write({ kind: "conn", t: recorder.now(), ...where, state: "vanished" });

    this.#hasVanished = true;
    this.#lastTap = null;
    void this.zk.close();

    return () => {
      for (const socket of sockets) this.#perform({ type: "socket.destroy", socket });
    };
  }

  /** Shows the taps what the sockets deliver, before the library reacts to it. */
  #tapInputs(inputs: ClientInputs): ClientInputs {
    return {
      socketData: (socket, chunk) => {
        this.#taps.get(socket)?.received(chunk);
        inputs.socketData(socket, chunk);
      },
      socketClosed: (socket, error) => {
        this.#endTap(socket);
        inputs.socketClosed(socket, error);
      },
      nameResolved: (socket, servers) => inputs.nameResolved?.(socket, servers),
      socketConnected: (socket) => inputs.socketConnected(socket),
      timerFired: (id) => inputs.timerFired(id),
      turnEnded: () => inputs.turnEnded(),
      get pending() {
        return inputs.pending;
      },
      get waits() {
        return inputs.waits;
      },
    };
  }

  /** Shows the taps what the library does with its sockets, before it is done. */
  #tapEffects(perform: (effect: ClientIoEffect) => void): (effect: ClientIoEffect) => void {
    const { recorder, cluster } = this.#options;

    this.#perform = perform;

    return (effect) => {
      if (this.#hasVanished && effect.type.startsWith("socket.")) return;

      if (effect.type === "socket.connect") {
        const server = cluster.network.serverOf(formatAddress(effect.address));
        const begin = () => [this.#client, "connecting"] as const;
        this.#lastTap = new ConnectionTap({ recorder, server, begin });
        this.#taps.set(effect.socket, this.#lastTap);
      }
      if (effect.type === "socket.write") this.#taps.get(effect.socket)?.sent(effect.bytes);
      if (effect.type === "socket.destroy") this.#endTap(effect.socket);

      perform(effect);
    };
  }

  #endTap(socket: ClientSocketId): void {
    this.#taps.get(socket)?.ended();
    this.#taps.delete(socket);
  }
}
