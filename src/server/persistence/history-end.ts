/**
 * Finds the stamps of a history in its files and its tree (spec/ensemble/histories.ts): how the
 * history ends, and whether it has the txn that a stamp of another history names.
 */
import {
  compareStamps,
  type Finding,
  type HistoryEnd,
  type Origin,
  type Stamp,
} from "../../../spec/ensemble/histories.ts";
import { counterOf, epochOf, makeZxid, ZERO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { required } from "../../common/assert.ts";
import { JuteError } from "../../common/protocol/jute/jute-reader.ts";
import { decodeTxn, sessionOfEntry, timeOfEntry } from "../../common/protocol/txn.ts";
import { OPEN_ACL_KEY } from "../tree/acl/acl-cache.ts";
import { type DataTree, nodesBelow } from "../tree/data-tree.ts";
import { CONFIG_PATH, type Database } from "../tree/database.ts";
import { changesNodes } from "../tree/lineage.ts";
import { QUOTA_PATH } from "../tree/quota.ts";
import { crc32 } from "../tree/store/crc32.ts";
import { CTIME, CZXID, MTIME, MZXID, PZXID } from "../tree/store/znode-records.ts";
import type { LogFile } from "./file-names.ts";
import type { Job, Reader } from "./job.ts";
import { LogCursor } from "./log/log-cursor.ts";

/** The stamp of an encoded txn. */
export function stampOf(zxid: Zxid, entry: Buffer): Stamp {
  return { zxid, timeMs: timeOfEntry(entry), sessionId: sessionOfEntry(entry) };
}

/** Every tree has this node, and no txn creates it. So its czxid and ctime are free for a stamp. */
const RESTORE_STAMP_PATH = QUOTA_PATH;

/** What a tree shows of its last change. */
interface LastChange {
  /** The newest write that a node still shows. */
  readonly stamp: Stamp | null;

  /** This also covers deletes, which leave their zxid in the parent, but no time. */
  readonly upTo: Zxid;
}

/**
 * Gives the beginning of a restored history a stamp, as a txn has one. A leader can then show that
 * it continues the same tree, although no log says so. A checksum of the tree takes the place of
 * the time, because each server is restored at another moment.
 *
 * @param lastChange what the tree showed before the restore removed its ephemeral nodes
 */
export function stampRestore(database: Database, zxid: Zxid, lastChange: LastChange): void {
  const { tree, store } = database;
  const node = required(tree.get(RESTORE_STAMP_PATH), "Every tree has the node for quotas.");
  store.setLong(node, CZXID, zxid);
  store.setLong(node, CTIME, checksumOf(database));

  // The removal has overwritten the pzxid of each parent, which is the only trace of a delete. If
  // this node did not keep the last change, the server would follow a leader that lacks it.
  const { stamp, upTo } = lastChange;
  store.setLong(node, PZXID, upTo);
  if (stamp?.path !== undefined && tree.get(stamp.path) === undefined) {
    store.setLong(node, MZXID, stamp.zxid);
    store.setLong(node, MTIME, stamp.timeMs);
  }
}

/** The tree's digest, and what that leaves out: the ACLs, and the nodes below /zookeeper. */
function checksumOf({ tree, store, digest }: Database): number {
  let sum = required(digest, "A tree that is restored has a digest.").lo;

  for (const node of nodesBelow(tree, tree.root)) {
    const isSystem = store.isSystem(node);
    if (!isSystem && tree.aclKey(node) === OPEN_ACL_KEY) continue;

    const content = [tree.path(node), tree.acl(node), isSystem ? tree.data(node) : null];
    const bytes = Buffer.from(JSON.stringify(content));
    sum = (sum + crc32(bytes, 0, bytes.length, 0)) >>> 0;
  }
  return sum;
}

/** The stamp of the restore that has begun a history at this zxid; null if none has. */
function restoreStampAt(tree: DataTree, zxid: Zxid): Stamp | null {
  const node = tree.get(RESTORE_STAMP_PATH);
  if (node === undefined || zxid === ZERO_ZXID || tree.czxid(node) !== zxid) return null;

  return { zxid, timeMs: tree.ctime(node), sessionId: null };
}

/**
 * The origin of a history whose directory has no file `currentEpoch` that could tell. Each leader
 * begins a new epoch. So no ensemble has written a history that is still in its first epoch: the
 * epoch 0, or that of its restore.
 */
export function originWithoutEpochFile(tree: DataTree, lastZxid: Zxid): Origin {
  if (lastZxid <= 0) return "ensemble";
  if (epochOf(lastZxid) === 0) return "standalone";

  const isInEpochOfRestore = restoreStampAt(tree, makeZxid(epochOf(lastZxid), 0)) !== null;
  return isInEpochOfRestore ? "restored" : "ensemble";
}

/** What a tree shows of a stamp. It can confirm one, if the node has not been written since. */
export function findInTree(tree: DataTree, stamp: Stamp): Finding {
  const restore = restoreStampAt(tree, stamp.zxid);
  if (restore !== null) return compareStamps(stamp, restore);

  const node = stamp.path === undefined ? undefined : tree.get(stamp.path);
  if (node === undefined) return "unknown";

  const { zxid } = stamp;
  if (tree.mzxid(node) === zxid) {
    return compareStamps(stamp, { zxid, timeMs: tree.mtime(node), sessionId: null });
  }
  if (tree.czxid(node) === zxid) {
    return compareStamps(stamp, { zxid, timeMs: tree.ctime(node), sessionId: null });
  }
  return "unknown";
}

/**
 * Finds out how a history ends. This reads old logs and visits every node, so a server does it only
 * if it joins an ensemble with a history of its own.
 * @param logs all logs, oldest first
 * @param database the tree at `lastZxid`
 */
export function* readHistoryEnd(
  disk: Reader,
  logs: readonly LogFile[],
  database: Database,
  { origin, lastZxid }: { readonly origin: Origin; readonly lastZxid: Zxid },
): Job<HistoryEnd> {
  const inTree = lastChangeIn(database.tree);
  let lastTxn = restoreStampAt(database.tree, lastZxid);
  let inLogs: Stamp | null = null;

  for (const file of logs.toReversed()) {
    const found = yield* lastStampsIn(new LogCursor(disk, file), lastZxid);
    if (found.lastTxn?.zxid === lastZxid) lastTxn = found.lastTxn;

    inLogs = found.lastChange;
    if (inLogs !== null || file.zxid <= (inTree.stamp?.zxid ?? 0)) break;
  }

  // The logs may have been purged, or may end before the snapshot. Then only the tree can tell.
  if (inLogs === null || inLogs.zxid < (inTree.stamp?.zxid ?? 0)) {
    return { origin, lastZxid, lastTxn, lastChange: inTree.stamp, changedUpTo: inTree.upTo };
  }

  const lastChange = inLogs.zxid === inTree.stamp?.zxid ? { ...inTree.stamp, ...inLogs } : inLogs;

  // If the logs end before the snapshot, the tree may show that a node was removed after them.
  const changedUpTo = Math.max(lastChange.zxid, Math.min(inTree.upTo, lastZxid)) as Zxid;
  return { origin, lastZxid, lastTxn, lastChange, changedUpTo };
}

/** The last txn of one log up to `limit`, and the last of them that changes a node. */
function* lastStampsIn(
  log: LogCursor,
  limit: Zxid,
): Job<Pick<HistoryEnd, "lastTxn" | "lastChange">> {
  let lastTxn: Stamp | null = null;
  let lastChange: Stamp | null = null;

  while (yield* log.read()) {
    while (log.next() && log.zxid <= limit) {
      lastTxn = stampOf(log.zxid, log.entry);
      if (mayChangeNodes(log.entry)) lastChange = lastTxn;
    }
    if (log.zxid > limit) break;
  }

  return { lastTxn, lastChange };
}

/** A txn that cannot be read counts as a change. No replay has looked at the old ones. */
function mayChangeNodes(entry: Buffer): boolean {
  try {
    return changesNodes(decodeTxn(entry).body);
  } catch (error) {
    if (error instanceof JuteError) return true;
    throw error;
  }
}

/** Finds the last change without any log. It visits every node. */
export function lastChangeIn(tree: DataTree): LastChange {
  // Servers write this node themselves, without a txn.
  const config = tree.get(CONFIG_PATH);
  let newest = tree.root;
  let upTo = ZERO_ZXID;

  for (const node of nodesBelow(tree, tree.root)) {
    if (node === config) continue;
    if (tree.mzxid(node) > tree.mzxid(newest)) newest = node;

    // A restore removes the ephemeral nodes with a zxid that no txn has.
    const pzxid = tree.pzxid(node) as Zxid;
    upTo = Math.max(upTo, tree.mzxid(node), counterOf(pzxid) > 0 ? pzxid : 0) as Zxid;
  }

  const zxid = tree.mzxid(newest) as Zxid;
  if (zxid === ZERO_ZXID) return { stamp: null, upTo };

  const stamp = { zxid, timeMs: tree.mtime(newest), sessionId: null, path: tree.path(newest) };
  return { stamp, upTo };
}
