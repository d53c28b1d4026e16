import { CLIENT_STAT_WORDS, type DataTree } from "../../tree/data-tree.ts";
import type { Znode } from "../../tree/store/znode-records.ts";
import type { ClientConnection } from "../connection/client-connection.ts";

/**
 * Completes the answer to getChildren or getChildren2 that begins at `start`, and returns its length. The list, which
 * may have megabytes, is not copied, so clients that ask for the same list share its memory.
 */
export function endWithLongList(
  connection: ClientConnection,
  start: number,
  tree: DataTree,
  node: Znode,
  withStat: boolean,
): number {
  const writer = connection.output();
  const list = tree.childList(node);
  const length = writer.offset - start - 4 + list.length + (withStat ? CLIENT_STAT_WORDS * 4 : 0);
  writer.patchInt(start, length);
  connection.share(list, 0, list.length);
  connection.sharedList = list;
  if (withStat) tree.writeStat(connection.output(), node);
  return length;
}
