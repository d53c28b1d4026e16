/**
 * How a learner tells its leader where its history ends, and how the leader answers what it has
 * found (spec/ensemble/histories.ts). Apache ZooKeeper and earlier versions ignore both.
 */
import {
  type HistoryEnd,
  type Origin,
  RELATIONS,
  type Relation,
  type Stamp,
} from "../../../../spec/ensemble/histories.ts";
import { NO_ZXID, type SessionId, type Zxid } from "../../../../spec/vocabulary.ts";

/** The part of a learner's `HistoryEnd` that its leader needs. */
export type AnnouncedEnd = Pick<HistoryEnd, "origin" | "lastTxn" | "lastChange">;

/** A longer path is left out of a stamp, because a leader accepts only short introductions. */
const MAX_PATH_BYTES = 1024;

const HISTORY_LINE = /\n#history=(ensemble|standalone|restored) (\S+) (\S+)/;
const STAMP = /^(\d{1,16}),(-?\d{1,16}),(-?\d{1,19})?,([\w-]*)$/;

/** A comment line for the data of FOLLOWERINFO and OBSERVERINFO. */
export function historyLine({ origin, lastTxn, lastChange }: AnnouncedEnd): string {
  return `\n#history=${origin} ${stampText(lastTxn)} ${stampText(lastChange)}`;
}

/** Parses the `historyLine` in a text; null if there is none. */
export function historyIn(text: string): AnnouncedEnd | null {
  const [, origin, lastTxn = "", lastChange = ""] = HISTORY_LINE.exec(text) ?? [];
  if (origin === undefined) return null;

  return { origin: origin as Origin, lastTxn: stampIn(lastTxn), lastChange: stampIn(lastChange) };
}

/** `zxid,time,session,path`. The path is in hexadecimal, so that it has no blank and no comma. */
function stampText(stamp: Stamp | null): string {
  if (stamp === null) return "none";

  const path = Buffer.from(stamp.path ?? "");
  const pathText = path.length > MAX_PATH_BYTES ? "" : path.toString("hex");
  return [stamp.zxid, stamp.timeMs, stamp.sessionId ?? "", pathText].join(",");
}

function stampIn(text: string): Stamp | null {
  const [, zxid, timeMs, sessionId, path] = STAMP.exec(text) ?? [];
  if (zxid === undefined) return null;

  return {
    zxid: Number(zxid) as Zxid,
    timeMs: Number(timeMs),
    sessionId: sessionId === undefined ? null : (BigInt(sessionId) as SessionId),
    ...(path ? { path: Buffer.from(path, "hex").toString("utf8") } : {}),
  };
}

/** What a Zoetrope leader adds to TRUNC and SNAP. */
export interface HistoryVerdict {
  /** Set if the leader has none of the learner's zxids after this one. */
  readonly lastShared: Zxid | null;

  /** Where the epochs in the snapshot have ended (src/server/tree/lineage.ts). */
  readonly epochEnds: Buffer | null;

  /** null unless the learner has announced the end of its history. */
  readonly comparison: Comparison | null;
}

export interface Comparison {
  readonly relation: Relation;

  /** Whether a quorum follows the leader already, so that it does not depend on this learner. */
  readonly isEstablished: boolean;

  /**
   * With TRUNC: the leader's txn at the zxid of the packet. The leader could not look up the
   * learner's last txn, so the learner checks this one.
   */
  readonly lastKept: Stamp | null;
}

export const NO_VERDICT: HistoryVerdict = { lastShared: null, epochEnds: null, comparison: null };

const LONG_BYTES = 8;
const STAMP_BYTES = 3 * LONG_BYTES;

/** The last byte has the index of the relation, and these flags. */
const ESTABLISHED_FLAG = 0x80;
const LAST_KEPT_FLAG = 0x40;

/**
 * The layout is `lastShared` as a long or -1, then `epochEnds`, which are pairs of longs. A
 * comparison adds three longs if it has `lastKept`, and one last byte.
 * @returns null if there is nothing to say
 */
export function encodeVerdict({
  lastShared,
  epochEnds,
  comparison,
}: HistoryVerdict): Buffer | null {
  if (lastShared === null && !epochEnds?.length && comparison === null) return null;

  const parts = [longs(lastShared ?? NO_ZXID), epochEnds ?? Buffer.alloc(0)];
  if (comparison !== null) {
    const { relation, isEstablished, lastKept } = comparison;
    if (lastKept) parts.push(longs(lastKept.zxid, lastKept.timeMs, lastKept.sessionId ?? 0));

    const flags = (isEstablished ? ESTABLISHED_FLAG : 0) | (lastKept ? LAST_KEPT_FLAG : 0);
    parts.push(Buffer.from([RELATIONS.indexOf(relation) | flags]));
  }

  return Buffer.concat(parts);
}

function longs(...values: readonly (number | bigint)[]): Buffer {
  const bytes = Buffer.alloc(LONG_BYTES * values.length);
  for (const [index, value] of values.entries()) {
    bytes.writeBigInt64BE(BigInt.asIntN(64, BigInt(value)), LONG_BYTES * index);
  }
  return bytes;
}

/** The result does not refer to `data`, which may be reused. */
export function decodeVerdict(data: Buffer | null): HistoryVerdict {
  if (data === null || data.length < LONG_BYTES) return NO_VERDICT;

  const lastShared = Number(data.readBigInt64BE()) as Zxid;
  const longsEnd = data.length - (data.length % LONG_BYTES);
  const flags = data[longsEnd];

  const hasLastKept = ((flags ?? 0) & LAST_KEPT_FLAG) !== 0 && longsEnd > STAMP_BYTES;
  const endsEnd = hasLastKept ? longsEnd - STAMP_BYTES : longsEnd;

  // A relation of a later version proves nothing to this one.
  const comparison =
    flags === undefined
      ? null
      : {
          relation: RELATIONS[flags & ~(ESTABLISHED_FLAG | LAST_KEPT_FLAG)] ?? "unproven",
          isEstablished: (flags & ESTABLISHED_FLAG) !== 0,
          lastKept: hasLastKept ? stampAt(data, endsEnd) : null,
        };

  return {
    lastShared: lastShared >= 0 ? lastShared : null,
    epochEnds: endsEnd > LONG_BYTES ? Buffer.from(data.subarray(LONG_BYTES, endsEnd)) : null,
    comparison,
  };
}

function stampAt(data: Buffer, offset: number): Stamp {
  return {
    zxid: Number(data.readBigInt64BE(offset)) as Zxid,
    timeMs: Number(data.readBigInt64BE(offset + LONG_BYTES)),
    sessionId: data.readBigInt64BE(offset + 2 * LONG_BYTES) as SessionId,
  };
}
