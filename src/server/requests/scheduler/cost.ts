/**
 * Estimates how long requests occupy the event loop, in µs on a fast machine, from the sizes of
 * requests and answers. It decides which connections must let others proceed, so it need not be
 * exact. Time is not measured, because a simulated server must give the same result in each run.
 */

import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { threshold } from "../../../common/threshold.ts";
import { STATS_NAME } from "../../tree/quota.ts";

/**
 * Maximum work for one connection per turn of the event loop. The rest continues in later turns, in
 * order.
 */
export const WORK_OF_TURN = threshold("work of a turn", 1000, 6);
/** Maximum work per turn for all paused connections together, which limits the delay for others. */
export const WORK_OF_PAUSED = 8000;
/**
 * A write takes ten times as long. But the writes of a turn are logged together, so that fewer of
 * them in each turn would cost more.
 */
export const WORK_OF_WRITE = 1;
/**
 * Maximum number of waiting requests of one client while another waits for single answers. A write
 * must wait until all earlier ones are applied, whoever sent them, which takes some 15 µs for each.
 */
export const MAX_WAITING_BESIDE_OTHERS = 64;
/**
 * Paused connections are resumed in a turn until they have added so many waiting requests. If one
 * turn used up globalOutstandingLimit, the loop would have nothing to do while the disk writes that
 * group, and the disk nothing before.
 */
export const WAITING_OF_PAUSED = 250;
/** For each watch event that a write causes. */
export const WORK_OF_EVENT = 0.25;
/** Writes with shorter records have no additional cost. */
const LONG_RECORD_BYTES = 1024;

/** Requests that take at least this long are costly. */
export const COSTLY_WORK = threshold("costly request", 500, 3);

/** Whether the request by itself takes a large part of a turn. */
export function isCostly(request: { readonly work: number } | null): boolean {
  return request !== null && request.work >= COSTLY_WORK.value;
}

const MAY_BE_COSTLY = new Uint8Array(128);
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
]) {
  MAY_BE_COSTLY[op] = 1;
}

/** A single one of these may take milliseconds. */
export function mayBeCostly(op: number): boolean {
  return MAY_BE_COSTLY[op] === 1;
}

/**
 * Credentials are hashed and compared with the client's other identities. A SASL token counts
 * whether it is right or not.
 */
export function workOfLogin(op: number, record: number, identities: number): number {
  return op === OpCode.sasl ? 100 : 10 + (record >>> 7) + (identities >>> 5);
}

/** Sizes of the tree, for requests that iterate over all of it to find a short answer. */
export interface TreeSize {
  readonly ephemeralCount: number;
  readonly ephemeralPathBytes: number;
  readonly nodeCount: number;
}

/**
 * `record`, `answer`: size in bytes of the request's record and of its answer, or an estimate of
 * it.
 */
export function workOfRead(op: number, record: number, answer: number, tree: TreeSize): number {
  switch (op) {
    case OpCode.ping:
      return 0;
    case OpCode.getChildren:
    case OpCode.getChildren2:
    case OpCode.getACL:
    case OpCode.whoAmI:
      return 1 + (answer >>> 6);
    case OpCode.getEphemerals:
      return 1 + (tree.ephemeralCount >>> 1) + Math.floor(tree.ephemeralPathBytes / 256);
    case OpCode.getAllChildrenNumber:
      return 1 + (tree.nodeCount >>> 4);
    case OpCode.addWatch:
    case OpCode.removeWatches:
    case OpCode.multiRead:
    case OpCode.setWatches:
    case OpCode.setWatches2:
      return 1 + (record >>> 4) + (answer >>> 10);
    default:
      // Beyond 64 KB, the kernel needs longer than the server. A long path may have thousands of
      // levels.
      return 1 + (answer >>> 12) + ((answer >>> 16) << 6) + (record >>> 7);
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
  if (op !== OpCode.setData && maySetQuota(op, bytes, start, end)) return WORK_OF_PAUSED;
  const expansion =
    identityBytes < LONG_RECORD_BYTES ? 0 : workOfAuthEntries(identityBytes, bytes, start, end);
  return end - start < LONG_RECORD_BYTES
    ? expansion
    : expansion + workOfLongRecord(op, bytes, start, end);
}

function workOfLongRecord(op: number, bytes: Buffer, start: number, end: number): number {
  const length = end - start;
  if (op === OpCode.multi) return (length >>> 12) + (bytesWithoutData(bytes, start, end) >>> 4);
  if (op === OpCode.setACL) return length >>> 5;
  if (op === OpCode.reconfig) return length >>> 2;
  // Path and data come first. The data is only copied.
  const path = Math.min(length, Math.max(0, bytes.readInt32BE(start)));
  const work = (length >>> 12) + ((path >>> 9) << 4);
  if (op === OpCode.setData || op === OpCode.delete) return work;
  let at = start + 4 + path;
  if (end - at >= 4) at += 4 + Math.max(0, bytes.readInt32BE(at));
  return work + (Math.max(0, end - at) >>> 5);
}

/** A learner sends the identities to the leader with each write and sync. */
export function workOfIdentities({ identityBytes }: { readonly identityBytes: number }): number {
  return (identityBytes >>> 10) << 3;
}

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
  for (
    let at = record.indexOf(AUTH_SCHEME);
    at >= 0 && work < WORK_OF_PAUSED;
    at = record.indexOf(AUTH_SCHEME, at + 1)
  ) {
    work += identityBytes >>> 5;
  }
  return work;
}

const STATS = Buffer.from(STATS_NAME);
const LAST = STATS.length - 1;
/**
 * How far a search for STATS may advance, by the byte at the position of its end (Horspool 1980).
 */
const ADVANCE = new Uint8Array(256).fill(STATS.length);
for (let at = 0; at < LAST; at++) ADVANCE[STATS[at]!] = LAST - at;

/** Whether the write may create the node that makes every server count a quota's subtree. */
function maySetQuota(op: number, bytes: Buffer, start: number, end: number): boolean {
  if (op === OpCode.multi) return containsStats(bytes, start, end);
  if (end - start < 4) return false;
  const pathEnd = Math.min(end, start + 4 + bytes.readInt32BE(start));
  return containsStats(bytes, Math.max(start, pathEnd - STATS.length), pathEnd);
}

/** With Buffer.includes, small multis would be some percent slower. */
function containsStats(bytes: Buffer, start: number, end: number): boolean {
  for (let at = start; at + LAST < end; at += ADVANCE[bytes[at + LAST]!]!) {
    let equal = 0;
    while (equal <= LAST && bytes[at + equal] === STATS[equal]) equal++;
    if (equal > LAST) return true;
  }
  return false;
}

const reader = new JuteReader(Buffer.alloc(0));

/**
 * Length of a multi's record without the data of its nodes, which is only copied. Stops counting
 * when the multi is certainly costly.
 */
function bytesWithoutData(bytes: Buffer, start: number, end: number): number {
  let data = 0;
  reader.reset(bytes, start, end);
  try {
    while (reader.offset - start - data < COSTLY_WORK.value << 4) {
      const type = reader.int();
      if (reader.bool()) break;
      reader.int();
      reader.skip();
      const creates = type !== OpCode.delete && type !== OpCode.check && type !== OpCode.setData;
      if (creates || type === OpCode.setData) data += Math.max(0, reader.skip());
      for (let entries = creates ? reader.int() : 0; entries > 0; entries--) {
        reader.int();
        reader.skip();
        reader.skip();
      }
      reader.int();
      if (type === OpCode.createTTL) reader.long();
    }
  } catch (error) {
    if (!(error instanceof JuteError)) throw error;
  }
  return end - start - data;
}
