/**
 * The digest of the tree, with which servers notice that their trees have diverged. Each txn
 * carries the leader's digest after that txn, and every server compares it with its own.
 *
 * The algorithm is Apache ZooKeeper's version 2 (DigestCalculator, AdHash): the sum modulo 2^64 of
 * one CRC-32 per node, over path, data and stored stat. Because it is a sum, a change of one node
 * only subtracts the node's old CRC and adds the new one.
 *
 * The functions here work on plain values. The leader uses them to predict the digest after a txn
 * that it has not applied yet.
 */
import { isSystemPath } from "../../common/protocol/path.ts";
import type { StoredStat } from "./data-tree.ts";
import { highHalf, lowHalf } from "./ephemeral-owner.ts";
import { crc32, crc32Words } from "./store/crc32.ts";
import { PathBytes } from "./store/path-bytes.ts";
import {
  AVERSION,
  CTIME,
  CVERSION,
  CZXID,
  MTIME,
  MZXID,
  OWNER,
  PZXID,
  STAT_WORDS,
  VERSION,
} from "./store/znode-records.ts";

/** The version of the algorithm, as it appears in txns and snapshots. */
export const DIGEST_VERSION = 2;

const TWO_32 = 2 ** 32;

// Reused by every call, so that computing a digest allocates nothing.
const scratchPath = new PathBytes();
const scratchStat = new Int32Array(STAT_WORDS);

/** CRC-32 of a path ("/" counts as ""); signed. */
export function pathCrc(path: string): number {
  scratchPath.set(path === "/" ? "" : path);
  return crc32(scratchPath.bytes, 0, scratchPath.length, 0);
}

/**
 * A node's share of the digest, as a signed CRC-32.
 *
 * @param contentCrc the CRC-32 of the node's path and data
 */
export function nodeDigest(contentCrc: number, stat: StoredStat): number {
  putLong(CZXID, stat.czxid);
  putLong(MZXID, stat.mzxid);
  putLong(PZXID, stat.pzxid);
  putLong(CTIME, stat.ctime);
  putLong(MTIME, stat.mtime);
  scratchStat[VERSION] = stat.version;
  scratchStat[CVERSION] = stat.cversion;
  scratchStat[AVERSION] = stat.aversion;

  const { ephemeralOwner: owner } = stat;
  scratchStat[OWNER] = owner === 0n ? 0 : highHalf(owner);
  scratchStat[OWNER + 1] = owner === 0n ? 0 : lowHalf(owner);

  return crc32Words(scratchStat, 0, STAT_WORDS, contentCrc);
}

/** Whether a node is part of the digest. Nodes below /zookeeper are not; /zookeeper itself is. */
export function countsInDigest(path: string): boolean {
  return !isSystemPath(path);
}

/** A sum of node digests modulo 2^64, as two unsigned halves. */
export class TreeDigest {
  hi = 0;
  lo = 0;

  add(crc: number): void {
    const lo = this.lo + (crc >>> 0);
    this.lo = lo >>> 0;
    if (lo >= TWO_32) this.hi = (this.hi + 1) >>> 0;
  }

  clear(): void {
    this.hi = 0;
    this.lo = 0;
  }

  subtract(crc: number): void {
    const lo = this.lo - (crc >>> 0);
    this.lo = lo >>> 0;
    if (lo < 0) this.hi = (this.hi - 1) >>> 0;
  }
}

/** Stores a zxid or time in two words of `scratchStat`, the upper half first. */
function putLong(at: number, value: number): void {
  const high = Math.floor(value / TWO_32);
  scratchStat[at] = high;
  scratchStat[at + 1] = value - high * TWO_32;
}
