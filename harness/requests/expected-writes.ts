/**
 * Computes what a write must do: its txn, its answer, and the tree after it. The simulator's oracle
 * compares each proposed txn with this, and the generator of requests predicts the tree with it.
 * The source is the reference tree (spec/models), a simple model of the znodes.
 */

import { type KeeperChange as ModelChange, writesFor } from "../../spec/models/keeper.ts";
import type {
  Change,
  CreateMode,
  Stamp,
  SubWrite,
  Write,
  ZnodeTree,
} from "../../spec/models/znode-tree.ts";
import { parentOf } from "../../spec/models/znode-tree.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { isKeeperChange, type KeeperChange } from "../../src/common/protocol/keeper.ts";
import type { MultiOp } from "../../src/common/protocol/multi.ts";
import { CreateFlags, KeeperOpCode, OpCode } from "../../src/common/protocol/opcodes.ts";
import type { Op, Request } from "../wire/messages.ts";

/** An error code, or the record of a success. */
export type Answer = number | object;

/** The bytes of a znode as the text that the reference tree holds for them. */
export const textOf = (data: Buffer | null): string | null => data?.toString("utf8") ?? null;

export interface Expectation {
  /** The tree after the write. */
  readonly tree: ZnodeTree;

  /** The changes that can trigger watches. */
  readonly changes: readonly Change[];

  /** The fields that the txn's body must have. */
  readonly body: object;
  readonly answer: Answer;
}

/** What decides a write, besides the request and the tree. */
export interface Circumstances extends Stamp {
  readonly extendedTypesEnabled: boolean;

  /**
   * The error that the operation with this index gets whatever the tree is, for example because its
   * session has expired; 0 if there is none.
   */
  refusal(index: number, isEphemeral: boolean): number;
}

type Create = Extract<MultiOp, { flags: number }>;

/** What one successful operation adds to the txn and to the answer. */
interface Executed {
  readonly bodies: readonly object[];
  readonly changes: readonly Change[];
  readonly answer: object;
}

/** By the flags of a create. The two higher values are the modes with a time to live. */
const MODES = [
  "persistent",
  "ephemeral",
  "persistentSequential",
  "ephemeralSequential",
  "container",
] as const;
const MAX_TTL_MS = 2 ** 40 - 1;

/** A write that fails with this error. It makes an error txn, and changes nothing. */
export const refused = (tree: ZnodeTree, err: number): Expectation => ({
  tree,
  changes: [],
  body: errorOf(err),
  answer: err,
});

/** Applies a write without expecting anything of its txn, which the caller has judged itself. */
export function applied(
  before: ZnodeTree,
  write: Write,
  stamp: Stamp,
  answer: Answer = {},
): Expectation {
  const tree = before.clone();
  tree.write(write, stamp);
  return { tree, changes: tree.changes, body: {}, answer };
}

/** Executes a write or a multi on a copy of the tree `before`. */
export function expectedWrite(
  before: ZnodeTree,
  request: Request,
  circumstances: Circumstances,
): Expectation {
  const isMulti = request.type === OpCode.multi;
  const ops = isMulti ? request.ops : [request];
  if (ops.some((op) => "watch" in op)) return refused(before, ErrorCode.MARSHALLINGERROR);

  // A write of Keeper's is a multi in the log, even if the client has sent it alone.
  const makesMulti = isMulti || isKeeperChange(request.type);

  const tree = before.clone();
  const done: Executed[] = [];
  for (const op of ops) {
    const result = isKeeperChange(op.type)
      ? executeKeeperChange(tree, op as KeeperChange, done.length, circumstances)
      : execute(tree, op, done.length, circumstances);
    if (typeof result === "number") {
      if (!makesMulti) return refused(before, result);

      const failed = failedMulti(before, ops.length, done.length, result);
      return isMulti ? failed : { ...failed, answer: result };
    }

    const answersWithStat = "flags" in op && op.type !== OpCode.create && !isKeeperChange(op.type);
    const type = answersWithStat ? OpCode.create2 : op.type;
    done.push(isMulti ? { ...result, answer: { type, ...result.answer } } : result);
  }

  const txns = done.flatMap(({ bodies }) => bodies);
  return {
    tree,
    changes: done.flatMap(({ changes }) => changes),
    body: makesMulti ? { type: OpCode.multi, txns } : txns[0]!,
    answer: isMulti ? { results: done.map(({ answer }) => answer) } : done[0]!.answer,
  };
}

/** Translates an op of Keeper's for the reference model. The flags of a create must be valid. */
export function keeperChangeOf(op: KeeperChange): ModelChange {
  switch (op.type) {
    case KeeperOpCode.createIfNotExists:
      return { ...op, op: "createIfNotExists", data: textOf(op.data), mode: MODES[op.flags]! };
    case KeeperOpCode.checkNotExists:
      return { ...op, op: "checkNotExists" };
    case KeeperOpCode.checkStat:
      return { ...op, op: "checkStat" };
    case KeeperOpCode.tryRemove:
      return { ...op, op: "tryRemove" };
    case KeeperOpCode.removeRecursive:
      return { ...op, op: "removeRecursive" };
  }
}

/** Executes the ordinary writes that an op of Keeper's amounts to. Without any, it logs a check. */
function executeKeeperChange(
  tree: ZnodeTree,
  op: KeeperChange,
  index: number,
  circumstances: Circumstances,
): Executed | number {
  const isCreate = op.type === KeeperOpCode.createIfNotExists;
  const refusal = circumstances.refusal(index, isCreate && /^ephemeral/.test(`${MODES[op.flags]}`));
  if (refusal !== 0) return refusal;

  const writes = writesFor(tree, keeperChangeOf(op), circumstances);
  if (typeof writes === "string") return ErrorCode[writes];

  const steps = writes.map(({ path }) => {
    const plain = isCreate
      ? { ...op, type: OpCode.create }
      : { type: OpCode.delete, path, version: -1 };
    return execute(tree, plain, index, circumstances) as Executed;
  });

  const noChange = { type: OpCode.check, path: op.path };
  return {
    bodies: steps.length > 0 ? steps.flatMap(({ bodies }) => bodies) : [noChange],
    changes: steps.flatMap(({ changes }) => changes),
    answer: isCreate ? { path: op.path } : {},
  };
}

/** In a failed multi, earlier operations report OK, and later ones RUNTIMEINCONSISTENCY. */
function failedMulti(tree: ZnodeTree, count: number, failedAt: number, err: number): Expectation {
  const txns = Array.from({ length: count }, (_, index) => {
    if (index === failedAt) return errorOf(err);
    return errorOf(index < failedAt ? ErrorCode.OK : ErrorCode.RUNTIMEINCONSISTENCY);
  });
  return { tree, changes: [], body: { type: OpCode.multi, txns }, answer: { results: txns } };
}

/** Executes one operation on the tree. Returns an error code if the operation fails. */
function execute(
  tree: ZnodeTree,
  op: Request | Op,
  index: number,
  circumstances: Circumstances,
): Executed | number {
  const write = writeOf(op, circumstances);
  if (typeof write === "number") return write;

  const ephemeral = write.op === "create" && String(write.mode).startsWith("ephemeral");
  const refusal = circumstances.refusal(index, ephemeral);
  if (refusal !== 0) return refusal;

  const { err, path = write.path, stat } = tree.write(write, circumstances);
  if (err !== null) return ErrorCode[err];

  const { type } = op;
  const { changes } = tree;
  const { acl, version, aversion } = tree.nodes.get(path) ?? {};
  if (type === OpCode.setData) return { bodies: [{ ...op, version }], changes, answer: { stat } };
  if (type === OpCode.setACL) {
    return { bodies: [{ type, path, acl, version: aversion }], changes, answer: { stat } };
  }
  if (!("flags" in op)) return { bodies: [{ type, path }], changes, answer: {} };

  const body = {
    type,
    path,
    data: op.data,
    acl,
    parentCVersion: tree.nodes.get(parentOf(path))!.cversion,
    ...createFieldsOf(op as Create, { ephemeral }),
  };
  return { bodies: [body], changes, answer: type === OpCode.create ? { path } : { path, stat } };
}

/** The fields of a create txn that say which kind of node it makes. */
function createFieldsOf(op: Create, { ephemeral }: { ephemeral: boolean }): object {
  if ("ttl" in op) return { ttl: op.ttl };
  if (op.flags === CreateFlags.container) return { type: OpCode.createContainer };
  return { ephemeral };
}

/** Translates an operation for the reference tree. Returns an error code if it is invalid. */
function writeOf(
  op: Request | Op,
  circumstances: Circumstances,
): SubWrite | (Write & { op: "setACL" }) | number {
  switch (op.type) {
    case OpCode.delete:
      return { ...op, op: "delete" };
    case OpCode.check:
      return { ...op, op: "check" };
    case OpCode.setData:
      return { ...op, op: "setData", data: textOf(op.data) };
    case OpCode.setACL:
      return { ...op, op: "setACL" };
    default: {
      const { path, data, acl } = op as Create;
      const mode = modeOf(op as Create, circumstances);
      return typeof mode === "number"
        ? mode
        : { op: "create", path, data: textOf(data), acl, mode };
    }
  }
}

function modeOf(op: Create, { extendedTypesEnabled }: Circumstances): CreateMode | number {
  const isSequential = op.flags === CreateFlags.persistentSequentialWithTTL;
  if (isSequential || op.flags === CreateFlags.persistentWithTTL) {
    if (!extendedTypesEnabled) return ErrorCode.UNIMPLEMENTED;
    return "ttl" in op && op.ttl > 0 && op.ttl <= MAX_TTL_MS
      ? { ttlMs: op.ttl, isSequential }
      : ErrorCode.BADARGUMENTS;
  }

  const mode = MODES[op.flags];
  const contradicts = "ttl" in op || (op.type === OpCode.createContainer && mode !== "container");
  return mode === undefined || contradicts ? ErrorCode.BADARGUMENTS : mode;
}

const errorOf = (err: number) => ({ type: OpCode.error, err });
