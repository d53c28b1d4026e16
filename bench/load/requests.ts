/**
 * The requests that the bench's load generator sends, and those that create the znodes for them.
 *
 * All requests are encoded before the load starts, into a ring: one buffer of consecutive frames
 * that a session sends again and again. Sending a request thus costs the generator very little.
 */

import * as op from "../../harness/wire/raw-requests.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { Random } from "../../src/testing/random.ts";

/** The parent of the znodes that are read and written. */
export const ROOT = "/bench";

/** The parent of the contenders' nodes. */
export const LOCK = "/bench-lock";

/** The default of `Work.children`. */
const CHILDREN = 10_000;

const PARENT_OF_EPHEMERALS = "/bench-ephemerals";

/** A flag of a create request. */
const EPHEMERAL = 1;

const READS: readonly number[] = [
  OpCode.getData,
  OpCode.getChildren,
  OpCode.exists,
  OpCode.getACL,
  OpCode.getAllChildrenNumber,
  OpCode.getEphemerals,
  OpCode.multiRead,
];

/**
 * Number of requests in a ring. Rings of small requests are longer, so that reads cover many
 * znodes.
 */
const READS_IN_RING = 4096;
const MIXED_IN_RING = 1024;
const MIN_IN_RING = 128;
const MAX_IN_RING = 500_000;
const BYTES_IN_RING = 16 * 2 ** 20;

/** The proportions of a load. */
interface Mix {
  /** Percentage of getData, 0 to 100; the rest are setData. */
  readonly readPercent: number;
  readonly valueBytes: number;

  /** Number of znodes that are read and written: `ROOT`/000000 … */
  readonly nodes: number;
}

/**
 * What the sessions send:
 * - mix: getData and setData.
 * - children, count: getChildren and getAllChildrenNumber of a node with many children.
 * - list: getChildren of `ROOT`.
 * - ephemerals: alternating create and delete.
 * - multi: a check and two setData in one request.
 * - multiRead: three getData in one request.
 * - failing-creates: creates that are answered with NODEEXISTS.
 * - watch-then-set: alternating getData with a watch, and setData of that znode.
 * - exists, getACL, setACL, sync, getEphemerals: that request.
 * - lock: an operation is to wait for one common lock, and to release it.
 * - churn: an operation is a connection that opens a session, creates an ephemeral node and closes
 *   the session.
 */
export type WorkKind =
  | "mix"
  | "children"
  | "count"
  | "list"
  | "ephemerals"
  | "multi"
  | "multiRead"
  | "failing-creates"
  | "watch-then-set"
  | "exists"
  | "getACL"
  | "setACL"
  | "sync"
  | "getEphemerals"
  | "lock"
  | "churn";

/** The requests of a load. */
export interface Work extends Mix {
  readonly kind: WorkKind;

  /** If given, the writes of a mix have sizes from `valueBytes` up to this one. */
  readonly maxValueBytes?: number;

  /** The number of children for the kinds "children" and "count". */
  readonly children?: number;

  /** The parent of the znodes, in place of `ROOT`. */
  readonly root?: string;
}

/** Consecutive frames; frame i extends from `offsets[i]` to `offsets[i + 1]` and has xid i. */
export interface RequestRing {
  readonly bytes: Buffer;
  readonly offsets: Uint32Array;
  readonly length: number;

  /** 1 for each frame that is a write. */
  readonly writes: Uint8Array;

  /** The ErrorCode of the replies; default: OK. */
  readonly expectedError?: number;
}

export function nodePath(index: number, root = ROOT): string {
  return `${root}/${String(index).padStart(6, "0")}`;
}

/** Whether each session has its own ring, because it uses its own znodes. */
export function hasRingPerSession(kind: WorkKind): boolean {
  return kind === "ephemerals" || kind === "churn";
}

/** The requests of a session, in a pseudo-random order that depends only on its number. */
export function ringOf(work: Work, session: number): RequestRing {
  const { kind, readPercent, valueBytes, maxValueBytes = valueBytes, nodes, root } = work;
  const random = new Random(session + 1);
  const data = dataOf(valueBytes);
  const anyPath = () => nodePath(random.below(nodes), root);

  switch (kind) {
    case "mix": {
      // The requests for a large tree touch so many znodes that these are in no CPU cache.
      const minLength = readPercent === 100 ? READS_IN_RING : writesInRing(valueBytes);
      const length = Math.max(minLength, Math.min(Math.ceil(nodes / 4), MAX_IN_RING));

      // The reads are evenly distributed, so that short runs have the right percentage too.
      const isRead = (xid: number) =>
        Math.floor(((xid + 1) * readPercent) / 100) > Math.floor((xid * readPercent) / 100);

      // Each doubling of the size is equally likely.
      const longest = dataOf(maxValueBytes);
      const anySize = () => valueBytes * (maxValueBytes / valueBytes) ** random.next();
      const anyData = () => (maxValueBytes > valueBytes ? longest.subarray(0, anySize()) : data);

      return ring(length, (xid) =>
        isRead(xid) ? op.getData(anyPath()) : op.setData(anyPath(), anyData()),
      );
    }

    case "children":
      return ring(MIN_IN_RING, () => op.getChildren(parentOfMany(work)));

    case "count":
      return ring(MIN_IN_RING, () => op.plain(OpCode.getAllChildrenNumber, parentOfMany(work)));

    case "list":
      return ring(MIN_IN_RING, () => op.getChildren(ROOT));

    case "ephemerals":
      return ring(2 * MIN_IN_RING, (xid) => {
        const path = `${PARENT_OF_EPHEMERALS}/${session}-${xid >> 1}`;
        return xid % 2 === 0 ? op.create(path, { data, flags: EPHEMERAL }) : op.remove(path);
      });

    case "multi":
      return ring(writesInRing(2 * valueBytes), () =>
        op.multi([op.check(anyPath()), op.setData(anyPath(), data), op.setData(anyPath(), data)]),
      );

    case "multiRead": {
      const reads = () => [op.getData(anyPath()), op.getData(anyPath()), op.getData(anyPath())];
      return ring(MIXED_IN_RING, () => op.multi(reads(), OpCode.multiRead));
    }

    case "failing-creates": {
      const creates = ring(writesInRing(valueBytes), () => op.create(anyPath(), { data }));
      return { ...creates, expectedError: ErrorCode.NODEEXISTS };
    }

    case "watch-then-set":
      return ring(2 * MIN_IN_RING, (xid) => {
        const path = nodePath((xid >> 1) % nodes, root);
        return xid % 2 === 0 ? op.getData(path, true) : op.setData(path, data);
      });

    case "exists":
      return ring(READS_IN_RING, () => op.exists(anyPath()));

    case "getACL":
      return ring(READS_IN_RING, () => op.getAcl(anyPath()));

    case "setACL":
      return ring(MIXED_IN_RING, () => op.setAcl(anyPath(), op.OPEN));

    case "sync":
      return ring(MIN_IN_RING, () => op.sync(anyPath()));

    case "getEphemerals":
      return ring(MIN_IN_RING, () => op.plain(OpCode.getEphemerals, "/"));

    case "lock":
      throw new Error("The requests for a lock depend on the replies, so they have no ring.");

    case "churn":
      return ring(1, () =>
        op.create(`${PARENT_OF_EPHEMERALS}/visitor-${session}`, { data, flags: EPHEMERAL }),
      );
  }
}

/**
 * Requests that create the znodes. Existing ones are answered with NODEEXISTS, and still get their
 * value.
 */
export function preparationOf(work: Work): RequestRing[] {
  const rings = [preparingRing(work), valuesRing(work)];
  if (work.kind === "children" || work.kind === "count") {
    rings.push(parentRing(parentOfMany(work), work.children ?? CHILDREN));
  }
  if (work.kind === "lock") rings.push(parentRing(LOCK));
  if (hasRingPerSession(work.kind)) rings.push(parentRing(PARENT_OF_EPHEMERALS));
  return rings;
}

function parentOfMany({ children = CHILDREN }: Work): string {
  return `/bench-${children}-children`;
}

/** Creates `ROOT` and its children. */
function preparingRing({ valueBytes, nodes, root = ROOT }: Work): RequestRing {
  const data = dataOf(valueBytes);
  return ring(nodes + 1, (xid) => op.create(xid === 0 ? root : nodePath(xid - 1, root), { data }));
}

/** One write of each znode. */
export function valuesRing({ valueBytes, nodes, root }: Work): RequestRing {
  const data = dataOf(valueBytes);
  return ring(nodes, (xid) => op.setData(nodePath(xid, root), data));
}

/** Creates a znode and this many children of it. */
function parentRing(path: string, children = 0): RequestRing {
  return ring(children + 1, (xid) =>
    op.create(xid === 0 ? path : `${path}/child-${xid}`, { data: null }),
  );
}

/** Number of requests with a value in a ring. */
function writesInRing(valueBytes: number): number {
  return Math.max(MIN_IN_RING, Math.min(MIXED_IN_RING, Math.floor(BYTES_IN_RING / valueBytes)));
}

/** Encodes `length` requests. They share one writer, because a ring may have a million. */
function ring(length: number, requestOf: (xid: number) => op.RawRequest): RequestRing {
  const writer = new JuteWriter();
  const offsets = new Uint32Array(length + 1);
  const writes = new Uint8Array(length);

  for (let xid = 0; xid < length; xid++) {
    const start = writer.offset;
    const [type, writeBody] = requestOf(xid);

    // The frame begins with its length, which is filled in when the body has been written.
    writer.int(0);
    writer.int(xid);
    writer.int(type);
    writeBody(writer);
    writer.patchInt(start, writer.offset - start - 4);

    offsets[xid + 1] = writer.offset;
    if (!READS.includes(type)) writes[xid] = 1;
  }

  return { bytes: writer.take(), offsets, length, writes };
}

/** Data without runs of zeros, so that nothing on the way can compress or skip them. */
export function dataOf(bytes: number): Buffer {
  return new Random(bytes + 1).bytes(bytes);
}
