/**
 * Helpers for the nodes that recipes create: their parents, unique names, and the order of
 * sequential nodes.
 */
import { fallbackOn, NodeExists } from "../errors.ts";
import { OPEN_ACL } from "../operations.ts";
import { nodeExists } from "../trees.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import type { RecipeOptions } from "./options.ts";
import { callLimit, retrying } from "./waiting.ts";

/** The ten digits that a server appends to the name of a sequential node. */
const SEQUENCE_NUMBER = /\d{10}$/;

/** Creates a persistent node and its ancestors, as far as they are missing. */
export async function ensurePath(
  zk: ZooKeeper,
  path: string,
  options: RecipeOptions = {},
): Promise<void> {
  const { acl = OPEN_ACL } = options;
  const limit = callLimit(zk, options, { linearizable: true });

  // The check comes first, because the client may lack the permission to create a node that exists.
  await retrying(zk, path, limit, async (operations) => {
    if (await nodeExists(operations, path)) return;
    await operations
      .create(path, null, { acl, parents: true })
      .catch(fallbackOn([NodeExists], null));
  });
}

/** A random UUID, from the client's source of randomness, which in a test is the ensemble's. */
export function uniqueId(zk: ZooKeeper): string {
  const eightHexDigits = () =>
    Math.floor(zk.core.environment.random() * 2 ** 32)
      .toString(16)
      .padStart(8, "0");

  const digits = eightHexDigits() + eightHexDigits() + eightHexDigits() + eightHexDigits();
  return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/** Sorts the names of sequential nodes by their numbers alone, and leaves out all other names. */
export function sortBySequence(names: readonly string[]): string[] {
  const numbered = names.flatMap((name) => {
    const digits = SEQUENCE_NUMBER.exec(name)?.[0];
    return digits === undefined ? [] : { name, number: Number(digits) };
  });
  return numbered.sort((a, b) => a.number - b.number).map(({ name }) => name);
}
