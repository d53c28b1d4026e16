/**
 * Real TCP ports for a `TestEnsemble`, so that clients of other libraries and processes can use it.
 * A "gateway" listens on one port, and forwards bytes between its sockets and one server of the
 * simulated network.
 */
import { createServer, type Server, type Socket } from "node:net";
import type { VirtualClock } from "../host/clock.ts";
import type { SimNetwork, Stream } from "../host/network.ts";

const HOST = "127.0.0.1";

/** One real port. It is opened before the ensemble exists, so that its address is known. */
export interface Gateway {
  /** `127.0.0.1:port` */
  readonly address: string;
  /** From now on, forwards connections to a server of the simulated network. */
  open(network: SimNetwork, clock: VirtualClock, server: string): void;
  close(): Promise<void>;
}

/**
 * Opens one gateway for each server.
 *
 * @param ports one for each server; if it is empty, free ones are chosen
 * @throws Error with the system's code if a port is not available
 */
export async function openGateways(
  servers: number,
  ports: readonly number[],
): Promise<readonly Gateway[]> {
  const opened: Gateway[] = [];
  try {
    for (let index = 0; index < servers; index++) opened.push(await openGateway(ports[index] ?? 0));
  } catch (error) {
    await Promise.all(opened.map((gateway) => gateway.close()));
    throw error;
  }
  return opened;
}

/** Gives each connection a host of its own in the simulated network. */
let connectionCount = 0;

function openGateway(port: number): Promise<Gateway> {
  const sockets = new Set<Socket>();

  // Until `open` is called, there is no server to forward to.
  let handle: (socket: Socket) => void = (socket) => socket.destroy();
  const listener = createServer({ noDelay: true }, (socket) => {
    sockets.add(socket);
    socket.unref().on("close", () => sockets.delete(socket));
    handle(socket);
  });

  return new Promise((resolve, reject) => {
    listener.once("error", reject).listen(port, HOST, () => {
      // The process can end even if a test forgets to stop its ensemble.
      listener.unref();
      resolve({
        address: `${HOST}:${portOf(listener)}`,
        open: (network, clock, server) => {
          handle = (socket) => forward(socket, network, clock, server);
        },
        close: () => {
          for (const socket of sockets) socket.destroy();
          return new Promise((closed) => listener.close(() => closed()));
        },
      });
    });
  });
}

function portOf(listener: Server): number {
  const address = listener.address();
  return typeof address === "object" && address !== null ? address.port : 0;
}

/** Connects a real socket to a server of the simulated network, until either side closes. */
function forward(socket: Socket, network: SimNetwork, clock: VirtualClock, server: string): void {
  const pinger = new Pinger(clock);
  connectionCount++;

  let stream: Stream | null = network.connect(server, {
    host: `tcp-${connectionCount}`,
    connected: () => {},
    data: (chunk) => {
      socket.write(chunk);
    },
    closed: () => {
      stream = null;
      pinger.stop();
      socket.end();
      socket.destroySoon();
    },
  });
  pinger.start(stream);

  socket.on("data", (chunk: Buffer) => {
    pinger.observe(chunk);
    stream?.write(chunk);
  });
  socket.on("error", () => {});
  socket.on("close", () => {
    pinger.stop();
    stream?.destroy();
  });
}

/** A third of the shortest session timeout. */
const PING_INTERVAL_MS = 333;

/** The frame of a ping: length 8, xid -2, opcode 11. */
const PING = Buffer.from([0, 0, 0, 8, 0xff, 0xff, 0xff, 0xfe, 0, 0, 0, 11]);

const LENGTH_PREFIX_BYTES = 4;

/**
 * Keeps the session of a connected client alive. The client sends its pings by the real clock, so
 * its session would expire when a test advances the ensemble's clock. Pings are therefore sent on
 * its behalf, by the ensemble's clock; clients ignore the answers.
 */
class Pinger {
  readonly #clock: VirtualClock;

  /** The position in the client's stream: the start of a length prefix, or the rest of a frame. */
  #partialPrefix = Buffer.alloc(0);
  #remainingFrameBytes = 0;

  #completeFrames = 0;
  #isStopped = false;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  start(stream: Stream): void {
    this.#clock.after(PING_INTERVAL_MS, () => {
      if (this.#isStopped) return;

      const hasSentHandshake = this.#completeFrames > 0;
      const isBetweenFrames = this.#remainingFrameBytes === 0 && this.#partialPrefix.length === 0;
      if (hasSentHandshake && isBetweenFrames) stream.write(PING);
      this.start(stream);
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Follows the frames that the client sends, so that a ping is never inserted inside of one. */
  observe(chunk: Buffer): void {
    let offset = 0;
    while (offset < chunk.length) {
      const available = chunk.length - offset;

      if (this.#remainingFrameBytes > 0) {
        const taken = Math.min(this.#remainingFrameBytes, available);
        this.#remainingFrameBytes -= taken;
        offset += taken;
        if (this.#remainingFrameBytes === 0) this.#completeFrames++;
        continue;
      }

      const taken = Math.min(LENGTH_PREFIX_BYTES - this.#partialPrefix.length, available);
      this.#partialPrefix = Buffer.concat([
        this.#partialPrefix,
        chunk.subarray(offset, offset + taken),
      ]);
      offset += taken;
      if (this.#partialPrefix.length < LENGTH_PREFIX_BYTES) return;

      this.#remainingFrameBytes = this.#partialPrefix.readUInt32BE(0);
      this.#partialPrefix = Buffer.alloc(0);
    }
  }
}
