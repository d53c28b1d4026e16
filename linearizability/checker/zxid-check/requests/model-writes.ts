/**
 * Converts recorded requests to writes that the reference tree (the model of
 * ZooKeeper in `spec/models`) can apply.
 */

import { withoutDuplicates } from "../../../../spec/models/permissions.ts";
import type { CreateMode, SubWrite, Write } from "../../../../spec/models/znode-tree.ts";
import type { Acl } from "../../../../spec/vocabulary.ts";
import { OpCode } from "../../../../src/common/protocol/opcodes.ts";
import type { Txn } from "../../../../src/common/protocol/txn.ts";
import type { CreateMode as ModeName, SubOperation } from "../../../history/format.ts";
import { MODES } from "../../../history/format.ts";
import { Op, type Operations } from "../../../history/operations.ts";

/** ZooKeeper's OPEN_ACL_UNSAFE: all permissions for everybody. A request without an ACL has it. */
export const OPEN: readonly Acl[] = [{ perms: 31, scheme: "world", id: "anyone" }];

/** The write that the client requested; null for other operations. */
export function requestOf(operations: Operations, i: number): Write | null {
  const path = operations.path[i]!;
  const version = operations.version[i]!;

  switch (operations.op[i]!) {
    case Op.create: {
      const extra = operations.extra[i]!;
      const mode = modeOf(MODES[operations.mode[i]!]!, extra.ttlMs);
      return { op: "create", path, data: operations.data[i]!, acl: aclOf(extra), mode };
    }

    case Op.delete:
      return { op: "delete", path, version };
    case Op.setData:
      return { op: "setData", path, data: operations.data[i]!, version };
    case Op.setACL:
      return { op: "setACL", path, acl: aclOf(operations.extra[i]!), version };
    case Op.multi:
      return { op: "multi", ops: (operations.extra[i]!.ops ?? []).map(subRequest) };
    case Op.closeSession:
      return { op: "closeSession" };
    default:
      return null;
  }
}

/** One op of a multi, as the reference tree takes it. */
export function subRequest({ op, args }: SubOperation): SubWrite {
  if (op !== "create") return { op, ...args } as SubWrite;
  return {
    op,
    path: args.path,
    data: args.data,
    acl: aclOf(args),
    mode: modeOf(args.mode, args.ttlMs),
  };
}

function modeOf(mode: ModeName, ttlMs = 0): CreateMode {
  if (mode === "persistentWithTTL" || mode === "persistentSequentialWithTTL") {
    return { ttlMs, isSequential: mode.includes("Sequential") };
  }
  return mode;
}

/** Whether the request `i` may be the one behind this write of a txn, by its kind and its data. */
export function mayCause(operations: Operations, i: number, logged: Write): boolean {
  const requested = requestOf(operations, i);
  if (requested === null) return logged.op === "multi";

  const fits = (asked: Write, done: Write | undefined): boolean => {
    if (asked.op !== done?.op) return false;
    if (asked.op === "multi") {
      return asked.ops.every((part, at) => fits(part, (done as typeof asked).ops[at]));
    }

    // The path of a sequential node goes on with its number.
    const { path = "", data } = asked as Partial<SubWrite & { op: "setData" }>;
    const { path: donePath = "", data: doneData } = done as Partial<SubWrite & { op: "setData" }>;
    return donePath.startsWith(path) && data === doneData;
  };
  return fits(requested, logged);
}

/** A multi that failed is logged as a multi txn that contains errors. */
export function isFailedMulti({ body }: Txn): boolean {
  return body.type === OpCode.multi && body.txns.some(({ type }) => type === OpCode.error);
}

/** The reference tree removes duplicates only if it knows the caller, so they are removed here. */
function aclOf({ acl }: { readonly acl?: readonly Acl[] | undefined }): readonly Acl[] {
  return acl === undefined ? OPEN : withoutDuplicates(acl);
}
