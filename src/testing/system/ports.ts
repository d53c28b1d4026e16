/**
 * Real ports for an in-memory ensemble, for clients of other libraries. Bytes are forwarded between
 * the real sockets and the simulated network.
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
 * @param ports one for each server; empty: free ones.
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

let connections = 0;

function openGateway(port: number): Promise<Gateway> {
  const sockets = new Set<Socket>();
  let pass: (socket: Socket) => void = (socket) => socket.destroy();
  const listener = createServer({ noDelay: true }, (socket) => {
    sockets.add(socket);
    socket.unref().on("close", () => sockets.delete(socket));
    pass(socket);
  });
  return new Promise((resolve, reject) => {
    listener.once("error", reject).listen(port, HOST, () => {
      // The process can end even if a test forgets to stop its ensemble.
      listener.unref();
      resolve({
        address: `${HOST}:${portOf(listener)}`,
        open: (network, clock, server) => {
          pass = (socket) => passOn(socket, network, clock, server);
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

function passOn(socket: Socket, network: SimNetwork, clock: VirtualClock, server: string): void {
  const session = new KeptAlive(clock);
  let stream: Stream | null = network.connect(server, {
    host: `tcp-${++connections}`,
    connected: () => {},
    data: (chunk) => void socket.write(chunk),
    closed: () => {
      stream = null;
      session.end();
      socket.end();
      socket.destroySoon();
    },
  });
  session.begin(stream);
  socket.on("data", (chunk) => {
    session.sent(chunk);
    stream?.write(chunk);
  });
  socket.on("error", () => {});
  socket.on("close", () => {
    session.end();
    stream?.destroy();
  });
}

/** A third of the shortest session. */
const PING_EVERY_MS = 333;
/** Header of a ping: length 8, xid -2, opcode 11. */
const PING = Buffer.from([0, 0, 0, 8, 0xff, 0xff, 0xff, 0xfe, 0, 0, 0, 11]);

/**
 * A client in another process sends pings by its own clock, not by the ensemble's. While it is
 * connected, pings are sent on its behalf as the ensemble's clock advances; clients ignore the
 * answers.
 */
class KeptAlive {
  readonly #clock: VirtualClock;
  /** Remaining bytes of the current frame. */
  #left = 0;
  #length = Buffer.alloc(0);
  #frames = 0;
  #ended = false;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  begin(stream: Stream): void {
    this.#clock.after(PING_EVERY_MS, () => {
      if (this.#ended) return;
      // Only between two frames, and after the handshake was sent.
      if (this.#frames > 0 && this.#left === 0 && this.#length.length === 0) stream.write(PING);
      this.begin(stream);
    });
  }

  end(): void {
    this.#ended = true;
  }

  /** Follows the frames, so that a ping is never inserted inside of one. */
  sent(chunk: Buffer): void {
    for (let at = 0; at < chunk.length; ) {
      if (this.#left > 0) {
        const taken = Math.min(this.#left, chunk.length - at);
        this.#left -= taken;
        at += taken;
        if (this.#left === 0) this.#frames++;
        continue;
      }
      const taken = Math.min(4 - this.#length.length, chunk.length - at);
      this.#length = Buffer.concat([this.#length, chunk.subarray(at, at + taken)]);
      at += taken;
      if (this.#length.length < 4) return;
      this.#left = this.#length.readUInt32BE(0);
      this.#length = Buffer.alloc(0);
    }
  }
}
