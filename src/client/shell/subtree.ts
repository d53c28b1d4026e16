/** What the shell's recursive commands do with a subtree (ZKUtil in Apache ZooKeeper). */
import { forEachInBatches, multisOf } from "../batches.ts";
import { fallbackOn } from "../errors.ts";
import {
  type Acl,
  ConnectionLoss,
  NoNode,
  NotEmpty,
  type TransactionOp,
  type Watcher,
  type ZooKeeper,
  ZooKeeperError,
} from "../index.ts";
import { childPath } from "../paths.ts";
import { deleteIfEmpty } from "../trees.ts";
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
      if (!(error instanceof ZooKeeperError) || zk.state !== "connected") throw error;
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
 * If a server refuses to delete a node, the whole multi of that node remains, and the command ends.
 */
export async function deleteSubtree(
  { zk, maxRequestBytes, showProgress }: CommandScope,
  root: string,
  maxOps: number,
): Promise<void> {
  // For the walk, a missing root would be no error.
  await zk.getData(root);

  const limits = { maxOps, maxRequestBytes, chroot: zk.chroot };
  let count = 0;
  for await (const deletions of multisOf(deletionsBelow(zk, root), limits)) {
    await deleteTogether(zk, deletions, root).catch(explainFailure);
    count += deletions.length;
    showProgress(() => `Deleted ${count} nodes`);
  }
}

async function* deletionsBelow(zk: ZooKeeper, root: string): AsyncGenerator<TransactionOp> {
  for await (const path of walkPaths(zk, root, { childrenFirst: true })) {
    yield { type: "delete", path };
  }
}

async function deleteTogether(
  zk: ZooKeeper,
  deletions: readonly TransactionOp[],
  root: string,
): Promise<void> {
  const results = await zk.multi(deletions).catch(fallbackOn([NoNode, NotEmpty], null));
  if (results !== null) return;

  // The subtree has changed since it was listed. That must not keep the other nodes alive.
  await forEachInBatches(deletions, async ({ path }) => {
    const isGone = await deleteIfEmpty(zk, path);
    if (!isGone && path === root) {
      throw new Error(
        "Other clients have created nodes meanwhile. Only those and their ancestors remain.",
      );
    }
  });
}

function explainFailure(error: unknown): never {
  const lines = [DELETION_FAILED, errorText(error)];
  if (error instanceof ConnectionLoss) {
    lines.push(
      "Repeat the command to delete the rest. If the servers have a lower jute.maxbuffer than " +
        "the default, start the shell with the same -Djute.maxbuffer.",
    );
  }
  throw new CliError(lines.join("\n"));
}
