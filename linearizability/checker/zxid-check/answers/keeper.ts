/**
 * The part of the zxid check for the requests of ClickHouse Keeper. It asks their reference model
 * (spec/models/keeper.ts) what a request must do, and compares that with the txn or the answer.
 */
import { filteredChildren, type KeeperChange, writesFor } from "../../../../spec/models/keeper.ts";
import { type Caller, may } from "../../../../spec/models/permissions.ts";
import type {
  ClientStat,
  Outcome,
  Stamp,
  SubWrite,
  ZnodeError,
  ZnodeTree,
} from "../../../../spec/models/znode-tree.ts";
import type { SessionId } from "../../../../spec/vocabulary.ts";
import type { Txn } from "../../../../src/common/protocol/txn.ts";
import type { KeeperOperation, StatRecord } from "../../../history/format.ts";
import { writeOf } from "../../../history/logged-writes.ts";
import type { Extra, Operations } from "../../../history/operations.ts";
import { describeDifference, quote } from "../../findings/describe.ts";
import { subRequest } from "../requests/model-writes.ts";
import { isOrderedError } from "../timeline/timeline.ts";
import { sameNames } from "./lists.ts";
import type { Difference } from "./uncertain-znodes.ts";

// ---- writes

interface Plan {
  /** The ordinary writes to apply, in their order; none if the multi fails. */
  readonly writes: readonly SubWrite[];

  /** Has one result for each op of the request. */
  readonly outcome: Outcome;
}

/** What a keeperMulti must do in this tree. The tree is not changed. */
export function planKeeperMulti(
  tree: ZnodeTree,
  ops: readonly KeeperOperation[],
  stamp: Stamp,
): Plan {
  // Each op sees the changes of those before it.
  const scratch = tree.clone();
  const writes: SubWrite[] = [];
  const results: Outcome[] = [];

  for (const [at, op] of ops.entries()) {
    const planned = ordinaryWrites(scratch, op, stamp);
    if (typeof planned === "string") return failure(ops, at, planned);

    // A createIfNotExists returns its path even if it writes nothing.
    let result: Outcome = { err: null, path: op.args.path };
    for (const write of planned) {
      result = scratch.write(write, stamp);
      if (result.err !== null) return failure(ops, at, result.err);
      writes.push(write.op === "create" ? withName(write, result.path!) : write);
    }
    results.push(result);
  }

  return { writes, outcome: { err: null, results } };
}

function ordinaryWrites(
  tree: ZnodeTree,
  operation: KeeperOperation,
  stamp: Stamp,
): SubWrite[] | ZnodeError {
  const { op, args } = operation;
  switch (op) {
    case "create":
    case "delete":
    case "setData":
    case "check":
      return [subRequest(operation)];

    case "createIfNotExists": {
      const create = subRequest({ op: "create", args });
      return writesFor(tree, { ...create, op } as KeeperChange, stamp);
    }

    case "checkStat":
      return writesFor(tree, { op, ...args, stat: modelStat(args.stat) }, stamp);

    default:
      return writesFor(tree, { op, ...args } as KeeperChange, stamp);
  }
}

/** The model compares only the fields that are there. */
function modelStat({ ephemeralOwner, ...numbers }: Partial<StatRecord>): ClientStat {
  if (ephemeralOwner === undefined) return numbers as ClientStat;
  return { ...numbers, ephemeralOwner: BigInt.asIntN(64, BigInt(ephemeralOwner)) } as ClientStat;
}

/** The same create with the name that a sequential node has received, as its txn has it. */
function withName(create: SubWrite & { op: "create" }, path: string): SubWrite {
  const { mode } = create;
  if (typeof mode === "object") return { ...create, path, mode: { ttlMs: mode.ttlMs } };
  return { ...create, path, mode: mode.replace("Sequential", "") as typeof mode };
}

function failure(ops: readonly KeeperOperation[], culprit: number, err: ZnodeError): Plan {
  const results = ops.map((_, at): Outcome => {
    if (at === culprit) return { err };
    return { err: at < culprit ? null : "RUNTIMEINCONSISTENCY" };
  });
  return { writes: [], outcome: { err: null, results } };
}

/** Compares the changes in a txn with the planned ones, including their order. */
export function differenceOfKeeperTxn(planned: readonly SubWrite[], txn: Txn): Difference | null {
  const logged = writeOf(txn);
  if (logged !== null && logged.op !== "multi") return { expected: "a multi", actual: logged.op };

  const expected = describeChanges(planned);
  const actual = describeChanges(logged?.ops ?? []);
  return expected === actual ? null : { expected, actual };
}

function describeChanges(writes: readonly SubWrite[]): string {
  const changes = writes.flatMap((write) => {
    if (write.op === "check") return [];

    const data = write.op === "delete" ? "" : ` ${JSON.stringify(write.data)}`;
    const mode = write.op === "create" ? ` ${JSON.stringify(write.mode)}` : "";
    return `${write.op} ${write.path}${data}${mode}`;
  });
  return changes.length === 0 ? "no change" : `[${changes.join(", ")}]`;
}

// ---- reads

/**
 * Compares the answer to a check or a filtered list with the tree, apart from the Stat of the
 * listed node. Without a `caller`, NOAUTH is believed.
 */
export function differenceOfKeeperRead(
  tree: ZnodeTree,
  operations: Operations,
  i: number,
  caller: Caller | undefined,
): Difference | null {
  const { keeperOps, list } = operations.extra[i]!;
  const err = operations.err[i]!;

  // An error such as SESSIONMOVED says nothing about the tree.
  const isRefusedUnseen = err !== "" && !isOrderedError(err);
  if (isRefusedUnseen || (err === "NOAUTH" && caller === undefined)) return null;

  // A read writes nothing, so only its caller matters.
  const stamp = { session: 0n as SessionId, zxid: 0, time: 0, caller };
  const answer =
    list === undefined ? ordinaryWrites(tree, keeperOps![0]!, stamp) : listed(tree, list, caller);

  const expected = typeof answer === "string" ? answer : "success";
  const actual = err || "success";
  if (expected !== actual) return { expected, actual };

  return list === undefined || err !== "" ? null : differenceOfList(tree, list, answer as string[]);
}

type List = NonNullable<Extra["list"]>;

/** The paths that a filtered list must have, or its error. */
function listed(tree: ZnodeTree, list: List, caller: Caller | undefined): string[] | ZnodeError {
  const { path, kind, withStat = false, withData = false } = list;
  const node = tree.nodes.get(path);
  if (node === undefined) return "NONODE";
  if (caller !== undefined && !may(caller, "read", node.acl)) return "NOAUTH";

  return filteredChildren(tree, path, { kind, showsDetails: withStat || withData }, { caller });
}

function differenceOfList(tree: ZnodeTree, list: List, wanted: string[]): Difference | null {
  const { children = [], childStats = [], childData = [] } = list;
  const paths = children.map((name) => childOf(list.path, name));
  if (!sameNames(paths, new Set(wanted))) return describeDifference(wanted, paths);

  const counts = (stats: number, values: number) => `${stats} Stats and ${values} values`;
  const expected = counts(list.withStat ? paths.length : 0, list.withData ? paths.length : 0);
  const actual = counts(childStats.length, childData.length);
  if (expected !== actual) return { expected, actual };

  for (const [at, found] of childData.entries()) {
    const path = paths[at]!;
    const { data } = tree.nodes.get(path)!;
    if (found !== data) {
      return { expected: `${path} = ${quote(data)}`, actual: `${path} = ${quote(found)}` };
    }
  }

  for (const [at, found] of childStats.entries()) {
    const difference = differenceOfStat(tree, paths[at]!, modelStat(found));
    if (difference !== null) return difference;
  }
  return null;
}

function differenceOfStat(tree: ZnodeTree, path: string, found: ClientStat): Difference | null {
  const wanted = tree.stat(path)!;

  // Servers may mark a container or a TTL in the field of the owner, and the model does not.
  const { owner } = tree.nodes.get(path)!;
  const isMarked = owner !== null && typeof owner !== "bigint";

  const field = (Object.keys(wanted) as (keyof ClientStat)[]).find(
    (name) => wanted[name] !== found[name] && !(isMarked && name === "ephemeralOwner"),
  );
  if (field === undefined) return null;
  return {
    expected: `${path} with ${field} ${wanted[field]}`,
    actual: `${path} with ${field} ${found[field]}`,
  };
}

/** `/a` and `b` → `/a/b`. */
export function childOf(parent: string, name: string): string {
  return parent === "/" ? `/${name}` : `${parent}/${name}`;
}
