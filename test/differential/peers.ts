/**
 * The two sides of a comparison: our server in this process, and Apache's over a socket. Both have the same interface
 * of bytes and frames.
 */

import { connect as connectSocket, type Socket } from "node:net";
import { type Ensemble, startEnsemble } from "../../linearizability/cluster/ensemble.ts";
import { FrameDecoder } from "../../src/common/protocol/jute/frame-decoder.ts";
import type { RawClient } from "../../src/testing/support/raw-client.ts";
import { StandaloneServer } from "../../src/testing/support/standalone-server.ts";
import { SESSION_TIMEOUT_MS } from "./dialogue.ts";

export interface PeerConnection {
  send(bytes: Buffer): void;
  /** Waits for at least `count` frames, unless the connection is closed first. */
  frames(count: number): Promise<Buffer[]>;
  /** Whether the connection is closed; waits a moment for the expected state. */
  closes(expected: boolean): Promise<boolean>;
  /** Disconnects without ending the session. */
  drop(): void;
}

export interface Peer {
  open(): Promise<PeerConnection>;
  readonly name: string;
}

export class OwnPeer implements Peer {
  readonly name = "ours";
  readonly server: StandaloneServer;

  constructor(server: StandaloneServer) {
    this.server = server;
  }

  async open(): Promise<PeerConnection> {
    return new OwnConnection(this.server.accept());
  }
}

class OwnConnection implements PeerConnection {
  readonly #client: RawClient;

  constructor(client: RawClient) {
    this.#client = client;
  }

  send(bytes: Buffer): void {
    // Advances the clock, so that ctime and mtime can differ.
    this.#client.server.time.ms += 5;
    this.#client.send(bytes);
  }

  async frames(): Promise<Buffer[]> {
    const frames: Buffer[] = [];
    // A long pipeline is answered over several turns of the event loop.
    for (let more = this.#client.frames(); more.length > 0; more = this.#client.frames()) {
      frames.push(...more);
      if (!this.#client.closed) this.#client.server.endTurn();
    }
    return frames;
  }

  async closes(): Promise<boolean> {
    return this.#client.closed;
  }

  drop(): void {
    if (!this.#client.closed) this.#client.hangUp();
  }
}

export class ApachePeer implements Peer {
  readonly name = "Apache";
  readonly #port: number;

  constructor(port: number) {
    this.#port = port;
  }

  open(): Promise<PeerConnection> {
    return new Promise((resolve, reject) => {
      const socket = connectSocket({ host: "127.0.0.1", port: this.#port, noDelay: true });
      socket.once("error", reject);
      socket.once("connect", () => resolve(new ApacheConnection(socket)));
    });
  }
}

const PATIENCE_MS = 5000;

class ApacheConnection implements PeerConnection {
  readonly #socket: Socket;
  readonly #decoder = new FrameDecoder(0x7fffffff);
  #frames: Buffer[] = [];
  #closed = false;
  /** Called when data arrived or the connection ended. */
  #changed: () => void = () => {};

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on("data", (chunk: Buffer) => {
      this.#decoder.push(chunk);
      while (this.#decoder.next()) {
        const { bytes, start, end } = this.#decoder;
        this.#frames.push(Buffer.from(bytes.subarray(start, end)));
      }
      this.#changed();
    });
    socket.on("error", () => {});
    socket.on("close", () => {
      this.#closed = true;
      this.#changed();
    });
  }

  drop(): void {
    this.#socket.destroy();
  }

  send(bytes: Buffer): void {
    this.#socket.write(bytes);
  }

  async frames(count: number): Promise<Buffer[]> {
    await this.#until(() => this.#frames.length >= count || this.#closed);
    const frames = this.#frames;
    this.#frames = [];
    return frames;
  }

  async closes(expected: boolean): Promise<boolean> {
    if (expected) await this.#until(() => this.#closed);
    return this.#closed;
  }

  /** Waits for the condition with a time limit; missing data is reported by the comparison. */
  async #until(condition: () => boolean): Promise<void> {
    const endMs = performance.now() + PATIENCE_MS;
    while (!condition() && performance.now() < endMs) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, endMs - performance.now());
        this.#changed = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
  }
}

/** Both servers with the same configuration. */
export class Sides {
  readonly own: StandaloneServer = new StandaloneServer({ maxSessionTimeoutMs: SESSION_TIMEOUT_MS });
  readonly peers: readonly Peer[];
  /** Data directory of Apache's server. */
  readonly directory: string;
  readonly #apache: Ensemble;

  private constructor(apache: Ensemble) {
    this.#apache = apache;
    this.directory = apache.server(1).dataDir;
    this.peers = [new OwnPeer(this.own), new ApachePeer(apache.server(1).clientPort)];
  }

  /** `more`: additional lines of Apache's zoo.cfg. */
  static async start(more: readonly string[] = []): Promise<Sides> {
    const settings = ["tickTime=2000", `maxSessionTimeout=${SESSION_TIMEOUT_MS}`, "maxClientCnxns=0", ...more];
    return new Sides(await startEnsemble({ servers: 1, kind: "apache", settings, timeoutMs: 60_000 }));
  }

  end(): Promise<void> {
    return this.#apache[Symbol.asyncDispose]();
  }
}
