/**
 * Lists the writes to one znode in zxid order. When an answer is wrong, this list shows which write
 * it has missed or anticipated (violated-property.ts). A row is an index into the timeline, which
 * has all writes in zxid order.
 */

import type { SubWrite, Write } from "../../../../spec/models/znode-tree.ts";
import { OpCode } from "../../../../src/common/protocol/opcodes.ts";
import type { History } from "../../../history/history.ts";
import { writeOf } from "../../../history/logged-writes.ts";
import { Op, Outcome } from "../../../history/operations.ts";
import { type Effect, effectsOf, withoutNumber } from "../requests/effects.ts";
import { requestOf } from "../requests/model-writes.ts";
import type { Timeline } from "./timeline.ts";

/** One write to the znode. */
export interface PathEvent {
  readonly zxid: number;
  /** The index of the operation; -1 if no recorded client requested the write. */
  readonly op: number;
  readonly kind: "create" | "delete" | "setData" | "closeSession" | "other";
  readonly data: string | null;
}

/** Returns the successful writes to `path`, oldest first. Takes a pass over the whole timeline. */
export function writesTo(path: string, history: History, timeline: Timeline): PathEvent[] {
  const writes: PathEvent[] = [];
  for (let row = 0; row < timeline.count; row++) {
    const write = effectOf(row, history, timeline);
    if (write === null) continue;

    const zxid = timeline.zxids[row]!;
    const op = timeline.op[row]!;
    if (write.op === "closeSession") {
      if (closes(path, row, writes, history, timeline)) {
        writes.push({ zxid, op, kind: "closeSession", data: null });
      }
      continue;
    }

    for (const part of write.op === "multi" ? write.ops : [write as SubWrite]) {
      const named = created(part, op, history) ?? part.path;
      if (named !== path) continue;

      const data = part.op === "create" || part.op === "setData" ? part.data : null;
      const kind =
        part.op === "create" || part.op === "setData" || part.op === "delete" ? part.op : "other";
      if (part.op !== "check") writes.push({ zxid, op, kind, data });
    }
  }
  return writes;
}

/** The write in a row; null for errors and other txns without effect, such as a failed multi. */
function effectOf(row: number, { operations }: History, timeline: Timeline): Write | null {
  const i = timeline.op[row]!;
  if (timeline.txn !== null) return writeOf(timeline.txn(row));
  if (i < 0) return null;
  return operations.outcome[i] === Outcome.fail ? null : requestOf(operations, i);
}

/**
 * The path that a create was answered with. For a sequential node it differs from the request's.
 */
function created(part: SubWrite, op: number, { operations }: History): string | null {
  return part.op === "create" && op >= 0 && operations.op[op] === Op.create
    ? operations.created[op]!
    : null;
}

/**
 * Whether the session that ends at this row owns the node. The txn's list of nodes may be missing
 * or wrong, so the node's last create counts too.
 */
function closes(
  path: string,
  row: number,
  writes: readonly PathEvent[],
  { operations }: History,
  timeline: Timeline,
): boolean {
  const body = timeline.txn?.(row).body;
  if (body?.type === OpCode.closeSession && body.paths?.includes(path)) return true;

  const last = writes.findLast(({ kind }) => kind !== "setData" && kind !== "other");
  if (
    last?.kind !== "create" ||
    last.op < 0 ||
    operations.session[last.op] !== timeline.session[row]
  ) {
    return false;
  }

  const isOfNode = ({ path: named, unnumbered }: Effect) =>
    named === (unnumbered ? withoutNumber(path) : path);
  return effectsOf(operations, last.op).some((effect) => effect.owner !== 0 && isOfNode(effect));
}
