/** The txn and the answer that the reference tree gives for a write. */
import type {
  Change,
  CreateMode,
  Stamp,
  SubWrite,
  Write,
  ZnodeTree,
} from "../../../spec/models/znode-tree.ts";
import { parentOf } from "../../../spec/models/znode-tree.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import type { MultiOp } from "../../../src/common/protocol/multi.ts";
import { CreateFlags, OpCode } from "../../../src/common/protocol/opcodes.ts";
import { textOf } from "../../checker/witness/requests.ts";
import type { Answer, Request } from "./messages.ts";

export interface Expectation {
  readonly tree: ZnodeTree;
  readonly changes: readonly Change[];
  /** The fields that the txn's body must have. */
  readonly body: object;
  readonly answer: Answer;
}

export interface Circumstances extends Stamp {
  readonly extendedTypesEnabled: boolean;
  /** The error of the op with this index that does not depend on the tree; 0 if there is none. */
  refusal(index: number, isEphemeral: boolean): number;
}

type Create = Extract<MultiOp, { flags: number }>;
const MODES = [
  "persistent",
  "ephemeral",
  "persistentSequential",
  "ephemeralSequential",
  "container",
] as const;
const LONGEST_TTL_MS = 2 ** 40 - 1;

export const refused = (tree: ZnodeTree, err: number): Expectation => ({
  tree,
  changes: [],
  body: errorOf(err),
  answer: err,
});

/** For a txn whose body has been judged otherwise. */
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

/** `before` stays as it is. */
export function expectedWrite(
  before: ZnodeTree,
  request: Request,
  circumstances: Circumstances,
): Expectation {
  const isMulti = request.type === OpCode.multi;
  const ops = isMulti ? request.ops : [request];
  if (ops.some((op) => "watch" in op)) return refused(before, ErrorCode.MARSHALLINGERROR);
  const tree = before.clone();
  const changes: Change[] = [];
  const done: { body: object; answer: object }[] = [];
  for (const op of ops) {
    const one = execute(tree, op, done.length, circumstances);
    if (typeof one === "number") {
      if (!isMulti) return refused(before, one);
      const txns = ops.map((_, at) =>
        errorOf(at < done.length ? 0 : at > done.length ? ErrorCode.RUNTIMEINCONSISTENCY : one),
      );
      return {
        tree: before,
        changes: [],
        body: { type: OpCode.multi, txns },
        answer: { results: txns },
      };
    }
    changes.push(...tree.changes);
    const type = "flags" in op && op.type !== OpCode.create ? OpCode.create2 : op.type;
    done.push(isMulti ? { ...one, answer: { type, ...one.answer } } : one);
  }
  if (!isMulti) return { tree, changes, ...done[0]! };
  const body = { type: OpCode.multi, txns: done.map((it) => it.body) };
  return { tree, changes, body, answer: { results: done.map((it) => it.answer) } };
}

function execute(
  tree: ZnodeTree,
  op: Request | MultiOp,
  index: number,
  circumstances: Circumstances,
) {
  const write = writeOf(op, circumstances);
  if (typeof write === "number") return write;
  const ephemeral = write.op === "create" && String(write.mode).startsWith("ephemeral");
  const refusal = circumstances.refusal(index, ephemeral);
  if (refusal !== 0) return refusal;
  const { err, path = write.path, stat } = tree.write(write, circumstances);
  if (err !== null) return ErrorCode[err];
  const { type } = op;
  const { acl, version, aversion } = tree.nodes.get(path) ?? {};
  if (type === OpCode.setData) return { body: { ...op, version }, answer: { stat } };
  if (type === OpCode.setACL) {
    return { body: { type, path, acl, version: aversion }, answer: { stat } };
  }
  if (!("flags" in op)) return { body: { type, path }, answer: {} };
  const isContainer = op.flags === CreateFlags.container;
  const kind =
    "ttl" in op ? { ttl: op.ttl } : isContainer ? { type: OpCode.createContainer } : { ephemeral };
  const body = {
    type,
    path,
    data: op.data,
    acl,
    parentCVersion: tree.nodes.get(parentOf(path))!.cversion,
    ...kind,
  };
  return { body, answer: type === OpCode.create ? { path } : { path, stat } };
}

function writeOf(
  op: Request | MultiOp,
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
    return "ttl" in op && op.ttl > 0 && op.ttl <= LONGEST_TTL_MS
      ? { ttlMs: op.ttl, isSequential }
      : ErrorCode.BADARGUMENTS;
  }
  const mode = MODES[op.flags];
  const contradicts = "ttl" in op || (op.type === OpCode.createContainer && mode !== "container");
  return mode === undefined || contradicts ? ErrorCode.BADARGUMENTS : mode;
}

const errorOf = (err: number) => ({ type: OpCode.error, err });
