/**
 * Creates the data directory of a new ensemble from an earlier state of the tree: one snapshot and
 * the epoch files. The state becomes the initial history of an epoch after all those in the backup,
 * so the same backup can be continued; it then contains both histories in sequence.
 */
import type { Zxid } from "../../../spec/vocabulary.ts";
import type { Environment } from "../../common/io/environment.ts";
import { beginHistory } from "../../server/persistence/new-history.ts";
import { nodesBelow } from "../../server/tree/data-tree.ts";
import type { Database } from "../../server/tree/database.ts";
import { isWithin } from "./compare.ts";
import type { DataDirectory } from "./data-directory.ts";
import { runJob } from "./disk-calls.ts";
import { Refusal } from "./refusal.ts";

export interface RestoreOptions {
  /** The tree to write; it is modified. */
  readonly database: Database;
  /** Restores only this node, everything below it, and its ancestors. */
  readonly subtree: string;
  /** The beginning of the new history, from `firstZxidAfter`. */
  readonly zxid: Zxid;
  /** With an id, the server ignores every ensemble that has another one, from its first start. */
  readonly ensembleId?: string | null;
  /** Must contain neither logs nor snapshots. */
  readonly target: DataDirectory;
  readonly environment: Environment;
}

/**
 * Writes the tree into `target`, without sessions and ephemeral nodes.
 *
 * @throws Refusal if the target is not empty, or the subtree does not exist
 */
export async function writeNewDirectory({
  database,
  subtree,
  zxid,
  ensembleId = null,
  target,
  environment,
}: RestoreOptions): Promise<void> {
  const [file] = [...(await target.logs()), ...(await target.snapshots())];
  if (file !== undefined) {
    throw new Refusal(`The target directory is not empty: it contains ${file.name}.`);
  }

  keepOnly(database, subtree);
  await runJob(beginHistory({ disk: target.disk, database, zxid, ensembleId, environment }));
}

/** Deletes all nodes except the subtree, its ancestors and the server's own nodes. */
function keepOnly({ tree, edits, lineage }: Database, subtree: string): void {
  if (subtree === "/") return;
  if (tree.get(subtree) === undefined) {
    throw new Refusal(`The node ${subtree} did not exist at the moment that is to be restored.`);
  }

  // In reverse order, children are deleted before their parents.
  for (const node of [...nodesBelow(tree, tree.root)].reverse()) {
    const path = tree.path(node);
    const isKept =
      isWithin(path, subtree) || isWithin(subtree, path) || isWithin(path, "/zookeeper");
    // With zxid 0, the deletion leaves no trace in the parent.
    if (!isKept) edits.delete(path, 0);
  }

  // This tree continues no history, so a server with the whole tree must not give that up for it.
  lineage.adopt({ ...lineage.current, periods: [] });
}
