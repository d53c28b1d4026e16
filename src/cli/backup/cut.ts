/**
 * The work of `zoetrope cut --after`: continues a standalone server's history from an earlier txn.
 */
import { isWholeEnsemble } from "../../../spec/ensemble/histories.ts";
import type { Zxid } from "../../../spec/vocabulary.ts";
import type { Environment } from "../../common/io/environment.ts";
import { votersIn } from "../../server/persistence/epoch-metadata.ts";
import { beginHistory, firstZxidAfter } from "../../server/persistence/new-history.ts";
import { lastKnownIn } from "./damage.ts";
import type { DataDirectory } from "./data-directory.ts";
import { runJob } from "./disk-calls.ts";
import { Refusal } from "./refusal.ts";
import { setAsideAfter } from "./set-aside.ts";

export interface CutOptions {
  readonly directory: DataDirectory;
  /** The last txn to keep. */
  readonly after: Zxid;
  /** Receives a copy of the files that are changed or removed. */
  readonly aside: DataDirectory;
  readonly environment: Environment;
}

/**
 * Makes the tree at `after` the beginning of a new history.
 * @returns its first zxid, and the names of the files that were copied to `aside`
 * @throws Refusal if there is no such tree, or if other servers may have the txns
 */
export async function cutHistory({
  directory,
  after,
  aside,
  environment,
}: CutOptions): Promise<{ readonly firstZxid: Zxid; readonly files: readonly string[] }> {
  const voters = votersIn((await directory.readEpochFiles()).epochMetadata);
  if (!isWholeEnsemble(1, voters)) {
    throw new Refusal(
      `These files belong to an ensemble of the servers ${voters.join(", ")}, which may have ` +
        "the transactions that would be lost. See `zoetrope salvage --help`.",
    );
  }

  // Nothing is removed unless the tree at this txn can be loaded.
  const { database } = await directory.treeAt(after);

  // Clients may have seen the removed txns, so the new history must not reuse their zxids.
  const firstZxid = firstZxidAfter(await lastKnownIn(directory, after));
  const files = await setAsideAfter(directory, after, aside);
  await runJob(beginHistory({ disk: directory.disk, database, zxid: firstZxid, environment }));

  return { firstZxid, files };
}
