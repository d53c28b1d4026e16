/**
 * Estimates how long requests occupy the event loop, in µs on a fast machine, from the sizes of requests and answers.
 * It decides which connections must let others proceed, so it need not be exact. Time is not measured, because a
 * simulated server must give the same result in each run.
 */

import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { STATS_NAME } from "../../tree/quota.ts";
import { mayBeCostly } from "../request-kinds.ts";

/** Maximum work for one connection per turn of the event loop. The rest continues in later turns, in order. */
export const WORK_OF_TURN = 1000;
/**
 * Reads count so many times while another client waits for single answers, so that it waits for shorter portions of
 * them. These cost more in total.
 */
const READS_BESIDE_OTHERS = 10;
/** Maximum work per turn for all paused connections together, which limits the delay for others. */
export const WORK_OF_PAUSED = 8000;
/**
 * A write takes ten times as long. But the writes of a turn are logged together, so that fewer of them in each turn
 * would cost more.
 */
export const WORK_OF_WRITE = 1;
/**
 * Maximum number of waiting requests of one client while another waits for single answers. A write must wait until all
 * earlier ones are applied, whoever sent them, which takes some 15 µs for each.
 */
export const MOST_WAITING_BESIDE_OTHERS = 64;
/** For each watch event that a write causes. */
export const WORK_OF_EVENT = 0.25;
/** Credentials are hashed, which takes longer than a read. */
export const WORK_OF_LOGIN = 10;
/** For each token of a SASL login, whether it is right or wrong. */
export const WORK_OF_SASL_TOKEN = 100;
/** Writes with shorter records have no additional cost. */
const LONG_RECORD_BYTES = 1024;

/** Requests that take at least this long are costly. */
export const COSTLY_WORK = 500;

/** Requests that take less than this count only for their connection, not for the turn. */
const NOTABLE_WORK = 50;

/** The work done for a client in the turn with this number. */
interface Served {
  turn: number;
  work: number;
  /** Its reads count so many times: more than once if it must leave room for another client. */
  weight: number;
  readonly queue: { readonly length: number };
}

/** A client that caused less work than this in a turn, but not only pings, waits for single answers. */
const SINGLE_ANSWERS = 30;
/** The others leave room for its next request for so long. */
const ROOM_MS = 1000;

/** Time taken by the costly requests of one turn of the event loop. */
export class Turn {
  number = 1;
  /** The last client that waited for a single answer, and until when the others leave room for its next request. */
  #waiting: Served | null = null;
  #roomUntilMs = 0;
  costly = 0;
  /** A costly request had to wait, so later ones must wait too. */
  someWait = false;
  /**
   * Costly writes that are not applied yet. There is only one at a time, because txns that are committed together are
   * also applied together.
   */
  writesUnderWay = 0;

  /** The client's first requests of this turn are taken. */
  serves(client: Served, nowMs: number): void {
    if (client.work > 0 && client.work < SINGLE_ANSWERS && client.queue.length === 0) {
      this.#waiting = client;
      this.#roomUntilMs = nowMs + ROOM_MS;
    }
    client.turn = this.number;
    client.work = 0;
    client.weight = client !== this.#waiting && nowMs < this.#roomUntilMs ? READS_BESIDE_OTHERS : 1;
  }

  get isFull(): boolean {
    return this.costly > WORK_OF_PAUSED;
  }

  /** Whether another costly request may be executed now. */
  admits(writes: boolean): boolean {
    return !this.isFull && !(writes && this.writesUnderWay > 0);
  }

  /** Registers a costly request. Returns false if it must wait for a later turn. */
  takes(work: number, writes: boolean): boolean {
    if (this.someWait || !this.admits(writes)) {
      this.someWait = true;
      return false;
    }
    this.costly += work;
    return true;
  }

  /** Adds the work of an executed read. If this turn is full then, its client must wait for a later one. */
  answered(client: Served, op: number, work: number): void {
    client.work += client.weight * work;
    const wasCounted = work >= COSTLY_WORK && mayBeCostly(op);
    if (work < NOTABLE_WORK || wasCounted) return;
    this.costly += work;
    if (this.isFull) client.work += WORK_OF_TURN;
  }

  /** A costly write was applied. The next one is prepared in a later turn, so that others need not wait for both. */
  fill(): void {
    this.costly = Math.max(this.costly, WORK_OF_PAUSED + 1);
  }

  end(): void {
    this.number++;
    this.costly = 0;
  }
}

/** Sizes of the tree, for requests that iterate over all of it to find a short answer. */
export interface TreeSize {
  readonly ephemeralCount: number;
  readonly ephemeralPathBytes: number;
  readonly nodeCount: number;
}

/** `record`, `answer`: size in bytes of the request's record and of its answer, or an estimate of it. */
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
      // Beyond 64 KB, the kernel needs longer than the server. A long path may have thousands of levels.
      return 1 + (answer >>> 12) + ((answer >>> 16) << 6) + (record >>> 7);
  }
}

/**
 * Work of a write in addition to WORK_OF_WRITE. Its record is `bytes[start, end)`; a multi costs more with each op, an
 * ACL with each entry, a path with each level.
 */
export function workOfWrite(op: number, bytes: Buffer, start: number, end: number, identityBytes: number): number {
  if (op !== OpCode.setData && maySetQuota(op, bytes, start, end)) return WORK_OF_PAUSED;
  const expansion = identityBytes < LONG_RECORD_BYTES ? 0 : workOfAuthEntries(identityBytes, bytes, start, end);
  return end - start < LONG_RECORD_BYTES ? expansion : expansion + workOfLongRecord(op, bytes, start, end);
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
function workOfAuthEntries(identityBytes: number, bytes: Buffer, start: number, end: number): number {
  const record = bytes.subarray(start, end);
  let work = 0;
  for (let at = record.indexOf(AUTH_SCHEME); at >= 0 && work < WORK_OF_PAUSED; at = record.indexOf(AUTH_SCHEME, at + 1))
    work += identityBytes >>> 5;
  return work;
}

const STATS = Buffer.from(STATS_NAME);
const LAST = STATS.length - 1;
/** How far a search for STATS may advance, by the byte at the position of its end (Horspool 1980). */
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
 * Length of a multi's record without the data of its nodes, which is only copied. Stops counting when the multi is
 * certainly costly.
 */
function bytesWithoutData(bytes: Buffer, start: number, end: number): number {
  let data = 0;
  reader.reset(bytes, start, end);
  try {
    while (reader.offset - start - data < COSTLY_WORK << 4) {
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
