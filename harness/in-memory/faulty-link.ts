/**
 * The link between one real client and a `TestEnsemble`, with faults that are exact to the frame.
 * The servers execute what the client sends, while the test delays or loses their answers.
 *
 * ```ts
 * const link = new FaultyLink(ensemble.connectString);
 * link.breakAfter(0);
 * await link.zk.create("/a"); // takes effect, but rejects with ConnectionLoss
 * ```
 */
import { type ClientOptions, connect } from "../../src/client/connect.ts";
import { parseConnectString } from "../../src/client/connection/connect-string.ts";
import { frame } from "../../src/client/connection/request.ts";
import type { ClientInputs, ClientIoEffect, ClientRuntime } from "../../src/client/io.ts";
import { runtimeOf } from "../../src/client/runtime-registry.ts";
import type { ZooKeeper } from "../../src/client/zookeeper.ts";
import { assert } from "../../src/common/assert.ts";
import { FrameDecoder } from "../../src/common/protocol/jute/frame-decoder.ts";

const MAX_FRAME_BYTES = 10_000_000;

export class FaultyLink {
  readonly zk: ZooKeeper;

  /** Is added to the client's monotonic clock without firing timers, like a frozen process. */
  frozenMs = 0;

  #socket = 0;
  #decoder = new FrameDecoder(MAX_FRAME_BYTES);
  #undelivered: Buffer[] = [];
  #framesUntilBreak = Number.POSITIVE_INFINITY;
  #state: "up" | "holding" | "down" = "up";

  constructor(connectString: string, options: ClientOptions = {}) {
    const network = runtimeOf(parseConnectString(connectString).servers);
    assert(network !== undefined, "The connect string names a test ensemble.");

    const environment = {
      random: network.environment.random,
      monotonicMs: () => network.environment.monotonicMs() + this.frozenMs,
      // The wall clock stands still, so that a time limit which relies on it fails its test.
      wallMs: () => 0,
    };
    const runtime: ClientRuntime = { environment, open: (client) => this.#open(network, client) };
    this.zk = connect(connectString, { ...options, runtime });
  }

  /** Keeps the servers' frames from the client until `restore`. */
  hold(): void {
    this.#state = "holding";
  }

  /** Breaks the connection, and each new one until `restore`. */
  takeDown(): void {
    this.#state = "down";
    this.#break();
  }

  /** Ends `hold` and `takeDown`. The frames that were held arrive in one chunk. */
  restore(): void {
    this.#state = "up";
    this.#deliver();
  }

  /** Lets this many more frames reach the client. The next one is lost with its connection. */
  breakAfter(frames: number): void {
    this.#framesUntilBreak = frames;
  }

  #open(network: ClientRuntime, client: ClientInputs): (effect: ClientIoEffect) => void {
    const isUp = () => this.#state === "up";

    return network.open({
      socketConnected: (socket) => this.#connected(socket),
      socketData: (_, chunk) => this.#receive(chunk),
      socketClosed: (socket, error) => client.socketClosed(socket, error),
      timerFired: (id) => client.timerFired(id),
      turnEnded: () => client.turnEnded(),
      waits: client.waits,

      // During a fault, the ensemble's clock must not advance for calls that cannot be answered.
      get pending() {
        return isUp() && client.pending;
      },
    });
  }

  #connected(socket: number): void {
    this.#socket = socket;
    this.#decoder = new FrameDecoder(MAX_FRAME_BYTES);
    this.#undelivered = [];

    if (this.#state === "down") {
      this.#break();
    } else {
      this.zk.core.socketConnected(socket);
    }
  }

  #receive(chunk: Buffer): void {
    const decoder = this.#decoder;
    decoder.push(chunk);
    while (decoder.next()) {
      const body = decoder.bytes.subarray(decoder.start, decoder.end);
      this.#undelivered.push(frame((writer) => writer.raw(body)));
    }

    if (this.#state === "up") this.#deliver();
  }

  #deliver(): void {
    const frames = this.#undelivered.splice(0, this.#framesUntilBreak);
    this.#framesUntilBreak -= frames.length;
    if (frames.length > 0) this.zk.core.socketData(this.#socket, Buffer.concat(frames));

    const [lost] = this.#undelivered;
    if (lost === undefined) return;

    // A real connection can end in the middle of a frame.
    this.zk.core.socketData(this.#socket, lost.subarray(0, -1));
    this.#framesUntilBreak = Number.POSITIVE_INFINITY;
    this.#break();
  }

  #break(): void {
    this.#undelivered = [];
    this.zk.core.leaveServer("the test has broken the link");
  }
}
