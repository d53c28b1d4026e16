/**
 * Says how long a write really is. Its time cannot be measured before it is submitted, and from
 * then on every later write waits for it. So the scheduler limits the bytes of the writes that are
 * under way, and some requests must count with more than their length: those that set a quota,
 * remove a subtree, store a long ACL, or come from a client with many identities.
 */
import { KeeperOpCode, OpCode } from "../../../common/protocol/opcodes.ts";
import { ACL_ENTRY_MEMORY_BYTES } from "../../tree/acl/acl-cache.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { STATS_NAME } from "../../tree/quota.ts";
import type { Login } from "../connection/login.ts";
import type { PendingRequest } from "../connection/request-queue.ts";

/** A write of this size is submitted alone. Beyond it, nothing is counted any more. */
const MAX_COUNTED_BYTES = 2 ** 20;

/** Counted for each node that a recursive remove deletes: its path is in the txn. */
const REMOVED_NODE_BYTES = 128;

/** Size of the length that precedes a path, a node's data or an ACL. */
const LENGTH_BYTES = 4;

const CREATE_OPS: readonly number[] = [
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
  KeeperOpCode.createIfNotExists,
];

/** The bytes that a write counts for in addition to its record, which may be invalid. */
export function hiddenBytesOf(request: PendingRequest, login: Login, tree: DataTree): number {
  const { op, bytes, start, end, keeperWrite } = request;

  // Every server counts the whole subtree of a new quota.
  if (op !== OpCode.setData && maySetQuota(op, bytes, start, end)) return MAX_COUNTED_BYTES;

  const removed = keeperWrite?.removedNodes(tree, MAX_COUNTED_BYTES / REMOVED_NODE_BYTES) ?? 0;

  // An ACL takes time for each entry, however short that is. Every ACL has one entry, so the first
  // is nothing special.
  const furtherEntries = Math.max(0, aclLengthOf(request) - 1);

  // A follower sends the client's identities to the leader with each write.
  const hiddenBytes =
    removed * REMOVED_NODE_BYTES +
    furtherEntries * ACL_ENTRY_MEMORY_BYTES +
    expansionBytesOf(request, login) +
    login.identityBytes;
  return Math.min(hiddenBytes, MAX_COUNTED_BYTES);
}

/**
 * The number of entries that the ACL of a create or a setACL claims to have; 0 for other writes. In
 * a multi, entries are not counted, because its operations take as much time for each byte.
 */
function aclLengthOf({ op, bytes, start, end }: PendingRequest): number {
  if (op !== OpCode.setACL && !CREATE_OPS.includes(op)) return 0;

  // The ACL follows the path, and in a create also the data. A length of -1 stands for null.
  let at = start;
  for (let fields = op === OpCode.setACL ? 1 : 2; fields > 0; fields--) {
    if (at + LENGTH_BYTES > end) return 0;
    at += LENGTH_BYTES + Math.max(0, bytes.readInt32BE(at));
  }

  return at + LENGTH_BYTES > end ? 0 : bytes.readInt32BE(at);
}

/** The scheme `auth` as it is encoded in an ACL: its length, then its letters. */
const AUTH_SCHEME = Buffer.from("\0\0\0\x04auth");

/** Each ACL entry `auth` becomes one entry for each identity of the client. */
function expansionBytesOf({ op, bytes, start, end }: PendingRequest, login: Login): number {
  if (op === OpCode.setData || login.identityBytes === 0) return 0;

  const bytesPerExpansion = login.authInfo.length * ACL_ENTRY_MEMORY_BYTES + login.identityBytes;
  const record = bytes.subarray(start, end);

  let total = 0;
  let at = record.indexOf(AUTH_SCHEME);
  while (at >= 0 && total < MAX_COUNTED_BYTES) {
    total += bytesPerExpansion;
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
