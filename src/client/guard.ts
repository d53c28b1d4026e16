/**
 * Writes that servers refuse once a lock is lost, as with Chubby's sequencers (Burrows, OSDI 2006,
 * section 2.4). Each is a multi that also checks the holder's nodes. No other client holds while
 * they exist, and their names never return.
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

export interface Guard {
  /** The paths of the holder's nodes. */
  readonly nodes: readonly string[];
  /** Null as long as the client believes that it holds. */
  loss(): LeaseLost | null;
}

type Write = (zk: BasicOperations, guard: Guard, ...args: never[]) => Promise<unknown>;

const refused = (name: string, why: string) => (): never => {
  throw new TypeError(`A lease cannot guard ${name}, because ${why}`);
};

/**
 * In place of the client's writes. `set`, `update`, `deleteAll` and `parents` are made of these.
 * @internal
 */
export const GUARDED_WRITES = {
  create(zk, guard, path: string, data: Data = null, options: CreateWithParents = {}) {
    if (options?.parents === true) return zk.create(path, data, options);
    const own = options?.parents === false ? { ...options, parents: undefined } : options;
    return single(zk, guard, { type: "create", path, data, options: own }).then(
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
  create2: refused("create2", "a transaction returns no stat for it; use create"),
  setAcl: refused("setAcl", "a transaction cannot contain it"),
  reconfig: refused("reconfig", "a transaction cannot contain it"),
} satisfies Record<string, Write>;

function single<O extends TransactionOp>(zk: BasicOperations, guard: Guard, op: O) {
  return multi(zk, guard, [op]).then(
    ([result]) => result as Extract<MultiResult, { type: O["type"] }>,
  );
}

/** The checks come last, so that an error has the caller's path. */
function multi(
  zk: BasicOperations,
  guard: Guard,
  ops: readonly TransactionOp[],
): Promise<readonly MultiResult[]> {
  requireType("ops", ops, OBJECTS);
  const count = ops.length;
  return zk.multi([...ops, ...guard.nodes.map((path) => ({ type: "check", path }) as const)]).then(
    (results) => results.slice(0, count),
    (error: unknown) => {
      if (!(error instanceof ZooKeeperError) || error.outcomeUnknown) throw error;
      const results = error.results?.slice(0, count);
      if (results === undefined) throw guard.loss() ?? error;
      if (results.some((code) => code !== 0)) throw Object.assign(error, { results });
      throw (
        guard.loss() ??
        new LeaseLost(parentOf(error.path!), `a server has answered ${error.name} for its node`)
      );
    },
  );
}
