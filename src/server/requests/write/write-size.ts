/**
 * Says how long a write really is. Its time cannot be measured before it is submitted, and from
 * then on every later write waits for it. So the scheduler limits the bytes of the writes that are
 * under way, and some requests must count with more than their length: those that set a quota,
 * remove a subtree, store a long ACL, or come from a client with many identities.
 */
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { readOpType, skipChange } from "../../../common/protocol/multi.ts";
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

/** Size of the length that precedes a path. */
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
  const removedBytes = removed * REMOVED_NODE_BYTES;

  // A follower sends the client's identities to the leader with each write.
  const { identityBytes } = login;

  return Math.min(removedBytes + aclBytesOf(request, login) + identityBytes, MAX_COUNTED_BYTES);
}

/** The scheme `auth` as it is encoded in an ACL: its length, then its letters. */
const AUTH_SCHEME = Buffer.from("\0\0\0\x04auth");

/**
 * What the ACLs in a write count for. Validating, encoding and storing an entry takes much longer
 * than its few bytes suggest. The memory that it will take is a better measure of that time, so
 * each entry counts with its memory. The first one is free, because every ACL has at least one.
 */
function aclBytesOf({ op, bytes, start, end }: PendingRequest, login: Login): number {
  if (op !== OpCode.setACL && op !== OpCode.multi && !CREATE_OPS.includes(op)) return 0;

  // An entry `auth` becomes one entry for each identity of the client.
  const expansionBytes = login.authInfo.length * ACL_ENTRY_MEMORY_BYTES + login.identityBytes;

  let total = 0;
  const countAcl = (reader: JuteReader): void => {
    const length = reader.vectorCount();
    for (let index = 0; index < length; index++) {
      reader.int(); // permissions

      if (reader.skipIfNext(AUTH_SCHEME)) {
        total += expansionBytes;
      } else {
        reader.skip(); // scheme
      }
      reader.skip(); // id

      if (index > 0) total += ACL_ENTRY_MEMORY_BYTES;
    }
  };

  try {
    forEachAcl(op, new JuteReader(bytes, start, end), countAcl);
  } catch (error) {
    // An invalid record costs little: the leader only decodes it up to the error, and refuses it.
    if (!(error instanceof JuteError)) throw error;
  }
  return total;
}

/** Goes through the record of a write, and lets `passAcl` move the reader past each ACL. */
function forEachAcl(op: number, reader: JuteReader, passAcl: (reader: JuteReader) => void): void {
  if (op === OpCode.setACL) {
    reader.skip(); // path
    passAcl(reader);
  } else if (op === OpCode.multi) {
    for (let type = readOpType(reader); type !== null; type = readOpType(reader)) {
      skipChange(reader, type, passAcl);
    }
  } else {
    skipChange(reader, op, passAcl);
  }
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
