/**
 * Reads from sockets without allocating memory: all sockets receive into the same buffer, which is
 * passed to the reader. By default, Node allocates 64 KB for each read, shrinks it to the received
 * size, and leaves it to the garbage collector.
 */
import { type BoundSocket, createServer, type Server, Socket } from "node:net";
import { MAX_SHARE_BYTES, shareOfCrowd } from "./crowd-share.ts";

const PAGE_BYTES = 4096;

/** libuv's handle of a connection. */
interface Handle {
  useUserBuffer?(buffer: Buffer): void;
  setNoDelay?(enable: boolean): void;
}

/** libuv's handle of a listening socket. */
interface Listener {
  onconnection?(failure: unknown, handle: Handle | undefined): void;
}

/** Created at its first use, and shared by all servers of this process. */
let sharedBuffer: Buffer | null = null;

/** Receives data as a view of the shared buffer, which is valid until the function returns. */
export type OnData = (socket: Socket, chunk: Buffer) => void;

/** A socket for an outgoing connection. */
export function sharedBufferSocket(onData: OnData): Socket {
  // The socket must be flowing; otherwise its end would not be reported.
  return new Socket({ onread: onread(onData) }).resume();
}

/**
 * A server whose connections are read in the same way. Node supports `onread` only for outgoing
 * connections, so accepted handles are intercepted before Node creates its own socket for them. If
 * Node's internals are not as expected, its normal sockets are used.
 */
export function sharedBufferServer(accepted: (socket: Socket) => void, onData: OnData): Server {
  const server = createServer({ noDelay: true, pauseOnConnect: true }, (socket) => {
    // Only a socket that Node has made knows its server.
    const isIntercepted = (socket as { server?: Server | null }).server !== server;
    if (!isIntercepted) socket.on("data", (chunk: Buffer) => onData(socket, chunk));
    accepted(socket.resume());
  });

  // All connections share these functions, since there may be many thousands.
  const { buffer, callback } = onread(onData);
  let openCount = 0;
  const countClose = (): void => {
    openCount--;
  };

  server.on("listening", () => {
    const listener = (server as unknown as { _handle: Listener | null })._handle;
    const acceptAsUsual = listener?.onconnection;
    if (listener === null || typeof acceptAsUsual !== "function") return;

    listener.onconnection = (failure, handle) => {
      if (
        failure ||
        typeof handle?.useUserBuffer !== "function" ||
        typeof handle.setNoDelay !== "function"
      ) {
        acceptAsUsual.call(listener, failure, handle);
        return;
      }

      openCount++;
      const receiveBytes = shareOfCrowd(openCount, PAGE_BYTES);
      const reading = { buffer: buffer.subarray(0, receiveBytes), callback };

      handle.setNoDelay(true);
      const socket = new Socket({ handle: handle as BoundSocket, onread: reading });
      server.emit("connection", socket.on("close", countClose));
    };
  });

  return server;
}

/**
 * Has a TLS socket decrypt into the shared buffer from now on. What it has received so far is
 * passed on first. Node accepts `onread` only when it makes a socket, but a peer's data must wait
 * until its certificate is checked. So the socket gets the fields in which a new one keeps that
 * option. If Node's internals are not as expected, the socket is read as usual.
 */
export function decryptIntoSharedBuffer(socket: Socket, onData: OnData): void {
  socket.on("data", (chunk: Buffer) => onData(socket, chunk));
  while (socket.readableLength > 0 && socket.read() !== null);

  const reading = onread(onData);
  const example = new Socket({ onread: reading });
  const fields = Object.getOwnPropertySymbols(example)
    .map((key) => [key, Reflect.get(example, key)] as const)
    .filter(([, value]) => value === reading.buffer || value === reading.callback);

  const handle = (socket as unknown as { _handle: Handle | null })._handle;
  if (fields.length !== 2 || typeof handle?.useUserBuffer !== "function") return;

  Object.assign(socket, Object.fromEntries(fields));
  handle.useUserBuffer(reading.buffer);
}

/** The option `onread` of a socket, which makes it receive into the shared buffer. */
function onread(onData: OnData): {
  readonly buffer: Buffer;
  callback(this: Socket, bytes: number, memory: Uint8Array): boolean;
} {
  sharedBuffer ??= Buffer.allocUnsafeSlow(MAX_SHARE_BYTES);
  return {
    buffer: sharedBuffer,
    // Node calls it as a method of the socket.
    callback(bytes, memory) {
      onData(this, (memory as Buffer).subarray(0, bytes));
      return true;
    },
  };
}
