/**
 * Estimates the sizes of the answers to reads before they are built, because a request of a few
 * bytes can ask for gigabytes. The scheduler uses the estimates to recognize small reads, and to
 * limit those that wait for a write. `Reads` uses them to refuse a multiRead that is too large.
 */
import { intAt, JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { keeperReadTypes } from "../../../common/protocol/keeper.ts";
import { readOpType } from "../../../common/protocol/multi.ts";
import { KeeperOpCode, OpCode } from "../../../common/protocol/opcodes.ts";
import { threshold } from "../../../common/threshold.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import type { Znode } from "../../tree/store/znode-records.ts";
import { isSetWatches } from "../base/request-kinds.ts";

/** A request is small if neither it nor its answer is longer than this. */
export const SMALL_BYTES = threshold("small request", 4096, 140);

/** Enough for an answer without data, or for a header and a Stat. */
const SMALL_REPLY_BYTES = 128;

/** Counted for each ACL entry besides its strings: an entry takes longer than its bytes suggest. */
const ACL_ENTRY_BYTES = 48;

/** Counted for each child in a listWithData besides its name and data: a Stat and a length. */
const CHILD_DETAILS_BYTES = 72;

/** Counted for each node in a recursive list, whose paths are not measured. */
const LISTED_PATH_BYTES = 128;

/**
 * An answer of this size is long for every purpose of the scheduler. Beyond it, an estimate visits
 * no more nodes, since that would cost nearly as much as the answer.
 */
const MAX_MEASURED_BYTES = 2 ** 20;

/** The estimate for a multiRead stops at this size, because it may have millions of reads. */
const MAX_ESTIMATED_BYTES = 64 * 2 ** 20;

/** Size of the length that precedes a path. */
const LENGTH_BYTES = 4;

/**
 * The reads of a multiRead. There may be tens of thousands, so their paths do not become strings.
 */
export interface MultiRead {
  /** The opcode of each read. */
  readonly ops: readonly number[];

  /** Whether there is another op than getData and getChildren, which only Keeper allows. */
  readonly hasKeeperOps: boolean;

  /** The node of each read; undefined if it does not exist. */
  readonly nodes: readonly (Znode | undefined)[];

  /** Estimated size of the answer. */
  readonly answerBytes: number;
}

/** Reused by every call of `findMultiRead`. */
const reader = new JuteReader(Buffer.alloc(0));

/**
 * Estimated size in bytes of the answer to the read whose record is `bytes[at, end)`, which may be
 * invalid.
 */
export function answerBytes(
  tree: DataTree,
  op: number,
  bytes: Buffer,
  at: number,
  end: number,
): number {
  if (op === OpCode.multiRead) {
    return (
      findMultiRead(tree, bytes, at, end, MAX_ESTIMATED_BYTES)?.answerBytes ?? SMALL_REPLY_BYTES
    );
  }

  // This visits all of the session's ephemeral nodes, even for a short answer.
  if (op === OpCode.getEphemerals) return MAX_MEASURED_BYTES;

  // Each path takes time, and may cause an event.
  if (isSetWatches(op) && end - at > SMALL_BYTES.value) return MAX_MEASURED_BYTES;

  if (!dependsOnNode(op) || end - at < LENGTH_BYTES) return SMALL_REPLY_BYTES;

  // The record begins with the path. An invalid one is answered with an error, which is small.
  const pathStart = at + LENGTH_BYTES;
  const pathEnd = pathStart + intAt(bytes, at);
  if (pathEnd < pathStart || pathEnd > end) return SMALL_REPLY_BYTES;

  const node = tree.getByBytes(bytes, pathStart, pathEnd);
  if (op === KeeperOpCode.listWithData) return listWithDataBytes(tree, node, 0);
  if (op !== KeeperOpCode.listRecursive || node === undefined) {
    return nodeAnswerBytes(tree, op, node);
  }

  const listBytes = tree.descendantCount(node) * LISTED_PATH_BYTES;
  return SMALL_REPLY_BYTES + Math.min(listBytes, MAX_MEASURED_BYTES);
}

/**
 * Finds the nodes of the multiRead whose record is `bytes[at, end)`; null if the record is invalid.
 * The search stops as soon as the answer is longer than `maxAnswerBytes`.
 */
export function findMultiRead(
  tree: DataTree,
  bytes: Buffer,
  at: number,
  end: number,
  maxAnswerBytes: number,
): MultiRead | null {
  const ops: number[] = [];
  const nodes: (Znode | undefined)[] = [];
  let answerBytes = 0;
  let hasKeeperOps = false;

  reader.reset(bytes, at, end);
  try {
    for (let op = readOpType(reader); op !== null; op = readOpType(reader)) {
      if (op !== OpCode.getData && op !== OpCode.getChildren) {
        if (!keeperReadTypes.has(op)) return null;
        hasKeeperOps = true;
      }

      const pathBytes = Math.max(0, reader.skip());
      const node = tree.getByBytes(bytes, reader.offset - pathBytes, reader.offset);
      reader.bool(); // watch
      if (op >= KeeperOpCode.filteredList) reader.byte(); // kind

      ops.push(op);
      nodes.push(node);
      if (op === KeeperOpCode.listWithData) {
        reader.bool(); // withStat
        reader.bool(); // withData
        answerBytes += listWithDataBytes(tree, node, answerBytes);
      } else {
        answerBytes += nodeAnswerBytes(tree, op, node);
      }
      if (answerBytes > maxAnswerBytes) break;
    }
  } catch (error) {
    if (!(error instanceof JuteError)) throw error;
    return null;
  }

  return { ops, nodes, answerBytes, hasKeeperOps };
}

/**
 * Estimated size of the answer to a listWithData, as if it asked for everything.
 * @param earlierBytes the estimate for the reads before it in the same request
 */
function listWithDataBytes(tree: DataTree, node: Znode | undefined, earlierBytes: number): number {
  if (node === undefined) return SMALL_REPLY_BYTES;

  const namesBytes = SMALL_REPLY_BYTES + tree.childListBytes(node);
  let bytes = namesBytes + tree.numChildren(node) * CHILD_DETAILS_BYTES;
  if (earlierBytes + bytes > MAX_MEASURED_BYTES) return bytes;

  tree.forEachChild(node, (child) => {
    bytes += tree.dataLength(child);
  });

  // The request may not want the data, so the estimate must not be a reason to refuse it.
  return Math.min(bytes, MAX_MEASURED_BYTES);
}

/** Estimated size of the answer to a read of this node, of its ACL or of its children's names. */
function nodeAnswerBytes(tree: DataTree, op: number, node: Znode | undefined): number {
  if (node === undefined || op === OpCode.exists) return SMALL_REPLY_BYTES;
  if (op === OpCode.getData) return SMALL_REPLY_BYTES + tree.dataLength(node);
  if (op === OpCode.getACL) {
    return SMALL_REPLY_BYTES + ACL_ENTRY_BYTES * tree.acl(node).length + tree.aclBytes(node);
  }
  return SMALL_REPLY_BYTES + tree.childListBytes(node);
}

/** Whether the size of the answer depends on the node that is read. */
function dependsOnNode(op: number): boolean {
  return (
    op === OpCode.getData ||
    op === OpCode.getChildren ||
    op === OpCode.getChildren2 ||
    op === OpCode.getACL ||
    op === KeeperOpCode.filteredList ||
    op === KeeperOpCode.listWithData ||
    op === KeeperOpCode.listRecursive
  );
}
