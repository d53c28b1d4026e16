/**
 * The shell's commands that zkCli does not have: `tree` draws a subtree, and `watch` prints its
 * events as they happen.
 */

import { escapeControls } from "../../common/untrusted-text.ts";
import { mapInBatches } from "../batches.ts";
import { fallbackOn } from "../errors.ts";
import { NoNode, type ZooKeeper } from "../index.ts";
import { nameOf } from "../paths.ts";
import { type WalkedNode, walkTree } from "../walk.ts";
import type { Command, CommandScope } from "./command.ts";

/** `tree` shows at most this many characters of a node's data. */
const MAX_DATA_SHOWN = 60;

/** Each value can have a megabyte, so `tree` reads only this many at a time. */
const CONCURRENT_VALUES = 32;

interface TreeNode extends Pick<WalkedNode, "depth" | "isLastChild"> {
  /** For the root, its whole path. */
  readonly name: string;
  readonly data: Buffer | null;
  readonly ephemeral: boolean;
}

/** Draws a node and everything below it, each with the beginning of its data. */
export const tree: Command = {
  usage: "[path]",
  options: "",
  minWords: 0,
  async run(scope, args) {
    const nodes = readSubtree(scope.zk, args.words[0] ?? "/");
    await scope.printAll(scope.json ? nestedJson(nodes) : drawing(nodes));
  },
};

/** Each node is followed by its descendants. One that is deleted meanwhile has no data. */
function readSubtree(zk: ZooKeeper, root: string): AsyncIterable<TreeNode> {
  const read = async ({ path, depth, isLastChild }: WalkedNode): Promise<TreeNode> => {
    const node = await zk.getData(path).catch(fallbackOn(depth === 0 ? [] : [NoNode], null));
    return {
      name: depth === 0 ? path : nameOf(path),
      data: node?.data ?? null,
      ephemeral: node !== null && node.stat.ephemeralOwner !== 0n,
      depth,
      isLastChild,
    };
  };
  return mapInBatches(walkTree(zk, root), read, CONCURRENT_VALUES);
}

/** One line for each node. */
async function* drawing(nodes: AsyncIterable<TreeNode>): AsyncGenerator<string> {
  const COLUMNS_PER_LEVEL = 4;

  // What a child of the previous node would have before its branch.
  let indent = "";
  for await (const node of nodes) {
    if (node.depth === 0) {
      yield `${label(node)}\n`;
      continue;
    }

    indent = indent.slice(0, COLUMNS_PER_LEVEL * (node.depth - 1));
    yield `${indent}${node.isLastChild ? "└── " : "├── "}${label(node)}\n`;
    indent += node.isLastChild ? "    " : "│   ";
  }
}

/** The pieces of one object with `name`, `data`, `ephemeral` and `children`, a list of such. */
async function* nestedJson(nodes: AsyncIterable<TreeNode>): AsyncGenerator<string> {
  let openLists = 0;
  for await (const { name, data, ephemeral, depth } of nodes) {
    const isFirstChild = depth === openLists;
    if (!isFirstChild) yield `${"]}".repeat(openLists - depth)},`;

    const asLeaf = { name, data: data?.toString() ?? null, ephemeral, children: [] };
    yield JSON.stringify(asLeaf).slice(0, -"]}".length);
    openLists = depth + 1;
  }
  yield `${"]}".repeat(openLists)}\n`;
}

/** Name and data in one line. */
function label({ name, data, ephemeral }: TreeNode): string {
  // Control characters and invalid UTF-8 would disturb the terminal.
  const line = String(data ?? "")
    .replace(/[\p{Cc}\ufffd]+/gu, " ")
    .trim();
  const shown = line.length > MAX_DATA_SHOWN ? `${line.slice(0, MAX_DATA_SHOWN)}…` : line;

  const kind = ephemeral ? " (ephemeral)" : "";
  const preview = shown === "" ? "" : `  ${shown}`;
  return escapeControls(name + kind + preview);
}

/** Prints each event of a subtree. In an interactive shell it goes on in the background. */
export const watch: Command = {
  usage:
    "path # events from the path down, one a line; " +
    "as a single command until Ctrl-C, in the shell between other commands",
  options: "",
  minWords: 1,
  async run(scope, args) {
    const printing = scope.printAll(eventLines(scope, args.words[0]!));
    if (scope.interactive) {
      printing.catch((error: Error) => scope.printErrorLine(error.message));
    } else {
      await printing;
    }
  },
};

async function* eventLines({ zk, json }: CommandScope, root: string): AsyncGenerator<string> {
  for await (const { type, path } of zk.watch(root, { recursive: true })) {
    // An event without a path only says that the watch has been set, or set again.
    if (path !== null) yield json ? `${JSON.stringify({ type, path })}\n` : `${type} ${path}\n`;
  }
}
