/**
 * The writes of `lease.zk`, which servers refuse once the lock is lost. This is the idea of
 * Chubby's sequencers (Burrows, OSDI 2006, section 2.4).
 *
 * The holder of a lock may be frozen for longer than its session lasts, and then go on writing
 * while another client holds the lock. So each write is sent as a multi that also checks that the
 * holder's own nodes exist. No other client holds the lock while they exist, and their names are
 * never used again.
 */
import { OBJECTS, requireType, VERSION } from "./arguments.ts";
import { LeaseLost, ZooKeeperError } from "./errors.ts";
import {
  ANY_VERSION,
  type CreateWithParents,
  type Data,
  type TransactionOp,
} from "./operations.ts";
import { parentOf } from "./paths.ts";
import type { MultiResult } from "./replies.ts";
import type { BasicOperations } from "./trees.ts";

/** Ties writes to a lock, a permit or a leadership. */
export interface Guard {
  /** The paths of the holder's nodes. */
  readonly nodes: readonly string[];
  /** Returns why the lease has ended; null as long as the client believes that it holds. */
  loss(): LeaseLost | null;
}

type Write = (zk: BasicOperations, guard: Guard, ...args: never[]) => Promise<unknown>;

const NOT_IN_A_MULTI =
  "it cannot be part of the multi that checks the lock. " +
  "Call it on the client itself, where the lock does not protect it";

/** Returns a replacement for a write that cannot be guarded, which always throws. */
function refused(name: string, reason: string): () => never {
  return () => {
    throw new TypeError(`lease.zk cannot run ${name}, because ${reason}`);
  };
}

/**
 * The replacements for the client's writes under a guard. `set`, `update`, `deleteAll` and `create`
 * with `parents` are made of these writes, so they are guarded too.
 * @internal
 */
export const GUARDED_WRITES = {
  create(zk, guard, path: string, data: Data = null, options: CreateWithParents = {}) {
    // This comes back here for each of the requests that it takes.
    if (options?.parents === true) return zk.create(path, data, options);

    // The ops of a multi do not know the option `parents`.
    const nodeOptions = options?.parents === false ? { ...options, parents: undefined } : options;
    return single(zk, guard, { type: "create", path, data, options: nodeOptions }).then(
      (created) => created.path,
    );
  },

  delete: (zk, guard, path: string, version: number = ANY_VERSION) =>
    single(zk, guard, { type: "delete", path, version }).then(() => {}),

  setData: (zk, guard, path: string, data: Data, version: number = ANY_VERSION) =>
    single(zk, guard, { type: "setData", path, data, version }).then(({ stat }) => stat),

  check(zk, guard, path: string, version: number) {
    requireType("version", version, VERSION);
    return single(zk, guard, { type: "check", path, version }).then(() => {});
  },

  multi,

  create2: refused("create2", "a multi returns no stat for a new node. Use create instead"),
  setAcl: refused("setAcl", NOT_IN_A_MULTI),
  reconfig: refused("reconfig", NOT_IN_A_MULTI),
} satisfies Record<string, Write>;

/** Executes one op under the guard, and returns its result. */
function single<O extends TransactionOp>(zk: BasicOperations, guard: Guard, op: O) {
  return multi(zk, guard, [op]).then(
    ([result]) => result as Extract<MultiResult, { type: O["type"] }>,
  );
}

/**
 * Executes the ops together with a check of each of the holder's nodes. The caller sees neither the
 * checks nor their results.
 */
function multi(
  zk: BasicOperations,
  guard: Guard,
  ops: readonly TransactionOp[],
): Promise<readonly MultiResult[]> {
  requireType("ops", ops, OBJECTS);
  const count = ops.length;

  // The checks come last, because an error without a reply names the path of the first op.
  const checks = guard.nodes.map((path) => ({ type: "check", path }) as const);

  return zk.multi([...ops, ...checks]).then(
    (results) => results.slice(0, count),
    (error: unknown) => {
      if (!(error instanceof ZooKeeperError) || error.outcomeUnknown) throw error;

      // Without results, the multi has failed as a whole, for example with its session.
      const results = error.results?.slice(0, count);
      if (results === undefined) throw guard.loss() ?? error;

      const hasOwnOpFailed = results.some((code) => code !== 0);
      if (hasOwnOpFailed) throw Object.assign(error, { results });

      // One of the checks has failed, possibly before the client has noticed the loss.
      throw (
        guard.loss() ??
        new LeaseLost(
          parentOf(error.path!),
          "a write through lease.zk could not confirm that this client's node " +
            `still exists (${error.name})`,
        )
      );
    },
  );
}
