/** Names and parents of the nodes that recipes create. */
import { NodeExists } from "../errors.ts";
import { OPEN_ACL } from "../operations.ts";
import { isThere, unless } from "../trees.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import type { RecipeOptions } from "./options.ts";
import { callLimit, persistently } from "./waiting.ts";

/** Creates a persistent node and its ancestors, as far as they are missing. */
export async function ensurePath(
  zk: ZooKeeper,
  path: string,
  options: RecipeOptions = {},
): Promise<void> {
  const { acl = OPEN_ACL } = options;
  const limit = callLimit(zk, options, { linearizable: true });
  await persistently(zk, path, limit, async (operations) => {
    if (await isThere(operations, path)) return;
    await operations.create(path, null, { acl, parents: true }).catch(unless([NodeExists], null));
  });
}

/** A random UUID, from the client's source of randomness, which in a test is the ensemble's. */
export function uniqueId(zk: ZooKeeper): string {
  const word = () =>
    Math.floor(zk.core.environment.random() * 2 ** 32)
      .toString(16)
      .padStart(8, "0");
  return (word() + word() + word() + word()).replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/** The names of sequential nodes, sorted by their numbers alone. */
export function inOrder(names: readonly string[]): string[] {
  const numbered = names.flatMap((name) =>
    /^\d{10}$/.test(name.slice(-10)) ? { name, number: Number(name.slice(-10)) } : [],
  );
  return numbered.sort((a, b) => a.number - b.number).map(({ name }) => name);
}
