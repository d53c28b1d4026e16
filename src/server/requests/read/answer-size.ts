/**
 * Estimates the sizes of answers before they are built, because a request of a few bytes can ask
 * for gigabytes.
 */
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import type { Znode } from "../../tree/store/znode-records.ts";

/** An answer without data, or a header and a Stat. */
const SMALL_REPLY_BYTES = 128;
/** In addition to the texts; an entry takes longer than its bytes suggest. */
const ACL_ENTRY_BYTES = 48;

/**
 * The reads of a multiRead. There may be tens of thousands, so their paths do not become strings.
 */
export interface MultiRead {
  /** getData or getChildren. */
  readonly ops: readonly number[];
  readonly nodes: readonly (Znode | undefined)[];
  /** Estimated size of the answer. */
  readonly answerBytes: number;
}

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
  if (!dependsOnNode(op) || end - at < 4) return SMALL_REPLY_BYTES;
  const pathEnd = at + 4 + bytes.readInt32BE(at);
  if (pathEnd < at + 4 || pathEnd > end) return SMALL_REPLY_BYTES;
  return bytesAbout(tree, op, tree.getByBytes(bytes, at + 4, pathEnd));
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
      const op = reader.int();
      const isEnd = reader.bool();
      reader.int();
      if (isEnd) break;
      if (op !== OpCode.getData && op !== OpCode.getChildren) return null;
      const length = Math.max(0, reader.skip());
      const node = tree.getByBytes(bytes, reader.offset - length, reader.offset);
      reader.bool();
      ops.push(op);
      nodes.push(node);
      answerBytes += bytesAbout(tree, op, node);
    }
  } catch (error) {
    if (!(error instanceof JuteError)) throw error;
    return null;
  }
  return { ops, nodes, answerBytes };
}

function bytesAbout(tree: DataTree, op: number, node: Znode | undefined): number {
  if (node === undefined) return SMALL_REPLY_BYTES;
  if (op === OpCode.getData) return SMALL_REPLY_BYTES + tree.dataLength(node);
  if (op === OpCode.getACL) {
    return SMALL_REPLY_BYTES + ACL_ENTRY_BYTES * tree.acl(node).length + tree.aclBytes(node);
  }
  return SMALL_REPLY_BYTES + tree.childListBytes(node);
}

function dependsOnNode(op: number): boolean {
  return (
    op === OpCode.getData ||
    op === OpCode.getChildren ||
    op === OpCode.getChildren2 ||
    op === OpCode.getACL
  );
}
