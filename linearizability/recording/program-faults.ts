/**
 * The faults that the recording proxies can cause for a program, while the servers stay healthy.
 * They need to understand the traffic: which answer belongs to a write, and who holds a lock.
 * nemeses/program.ts decides when they happen.
 */
import type { TappedConnection } from "../../harness/processes/network/link.ts";
import type { KeeperOperation, Operation, SubResult } from "../history/format.ts";
import { isWrite, Op } from "../history/operations.ts";

export interface ProgramSession {
  readonly session: string;
  readonly timeoutMs: number;
}

/** An open connection of the program that has a session. */
export interface LiveConnection extends ProgramSession, TappedConnection {
  readonly server: number;
}

/** A session to cut off. */
export interface Victim extends ProgramSession {
  /** The ephemeral node for which it was chosen; null if no session has one. */
  readonly owns: string | null;
}

interface Ephemeral {
  readonly session: string;

  readonly isSequential: boolean;

  /** Whether another session has tried to create it, or has watched it. */
  isContended: boolean;
}

export class ProgramFaults {
  readonly connections = new Set<LiveConnection>();

  /** Whether the program has opened a session yet. */
  hasBegun = false;

  /** The id of the program's group of processes; undefined if it was started elsewhere. */
  processGroup: number | undefined;

  /** Set by the nemesis expire-session, when it is through all sessions. */
  hasExpiredAll = false;

  /**
   * If a create finds no parent, a library creates the parents and tries again, all in one call.
   * Several lost answers in one call use up its retries, and end every program with one of
   * Curator's locks at its start. So these parents usually keep their answers.
   */
  sparesParents = true;

  /** By id: the sessions that were not closed, and until when each can outlast its connection. */
  readonly #sessions = new Map<string, ProgramSession & { untilMs: number }>();

  /** By session: the only servers that it can reach. The proxies refuse its other handshakes. */
  #reachable: ReadonlyMap<string, readonly number[]> = new Map();

  /** By path, oldest first. */
  readonly #ephemerals = new Map<string, Ephemeral>();

  /** The kinds of requests that the program has made, and whether the next one loses its answer. */
  readonly #losesNext = new Map<string, boolean>();
  #losesNewKinds = false;
  #lastLossMs = Number.NEGATIVE_INFINITY;

  /** The kinds of writes whose next request is lost. */
  readonly #losesNextRequest = new Set<string>();

  /** The paths of creates that have found no parent, and have not been sent again yet. */
  readonly #awaitingParents = new Set<string>();

  // ---- lost answers

  /**
   * The next successful write of each kind loses its answer, and so does the next read that sets a
   * watch. So each of them is tried, and its retry gets through.
   */
  loseAnswers(): void {
    for (const kind of this.#losesNext.keys()) this.#losesNext.set(kind, true);
    this.#losesNewKinds = true;
  }

  /** The known kinds keep their turn, however late they come again. */
  spareNewKinds(): void {
    this.#losesNewKinds = false;

    // An expiry clears away what a lost registration has left, perhaps before the program notices.
    // So the registration after the expiry is tried too.
    if (this.hasExpiredAll) return;
    for (const kind of this.#losesNext.keys()) {
      if (kind.includes("create ephemeral")) this.#losesNext.set(kind, true);
    }
  }

  /** No more answers are lost, so that the program can make its last checks. */
  spareAnswers(): void {
    this.#losesNewKinds = false;
    this.#losesNext.clear();
    this.#losesNextRequest.clear();
  }

  get msSinceLoss(): number {
    return performance.now() - this.#lastLossMs;
  }

  /** Whether the answer to this operation, which has succeeded, must not reach the program. */
  losesAnswerTo(operation: Operation): boolean {
    if (!changesTree(operation) && !setsWatch(operation)) return false;
    if (this.sparesParents && this.#createsMissingParent(operation)) return false;

    const kind = kindOf(operation);
    const loses = this.#losesNext.get(kind) ?? this.#losesNewKinds;
    this.#losesNext.set(kind, false);
    if (loses) this.#lastLossMs = performance.now();
    return loses;
  }

  #createsMissingParent({ op, args }: Operation): boolean {
    if (op !== "create") return false;
    return [...this.#awaitingParents].some((path) => path.startsWith(`${args.path}/`));
  }

  refused({ op, args }: Operation, err: string): void {
    if (op === "create" && err === "NONODE") this.#awaitingParents.add(args.path);
  }

  // ---- lost requests

  /** Of each kind of write that the program has made, the next request reaches no server. */
  loseRequests(): void {
    for (const kind of this.#losesNext.keys()) this.#losesNextRequest.add(kind);
  }

  /** Whether this request must not reach its server. */
  losesRequest(operation: Operation): boolean {
    if (!changesTree(operation) || this.#createsMissingParent(operation)) return false;

    const loses = this.#losesNextRequest.delete(kindOf(operation));
    if (loses) this.#lastLossMs = performance.now();
    return loses;
  }

  // ---- sessions

  connected(connection: LiveConnection): void {
    const { session, timeoutMs } = connection;
    this.hasBegun = true;
    this.connections.add(connection);
    this.#sessions.set(session, { session, timeoutMs, untilMs: 0 });

    // Its handshake was on the way when the session was cut off.
    if (!this.admits(session, connection.server)) queueMicrotask(() => connection.reset());
  }

  disconnected(connection: LiveConnection): void {
    this.connections.delete(connection);

    const known = this.#sessions.get(connection.session);
    if (known !== undefined) known.untilMs = performance.now() + known.timeoutMs;
  }

  /** The program's sessions, including those that are just between two connections. */
  sessions(): ProgramSession[] {
    const connected = new Set([...this.connections].map(({ session }) => session));
    return [...this.#sessions.values()].filter(
      ({ session, untilMs }) => connected.has(session) || untilMs > performance.now(),
    );
  }

  /**
   * Until the next call, each of these sessions can reach only the given servers. Its connections
   * to the others are ended, and new ones are refused.
   */
  confine(reachable: Iterable<readonly [session: string, servers: readonly number[]]>): void {
    this.#reachable = new Map(reachable);
    for (const connection of this.connections) {
      if (!this.admits(connection.session, connection.server)) connection.reset();
    }
  }

  admits(session: string, server: number): boolean {
    return this.#reachable.get(session)?.includes(server) ?? true;
  }

  /**
   * The session that most likely leads or holds a lock. In the usual recipes, that is the owner of
   * the oldest ephemeral node among those for which sessions compete.
   */
  victim(): Victim | null {
    const bySession = new Map(this.sessions().map((live) => [live.session, live]));
    const owned = [...this.#ephemerals].filter(([, { session }]) => bySession.has(session));

    const [path, node] =
      owned.find(([, { isContended }]) => isContended) ??
      owned.find(([, { isSequential }]) => isSequential) ??
      owned[0] ??
      [];
    const connection = node ? bySession.get(node.session) : [...this.connections].at(-1);
    return connection === undefined ? null : { ...connection, owns: path ?? null };
  }

  requested(operation: Operation): void {
    for (const { op, args } of partsOf(operation)) {
      if (op === "create") this.#awaitingParents.delete(args.path);

      // A node that is being deleted is no longer held, and the answer may never come.
      if (op === "delete") this.#ephemerals.delete(args.path);
    }
  }

  /** Follows sessions and ephemeral nodes. `result` is null if the operation has failed. */
  answered(session: string, operation: Operation, result: object | null): void {
    if (operation.op === "closeSession") this.#sessions.delete(session);

    const { results = [result] } = (result ?? {}) as { results?: readonly (SubResult | null)[] };

    for (const [at, { op, args }] of partsOf(operation).entries()) {
      if (!("path" in args)) continue;

      const known = this.#ephemerals.get(args.path);
      const competes = op === "create" || setsWatch(operation);
      if (competes && known !== undefined && known.session !== session) known.isContended = true;
      if (result === null || op !== "create") continue;

      const path = (results[at] as SubResult | undefined)?.path ?? args.path;
      this.#ephemerals.delete(path);
      if (args.mode.startsWith("ephemeral")) {
        const isSequential = args.mode === "ephemeralSequential";
        this.#ephemerals.set(path, { session, isSequential, isContended: false });
      }
    }
  }
}

function partsOf(operation: Operation): readonly (Operation | KeeperOperation)[] {
  const isMulti = operation.op === "multi" || operation.op === "keeperMulti";
  return isMulti ? operation.args.ops : [operation];
}

/** Paths that differ only in names with numbers or random ids come from the same line of code. */
function kindOf(operation: Operation): string {
  // Nodes such as `shard1` and `shard2` are few, so a write to each of them can be tried.
  const generated = operation.op === "setData" ? /\d.*\d/ : /\d/;

  const kinds = partsOf(operation).map(({ op, args }) => {
    const names = "path" in args ? args.path.split("/") : [];
    const pattern = names.map((name) => (generated.test(name) ? "*" : name)).join("/");
    const isConditional = "version" in args && args.version >= 0;
    return `${op} ${"mode" in args ? args.mode : ""} ${pattern} ${isConditional}`;
  });
  return kinds.join();
}

function changesTree({ op }: Operation): boolean {
  return isWrite(Op[op]) && op !== "closeSession";
}

function setsWatch({ args }: Operation): boolean {
  return "watch" in args && args.watch === true;
}
