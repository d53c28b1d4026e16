/**
 * The boundary between a server and its host, which is whatever runs the server: src/host in
 * production, the simulator, or a test.
 *
 * A server is a deterministic object without I/O. The host passes everything that happens to the
 * server's `step` method as an *input* (received bytes, an expired timer). The server answers with
 * *effects*: requests for I/O as plain data, which the host performs strictly in order.
 * docs/host-contract.md lists what a server assumes of its host, and the tests of each assumption.
 */

import type { ServerId } from "../../../spec/vocabulary.ts";
import type { DiskEffect, DiskInput } from "./disk-io.ts";
import type { LogMessage } from "./environment.ts";
import type { Slab } from "./slab.ts";

/**
 * Identifies a socket, and is never reused. The host gives odd numbers to the sockets that it
 * accepts, and the server gives even numbers to the sockets that it opens.
 */
export type SocketId = number;

/** A port of the server, named by its purpose. The host decides whether the port uses TLS. */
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
   * With TLS, this input comes only after the handshake, so that clients that do not complete the
   * handshake are neither served nor counted.
   */
  | {
      readonly type: "SOCKET_ACCEPTED";
      readonly socket: SocketId;
      readonly port: ListenPort;
      readonly remote: RemoteAddress;
      /** null for a plain connection. */
      readonly tls: TlsPeer | null;
    }
  /** Answers `socket.connect`. */
  | { readonly type: "SOCKET_CONNECTED"; readonly socket: SocketId }
  /** The chunk is valid only during this step; copy what is needed later. */
  | { readonly type: "SOCKET_DATA"; readonly socket: SocketId; readonly chunk: Buffer }
  /** Answers `socket.drain`. */
  | { readonly type: "SOCKET_DRAINED"; readonly socket: SocketId }
  /** The socket ended, was reset or could not connect. This is its last input. */
  | { readonly type: "SOCKET_CLOSED"; readonly socket: SocketId; readonly error?: string };

/** Something that has happened, which the host passes to the server. */
export type Input =
  /** The first input of a server. */
  | { readonly type: "STARTED" }
  | SocketInput
  | DiskInput
  /** The timer that `timer.set` started with this id has expired. */
  | { readonly type: "TIMER"; readonly id: string }
  /** This input and the next are the two answers to `listen`. */
  | { readonly type: "LISTENING"; readonly port: ListenPort }
  | { readonly type: "LISTEN_FAILED"; readonly port: ListenPort; readonly error: string }
  /**
   * All inputs of this turn of the event loop have been passed. The server now sends what it has
   * collected during the turn: replies, proposals and log records.
   */
  | { readonly type: "TURN_ENDED" }
  /** An operator requests a snapshot. */
  | { readonly type: "SNAPSHOT_ORDERED" }
  /** An operator wants this follower to lead instead of this server. */
  | { readonly type: "TRANSFER_ORDERED"; readonly successor: ServerId }
  /** An operator wants this share of the clients to connect elsewhere. */
  | { readonly type: "SHED_ORDERED"; readonly percentage: number }
  /** The server is asked to shut down in order. */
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
       * The pooled memory that contains `bytes`. The host releases it to its pool once the bytes
       * are sent. A host that does not release it only causes more allocation.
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
  /** Stops reading from the socket until `socket.resume`, for backpressure. */
  | { readonly type: "socket.pause"; readonly socket: SocketId }
  | { readonly type: "socket.resume"; readonly socket: SocketId };

/** Something that the server requests from its host. */
export type Effect =
  | SocketEffect
  | DiskEffect
  | {
      readonly type: "listen";
      readonly port: ListenPort;
      /** The address to bind; null for all interfaces. */
      readonly host: string | null;
      /** The TCP port number. */
      readonly number: number;
    }
  | { readonly type: "unlisten"; readonly port: ListenPort }
  /** Asks for one TIMER input after the delay. Replaces a running timer with the same id. */
  | { readonly type: "timer.set"; readonly id: string; readonly delayMs: number }
  | { readonly type: "timer.clear"; readonly id: string }
  | { readonly type: "logger.write"; readonly logMessage: LogMessage }
  | { readonly type: "process.exit"; readonly code: number; readonly reason: string };

/**
 * Effects are performed in the order of this array, so that acknowledgements can be placed after
 * the writes they depend on.
 */
export type Effects = Effect[];
