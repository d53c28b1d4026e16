/** Tab completion of commands and paths (JLineZNodeCompleter). */
import type { ZooKeeper } from "../../client/index.ts";
import { childPath } from "../../client/paths.ts";

/** Candidates for the last word of a line, and that word, in readline's format. */
export async function complete(
  line: string,
  commands: readonly string[],
  zk: ZooKeeper,
): Promise<[candidates: string[], word: string]> {
  const word = /\S*$/.exec(line)![0];
  if (word.startsWith("/")) return [await paths(word, zk), word];
  const isFirst = line.trimStart() === word || /^\s*help\s+\S*$/.test(line);
  return [isFirst ? commands.filter((name) => name.startsWith(word)) : [], word];
}

/** More paths than this are not listed one by one. */
const MAX_LISTED = 200;

async function paths(word: string, zk: ZooKeeper): Promise<string[]> {
  if (zk.state !== "connected" && zk.state !== "readOnly") return [];
  const slash = word.lastIndexOf("/");
  const parent = slash === 0 ? "/" : word.slice(0, slash);
  try {
    const found = await pathsBelow(parent, word, zk);
    // The word is the path of a node: its children follow.
    const below = found.length === 1 && found[0] === word ? await pathsBelow(word, word, zk) : [];
    return shortened(below.length > 0 ? below : found, word);
  } catch {
    // The node does not exist, or there is no connection: no candidates, and no error message while
    // typing.
    return [];
  }
}

async function pathsBelow(parent: string, prefix: string, zk: ZooKeeper): Promise<string[]> {
  const names = await zk.getChildren(parent);
  return names
    .map((name) => childPath(parent, name))
    .filter((path) => path.startsWith(prefix))
    .sort();
}

/**
 * A node may have a million children: then only what their paths have in common, or the first and
 * the last ones.
 */
function shortened(sorted: string[], word: string): string[] {
  const first = sorted[0];
  const last = sorted.at(-1);
  if (sorted.length <= MAX_LISTED || first === undefined || last === undefined) return sorted;
  let length = 0;
  while (length < first.length && first[length] === last[length]) length++;
  if (length > word.length) return [first.slice(0, length)];
  return [
    ...sorted.slice(0, MAX_LISTED / 2),
    `… ${sorted.length - MAX_LISTED} more`,
    ...sorted.slice(-MAX_LISTED / 2),
  ];
}
