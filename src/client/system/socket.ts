/**
 * The real TCP and TLS sockets of a client. The client's connection does no I/O and knows its
 * sockets only by ids. This file performs its effects on Node's sockets, and reports their events.
 */
import { connect, isIP, type LookupFunction, type Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { PATIENT_CONNECT } from "../../common/protocol/connect-options.ts";
import { type ClientSocketId, formatAddress, type ServerAddress } from "../io.ts";
import { Addresses } from "./addresses.ts";

/**
 * Options of Node's `tls.connect`, except `pfx`: Node trusts every authority in such a key store.
 */
export type TlsOptions = Omit<ConnectionOptions, "pfx">;

/** Gets the events of the sockets. It is the part of `ClientInputs` (io.ts) that concerns them. */
export interface SocketListener {
  nameResolved?(socket: ClientSocketId, servers: number): void;
  socketConnected(socket: ClientSocketId): void;
  socketData(socket: ClientSocketId, chunk: Buffer): void;
  /** The last event of a socket; not called for sockets destroyed by the client. */
  socketClosed(socket: ClientSocketId, error?: string): void;
}

/** The open sockets of one client, by id. */
export class Sockets {
  readonly #open = new Map<ClientSocketId, Socket>();
  readonly #listener: SocketListener;
  /** Which addresses of each "host:port" have been tried. */
  readonly #addresses = new Map<string, Addresses>();
  readonly #tls: TlsOptions | undefined;

  /** @param tls undefined for plain connections */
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
    this.#open.set(id, socket);

    // Node goes on to the next address if one refuses, so this may not be the first of the lookup.
    socket.on("connect", () => addresses.tried(socket.remoteAddress ?? ""));

    const readyEvent = this.#tls === undefined ? "connect" : "secureConnect";
    socket.on(readyEvent, () => listener.socketConnected(id));
    socket.on("data", (chunk: Buffer) => listener.socketData(id, chunk));

    // An error is reported with the close event that follows it.
    let error: string | undefined;
    socket.on("error", (cause) => {
      // If several addresses were tried, there is an error for each.
      const causes = (cause as AggregateError).errors ?? [cause];
      error = causes.map(({ message }) => message).join(", ");

      // Node leaves a TLS socket open after an invalid record.
      socket.destroy();
    });
    socket.on("close", () => {
      // Destroyed sockets also emit this event, but have been removed from the map.
      if (this.#open.delete(id)) listener.socketClosed(id, error);
    });
  }

  #socketTo({ host, port }: ServerAddress, lookup: LookupFunction): Socket {
    const common = { ...PATIENT_CONNECT, lookup };
    if (this.#tls === undefined) return connect({ ...common, host, port, noDelay: true });

    // Server Name Indication takes only names, not addresses.
    const servername = isIP(host) === 0 ? { servername: host } : {};

    // `rejectUnauthorized` is explicit, because NODE_TLS_REJECT_UNAUTHORIZED could change its
    // default.
    return process
      .getBuiltinModule("node:tls")
      .connect({ rejectUnauthorized: true, ...common, ...servername, ...this.#tls, host, port })
      .setNoDelay(true);
  }

  write(id: ClientSocketId, bytes: Buffer): void {
    this.#open.get(id)?.write(bytes);
  }

  /** Closes a socket without reporting that to the listener. */
  destroy(id: ClientSocketId): void {
    const socket = this.#open.get(id);
    this.#open.delete(id);
    socket?.destroy();
  }
}
