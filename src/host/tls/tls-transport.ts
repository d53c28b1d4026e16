/**
 * The transport for TLS, between a server and its clients or other servers. A port accepts either
 * only TLS, or also plain connections ("port unification"), which lets an ensemble introduce TLS
 * without downtime. A connection is handed to the server only after its certificate and host name
 * have been checked.
 */
import type { Server, Socket } from "node:net";
import type { PeerCertificate, TLSSocket, Server as TlsServer } from "node:tls";
import type { Logger } from "../../common/io/environment.ts";
import type { TlsPeer } from "../../common/io/inputs-and-effects.ts";
import { PATIENT_CONNECT } from "../../common/protocol/connect-options.ts";
import { TimeSlice } from "../../common/time-slice.ts";
import type { TlsSettings } from "../../server/config/settings.ts";
import { environment } from "../environment.ts";
import { lookUpServer } from "../net/name-cache.ts";
import {
  decryptIntoSharedBuffer,
  type OnData,
  sharedBufferServer,
} from "../net/shared-receive-buffer.ts";
import {
  ACCEPT_SLICE_MS,
  closeOnError,
  HANDSHAKE_BEGUN,
  type OnAccepted,
  plain,
  type Transport,
  tcpSocketOf,
} from "../net/transport.ts";
import { fitsNameOf, hostMismatch } from "./host-names.ts";
import type { LiveContext } from "./live-context.ts";
import { certificateRefusal, WRONG_ISSUER } from "./peer-certificate.ts";

const HANDSHAKE_TIMEOUT_MS = 10_000;

/** Time in ms after which a persistent error is reported again. */
const REMIND_MS = 60_000;

/** Ends the message, because Apache ZooKeeper 3.9.4 checks this only with `fips-mode=false`. */
const HOST_REMEDY =
  "Give it a certificate for its host, or set ssl.quorum.allowReverseDnsLookup=true or " +
  "ssl.quorum.hostnameVerification=false.";

export interface TlsTransportOptions {
  /** The certificates for incoming connections. */
  readonly context: LiveContext;
  readonly settings: TlsSettings;
  /**
   * Whether the port accepts only TLS, or also plain connections, distinguished by their first
   * byte.
   */
  readonly accepts: "tls" | "both";
  /** The certificates for outgoing connections, or "plain" if those do not use TLS. */
  readonly connects: LiveContext | "plain";
  /**
   * Clients need a certificate for their address, or for a name that resolves to it: one of these
   * hosts or, with `allowReverseDnsLookup`, the name from reverse DNS. null: any trusted
   * certificate is accepted.
   */
  readonly acceptedHosts: (() => readonly string[]) | null;
  readonly logger: Logger;
  /** Names the port in messages, such as "secureClientPort". */
  readonly portName: string;
}

/**
 * Whether the first bytes are those of a TLS connection: a handshake record of SSL 3 or later. No
 * ZooKeeper frame starts like this.
 */
function beginsTls(chunk: Buffer): boolean {
  return chunk[0] === 0x16 && (chunk.length < 2 || chunk[1] === 3);
}

export class TlsTransport implements Transport {
  readonly #options: TlsTransportOptions;

  /** For each server that cannot be reached, the last error that was logged, and when. */
  readonly #loggedFailures = new Map<string, { readonly reason: string; readonly atMs: number }>();

  constructor(options: TlsTransportOptions) {
    this.#options = options;
  }

  /** Logs why a handshake with another server failed, but not the same reason at every attempt. */
  #logFailure(server: string, error: NodeJS.ErrnoException): void {
    const { code, message } = error;
    const reason = isBadSignature(error)
      ? `its certificate was rejected: ${WRONG_ISSUER}`
      : message;

    // An error such as ECONNREFUSED means that the server is down, which is no problem of TLS.
    const isSystemError = code?.startsWith("E") === true && !code.startsWith("ERR_");
    if (isSystemError) return;

    const last = this.#loggedFailures.get(server);
    const atMs = performance.now();
    if (last?.reason === reason && atMs - last.atMs < REMIND_MS) return;

    this.#loggedFailures.set(server, { reason, atMs });
    this.#options.logger({
      level: "warn",
      message: `An outgoing TLS handshake failed with ${server}: ${reason}`,
    });
  }

  server(accepted: OnAccepted, onData: OnData): Server {
    const { context, settings } = this.#options;
    const { createServer } = process.getBuiltinModule("node:tls");
    const handshakes = new Handshakes(this.#options, accepted, onData);

    // This TLS server does not listen. The TCP server below hands it each connection.
    const tls = createServer({
      // Replaced by `supply`; the default would load the public authorities.
      ca: [],
      requestCert: settings.clientAuth !== "none",
      // Node would refuse invalid certificates without a message; `Handshakes` checks them and
      // reports the reason.
      rejectUnauthorized: false,
      handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    });
    handshakes.attach(tls);
    context.supply(tls);

    return this.#tcpServer(tls, handshakes, accepted, onData);
  }

  /**
   * Waits for the first bytes of each connection. Plain ones are then read as on any other port.
   */
  #tcpServer(tls: TlsServer, handshakes: Handshakes, accepted: OnAccepted, onData: OnData): Server {
    const { accepts, settings } = this.#options;
    const silenceMs = accepts === "both" ? settings.detectionTimeoutMs : HANDSHAKE_TIMEOUT_MS;

    // Answering a ClientHello takes milliseconds, and thousands may arrive together. The oldest of
    // them would be the worst choice: its client is about to give up, and to come again.
    const waiting = new WaitingHellos((socket) => {
      handshakes.begin(socket);
      socket.pause().unshift(socket.hello);
      socket.hello = undefined;
      tls.emit("connection", socket);
      server.emit(HANDSHAKE_BEGUN);
    });

    const receiveFirst = (socket: NewSocket, chunk: Buffer): void => {
      socket.isUndecided = false;

      if (accepts === "both" && !beginsTls(chunk)) {
        handshakes.end(socket);
        accepted(socket, null);
        onData(socket, chunk);
        return;
      }

      // The socket is still read while it waits, which shows if its client gives up.
      handshakes.begin(socket);
      socket.hello = Buffer.from(chunk);
      waiting.add(socket);
    };

    const receive = (socket: NewSocket, chunk: Buffer): void => {
      if (socket.isUndecided === true) {
        receiveFirst(socket, chunk);
      } else if (socket.hello === undefined) {
        onData(socket, chunk);
      } else {
        socket.hello = Buffer.concat([socket.hello, chunk]);
        socket.pause();
      }
    };

    const server = sharedBufferServer((socket: NewSocket) => {
      socket.isUndecided = true;
      waiting.connectionAccepted();
      handshakes.opened(socket, silenceMs);
    }, receive);
    return server;
  }

  connect(host: string, port: number, ready: () => void, onData: OnData): Socket {
    const { connects: context, settings } = this.#options;
    if (context === "plain") return plain.connect(host, port, ready, onData);

    const { connect } = process.getBuiltinModule("node:tls");
    const { isIP } = process.getBuiltinModule("node:net");
    const socket: TLSSocket = connect({
      ...context.handshakeOptions,
      ...PATIENT_CONNECT,
      host,
      port,
      lookup: lookUpServer,
      ...(isIP(host) === 0 ? { servername: host } : {}),
      // The certificate and its name are checked below.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
    socket.setNoDelay(true).on("error", closeOnError);
    socket.once("error", (error) => this.#logFailure(`${host}:${port}`, error));

    // Nothing is sent before the other side's certificate is checked.
    socket.cork();
    socket.once("secureConnect", async () => {
      const refusal = certificateRefusal(socket, context.options, "server");
      if (refusal !== null) {
        socket.destroy(new Error(`its certificate was rejected: ${refusal}`));
        return;
      }

      // If the member is listed by its address, its certificate may have a name of that address.
      const certificate = socket.getPeerCertificate();
      const address = socket.remoteAddress ?? "";
      const mismatch = settings.hostnameVerification
        ? hostMismatch(certificate, [address, host])
        : undefined;
      const fitsName = () => isIP(host) !== 0 && fitsNameOf(address, certificate, [], settings);
      if (mismatch !== undefined && !(await fitsName())) {
        socket.destroy(
          new Error(`its certificate was rejected: ${mismatch.message}. ${HOST_REMEDY}`),
        );
        return;
      }

      // The connection may have been closed during the lookup.
      if (socket.destroyed) return;

      socket.uncork();
      ready();
      decryptIntoSharedBuffer(socket, onData);
    });

    return socket;
  }
}

/**
 * The client's address for the operator. IPv4 clients of a dual-stack listener appear as
 * `::ffff:1.2.3.4`.
 */
function remoteOf({ remoteAddress, remotePort }: Socket): {
  host: string | undefined;
  port: number | undefined;
} {
  return { host: remoteAddress?.replace(/^::ffff:(?=\d+\.)/, ""), port: remotePort };
}

/** A connection that a port has accepted. */
interface NewSocket extends Socket {
  /** True until its first bytes show whether it uses TLS. */
  isUndecided?: boolean;

  /** A copy of what it has sent, while it waits for its handshake to begin. */
  hello?: Buffer | undefined;
}

/**
 * Begins one handshake in each iteration of the event loop, for the socket that was added last.
 *
 * The kernel hands out its oldest connection first, and Node takes one in each iteration. So the
 * newest is known only when the kernel's queue is empty. A handshake waits for that, but only for
 * one slice, because a flood may never let the queue become empty.
 */
class WaitingHellos {
  readonly #sockets: NewSocket[] = [];
  readonly #begin: (socket: NewSocket) => void;

  /** Whether a connection was accepted since the last look, so that newer ones may follow. */
  #isAccepting = false;
  readonly #acceptSlice = new TimeSlice(environment.monotonicMs, ACCEPT_SLICE_MS);

  constructor(begin: (socket: NewSocket) => void) {
    this.#begin = begin;
  }

  connectionAccepted(): void {
    this.#isAccepting = true;
  }

  add(socket: NewSocket): void {
    this.#sockets.push(socket);
    if (this.#sockets.length === 1) setImmediate(this.#beginNext);
  }

  readonly #beginNext = (): void => {
    const sockets = this.#sockets;

    // In a lasting flood, the oldest sockets never get their turn. They are closed in the end.
    while (sockets[0]?.destroyed) sockets.shift();
    while (sockets.at(-1)?.destroyed) sockets.pop();

    const mustWait = this.#isAccepting && sockets.length > 0 && !this.#acceptSlice.isOver();
    this.#isAccepting = false;
    if (!mustWait) this.#acceptSlice.renew();

    const newest = mustWait ? undefined : sockets.pop();
    if (sockets.length > 0) setImmediate(this.#beginNext);
    if (newest !== undefined) this.#begin(newest);
  };
}

/** What the handshake has verified about an accepted client, or the reason for refusing it. */
type Verdict = TlsPeer | string;

/** Limits the duration of handshakes, and decides which clients are accepted. */
class Handshakes {
  readonly #options: TlsTransportOptions;
  readonly #accepted: OnAccepted;
  readonly #onData: OnData;

  /** The TCP sockets in a handshake, each with the timer that cancels it. */
  readonly #pending = new Map<Socket, NodeJS.Timeout>();

  constructor(options: TlsTransportOptions, accepted: OnAccepted, onData: OnData) {
    this.#options = options;
    this.#accepted = accepted;
    this.#onData = onData;
  }

  /** Starts or restarts the time limit of a connection. */
  begin(socket: Socket, limitMs = HANDSHAKE_TIMEOUT_MS): void {
    const tooLong = (): void => {
      const what =
        (socket as NewSocket).isUndecided === true
          ? "it sent nothing"
          : "it did not complete the TLS handshake";
      this.#refuse(socket, `${what} within ${limitMs} ms`);
    };
    clearTimeout(this.#pending.get(socket));
    this.#pending.set(socket, setTimeout(tooLong, limitMs));
  }

  /** A connection was accepted, and has not sent anything yet. */
  opened(socket: Socket, limitMs: number): void {
    this.begin(socket, limitMs);
    socket.on("error", closeOnError).once("close", () => this.end(socket));
  }

  /** The handshake is complete, or the connection is closed. */
  end(socket: Socket): void {
    clearTimeout(this.#pending.get(socket));
    this.#pending.delete(socket);
  }

  /** Listens to the outcomes of this server's handshakes. */
  attach(tls: TlsServer): void {
    tls.on("secureConnection", (socket) => this.#checkClient(socket));
    tls.on("tlsClientError", (error, socket) => {
      // The connection may have been refused and logged already.
      const raw = tcpSocketOf(socket);
      if (!this.#pending.has(raw)) return;

      if ((error as NodeJS.ErrnoException).code === "ECONNRESET") {
        // The client only checked whether the port is open, or was stopped. That is not logged.
        this.end(raw);
      } else {
        this.#refuse(raw, explained(error));
      }
    });
  }

  /** After the handshake: checks the client's certificate, and then that it fits its host. */
  #checkClient(socket: TLSSocket): void {
    const { acceptedHosts, settings } = this.#options;
    socket.on("error", closeOnError);

    const verdict = this.#judgeCertificate(socket);
    if (typeof verdict === "string" || verdict.certificate === null || acceptedHosts === null) {
      this.#finish(socket, verdict);
      return;
    }

    const address = socket.remoteAddress ?? "";
    const certificate = socket.getPeerCertificate();
    const mismatch = hostMismatch(certificate, [address]);
    if (mismatch === undefined) {
      this.#finish(socket, verdict);
      return;
    }

    const names = settings.allowReverseDnsLookup
      ? "a name of this address"
      : "a member at this address (allowReverseDnsLookup=false)";
    const refusal = `${subjectOf(certificate)} was rejected: ${mismatch.message} or ${names}`;

    // The certificate may have a name of this address. The limits for handshakes still apply during
    // the lookup.
    void fitsNameOf(address, certificate, acceptedHosts(), settings).then((fits) => {
      if (socket.destroyed) return;
      this.#finish(socket, fits ? verdict : refusal);
    });
  }

  /** Hands the connection to the server, or closes it. */
  #finish(socket: TLSSocket, verdict: Verdict): void {
    this.end(tcpSocketOf(socket));
    if (typeof verdict === "string") {
      this.#logRefusal(socket, verdict);
      socket.destroy();
      return;
    }

    this.#accepted(socket, verdict);
    decryptIntoSharedBuffer(socket, this.#onData);
  }

  #judgeCertificate(socket: TLSSocket): Verdict {
    const { clientAuth } = this.#options.settings;
    if (clientAuth === "none") return { certificate: null };

    const certificate = socket.getPeerCertificate();
    if (certificate?.raw === undefined) {
      return clientAuth === "want"
        ? { certificate: null }
        : "it presented no certificate (clientAuth=need)";
    }

    const refusal = certificateRefusal(socket, this.#options.context.options, "client");
    return refusal === null
      ? { certificate: certificate.raw }
      : `${subjectOf(certificate)} was rejected: ${refusal}`;
  }

  #refuse(socket: Socket, reason: string): void {
    this.#logRefusal(socket, reason);
    this.end(socket);
    socket.destroy();
  }

  #logRefusal(socket: Socket, reason: string): void {
    const { portName, logger } = this.#options;
    const remote = remoteOf(socket);
    logger({
      level: "warn",
      message: `The TLS handshake failed with a peer on the ${portName}: ${reason}`,
      data: { remote },
    });
  }
}

function subjectOf({ subject }: PeerCertificate): string {
  return `its certificate for ${JSON.stringify(subject?.CN ?? subject)}`;
}

/** Says in plain words why a client's handshake failed. */
function explained(error: Error & { code?: string }): string {
  switch (error.code) {
    case "ERR_SSL_HTTP_REQUEST":
    case "ERR_SSL_WRONG_VERSION_NUMBER":
    case "ERR_SSL_PACKET_LENGTH_TOO_LONG":
      return "it does not speak TLS";
    case "ERR_SSL_UNSUPPORTED_PROTOCOL":
      return "it speaks no version of TLS that is enabled here";
    case "ERR_SSL_TLSV1_ALERT_UNKNOWN_CA":
    case "ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN":
    case "ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE":
    case "ERR_SSL_SSL/TLS_ALERT_CERTIFICATE_UNKNOWN":
    case "ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE":
      return "it does not accept this server's certificate";
    case "ERR_SSL_NO_SHARED_CIPHER":
      return "it has no cipher in common with this server";
    default:
      if (/x509v3_cache_extensions/.test(error.message)) {
        return "a certificate in its chain or in the trust store is malformed";
      }
      return isBadSignature(error)
        ? `its certificate was rejected: ${WRONG_ISSUER}`
        : error.message;
  }
}

/** Whether a handshake has broken off because of a signature in the peer's chain. */
function isBadSignature({ message }: Error): boolean {
  return /item_verify|DigestVerify|RSA_padding_check|public_decrypt|asn1 encoding/.test(message);
}
