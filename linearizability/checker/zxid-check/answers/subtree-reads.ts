/**
 * The part of the zxid check for the reads that speak of all znodes below a path:
 * getAllChildrenNumber, getEphemerals and Keeper's listRecursive.
 */
import { readableDescendants } from "../../../../spec/models/keeper.ts";
import type { Caller } from "../../../../spec/models/permissions.ts";
import type { ZnodeTree } from "../../../../spec/models/znode-tree.ts";
import type { SessionId } from "../../../../spec/vocabulary.ts";
import { Op, type Operations } from "../../../history/operations.ts";
import { describeDifference } from "../../findings/describe.ts";
import { sameNames } from "./lists.ts";
import type { Difference } from "./uncertain-znodes.ts";

/** Compares the answer to such a read with the tree. Errors other than NONODE are believed. */
export function differenceOfSubtreeRead(
  tree: ZnodeTree,
  operations: Operations,
  i: number,
  caller: Caller | undefined,
): Difference | null {
  const op = operations.op[i]!;
  const path = operations.path[i]!;
  const err = operations.err[i]!;
  const { count, paths = [] } = operations.extra[i]!;
  if (err !== "" && err !== "NONODE") return null;

  // The path of a getEphemerals is only the beginning of other paths.
  const expectedErr = op === Op.getEphemerals || tree.nodes.has(path) ? "" : "NONODE";
  if (err !== expectedErr) return { expected: expectedErr || "success", actual: err || "success" };
  if (err !== "") return null;

  if (op === Op.getAllChildrenNumber) {
    const wanted = tree.subtree(path).length - 1;
    return count === wanted ? null : { expected: `${wanted} znodes`, actual: `${count} znodes` };
  }

  const session = operations.sessions.ids[operations.session[i]!] as SessionId;
  const wanted =
    op === Op.getEphemerals
      ? tree.ephemeralsOf(session).filter((owned) => owned.startsWith(path))
      : readableDescendants(tree, path, { caller });
  return sameNames(paths, new Set(wanted)) ? null : describeDifference(wanted, paths);
}
