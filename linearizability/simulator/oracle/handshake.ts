/** Judges whether a connection gets a session, and which. */
import type { JuteReader } from "../../../src/common/protocol/jute/jute-reader.ts";
import {
  ConnectRequest,
  ConnectResponse,
  type RecordOf,
} from "../../../src/common/protocol/records.ts";
import type { Server } from "../../../src/server/server.ts";
import type { Call, Facts, Session } from "./facts.ts";
import type { Ledger } from "./ledger.ts";
import { difference, shown, unlessMalformed } from "./messages.ts";

/** Where a connection is. */
export interface Place {
  readonly facts: Facts;
  readonly ledger: Ledger;
  readonly server: number;
  readonly process: Server;
  /** It grows with the time at which the client began to connect. */
  readonly connection: number;
  /** Whether the server has maxClientCnxns others. */
  readonly isOneTooMany: boolean;
  synced(call: Call, zxid: number): void;
}

/** Without faults. */
const LONGEST_MOVE_MS = 100;

export class Handshake {
  /** null if it is malformed. */
  request: RecordOf<typeof ConnectRequest> | null | undefined;
  response: RecordOf<typeof ConnectResponse> | null = null;
  /** null until the client has shown the password of one, or got a new one. */
  session: Session | null = null;
  timeoutMs = Number.POSITIVE_INFINITY;
  arrivedMs = 0;
  answeredMs = 0;
  readonly #place: Place;
  /** As things were when the request arrived. */
  #found = { mayBeDropped: true, hasEnded: false, isGlobal: false, isLocalAndAlive: false };

  constructor(place: Place) {
    this.#place = place;
  }

  get mayBeClosed(): boolean {
    const { session, response } = this;
    const { ledger, connection } = this.#place;
    if (response === null ? this.#found.mayBeDropped : response.timeOut === 0) return true;
    if (session === null) return false;
    return (
      session.isGivenUp ||
      session.newest.connection !== connection ||
      ledger.committed.closedSessions.has(session.id)
    );
  }

  received(frame: JuteReader): void {
    const { facts, ledger, process, isOneTooMany, connection, server } = this.#place;
    const { config, clock } = facts;
    const request = unlessMalformed(() => ConnectRequest.read(frame));
    this.request = request;
    if (request === null) return;
    facts.tell?.(
      `→ connection ${connection} to s${server} asks for session ${shown(request.sessionId)}`,
    );
    this.arrivedMs = clock.nowMs;
    this.timeoutMs = Math.max(
      config.minSessionTimeoutMs,
      Math.min(config.maxSessionTimeoutMs, request.timeOut),
    );
    const session = facts.session(request.sessionId);
    const isShy = !config.leaderServes && process.view.mode() === "leader";
    const isLocal =
      !ledger.latest.tree.sessions.has(session.id) && session.servedMs >= facts.quietSinceMs;
    const longestMs =
      1.01 * (1 + facts.drift) * Math.max(...session.timeoutsMs) + 2 * config.tickTimeMs;
    this.#found = {
      mayBeDropped:
        isOneTooMany || isShy || request.lastZxidSeen > process.database.lastProcessedZxid,
      hasEnded:
        ledger.committed.closedSessions.has(session.id) ||
        (isLocal && clock.nowMs > session.activeMs + longestMs),
      isGlobal: ledger.committed.tree.sessions.has(session.id),
      isLocalAndAlive:
        isLocal &&
        session.home === process &&
        clock.nowMs < session.servedMs + Math.min(...session.timeoutsMs) / 2,
    };
    if (request.passwd !== null && session.password?.equals(request.passwd)) this.#attach(session);
  }

  sent(frame: JuteReader): void {
    const { facts, ledger, process, server, connection, isOneTooMany } = this.#place;
    const { verdict, config } = facts;
    const request = this.request!;
    const response = ConnectResponse.read(frame);
    const { sessionId, timeOut, readOnly, passwd } = response;
    const told = () =>
      `s${server} answers ${shown({ ...request, passwd: "…" })} on connection ${connection} ` +
      `with ${shown({ sessionId, timeOut, readOnly })}`;
    facts.tell?.(`← ${told()}`);
    this.response = response;
    this.answeredMs = facts.clock.nowMs;
    if (timeOut === 0) {
      return void verdict.require(
        "ExpiredOnlyIfClosed",
        request.sessionId !== 0n && !this.#mustLive,
        told,
      );
    }
    const openedWithMs = ledger.committed.tree.sessions.get(sessionId);
    if (request.sessionId === 0n) {
      const session = facts.session(sessionId);
      verdict.require("SessionIdsAreNew", sessionId !== 0n && session.password === null, told);
      const isOpen = openedWithMs === timeOut || ledger.committed.closedSessions.has(sessionId);
      verdict.require(
        "AcknowledgedIsCommitted",
        isOpen || config.localSessionsEnabled || readOnly === true,
        told,
      );
      this.#attach(
        Object.assign(session, { password: passwd, home: process, isReadOnly: readOnly === true }),
      );
    }
    const { session } = this;
    session?.unansweredMs.delete(this.arrivedMs);
    // A leader knows only the timeout with which a session was opened.
    if (!config.standalone) {
      this.timeoutMs = Math.min(this.timeoutMs, Math.max(timeOut, openedWithMs ?? 0));
    }
    const wrong =
      (session === null ? "the password is wrong" : null) ??
      (this.#found.hasEnded && !readOnly ? "the session has ended" : null) ??
      // A frozen server finds its sockets in any order.
      (isOneTooMany && facts.quietSinceMs < this.arrivedMs
        ? "the server has maxClientCnxns connections"
        : null) ??
      (!config.standalone && timeOut > (openedWithMs ?? timeOut) && !readOnly
        ? "it was opened with a shorter timeout"
        : null) ??
      difference(response, {
        sessionId: session!.id,
        passwd: session!.password,
        timeOut: this.timeoutMs,
        protocolVersion: 0,
        readOnly: request.readOnly && config.readOnlyModeEnabled && readOnly,
      });
    verdict.require("HandshakeFollowsModel", wrong === null, () => `${told()}, and ${wrong}`);
    if (wrong === null) this.answered(this.arrivedMs);
  }

  /** The client has got an answer to what arrived at that time. */
  answered(arrivedMs: number): void {
    const { facts, connection } = this.#place;
    const session = this.session!;
    session.servedMs = Math.max(session.servedMs, arrivedMs);
    if (session.newest.connection === connection && !this.response!.readOnly) {
      session.believedUntilMs = facts.clock.nowMs + (Math.min(...session.timeoutsMs) * 2) / 3;
    }
  }

  get #mustLive(): boolean {
    const { facts, ledger } = this.#place;
    const { session } = this;
    if (session === null || session.isGivenUp) return false;
    // A standalone server decides alone, before its txn is on the disk.
    const { tree, closedSessions } = facts.config.standalone ? ledger.latest : ledger.committed;
    if (!facts.config.localSessionsEnabled) return tree.sessions.has(session.id);
    return (
      !closedSessions.has(session.id) &&
      (this.#found.isGlobal ||
        (this.#found.isLocalAndAlive && facts.quietSinceMs <= this.arrivedMs))
    );
  }

  #attach(session: Session): void {
    const { connection, facts, process } = this.#place;
    this.session = session;
    // Only a server that does not know the session yet may pass on a longer timeout than it was
    // opened with.
    const knownMs = facts.config.standalone ? undefined : process.database.sessions.get(session.id);
    session.timeoutsMs.push(Math.min(this.timeoutMs, knownMs ?? this.timeoutMs));
    session.believedUntilMs = 0;
    session.activeMs = facts.clock.nowMs;
    // Of two moves that are under way together, a server cannot tell which is the later.
    const isContested =
      process.database.lastProcessedZxid < session.movedAt ||
      [...session.unansweredMs].some(
        (ms) => facts.clock.nowMs - Math.max(ms, facts.quietSinceMs) < LONGEST_MOVE_MS,
      );
    session.unansweredMs.add(this.arrivedMs);
    session.newest = { connection: isContested ? 0 : connection, atMs: facts.clock.nowMs };
  }
}
