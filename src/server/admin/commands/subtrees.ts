/**
 * The AdminServer's command `subtrees`, which shows what fills the tree. Apache ZooKeeper does not
 * have it. `?path=/app` searches only that subtree, and `?depth=N` lists N levels below it.
 */
import { shorten } from "../../../common/untrusted-text.ts";
import type { SubtreeSearch, SubtreeSize } from "../../tree/subtree-sizes.ts";
import { CommandError, query } from "../command.ts";
import { Computed, type Json } from "../json.ts";

const DEFAULT_DEPTH = 3;
const MAX_PATH_CHARACTERS = 1024;

const subtrees = query({
  names: ["subtrees"],
  showsPaths: true,
  run: (view, args) => {
    const path = args("path") ?? "/";
    if (!view.isVisibleToAll(path)) {
      throw new CommandError("The node does not exist, or its ACL does not allow you to read it.");
    }

    const depth = Number(args("depth") ?? DEFAULT_DEPTH);
    if (!Number.isInteger(depth) || depth < 1) {
      throw new CommandError("depth must be an integer, and at least 1.");
    }

    return view.largestSubtrees(path, depth);
  },
  json: (search) => ({ subtrees: new Computed(resultOf(search)) }),
});

function* resultOf(search: SubtreeSearch): Generator<void, Json> {
  const result = yield* search;
  if (result === null) return null;

  return {
    total: sizeJson(result.total),
    by_bytes: result.byBytes.map(sizeJson),
    by_nodes: result.byNodes.map(sizeJson),
  };
}

function sizeJson({ path, nodes, bytes }: SubtreeSize): Json {
  return { path: shorten(path, MAX_PATH_CHARACTERS), nodes, bytes };
}

/** The commands of this file, for the list of all commands. */
export const SUBTREE_COMMANDS = [subtrees];
