import type { ServerId, SessionId } from "../../../spec/vocabulary.ts";
import { JuteError, JuteReader } from "../../common/protocol/jute/jute-reader.ts";
import { keeperMultiTypes } from "../../common/protocol/keeper.ts";
import { readParts } from "../../common/protocol/multi.ts";
import { CreateFlags, KeeperOpCode, OpCode } from "../../common/protocol/opcodes.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import type { GateOptions } from "./gate-options.ts";
import { SessionTracker } from "./session-tracker.ts";
import { type ActiveSession, creationOf, type Upstream, type WriteRequest } from "./upstream.ts";

/** A local session has only one server, whose id does not matter. */
const HERE = 0 as ServerId;

/** What a local session's end does to its client. */
export interface LocalSessionEnds {
  /**
   * Answers the client's closeSession; returns false if earlier requests must be answered first.
   */
  tryClose(id: SessionId): boolean;
  expired(id: SessionId): void;
}

type LocalOptions = Pick<GateOptions<unknown>, "settings" | "environment">;

/**
 * Sessions that only this server knows, so that creating and closing them takes no txn
 * (`localSessionsEnabled`; ZooKeeper's LocalSessionTracker and UpgradeableSessionTracker). A server
 * without a leader can create only such sessions.
 *
 * Before a local session creates its first ephemeral znode, it is *upgraded* to a session of the
 * ensemble, because every server must know when to delete that znode.
 */
export class LocalSessions {
  readonly #options: LocalOptions;
  readonly #ends: LocalSessionEnds;

  /** The local sessions, and those whose upgrade is not committed yet. */
  private readonly tracker: SessionTracker;

  constructor(options: LocalOptions, ends: LocalSessionEnds) {
    this.#options = options;
    this.#ends = ends;
    this.tracker = new SessionTracker({
      tickTimeMs: options.settings.tickTimeMs,
      perform: (_, id) => ends.expired(id),
    });
  }

  get size(): number {
    return this.tracker.sessions.size;
  }

  /** Whether the session is local. One that is being upgraded is not. */
  has(id: SessionId): boolean {
    return this.tracker.sessions.get(id)?.stateName === "local.private";
  }

  /** Whether the session is local, or this server is upgrading it. */
  isHomeOf(id: SessionId): boolean {
    return this.tracker.sessions.has(id);
  }

  timeoutOf(id: SessionId): number | undefined {
    return this.tracker.sessions.get(id)?.timeoutMs;
  }

  create(session: ActiveSession): void {
    this.tracker.add("KEPT_LOCAL", session, HERE, this.#nowMs);
  }

  /** The client has reconnected. Returns whether its session is local. */
  resume(session: ActiveSession): boolean {
    return this.tracker.resume(session, HERE, this.#nowMs);
  }

  touch(id: SessionId, timeoutMs: number): void {
    this.tracker.touch(id, timeoutMs, HERE, this.#nowMs);
  }

  /** An upgrade that is not applied by now may be lost, so the next write asks for it again. */
  roleStarted(): void {
    for (const id of this.tracker.sessions.keys()) this.tracker.send(id, { type: "ROLE_STARTED" });
  }

  /**
   * Looks at a write before it goes to the leader, and upgrades its session if the write needs
   * that. Returns true if the write was a closeSession, and is answered already.
   */
  intercept(request: WriteRequest, upstream: Upstream): boolean {
    const { op, sessionId, owner } = request;
    const session = this.tracker.sessions.get(sessionId);
    if (session === undefined) return false;

    if (op === OpCode.closeSession) {
      // Behind unanswered requests, a closeSession goes to the leader, whose txn keeps the order.
      const isAnswered = this.has(sessionId) && this.#ends.tryClose(sessionId);
      if (isAnswered) this.tracker.send(sessionId, { type: "CLOSED_HERE" });
      return isAnswered;
    }

    const mayUpgrade =
      this.#options.settings.localSessionsUpgradingEnabled && upstream.mode !== "read-only";
    if (
      mayUpgrade &&
      createsEphemeral(request) &&
      this.tracker.send(sessionId, { type: "UPGRADED" })
    ) {
      upstream.submit(creationOf({ sessionId, timeoutMs: session.timeoutMs }, owner));
    }
    return false;
  }

  /** A createSession or closeSession was applied, so the ensemble knows its session. */
  applied({ sessionId, type }: Txn): void {
    const isCreation = type === OpCode.createSession;
    this.tracker.send(sessionId, { type: isCreation ? "SESSION_OPENED" : "SESSION_CLOSED" });
  }

  /**
   * Ends these sessions, because this server cannot rule out that one of their unanswered writes
   * still reaches the leader. The leader could not refuse that write, because no txn records the
   * new connection of a local session.
   */
  lostWritesOf(sessionIds: Iterable<SessionId>): void {
    for (const id of sessionIds) this.tracker.send(id, { type: "WRITE_LOST" });
  }

  /** Ends the local sessions whose deadlines have passed. `nowMs` is monotonic. */
  expire(nowMs: number): void {
    while (this.tracker.mayHaveDue(nowMs)) this.tracker.expireNext(nowMs);
  }

  get #nowMs(): number {
    return this.#options.environment.monotonicMs();
  }
}

/** Whether the flags of a create ask for an ephemeral znode. */
export function isEphemeral(flags: number): boolean {
  return flags === CreateFlags.ephemeral || flags === CreateFlags.ephemeralSequential;
}

/** The ops of a multi that can create an ephemeral znode. */
const MAY_BE_EPHEMERAL: readonly number[] = [
  OpCode.create,
  OpCode.create2,
  KeeperOpCode.createIfNotExists,
];

/** Whether the write would create an ephemeral znode. An invalid record creates none. */
function createsEphemeral({ op, body }: WriteRequest): boolean {
  // The flags are at the end of the record.
  if (op === OpCode.create || op === OpCode.create2) {
    return body.length >= 4 && isEphemeral(body.readInt32BE(body.length - 4));
  }

  if (op !== OpCode.multi) return false;

  try {
    const ops = readParts(new JuteReader(body, 0, body.length), keeperMultiTypes);
    return ops.some(
      (part) => "flags" in part && MAY_BE_EPHEMERAL.includes(part.type) && isEphemeral(part.flags),
    );
  } catch (error) {
    if (error instanceof JuteError) return false;
    throw error;
  }
}
