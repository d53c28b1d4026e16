/**
 * The boundary between a server and its environment. A server is a deterministic object: inputs go
 * in through `step`, effects come out as data and are performed strictly in order. Production
 * (src/host), simulator and tests implement this interface.
 */

import type { ServerId } from "../../../spec/vocabulary.ts";
import type { DiskEffect, DiskInput } from "./disk-io.ts";
import type { LogMessage } from "./environment.ts";
import type { Slab } from "./slab.ts";

/**
 * Chosen by the host for accepted sockets (odd) and by the server for sockets it opens (even).
 * Never reused.
 */
export type SocketId = number;
/** Whether a port uses plain TCP or TLS is decided by the host. */
export type ListenPort = "client" | "secureClient" | "election" | "quorum" | "observerMaster";

export interface RemoteAddress {
  readonly host: string;
  readonly port: number;
}

/** What TLS has verified about the other end of a connection. */
export interface TlsPeer {
  /**
   * The peer's certificate in DER, trusted and not revoked; null if it sent none and none was
   * required.
   */
  readonly certificate: Buffer | null;
}

export type SocketInput =
  /**
   * With TLS, sent after the handshake, so that clients that do not complete it are neither served
   * nor counted.
   */
  | {
      readonly type: "SOCKET_ACCEPTED";
      readonly socket: SocketId;
      readonly port: ListenPort;
      readonly remote: RemoteAddress;
      /** null for a plain connection. */
      readonly tls: TlsPeer | null;
    }
  | { readonly type: "SOCKET_CONNECTED"; readonly socket: SocketId }
  /** The chunk is valid only during this step; copy what is needed later. */
  | { readonly type: "SOCKET_DATA"; readonly socket: SocketId; readonly chunk: Buffer }
  /** Answers `socket.drain`. */
  | { readonly type: "SOCKET_DRAINED"; readonly socket: SocketId }
  /** The socket ended, was reset or could not connect. This is its last input. */
  | { readonly type: "SOCKET_CLOSED"; readonly socket: SocketId; readonly error?: string };

export type Input =
  | { readonly type: "STARTED" }
  | SocketInput
  | DiskInput
  | { readonly type: "TIMER"; readonly id: string }
  | { readonly type: "LISTENING"; readonly port: ListenPort }
  | { readonly type: "LISTEN_FAILED"; readonly port: ListenPort; readonly error: string }
  /**
   * All inputs of this turn of the event loop have been passed: send what was collected (replies,
   * proposals, log records).
   */
  | { readonly type: "TURN_ENDED" }
  /** An operator requests a snapshot. */
  | { readonly type: "SNAPSHOT_ORDERED" }
  /** An operator wants this follower to lead instead of this server. */
  | { readonly type: "TRANSFER_ORDERED"; readonly successor: ServerId }
  | { readonly type: "STOP" };

type SocketEffect =
  | {
      readonly type: "socket.connect";
      readonly socket: SocketId;
      readonly host: string;
      readonly port: number;
      /** Which port of the other server to connect to. */
      readonly to: "election" | "quorum";
      readonly timeoutMs: number;
    }
  | {
      readonly type: "socket.write";
      readonly socket: SocketId;
      readonly bytes: Buffer;
      /**
       * The memory that contains `bytes`. Whoever performs the effect releases it once the bytes
       * are sent; not releasing it is harmless.
       */
      readonly slab?: Slab | null;
    }
  /**
   * Asks for one SOCKET_DRAINED as soon as everything written before this effect has left the
   * process, at once if it already has. Drains are reported only on request, to callers that limit
   * their unsent bytes.
   */
  | { readonly type: "socket.drain"; readonly socket: SocketId }
  /** Sends what was written, then ends the connection. */
  | { readonly type: "socket.close"; readonly socket: SocketId }
  /** Resets the connection at once; unsent bytes are discarded. */
  | { readonly type: "socket.destroy"; readonly socket: SocketId }
  | { readonly type: "socket.pause"; readonly socket: SocketId }
  | { readonly type: "socket.resume"; readonly socket: SocketId };

export type Effect =
  | SocketEffect
  | DiskEffect
  | {
      readonly type: "listen";
      readonly port: ListenPort;
      readonly host: string | null;
      readonly number: number;
    }
  | { readonly type: "unlisten"; readonly port: ListenPort }
  | { readonly type: "timer.set"; readonly id: string; readonly delayMs: number }
  | { readonly type: "timer.clear"; readonly id: string }
  | { readonly type: "logger.write"; readonly logMessage: LogMessage }
  | { readonly type: "process.exit"; readonly code: number; readonly reason: string };

/**
 * Effects are performed in the order of this array, so that acknowledgements can be placed after
 * the writes they depend on.
 */
export type Effects = Effect[];
