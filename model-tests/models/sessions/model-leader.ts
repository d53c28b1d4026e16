/**
 * The leader of one epoch in the searches `sessions`. Its authority and tracker are production's.
 * This class stands in for `Primary`, `Prepare` and Zab: a txn is committed in a step of its own,
 * and a quorum confirms the leadership immediately or never.
 */
import type { Epoch, Zxid } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import type { TxnBody } from "../../../src/common/protocol/txn.ts";
import { type Proposer, SessionAuthority } from "../../../src/server/sessions/authority.ts";
import type {
  AuthorityLink,
  Upstream,
  WriteRequest,
} from "../../../src/server/sessions/upstream.ts";
import { isClose, type ModelServer, type ServersWorld } from "./model-server.ts";
import {
  BYSTANDER,
  type ModelTxn,
  SESSION,
  TICK_MS,
  TIMEOUT_MS,
  type Upward,
  zxidAt,
} from "./vocabulary.ts";

interface LeadersWorld extends ServersWorld {
  readonly servers: readonly ModelServer[];
  commit(txn: ModelTxn): void;
}

/** A callback. Its `origin` stands for what it has captured, which the search cannot see. */
interface Task {
  readonly origin: string;
  readonly run: () => void;
}

const WRITE_KINDS = {
  [OpCode.setData]: "set",
  [OpCode.create]: "lock",
  [OpCode.closeSession]: "close",
} as const;

export class ModelLeader implements Proposer {
  readonly mayPropose = true;
  readonly mode: "leader" | "standalone";
  readonly epoch: Epoch;
  readonly server: ModelServer;
  readonly authority: SessionAuthority;

  /** False once the epoch has ended. The leader may not know that. */
  hasQuorum = true;

  /** False while requests wait for memory, or for a transfer of the leadership. */
  hasRoom = true;

  readonly proposals: ModelTxn[] = [];
  private held: Task[] = [];
  private readonly afterCommits: (Task & { readonly count: number })[] = [];

  /** Who has caused the step that is running. */
  #origin = "";
  readonly #world: LeadersWorld;

  constructor(epoch: number, server: ModelServer, world: LeadersWorld) {
    this.mode = world.bounds.servers === 1 ? "standalone" : "leader";
    this.epoch = epoch as Epoch;
    this.server = server;
    this.#world = world;
    world.ghost.leaderHears(world.nowMs);
    if (server.sessions.has(BYSTANDER)) world.ghost.bystanderHeardMs = world.nowMs;

    const options = {
      self: server.id,
      tickTimeMs: TICK_MS,
      floorMs: () => server.floor.remainingMs(this.epoch),
      database: { sessions: server.sessions, ephemeralOwners: () => [], ephemeralsOf: () => [] },
      gate: server.gate,
      environment: world.environment,
      counters: { sessionsExpired: 0 },
      logger: () => {},
      unexpected: () => world.ghost.require("NoComplaint", false),
    };
    this.authority = new SessionAuthority(options, this);
  }

  // ---- Proposer

  inOrder(run: () => void): void {
    if (this.hasRoom && this.held.length === 0) {
      run();
    } else {
      this.held.push({ origin: this.#origin, run });
    }
  }

  propose(request: WriteRequest): Zxid {
    const { sessionId, cxid, op } = request;
    const zxid = zxidAt(this.#world.log.length + this.proposals.length);
    const body = this.#prepare(request);
    const write = cxid > 0 && body.type === op ? WRITE_KINDS[op as keyof typeof WRITE_KINDS] : null;

    if (this.hasQuorum) {
      this.proposals.push({ sessionId, cxid, zxid, type: body.type, body, write } as ModelTxn);
    }
    return zxid;
  }

  afterQuorum(complete: () => void): void {
    if (this.hasQuorum) complete();
  }

  afterCommit(run: () => void): void {
    if (!this.hasQuorum) return;
    if (this.proposals.length === 0) return run();

    const state = this.authority.tracker.sessions.get(SESSION)?.stateName;
    const count = this.#world.log.length + this.proposals.length;
    this.afterCommits.push({ origin: `${this.#origin} ${state}`, run, count });
  }

  watchPings(): () => boolean {
    return () => this.hasQuorum;
  }

  /** Uses the tracker as `Prepare` does. */
  #prepare(request: WriteRequest): TxnBody {
    const { tracker } = this.authority;
    const { nowMs, log, ghost, bounds } = this.#world;
    const { op, cxid, owner } = request;

    if (request.sessionId === BYSTANDER) {
      ghost.bystanderExpires(nowMs);
      tracker.send(BYSTANDER, { type: "CLOSE_PROPOSED" });
      return { type: OpCode.closeSession, paths: null };
    }

    if (op === OpCode.createSession) {
      if (tracker.closed.has(SESSION)) return { type: OpCode.error, err: ErrorCode.SESSIONEXPIRED };

      const timeOut = request.body.readInt32BE();
      tracker.add("CREATE_PROPOSED", { sessionId: SESSION, timeoutMs: timeOut }, owner, nowMs);
      if (this.hasQuorum) ghost.leaderHears(nowMs);
      return { type: op, timeOut };
    }

    const err = op === OpCode.error ? ErrorCode.SESSIONMOVED : tracker.check(request);
    if (err === ErrorCode.SESSIONMOVED) return { type: OpCode.error, err };

    if (op === OpCode.closeSession) {
      if (cxid === 0 && this.hasQuorum) ghost.expiryIsProposed(nowMs);
      tracker.send(SESSION, { type: "CLOSE_PROPOSED" });
      return { type: op, paths: null };
    }

    const isClosed = [...log, ...this.proposals].some(isClose);
    const isLocal = bounds.session === "local" && !tracker.sessions.has(SESSION) && !isClosed;
    if (err === ErrorCode.OK || (isLocal && op !== OpCode.create)) return { type: op } as TxnBody;
    return { type: OpCode.error, err: isLocal ? ErrorCode.EPHEMERALONLOCALSESSION : err };
  }

  // ---- what servers send

  /** The role of the leader's own server. */
  upstream(): Upstream {
    const { authority, server } = this;
    const link: AuthorityLink = {
      revalidate: (id, timeoutMs) => {
        this.#origin = `revalidate ${server.id} ${timeoutMs}`;
        this.inOrder(() => this.#hear());
        authority.revalidate(id, timeoutMs);
      },
      keepAlive: (sessions) => {
        if (sessions.length > 0) this.#hear();
        authority.keepAlive(sessions);
      },
      renew: () => authority.renew(),
      touch: (id, timeoutMs) => {
        this.#hear();
        return authority.touch(id, timeoutMs);
      },
    };

    return Object.freeze({
      serverId: server.id,
      mode: this.mode,
      asksQuorum: true,
      preparesKeeperWrites: false,
      authority: link,
      submit: (request) => this.#submit(request),
      sync: () => {},
    } satisfies Upstream);
  }

  /** Does what ACKEPOCH and NEWLEADER do to the floors. */
  exchangeFloors(learner: ModelServer): void {
    const { epoch, server } = this;
    server.floor.learnerSaid(epoch, learner.floor.remainingMs(epoch));
    this.authority.applyFloor();
    learner.floor.leaderSaid(epoch, server.floor.remainingMs(epoch));
  }

  /** Does what `LeaderRole` does with a learner's packet. */
  receive(from: ModelServer, message: Upward): void {
    const { authority } = this;
    if (message.type === "request") return this.#submit(message.request);

    // An answer is lost if the link has been replaced.
    const { downward } = from;
    const { timeoutMs } = message;

    if (message.type === "revalidate") {
      this.#origin = `revalidate ${from.id} ${timeoutMs}`;
      this.inOrder(() => this.#hear());
      authority.move({ sessionId: SESSION, timeoutMs: message.timeoutMs }, from.id, (isAlive) =>
        downward.push({ type: "revalidated", isAlive }),
      );
      return;
    }

    if (timeoutMs !== null) {
      this.#hear();
      authority.touch(SESSION, timeoutMs, from.id);
    }
    if (message.isRenewal) {
      const { namesExpired = true } = this.#world.bounds;
      authority.confirm((expiring) =>
        downward.push({ type: "renewed", expiring: namesExpired ? expiring : null }),
      );
    }
  }

  hearBystander(): void {
    this.#world.ghost.bystanderHeardMs = this.#world.nowMs;
    this.authority.touch(BYSTANDER, TIMEOUT_MS, this.server.id);
  }

  #hear(): void {
    if (this.hasQuorum) this.#world.ghost.leaderHears(this.#world.nowMs);
  }

  #submit(request: WriteRequest): void {
    const { op, cxid, owner, appliedZxid } = request;
    this.#origin = `request ${op} ${cxid} ${owner} ${appliedZxid}`;
    this.inOrder(() => this.propose(request));
  }

  // ---- Zab

  /** Commits the oldest proposal. */
  commit(): void {
    const world = this.#world;
    const txn = this.proposals.shift()!;
    world.commit(txn);

    for (const learner of world.servers) {
      if (learner !== this.server && learner.isCurrent) learner.downward.push({ type: "commit" });
    }
    this.authority.committed(txn);
    this.server.applyNext();

    while ((this.afterCommits[0]?.count ?? Number.POSITIVE_INFINITY) <= world.log.length) {
      this.afterCommits.shift()!.run();
    }
  }

  /** Does what `Primary.continueRequests` does. */
  endTurn(): void {
    if (!this.hasQuorum) return;

    this.authority.expireDue();
    while (this.hasRoom && this.held.length > 0) {
      const { origin, run } = this.held.shift()!;
      this.#origin = origin;
      run();
    }
  }
}
