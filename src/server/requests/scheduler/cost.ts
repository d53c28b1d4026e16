/**
 * Estimates the *work* of requests: how long they occupy the event loop, in µs on a fast machine.
 * The `Scheduler` uses the estimates to decide which connections must let others proceed, so they
 * need not be exact. They come from the sizes of requests and answers. Time is not measured,
 * because a simulated server must give the same result in each run.
 *
 * The formulas divide by shifting: `bytes >>> 6` means one µs for every 64 bytes. A *record* is the
 * part of a request after its header.
 */

import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { readOpType, skipChange } from "../../../common/protocol/multi.ts";
import { KeeperOpCode, OP_CODE_LIMIT, OpCode } from "../../../common/protocol/opcodes.ts";
import { threshold } from "../../../common/threshold.ts";
import { STATS_NAME } from "../../tree/quota.ts";

/**
 * Maximum work for one connection per turn of the event loop. The rest continues in later turns, in
 * order.
 */
export const MAX_WORK_PER_CONNECTION = threshold("work of a turn", 1000, 6);

/** Maximum work per turn for all paused connections together, which limits the delay for others. */
export const MAX_WORK_PER_TURN = threshold("work of all connections", 8000, 12);

/**
 * The work that is counted for an ordinary write. A write really takes ten times as long. But the
 * writes of a turn are logged together, so having fewer of them in each turn would cost more.
 */
export const WORK_OF_WRITE = 1;

/**
 * Maximum number of waiting requests of one client while another client is interactive, that is,
 * waits for each single answer. A write must wait until all earlier ones are applied, whoever sent
 * them, and each takes some 15 µs.
 */
export const MAX_QUEUED_WHILE_YIELDING = threshold("queue while yielding", 64, 2);

/**
 * In one turn, paused connections are resumed until they have added this many waiting requests. If
 * a single turn used up `globalOutstandingLimit`, the event loop would be idle while the disk
 * writes that group, and the disk would be idle before.
 */
export const MAX_RESUMED_REQUESTS = threshold("resumed requests", 250, 1);

/** Work for each watch event that a write causes. */
export const WORK_OF_EVENT = 0.25;

/** Work for each node that a recursive remove deletes. */
export const WORK_OF_REMOVED_NODE = 5;

/** Work for each child that a filtered or recursive list looks at. */
export const WORK_OF_VISITED_NODE = 0.125;

/** Work for one token of a SASL login, whether it is right or not. */
const WORK_OF_SASL_TOKEN = 100;

/** Writes with shorter records have no additional cost. */
const LONG_RECORD_BYTES = 1024;

/** Size of the length that precedes a path or a node's data in a record. */
const LENGTH_BYTES = 4;

/** Requests that take at least this long are costly. */
export const COSTLY_WORK = threshold("costly request", 500, 3);

/** Whether the request by itself takes a large part of a turn. */
export function isCostly(request: { readonly work: number } | null): boolean {
  return request !== null && request.work >= COSTLY_WORK.value;
}

/** 1 for each opcode of which a single request may take milliseconds. */
const MAY_BE_COSTLY = new Uint8Array(OP_CODE_LIMIT);
for (const op of [
  OpCode.getChildren,
  OpCode.getChildren2,
  OpCode.getACL,
  OpCode.getEphemerals,
  OpCode.getAllChildrenNumber,
  OpCode.multiRead,
  OpCode.setWatches,
  OpCode.setWatches2,
  OpCode.multi,
  OpCode.setACL,
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
  KeeperOpCode.filteredList,
  KeeperOpCode.listWithData,
  KeeperOpCode.listRecursive,
  KeeperOpCode.createIfNotExists,
  KeeperOpCode.removeRecursive,
]) {
  MAY_BE_COSTLY[op] = 1;
}

/** Whether a request with this opcode needs an estimate before it is executed. */
export function mayBeCostly(op: number): boolean {
  return MAY_BE_COSTLY[op] === 1;
}

/** Work of an auth or SASL request. Credentials are hashed, and compared with known identities. */
export function workOfLogin(op: number, recordBytes: number, identityCount: number): number {
  if (op === OpCode.sasl) return WORK_OF_SASL_TOKEN;

  return 10 + (recordBytes >>> 7) + (identityCount >>> 5);
}

/** Sizes of the tree, for requests that iterate over all of it to find a short answer. */
export interface TreeSize {
  readonly ephemeralCount: number;
  readonly ephemeralPathBytes: number;
  readonly nodeCount: number;
}

/** Work of a read. `answerBytes` may be an estimate. */
export function workOfRead(
  op: number,
  recordBytes: number,
  answerBytes: number,
  tree: TreeSize,
): number {
  switch (op) {
    case OpCode.ping:
      return 0;

    // The answer is a list, which is written entry by entry.
    case OpCode.getChildren:
    case OpCode.getChildren2:
    case OpCode.getACL:
    case OpCode.whoAmI:
    case KeeperOpCode.filteredList:
    case KeeperOpCode.listWithData:
    case KeeperOpCode.listRecursive:
      return 1 + (answerBytes >>> 6);

    // These may visit many nodes for a short answer.
    case OpCode.getEphemerals:
      return 1 + (tree.ephemeralCount >>> 1) + Math.floor(tree.ephemeralPathBytes / 256);
    case OpCode.getAllChildrenNumber:
      return 1 + (tree.nodeCount >>> 4);

    // The work depends mainly on the paths in the request.
    case OpCode.addWatch:
    case OpCode.removeWatches:
    case OpCode.multiRead:
    case OpCode.setWatches:
    case OpCode.setWatches2:
      return 1 + (recordBytes >>> 4) + (answerBytes >>> 10);

    // Data is only copied, but beyond 64 KB, the kernel needs longer than the server. A long path
    // may have thousands of levels.
    default:
      return 1 + (answerBytes >>> 12) + ((answerBytes >>> 16) << 6) + (recordBytes >>> 7);
  }
}

/**
 * Work of a write in addition to WORK_OF_WRITE. Its record is `bytes[start, end)`; a multi costs
 * more with each op, an ACL with each entry, a path with each level.
 */
export function workOfWrite(
  op: number,
  bytes: Buffer,
  start: number,
  end: number,
  identityBytes: number,
): number {
  // A new quota has its whole subtree counted, so it takes a turn of its own.
  if (op !== OpCode.setData && maySetQuota(op, bytes, start, end)) return MAX_WORK_PER_TURN.value;

  const aclWork =
    identityBytes < LONG_RECORD_BYTES ? 0 : workOfAuthEntries(identityBytes, bytes, start, end);
  if (end - start < LONG_RECORD_BYTES) return aclWork;

  return aclWork + workOfLongRecord(op, bytes, start, end);
}

/** The record has not been validated, so none of its lengths is trusted. */
function workOfLongRecord(op: number, bytes: Buffer, start: number, end: number): number {
  const length = end - start;
  if (op === OpCode.multi) return (length >>> 12) + (bytesWithoutData(bytes, start, end) >>> 4);
  if (op === OpCode.setACL) return length >>> 5;
  if (op === OpCode.reconfig) return length >>> 2;

  // All other records begin with a path. Their data is only copied.
  const pathBytes = Math.min(length, Math.max(0, bytes.readInt32BE(start)));
  const work = (length >>> 12) + ((pathBytes >>> 9) << 4);
  if (op === OpCode.setData || op === OpCode.delete) return work;

  // In a create, the ACL follows the path and the data.
  let aclStart = start + LENGTH_BYTES + pathBytes;
  if (end - aclStart >= LENGTH_BYTES) {
    aclStart += LENGTH_BYTES + Math.max(0, bytes.readInt32BE(aclStart));
  }

  return work + (Math.max(0, end - aclStart) >>> 5);
}

/** Work for a client's identities, which a learner sends to the leader with each write and sync. */
export function workOfIdentities({ identityBytes }: { readonly identityBytes: number }): number {
  return (identityBytes >>> 10) << 3;
}

/** The scheme `auth` as it is encoded in an ACL: its length, then its letters. */
const AUTH_SCHEME = Buffer.from("\0\0\0\x04auth");

/** Each ACL entry `auth` in the record `bytes[start, end)` becomes one entry for each identity. */
function workOfAuthEntries(
  identityBytes: number,
  bytes: Buffer,
  start: number,
  end: number,
): number {
  const record = bytes.subarray(start, end);

  let work = 0;
  let at = record.indexOf(AUTH_SCHEME);
  while (at >= 0 && work < MAX_WORK_PER_TURN.value) {
    work += identityBytes >>> 5;
    at = record.indexOf(AUTH_SCHEME, at + 1);
  }

  return work;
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

/** Reused by every call of `bytesWithoutData`. */
const reader = new JuteReader(Buffer.alloc(0));

/**
 * Length of a multi's record without the data of its nodes, which is only copied. Stops counting
 * when the multi is certainly costly.
 */
function bytesWithoutData(bytes: Buffer, start: number, end: number): number {
  const costlyBytes = COSTLY_WORK.value << 4;
  let dataBytes = 0;
  reader.reset(bytes, start, end);

  try {
    while (reader.offset - start - dataBytes < costlyBytes) {
      const type = readOpType(reader);
      if (type === null) break;
      dataBytes += skipChange(reader, type);
    }
  } catch (error) {
    // An invalid record is refused later. Until then, its rest counts in full.
    if (!(error instanceof JuteError)) throw error;
  }

  return end - start - dataBytes;
}
