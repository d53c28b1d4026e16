/**
 * A transport opens and accepts connections of one kind: plain TCP (here), TLS (tls-transport.ts),
 * or either of them with a login (quorum-auth.ts). It hands a socket over only when it is ready for
 * use, so that `Sockets` can treat all kinds alike.
 */
import type { Server, Socket } from "node:net";
import type { ListenPort, TlsPeer } from "../../common/io/inputs-and-effects.ts";
import { PATIENT_CONNECT } from "../../common/protocol/connect-options.ts";
import { lookUpServer } from "./name-cache.ts";
import { type OnData, sharedBufferServer, sharedBufferSocket } from "./shared-receive-buffer.ts";

/**
 * Called for an incoming connection that is ready for use.
 * @param tls what the handshake has verified; null for a plain connection
 */
export type OnAccepted = (socket: Socket, tls: TlsPeer | null) => void;

/** For this long, other work waits while clients keep connecting (docs/design/scheduling.md). */
export const ACCEPT_SLICE_MS = { value: 100 };

/** The event that a transport's server emits when it takes up a TLS handshake that has waited. */
export const HANDSHAKE_BEGUN = "handshakeBegun";

export interface Transport {
  /** Creates a server that is not listening yet. `onData` gets the data of all its connections. */
  server(accepted: OnAccepted, onData: OnData): Server;

  /** Calls `ready` when data can be sent. A failed connection emits "error", then "close". */
  connect(host: string, port: number, ready: () => void, onData: OnData): Socket;
}

/**
 * The "error" listener that a socket gets at once and keeps. An error without a listener ends the
 * process, and Node leaves a TLS socket open after an invalid record.
 */
export function closeOnError(this: Socket): void {
  this.destroy();
}

/** TCP without encryption. */
export const plain: Transport = {
  server: (accepted, onData) => sharedBufferServer((socket) => accepted(socket, null), onData),
  connect(host, port, ready, onData) {
    const socket = sharedBufferSocket(onData);
    socket.setNoDelay(true);
    socket.once("connect", ready);
    return socket.connect({ ...PATIENT_CONNECT, host, port, lookup: lookUpServer });
  },
};

/** The transport of each port, for both incoming and outgoing connections. */
export interface Transports extends Readonly<Record<ListenPort, Transport>> {
  /** Stops watching the files of certificates. */
  close(): void;
}

/**
 * IPv4 clients of a dual-stack listener appear as `::ffff:1.2.3.4`; ACLs and operators use
 * `1.2.3.4`.
 */
export function plainAddress(address: string): string {
  return address.startsWith("::ffff:") ? address.slice("::ffff:".length) : address;
}

/** The TCP socket below an accepted TLS socket. A TCP socket is returned as it is. */
export function tcpSocketOf(socket: Socket): Socket {
  return (socket as { _parent?: Socket | null })._parent ?? socket;
}
