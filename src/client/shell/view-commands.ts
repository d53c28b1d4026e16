/**
 * The shell's commands that zkCli does not have: `tree` draws a subtree, and `watch` prints its
 * events as they happen.
 */

import { escapeControls } from "../../common/untrusted-text.ts";
import type { ZooKeeper } from "../index.ts";
import { childPath } from "../paths.ts";
import type { Command } from "./command.ts";

/** `tree` shows at most this many characters of a node's data. */
const MAX_DATA_SHOWN = 60;

interface TreeNode {
  readonly name: string;
  readonly data: string | null;
  readonly ephemeral: boolean;
  readonly children: readonly TreeNode[];
}

/** Draws a node and everything below it, each with the beginning of its data. */
export const tree: Command = {
  usage: "[path]",
  options: "",
  minWords: 0,
  async run(scope, args) {
    const path = args.words[0] ?? "/";
    const root = await read(scope.zk, path, path);
    scope.show(root, () => `${label(root)}\n${branches(root, "")}`);
  },
};

/** Reads a subtree. `name` is how its root is shown. */
async function read(zk: ZooKeeper, path: string, name: string): Promise<TreeNode> {
  const [{ data, stat }, names] = await Promise.all([zk.getData(path), zk.getChildren(path)]);
  const children = await Promise.all(
    [...names].sort().map((child) => read(zk, childPath(path, child), child)),
  );
  return {
    name,
    data: data === null ? null : data.toString(),
    ephemeral: stat.ephemeralOwner !== 0n,
    children,
  };
}

/** Draws the descendants of a node, one per line, each line beginning with `indent`. */
function branches({ children }: TreeNode, indent: string): string {
  return children
    .map((child, index) => {
      const isLast = index === children.length - 1;
      const below = branches(child, `${indent}${isLast ? "    " : "│   "}`);
      return `${indent}${isLast ? "└── " : "├── "}${label(child)}\n${below}`;
    })
    .join("");
}

/** Name and data in one line. */
function label({ name, data, ephemeral }: TreeNode): string {
  // Control characters and invalid UTF-8 would disturb the terminal.
  const line = (data ?? "").replace(/[\p{Cc}\ufffd]+/gu, " ").trim();
  const shown = line.length > MAX_DATA_SHOWN ? `${line.slice(0, MAX_DATA_SHOWN)}…` : line;

  const kind = ephemeral ? " (ephemeral)" : "";
  const preview = shown === "" ? "" : `  ${shown}`;
  return escapeControls(name + kind + preview);
}

/** Prints each event of a subtree. In an interactive shell it goes on in the background. */
export const watch: Command = {
  usage:
    "path # events from the path down, one a line; " +
    "by itself until Ctrl-C, in the shell between other commands",
  options: "",
  minWords: 1,
  async run(scope, args) {
    const [path] = args.words as [string];
    const follow = async (): Promise<void> => {
      for await (const event of scope.zk.watch(path, { recursive: true })) {
        // An event without a path only says that the watch has been set, or set again.
        if (event.path !== null) {
          scope.show({ type: event.type, path: event.path }, () => `${event.type} ${event.path}\n`);
        }
      }
    };

    if (scope.interactive) {
      follow().catch((error: Error) => scope.printErrorLine(error.message));
    } else {
      await follow();
    }
  },
};
