/**
 * The connection of a client to its ensemble, without any I/O (ClientCnxn in Apache ZooKeeper). It
 * lasts as long as the client, through many sockets and possibly several sessions.
 *
 * Calls of the application, received bytes and fired timers come in through methods. What has to be
 * done with sockets and timers goes out as data, called effects (io.ts), so the same code runs on a
 * real network and in the simulator.
 *
 * A statechart (spec/connection/client-connection.machine.ts) holds the phase: connecting,
 * connected, expired and so on. This class sends events to the chart, and carries out what the
 * chart asks for. Frequent events that do not change the phase (requests, replies, watch events)
 * are "hot": they skip the chart's interpreter, and call the handler that the chart names for the
 * current state. `RequestStream` does the encoding and decoding.
 *
 * Requests are not written one by one. They are collected during a turn of the event loop, and are
 * sent together at its end.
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
import { ApplicationTimers } from "./application-timers.ts";
import { type ClientPhase, phaseOf, SESSION_STATES } from "./client-phase.ts";
import type { ConnectionCoreOptions } from "./connection-options.ts";
import { LoginFrames } from "./login-frames.ts";
import { frame, LENGTH_BYTES, Request } from "./request.ts";
import { type CurrentConnection, RequestStream, StreamError } from "./request-stream.ts";
import { backoffMs, ServerList } from "./server-list.ts";

/** The signatures of the handlers for the chart's hot events. */
export interface HotHandlers {
  /** Returns false if the request was refused. Its promise has then been rejected. */
  SEND(request: Request): boolean;
  REPLY(xid: number, reader: JuteReader): void;
  WATCH_EVENT(xid: number, reader: JuteReader): void;
  CONNECT_RESPONSE(reader: JuteReader): void;
}

const NO_SESSION = 0n as SessionId;
const NO_PASSWORD = Buffer.alloc(16);
const NO_SOCKET: ClientSocketId = 0;

/** The size of the reply to a ping: length, xid, zxid and error code. */
const PING_REPLY_BYTES = 20;

/** The four-letter word that asks a server whether it is read-only ("ro") or not ("rw"). */
const ISRO = Buffer.from("isro");

const WHY_HANDSHAKES_FAIL =
  "the server may have no quorum, too many connections, or other TLS settings";

const BACKOFF_TIMER = "client:backoff";
const EXPIRY_TIMER = "client:expiry";

/** The error code for each reason for which the chart fails the pending requests. */
const FAILURE_CODES: Readonly<Record<RequestFailure, number>> = {
  CONNECTIONLOSS: ErrorCode.CONNECTIONLOSS,
  SESSIONEXPIRED: ErrorCode.SESSIONEXPIRED,
  AUTHFAILED: ErrorCode.AUTHFAILED,
  CLOSING,
};

type ClientRunner = ChartRunner<
  typeof clientConnectionMachine,
  EffectOf<typeof clientConnectionMachine>,
  HotHandlers
>;

/** Keeps a session alive on one server after another, and carries its requests and replies. */
export class ConnectionCore {
  readonly stream: RequestStream;
  readonly timers: ApplicationTimers;

  /**
   * The limit (time limit, abort signal, retries) of the call that is on the stack; null if it has
   * none. `zk.with(…)` sets it for the synchronous part of a call, and `seal` attaches it to the
   * requests of that call.
   */
  limit: Limit | null = null;

  /**
   * Whether `close` was called and waits for background work, such as putting an item back into a
   * queue. Only the requests of such work are accepted then. This is not a state of the chart,
   * because the connection meanwhile goes through its usual states, and may even reconnect.
   */
  isDraining = false;

  /**
   * The calls that wait for more than a reply. A simulated clock uses them to decide how far to
   * advance.
   */
  readonly waits = new Set<Wait>();

  /** Number of sessions that have expired and were replaced by a new one. */
  sessionRenewals = 0;

  /**
   * A counter that grows with each new socket, and whenever a server sends anything but the reply
   * to a ping. The holder of a lock samples it to tell a slow server from a silent one.
   */
  progress = 0;

  readonly #options: ConnectionCoreOptions;
  readonly #runner: ClientRunner;
  readonly #servers: ServerList;
  readonly #connection: CurrentConnection;
  readonly #reader = new JuteReader(Buffer.alloc(0));
  readonly #timers = new Timers((id, delayMs) =>
    this.#options.perform(
      delayMs === null ? { type: "timer.clear", id } : { type: "timer.set", id, delayMs },
    ),
  );

  #password: Buffer;

  /**
   * Whether a server with a quorum issued the session. A read-only server issues only a temporary
   * id, which no other server would accept.
   */
  #hasQuorumSession: boolean;

  /** What the server granted in the handshake. The chart gets it once the login is complete. */
  #granted: { readonly timeoutMs: number; readonly readOnly: boolean } = {
    timeoutMs: 0,
    readOnly: false,
  };

  #login: LoginFrames | undefined;
  #decoder: FrameDecoder;
  #socket: ClientSocketId = NO_SOCKET;
  #nextSocket: ClientSocketId = 1;

  /** While read-only: a second socket, which asks another server whether it accepts writes. */
  #probe: { readonly socket: ClientSocketId; readonly server: string } | null = null;

  /** The chart's timer that limits the current attempt to connect. */
  #connectTimer = { id: "", limitMs: 0 };

  /** When a server last sent anything, on the monotonic clock. */
  #lastReceivedMs = 0;

  /** Whether a call of `turnEnded` has been requested and is still to come. */
  #isTurnEndRequested = false;

  /** Number of calls that wait for a change of state, such as `connected` and `close`. */
  #stateWaiters = 0;

  /** Why the client is not served: the `cause` of the ConnectionLoss that calls reject with. */
  #lastFailure: Error | undefined;

  /** Why each server has failed since the client was last served, by "host:port". */
  readonly #failuresByServer = new Map<string, string>();

  constructor(options: ConnectionCoreOptions) {
    this.#options = options;
    this.#servers = new ServerList(
      options.servers,
      options.shuffle === true ? options.environment.random : null,
    );
    this.timers = new ApplicationTimers(this.#timers);

    this.#connection = {
      sessionId: options.session?.id ?? NO_SESSION,
      generation: 0,
      server: "",
    };
    this.#password = options.session?.password ?? NO_PASSWORD;
    this.#hasQuorumSession = options.session !== undefined;

    this.#decoder = new FrameDecoder(options.maxFrameBytes);
    this.stream = new RequestStream({ ...options, connection: this.#connection });

    this.#runner = new ChartRunner(clientConnectionMachine, {
      name: "client",
      input: { timeoutMs: options.timeoutMs, servers: this.#servers.size },
      perform: (effect) => this.#perform(effect),
      handlers: this.#handlers(),
      timer: (id, delayMs) => this.#setChartTimer(id, delayMs),
      unexpected: (state, event) =>
        options.logger({
          level: "error",
          message:
            `The client got the event ${event}, which is not expected in its state ${state}. ` +
            "This is a bug in Zoetrope; please report it",
        }),
    });

    // The observer is not notified of transitions inside a phase.
    let reportedPhase: ClientPhase | "" = "";
    this.#runner.onTransition = () => {
      const { phase } = this;
      if (phase !== reportedPhase) options.observer?.stateChanged?.(phase, { ...this.#connection });
      reportedPhase = phase;
    };
  }

  /** Begins to connect. */
  start(): void {
    this.#runner.start();
  }

  /** The top-level state of the chart. */
  get phase(): ClientPhase {
    return phaseOf(this.#runner);
  }

  get environment(): ClientEnvironment {
    return this.#options.environment;
  }

  /** Whether a call waits for a server. A simulated clock advances by itself while one does. */
  get pending(): boolean {
    return this.#stateWaiters > 0 || this.stream.pending;
  }

  /** Whether a new session follows an expired one. */
  get renewsSession(): boolean {
    return this.#options.renewsSession === true;
  }

  /** An error that says for each server why it does not serve; undefined while one does. */
  get outage(): Error | undefined {
    if (this.isServing) return undefined;

    const { server } = this.#connection;
    const reasons = [...this.#failuresByServer.values()];
    if (server !== "" && !this.#failuresByServer.has(server)) {
      reasons.push(`${server}: no response yet`);
    }
    return new Error(reasons.join("; ") || "no server has responded yet");
  }

  /** Whether a server serves the session, so that requests are sent at the end of this turn. */
  get isServing(): boolean {
    return this.#runner.hot.REPLY !== undefined;
  }

  get connection(): Readonly<CurrentConnection> {
    return this.#connection;
  }

  /** The password of the session. */
  get password(): Buffer {
    return this.#password;
  }

  /** The timeout granted by the server; before there is a session, the requested one. */
  get sessionTimeoutMs(): number {
    return this.#runner.context.timeoutMs;
  }

  // ---- calls by the application

  /**
   * Begins a request. The caller writes the request's record, and then calls `seal`.
   * @returns the writer for the record; null if the request was refused and its promise rejected
   */
  open(request: Request): ReturnType<RequestStream["open"]> | null {
    if (this.isDraining && !this.limit?.isBackground) {
      request.reject(errorFor(CLOSING, request.path));
      return null;
    }

    const isRefused = this.#runner.hot.SEND?.(request) === false;
    return isRefused ? null : this.stream.open(request);
  }

  /** Completes the request that `open` has begun, and queues it for sending. */
  seal(request: Request): void {
    this.stream.seal(request, this.limit);
    this.#flushLater();
  }

  /** Sends credentials on this and every later connection. `request` gets the first reply. */
  addAuth(scheme: string, auth: Buffer | null, request: Request): void {
    const isRefused = this.#runner.hot.SEND?.(request) === false;
    if (isRefused) return;

    this.stream.addAuth(scheme, auth, request, { isConnected: this.isServing });
    this.#flushLater();
  }

  /**
   * Records that the application waits for a change of state, which makes `pending` true.
   * @returns a function to call when the wait is over
   */
  awaitState(): () => void {
    this.#stateWaiters++;
    // Nothing needs to be sent, but any effect makes a simulated runtime read `pending` again.
    this.#flushLater();
    return () => {
      this.#stateWaiters--;
    };
  }

  /**
   * Adds a call to `waits`.
   * @returns a function to call when the wait is over
   */
  addWait(wait: Wait): () => void {
    this.waits.add(wait);
    this.#flushLater();
    return () => {
      this.waits.delete(wait);
    };
  }

  /**
   * Replaces the list of servers. If the current server is not in the new list, the client connects
   * to another one at once.
   */
  updateServers(servers: readonly ServerAddress[]): void {
    this.#servers.replace(servers);
    const serverRemains =
      this.#socket === NO_SOCKET || this.#servers.includes(this.#connection.server);
    if (!serverRemains) this.#recordFailure("updateServerList has removed this server");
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
   * Holds ordinary requests back, so that an urgent request waits behind them for no more than
   * about `maxQueueingMs` (send-window.ts).
   * @returns a function that stops holding requests back
   */
  throttle(maxQueueingMs: number): () => void {
    const end = this.stream.window.throttle(maxQueueingMs);
    return () => {
      end();
      this.#flushLater();
    };
  }

  /** Closes the session if a server can be reached, and ends the client in any case. */
  close(): void {
    this.#runner.send({ type: "CLOSE_REQUESTED" });
  }

  // ---- events from the network and the clock

  /** The socket's host name stands for `count` servers, each of which counts as one of the list. */
  nameResolved(socket: ClientSocketId, count: number): void {
    if (socket !== this.#socket) return;

    const serversBefore = this.#servers.size;
    this.#servers.resolved(this.#connection.server, count);
    const servers = this.#servers.size;
    if (servers === serversBefore) return;

    this.#runner.send({ type: "SERVERS_CHANGED", servers, serverRemains: true });

    // Each attempt gets an equal share of the session timeout, so that all servers can be tried
    // before the session expires. The running attempt got its share from the old count.
    const shareMs = Math.ceil((this.#connectTimer.limitMs * serversBefore) / servers);
    this.#setChartTimer(this.#connectTimer.id, shareMs);
  }

  socketConnected(socket: ClientSocketId): void {
    if (socket === this.#socket) {
      this.#runner.send({ type: "SOCKET_CONNECTED" });
    } else if (socket === this.#probe?.socket) {
      this.#options.perform({ type: "socket.write", socket, bytes: ISRO });
    }
  }

  /** The core may keep a reference to the chunk, so the caller must not reuse it. */
  socketData(socket: ClientSocketId, chunk: Buffer): void {
    if (socket === this.#socket) {
      this.#receive(socket, chunk);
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
    this.#recordFailure(this.#explainClose(error));
    this.#runner.send({ type: "SOCKET_CLOSED" });
  }

  timerFired(id: string): void {
    this.#timers.fire(id);
  }

  turnEnded(): void {
    this.#isTurnEndRequested = false;
    if (this.isServing) this.#flush();
  }

  // ---- incoming

  #receive(socket: ClientSocketId, chunk: Buffer): void {
    this.#lastReceivedMs = this.#options.environment.monotonicMs();
    const isPingReply =
      chunk.length === PING_REPLY_BYTES && chunk.readInt32BE(LENGTH_BYTES) === Xid.ping;
    if (!isPingReply) this.progress++;

    // Replies make room in the send window for the requests that it holds back.
    if (this.stream.window.holdsBack) this.#flushLater();

    const decoder = this.#decoder;
    const reader = this.#reader;
    try {
      decoder.push(chunk);
      // A frame may end the connection; the rest of the chunk is then ignored.
      while (socket === this.#socket && decoder.next()) {
        reader.reset(decoder.bytes, decoder.start, decoder.end);
        this.#handleFrame(reader);
      }
    } catch (error) {
      if (!(error instanceof JuteError || error instanceof StreamError)) throw error;

      const data = { server: this.#connection.server, reason: this.#explainViolation(error) };
      this.#options.logger({
        level: "error",
        message: "The client cannot use what the server has sent, and closes the connection",
        data,
      });

      // The cause keeps its class, by which recipes know that another attempt would not help.
      error.message = this.#recordFailure(data.reason).message;
      this.#lastFailure = error;
      this.#runner.send({ type: "PROTOCOL_VIOLATED" });
    }
  }

  /** The chart's state says how to read a frame: as part of the handshake, or as a reply. */
  #handleFrame(reader: JuteReader): void {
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

  /** The handlers for hot events, under the names by which the chart's states choose them. */
  #handlers(): HandlersOf<ClientConnectionHot, HotHandlers> {
    const accept = () => true;
    const refuse = (code: number) => (request: Request) => {
      request.reject(errorFor(code, request.path));
      return false;
    };

    return {
      // An accepted request is written to the stream, with or without a connection. The stream's
      // content is sent only while a server serves the session.
      "client.hold": accept,
      "client.send": accept,
      "client.refuseClosed": refuse(CLOSING),
      "client.refuseExpired": refuse(ErrorCode.SESSIONEXPIRED),
      "client.refuseAuthFailed": refuse(ErrorCode.AUTHFAILED),
      "client.handshake": (reader) => this.#completeHandshake(reader),
      "client.login": (reader) => this.#continueLogin(reader),
      "client.watchEvent": (_, reader) => this.stream.watchEvent(reader),
      "client.reply": (xid, reader) => {
        const fact = this.stream.reply(xid, reader);
        if (fact !== null) this.#runner.send({ type: fact });
      },
    };
  }

  #completeHandshake(reader: JuteReader): void {
    const { timeOut: timeoutMs, sessionId, passwd, readOnly } = ConnectResponse.read(reader);

    // A timeout of 0 is the server's way to say that it does not continue the session.
    if (timeoutMs <= 0) {
      this.#runner.send({ type: "SESSION_REFUSED" });
      return;
    }

    this.#connection.sessionId = sessionId;
    this.#connection.generation++;
    this.#password = passwd === null ? NO_PASSWORD : Buffer.from(passwd);

    const isReadOnly = readOnly === true;
    if (!isReadOnly) this.#hasQuorumSession = true;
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

  // ---- the reasons of failures

  /**
   * Remembers why the connection to the current server failed.
   * @returns an error that names all servers that have failed since the client was last served
   */
  #recordFailure(reason: string): Error {
    const { server } = this.#connection;
    this.#failuresByServer.set(server, `${server}: ${reason}`);
    this.#lastFailure = new Error([...this.#failuresByServer.values()].join("; "));
    return this.#lastFailure;
  }

  /** A server gives no reason when it closes a connection, so this names the likely ones. */
  #explainClose(socketError: string | undefined): string {
    const reason = socketError ?? "the connection was closed";

    const isInHandshake = this.#runner.hot.CONNECT_RESPONSE !== undefined;
    if (isInHandshake) return `${reason}, during the handshake: ${WHY_HANDSHAKES_FAIL}`;

    const oversized = this.stream.describeOversizedRequest();
    return oversized === null ? reason : `${reason}; ${oversized}`;
  }

  #explainViolation(error: JuteError | StreamError): string {
    const { maxFrameBytes } = this.#options;
    const isTooLarge =
      error instanceof JuteError && error.code === "BAD_LENGTH" && error.value > maxFrameBytes;
    if (!isTooLarge) return error.message;

    // The first four bytes of another protocol, such as "HTTP", look like a huge length.
    if (!this.isServing)
      return "the server does not speak ZooKeeper's protocol; check that this is its client port";

    return (
      `a reply has ${error.value} bytes, but this client accepts at most ${maxFrameBytes}. ` +
      "Raise the option maxFrameBytes of connect, or -Djute.maxbuffer for the shell"
    );
  }

  // ---- outgoing

  #flushLater(): void {
    if (this.#isTurnEndRequested) return;
    this.#isTurnEndRequested = true;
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
        this.#openSocket();
        break;
      case "socket.drop":
        this.#dropSocket();
        break;
      case "handshake.send":
        this.#sendConnectRequest();
        break;
      case "login.begin":
        this.#login = new LoginFrames((this.#options.login as () => ClientLogin)());
        this.#write(this.#login.first());
        break;
      case "session.resume":
        this.#failuresByServer.clear();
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
        this.stream.fail(FAILURE_CODES[effect.failure], this.#lastFailure);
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
        this.#forgetSession();
        break;
      case "state.announce":
        this.#announceState();
        break;
      default:
        unreachable(effect, "Every effect of the statechart has a handler.");
    }
  }

  /** Makes the next ConnectRequest ask for a new session. */
  #forgetSession(): void {
    this.sessionRenewals++;
    this.#hasQuorumSession = false;
    this.#connection.sessionId = NO_SESSION;
    this.#password = NO_PASSWORD;

    // A server refuses a client that has seen a later zxid than its own. If the ensemble was set up
    // anew, every server would refuse the old zxid.
    this.stream.lastZxid = 0 as Zxid;
  }

  #openSocket(): void {
    const address = this.#servers.next();
    this.#socket = this.#nextSocket++;
    this.progress++;
    this.#connection.server = formatAddress(address);
    this.#decoder = new FrameDecoder(this.#options.maxFrameBytes);
    this.#options.perform({ type: "socket.connect", socket: this.#socket, address });
  }

  #dropSocket(): void {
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
      sessionId: this.#hasQuorumSession ? this.#connection.sessionId : NO_SESSION,
      passwd: this.#hasQuorumSession ? this.#password : NO_PASSWORD,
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

  /** Tells the application the state of its session. */
  #announceState(): void {
    const state = SESSION_STATES[this.phase];
    this.#options.stateChanged(state);

    const hasSessionEnded = state === "Closed" || state === "Expired" || state === "AuthFailed";
    if (!hasSessionEnded) return;

    // Watches end with their session. Each watcher gets a last event, so that none waits for ever.
    const watchers = this.stream.watches.drain();
    if (watchers.size > 0) this.#options.deliver(watchers, { type: "None", state, path: null });

    if (state === "Expired" && this.renewsSession) this.#runner.send({ type: "RENEWAL_REQUESTED" });
  }

  /**
   * Gives the session up `afterMs` after a server last sent anything. A client that is cut off from
   * all servers would otherwise never learn that its session has expired.
   */
  #startExpiry(afterMs: number): void {
    if (this.#options.expiresLocally !== true) return;

    const leftMs = this.#lastReceivedMs + afterMs - this.environment.monotonicMs();
    const delayMs = Math.max(0, Math.ceil(leftMs));
    this.#timers.set(EXPIRY_TIMER, delayMs, () => this.#runner.send({ type: "EXPIRY_PASSED" }));
  }

  /** Sets one of the chart's timers, or clears it if `delayMs` is null. */
  #setChartTimer(id: string, delayMs: number | null): void {
    if (delayMs === null) {
      this.#timers.clear(id);
      return;
    }

    if (this.#runner.isTimerOf(id, "connectTimeout")) this.#connectTimer = { id, limitMs: delayMs };

    this.#timers.set(id, delayMs, () => {
      if (this.#runner.isTimerOf(id, "readTimeout")) {
        this.#checkSilence(id, delayMs);
        return;
      }

      if (this.#runner.isTimerOf(id, "connectTimeout")) {
        this.#recordFailure(`no response within ${delayMs} ms`);
      }
      this.#runner.fire(id);
    });
  }

  /**
   * Leaves a server that has sent nothing for `limitMs`. To restart the timer at each reply would
   * cost too much. So the timer runs out, and is set again for the time that is left.
   */
  #checkSilence(id: string, limitMs: number): void {
    const leftMs = this.#lastReceivedMs + limitMs - this.#options.environment.monotonicMs();
    if (leftMs > 0) {
      this.#timers.set(id, Math.ceil(leftMs), () => this.#checkSilence(id, limitMs));
      return;
    }

    this.#options.logger({
      level: "warn",
      message: `${this.#connection.server} is silent, trying another server`,
    });
    this.#recordFailure(`no response for ${limitMs} ms`);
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
