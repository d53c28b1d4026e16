/**
 * An HTTP port, as the AdminServer and the exporter of metrics use it. It shares the event loop
 * with the requests of ZooKeeper's clients, which have priority. So answers are created and sent in
 * slices of a few milliseconds, which together take at most a tenth of the loop's time (see
 * `Pacer`), and clients that send or read too slowly are disconnected.
 *
 * A connection carries one request. This class accepts connections itself and hands them to Node's
 * HTTP parser, whose module is loaded only then, so that it does not delay the start.
 */

import type { Server as HttpServer, IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Socket } from "node:net";
import { performance } from "node:perf_hooks";
import { type Duplex, pipeline, Readable } from "node:stream";
import type { Server as TlsServer } from "node:tls";
import { type BudgetedPort, descriptorBudget } from "../net/descriptor-budget.ts";
import { Listener } from "../net/listener.ts";
import { tcpSocketOf } from "../net/transport.ts";
import type { LiveContext } from "../tls/live-context.ts";
import { certificateRefusal } from "../tls/peer-certificate.ts";
import { foreignPageRefusal, type Site } from "./callers.ts";
import { HttpConnection, readHead } from "./http-connection.ts";
import { Pacer } from "./pacer.ts";

export interface HttpAnswer {
  /** HTTP status; default 200. */
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** An iterable is read piece by piece as the client accepts data. A stream is for files. */
  readonly body: string | Buffer | Iterable<string> | Readable;
}

/** The client that has sent a request. */
export interface Caller {
  /** The TCP or TLS connection; `request.socket` is only a stream. */
  readonly socket: Socket;
  /**
   * Declares the caller authorized. Only then is the body of its request read, and new connections
   * no longer displace this one.
   */
  trust(): void;
}

/** Answers the requests for one path. */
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
  /** Whether clients are asked for one anyway. They may show none, but not an untrusted one. */
  readonly wantsCertificate?: boolean;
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
  /** Until its caller is trusted, a connection is anonymous, and a newer one may displace it. */
  readonly budget: BudgetedPort;
  readonly routes: readonly HttpRoute[];
  /** Decides which web pages may make a browser use this port. */
  readonly site: Site;
  /** null: plain HTTP. */
  readonly https?: HttpsOptions | null;
  /** Without this function, requests to upgrade are answered like any other. */
  readonly upgrade?: Upgrade;
  /** Called if the port is open at one address of `host`, but not at this other one. */
  readonly skipped?: (address: string, error: Error) => void;
  /** Called when a handler has thrown, which is a defect but must not stop the server. */
  readonly failed: (error: unknown) => void;
}

/**
 * A head is parsed at once, not in slices, and thousands of short lines would take milliseconds.
 */
const MAX_HEAD_LINES = 128;

const DEFAULT_REQUEST_MS = 10_000;

/** A slice of an answer ends after this time, or at this size. */
const SLICE_MS = 4;
const SLICE_CHARACTERS = 65_536;

/** The first byte of a TLS connection. */
const TLS_HANDSHAKE = 0x16;

/** The headers of every answer. */
const HEADERS = {
  connection: "close",
  "x-content-type-options": "nosniff",
  // In a frame, another site could make its visitor click on the live page.
  "x-frame-options": "DENY",
};

export class HttpService {
  readonly #options: HttpServiceOptions;
  readonly #listener: Listener;
  readonly #pacer = new Pacer();

  /**
   * The TCP connections that are not trusted. The timer closes one whose request does not arrive in
   * time.
   */
  readonly #untrusted = new Map<Socket, NodeJS.Timeout>();

  /** Trusted connections, except those whose answers are sent after this service was closed. */
  readonly #trusted = new Set<Socket>();

  // These servers never listen. Each is created when a connection first needs it.
  #http: HttpServer | null = null;
  #webSockets: HttpServer | null = null;
  #tls: TlsServer | null = null;

  constructor(options: HttpServiceOptions) {
    this.#options = options;
    this.#listener = new Listener({
      host: options.host,
      port: options.port,
      createServer: () =>
        createServer({ noDelay: true, allowHalfOpen: true }, (socket) => this.#accept(socket)),
      skipped: (address, error) => options.skipped?.(address, error),
      budget: options.budget,
    });
  }

  /**
   * @returns the port on which the service listens
   * @throws the error of listening, such as EADDRINUSE
   */
  open(): Promise<number> {
    return this.#listener.open();
  }

  close(): void {
    this.#listener.close();
    for (const tcp of this.#untrusted.keys()) tcp.destroy();
    for (const tcp of this.#trusted) tcp.destroy();
  }

  #accept(socket: Socket): void {
    this.#track(socket);

    const { https } = this.#options;
    if (https == null) {
      this.#speakHttp(socket);
    } else {
      this.#detectTls(socket, https);
    }
  }

  /** Registers a new connection as untrusted, and starts its time limits. */
  #track(socket: Socket): void {
    const { requestMs = DEFAULT_REQUEST_MS, idleTimeoutMs } = this.#options;
    const deadline = setTimeout(() => socket.destroy(), requestMs);
    this.#untrusted.set(socket, deadline);

    socket.once("close", () => {
      clearTimeout(deadline);
      this.#untrusted.delete(socket);
      this.#trusted.delete(socket);
    });
    socket.on("error", () => socket.destroy());
    socket.setTimeout(idleTimeoutMs, () => socket.destroy());
  }

  /** Chooses HTTP or HTTPS by the first byte, and puts that byte back. */
  #detectTls(socket: Socket, https: HttpsOptions): void {
    socket.once("data", (first) => {
      // The bytes go back at once. An empty stream would end if its client has stopped sending.
      socket.pause().unshift(first);
      setImmediate(() => {
        if (socket.destroyed) return;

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

  /**
   * Reads the head of a request, and gives only that to Node's parser.
   * @param socket a TCP connection, or the TLS connection on top of one
   */
  #speakHttp(socket: Socket): void {
    readHead(socket, (head) => {
      const tcp = tcpSocketOf(socket);
      if (tcp.destroyed) {
        socket.destroy();
        return;
      }

      const connection = new HttpConnection(tcp, socket);
      if (head.split("\n", MAX_HEAD_LINES + 1).length > MAX_HEAD_LINES) {
        connection.end("HTTP/1.1 431 Request Header Fields Too Large\r\nconnection: close\r\n\r\n");
        return;
      }

      connection.once("close", () => this.#pacer.resume(connection));
      this.#parserFor(head).emit("connection", connection);
      connection.push(head, "latin1");
    });
  }

  #speakHttps(socket: Socket, https: HttpsOptions): void {
    this.#tls ??= this.#createTlsServer(https);
    this.#tls.emit("connection", socket);
  }

  #createTlsServer({
    context,
    needsCertificate,
    wantsCertificate = false,
  }: HttpsOptions): TlsServer {
    // `certificateRefusal` judges certificates in place of Node, because it follows Java's rules.
    const auth = { requestCert: needsCertificate || wantsCertificate, rejectUnauthorized: false };
    const tls = process.getBuiltinModule("node:tls").createServer({ ...context.options, ...auth });

    tls.on("secureConnection", (secure) => {
      secure.on("error", () => secure.destroy());

      const isChecked = needsCertificate || secure.getPeerCertificate()?.raw !== undefined;
      secure.authorized =
        isChecked && certificateRefusal(secure, context.options, "client") === null;
      if (isChecked && !secure.authorized) {
        secure.destroy();
      } else {
        this.#speakHttp(secure);
      }
    });
    tls.on("tlsClientError", (_, secure) => secure.destroy());

    context.supply(tls);
    return tls;
  }

  /**
   * Returns the server that parses this request. Only a request for a WebSocket gets one that
   * handles upgrades, because Java's HTTP client offers an upgrade to HTTP/2 with each request.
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
    const pacer = this.#pacer;
    const connection = this.#requestArrived(request);
    if (connection === null || !(await pacer.waitForTurn(connection))) return;

    // A WebSocket may be idle for long.
    connection.tcp.setTimeout(0);

    const startMs = performance.now();
    await upgrade(request, connection, connection.socket);
    pacer.endSlice(startMs);

    const wasRefused = connection.writableEnded;
    if (wasRefused) return;

    // The messages of the WebSocket are processed in slices too.
    await connection.forwardInput(async (work) => {
      if (!(await pacer.waitForTurn(connection))) return;
      const sliceStartMs = performance.now();
      work();
      pacer.endSlice(sliceStartMs);
    });
  }

  /**
   * Ends the time limit for the request.
   * @returns its connection; null if that is closed, or is trusted and so has had its request
   */
  #requestArrived(request: IncomingMessage): HttpConnection | null {
    const connection = request.socket as Duplex as HttpConnection;
    const deadline = this.#untrusted.get(connection.tcp);
    clearTimeout(deadline);
    return deadline === undefined ? null : connection;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const connection = this.#requestArrived(request);
    if (connection === null) return;

    try {
      const url = urlOf(request);
      const route = this.#options.routes.find((each) => matches(each, request, url)) ?? NOT_FOUND;
      if (route.urgent !== true && !(await this.#pacer.waitForTurn(connection))) return;
      let startMs = performance.now();

      // A page that is allowed to ask may also read the answer.
      const refusal = foreignPageRefusal(request.headers, this.#options.site);
      const { origin } = request.headers;
      if (refusal === null && origin !== undefined) {
        response.setHeader("access-control-allow-origin", origin).setHeader("vary", "origin");
      }

      const caller = { socket: connection.socket, trust: () => this.#trust(connection, route) };
      let answer =
        refusal === null
          ? route.handle(request, url, caller)
          : { status: 403, body: `${refusal}.\n` };

      // The time in which a handler waits is not work.
      if (answer instanceof Promise) {
        this.#pacer.endSlice(startMs);
        answer = await answer;

        // Many handlers may have waited for the same thing, and must not all work at once.
        const isWorkLeft = typeof answer.body !== "string" && !(answer.body instanceof Readable);
        if (isWorkLeft && !(await this.#pacer.waitForTurn(connection))) return;
        startMs = performance.now();
      }

      response.statusCode = answer.status ?? 200;
      for (const [name, value] of Object.entries({ ...HEADERS, ...answer.headers })) {
        response.setHeader(name, value);
      }

      if (answer.body instanceof Readable) {
        // If the file or the connection ends early, the other is closed too.
        pipeline(answer.body, response, () => {});
      } else if (route.urgent === true) {
        // No rest follows: probes do not wait for a turn, so their rests could add up without
        // limit.
        response.end(answer.body);
      } else {
        await this.#sendInSlices(connection, response, answer.body, startMs);
      }
    } catch (error) {
      this.#options.failed(error);

      // An answer that has begun is broken off, so that its client does not take it for complete.
      if (response.headersSent) {
        response.destroy();
      } else {
        response.writeHead(500, { connection: "close" }).end();
      }
    }
  }

  #trust(connection: HttpConnection, route: HttpRoute): void {
    const { tcp } = connection;
    descriptorBudget.identifyBy(connection.socket, () => true);
    this.#untrusted.delete(tcp);
    if (route.outlivesServer === true) {
      tcp.setTimeout(0);
    } else {
      this.#trusted.add(tcp);
    }

    void connection.forwardInput();
  }

  /** @param startMs when the first slice began, which includes the work of the handler */
  async #sendInSlices(
    connection: HttpConnection,
    response: ServerResponse,
    body: string | Buffer | Iterable<string>,
    startMs: number,
  ): Promise<void> {
    if (typeof body === "string" || Buffer.isBuffer(body)) {
      response.end(body);
      this.#pacer.endSlice(startMs);
      return;
    }

    let slice = "";
    let sliceStartMs = startMs;
    for (const piece of body) {
      slice += piece;
      if (slice.length < SLICE_CHARACTERS && performance.now() - sliceStartMs < SLICE_MS) continue;

      const hasRoom = response.write(slice);
      slice = "";
      this.#pacer.endSlice(sliceStartMs);

      if (!hasRoom) await drained(response);
      if (!(await this.#pacer.waitForTurn(connection))) return;
      sliceStartMs = performance.now();
    }

    response.end(slice);
    this.#pacer.endSlice(sliceStartMs);
  }
}

const NOT_FOUND: HttpRoute = { path: "", handle: () => ({ status: 404, body: "Not found\n" }) };

/** The path and the query of a request; `/` if they are malformed. */
function urlOf({ url = "/" }: IncomingMessage): URL {
  return URL.canParse(url, "http://localhost")
    ? new URL(url, "http://localhost")
    : new URL("http://localhost/");
}

function matches(
  { path, method }: HttpRoute,
  request: IncomingMessage,
  { pathname }: URL,
): boolean {
  if (method !== undefined && method !== request.method) return false;
  return path.endsWith("*") ? pathname.startsWith(path.slice(0, -1)) : pathname === path;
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
