/** Abstraction of plain and encrypted connections. All sockets have the same interface. */
import type { Server, Socket } from "node:net";
import type { ListenPort, TlsPeer } from "../../common/io/inputs-and-effects.ts";
import { lookUpServer } from "./name-cache.ts";
import { sharedBufferServer, sharedBufferSocket, type Take } from "./shared-receive-buffer.ts";

/**
 * Called for a connection that is ready for use. `tls`: what the handshake has verified; null for a
 * plain connection. Received data is passed to `Take`.
 */
export type Accepted = (socket: Socket, tls: TlsPeer | null) => void;

export interface Transport {
  /** A server that is not listening yet. */
  server(accepted: Accepted, take: Take): Server;
  /** `ready`: called when data can be sent. A failed connection emits "error", then "close". */
  connect(host: string, port: number, ready: () => void, take: Take): Socket;
}

/**
 * The "error" listener that a socket gets at once and keeps. An error without a listener ends the
 * process, and Node leaves a TLS socket open after an invalid record.
 */
export function closeOnError(this: Socket): void {
  this.destroy();
}

export const plain: Transport = {
  server: (accepted, take) => sharedBufferServer((socket) => accepted(socket, null), take),
  connect(host, port, ready, take) {
    const socket = sharedBufferSocket(take);
    socket.setNoDelay(true);
    socket.once("connect", ready);
    return socket.connect({ host, port, lookup: lookUpServer });
  },
};

/** The transport of each port, for both incoming and outgoing connections. */
export interface Transports extends Readonly<Record<ListenPort, Transport>> {
  close(): void;
}
