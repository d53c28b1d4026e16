/**
 * The HTTP server for probes, scrapes and people. It shares the event loop with the requests of ZooKeeper's clients,
 * which have priority: answers are created and sent in slices of a few milliseconds, together they take at most a tenth
 * of the loop's time, and clients that send or read too slowly are disconnected. Node's HTTP module is loaded at the
 * first connection, so that it does not delay the start.
 */
import type { Server as HttpServer, IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Socket, type Server as TcpServer } from "node:net";
import { performance } from "node:perf_hooks";
import { type Duplex, pipeline, Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { LiveContext } from "../tls/live-context.ts";
import { closeOnError } from "../transport.ts";

export interface HttpAnswer {
  /** HTTP status; default 200. */
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** An iterable is read piece by piece as the client accepts data. A stream is for files. */
  readonly body: string | Iterable<string> | Readable;
}

export interface HttpRoute {
  /** `/livez`, or `/commands/*` for everything below. The first matching route is used. */
  readonly path: string;
  /** For probes: the answer does not wait for other answers, so creating it must cost almost nothing. */
  readonly urgent?: true;
  readonly handle: (request: IncomingMessage, url: URL) => HttpAnswer | Promise<HttpAnswer>;
  /** The answer may take long, and is sent even if the server ends meanwhile. */
  readonly outlivesServer?: true;
}

export interface HttpsOptions {
  readonly context: LiveContext;
  /** Whether plain HTTP is refused. */
  readonly required: boolean;
  /** Whether clients need a certificate that the trust store accepts. */
  readonly needsCertificate: boolean;
}

/** Takes over a connection that asks for another protocol, as WebSockets do. */
export type Upgrade = (request: IncomingMessage, socket: Duplex, head: Buffer) => Promise<void>;

export interface HttpServiceOptions {
  /** null: all addresses. */
  readonly host: string | null;
  readonly port: number;
  /** Time in ms after which an inactive connection is closed. */
  readonly idleTimeoutMs: number;
  /** Time limit in ms for a request's headers. */
  readonly requestMs?: number;
  readonly routes: readonly HttpRoute[];
  /** null: plain HTTP. */
  readonly https?: HttpsOptions | null;
  /** Without this function, requests to upgrade are answered like any other. */
  readonly upgrade?: Upgrade;
  /** Called when a handler has thrown, which is a defect but must not stop the server. */
  readonly failed: (error: unknown) => void;
}

/** At this limit, a new connection closes the oldest one, so that idle connections cannot block probes. */
const MAX_CONNECTIONS = 64;
const REQUEST_MS = 10_000;
const SLICE_MS = 4;
const SLICE_CHARACTERS = 65_536;
/** After a slice, the event loop is left to others for this multiple of its duration. */
const REST_FACTOR = 9;
/** On a busy machine a slice can take long without doing much; the pause after it is limited to this many ms. */
const LONGEST_REST_MS = 250;

export class HttpService {
  readonly #options: HttpServiceOptions;
  readonly #listener: TcpServer;
  /** In the order of their arrival. */
  readonly #connections = new Set<Socket>();
  /** Connections whose answers are sent after this service was closed. */
  readonly #outliving = new Set<Socket>();
  /** Timers that close connections without a complete request. */
  readonly #deadlines = new Map<string, NodeJS.Timeout>();
  #http: HttpServer | null = null;
  #https: HttpServer | null = null;
  /** Monotonic time in ms until which no answer is continued. */
  #pausedUntilMs = 0;

  constructor(options: HttpServiceOptions) {
    this.#options = options;
    this.#listener = createServer({ noDelay: true }, (socket) => this.#accept(socket));
  }

  /** Returns the port it listens on. @throws the error of listening, such as EADDRINUSE */
  async open(): Promise<number> {
    const { host, port } = this.#options;
    await new Promise<void>((resolve, reject) => {
      this.#listener.once("error", reject);
      this.#listener.listen({ port, ...(host === null ? {} : { host }) }, resolve);
    });
    // Accepting a connection can fail if there are no file descriptors left; only that connection is lost.
    this.#listener.removeAllListeners("error").on("error", this.#options.failed);
    const address = this.#listener.address();
    return typeof address === "object" && address !== null ? address.port : port;
  }

  close(): void {
    this.#listener.close();
    for (const socket of this.#connections) if (!this.#outliving.has(socket)) socket.destroy();
  }

  #accept(socket: Socket): void {
    const connections = this.#connections;
    connections.add(socket);
    if (connections.size > MAX_CONNECTIONS) connections.values().next().value?.destroy();
    const deadline = setTimeout(() => socket.destroy(), this.#options.requestMs ?? REQUEST_MS);
    const caller = callerOf(socket);
    this.#deadlines.set(caller, deadline);
    socket.once("close", () => {
      clearTimeout(deadline);
      this.#deadlines.delete(caller);
      connections.delete(socket);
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
        if (first[0] === TLS_HANDSHAKE) this.#speakHttps(socket, https);
        else if (https.required) socket.destroy();
        else this.#speakHttp(socket);
      });
    });
  }

  #speakHttp(socket: Socket): void {
    this.#http ??= this.#withUpgrades(process.getBuiltinModule("node:http").createServer(this.#requested));
    // The sockets have deadlines of their own.
    this.#http.timeout = 0;
    this.#http.emit("connection", socket);
    socket.resume();
  }

  #speakHttps(socket: Socket, { context, needsCertificate }: HttpsOptions): void {
    if (this.#https === null) {
      const auth = { requestCert: needsCertificate, rejectUnauthorized: needsCertificate };
      const https = process
        .getBuiltinModule("node:https")
        .createServer({ ...context.options, ...auth }, this.#requested);
      context.supply(https);
      // Node removes its own listener when a request says CONNECT.
      https.on("secureConnection", (secure) => secure.on("error", closeOnError));
      https.timeout = 0;
      this.#https = this.#withUpgrades(https);
    }
    this.#https.emit("connection", socket);
  }

  #withUpgrades(server: HttpServer): HttpServer {
    const { upgrade } = this.#options;
    if (upgrade === undefined) return server;
    return server.on("upgrade", (request, socket, head) => {
      clearTimeout(this.#deadlines.get(callerOf(request.socket)));
      socket.on("error", () => socket.destroy());
      upgrade(request, socket, head).catch((error: unknown) => {
        socket.destroy();
        this.#options.failed(error);
      });
    });
  }

  readonly #requested = (request: IncomingMessage, response: ServerResponse): void => {
    clearTimeout(this.#deadlines.get(callerOf(request.socket)));
    void this.#serve(request, response);
  };

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      const url = urlOf(request);
      const route = this.#options.routes.find(({ path }) => fits(path, url.pathname)) ?? NOT_FOUND;
      if (route.urgent !== true) await this.#turn();
      if (route.outlivesServer === true) this.#keep(request.socket);
      let startMs = performance.now();
      let answer = route.handle(request, url);
      if (answer instanceof Promise) {
        this.#rest(startMs);
        answer = await answer;
        startMs = performance.now();
      }
      response.statusCode = answer.status ?? 200;
      for (const [name, value] of Object.entries(answer.headers ?? {})) response.setHeader(name, value);
      // Connections are not reused.
      response.setHeader("connection", "close");
      // If the file or the connection ends early, the other is closed too.
      if (answer.body instanceof Readable) pipeline(answer.body, response, () => {});
      else await this.#send(response, answer.body, startMs);
    } catch (error) {
      this.#options.failed(error);
      if (!response.headersSent) response.writeHead(500, { connection: "close" });
      response.end();
    }
  }

  #keep(socket: Socket): void {
    socket.setTimeout(0);
    this.#outliving.add(socket);
    socket.once("close", () => this.#outliving.delete(socket));
  }

  async #send(response: ServerResponse, body: string | Iterable<string>, startMs: number): Promise<void> {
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
      if (response.destroyed) return;
      await this.#turn();
      sliceStartMs = performance.now();
    }
    response.end(slice);
    this.#rest(sliceStartMs);
  }

  /** Waits until work on an answer is allowed. */
  async #turn(): Promise<void> {
    for (let waitMs = this.#wait(); waitMs > 0; waitMs = this.#wait()) await sleep(waitMs);
  }

  #wait(): number {
    return Math.ceil(this.#pausedUntilMs - performance.now());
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
function callerOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}

const NOT_FOUND: HttpRoute = { path: "", handle: () => ({ status: 404, body: "Not found\n" }) };

function urlOf({ url = "/" }: IncomingMessage): URL {
  return URL.canParse(url, "http://localhost") ? new URL(url, "http://localhost") : new URL("http://localhost/");
}

function fits(path: string, asked: string): boolean {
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
