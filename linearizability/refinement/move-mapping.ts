/**
 * The refinement mapping for the connections of sessions: it translates what one process does into
 * the actions of spec/proof/moves.ts. The parameters are named as in the proof: s is a server, l a
 * leader, e an epoch, c the txn that opens a connection, and g and h are histories.
 */
import type { SessionId } from "../../spec/vocabulary.ts";
import type { Effect } from "../../src/common/io/inputs-and-effects.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { isSessionMove, type Txn } from "../../src/common/protocol/txn.ts";
import type { ClientConnection } from "../../src/server/requests/connection/client-connection.ts";
import type { WriteRequest } from "../../src/server/sessions/upstream.ts";
import { EMPTY, type Histories } from "./abstract-state/histories.ts";
import type { SessionTxn } from "./abstract-state/interpretation.ts";
import { before } from "./intercept.ts";
import type { LeaseMappingOptions } from "./lease-mapping.ts";
import type { Forwarded, GlobalSession } from "./sessions.ts";

export interface MoveMappingOptions extends LeaseMappingOptions {
  readonly histories: Histories;

  /** The epoch in which the process serves, and the history that it has applied. */
  epoch(): number;
  tree(): number;
}

/** A ConnectResponse with the version, timeout and session id 0, after its length. */
const REFUSAL = Buffer.from(`${"00".repeat(16)}00000010`, "hex");
const LENGTH_BYTES = 4;

export class MoveMapping {
  readonly #options: MoveMappingOptions;

  /** The newest connection of each session that has asked this process for it. */
  readonly #connections = new Map<SessionId, ClientConnection>();

  /** The txn that has opened each connection. */
  readonly #openings = new WeakMap<ClientConnection, number>();

  /** By socket: the sessions that were global when a client asked to resume them. */
  readonly #asked = new Map<number, GlobalSession>();

  constructor(options: MoveMappingOptions) {
    const { server, sessions } = options;
    const gate = server.service.sessions;
    this.#options = options;

    before(gate, "create", (connection, id) => this.#connections.set(id, connection));
    before(gate, "resume", (connection, id) => {
      const session = sessions.get(id);
      if (session?.isCommitted) this.#asked.set(connection.socket, session);
    });
    before(gate.fence, "resumed", (connection, id) => this.#connections.set(id, connection));

    const applied = gate.applied.bind(gate);
    gate.applied = (txn, connection) => {
      if (server.member.peer.hasTag("serving")) this.#shows(txn);
      applied(txn, connection);
      if (txn.type === OpCode.createSession) this.#openingOf(txn.sessionId);
    };

    // A standalone server records no moves, because no other server has a connection.
    if (server.config.standalone) return;

    before(gate, "submit", (request) => this.#forwards(request));
    const revalidated = gate.revalidated.bind(gate);
    gate.revalidated = (id, isAlive) => {
      revalidated(id, isAlive);
      this.#openingOf(id);
    };
  }

  /** Records what a txn does to its session. To be called before the action `propose`. */
  proposes(history: number, txn: Txn): void {
    const { sessions, histories } = this.#options;
    const { sessionId, body } = txn;
    const isCreation = body.type === OpCode.createSession;
    const session = isCreation ? sessions.add(sessionId, body.timeOut) : sessions.get(sessionId);
    if (session === undefined) return;

    // A local session writes and closes before it is created, and may ask for its upgrade twice.
    const exists = sessions.lastFenceIn(session, histories.parentOf(history)) !== EMPTY;
    const kind = this.#kindOf(txn);
    if (kind === null || exists === isCreation) return;

    if (kind === "write") {
      this.#admits(history, session, txn);
    } else {
      sessions.txns.set(history, { kind, session: session.number });
      session.fences.push(history);
      sessions.focus(session);
    }
  }

  /** Takes the action `reportExpired` for each refusal of a session among these effects. */
  wrote(effects: readonly Effect[]): void {
    if (this.#asked.size === 0) return;

    for (const effect of effects) {
      const session = "socket" in effect ? this.#asked.get(effect.socket) : undefined;
      if (session === undefined) continue;

      // Only the first thing that a client gets is its ConnectResponse.
      if (effect.type === "socket.destroy") this.#asked.delete(effect.socket);
      if (effect.type !== "socket.write") continue;

      this.#asked.delete(effect.socket);
      const start = effect.bytes.subarray(LENGTH_BYTES, LENGTH_BYTES + REFUSAL.length);
      if (start.equals(REFUSAL)) this.#reportsExpired(session);
    }
  }

  #kindOf(txn: Txn): SessionTxn["kind"] | null {
    const { sessions } = this.#options;
    const { sessionId, cxid, body } = txn;
    if (body.type === OpCode.createSession || isSessionMove(txn)) return "open";

    // A closeSession with cxid 0 is an expiry, unless the client has sent one with that xid.
    if (body.type === OpCode.closeSession) {
      const isExpiry = cxid === 0 && !sessions.closed.has(sessionId);
      return isExpiry && sessions.leased(sessionId) !== undefined ? "expiry" : "close";
    }

    // An empty multi succeeds for any session, as in Apache ZooKeeper, and changes nothing.
    const isEmpty = body.type === OpCode.multi && body.txns.length === 0;
    return !isEmpty && errorsIn(txn).length === 0 ? "write" : null;
  }

  /** The server has applied a committed txn, which may answer a client. */
  #shows(txn: Txn): void {
    const session = this.#options.sessions.get(txn.sessionId);
    if (session === undefined) return;

    session.isCommitted ||= txn.type === OpCode.createSession;
    if (session.isCommitted && errorsIn(txn).includes(ErrorCode.SESSIONEXPIRED)) {
      this.#reportsExpired(session);
    }
  }

  #reportsExpired(session: GlobalSession): void {
    const { actor, sessions, epoch, tree } = this.#options;
    if (sessions.get(session.id) === undefined) return;

    const h = tree();
    actor.take("reportExpired", {
      s: actor.id,
      e: epoch(),
      g: sessions.lastFenceIn(session, h),
      h,
    });
  }

  /**
   * The txn that has opened the session's connection here: the last fence when the server began to
   * accept its writes. undefined if the session is local or is not checked.
   */
  #openingOf(id: SessionId): number | undefined {
    const { actor, sessions, tree } = this.#options;
    const session = sessions.get(id);
    const connection = this.#connections.get(id);
    if (session === undefined || connection === undefined) return undefined;
    if (this.#openings.has(connection)) return this.#openings.get(connection);

    const c = sessions.lastFenceIn(session, tree());
    if (c === EMPTY || !connection.isServed || connection.isOpening) return undefined;

    this.#openings.set(connection, c);
    actor.take("attach", { s: actor.id, c });
    return c;
  }

  #forwards({ sessionId, cxid }: WriteRequest): void {
    const { server, actor, sessions, epoch, tree } = this.#options;
    if (!server.member.peer.hasTag("established")) return;

    const session = sessions.get(sessionId);
    const isLocal = session === undefined || sessions.lastFenceIn(session, tree()) === EMPTY;
    const write = isLocal
      ? null
      : { e: epoch(), c: this.#openingOf(sessionId) ?? EMPTY, g: tree() };

    if (write !== null) {
      sessions.focus(session!);
      actor.take("forward", { s: actor.id, ...write });
    }

    const key = `${sessionId} ${cxid}`;
    sessions.forwarded.set(key, [...(sessions.forwarded.get(key) ?? []), write]);
  }

  /** Several connections may have used the same xid. The txn is right if it is right for one. */
  #admits(h: number, session: GlobalSession, { sessionId, cxid }: Txn): void {
    const { actor, sessions, leaveOut } = this.#options;
    const candidates = sessions.forwarded.get(`${sessionId} ${cxid}`) ?? [];

    // The steps of Apache's servers are not seen.
    if (candidates.length === 0 || candidates.includes(null)) {
      if (candidates.length > 0) leaveOut("upgrade");
      return;
    }

    sessions.txns.set(h, { kind: "write", session: session.number });
    const steps = (candidates as Forwarded[])
      .filter(({ e }) => e === this.#options.epoch())
      .map((write) => ({ l: actor.id, ...write, h }));

    // Without a candidate, the guard of `propose` fails.
    const step = steps.find((args) => actor.can("admit", args)) ?? steps.at(-1);
    if (step !== undefined) actor.take("admit", step);
  }
}

/** The errors of a failed write. */
function errorsIn({ body }: Txn): number[] {
  const parts = body.type === OpCode.multi ? body.txns : [body];
  return parts.flatMap((part) => (part.type === OpCode.error ? [part.err] : []));
}
