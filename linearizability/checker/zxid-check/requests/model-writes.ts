/**
 * Converts recorded requests and logged txns to writes that the reference tree (the model of
 * ZooKeeper in `spec/models`) can apply.
 */

import { withoutDuplicates } from "../../../../spec/models/permissions.ts";
import type { CreateMode, SubWrite, Write } from "../../../../spec/models/znode-tree.ts";
import type { Acl } from "../../../../spec/vocabulary.ts";
import { OpCode } from "../../../../src/common/protocol/opcodes.ts";
import type { SubTxn, Txn, TxnBody } from "../../../../src/common/protocol/txn.ts";
import type { CreateMode as ModeName, SubOperation } from "../../../history/format.ts";
import { MODES } from "../../../history/format.ts";
import { Op, type Operations } from "../../../history/operations.ts";
import { recordedValue } from "../../../history/values.ts";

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

/** Turns the bytes of a znode into the text that the reference tree holds for them. */
type Decode = (data: Buffer | null) => string | null;

/** The write that a txn has performed, without conditions on versions; null for an error. */
export function writeOf(txn: Txn, decode: Decode = recordedValue): Write | null {
  const { body } = txn;
  switch (body.type) {
    case OpCode.createSession:
      return { op: "createSession", timeoutMs: body.timeOut };
    case OpCode.closeSession:
      return { op: "closeSession" };
    case OpCode.setACL:
      return { op: "setACL", path: body.path, acl: body.acl, version: -1 };
    case OpCode.multi: {
      const ops = body.txns
        .filter((part) => !isPlaceholder(part))
        .map((part) => subWriteOf(part, decode));
      return ops.every((op) => op !== null) ? { op: "multi", ops } : null;
    }
    default:
      return subWriteOf(body, decode);
  }
}

/**
 * Whether this part of a multi stands for an op of ClickHouse Keeper's that had no effect. Its node
 * need not exist. The txn of an ordinary check has the node's next version instead of -1.
 */
function isPlaceholder(part: SubTxn): boolean {
  return part.type === OpCode.check && part.version === -1;
}

function subWriteOf(body: SubTxn | TxnBody, decode: Decode): SubWrite | null {
  switch (body.type) {
    case OpCode.create:
    case OpCode.create2:
      return createOf(body, body.ephemeral ? "ephemeral" : "persistent", decode);
    case OpCode.createContainer:
      return createOf(body, "container", decode);
    case OpCode.createTTL:
      return createOf(body, { ttlMs: body.ttl }, decode);
    case OpCode.delete:
    case OpCode.deleteContainer:
      return { op: "delete", path: body.path, version: -1 };
    case OpCode.setData:
    case OpCode.reconfig:
      return { op: "setData", path: body.path, data: decode(body.data), version: -1 };
    case OpCode.check:
      return { op: "check", path: body.path, version: -1 };
    default:
      return null;
  }
}

function createOf(
  {
    path,
    data,
    acl,
  }: { readonly path: string; readonly data: Buffer | null; readonly acl: readonly Acl[] },
  mode: CreateMode,
  decode: Decode,
): SubWrite {
  return { op: "create", path, data: decode(data), acl, mode };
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
