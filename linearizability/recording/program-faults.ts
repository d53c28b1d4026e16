/**
 * The faults that the recording proxies can cause for a program, while the servers stay healthy.
 * They need to understand the traffic: which answer belongs to a write, and who holds a lock.
 * nemeses/program.ts decides when they happen.
 */
import type { KeeperOperation, Operation, SubResult } from "../history/format.ts";
import { isWrite, Op } from "../history/operations.ts";

/** An open connection of the program that has a session. */
export interface LiveConnection {
  readonly session: string;
  readonly timeoutMs: number;
  reset(): void;
}

/** A session to cut off. */
export interface Victim extends LiveConnection {
  /** The ephemeral node for which it was chosen; null if no session has one. */
  readonly owns: string | null;
}

interface Ephemeral {
  readonly session: string;

  /** Whether it looks like a lock: it is sequential, or another session has asked for it. */
  isContended: boolean;
}

export class ProgramFaults {
  readonly connections = new Set<LiveConnection>();

  /** The sessions whose handshakes the proxies refuse. */
  readonly #cutOff = new Set<string>();

  /** By path, oldest first. */
  readonly #ephemerals = new Map<string, Ephemeral>();

  /** The kinds of writes that the program has made, and whether the next one loses its answer. */
  readonly #losesNext = new Map<string, boolean>();
  #losesNewKinds = false;

  /**
   * The next successful write of each kind loses its answer. So each of a program's writes is
   * tried, and its retry gets through.
   * @returns a function that spares new kinds again. The known ones keep their turn, because some
   *     writes, such as a registration, are repeated only after an expiry.
   */
  loseAnswers(): () => void {
    for (const kind of this.#losesNext.keys()) this.#losesNext.set(kind, true);
    this.#losesNewKinds = true;
    return () => {
      this.#losesNewKinds = false;
    };
  }

  /** Whether the answer to this operation, which has succeeded, must not reach the program. */
  losesAnswerTo(operation: Operation): boolean {
    const changesTree = isWrite(Op[operation.op]) && operation.op !== "closeSession";
    if (!changesTree) return false;

    const kind = partsOf(operation).map(kindOf).join();
    const loses = this.#losesNext.get(kind) ?? this.#losesNewKinds;
    this.#losesNext.set(kind, false);
    return loses;
  }

  /** Ends the session's connections, and refuses new ones. Returns a function that ends this. */
  cutOff(session: string): () => void {
    this.#cutOff.add(session);
    for (const connection of this.connections) {
      if (connection.session === session) connection.reset();
    }
    return () => void this.#cutOff.delete(session);
  }

  isCutOff(session: string): boolean {
    return this.#cutOff.has(session);
  }

  /**
   * The session that most likely leads or holds a lock. In the usual recipes, that is the owner of
   * the oldest ephemeral node among those for which sessions compete.
   */
  victim(): Victim | null {
    const bySession = new Map([...this.connections].map((live) => [live.session, live]));
    const owned = [...this.#ephemerals].filter(([, { session }]) => bySession.has(session));

    const [path, node] = owned.find(([, { isContended }]) => isContended) ?? owned[0] ?? [];
    const connection = node ? bySession.get(node.session) : [...this.connections].at(-1);
    return connection === undefined ? null : { ...connection, owns: path ?? null };
  }

  /** Follows the ephemeral nodes. `result` is null if the operation has failed. */
  answered(session: string, operation: Operation, result: object | null): void {
    const { results = [result] } = (result ?? {}) as { results?: readonly (SubResult | null)[] };

    for (const [at, { op, args }] of partsOf(operation).entries()) {
      if (!("path" in args)) continue;

      const known = this.#ephemerals.get(args.path);
      if (known !== undefined && known.session !== session) known.isContended = true;
      if (result === null || (op !== "create" && op !== "delete")) continue;

      const path = (results[at] as SubResult | undefined)?.path ?? args.path;
      this.#ephemerals.delete(path);
      if (op === "create" && args.mode.startsWith("ephemeral")) {
        this.#ephemerals.set(path, { session, isContended: args.mode === "ephemeralSequential" });
      }
    }
  }
}

function partsOf(operation: Operation): readonly (Operation | KeeperOperation)[] {
  const isMulti = operation.op === "multi" || operation.op === "keeperMulti";
  return isMulti ? operation.args.ops : [operation];
}

/** Paths that differ only in names with numbers or random ids come from the same line of code. */
function kindOf({ op, args }: Operation | KeeperOperation): string {
  const names = "path" in args ? args.path.split("/") : [];
  const pattern = names.map((name) => (/\d/.test(name) ? "*" : name)).join("/");
  return `${op} ${"mode" in args ? args.mode : ""} ${pattern}`;
}
