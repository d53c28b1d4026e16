/**
 * Estimates the sizes of the answers to reads before they are built, because a request of a few
 * bytes can ask for gigabytes. The scheduler uses the estimates to postpone costly reads, and
 * `Reads` to refuse a multiRead that is too large.
 */
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import type { Znode } from "../../tree/store/znode-records.ts";

/** Enough for an answer without data, or for a header and a Stat. */
const SMALL_REPLY_BYTES = 128;

/** Counted for each ACL entry besides its strings: an entry takes longer than its bytes suggest. */
const ACL_ENTRY_BYTES = 48;

/** Size of the length that precedes a path. */
const LENGTH_BYTES = 4;

/**
 * The reads of a multiRead. There may be tens of thousands, so their paths do not become strings.
 */
export interface MultiRead {
  /** The opcode of each read: getData or getChildren. */
  readonly ops: readonly number[];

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
    return findMultiRead(tree, bytes, at, end)?.answerBytes ?? SMALL_REPLY_BYTES;
  }

  if (!dependsOnNode(op) || end - at < LENGTH_BYTES) return SMALL_REPLY_BYTES;

  // The record begins with the path. An invalid one is answered with an error, which is small.
  const pathStart = at + LENGTH_BYTES;
  const pathEnd = pathStart + bytes.readInt32BE(at);
  if (pathEnd < pathStart || pathEnd > end) return SMALL_REPLY_BYTES;

  return nodeAnswerBytes(tree, op, tree.getByBytes(bytes, pathStart, pathEnd));
}

/**
 * Finds the nodes of the multiRead whose record is `bytes[at, end)`; null if the record is invalid.
 */
export function findMultiRead(
  tree: DataTree,
  bytes: Buffer,
  at: number,
  end: number,
): MultiRead | null {
  const ops: number[] = [];
  const nodes: (Znode | undefined)[] = [];
  let answerBytes = 0;

  reader.reset(bytes, at, end);
  try {
    for (;;) {
      // Each read begins with a header: its opcode, whether the list ends, and an error code.
      const op = reader.int();
      const isEnd = reader.bool();
      reader.int();
      if (isEnd) break;
      if (op !== OpCode.getData && op !== OpCode.getChildren) return null;

      const pathBytes = Math.max(0, reader.skip());
      const node = tree.getByBytes(bytes, reader.offset - pathBytes, reader.offset);
      reader.bool(); // `watch`, which a multiRead ignores

      ops.push(op);
      nodes.push(node);
      answerBytes += nodeAnswerBytes(tree, op, node);
    }
  } catch (error) {
    if (!(error instanceof JuteError)) throw error;
    return null;
  }

  return { ops, nodes, answerBytes };
}

/** Estimated size of the answer to a getData, a getACL or a getChildren of this node. */
function nodeAnswerBytes(tree: DataTree, op: number, node: Znode | undefined): number {
  if (node === undefined) return SMALL_REPLY_BYTES;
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
    op === OpCode.getACL
  );
}
