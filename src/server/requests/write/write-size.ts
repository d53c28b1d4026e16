/**
 * Says how long a write really is. Its time cannot be measured before it is submitted, and from
 * then on every later write waits for it. So the scheduler limits the bytes of the writes that are
 * under way, and three kinds of short requests must count with more than their length.
 */
import { OpCode } from "../../../common/protocol/opcodes.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { STATS_NAME } from "../../tree/quota.ts";
import type { PendingRequest } from "../connection/request-queue.ts";

/** A write of this size is submitted alone. Beyond it, nothing is counted any more. */
const MAX_COUNTED_BYTES = 2 ** 20;

/** Counted for each node that a recursive remove deletes: its path is in the txn. */
const REMOVED_NODE_BYTES = 128;

/** A client's identities are not counted if they are shorter than this. */
const FEW_IDENTITY_BYTES = 1024;

/** Size of the length that precedes a path. */
const LENGTH_BYTES = 4;

/**
 * The bytes that a write counts for in addition to its record, which may be invalid.
 * @param identityBytes the size of its client's identities
 */
export function hiddenBytesOf(
  { op, bytes, start, end, keeperWrite }: PendingRequest,
  identityBytes: number,
  tree: DataTree,
): number {
  // Every server counts the whole subtree of a new quota.
  if (op !== OpCode.setData && maySetQuota(op, bytes, start, end)) return MAX_COUNTED_BYTES;

  const removed = keeperWrite?.removedNodes(tree, MAX_COUNTED_BYTES / REMOVED_NODE_BYTES) ?? 0;
  const aclBytes =
    identityBytes < FEW_IDENTITY_BYTES
      ? 0
      : expandedBytes(identityBytes, bytes.subarray(start, end));
  return removed * REMOVED_NODE_BYTES + aclBytes;
}

/** The scheme `auth` as it is encoded in an ACL: its length, then its letters. */
const AUTH_SCHEME = Buffer.from("\0\0\0\x04auth");

/** The identities travel with the request, and each ACL entry `auth` becomes all of them again. */
function expandedBytes(identityBytes: number, record: Buffer): number {
  let total = identityBytes;

  let at = record.indexOf(AUTH_SCHEME);
  while (at >= 0 && total < MAX_COUNTED_BYTES) {
    total += identityBytes;
    at = record.indexOf(AUTH_SCHEME, at + 1);
  }

  return total;
}

/** The end of the path of a quota's statistics node. Creating that node sets the quota. */
const STATS = Buffer.from(STATS_NAME);
const LAST = STATS.length - 1;

/**
 * How far a search for STATS may advance after a mismatch, by the last byte of the compared range
 * (the shift table of Horspool's algorithm, 1980).
 */
const ADVANCE = new Uint8Array(256).fill(STATS.length);
for (let at = 0; at < LAST; at++) ADVANCE[STATS[at]!] = LAST - at;

/** Whether the write may create the node that makes every server count a quota's subtree. */
function maySetQuota(op: number, bytes: Buffer, start: number, end: number): boolean {
  // The paths of a multi are not decoded here: the name counts anywhere in the record.
  if (op === OpCode.multi) return containsStats(bytes, start, end);

  if (end - start < LENGTH_BYTES) return false;
  const pathEnd = Math.min(end, start + LENGTH_BYTES + bytes.readInt32BE(start));
  return containsStats(bytes, Math.max(start, pathEnd - STATS.length), pathEnd);
}

/**
 * Searches `bytes[start, end)`. With `Buffer.includes`, small multis would be some percent slower.
 */
function containsStats(bytes: Buffer, start: number, end: number): boolean {
  for (let at = start; at + LAST < end; at += ADVANCE[bytes[at + LAST]!]!) {
    let matched = 0;
    while (matched <= LAST && bytes[at + matched] === STATS[matched]) matched++;
    if (matched > LAST) return true;
  }

  return false;
}
