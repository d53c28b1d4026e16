/**
 * Computes the right answer to a request that makes no txn: a read, a sync, or a request about
 * watches. The simulator's oracle compares the servers' answers with it. The source is the
 * reference tree (spec/models), a simple model of the znodes.
 */

import { bytesOf } from "../../../harness/fixtures/model-txns.ts";
import type { Answer } from "../../../harness/requests/expected-writes.ts";
import { keeperChangeOf } from "../../../harness/requests/expected-writes.ts";
import type { Op, Request } from "../../../harness/wire/messages.ts";
import { ANYTHING } from "../../../linearizability/server-rules/difference.ts";
import { filteredChildren, readableDescendants, writesFor } from "../../../spec/models/keeper.ts";
import { type Caller, may, shownAcl } from "../../../spec/models/permissions.ts";
import type { Watches, WatchKind } from "../../../spec/models/watches.ts";
import type { Change, ZnodeTree } from "../../../spec/models/znode-tree.ts";
import type { SessionId } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../../src/common/protocol/error-codes.ts";
import { FEATURE_FLAGS_PATH, type KeeperRead } from "../../../src/common/protocol/keeper.ts";
import { KeeperOpCode, OpCode } from "../../../src/common/protocol/opcodes.ts";
import { CONFIG_PATH } from "../../../src/server/tree/database.ts";

/** The state in which a request is answered. */
export interface Reader {
  readonly tree: ZnodeTree;
  readonly caller: Caller;
  readonly session: SessionId;

  /** The watches of the connection. A request may add or remove some. */
  readonly watches: Watches;

  /** null without `zoetrope.keeperExtensions`. */
  readonly keeper: {
    /** Whether the connection began by reading the feature flags. */
    readonly isClickHouse: boolean;
    readonly isReadOnly: boolean;
    readonly hasTtls: boolean;
  } | null;

  /** The server's mzxid of the configuration. Until a reconfig, the model cannot predict it. */
  readonly configZxid: number;

  /** Called for each change that a setWatches has missed. Its event must precede the answer. */
  missed(change: Change): void;
}

/** The kinds of watch that addWatch sets, by its mode. */
const PERSISTENT_KINDS = ["persistent", "persistentRecursive"] as const;

/** The kinds of watch that checkWatches and removeWatches select, by ZooKeeper's WatcherType. */
const SELECTED: Readonly<Record<number, readonly WatchKind[]>> = {
  1: ["children"],
  2: ["data"],
  3: ["children", "data", ...PERSISTENT_KINDS],
  4: ["persistent"],
  5: ["persistentRecursive"],
};

/** The right answer to a request. It also applies the request to `reader.watches`. */
export function expectedRead(request: Request, reader: Reader): Answer {
  const { tree, caller, session, watches } = reader;

  switch (request.type) {
    case OpCode.sync:
      // Zoetrope's client can ask in the path whether a quorum has confirmed the sync. All
      // simulated leaders are Zoetrope, so the answer is yes (docs/design/clients.md).
      return { path: request.path?.replace(/(\/zoetrope-confirmed)\?$/, "$1!") ?? null };

    case OpCode.whoAmI:
      return {
        clientInfo: caller.ids.map(({ scheme, id }) => ({
          authScheme: scheme,
          user: id.split(":")[0],
        })),
      };

    case OpCode.getEphemerals:
      return {
        ephemerals: tree
          .ephemeralsOf(session)
          .filter((path) => path.startsWith(request.prefixPath ?? "")),
      };

    case OpCode.multiRead: {
      const { ops } = request;
      if (!ops.every(isRead)) return ErrorCode.MARSHALLINGERROR;

      const isOfApache = ({ type }: Op) => type === OpCode.getData || type === OpCode.getChildren;
      if (reader.keeper?.isClickHouse || !ops.every(isOfApache))
        return keeperMultiRead(ops, reader);

      const results = ops.map(({ type, path }) => {
        const answer = readNode({ type, path, watch: false }, reader);
        return typeof answer === "number"
          ? { type: OpCode.error, err: answer }
          : { type, ...answer };
      });
      return { results };
    }

    case OpCode.check:
    case KeeperOpCode.checkNotExists:
    case KeeperOpCode.checkStat: {
      const stamp = { session, caller, zxid: 0, time: 0 };
      const outcome =
        request.type === OpCode.check
          ? tree.clone().write({ ...request, op: "check" }, stamp).err
          : writesFor(tree, keeperChangeOf(request), stamp);
      return typeof outcome === "string" ? ErrorCode[outcome] : {};
    }

    case KeeperOpCode.filteredList:
    case KeeperOpCode.listWithData:
      return keeperRead(request, reader);

    case KeeperOpCode.listRecursive: {
      const top = readNode({ ...request, type: OpCode.getData, watch: false }, reader);
      if (typeof top === "number") return top;

      const paths = readableDescendants(tree, request.path, reader);
      return paths.length > request.limit ? ErrorCode.BADARGUMENTS : { paths };
    }

    case OpCode.addWatch: {
      const kind = PERSISTENT_KINDS[request.mode];
      if (kind === undefined) return ErrorCode.MARSHALLINGERROR;
      watches.paths[kind].add(request.path);
      return { err: 0 };
    }

    case OpCode.checkWatches:
    case OpCode.removeWatches: {
      const kinds = SELECTED[request.kind];
      if (kinds === undefined) return ErrorCode.MARSHALLINGERROR;

      const verb = request.type === OpCode.checkWatches ? "has" : "delete";
      const found = kinds.filter((kind) => watches.paths[kind][verb](request.path));
      return found.length === 0 ? ErrorCode.NOWATCHER : {};
    }

    case OpCode.setWatches:
    case OpCode.setWatches2:
      return setWatches(request, reader);

    default: {
      if (!("path" in request)) return {};
      if (request.path === FEATURE_FLAGS_PATH && reader.keeper !== null) {
        return { data: featureFlags(reader.keeper) };
      }

      const watch = "watch" in request && request.watch;
      return readNode({ type: request.type, path: request.path, watch }, reader);
    }
  }
}

const isRead = (op: Op): op is KeeperRead => "watch" in op;

/**
 * The flags 0 to 10, 13 and 14, and with TTLs also 12. A server without a leader lacks those for
 * writes: 2, 3, 4, 6 and 9.
 */
function featureFlags({ isReadOnly, hasTtls }: NonNullable<Reader["keeper"]>): Buffer {
  const [first, second] = isReadOnly ? [0b1100_0101, 0b1010_0110] : [0b1111_1111, 0b1110_0110];
  return Buffer.from([first, hasTtls ? second | 0b1000 : second]);
}

/** In Keeper's form, a failed op keeps its type, and ops can set watches. */
function keeperMultiRead(ops: readonly KeeperRead[], reader: Reader): Answer {
  if (reader.keeper === null) return ErrorCode.MARSHALLINGERROR;

  const results = ops.map((op) => {
    const answer = keeperRead(op, reader);
    return typeof answer === "number"
      ? { type: op.type, err: answer }
      : { type: op.type, ...answer };
  });
  return { results };
}

/** Answers one of Keeper's lists, or any other op of a multiRead in Keeper's form. */
function keeperRead(read: KeeperRead, reader: Reader): Answer {
  if (!("kind" in read)) return readNode(read, reader);

  const kind = (["all", "persistent", "ephemeral"] as const)[read.kind];
  if (kind === undefined) return ErrorCode.BADARGUMENTS;

  const { path, watch, withStat, withData } = { withStat: false, withData: false, ...read };
  const parent = readNode({ type: OpCode.getChildren2, path, watch: false }, reader);
  if (typeof parent === "number") return parent;

  const showsDetails = withStat || withData;
  const paths = filteredChildren(reader.tree, path, { kind, showsDetails }, reader);
  if (paths === "NOAUTH") return ErrorCode.NOAUTH;
  if (watch) reader.watches.paths.children.add(path);

  const children = paths.map((child) => child.slice(child.lastIndexOf("/") + 1));
  if (read.type === KeeperOpCode.filteredList) return { ...parent, children };

  const details = paths.toSorted().map((child) => contentOf(reader.tree, child));
  return {
    ...parent,
    children,
    stats: withStat ? details.map(({ stat }) => stat) : [],
    data: withData ? details.map(({ data }) => data) : [],
  };
}

/** Each server writes the configuration by itself, so the model cannot predict that node. */
function contentOf(tree: ZnodeTree, path: string): { data: unknown; stat: unknown } {
  if (path === CONFIG_PATH) return { data: ANYTHING, stat: ANYTHING };
  return { data: bytesOf(tree.nodes.get(path)!.data), stat: tree.stat(path) };
}

/** A client restores its watches. Those whose node has changed since `relativeZxid` fire. */
function setWatches(
  request: Extract<Request, { relativeZxid: number }>,
  { tree, watches, configZxid, missed }: Reader,
): Answer {
  const lists = {
    data: request.dataWatches,
    exists: request.existWatches,
    children: request.childWatches,
  };

  for (const list of ["data", "exists", "children"] as const) {
    for (const path of lists[list]) {
      const hasMissedFirstConfig =
        list === "data" &&
        path === CONFIG_PATH &&
        tree.nodes.get(path)!.mzxid === 0 &&
        configZxid > request.relativeZxid;

      const kind = hasMissedFirstConfig
        ? "dataChanged"
        : watches.restore(tree, list, path, request.relativeZxid);
      if (kind !== null) {
        missed({ kind, path, ...(tree.nodes.has(path) && { acl: tree.nodes.get(path)!.acl }) });
      }
    }
  }

  if (request.type === OpCode.setWatches2) {
    for (const kind of PERSISTENT_KINDS) {
      for (const path of request[`${kind}Watches`]) watches.paths[kind].add(path);
    }
  }
  return {};
}

/** Answers exists, getData, getACL, getChildren, getChildren2 or getAllChildrenNumber. */
function readNode(
  { type, path, watch }: { type: number; path: string; watch: boolean },
  { tree, caller, watches }: Reader,
): Answer {
  const node = tree.nodes.get(path);
  if (node === undefined) {
    if (type === OpCode.exists && path.includes("\0")) return ErrorCode.BADARGUMENTS;
    if (type === OpCode.exists && watch) watches.paths.data.add(path);
    return ErrorCode.NONODE;
  }

  const { data, stat } = contentOf(tree, path);
  if (type === OpCode.getACL) {
    const acl = shownAcl(caller, node.acl);
    return acl === null ? ErrorCode.NOAUTH : { acl, stat };
  }

  if (!may(caller, "read", node.acl)) return ErrorCode.NOAUTH;
  if (type === OpCode.getAllChildrenNumber) return { totalNumber: tree.subtree(path).length - 1 };

  const isList = type === OpCode.getChildren || type === OpCode.getChildren2;
  if (watch) watches.paths[isList ? "children" : "data"].add(path);

  if (isList) {
    return { children: tree.children(path), ...(type === OpCode.getChildren2 && { stat }) };
  }
  return type === OpCode.exists ? { stat } : { data, stat };
}
