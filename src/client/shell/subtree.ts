/** What the shell's recursive commands do with a subtree (ZKUtil in Apache ZooKeeper). */
import { forEachInBatches } from "../batches.ts";
import {
  type Acl,
  ConnectionLoss,
  type Watcher,
  type ZooKeeper,
  ZooKeeperError,
} from "../index.ts";
import { childPath } from "../paths.ts";
import { deleteInMultis } from "../trees.ts";
import { walkPaths, walkTree } from "../walk.ts";
import type { CommandScope } from "./command.ts";
import { CliError } from "./line-syntax.ts";
import { errorText, withoutAdvice } from "./output-format.ts";

/**
 * The lines of `ls -R`. As in zkCli, all children of a node come before any of their own children.
 * @param watcher is set on the root's data and on every list of children
 */
export async function* subtreeLines(
  zk: ZooKeeper,
  root: string,
  watcher: Watcher | undefined,
): AsyncGenerator<string> {
  await zk.getData(root, watcher);
  yield `${root}\n`;

  const reader = {
    exists: (path: string) => zk.exists(path),
    getChildren: (path: string) => zk.getChildren(path, watcher),
  };
  for await (const { path, children } of walkTree(reader, root, { readsAhead: !watcher })) {
    for (const name of children) yield `${childPath(path, name)}\n`;
  }
}

/**
 * `setAcl -R`. A node gets its ACL before the walk enters it, so the new ACL can make it readable.
 * A node that refuses the change is reported, and does not stop the walk.
 */
export async function setAclOfSubtree(
  scope: CommandScope,
  root: string,
  acl: readonly Acl[],
  version: number,
): Promise<void> {
  const { zk } = scope;
  let count = 0;

  const change = async (path: string): Promise<void> => {
    try {
      await zk.setAcl(path, acl, version);
      count++;
      scope.showProgress(() => `Changed ${count} ACLs`);
    } catch (error) {
      // Without its connection, the command would skip many nodes, and still end with success.
      const isCutOff = error instanceof ConnectionLoss || zk.state !== "connected";
      if (!(error instanceof ZooKeeperError) || isCutOff) throw error;
      scope.printErrorLine(withoutAdvice(error));
      await scope.untilPrinted();
    }
  };

  await zk.getData(root);
  await change(root);
  for await (const { path, children } of walkTree(zk, root)) {
    await forEachInBatches(children, (name) => change(childPath(path, name)));
  }
}

/** zkCli's words, which scripts may look for. */
const DELETION_FAILED = "Failed to delete some node(s) in the subtree!";

/**
 * `deleteall`: deletes a node and everything below it, leaves first, in multis of at most `maxOps`.
 */
export async function deleteSubtree(
  { zk, maxRequestBytes, showProgress }: CommandScope,
  root: string,
  maxOps: number,
): Promise<void> {
  // This would fail only at the end, and is what an empty variable makes of `deleteall /$NAME`.
  if (root === "/" && zk.chroot === "") throw deletionError("The root cannot be deleted.", 0);

  // For the walk, a missing root would be no error.
  const { stat } = await zk.getData(root);

  const paths = walkPaths(zk, root, { childrenFirst: true });
  let count = 0;
  try {
    for await (count of deleteInMultis(zk, paths, { maxOps, maxRequestBytes, chroot: zk.chroot })) {
      showProgress(() => `Deleted ${count} nodes`);
    }
  } catch (error) {
    throw deletionError(error, count);
  }

  if ((await zk.exists(root))?.czxid === stat.czxid) {
    const reason = "Other clients have created nodes meanwhile. Those and their ancestors remain.";
    throw deletionError(reason, count);
  }
}

function deletionError(error: unknown, deletedCount: number): CliError {
  const lines = [DELETION_FAILED, errorText(error)];
  if (deletedCount > 0) lines.push(`At least ${deletedCount} nodes have been deleted.`);

  if (error instanceof ConnectionLoss) {
    lines.push(
      "Repeat the command to delete the rest. If the servers have a lower jute.maxbuffer than " +
        "the default, start the shell with the same -Djute.maxbuffer.",
    );
  }
  return new CliError(lines.join("\n"));
}
