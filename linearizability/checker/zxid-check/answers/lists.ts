/**
 * Compares lists of znodes with those of the reference tree: the ephemeral nodes in a closeSession
 * txn, and the children in an answer to getChildren.
 */

/** Size of a path's length field in a record. */
const LENGTH_BYTES = 4;

/** Maximum size of the other fields of the record. */
const OTHER_BYTES = 1024;

/**
 * Whether the list in a closeSession txn contains the nodes that the session owned, each once.
 * Nodes may be missing only if they would not have fitted into a record of `juteMaxBuffer` bytes;
 * servers delete all nodes of the session, listed or not.
 */
export function listsOwned(
  listed: readonly string[],
  owned: readonly string[],
  juteMaxBuffer: number,
): boolean {
  const unlisted = new Set(owned);
  let bytes = OTHER_BYTES;
  for (const path of listed) {
    if (!unlisted.delete(path)) return false;
    bytes += sizeOf(path);
  }
  return [...unlisted].every((path) => bytes + sizeOf(path) > juteMaxBuffer);
}

function sizeOf(path: string): number {
  return LENGTH_BYTES + Buffer.byteLength(path);
}

/** Whether `found` has exactly the expected names, in any order and each once. */
export function sameNames(found: readonly string[], expected: ReadonlySet<string>): boolean {
  if (found.length !== expected.size) return false;
  return found.every((name) => expected.has(name)) && new Set(found).size === found.length;
}
