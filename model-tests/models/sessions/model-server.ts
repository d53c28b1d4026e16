/**
 * One process in the searches `sessions`. Its gate, leases, local sessions and floor are
 * production's. This class stands in for the sockets, the requests and the link to the leader.
 */
import type { ServingMode } from "../../../spec/serving/serving.machine.ts";
import type { Epoch, ServerId, SessionId } from "../../../spec/vocabulary.ts";
import type { Environment } from "../../../src/common/io/environment.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import { CreateFlags, OpCode } from "../../../src/common/protocol/opcodes.ts";
import { ExpiryFloor } from "../../../src/server/sessions/floor.ts";
import { SessionGate } from "../../../src/server/sessions/gate.ts";
import type { Clients } from "../../../src/server/sessions/gate-options.ts";
import {
  type ActiveSession,
  type AuthorityLink,
  ownRequest,
  type Upstream,
} from "../../../src/server/sessions/upstream.ts";
import type { SessionBounds } from "./bounds.ts";
import { CLIENT_WAITS_MS, type Ghost } from "./ghost.ts";
import type { ModelConnection } from "./model-connection.ts";
import {
  BYSTANDER,
  type Downward,
  type ModelTxn,
  SESSION,
  SYNC_LIMIT_MS,
  TICK_MS,
  TIMEOUT_MS,
  type Upward,
  type WriteKind,
  zxidAt,
} from "./vocabulary.ts";

/** The record of a create ends with its flags. */
const EPHEMERAL = Buffer.from([0, 0, 0, CreateFlags.ephemeral]);
const OPS = { set: OpCode.setData, lock: OpCode.create, close: OpCode.closeSession };

/** What a server sees of the `World`. */
export interface ServersWorld {
  readonly nowMs: number;
  readonly bounds: SessionBounds;
  readonly environment: Environment;
  readonly ghost: Ghost;
  readonly log: readonly ModelTxn[];
  readonly connections: readonly ModelConnection[];
  readonly leader: {
    readonly epoch: Epoch;
    readonly hasQuorum: boolean;
    readonly server: ModelServer;
    upstream(): Upstream;
  };
}

export class ModelServer {
  readonly id: ServerId;
  readonly gate: SessionGate<ModelConnection>;
  readonly floor: ExpiryFloor;

  /** The number of applied txns, and what they have made. */
  applied = 0;
  readonly sessions = new Map<SessionId, number>();
  hasLock = false;

  /**
   * The role: its mode, its epoch, and the messages on its link. The epoch is 0 before the first.
   */
  mode: ServingMode = "follower";
  epoch = 0;
  upward: Upward[] = [];
  downward: Downward[] = [];

  /** Accepted connections whose ConnectRequests have not arrived yet. */
  readonly unread: ModelConnection[] = [];

  /** The session's connection here, if it has one. */
  readonly bySession = new Map<typeof SESSION, ModelConnection>();
  readonly timers = new Map<string, { readonly atMs: number; readonly fire: () => void }>();

  /** For the properties: this process's pre-votes, and whether it has a ping to report. */
  preVotes: { readonly epoch: number; readonly untilMs: number }[] = [];
  owesReport = false;

  readonly #world: ServersWorld;

  constructor(id: number, world: ServersWorld) {
    const hasLocalSessions = world.bounds.session === "local";
    this.id = id as ServerId;
    this.#world = world;
    this.floor = new ExpiryFloor(world.environment, SYNC_LIMIT_MS);
    if (world.bounds.budget.bystanderPings) this.sessions.set(BYSTANDER, TIMEOUT_MS);

    this.gate = new SessionGate({
      clients: this.#clients(),
      settings: {
        tickTimeMs: TICK_MS,
        syncLimitMs: SYNC_LIMIT_MS,
        minSessionTimeoutMs: TIMEOUT_MS,
        localSessionsEnabled: hasLocalSessions,
        localSessionsUpgradingEnabled: hasLocalSessions,
      },
      database: { sessions: this.sessions, ownsEphemerals: () => this.hasLock },
      environment: world.environment,
      timers: {
        set: (name, delayMs, fire) => this.timers.set(name, { atMs: world.nowMs + delayMs, fire }),
        clear: (name) => this.timers.delete(name),
      },
      counters: { sessionsCreated: 0, sessionsRevalidated: 0 },
      logger: () => {},
    });
  }

  get connection(): ModelConnection | undefined {
    return this.bySession.get(SESSION);
  }

  /** Whether its role is of the current leader's epoch. */
  get isCurrent(): boolean {
    return this.epoch === this.#world.leader.epoch && this.#world.leader.hasQuorum;
  }

  get #hasAppliedClose(): boolean {
    return this.#world.log.slice(0, this.applied).some(isClose);
  }

  // ---- roles

  /** Ends the role, and applies what is committed. */
  leave(options: { readonly dropsClients: boolean }): void {
    this.#endRole(options);
    while (this.applied < this.#world.log.length) this.applyNext();
  }

  /** Gets the committed tree without its txns, and follows the same leader again. */
  loadSnapshot(): void {
    this.#endRole({ dropsClients: true });
    while (this.applied < this.#world.log.length) this.#changeTree();

    this.gate.fence.treeReplaced(zxidAt(this.applied - 1));
    this.serve("follower");
  }

  #endRole({ dropsClients }: { readonly dropsClients: boolean }): void {
    this.gate.roleEnded();
    this.upward = [];
    this.downward = [];

    if (dropsClients) {
      if (this.connection !== undefined) this.#end(this.connection);
      this.gate.clientsDropped();
    }
  }

  /** Begins to serve under the current leader, which may be this server. */
  serve(mode: ServingMode): void {
    const { leader, ghost } = this.#world;
    const newEpoch = this.epoch !== leader.epoch;
    this.mode = mode;
    this.epoch = leader.epoch;

    // A new leader's timeouts begin later than anything that it has heard as a learner.
    if (leader.server === this) this.owesReport = false;

    for (const { epoch, untilMs } of this.preVotes) {
      if (epoch < leader.epoch) ghost.floorMs = Math.max(ghost.floorMs, untilMs);
    }

    this.gate.roleStarted(leader.server === this ? leader.upstream() : this.#learnerUpstream(mode));

    // In the same epoch, the leader may still have an unanswered write.
    const { connection } = this;
    if (connection?.write?.isSubmitted && !newEpoch) {
      this.#end(connection);
    } else if (connection?.write && !connection.awaitsMove) {
      this.#forward(connection);
    }
    this.gate.resubmitted({ newEpoch });
  }

  preVote(epoch: number): void {
    const { nowMs, ghost } = this.#world;
    this.floor.preVoted(epoch as Epoch);
    this.preVotes.push({ epoch, untilMs: nowMs + SYNC_LIMIT_MS });
    ghost.excusedUntilMs = nowMs + SYNC_LIMIT_MS;
  }

  #learnerUpstream(mode: ServingMode): Upstream {
    const report = (sessions: readonly ActiveSession[], isRenewal: boolean): void => {
      const timeoutMs = sessions.at(-1)?.timeoutMs ?? null;
      if (timeoutMs !== null) this.owesReport = false;
      if (timeoutMs !== null || isRenewal) this.#send({ type: "report", timeoutMs, isRenewal });
    };
    const authority: AuthorityLink = {
      revalidate: (_, timeoutMs) => this.#send({ type: "revalidate", timeoutMs }),
      keepAlive: (sessions) => report(sessions, false),
      renew: (sessions) => report(sessions, true),
    };

    return Object.freeze({
      serverId: this.id,
      mode,
      asksQuorum: true,
      preparesKeeperWrites: false,
      authority,
      submit: (request) => {
        const appliedZxid = zxidAt(this.applied - 1);
        this.#send({ type: "request", request: { ...request, appliedZxid } });
      },
      sync: () => {},
    } satisfies Upstream);
  }

  /** A leader without a quorum answers nothing. */
  #send(message: Upward): void {
    if (this.isCurrent) this.upward.push(message);
  }

  // ---- from the leader

  receive(message: Downward): void {
    if (message.type === "commit") this.applyNext();
    if (message.type === "revalidated") this.gate.revalidated(SESSION, message.isAlive);
    if (message.type === "renewed") this.gate.renewed(message.expiring);
  }

  applyNext(): void {
    const txn = this.#changeTree();
    const { body } = txn;
    const { connection } = this;

    if (txn.sessionId === BYSTANDER) {
      this.gate.applied(txn, undefined);
      return;
    }

    this.gate.orphans.take(txn);
    if (connection?.write?.isSubmitted && connection.socket === txn.cxid) {
      this.#answerWrite(connection, body.type === OpCode.error ? body.err : ErrorCode.OK);
    }
    this.gate.applied(txn, connection);
  }

  /** Applies the next txn to the tree alone, and returns it. */
  #changeTree(): ModelTxn {
    const txn = this.#world.log[this.applied++]!;
    const { body, sessionId } = txn;

    if (body.type === OpCode.createSession) this.sessions.set(sessionId, body.timeOut);
    if (body.type === OpCode.closeSession) this.sessions.delete(sessionId);
    this.hasLock = (this.hasLock || txn.write === "lock") && !isClose(txn);
    return txn;
  }

  #answerWrite(connection: ModelConnection, error: number): void {
    const { ghost, nowMs } = this.#world;
    connection.write = null;
    connection.output = "response";
    connection.lastReplyMs = nowMs;

    if (error === ErrorCode.SESSIONMOVED) this.#end(connection);
    if (error === ErrorCode.SESSIONEXPIRED) {
      ghost.require("ExpiredOnlyIfClosed", this.#hasAppliedClose);
    }
  }

  // ---- from the client

  ping(connection: ModelConnection): void {
    this.#hear(connection);
    if (!connection.isServed) return;

    connection.output = connection.output === null ? "ping" : "response";
    connection.lastReplyMs = this.#world.nowMs;
  }

  write(connection: ModelConnection, kind: WriteKind): void {
    this.#hear(connection);
    if (!connection.isServed) return;

    const verdict = this.gate.fence.send(connection, { type: "WRITE" });
    if (verdict === "write.refuse") this.#end(connection);
    if (verdict !== "write.accept") return;

    connection.write = { kind, isSubmitted: false };
    if (!connection.awaitsMove) this.#forward(connection);
  }

  #hear(connection: ModelConnection): void {
    const { leader, ghost, nowMs } = this.#world;
    if (leader.server === this && this.isCurrent) ghost.leaderHears(nowMs);
    this.owesReport = this.mode === "follower" || this.mode === "observer";

    connection.lastActiveMs = nowMs;
    this.gate.heard(connection);
  }

  #forward({ socket: cxid, write }: ModelConnection): void {
    write!.isSubmitted = true;
    this.gate.submit(ownRequest(this.id, SESSION, OPS[write!.kind], { cxid, body: EPHEMERAL }));
  }

  #end(connection: ModelConnection): void {
    if (connection.write?.isSubmitted) this.gate.orphans.add(SESSION, connection.socket);
    if (this.connection === connection) this.bySession.delete(SESSION);
    this.owesReport = false;
    connection.close();
  }

  #clients(): Clients<ModelConnection> {
    const { ghost } = this.#world;
    const end = (connection: ModelConnection): void => this.#end(connection);

    return {
      bySession: this.bySession,
      all: () => [...this.bySession.values()],
      oldestUnreadSocket: () => Number.POSITIVE_INFINITY,
      attach: (connection) => this.bySession.set(SESSION, connection),
      confirm: (connection) => {
        ghost.require("ClosedStaysClosed", !this.#hasAppliedClose);
        connection.phase = "served";
        connection.output = "event";
      },
      read: (connection) => {
        if (connection.hasUnreadWrite) this.write(connection, "set");
        connection.hasUnreadWrite = false;
        this.gate.fence.send(connection, { type: "INPUT_EXHAUSTED" });
      },
      awaitMove: (connection) => {
        connection.awaitsMove = true;
      },
      moved: (connection) => {
        connection.awaitsMove = false;
        if (connection.write !== null) this.#forward(connection);
      },
      refuse: (connection) => {
        ghost.require("ExpiredOnlyIfClosed", ghost.isClosed);
        end(connection);
      },
      answerClose: (connection) => {
        connection.write = null;
        return true;
      },
      end,
      sendAway: end,
      turnAway: end,
    };
  }

  // ---- time

  /** Fires the timers that are due, and does the work of a half tick. */
  tick(): void {
    // A floor that has passed binds no later leader.
    this.preVotes = this.preVotes.filter(({ untilMs }) => untilMs > this.#world.nowMs);

    for (const [name, timer] of [...this.timers]) {
      if (timer.atMs > this.#world.nowMs || this.timers.get(name) !== timer) continue;
      this.timers.delete(name);
      timer.fire();
    }
    this.gate.leases.tick();
  }

  /** Ends a turn of the event loop as `ClientService.flush` does. */
  endTurn(): void {
    const { leases } = this.gate;
    this.#reportAndSend();
    if (leases.takeUrgency()) {
      leases.send({ type: "REPORT_DUE" });
      this.#reportAndSend();
    }
    this.gate.expireLocalSessions(this.#world.nowMs);

    const { connection } = this;
    if (!connection?.isServed) return;

    const { ghost, nowMs } = this.#world;
    if (!connection.isOpening) ghost.newestServed = Math.max(ghost.newestServed, connection.socket);

    const isQuiet = this.isCurrent && this.upward.length + this.downward.length === 0;
    const isAwaited =
      connection.output === "response" && nowMs < connection.lastReplyMs + CLIENT_WAITS_MS;
    ghost.require("ResponseIsSent", !(isQuiet && isAwaited));
  }

  #reportAndSend(): void {
    const { ghost, nowMs, connections, log } = this.#world;
    this.gate.leases.send({ type: "TURN_ENDED", minTimeoutMs: TIMEOUT_MS });

    const { connection } = this;
    if (!connection?.output || this.gate.leases.holdsOutput(connection)) return;

    // That call may have reset the connection, which discards its output.
    if (connection.phase === "closed") return;

    connection.output = null;
    connection.lastReplyMs = 0;

    // A client that has moved may know of its lock from another server.
    const isLocked = !ghost.isClosed && log.some(({ write }) => write === "lock");
    if (this.hasLock || (connection.awaitsMove && isLocked)) ghost.ownerIsAnswered(nowMs);
    ghost.require(
      "TimeoutIsLogged",
      connection.timeoutMs <= (this.sessions.get(SESSION) ?? TIMEOUT_MS),
    );
    connection.wasAnsweredAsOwner ||= this.hasLock;
    if (connection === connections.at(-1)) {
      connection.wasUsed = true;
      ghost.grantedMs = connection.timeoutMs;
    }
  }
}

export const isClose = ({ type, sessionId }: ModelTxn): boolean =>
  type === OpCode.closeSession && sessionId === SESSION;
