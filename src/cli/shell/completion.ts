/**
 * Tab completion of commands and znode paths in the shell of `zoetrope cli`, like ZooKeeper's
 * JLineZNodeCompleter.
 */
import type { ZooKeeper } from "../../client/index.ts";
import { childPath } from "../../client/paths.ts";
import { BLANKS } from "../../common/blanks.ts";

const LAST_WORD = new RegExp(`[^${BLANKS}]*$`);

/** Candidates for the last word of a line, and that word, in readline's format. */
export async function complete(
  line: string,
  commands: readonly string[],
  zk: ZooKeeper,
): Promise<[candidates: string[], word: string]> {
  const word = LAST_WORD.exec(line)![0];
  if (word.startsWith("/")) return [await completePath(word, zk), word];

  // A command's name is expected as the first word, and after `help`.
  const expectsCommand = line.trimStart() === word || /^\s*help\s+\S*$/.test(line);
  return [expectsCommand ? commands.filter((name) => name.startsWith(word)) : [], word];
}

/** More paths than this are not listed one by one. */
const MAX_LISTED = 200;

async function completePath(word: string, zk: ZooKeeper): Promise<string[]> {
  if (zk.state !== "connected" && zk.state !== "readOnly") return [];

  const slash = word.lastIndexOf("/");
  const parent = slash === 0 ? "/" : word.slice(0, slash);
  try {
    const found = await pathsBelow(parent, word, zk);

    // If the word is already the path of a node, and of no other, its children are offered.
    const isComplete = found.length === 1 && found[0] === word;
    const below = isComplete ? await pathsBelow(word, word, zk) : [];
    return limitCandidates(below.length > 0 ? below : found, word);
  } catch {
    // The node does not exist, or the connection is lost. An error message would only disturb the
    // typing.
    return [];
  }
}

/** The sorted paths of a node's children that begin with the prefix. */
async function pathsBelow(parent: string, prefix: string, zk: ZooKeeper): Promise<string[]> {
  const names = await zk.getChildren(parent);
  return names
    .filter((name) => childPath(parent, name).startsWith(prefix))
    .sort()
    .map((name) => childPath(parent, name));
}

/**
 * A node may have a million children. If there are too many candidates, this returns only their
 * common prefix. If that adds nothing to the word, it returns the first and the last candidates.
 */
function limitCandidates(sorted: string[], word: string): string[] {
  const first = sorted[0];
  const last = sorted.at(-1);
  if (sorted.length <= MAX_LISTED || first === undefined || last === undefined) return sorted;

  // In a sorted list, the common prefix of all is that of the first and the last.
  let common = 0;
  while (common < first.length && first[common] === last[common]) common++;
  if (common > word.length) return [first.slice(0, common)];

  return [
    ...sorted.slice(0, MAX_LISTED / 2),
    `… ${sorted.length - MAX_LISTED} more`,
    ...sorted.slice(-MAX_LISTED / 2),
  ];
}
