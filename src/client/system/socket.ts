/** The client's TCP and TLS sockets. */
import { connect, isIP, type LookupFunction, type Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { type ClientSocketId, formatAddress, type ServerAddress } from "../io.ts";
import { Addresses } from "./addresses.ts";

/**
 * Options of Node's `tls.connect`, except `pfx`: Node trusts every authority in such a key store.
 */
export type TlsOptions = Omit<ConnectionOptions, "pfx">;

export interface SocketListener {
  nameResolved?(socket: ClientSocketId, servers: number): void;
  socketConnected(socket: ClientSocketId): void;
  socketData(socket: ClientSocketId, chunk: Buffer): void;
  /** The last event of a socket; not called for sockets destroyed by the client. */
  socketClosed(socket: ClientSocketId, error?: string): void;
}

export class Sockets {
  readonly #open = new Map<ClientSocketId, Socket>();
  readonly #listener: SocketListener;
  /** By "host:port". */
  readonly #addresses = new Map<string, Addresses>();
  readonly #tls: TlsOptions | undefined;

  /** `tls`: undefined for plain connections. */
  constructor(listener: SocketListener, tls?: TlsOptions) {
    this.#listener = listener;
    this.#tls = tls;
  }

  connect(id: ClientSocketId, address: ServerAddress): void {
    const listener = this.#listener;
    const addresses = this.#addresses.get(formatAddress(address)) ?? new Addresses();
    this.#addresses.set(formatAddress(address), addresses);
    const lookup = addresses.lookup((servers) => listener.nameResolved?.(id, servers));
    const socket = this.#socketTo(address, lookup);
    // Node goes on to the next address if one refuses.
    socket.on("connect", () => addresses.tried(socket.remoteAddress ?? ""));
    let error: string | undefined;
    this.#open.set(id, socket);
    socket.on(this.#tls === undefined ? "connect" : "secureConnect", () =>
      listener.socketConnected(id),
    );
    socket.on("data", (chunk) => listener.socketData(id, chunk));
    socket.on("error", (cause) => {
      error = ((cause as AggregateError).errors ?? [cause])
        .map(({ message }) => message)
        .join(", ");
      // Node leaves a TLS socket open after an invalid record.
      socket.destroy();
    });
    socket.on("close", () => {
      // Destroyed sockets also emit this event, but have been removed from the map.
      if (this.#open.delete(id)) listener.socketClosed(id, error);
    });
  }

  #socketTo({ host, port }: ServerAddress, lookup: LookupFunction): Socket {
    if (this.#tls === undefined) return connect({ host, port, lookup, noDelay: true });
    const servername = isIP(host) === 0 ? { servername: host } : {};
    // The default of `rejectUnauthorized` depends on NODE_TLS_REJECT_UNAUTHORIZED.
    return process
      .getBuiltinModule("node:tls")
      .connect({ rejectUnauthorized: true, lookup, ...servername, ...this.#tls, host, port })
      .setNoDelay(true);
  }

  write(id: ClientSocketId, bytes: Buffer): void {
    this.#open.get(id)?.write(bytes);
  }

  destroy(id: ClientSocketId): void {
    const socket = this.#open.get(id);
    this.#open.delete(id);
    socket?.destroy();
  }
}
