/**
 * A client's connection without its I/O: bytes, timers and requests go in, effects come out as
 * data. The chart (spec/connection/client-connection.machine.ts) has the phase; `RequestStream`
 * encodes requests and decodes replies.
 */
import {
  type ClientConnectionEffect,
  type ClientConnectionHot,
  clientConnectionMachine,
  type RequestFailure,
} from "../../../spec/connection/client-connection.machine.ts";
import type { SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { unreachable } from "../../common/assert.ts";
import { ChartRunner, type EffectOf } from "../../common/charts/chart-runner.ts";
import type { HandlersOf } from "../../common/charts/hot-handlers.ts";
import { Timers } from "../../common/io/timers.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { FrameDecoder } from "../../common/protocol/jute/frame-decoder.ts";
import { JuteError, JuteReader } from "../../common/protocol/jute/jute-reader.ts";
import { OpCode, Xid } from "../../common/protocol/opcodes.ts";
import { ConnectRequest, ConnectResponse } from "../../common/protocol/records.ts";
import { CLOSING, errorFor } from "../errors.ts";
import {
  type ClientEnvironment,
  type ClientSocketId,
  formatAddress,
  type ServerAddress,
  type Wait,
} from "../io.ts";
import type { Limit } from "../limit.ts";
import type { ClientLogin } from "../system/digest-login.ts";
import { CLIENT_PHASES, type ClientPhase, SESSION_STATES } from "./client-phase.ts";
import type { ConnectionCoreOptions } from "./connection-options.ts";
import { LoginFrames } from "./login-frames.ts";
import { frame, Request } from "./request.ts";
import { type CurrentConnection, RequestStream, StreamError } from "./request-stream.ts";
import { backoffMs, ServerList } from "./server-list.ts";

/** Functions for the chart's hot events. */
export interface ClientFunctions {
  /** Returns false if the request was refused and its promise rejected. */
  SEND(request: Request): boolean;
  REPLY(xid: number, reader: JuteReader): void;
  WATCH_EVENT(xid: number, reader: JuteReader): void;
  CONNECT_RESPONSE(reader: JuteReader): void;
}

const NO_PASSWORD = Buffer.alloc(16);
const NO_SOCKET: ClientSocketId = 0;
const PING_REPLY_BYTES = 20;
const ISRO = Buffer.from("isro");

const FAILURES: Readonly<Record<RequestFailure, number>> = {
  CONNECTIONLOSS: ErrorCode.CONNECTIONLOSS,
  SESSIONEXPIRED: ErrorCode.SESSIONEXPIRED,
  AUTHFAILED: ErrorCode.AUTHFAILED,
  CLOSING,
};

type ClientRunner = ChartRunner<
  typeof clientConnectionMachine,
  EffectOf<typeof clientConnectionMachine>,
  ClientFunctions
>;

export class ConnectionCore {
  readonly stream: RequestStream;
  readonly timers: ApplicationTimers;
  /** The limits of the operation that is being called. See `under` in limited-operations.ts. */
  limit: Limit | null = null;
  /** Set when `close` waits for work in the background, whose requests alone are then accepted. */
  refusesCalls = false;
  readonly waits = new Set<Wait>();
  /** Number of sessions that have expired and were followed by another. */
  renewals = 0;
  /**
   * Grows with each new socket, and with everything that a server sends except the answer to a
   * ping.
   */
  progress = 0;
  /** Number of pending promises for a change of state. */
  #awaited = 0;
  readonly #options: ConnectionCoreOptions;
  readonly #runner: ClientRunner;
  readonly #connection: CurrentConnection;
  readonly #reader = new JuteReader(Buffer.alloc(0));
  #password: Buffer;
  /**
   * Whether a server with a quorum issued the session. A read-only server only issues a temporary
   * id.
   */
  #sessionIsReal: boolean;
  /** What the server has granted; reported when the login is complete. */
  #granted: { readonly timeoutMs: number; readonly readOnly: boolean } = {
    timeoutMs: 0,
    readOnly: false,
  };
  #login: LoginFrames | undefined;
  #decoder: FrameDecoder;
  #socket: ClientSocketId = NO_SOCKET;
  /** A connection that checks whether another server accepts writes. */
  #probe: { readonly socket: ClientSocketId; readonly server: string } | null = null;
  #nextSocket: ClientSocketId = 1;
  readonly #servers: ServerList;
  readonly #timers = new Timers((id, delayMs) =>
    this.#options.perform(
      delayMs === null ? { type: "timer.clear", id } : { type: "timer.set", id, delayMs },
    ),
  );
  /** The chart's timer for the present attempt to connect. */
  #attempt = { id: "", limitMs: 0 };
  #lastHeardMs = 0;
  #turnAsked = false;
  /** Why the latest connection failed. */
  #failure: Error | undefined;
  /** The same by server, since the last connection that served. */
  readonly #failures = new Map<string, string>();

  constructor(options: ConnectionCoreOptions) {
    this.#options = options;
    this.#servers = new ServerList(
      options.servers,
      options.shuffle === true ? options.environment.random : null,
    );
    this.timers = new ApplicationTimers(this.#timers);
    this.#connection = {
      sessionId: options.session?.id ?? (0n as SessionId),
      generation: 0,
      server: "",
    };
    this.#password = options.session?.password ?? NO_PASSWORD;
    this.#sessionIsReal = options.session !== undefined;
    this.#decoder = new FrameDecoder(options.maxFrameBytes);
    this.stream = new RequestStream({ ...options, connection: this.#connection });
    this.#runner = new ChartRunner(clientConnectionMachine, {
      name: "client",
      input: { timeoutMs: options.timeoutMs, servers: this.#servers.size },
      perform: (effect) => this.#perform(effect),
      handlers: this.#handlers(),
      timer: (id, delayMs) => this.#timer(id, delayMs),
      unexpected: (state, event) =>
        options.logger({
          level: "error",
          message: `Event ${event} is not expected in state ${state}`,
        }),
    });
    let known: ClientPhase | "" = "";
    this.#runner.onTransition = () => {
      const { phase } = this;
      if (phase !== known) options.observer?.stateChanged?.(phase, { ...this.#connection });
      known = phase;
    };
  }

  start(): void {
    this.#runner.start();
  }

  get phase(): ClientPhase {
    return CLIENT_PHASES.find((phase) => this.#runner.matches(phase)) ?? "connecting";
  }

  get environment(): ClientEnvironment {
    return this.#options.environment;
  }

  get pending(): boolean {
    return this.#awaited > 0 || this.stream.pending;
  }

  /** Whether a new session follows an expired one. */
  get renews(): boolean {
    return this.#options.renews === true;
  }

  /** Why there is no connection; undefined if there is one. */
  get outage(): Error | undefined {
    if (this.serves) return undefined;
    const { server } = this.#connection;
    const reasons = [...this.#failures.values()];
    if (server !== "" && !this.#failures.has(server)) reasons.push(`${server}: no answer yet`);
    return new Error(reasons.join("; ") || "no server has answered yet");
  }

  /** Whether requests are sent at the end of this turn. */
  get serves(): boolean {
    return this.#runner.hot.REPLY !== undefined;
  }

  get connection(): Readonly<CurrentConnection> {
    return this.#connection;
  }

  get password(): Buffer {
    return this.#password;
  }

  /** The timeout granted by the server; before there is a session, the requested one. */
  get sessionTimeoutMs(): number {
    return this.#runner.context.timeoutMs;
  }

  // ---- calls by the application

  /**
   * Accepts a request and returns the writer for its record (then call `seal`); null if the request
   * is rejected.
   */
  open(request: Request): ReturnType<RequestStream["open"]> | null {
    if (this.refusesCalls && !this.limit?.isBackground) {
      request.reject(errorFor(CLOSING, request.path));
      return null;
    }
    return this.#runner.hot.SEND?.(request) === false ? null : this.stream.open(request);
  }

  seal(request: Request): void {
    this.stream.seal(request, this.limit);
    this.#flushLater();
  }

  addAuth(scheme: string, auth: Buffer | null, request: Request): void {
    if (this.#runner.hot.SEND?.(request) === false) return;
    this.stream.addAuth(scheme, auth, request, this.serves);
    this.#flushLater();
  }

  /**
   * Call it when the application waits for a change of state.
   * @returns a function to call afterwards
   */
  awaitState(): () => void {
    this.#awaited++;
    // A simulated environment reads `pending` when it is notified by this client.
    this.#flushLater();
    return () => {
      this.#awaited--;
    };
  }

  /** @returns a function to call when the wait is over */
  addWait(wait: Wait): () => void {
    this.waits.add(wait);
    this.#flushLater();
    return () => void this.waits.delete(wait);
  }

  /**
   * Replaces the list of servers. If the present server is not in the new list, another one is
   * connected to at once.
   */
  updateServers(servers: readonly ServerAddress[]): void {
    this.#servers.replace(servers);
    const serverRemains =
      this.#socket === NO_SOCKET || this.#servers.includes(this.#connection.server);
    this.#runner.send({ type: "SERVERS_CHANGED", servers: this.#servers.size, serverRemains });
  }

  /** Closes the socket, so that the session goes on at the next server. */
  leaveServer(reason: string): void {
    const socket = this.#socket;
    if (socket === NO_SOCKET) return;
    this.#options.perform({ type: "socket.destroy", socket });
    this.socketClosed(socket, reason);
  }

  /**
   * Holds requests back so that an urgent one waits for about `promptMs`.
   * @returns a function that ends this
   */
  pace(promptMs: number): () => void {
    const end = this.stream.window.limit(promptMs);
    return () => {
      end();
      this.#flushLater();
    };
  }

  close(): void {
    this.#runner.send({ type: "CLOSE_REQUESTED" });
  }

  // ---- events from the network and the clock

  nameResolved(socket: ClientSocketId, count: number): void {
    if (socket !== this.#socket) return;
    const before = this.#servers.size;
    this.#servers.resolved(this.#connection.server, count);
    const servers = this.#servers.size;
    if (servers === before) return;
    this.#runner.send({ type: "SERVERS_CHANGED", servers, serverRemains: true });
    // This attempt too gets only its share of the session timeout.
    this.#timer(this.#attempt.id, Math.ceil((this.#attempt.limitMs * before) / servers));
  }

  socketConnected(socket: ClientSocketId): void {
    if (socket === this.#socket) {
      this.#runner.send({ type: "SOCKET_CONNECTED" });
    } else if (socket === this.#probe?.socket) {
      this.#options.perform({ type: "socket.write", socket, bytes: ISRO });
    }
  }

  /** The core may keep the chunk. */
  socketData(socket: ClientSocketId, chunk: Buffer): void {
    if (socket === this.#socket) {
      this.#received(socket, chunk);
    } else if (socket === this.#probe?.socket) {
      this.#probeAnswered(chunk);
    }
  }

  socketClosed(socket: ClientSocketId, error?: string): void {
    if (socket === this.#probe?.socket) this.#probe = null;
    if (socket !== this.#socket) return;
    const { server } = this.#connection;
    this.#options.logger({
      level: "info",
      message: `Connection to ${server} closed`,
      data: { error: error ?? null },
    });
    this.#socket = NO_SOCKET;
    this.#failed(error ?? "the connection was closed");
    this.#runner.send({ type: "SOCKET_CLOSED" });
  }

  timerFired(id: string): void {
    this.#timers.fire(id);
  }

  turnEnded(): void {
    this.#turnAsked = false;
    if (this.serves) this.#flush();
  }

  // ---- incoming

  #received(socket: ClientSocketId, chunk: Buffer): void {
    this.#lastHeardMs = this.#options.environment.monotonicMs();
    if (chunk.length !== PING_REPLY_BYTES || chunk.readInt32BE(4) !== Xid.ping) this.progress++;
    if (this.stream.window.holdsBack) this.#flushLater();
    const decoder = this.#decoder;
    const reader = this.#reader;
    try {
      decoder.push(chunk);
      // A frame may end the connection; the rest of the chunk is then ignored.
      while (socket === this.#socket && decoder.next()) {
        reader.reset(decoder.bytes, decoder.start, decoder.end);
        const { hot } = this.#runner;
        if (hot.CONNECT_RESPONSE !== undefined) {
          hot.CONNECT_RESPONSE(reader);
        } else if (hot.REPLY !== undefined) {
          const xid = reader.int();
          if (xid === Xid.notification) {
            hot.WATCH_EVENT?.(xid, reader);
          } else {
            hot.REPLY(xid, reader);
          }
        }
      }
    } catch (error) {
      if (!(error instanceof JuteError || error instanceof StreamError)) throw error;
      const data = { server: this.#connection.server, reason: error.message };
      this.#options.logger({ level: "error", message: "The server broke the protocol", data });
      this.#failed(error.message);
      this.#failure = error;
      this.#runner.send({ type: "PROTOCOL_VIOLATED" });
    }
  }

  /** Functions for requests, replies and events in the phases of the chart. */
  #handlers(): HandlersOf<ClientConnectionHot, ClientFunctions> {
    const take = () => true;
    const refuse = (code: number) => (request: Request) => {
      request.reject(errorFor(code, request.path));
      return false;
    };
    return {
      // Whether held or sent, the request is written to the stream. A serving connection sends the
      // stream's content at the end of the turn.
      "client.hold": take,
      "client.send": take,
      "client.refuseClosed": refuse(CLOSING),
      "client.refuseExpired": refuse(ErrorCode.SESSIONEXPIRED),
      "client.refuseAuthFailed": refuse(ErrorCode.AUTHFAILED),
      "client.handshake": (reader) => this.#handshake(reader),
      "client.login": (reader) => this.#continueLogin(reader),
      "client.watchEvent": (_, reader) => this.stream.watchEvent(reader),
      "client.reply": (xid, reader) => {
        const fact = this.stream.reply(xid, reader);
        if (fact !== null) this.#runner.send({ type: fact });
      },
    };
  }

  #handshake(reader: JuteReader): void {
    const { timeOut: timeoutMs, sessionId, passwd, readOnly } = ConnectResponse.read(reader);
    if (timeoutMs <= 0) {
      this.#runner.send({ type: "SESSION_REFUSED" });
      return;
    }
    this.#connection.sessionId = sessionId;
    this.#connection.generation++;
    this.#password = passwd === null ? NO_PASSWORD : Buffer.from(passwd);
    const isReadOnly = readOnly === true;
    if (!isReadOnly) this.#sessionIsReal = true;
    this.#granted = { timeoutMs, readOnly: isReadOnly };
    if (this.#options.login === undefined) {
      this.#runner.send({ type: "SESSION_ESTABLISHED", ...this.#granted });
    } else {
      this.#runner.send({ type: "LOGIN_REQUIRED" });
    }
  }

  #continueLogin(reader: JuteReader): void {
    const next = this.#login?.next(reader);
    if (next === "complete") {
      this.#runner.send({ type: "SESSION_ESTABLISHED", ...this.#granted });
    } else if (next === "refused") {
      this.#runner.send({ type: "AUTH_REFUSED" });
    } else if (next instanceof Buffer) {
      this.#write(next);
    }
  }

  // ---- outgoing

  #failed(reason: string): void {
    const { server } = this.#connection;
    this.#failure = new Error(`${server}: ${reason}`);
    this.#failures.set(server, this.#failure.message);
  }

  #flushLater(): void {
    if (this.#turnAsked) return;
    this.#turnAsked = true;
    this.#options.perform({ type: "turn.end" });
  }

  #flush(): void {
    const bytes = this.stream.take();
    if (bytes.length > 0) this.#write(bytes);
  }

  #write(bytes: Buffer): void {
    this.#options.perform({ type: "socket.write", socket: this.#socket, bytes });
  }

  // ---- effects of the chart

  #perform(effect: ClientConnectionEffect): void {
    switch (effect.type) {
      case "socket.open":
        this.#open();
        break;
      case "socket.drop":
        this.#drop();
        break;
      case "handshake.send":
        this.#sendConnectRequest();
        break;
      case "login.begin":
        this.#login = new LoginFrames((this.#options.login as () => ClientLogin)());
        this.#write(this.#login.first());
        break;
      case "session.resume":
        this.#failures.clear();
        for (const bytes of this.stream.resume()) this.#write(bytes);
        break;
      case "ping.send":
        this.stream.ping();
        this.#flush();
        break;
      case "writable.search":
        this.#searchWritable();
        break;
      case "closeSession.send":
        this.#sendCloseSession();
        break;
      case "requests.fail":
        this.stream.fail(FAILURES[effect.failure], this.#failure);
        break;
      case "backoff.start":
        this.#timers.set(BACKOFF_TIMER, backoffMs(this.#options, effect.attempts), () =>
          this.#runner.send({ type: "BACKOFF_PASSED" }),
        );
        break;
      case "backoff.stop":
        this.#timers.clear(BACKOFF_TIMER);
        break;
      case "expiry.start":
        this.#startExpiry(effect.afterMs);
        break;
      case "expiry.stop":
        this.#timers.clear(EXPIRY_TIMER);
        break;
      case "session.forget":
        this.renewals++;
        this.#sessionIsReal = false;
        this.#connection.sessionId = 0n as SessionId;
        this.#password = NO_PASSWORD;
        // The ensemble may have been set up anew, and would refuse a client that has seen more than
        // it has.
        this.stream.lastZxid = 0 as Zxid;
        break;
      case "state.announce":
        this.#announce();
        break;
      default:
        unreachable(effect, "The chart asks for something unknown");
    }
  }

  #open(): void {
    const address = this.#servers.next();
    this.#socket = this.#nextSocket++;
    this.progress++;
    this.#connection.server = formatAddress(address);
    this.#decoder = new FrameDecoder(this.#options.maxFrameBytes);
    this.#options.perform({ type: "socket.connect", socket: this.#socket, address });
  }

  #drop(): void {
    this.#dropProbe();
    this.#connection.server = "";
    if (this.#socket === NO_SOCKET) return;
    const socket = this.#socket;
    this.#socket = NO_SOCKET;
    this.#options.perform({ type: "socket.destroy", socket });
  }

  #sendConnectRequest(): void {
    const request = {
      protocolVersion: 0,
      lastZxidSeen: this.stream.lastZxid,
      timeOut: this.#options.timeoutMs,
      sessionId: this.#sessionIsReal ? this.#connection.sessionId : (0n as SessionId),
      passwd: this.#sessionIsReal ? this.#password : NO_PASSWORD,
      readOnly: this.#options.readOnly,
    };
    this.#write(frame((writer) => ConnectRequest.write(writer, request)));
  }

  #sendCloseSession(): void {
    const request = new Request(OpCode.closeSession, null);
    this.stream.open(request);
    this.stream.seal(request);
    this.#flush();
  }

  #announce(): void {
    const state = SESSION_STATES[this.phase];
    this.#options.stateChanged(state);
    if (state !== "Closed" && state !== "Expired" && state !== "AuthFailed") return;
    const watchers = this.stream.watches.drain();
    if (watchers.size > 0) this.#options.deliver(watchers, { type: "None", state, path: null });
    if (state === "Expired" && this.renews) this.#runner.send({ type: "RENEWAL_REQUESTED" });
  }

  #startExpiry(afterMs: number): void {
    if (this.#options.expiresLocally !== true) return;
    const delayMs = Math.max(
      0,
      Math.ceil(this.#lastHeardMs + afterMs - this.environment.monotonicMs()),
    );
    this.#timers.set(EXPIRY_TIMER, delayMs, () => this.#runner.send({ type: "EXPIRY_PASSED" }));
  }

  #timer(id: string, delayMs: number | null): void {
    if (delayMs === null) return this.#timers.clear(id);
    if (this.#runner.isTimerOf(id, "connectTimeout")) this.#attempt = { id, limitMs: delayMs };
    this.#timers.set(id, delayMs, () => {
      if (this.#runner.isTimerOf(id, "silence")) return this.#checkSilence(id, delayMs);
      if (this.#runner.isTimerOf(id, "connectTimeout")) this.#failed("no answer in time");
      this.#runner.fire(id);
    });
  }

  /**
   * Replies do not restart this timer, which would cost too much. It waits for the rest of its time
   * instead.
   */
  #checkSilence(id: string, limitMs: number): void {
    const leftMs = this.#lastHeardMs + limitMs - this.#options.environment.monotonicMs();
    if (leftMs > 0) {
      return this.#timers.set(id, Math.ceil(leftMs), () => this.#checkSilence(id, limitMs));
    }
    this.#options.logger({
      level: "warn",
      message: `${this.#connection.server} is silent, trying another server`,
    });
    this.#failed(`no answer for ${limitMs} ms`);
    this.#runner.fire(id);
  }

  // ---- the search for a server that accepts writes

  #searchWritable(): void {
    this.#dropProbe();
    const address = this.#servers.next();
    const socket = this.#nextSocket++;
    this.#probe = { socket, server: formatAddress(address) };
    this.#options.perform({ type: "socket.connect", socket, address });
  }

  #probeAnswered(answer: Buffer): void {
    const server = this.#probe?.server;
    this.#dropProbe();
    if (server === undefined || answer.toString("latin1") !== "rw") return;
    this.#servers.prefer(server);
    this.#runner.send({ type: "WRITABLE_SERVER_FOUND" });
  }

  #dropProbe(): void {
    if (this.#probe === null) return;
    this.#options.perform({ type: "socket.destroy", socket: this.#probe.socket });
    this.#probe = null;
  }
}

const BACKOFF_TIMER = "client:backoff";
const EXPIRY_TIMER = "client:expiry";

// The application's timers. They use the client's clock, which tests can control.

/** A longer timer of Node fires at once. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

export class ApplicationTimers {
  readonly #timers: Timers;
  readonly #running = new Set<string>();
  #latest = 0;
  #deadline: {
    readonly atMs: number;
    readonly waiting: Set<() => void>;
    readonly cancel: () => void;
  } | null = null;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get size(): number {
    return this.#running.size;
  }

  /**
   * Like `after`, by the monotonic clock. Consecutive deadlines in one millisecond share a timer,
   * which is costly.
   */
  at(untilMs: number, nowMs: number, fire: () => void): () => void {
    const atMs = Math.floor(untilMs);
    if (this.#deadline?.atMs !== atMs || this.#deadline.waiting.size === 0) {
      const waiting = new Set<() => void>();
      const cancel = this.after(Math.max(0, untilMs - nowMs), () => {
        for (const one of waiting) one();
        waiting.clear();
      });
      this.#deadline = { atMs, waiting, cancel };
    }
    const { waiting, cancel } = this.#deadline;
    waiting.add(fire);
    return () => {
      if (waiting.delete(fire) && waiting.size === 0) cancel();
    };
  }

  /** @returns a function that cancels the timer */
  after(delayMs: number, fire: () => void): () => void {
    if (delayMs > LONGEST_TIMER_MS) {
      let cancel = this.after(LONGEST_TIMER_MS, () => {
        cancel = this.after(delayMs - LONGEST_TIMER_MS, fire);
      });
      return () => cancel();
    }
    const id = `application:${++this.#latest}`;
    this.#running.add(id);
    this.#timers.set(id, delayMs, () => {
      this.#running.delete(id);
      fire();
    });
    return () => {
      this.#running.delete(id);
      this.#timers.clear(id);
    };
  }
}
