/** Searches a server's tree for the live page, within limits that keep server and page fast. */
import type { ZooKeeper } from "../../client/index.ts";

/** What a search has found so far. */
export interface SearchResult {
  readonly hits: readonly string[];

  /** Says whether the search goes on, and what it has left out; "" if it has found all. */
  readonly note: string;
}

/** The maximum number of nodes whose children a search reads, and of results. */
const MAX_SEARCHED = 50_000;
const MAX_HITS = 200;
const MAX_CONCURRENT_READS = 64;

export const SEARCHING = "Searching …";

/**
 * Finds the nodes whose path contains the text, breadth first. A text that is a whole path finds
 * its node in a tree of any size. The last result is the final one.
 */
export async function* searchPaths(zk: ZooKeeper, text: string): AsyncGenerator<SearchResult> {
  const hits = new Set((await isPathOfNode(zk, text)) ? [text] : []);
  const result = (note: string) => ({ hits: hits.values().take(MAX_HITS).toArray(), note });

  const wanted = text.toLowerCase();
  const found = ["/"];
  let searched = 0;
  let unread = 0;

  while (searched < found.length) {
    if (searched >= MAX_SEARCHED) {
      const count = MAX_SEARCHED.toLocaleString("en");
      return yield result(`Stopped after ${count} znodes. Type a whole path to find another one.`);
    }

    const parents = found.slice(searched, Math.min(searched + MAX_CONCURRENT_READS, MAX_SEARCHED));
    searched += parents.length;
    const lists = await Promise.all(parents.map((path) => childPathsOf(zk, path)));
    unread += lists.filter((list) => list === null).length;

    for (const path of lists.flatMap((list) => list ?? [])) {
      found.push(path);
      if (path.toLowerCase().includes(wanted)) hits.add(path);
    }
    if (hits.size > MAX_HITS) return yield result(`Only the first ${MAX_HITS} matches are shown.`);
    yield result(SEARCHING);
  }

  if (unread > 0) return yield result(`Znodes whose children could not be read: ${unread}.`);
  yield result(hits.size === 0 ? "No path contains this text." : "");
}

/** The path of a node's child. */
export function childOf(path: string, name: string): string {
  return path === "/" ? `/${name}` : `${path}/${name}`;
}

async function isPathOfNode(zk: ZooKeeper, text: string): Promise<boolean> {
  try {
    return (await zk.exists(text)) !== null;
  } catch {
    // Most texts are no valid path.
    return false;
  }
}

/** null if they cannot be read. */
function childPathsOf(zk: ZooKeeper, path: string): Promise<string[] | null> {
  return zk.getChildren(path).then(
    (names) => names.toSorted().map((name) => childOf(path, name)),
    () => null,
  );
}
