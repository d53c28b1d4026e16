/**
 * A prototype, loaded into a server to measure it (decision 15): a second thread reads and writes the sockets of the
 * client port. The threads exchange one batch per turn. There is no flow control and no TLS, so it is unfit for use.
 */
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { isMainThread, type MessagePort, parentPort, Worker, workerData } from "node:worker_threads";
import { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { sharedBufferServer } from "../../src/host/net/shared-receive-buffer.ts";
import { Sockets } from "../../src/host/net/sockets.ts";

/** Takes the next bytes of a connection; null is its end. */
type Pass = (id: number, bytes: Buffer | null) => void;

/** Returns the function that sends to the other thread. */
function channel(port: MessagePort | Worker, receive: Pass): Pass {
  const batch = new JuteWriter(64 * 1024);
  port.on("message", (memory: ArrayBuffer) => {
    const reader = new JuteReader(Buffer.from(memory));
    while (reader.remaining > 0) receive(reader.int(), reader.buffer());
  });
  const flush = (): void => {
    const { buffer } = new Uint8Array(batch.take());
    port.postMessage(buffer, [buffer]);
  };
  return (id, bytes) => {
    if (batch.offset === 0) setImmediate(flush);
    batch.int(id);
    batch.buffer(bytes);
  };
}

function serveSockets(port: number): void {
  const sockets = new Map<number, Socket>();
  const ids = new Map<Socket, number>();
  let lastId = 0;
  const send = channel(parentPort!, (id, bytes) =>
    bytes === null ? sockets.get(id)?.end() : sockets.get(id)?.write(bytes),
  );
  const accepted = (socket: Socket): void => {
    const id = ++lastId;
    sockets.set(id, socket);
    ids.set(socket, id);
    socket.on("error", () => {});
    socket.on("close", () => {
      sockets.delete(id);
      ids.delete(socket);
      send(id, null);
    });
  };
  sharedBufferServer(accepted, (socket, chunk) => send(ids.get(socket)!, chunk)).listen({
    port,
    host: "127.0.0.1",
    backlog: 4096,
  });
}

/** What `Sockets` uses of a stream. */
class RemoteSocket extends EventEmitter {
  readonly writableLength = 0;
  readonly write: (bytes: Buffer | null) => void;

  constructor(write: (bytes: Buffer | null) => void) {
    super();
    this.write = write;
  }

  end(): void {
    this.write(null);
  }

  destroy(): void {
    this.write(null);
  }

  pause(): void {}

  resume(): void {}
}

function useThread(sockets: Sockets, port: number): void {
  const worker = new Worker(new URL(import.meta.url), { workerData: port });
  const streams = new Map<number, RemoteSocket>();
  const send = channel(worker, (id, bytes) => {
    let stream = streams.get(id);
    if (stream === undefined) {
      stream = new RemoteSocket((output) => send(id, output));
      streams.set(id, stream);
      sockets.join(stream as unknown as Duplex, { remoteAddress: "127.0.0.1", remotePort: id } as Socket);
    }
    if (bytes === null) streams.delete(id);
    stream.emit(bytes === null ? "close" : "data", bytes);
  });
  worker.unref();
}

if (isMainThread) {
  const { listen } = Sockets.prototype;
  Sockets.prototype.listen = function (this: Sockets, effect, attempt): void {
    if (effect.port === "client") useThread(this, effect.number);
    else listen.call(this, effect, attempt);
  };
} else serveSockets(workerData as number);
