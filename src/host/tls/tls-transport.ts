/**
 * TLS based on Node's implementation, for ports that accept only TLS and for ports that also accept
 * plain connections.
 */
import type { Server, Socket } from "node:net";
import type { PeerCertificate, TLSSocket, Server as TlsServer } from "node:tls";
import type { Logger } from "../../common/io/environment.ts";
import type { TlsPeer } from "../../common/io/inputs-and-effects.ts";
import type { TlsSettings } from "../../server/config/settings.ts";
import { lookUpServer } from "../net/name-cache.ts";
import { sharedBufferServer, type Take } from "../net/shared-receive-buffer.ts";
import { type Accepted, closeOnError, plain, type Transport } from "../net/transport.ts";
import { certificateFits, fitsNameOf } from "./host-names.ts";
import type { LiveContext } from "./live-context.ts";
import { refusalOf } from "./peer-certificate.ts";

/**
 * Maximum number of handshakes in progress per port. At this limit, the oldest is cancelled, so
 * that silent clients cannot block the port.
 */
const MAX_HANDSHAKES = 1000;
const HANDSHAKE_TIMEOUT_MS = 10_000;
/** Time in ms after which a persistent error is reported again. */
const REMIND_MS = 60_000;

/** Apache ZooKeeper 3.9 does not check this between servers unless `fips-mode=false` is set. */
const HOST_REMEDY =
  "Give it a certificate for its host, or set ssl.quorum.hostnameVerification=false.";

export interface TlsTransportOptions {
  readonly context: LiveContext;
  readonly settings: TlsSettings;
  /**
   * Whether the port accepts only TLS, or also plain connections, distinguished by their first
   * byte.
   */
  readonly accepts: "tls" | "both";
  readonly connects: "tls" | "plain";
  /**
   * Clients need a certificate for their address or, with `allowReverseDnsLookup`, for a name that
   * resolves to it: one of these hosts, or the name from reverse DNS. null: any trusted certificate
   * is accepted.
   */
  readonly acceptedHosts: (() => readonly string[]) | null;
  readonly logger: Logger;
  /** Name of the port in messages: "client port", "port for servers". */
  readonly called: string;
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

  /** The last reported error for each unreachable server, with its time. */
  readonly #told = new Map<string, { readonly reason: string; readonly atMs: number }>();

  constructor(options: TlsTransportOptions) {
    this.#options = options;
  }

  /**
   * A refused connection is not reported, but an invalid certificate is, though not at every
   * attempt.
   */
  #failed(server: string, { message: reason, code }: NodeJS.ErrnoException): void {
    if (code?.startsWith("E") === true && !code.startsWith("ERR_")) return;
    const told = this.#told.get(server);
    const atMs = performance.now();
    if (told?.reason === reason && atMs - told.atMs < REMIND_MS) return;
    this.#told.set(server, { reason, atMs });
    this.#options.logger({
      level: "warn",
      message: `No secure connection to ${server}: ${reason}`,
    });
  }

  server(accepted: Accepted, take: Take): Server {
    const { accepts, context, settings } = this.#options;
    const { createServer } = process.getBuiltinModule("node:tls");
    const handshakes = new Handshakes(this.#options, accepted, take);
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
    return accepts === "both"
      ? bothServer(accepted, take, handshakes, tls, settings.detectionTimeoutMs)
      : tlsServer(handshakes, tls);
  }

  connect(host: string, port: number, ready: () => void, take: Take): Socket {
    const { connects, context, settings } = this.#options;
    if (connects === "plain") return plain.connect(host, port, ready, take);
    const { connect } = process.getBuiltinModule("node:tls");
    const { isIP } = process.getBuiltinModule("node:net");
    const socket: TLSSocket = connect({
      ...context.options,
      host,
      port,
      lookup: lookUpServer,
      ...(isIP(host) === 0 ? { servername: host } : {}),
      // The certificate and its name are checked below.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
    socket.setNoDelay(true).on("error", closeOnError);
    socket.once("error", (error) => this.#failed(`${host}:${port}`, error));
    // Nothing is sent before the check.
    socket.cork();
    socket.once("secureConnect", async () => {
      const refusal = refusalOf(socket, context.options, "server");
      if (refusal !== null) {
        return void socket.destroy(new Error(`its certificate is refused: ${refusal}`));
      }
      const certificate = socket.getPeerCertificate();
      const address = socket.remoteAddress ?? "";
      const misfit = settings.hostnameVerification
        ? certificateFits(certificate, [address, host])
        : undefined;
      const mayAsk = settings.allowReverseDnsLookup && isIP(host) !== 0;
      if (misfit !== undefined && !(mayAsk && (await fitsNameOf(address, certificate, [])))) {
        return void socket.destroy(
          new Error(`its certificate is refused: ${misfit.message}. ${HOST_REMEDY}`),
        );
      }
      if (socket.destroyed) return;
      socket.uncork();
      ready();
      socket.on("data", (chunk: Buffer) => take(socket, chunk));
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

function tlsServer(handshakes: Handshakes, tls: TlsServer): Server {
  const { createServer } = process.getBuiltinModule("node:net");
  return createServer({ noDelay: true }, (socket) => {
    handshakes.opened(socket);
    tls.emit("connection", socket);
  });
}

/** A connection that has not sent its first bytes yet. */
interface UndecidedSocket extends Socket {
  undecided?: boolean;
}

/**
 * The first byte shows whether a connection uses TLS. Plain ones are read as on other ports, at no
 * extra cost.
 */
function bothServer(
  accepted: Accepted,
  take: Take,
  handshakes: Handshakes,
  tls: TlsServer,
  detectionTimeoutMs: number,
): Server {
  const decide: Take = (socket, chunk) => {
    const undecided = socket as UndecidedSocket;
    if (undecided.undecided !== true) return take(socket, chunk);
    undecided.undecided = false;
    if (!beginsTls(chunk)) {
      handshakes.end(socket);
      accepted(socket, null);
      return take(socket, chunk);
    }
    handshakes.begin(socket);
    socket.pause();
    const first = Buffer.from(chunk);
    // Deferred until the present read of the socket is complete, because TLS reads from the
    // underlying handle.
    setImmediate(() => {
      if (socket.destroyed) return;
      socket.unshift(first);
      tls.emit("connection", socket);
    });
  };
  return sharedBufferServer((socket) => {
    (socket as UndecidedSocket).undecided = true;
    handshakes.opened(socket, detectionTimeoutMs);
  }, decide);
}

/** Limits the number and duration of handshakes, and decides which clients are accepted. */
class Handshakes {
  readonly #options: TlsTransportOptions;
  readonly #accepted: Accepted;
  readonly #take: Take;
  /** In the order of their start, with the timer that cancels each. */
  readonly #pending = new Map<Socket, NodeJS.Timeout>();

  constructor(options: TlsTransportOptions, accepted: Accepted, take: Take) {
    this.#options = options;
    this.#accepted = accepted;
    this.#take = take;
  }

  /** Starts the time limit for the connection's handshake. */
  begin(socket: Socket, limitMs = HANDSHAKE_TIMEOUT_MS): void {
    if (this.#pending.size >= MAX_HANDSHAKES && !this.#pending.has(socket)) {
      const [oldest] = this.#pending.keys() as Iterator<Socket> as IterableIterator<Socket>;
      if (oldest !== undefined) {
        this.#refuse(
          oldest,
          `${MAX_HANDSHAKES} newer connections have not completed theirs either`,
        );
      }
    }
    const tooLong = (): void => {
      const what =
        (socket as UndecidedSocket).undecided === true ? "not a word" : "no complete handshake";
      this.#refuse(socket, `${what} within ${limitMs} ms`);
    };
    clearTimeout(this.#pending.get(socket));
    this.#pending.set(socket, setTimeout(tooLong, limitMs));
  }

  opened(socket: Socket, limitMs?: number): void {
    this.begin(socket, limitMs);
    socket.on("error", closeOnError).once("close", () => this.end(socket));
  }

  /** The handshake is complete, or the connection is closed. */
  end(socket: Socket): void {
    clearTimeout(this.#pending.get(socket));
    this.#pending.delete(socket);
  }

  attach(tls: TlsServer): void {
    tls.on("secureConnection", (socket) => this.#secure(socket));
    tls.on("tlsClientError", (error, socket) => {
      const raw = rawSocket(socket);
      // The connection was already refused and reported.
      if (!this.#pending.has(raw)) return;
      // The client only checked whether the port is open, or was stopped; this is not an error.
      if ((error as NodeJS.ErrnoException).code === "ECONNRESET") return this.end(raw);
      this.#refuse(raw, explained(error));
    });
  }

  #secure(socket: TLSSocket): void {
    socket.on("error", closeOnError);
    const { acceptedHosts, settings } = this.#options;
    const judged = this.#judge(socket);
    if (typeof judged === "string" || judged.certificate === null || acceptedHosts === null) {
      return this.#decide(socket, judged);
    }
    const address = socket.remoteAddress ?? "";
    const certificate = socket.getPeerCertificate();
    const misfit = certificateFits(certificate, [address]);
    if (misfit === undefined) return this.#decide(socket, judged);
    const refusal = `${subjectOf(certificate)} is refused: ${misfit.message}`;
    if (!settings.allowReverseDnsLookup) {
      return this.#decide(socket, `${refusal} (allowReverseDnsLookup=false)`);
    }
    // The limits for handshakes still apply during the lookup.
    void fitsNameOf(address, certificate, acceptedHosts()).then((fits) => {
      if (!socket.destroyed) {
        this.#decide(socket, fits ? judged : `${refusal} or a name of this address`);
      }
    });
  }

  #decide(socket: TLSSocket, judged: TlsPeer | string): void {
    this.end(rawSocket(socket));
    if (typeof judged === "string") {
      this.#tell(socket, judged);
      socket.destroy();
      return;
    }
    this.#accepted(socket, judged);
    socket.on("data", (chunk: Buffer) => this.#take(socket, chunk));
  }

  /** The verified certificate, or the reason for a refusal. */
  #judge(socket: TLSSocket): TlsPeer | string {
    const { clientAuth } = this.#options.settings;
    if (clientAuth === "none") return { certificate: null };
    const certificate = socket.getPeerCertificate();
    if (certificate?.raw === undefined) {
      return clientAuth === "want"
        ? { certificate: null }
        : "it showed no certificate (clientAuth=need)";
    }
    const refusal = refusalOf(socket, this.#options.context.options, "client");
    return refusal === null
      ? { certificate: certificate.raw }
      : `${subjectOf(certificate)} is refused: ${refusal}`;
  }

  #refuse(socket: Socket, reason: string): void {
    this.#tell(socket, reason);
    this.end(socket);
    socket.destroy();
  }

  #tell(socket: Socket, reason: string): void {
    const { called, logger } = this.#options;
    const remote = remoteOf(socket);
    logger({
      level: "warn",
      message: `A connection to the ${called} did not become secure: ${reason}`,
      data: { remote },
    });
  }
}

function subjectOf({ subject }: PeerCertificate): string {
  return `its certificate of ${JSON.stringify(subject?.CN ?? subject)}`;
}

/** The underlying TCP socket. */
function rawSocket(socket: TLSSocket): Socket {
  return ((socket as unknown as { _parent?: Socket })._parent ?? socket) as Socket;
}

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
      return error.message;
  }
}
