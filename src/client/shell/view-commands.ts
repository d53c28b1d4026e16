/** Commands that zkCli does not have: `tree` and `watch`. */

import { escapeControls } from "../../common/untrusted-text.ts";
import type { ZooKeeper } from "../index.ts";
import { childPath } from "../paths.ts";
import type { Command } from "./command.ts";

const SHOWN = 60;

interface TreeNode {
  readonly name: string;
  readonly data: string | null;
  readonly ephemeral: boolean;
  readonly children: readonly TreeNode[];
}

export const tree: Command = {
  usage: "[path]",
  options: "",
  words: 0,
  async run(scope, args) {
    const path = args.words[0] ?? "/";
    const root = await read(scope.zk, path, path);
    scope.show(root, () => `${label(root)}\n${branches(root, "")}`);
  },
};

async function read(zk: ZooKeeper, path: string, name: string): Promise<TreeNode> {
  const [{ data, stat }, names] = await Promise.all([zk.getData(path), zk.getChildren(path)]);
  const children = await Promise.all(
    [...names].sort().map((one) => read(zk, childPath(path, one), one)),
  );
  return {
    name,
    data: data === null ? null : data.toString(),
    ephemeral: stat.ephemeralOwner !== 0n,
    children,
  };
}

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
  const line = (data ?? "").replace(/[\p{Cc}\ufffd]+/gu, " ").trim();
  const shown = line.length > SHOWN ? `${line.slice(0, SHOWN)}…` : line;
  return escapeControls(
    `${name}${ephemeral ? " (ephemeral)" : ""}${shown === "" ? "" : `  ${shown}`}`,
  );
}

export const watch: Command = {
  usage:
    "path # events from the path down, one a line; " +
    "by itself until Ctrl-C, in the shell between other commands",
  options: "",
  words: 1,
  async run(scope, args) {
    const [path] = args.words as [string];
    const follow = async (): Promise<void> => {
      for await (const event of scope.zk.watch(path, { recursive: true })) {
        if (event.path !== null) {
          scope.show({ type: event.type, path: event.path }, () => `${event.type} ${event.path}\n`);
        }
      }
    };
    if (scope.interactive) {
      follow().catch((error: Error) => scope.complain(error.message));
    } else {
      await follow();
    }
  },
};
