import type { ServerId, SessionId } from "../../../spec/vocabulary.ts";
import { JuteError, JuteReader } from "../../common/protocol/jute/jute-reader.ts";
import { keeperMultiTypes } from "../../common/protocol/keeper.ts";
import { readParts } from "../../common/protocol/multi.ts";
import { CreateFlags, KeeperOpCode, OpCode } from "../../common/protocol/opcodes.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import type { GateOptions } from "./gate-options.ts";
import { SessionTracker } from "./session-tracker.ts";
import { type ActiveSession, creationOf, type Upstream, type WriteRequest } from "./upstream.ts";

/** What a local session's end does to its client. */
export interface LocalSessionEnds {
  /**
   * Answers the client's closeSession; returns false if earlier requests must be answered first.
   */
  tryClose(id: SessionId): boolean;
  expired(id: SessionId): void;
}

type LocalOptions = Pick<GateOptions<unknown>, "settings" | "database" | "environment"> & {
  readonly clients: { readonly bySession: ReadonlyMap<SessionId, unknown> };
};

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

  /**
   * Tracked sessions whose closeSession went to the leader. If the next role starts with a
   * snapshot, nothing shows whether that txn was committed, so they count as closed then.
   */
  private readonly closing = new Set<SessionId>();

  constructor(options: LocalOptions, ends: LocalSessionEnds) {
    this.#options = options;
    this.#ends = ends;
    this.tracker = new SessionTracker({ tickTimeMs: options.settings.tickTimeMs });
  }

  get size(): number {
    return this.tracker.size;
  }

  /** Whether the session is local. One that is being upgraded is not. */
  has(sessionId: SessionId): boolean {
    return this.tracker.isLocal(sessionId);
  }

  create({ sessionId, timeoutMs }: ActiveSession, owner: ServerId): void {
    this.tracker.create(sessionId, timeoutMs, owner, this.#options.environment.monotonicMs());
    this.tracker.keepLocal(sessionId);
  }

  /** The client has reconnected. Returns whether its session is local. */
  resume({ sessionId, timeoutMs }: ActiveSession, owner: ServerId): boolean {
    const nowMs = this.#options.environment.monotonicMs();
    return this.has(sessionId) && this.tracker.revalidate(sessionId, timeoutMs, owner, nowMs);
  }

  touch(sessionId: SessionId, timeoutMs: number): void {
    this.tracker.touch(sessionId, timeoutMs, this.#options.environment.monotonicMs());
  }

  roleStarted(): void {
    const { clients, database } = this.#options;

    // The unanswered writes of a client that is still connected are submitted again. One of them
    // may need an upgrade, so its session must still be known.
    for (const id of this.closing) {
      if (clients.bySession.has(id)) continue;

      this.closing.delete(id);
      this.tracker.forget(id);
    }

    // The last leader may or may not have committed an upgrade. If not, the session is local again.
    for (const { id } of [...this.tracker.views()]) {
      if (database.sessions.has(id)) {
        this.tracker.forget(id);
      } else if (!this.tracker.isLocal(id)) {
        this.tracker.keepLocal(id);
      }
    }
  }

  /**
   * Looks at a write before it goes to the leader, and upgrades its session if the write needs
   * that. Returns true if the write was a closeSession, and is answered already.
   */
  intercept(request: WriteRequest, upstream: Upstream): boolean {
    const { op, sessionId, owner } = request;

    if (this.has(sessionId)) {
      // Behind unanswered requests, a closeSession goes to the leader, whose txn keeps the order.
      if (op === OpCode.closeSession && this.#ends.tryClose(sessionId)) {
        this.closing.delete(sessionId);
        this.tracker.forget(sessionId);
        return true;
      }

      const mayUpgrade =
        this.#options.settings.localSessionsUpgradingEnabled && upstream.mode !== "read-only";
      if (mayUpgrade && createsEphemeral(request)) {
        const timeoutMs = this.tracker.upgrade(sessionId);
        upstream.submit(creationOf({ sessionId, timeoutMs }, owner));
      }
    }

    if (op === OpCode.closeSession && this.tracker.has(sessionId)) this.closing.add(sessionId);
    return false;
  }

  /** A createSession or closeSession was applied, so the ensemble knows its session. */
  applied({ sessionId }: Txn): void {
    this.closing.delete(sessionId);
    this.tracker.forget(sessionId);
  }

  /**
   * Ends these sessions, because this server cannot rule out that one of their unanswered writes
   * still reaches the leader. The leader could not refuse that write, because no txn records the
   * new connection of a local session.
   */
  lostWritesOf(sessionIds: Iterable<SessionId>): void {
    for (const id of sessionIds) this.tracker.forget(id);
  }

  /** Ends the local sessions whose deadlines have passed. `nowMs` is monotonic. */
  expire(nowMs: number): void {
    for (const id of this.tracker.expire(nowMs)) {
      this.tracker.forget(id);
      this.#ends.expired(id);
    }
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
