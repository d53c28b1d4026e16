/** What the refinement check knows about the sessions of a run. All its mappings share it. */
import type { SessionId } from "../../spec/vocabulary.ts";
import type { Histories } from "./abstract-state/histories.ts";
import { EMPTY } from "./abstract-state/histories.ts";
import type { SessionTxn } from "./abstract-state/interpretation.ts";

/** A write on its way to the leader, with the parameters of the action `forward`. */
export interface Forwarded {
  readonly e: number;
  readonly c: number;
  readonly g: number;
}

/** A session whose createSession a leader has proposed. */
export class GlobalSession {
  readonly id: SessionId;
  readonly number: number;

  /** The histories that end in its creation, a move or its close, in the order of proposal. */
  readonly fences: number[] = [];

  /** Whether any server has shown its creation. Until then, it may be local. */
  isCommitted = false;

  /** Whether its leases are checked: until its client closes it, or changes its timeout. */
  hasLeases = true;

  constructor(id: SessionId, number: number) {
    this.id = id;
    this.number = number;
  }
}

export class Sessions {
  /** By number, and by id. */
  readonly all: GlobalSession[] = [];
  readonly timeoutsMs: number[] = [];
  readonly #byId = new Map<SessionId, GlobalSession>();

  readonly txns = new Map<number, SessionTxn>();

  /**
   * What the guards' quantifiers over histories range over. Each is about the fences of one
   * session, so these are those of the session that `focus` was last called for.
   */
  readonly quantified: number[] = [];

  /** By session and xid: the writes that servers have forwarded; null for a local session's. */
  readonly forwarded = new Map<string, (Forwarded | null)[]>();

  /** The shortest timeout that a client has asked for, perhaps before its session was global. */
  readonly shortestAskedMs = new Map<SessionId, number>();

  /** Sessions that their clients have closed. A deposed leader may still propose their upgrade. */
  readonly closed = new Set<SessionId>();

  readonly #histories: Histories;
  #isStopped = false;

  constructor(histories: Histories) {
    this.#histories = histories;
  }

  /** undefined for a session that is not checked. */
  get(id: SessionId): GlobalSession | undefined {
    return this.#byId.get(id);
  }

  /** The number of the session, if its leases are checked. */
  leased(id: SessionId): number | undefined {
    const session = this.get(id);
    return session?.hasLeases ? session.number : undefined;
  }

  /** A createSession is proposed, perhaps not for the first time. */
  add(id: SessionId, timeoutMs: number): GlobalSession | undefined {
    if (this.#isStopped || this.#byId.has(id)) return this.get(id);

    const session = new GlobalSession(id, this.all.length);
    this.all.push(session);
    this.timeoutsMs.push(timeoutMs);
    this.#byId.set(id, session);
    return session;
  }

  /** To be called before an action whose guards are about this session. */
  focus({ fences }: GlobalSession): void {
    this.quantified.splice(0, this.quantified.length, ...fences);
  }

  /** The last fence of the session in this history; the empty history if it has none. */
  lastFenceIn({ fences }: GlobalSession, history: number): number {
    return fences.findLast((fence) => this.#histories.isPrefix(fence, history)) ?? EMPTY;
  }

  /** Stops checking sessions, because an assumption of the proof no longer holds. */
  stop(): void {
    this.#isStopped = true;
    this.#byId.clear();
  }
}
