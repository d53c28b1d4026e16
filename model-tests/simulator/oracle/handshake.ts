/**
 * The part of the simulator's oracle that judges the first exchange on a client connection: whether
 * the ConnectRequest gets a session, and with which id, timeout and mode. A server may say
 * "expired" only if the session has ended, and must not accept a session that has.
 */

import { difference, formatValue } from "../../../linearizability/server-rules/difference.ts";
import type { JuteReader } from "../../../src/common/protocol/jute/jute-reader.ts";
import {
  ConnectRequest,
  ConnectResponse,
  type RecordOf,
} from "../../../src/common/protocol/records.ts";
import type { Server } from "../../../src/server/server.ts";
import { type Call, type Facts, NEVER, type Session } from "./facts.ts";
import type { Ledger } from "./ledger.ts";
import { unlessMalformed } from "./messages.ts";

/** The context of one connection: its server, and the parts of the oracle that it needs. */
export interface ConnectionContext {
  readonly facts: Facts;
  readonly ledger: Ledger;

  /** The server's id, and its current process. */
  readonly server: number;
  readonly process: Server;

  /** The connection's number. Connections are numbered in the order in which clients open them. */
  readonly connection: number;

  /** Whether the server already has maxClientCnxns other connections. */
  readonly isOneTooMany: boolean;

  /** The zxid of the tree that this process has last loaded, from its disk or from its leader. */
  loadedZxid(): number;

  /** Called when a sync is answered at this zxid. */
  synced(call: Call, zxid: number): void;
}

/** The state of the server and the session when a ConnectRequest arrives. */
interface StateAtArrival {
  /** Whether the server may close the connection without an answer. */
  readonly mayBeDropped: boolean;

  /** Whether the session has certainly ended. */
  readonly hasEnded: boolean;

  /** Whether it is a local session of this very process, and certainly has not expired here. */
  readonly isLocalAndAlive: boolean;
}

/** Without faults, the move of a session to a new connection takes no longer than this. */
const MAX_MOVE_MS = 100;

export class Handshake {
  /** undefined until it has arrived; null if it is malformed. */
  request: RecordOf<typeof ConnectRequest> | null | undefined;
  response: RecordOf<typeof ConnectResponse> | null = null;

  /** null until the client has shown the password of a session, or has got a new session. */
  session: Session | null = null;

  /** The session timeout that the server must grant. */
  timeoutMs = Number.POSITIVE_INFINITY;
  arrivedMs = 0;
  answeredMs = 0;

  readonly #context: ConnectionContext;

  /** The last txn that the server had applied when the ConnectRequest arrived. */
  #zxidAtArrival = 0;

  #atArrival: StateAtArrival = {
    mayBeDropped: true,
    hasEnded: false,
    isLocalAndAlive: false,
  };

  constructor(context: ConnectionContext) {
    this.#context = context;
  }

  /** Whether the handshake or the fate of the session allows the server to close the connection. */
  get mayBeClosed(): boolean {
    const { session, response } = this;
    const { ledger, connection } = this.#context;
    if (response === null ? this.#atArrival.mayBeDropped : response.timeOut === 0) return true;
    if (session === null) return false;
    return (
      session.isGivenUp ||
      session.newest.connection !== connection ||
      ledger.committed.closedSessions.has(session.id) ||
      this.#isOvertakenByUpgrade(session)
    );
  }

  /**
   * Whether this server has applied another server's upgrade of the session while the
   * ConnectRequest was waiting. It cannot know then whether the client has returned to that server.
   */
  #isOvertakenByUpgrade({ home, upgradedAt }: Session): boolean {
    const { process } = this.#context;
    const isAppliedSince =
      this.#zxidAtArrival < upgradedAt && upgradedAt <= process.database.lastProcessedZxid;
    return this.response === null && home !== process && isAppliedSince;
  }

  /** The server has received the ConnectRequest. */
  received(frame: JuteReader): void {
    const { facts, connection, server } = this.#context;
    const { config, clock } = facts;
    const request = unlessMalformed(() => ConnectRequest.read(frame));
    this.request = request;
    if (request === null) return;

    facts.addToTimeline?.(
      `→ connection ${connection} to s${server} asks for session ${formatValue(request.sessionId)}`,
    );
    this.arrivedMs = clock.nowMs;
    this.timeoutMs = Math.max(
      config.minSessionTimeoutMs,
      Math.min(config.maxSessionTimeoutMs, request.timeOut),
    );

    const session = facts.session(request.sessionId);
    this.#zxidAtArrival = this.#context.process.database.lastProcessedZxid;
    this.#atArrival = this.#stateOf(session, request.lastZxidSeen);
    if (request.passwd !== null && session.password?.equals(request.passwd)) this.#attach(session);
  }

  #stateOf(session: Session, lastZxidSeen: number): StateAtArrival {
    const { facts, ledger, process, isOneTooMany } = this.#context;
    const { config, clock } = facts;
    const refusesClients = !config.leaderServes && process.view.mode() === "leader";
    const isBehindClient = lastZxidSeen > process.database.lastProcessedZxid;

    // No txn shows the end of a local session. Only time does, and only while there is no fault.
    const isLocal =
      !ledger.latest.tree.sessions.has(session.id) && session.servedMs >= facts.quietSinceMs;
    const maxLifeMs =
      1.01 * (1 + facts.drift) * Math.max(...session.timeoutsMs) + 2 * config.tickTimeMs;

    return {
      mayBeDropped: isOneTooMany || refusesClients || isBehindClient || config.throttleTokens > 0,
      hasEnded:
        ledger.committed.closedSessions.has(session.id) ||
        (isLocal && clock.nowMs > session.activeMs + maxLifeMs),
      isLocalAndAlive:
        isLocal &&
        session.home === process &&
        clock.nowMs < session.servedMs + Math.min(...session.timeoutsMs) / 2,
    };
  }

  /** The server sends the ConnectResponse. */
  sent(frame: JuteReader): void {
    const { facts, ledger, process, server, connection } = this.#context;
    const { verdict, config } = facts;
    const request = this.request!;
    const response = ConnectResponse.read(frame);
    const { sessionId, timeOut, readOnly, passwd } = response;
    const describe = () =>
      `s${server} answers ${formatValue({ ...request, passwd: "…" })} ` +
      `on connection ${connection} with ${formatValue({ sessionId, timeOut, readOnly })}`;

    facts.addToTimeline?.(`← ${describe()}`);
    this.response = response;
    this.answeredMs = facts.clock.nowMs;

    // A timeout of 0 tells the client that its session has expired.
    if (timeOut === 0) {
      verdict.require("ExpiredOnlyIfClosed", request.sessionId !== 0n && !this.#mustLive, describe);
      if (this.session !== null) this.session.isCalledExpired = true;
      return;
    }

    // A new session must have a new id, and be committed unless it is local or read-only.
    const openedWithMs = ledger.committed.tree.sessions.get(sessionId);
    if (request.sessionId === 0n) {
      const session = facts.session(sessionId);
      verdict.require("SessionIdsAreNew", sessionId !== 0n && session.password === null, describe);

      const isOpen = openedWithMs === timeOut || ledger.committed.closedSessions.has(sessionId);
      verdict.require(
        "AcknowledgedIsCommitted",
        isOpen || config.localSessionsEnabled || readOnly === true,
        describe,
      );

      session.password = passwd;
      session.home = process;
      session.isReadOnly = readOnly === true;
      this.#attach(session);
    }
    this.session?.unansweredMs.delete(this.arrivedMs);

    // A leader knows only the timeout with which a session was opened.
    this.timeoutMs = Math.min(this.timeoutMs, Math.max(timeOut, openedWithMs ?? 0));

    const wrong = this.#objection(response, openedWithMs);
    verdict.require("HandshakeFollowsModel", wrong === null, () => `${describe()}, and ${wrong}`);
    if (wrong !== null) return;

    this.answered(this.arrivedMs);
    const session = this.session!;
    if (openedWithMs !== undefined && !readOnly) {
      session.grantedUntilMs = Math.max(session.grantedUntilMs, this.arrivedMs + timeOut);
    }
  }

  /** What is wrong with a response that grants a session; null if nothing is. */
  #objection(
    response: RecordOf<typeof ConnectResponse>,
    openedWithMs: number | undefined,
  ): string | null {
    const { facts, isOneTooMany } = this.#context;
    const { config } = facts;
    const { session } = this;
    const { timeOut, readOnly } = response;

    if (session === null) return "the password is wrong";
    if (this.#atArrival.hasEnded && !readOnly) return "the session has ended";

    // This holds only without faults, because a paused server finds its sockets in any order.
    if (isOneTooMany && facts.quietSinceMs < this.arrivedMs) {
      return "the server has maxClientCnxns connections";
    }
    if (timeOut > (openedWithMs ?? timeOut) && !readOnly) {
      return "it was opened with a shorter timeout";
    }

    return difference(response, {
      sessionId: session.id,
      passwd: session.password,
      timeOut: this.timeoutMs,
      protocolVersion: 0,
      readOnly: this.request!.readOnly && config.readOnlyModeEnabled && readOnly,
    });
  }

  /** The client gets the answer to a request that arrived at this time, and trusts its session. */
  answered(arrivedMs: number): void {
    const { facts, connection, process } = this.#context;
    const session = this.session!;

    session.servedMs = Math.max(session.servedMs, arrivedMs);
    session.answers.push(facts.signsOfLife.signAt(process, arrivedMs));

    if (session.newest.connection === connection && !this.response!.readOnly) {
      session.ownerAnsweredMs = this.ownsEphemerals ? facts.clock.nowMs : NEVER;
    }
  }

  /** Whether the session owns an ephemeral node, as far as its server has applied the txns. */
  get ownsEphemerals(): boolean {
    const { ledger, process } = this.#context;
    const { tree } = ledger.at(process.database.lastProcessedZxid) ?? ledger.committed;
    return this.session !== null && tree.ephemeralsOf(this.session.id).length > 0;
  }

  /** Whether the session is certainly alive, so that the server must not call it expired. */
  get #mustLive(): boolean {
    const { facts, ledger } = this.#context;
    const { session } = this;

    if (session === null || session.isGivenUp) return false;
    if (ledger.committed.tree.sessions.has(session.id)) return true;

    // Another server that is asked for a local session closes it.
    const { isLocalAndAlive } = this.#atArrival;
    return isLocalAndAlive && !session.hasLeftHome && facts.quietSinceMs <= this.arrivedMs;
  }

  /** Records that this connection has asked for the session, with the right password. */
  #attach(session: Session): void {
    const { connection, facts, process } = this.#context;
    this.session = session;
    session.hasLeftHome ||= process !== session.home;

    // Only a server that does not know the session yet may pass on a longer timeout than it was
    // opened with.
    const knownMs = process.database.sessions.get(session.id);
    session.timeoutsMs.push(Math.min(this.timeoutMs, knownMs ?? this.timeoutMs));
    facts.refinement.timeoutAsked(session.id, this.timeoutMs);

    session.ownerAnsweredMs = NEVER;
    session.activeMs = facts.clock.nowMs;

    // Of two moves that are under way together, a server cannot tell which is the later.
    const isContested =
      process.database.lastProcessedZxid < session.movedAt ||
      [...session.unansweredMs].some(
        (ms) => facts.clock.nowMs - Math.max(ms, facts.quietSinceMs) < MAX_MOVE_MS,
      );

    session.unansweredMs.add(this.arrivedMs);
    session.newest = { connection: isContested ? 0 : connection, atMs: facts.clock.nowMs };
  }
}
