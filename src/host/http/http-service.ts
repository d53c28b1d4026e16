/**
 * The HTTP server for probes, scrapes and people. It shares the event loop with the requests of
 * ZooKeeper's clients, which have priority: answers are created and sent in slices of a few
 * milliseconds, together they take at most a tenth of the loop's time, and clients that send or
 * read too slowly are disconnected. Node's HTTP module is loaded at the first connection, so that
 * it does not delay the start. A connection carries one request.
 */

import type { Server as HttpServer, IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Socket, type Server as TcpServer } from "node:net";
import { performance } from "node:perf_hooks";
import { type Duplex, pipeline, Readable } from "node:stream";
import type { Server as TlsServer } from "node:tls";
import type { LiveContext } from "../tls/live-context.ts";
import { refusalOf } from "../tls/peer-certificate.ts";
import { foreignPage, type Site } from "./callers.ts";
import { HttpConnection, readHead } from "./http-connection.ts";

export interface HttpAnswer {
  /** HTTP status; default 200. */
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** An iterable is read piece by piece as the client accepts data. A stream is for files. */
  readonly body: string | Iterable<string> | Readable;
}

export interface Caller {
  /** The TCP or TLS connection; `request.socket` is only a stream. */
  readonly socket: Socket;
  /**
   * The caller is authorized: the body of its request is read, and new connections do not displace
   * this one.
   */
  trust(): void;
}

export interface HttpRoute {
  /** `/livez`, or `/commands/*` for everything below. The first matching route is used. */
  readonly path: string;
  /** Requests with another method are left to the routes after this one. */
  readonly method?: string;
  /**
   * For probes: the answer does not wait for other answers, so it must be a string that costs
   * almost nothing.
   */
  readonly urgent?: true;
  readonly handle: (
    request: IncomingMessage,
    url: URL,
    caller: Caller,
  ) => HttpAnswer | Promise<HttpAnswer>;
  /**
   * The answer to a trusted caller may take long, and is sent even if the server ends meanwhile.
   */
  readonly outlivesServer?: true;
}

export interface HttpsOptions {
  readonly context: LiveContext;
  /** Whether plain HTTP is refused. */
  readonly required: boolean;
  /** Whether clients need a certificate that the trust store accepts. */
  readonly needsCertificate: boolean;
}

/**
 * Takes over a connection that asks for a WebSocket. `carrier`: the TCP or TLS connection below
 * `stream`.
 */
export type Upgrade = (request: IncomingMessage, stream: Duplex, carrier: Socket) => Promise<void>;

export interface HttpServiceOptions {
  /** null: all addresses. */
  readonly host: string | null;
  readonly port: number;
  /** Time in ms after which an inactive connection is closed. */
  readonly idleTimeoutMs: number;
  /** Time limit in ms for a request's headers. */
  readonly requestMs?: number;
  readonly routes: readonly HttpRoute[];
  readonly site: Site;
  /** null: plain HTTP. */
  readonly https?: HttpsOptions | null;
  /** Without this function, requests to upgrade are answered like any other. */
  readonly upgrade?: Upgrade;
  /** Called when a handler has thrown, which is a defect but must not stop the server. */
  readonly failed: (error: unknown) => void;
}

/**
 * At this limit, a new connection closes the oldest one, so that idle connections cannot block
 * probes.
 */
const MAX_CONNECTIONS = 64;
/**
 * A head is parsed without waiting for a turn, and thousands of short lines would take
 * milliseconds.
 */
const MAX_HEAD_LINES = 128;
const REQUEST_MS = 10_000;
const SLICE_MS = 4;
const SLICE_CHARACTERS = 65_536;
/** After a slice, the event loop is left to others for this multiple of its duration. */
const REST_FACTOR = 9;
/**
 * On a busy machine a slice can take long without doing much; the pause after it is limited to this
 * many ms.
 */
const LONGEST_REST_MS = 250;

const HEADERS = {
  connection: "close",
  "x-content-type-options": "nosniff",
  // In a frame, another site could make its visitor click on the live page.
  "x-frame-options": "DENY",
};

export class HttpService {
  readonly #options: HttpServiceOptions;
  readonly #listener: TcpServer;
  /** Connections that are not trusted, by `keyOf`, in the order of their arrival. */
  readonly #connections = new Map<
    string,
    { readonly tcp: Socket; readonly deadline: NodeJS.Timeout }
  >();
  /** Trusted connections, except those whose answers are sent after this service was closed. */
  readonly #trusted = new Set<Socket>();
  /** Work that waits for its turn, in order. */
  readonly #waiting = new Map<HttpConnection, (open: boolean) => void>();
  #nextTurn: NodeJS.Timeout | null = null;
  #http: HttpServer | null = null;
  #webSockets: HttpServer | null = null;
  #tls: TlsServer | null = null;
  /** Monotonic time in ms until which no answer is continued. */
  #pausedUntilMs = 0;

  constructor(options: HttpServiceOptions) {
    this.#options = options;
    this.#listener = createServer({ noDelay: true, allowHalfOpen: true }, (socket) =>
      this.#accept(socket),
    );
  }

  /** Returns the port it listens on. @throws the error of listening, such as EADDRINUSE */
  async open(): Promise<number> {
    const { host, port } = this.#options;
    await new Promise<void>((resolve, reject) => {
      this.#listener.once("error", reject);
      this.#listener.listen({ port, ...(host === null ? {} : { host }) }, resolve);
    });
    // Accepting a connection can fail if there are no file descriptors left; only that connection
    // is lost.
    this.#listener.removeAllListeners("error").on("error", this.#options.failed);
    const address = this.#listener.address();
    return typeof address === "object" && address !== null ? address.port : port;
  }

  close(): void {
    this.#listener.close();
    for (const { tcp } of this.#connections.values()) tcp.destroy();
    for (const tcp of this.#trusted) tcp.destroy();
  }

  #accept(socket: Socket): void {
    const connections = this.#connections;
    for (const [key, { tcp }] of connections) {
      if (connections.size < MAX_CONNECTIONS) break;
      connections.delete(key);
      tcp.destroy();
    }
    const deadline = setTimeout(() => socket.destroy(), this.#options.requestMs ?? REQUEST_MS);
    const key = keyOf(socket);
    // A paused socket does not notice that it was reset, and its client may have used the same port
    // again.
    connections.get(key)?.tcp.destroy();
    connections.set(key, { tcp: socket, deadline });
    socket.once("close", () => {
      clearTimeout(deadline);
      if (connections.get(key)?.tcp === socket) connections.delete(key);
      this.#trusted.delete(socket);
    });
    socket.on("error", () => socket.destroy());
    socket.setTimeout(this.#options.idleTimeoutMs, () => socket.destroy());
    const { https } = this.#options;
    if (https == null) return this.#speakHttp(socket);
    // The first byte reveals whether a connection uses TLS.
    socket.once("data", (first) => {
      socket.pause();
      setImmediate(() => {
        if (socket.destroyed) return;
        socket.unshift(first);
        if (first[0] === TLS_HANDSHAKE) {
          this.#speakHttps(socket, https);
        } else if (https.required) {
          socket.destroy();
        } else {
          this.#speakHttp(socket);
        }
      });
    });
  }

  /** @param socket a TCP connection, or the TLS connection on top of one */
  #speakHttp(socket: Socket): void {
    readHead(socket, (head) => {
      const accepted = this.#connections.get(keyOf(socket));
      if (accepted === undefined) return void socket.destroy();
      const connection = new HttpConnection(accepted.tcp, socket);
      if (head.split("\n", MAX_HEAD_LINES + 1).length > MAX_HEAD_LINES) {
        return void connection.end(
          "HTTP/1.1 431 Request Header Fields Too Large\r\nconnection: close\r\n\r\n",
        );
      }
      connection.once("close", () => this.#resume(connection));
      this.#parserFor(head).emit("connection", connection);
      connection.push(head, "latin1");
    });
  }

  #speakHttps(socket: Socket, { context, needsCertificate }: HttpsOptions): void {
    if (this.#tls === null) {
      const auth = { requestCert: needsCertificate, rejectUnauthorized: false };
      const tls = process
        .getBuiltinModule("node:tls")
        .createServer({ ...context.options, ...auth });
      tls.on("secureConnection", (secure) => {
        secure.on("error", () => secure.destroy());
        secure.authorized =
          needsCertificate && refusalOf(secure, context.options, "client") === null;
        if (needsCertificate && !secure.authorized) {
          secure.destroy();
        } else {
          this.#speakHttp(secure);
        }
      });
      tls.on("tlsClientError", (_, secure) => secure.destroy());
      context.supply(tls);
      this.#tls = tls;
    }
    this.#tls.emit("connection", socket);
  }

  /**
   * Other upgrades than to a WebSocket are ignored: Java's HTTP client offers HTTP/2 with each
   * request.
   */
  #parserFor(head: string): HttpServer {
    const { upgrade, failed } = this.#options;
    const create = (): HttpServer =>
      process
        .getBuiltinModule("node:http")
        .createServer((request, response) => void this.#serve(request, response));
    this.#http ??= create();
    if (upgrade === undefined || !/^upgrade:[ \t]*websocket/im.test(head)) return this.#http;
    this.#webSockets ??= create().on("upgrade", (request, stream) => {
      this.#upgrade(request, upgrade).catch((error: unknown) => {
        stream.destroy();
        failed(error);
      });
    });
    return this.#webSockets;
  }

  async #upgrade(request: IncomingMessage, upgrade: Upgrade): Promise<void> {
    const connection = this.#arrived(request);
    if (connection === null || !(await this.#turn(connection))) return;
    connection.tcp.setTimeout(0);
    const startMs = performance.now();
    await upgrade(request, connection, connection.socket);
    this.#rest(startMs);
    if (connection.writableEnded) return;
    await connection.pass(async (work) => {
      if (!(await this.#turn(connection))) return;
      const sinceMs = performance.now();
      work();
      this.#rest(sinceMs);
    });
  }

  /**
   * Ends the time limit for the request.
   * @returns its connection; null if that is closed or has had its request
   */
  #arrived(request: IncomingMessage): HttpConnection | null {
    const connection = request.socket as Duplex as HttpConnection;
    const accepted = this.#connections.get(keyOf(connection.tcp));
    clearTimeout(accepted?.deadline);
    return accepted === undefined ? null : connection;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const connection = this.#arrived(request);
    if (connection === null) return;
    try {
      const url = urlOf(request);
      const route = this.#options.routes.find((route) => fits(route, request, url)) ?? NOT_FOUND;
      if (route.urgent !== true && !(await this.#turn(connection))) return;
      let startMs = performance.now();
      const refusal = foreignPage(request.headers, this.#options.site);
      const { origin } = request.headers;
      if (refusal === null && origin !== undefined) {
        response.setHeader("access-control-allow-origin", origin).setHeader("vary", "origin");
      }
      const caller = { socket: connection.socket, trust: () => this.#trust(connection, route) };
      let answer =
        refusal === null
          ? route.handle(request, url, caller)
          : { status: 403, body: `${refusal}.\n` };
      if (answer instanceof Promise) {
        this.#rest(startMs);
        answer = await answer;
        startMs = performance.now();
      }
      response.statusCode = answer.status ?? 200;
      for (const [name, value] of Object.entries({ ...HEADERS, ...answer.headers })) {
        response.setHeader(name, value);
      }
      // If the file or the connection ends early, the other is closed too.
      if (answer.body instanceof Readable) {
        pipeline(answer.body, response, () => {});
      }
      // Probes do not wait, so pauses after them could add up without limit.
      else if (route.urgent === true) {
        response.end(answer.body);
      } else {
        await this.#send(connection, response, answer.body, startMs);
      }
    } catch (error) {
      this.#options.failed(error);
      if (!response.headersSent) response.writeHead(500, { connection: "close" });
      response.end();
    }
  }

  #trust(connection: HttpConnection, route: HttpRoute): void {
    const { tcp } = connection;
    this.#connections.delete(keyOf(tcp));
    if (route.outlivesServer === true) {
      tcp.setTimeout(0);
    } else {
      this.#trusted.add(tcp);
    }
    void connection.pass();
  }

  async #send(
    connection: HttpConnection,
    response: ServerResponse,
    body: string | Iterable<string>,
    startMs: number,
  ): Promise<void> {
    if (typeof body === "string") {
      response.end(body);
      return this.#rest(startMs);
    }
    let slice = "";
    let sliceStartMs = startMs;
    for (const piece of body) {
      slice += piece;
      if (slice.length < SLICE_CHARACTERS && performance.now() - sliceStartMs < SLICE_MS) continue;
      const taken = response.write(slice);
      slice = "";
      this.#rest(sliceStartMs);
      if (!taken) await drained(response);
      if (!(await this.#turn(connection))) return;
      sliceStartMs = performance.now();
    }
    response.end(slice);
    this.#rest(sliceStartMs);
  }

  /** Waits until work for the connection is allowed. @returns false if it was closed */
  #turn(connection: HttpConnection): Promise<boolean> {
    if (connection.destroyed) return Promise.resolve(false);
    this.#nextTurn ??= setTimeout(this.#giveTurn, 0);
    return new Promise((resolve) => this.#waiting.set(connection, resolve));
  }

  readonly #giveTurn = (): void => {
    const [first] = this.#waiting.keys();
    const waitMs = Math.max(0, Math.ceil(this.#pausedUntilMs - performance.now()));
    this.#nextTurn = first === undefined ? null : setTimeout(this.#giveTurn, waitMs);
    if (first !== undefined && waitMs === 0) this.#resume(first);
  };

  #resume(connection: HttpConnection): void {
    this.#waiting.get(connection)?.(!connection.destroyed);
    this.#waiting.delete(connection);
  }

  #rest(sinceMs: number): void {
    const nowMs = performance.now();
    const restMs = Math.min((nowMs - sinceMs) * REST_FACTOR, LONGEST_REST_MS);
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, nowMs) + restMs;
  }
}

/** The first byte of a TLS connection. */
const TLS_HANDSHAKE = 0x16;

/** The same key for a connection and for the TLS connection on top of it. */
function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}

const NOT_FOUND: HttpRoute = { path: "", handle: () => ({ status: 404, body: "Not found\n" }) };

function urlOf({ url = "/" }: IncomingMessage): URL {
  return URL.canParse(url, "http://localhost")
    ? new URL(url, "http://localhost")
    : new URL("http://localhost/");
}

function fits(
  { path, method }: HttpRoute,
  request: IncomingMessage,
  { pathname: asked }: URL,
): boolean {
  if (method !== undefined && method !== request.method) return false;
  return path.endsWith("*") ? asked.startsWith(path.slice(0, -1)) : asked === path;
}

/** Resolves when the client has accepted the written data or disconnected. */
function drained(response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      response.off("drain", done).off("close", done);
      resolve();
    };
    response.on("drain", done).on("close", done);
  });
}
