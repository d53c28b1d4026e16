/**
 * The test harness (see ../replay.ts) for the client-connection chart in a real
 * ConnectionCore. The harness plays the servers and the clock: its inputs are sockets, frames and
 * timers, and the outputs that it compares are frames, sockets and announced states.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import {
  eventFrame,
  PASSWORD,
  replyFrame,
  SESSION,
} from "../../../harness/in-memory/scripted-client-runtime.ts";
import type {
  ClientConnectionEvent,
  clientConnectionMachine,
} from "../../../spec/connection/client-connection.machine.ts";
import type { SessionId } from "../../../spec/vocabulary.ts";
import { phaseOf } from "../../../src/client/connection/client-phase.ts";
import { ConnectionCore } from "../../../src/client/connection/connection-core.ts";
import { frame, Request } from "../../../src/client/connection/request.ts";
import type { ClientIoEffect } from "../../../src/client/io.ts";
import { ChartRunner } from "../../../src/common/charts/chart-runner.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import { FrameDecoder } from "../../../src/common/protocol/jute/frame-decoder.ts";
import { OpCode, opName, Xid } from "../../../src/common/protocol/opcodes.ts";
import { ConnectResponse } from "../../../src/common/protocol/records.ts";
import { EventType } from "../../../src/common/protocol/watch-events.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";

export interface ClientVariant {
  readonly servers: number;
  /**
   * Whether the client has credentials, which are sent as soon as there is a session, and not
   * answered.
   */
  readonly credentials: boolean;
  /** Whether every connection starts with a SASL login. */
  readonly login?: boolean;
  /**
   * Whether the first login is at a server that accepts writes. After that, read-only and writable
   * servers alternate.
   */
  readonly writableFirst?: boolean;
  /** Whether the client gives up a session by itself, and begins a new one after each expiry. */
  readonly outlivesSessions?: boolean;
}

export const CLIENT_TIMEOUT_MS = 30_000;
/** The session timeout that the harness's servers grant. */
const GRANTED_MS = 12_000;
/** The id of the timer after which the client gives up its session. */
const EXPIRY = "client:expiry";
/** How far the clock advances when a timer fires: beyond every timeout. */
const LONG_MS = 100_000;

/** The events to try in a state. */
export const clientAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).flatMap((type): EventObject[] => {
    if (type === "SESSION_ESTABLISHED") {
      return [false, true].map(
        (readOnly) => ({ type, timeoutMs: GRANTED_MS, readOnly }) as EventObject,
      );
    }
    if (type === "SERVERS_CHANGED") {
      const { servers } = snapshot.context as { servers: number };
      return [false, true].map(
        (serverRemains) => ({ type, servers, serverRemains }) as EventObject,
      );
    }
    return [{ type }];
  });

/** The state that the client announces to the application in each phase of its chart. */
const STATES: Readonly<Record<string, string>> = {
  connecting: "Disconnected",
  connected: "SyncConnected",
  readOnly: "ConnectedReadOnly",
  disconnected: "Disconnected",
  closing: "Disconnected",
  closed: "Closed",
  expired: "Expired",
  authFailed: "AuthFailed",
};

export class ClientHarness extends RecordingHarness {
  readonly timers = "client";
  readonly #variant: ClientVariant;
  readonly #core: ConnectionCore;
  readonly #sockets: number[] = [];
  #decoders = new Map<number, FrameDecoder>();
  readonly #timersSet = new Set<string>();
  /** Hosts in the client's list. */
  readonly #names: string[];
  #nowMs = 1000;

  // What the harness expects the core to hold.

  /** The xids of the requests without an answer. The first `#sent` of them have been sent. */
  #unanswered: number[] = [];
  #sent = 0;
  #closeXid = 0;
  /** The index of the server that the client tries next. */
  #nextServerIndex = 0;
  #hasSocket = false;
  /** Number of sockets that the chart has requested, and the current one. */
  #opened = 0;
  #current = 0;
  #authSent = false;
  #expiryRuns = false;
  #backoffRuns = false;
  /** Whether a login is in progress, and what the server has granted before. */
  #logsIn = false;
  #readOnlyGranted: boolean;

  // A probe is a second connection, on which the client of a read-only server asks another server
  // whether it accepts writes.

  /** The socket of the probe that the core has opened, and the index of its server. */
  #probe: number | null = null;
  #probeServer = 0;
  /** The socket of the probe that is open according to the chart. */
  #expectedProbe: number | null = null;
  /** Whether the next socket is a probe. The core opens one right after the ping of a heartbeat. */
  #opensProbe = false;

  constructor(variant: ClientVariant) {
    super();
    this.#variant = variant;
    this.#readOnlyGranted = variant.writableFirst ?? false;
    this.#names = ["a", "b", "c"].slice(0, variant.servers);

    this.#core = new ConnectionCore({
      servers: this.#addresses(),
      chroot: "",
      timeoutMs: CLIENT_TIMEOUT_MS,
      readOnly: true,
      maxFrameBytes: 1_000_000,
      backoff: { firstMs: 100, maxMs: 1000 },
      session: undefined,
      expiresLocally: variant.outlivesSessions ?? false,
      renewsSession: variant.outlivesSessions ?? false,
      // Accepts any number of tokens; an empty one is the last.
      login:
        variant.login === true
          ? () => ({ step: (token) => (token.length === 0 ? null : token) })
          : undefined,
      environment: { monotonicMs: () => this.#nowMs, wallMs: () => this.#nowMs, random: () => 0.5 },
      perform: (effect) => this.#performed(effect),
      deliver: () => {},
      stateChanged: (state) => void this.outputs.push(`state ${state}`),
      observer: undefined,
      logger: ({ message }) => {
        if (message.includes("is not expected")) this.outputs.push(`unexpected ${message}`);
      },
    });
    this.#core.start();
  }

  /** The event that follows from an answer to the handshake is raised in the same step. */
  override mayFollow({ type }: EventObject): boolean {
    return (
      type === "SESSION_ESTABLISHED" || type === "LOGIN_REQUIRED" || type === "RENEWAL_REQUESTED"
    );
  }

  environmentKey(): string {
    return `${this.#unanswered.length > 0 ? "asked" : ""} ${this.#probe === null ? "" : "probing"}`;
  }

  provoke(event: EventObject, chart: Reference<typeof clientConnectionMachine>): Obstacle {
    this.#logsIn = chart.state === "connecting.loggingIn";

    const send = ChartRunner.prototype.send;
    const seen: EventObject[] = [];
    let runner: ChartRunner<never> | undefined;
    // The core does not expose its chart, so its steps are observed through the prototype.
    ChartRunner.prototype.send = function (this: ChartRunner<never>, sent: never): void {
      seen.push(sent);
      runner = this;
      send.call(this, sent);
    };

    try {
      const reason = this.#provoke(event as ClientConnectionEvent);
      this.#core.turnEnded();

      // Only the state after the last step is known.
      for (const sent of seen) this.steps.push({ event: sent, to: "" });
      const last = this.steps.at(-1);
      if (last !== undefined) {
        this.steps[this.steps.length - 1] = { ...last, to: runner?.state ?? "" };
      }
      return reason;
    } finally {
      ChartRunner.prototype.send = send;
    }
  }

  get #socket(): number {
    return this.#sockets.at(-1) as number;
  }

  #provoke(event: ClientConnectionEvent): Obstacle {
    const core = this.#core;
    if ((event.type as string).startsWith("xstate.after")) {
      const id = `client:${event.type}`;
      if (!this.#timersSet.delete(id)) return "that timer does not run";
      this.#nowMs += LONG_MS;
      core.timerFired(id);
      return null;
    }

    switch (event.type) {
      case "SOCKET_CONNECTED":
        core.socketConnected(this.#socket);
        return null;
      case "SOCKET_CLOSED":
        if (!this.#hasSocket) return "there is no socket";
        core.socketClosed(this.#socket, "reset");
        return null;

      case "LOGIN_REQUIRED":
        if (this.#variant.login !== true) return "this client does not log in";
        this.#readOnlyGranted = !this.#readOnlyGranted;
        core.socketData(this.#socket, connectResponse(GRANTED_MS, this.#readOnlyGranted));
        return null;

      case "CONNECT_RESPONSE":
        if (!this.#logsIn && this.#variant.login === true) return "a login comes first";
        if (this.#logsIn) {
          core.socketData(
            this.#socket,
            replyFrame(0, { body: (writer) => writer.buffer(Buffer.from("more")) }),
          );
          return null;
        }
        core.socketData(this.#socket, connectResponse(GRANTED_MS, false));
        return this.#addCredentials();

      case "SESSION_ESTABLISHED":
        if (this.#logsIn) {
          if (event.readOnly !== this.#readOnlyGranted) {
            return "the server has already said whether the session is read-only";
          }
          core.socketData(
            this.#socket,
            replyFrame(0, { body: (writer) => writer.buffer(Buffer.alloc(0)) }),
          );
          return null;
        }
        if (this.#variant.login === true) return "a login comes first";
        core.socketData(this.#socket, connectResponse(event.timeoutMs, event.readOnly));
        return this.#addCredentials();

      case "SESSION_REFUSED":
        core.socketData(this.#socket, connectResponse(0, false));
        return null;

      case "SEND":
        return this.#send();

      case "REPLY": {
        const xid = this.#unanswered[0];
        if (xid === undefined || this.#sent === 0)
          return "no request waits for a reply from this server";
        this.#unanswered.shift();
        this.#sent--;
        core.socketData(this.#socket, replyFrame(xid, { err: ErrorCode.NONODE }));
        return null;
      }

      case "WATCH_EVENT":
        core.socketData(this.#socket, eventFrame(EventType.created, "/x"));
        return null;

      case "AUTH_REFUSED":
        if (this.#logsIn) {
          core.socketData(this.#socket, replyFrame(0, { err: ErrorCode.AUTHFAILED }));
          return null;
        }
        if (!this.#authSent) return "no credentials wait for an answer";
        this.#authSent = false;
        core.socketData(this.#socket, replyFrame(Xid.auth, { err: ErrorCode.AUTHFAILED }));
        return null;

      case "PROTOCOL_VIOLATED":
        core.socketData(this.#socket, Buffer.from("ffffffff", "hex"));
        return null;

      case "BACKOFF_PASSED":
        this.#backoffRuns = false;
        core.timerFired("client:backoff");
        return null;

      case "EXPIRY_PASSED":
        if (!this.#timersSet.delete(EXPIRY)) return "the session does not expire by itself";
        this.#expiryRuns = false;
        core.timerFired(EXPIRY);
        return null;

      case "RENEWAL_REQUESTED":
        return "the client asks for a new session only in the step in which the old one expires";

      case "WRITABLE_SERVER_FOUND": {
        const probe = this.#probe;
        if (probe === null) return "the client is not probing another server";
        this.#probe = null;
        this.#nextServerIndex = this.#probeServer;
        core.socketConnected(probe);
        core.socketData(probe, Buffer.from("rw"));
        return null;
      }

      case "SERVERS_CHANGED": {
        // To remove the current server from the list, the harness changes the case of its name.
        const current = this.#names.findIndex((name) => core.connection.server === `${name}:1`);
        if (event.serverRemains !== (current >= 0 || core.connection.server === "")) {
          if (current < 0) return "the current server is not in the list";
          const removed = this.#names[current] as string;
          this.#names[current] =
            removed === removed.toLowerCase() ? removed.toUpperCase() : removed.toLowerCase();
        }

        this.#nextServerIndex = 0;
        core.updateServers(this.#addresses());
        return null;
      }

      case "CLOSE_REQUESTED":
        core.close();
        return null;

      case "SESSION_CLOSED": {
        for (const xid of this.#unanswered) {
          core.socketData(this.#socket, replyFrame(xid, { err: ErrorCode.NONODE }));
        }
        core.socketData(this.#socket, replyFrame(this.#closeXid));
        return null;
      }
    }
  }

  /** Adds the variant's credentials, unless they wait for an answer already. */
  #addCredentials(): null {
    if (!this.#variant.credentials) return null;
    if (!this.#authSent) {
      this.#core.addAuth("digest", Buffer.from("ann:x"), new Request(OpCode.auth, null));
    }
    this.#authSent = true;
    return null;
  }

  #send(): null {
    const request = new Request(OpCode.exists, "/x");
    request.resolve = () => void this.outputs.push("answer ");
    request.reject = () => void this.outputs.push("answer ");
    const writer = this.#core.open(request);
    if (writer === null) return null;
    writer.ustring("/x");
    writer.bool(false);
    this.#core.seal(request);
    this.#unanswered.push(request.xid);
    return null;
  }

  // --- outputs of the core

  #performed(effect: ClientIoEffect): void {
    switch (effect.type) {
      case "socket.connect":
        this.outputs.push(`socket connect ${effect.address.host}`);
        if (this.#opensProbe) {
          this.#probe = effect.socket;
        } else {
          this.#sockets.push(effect.socket);
        }
        this.#opensProbe = false;
        return;
      case "socket.destroy":
        this.outputs.push(`socket destroy ${effect.socket}`);
        return;
      case "socket.write":
        if (this.#sockets.includes(effect.socket)) this.#wrote(effect.socket, effect.bytes);
        return;
      case "timer.set":
        this.#timersSet.add(effect.id);
        if (effect.id === EXPIRY) {
          this.outputs.push("expiry on");
        } else {
          this.outputs.push(
            effect.id === "client:backoff" ? "backoff on" : `timer ${effect.id} ${effect.delayMs}`,
          );
        }
        return;
      case "timer.clear":
        this.#timersSet.delete(effect.id);
        if (effect.id === EXPIRY) {
          this.outputs.push("expiry off");
        } else {
          this.outputs.push(
            effect.id === "client:backoff" ? "backoff off" : `timer ${effect.id} off`,
          );
        }
        return;
      case "turn.end":
    }
  }

  /** Records the frames that the core has written. The first one of a socket is the handshake. */
  #wrote(socket: number, bytes: Buffer): void {
    let decoder = this.#decoders.get(socket);
    const isFirst = decoder === undefined;
    if (decoder === undefined) {
      decoder = new FrameDecoder(1_000_000);
      this.#decoders.set(socket, decoder);
    }

    decoder.push(Buffer.from(bytes));
    for (let first = isFirst; decoder.next(); first = false) {
      const at = decoder.start;
      if (first) {
        this.outputs.push("frame connect");
        continue;
      }

      const xid = decoder.bytes.readInt32BE(at);
      const op = decoder.bytes.readInt32BE(at + 4);
      if (op === OpCode.closeSession) this.#closeXid = xid;

      // Credentials are sent first on every connection, which the harness checks itself.
      if (op === OpCode.auth) {
        this.#authSent = true;
      } else {
        this.outputs.push(`frame ${opName(op)}`);
      }

      // On a read-only server, the heartbeat's ping is followed by a probe to another server.
      this.#opensProbe = op === OpCode.ping && this.#core.phase === "readOnly";
    }
  }

  // --- expected outputs

  expected(
    effect: ChartEffect,
    chart: Reference<typeof clientConnectionMachine>,
  ): readonly string[] {
    switch (effect.type) {
      case "socket.open":
        this.#hasSocket = true;
        this.#current = this.#sockets[this.#opened++] as number;
        return [`socket connect ${this.#nextServer()}`];
      case "socket.drop":
        return this.#dropped();
      case "handshake.send":
        return ["frame connect"];
      case "login.begin":
        return ["frame sasl"];
      case "session.resume": {
        const waiting = this.#unanswered.length - this.#sent;
        this.#sent = this.#unanswered.length;
        return Array.from({ length: waiting }, () => "frame exists");
      }
      case "ping.send":
        return ["frame ping"];
      case "writable.search": {
        // A probe without an answer since the last heartbeat is abandoned.
        const before = this.#expectedProbe;
        this.#expectedProbe = this.#probe;
        this.#probeServer = this.#nextServerIndex;
        return [
          ...(before === null ? [] : [`socket destroy ${before}`]),
          `socket connect ${this.#nextServer()}`,
        ];
      }
      case "closeSession.send":
        return ["frame closeSession"];
      case "requests.fail": {
        const count = this.#unanswered.length;
        this.#unanswered = [];
        this.#sent = 0;
        return Array.from({ length: count }, () => "answer ");
      }
      case "backoff.start":
        this.#backoffRuns = true;
        return ["backoff on"];
      case "backoff.stop":
        return this.#backoffRuns ? ["backoff off"] : [];
      case "expiry.start":
        this.#expiryRuns = this.#variant.outlivesSessions === true;
        return this.#expiryRuns ? ["expiry on"] : [];
      case "expiry.stop": {
        const ran = this.#expiryRuns;
        this.#expiryRuns = false;
        return ran ? ["expiry off"] : [];
      }
      case "state.announce":
        return [`state ${STATES[phaseOf(chart)]}`];
      default:
        return [];
    }
  }

  #addresses(): { host: string; port: number }[] {
    return this.#names.map((host) => ({ host, port: 1 }));
  }

  #nextServer(): string {
    const name = this.#names[this.#nextServerIndex] as string;
    this.#nextServerIndex = (this.#nextServerIndex + 1) % this.#variant.servers;
    return name;
  }

  /** The outputs that are expected when the chart drops its connection. */
  #dropped(): string[] {
    const probe = this.#expectedProbe;
    this.#expectedProbe = null;
    this.#probe = null;
    const dropped = probe === null ? [] : [`socket destroy ${probe}`];
    if (this.#hasSocket) dropped.push(`socket destroy ${this.#current}`);
    this.#hasSocket = false;
    return dropped;
  }

  expectedOf({ type }: EventObject): readonly string[] {
    if (type === "SOCKET_CLOSED") this.#hasSocket = false;
    if (type === "WRITABLE_SERVER_FOUND") {
      // The probe was answered, so its socket is closed whatever the chart does.
      const probe = this.#expectedProbe;
      this.#expectedProbe = null;
      return [`socket destroy ${probe}`];
    }
    if (type === "SESSION_CLOSED") {
      const count = this.#unanswered.length;
      this.#unanswered = [];
      this.#sent = 0;
      return Array.from({ length: count }, () => "answer ");
    }
    return [];
  }

  expectedHot(handler: string): readonly string[] {
    switch (handler) {
      case "client.login":
        return ["frame sasl"];
      case "client.send":
        this.#sent = this.#unanswered.length;
        return ["frame exists"];
      case "client.reply":
      case "client.refuseClosed":
      case "client.refuseExpired":
      case "client.refuseAuthFailed":
        return ["answer "];
      default:
        return [];
    }
  }
}

/** A server's answer to the handshake. A timeout of 0 refuses the session. */
function connectResponse(timeOut: number, readOnly: boolean): Buffer {
  return frame((writer) =>
    ConnectResponse.write(writer, {
      protocolVersion: 0,
      timeOut,
      sessionId: timeOut === 0 ? (0n as SessionId) : SESSION,
      passwd: PASSWORD,
      readOnly,
    }),
  );
}
