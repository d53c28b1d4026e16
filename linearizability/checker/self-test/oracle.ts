/**
 * The simplest definition of a valid history: tries every order. It is feasible for half a dozen
 * operations, and the tests use it as the reference for both algorithms of the checker, with which
 * it shares nothing but the columns of a history.
 *
 * Ordered sequential consistency: the updates of all clients have one order. Each client's
 * operations are in the order of its requests. An operation that was answered before an update or a
 * sync was requested precedes it. A read after a sync counts as if it had been requested with the
 * sync, in real time. An unanswered operation may take effect at any later time, or never, but not
 * without those that were sent before it on its connection.
 */
import type { SubOperation, SubResult } from "../../history/format.ts";
import { MODES } from "../../history/format.ts";
import type { History } from "../../history/history.ts";
import { isWrite, Op, type Operations, Outcome } from "../../history/operations.ts";

/** Whether some order explains all answers. `only`: the operations to consider. */
export function hasOrder(history: History, only?: readonly number[]): boolean {
  const items = itemsOf(history, only);

  const place = (order: readonly number[]): boolean => {
    const left = items.map((_, at) => at).filter((at) => !order.includes(at));
    // Unanswered operations need not take effect; all others must.
    if (left.every((at) => items[at]!.unknown)) return true;

    return left.some((at) => {
      if (left.some((other) => comesBefore(items[other]!, items[at]!) && !items[other]!.unknown)) {
        return false;
      }
      if (order.some((other) => comesBefore(items[at]!, items[other]!))) return false;
      if (left.some((other) => isLostBefore(history.operations, items[other]!, items[at]!))) {
        return false;
      }

      const next = [...order, at];
      return isExplained(history.operations, items, next) && place(next);
    });
  };

  return place([]);
}

/** Whether the answer of the last operation matches, given the order of all. */
function isExplained(
  operations: Operations,
  items: readonly Item[],
  order: readonly number[],
): boolean {
  const tree = new TinyTree();
  for (const at of order.slice(0, -1)) tree.run(operations, items[at]!.op, null);

  const last = items[order.at(-1)!]!;
  const result = tree.run(operations, last.op, null);
  return last.unknown || fits(operations, last.op, result, false);
}

/**
 * Like `hasOrder`, but the zxids in the answers determine the order. `fates` has the zxid of each
 * write in the servers' logs (0 or absent: it is not there). If it is null, there are no logs, and
 * every free position is tried for the unanswered writes.
 */
export function hasZxidOrder(history: History, fates: ReadonlyMap<number, number> | null): boolean {
  const { operations } = history;
  const items = itemsOf(history, undefined, true);

  const taken = items
    .filter(({ unknown, op }) => !unknown && isWrite(operations.op[op]!))
    .map(({ zxid }) => zxid);
  if (new Set(taken).size < taken.length) return false;

  const isLogged = ({ op, unknown, update, zxid }: Item): boolean =>
    unknown || !update || fates?.get(op) === zxid;
  if (fates !== null && !items.every(isLogged)) return false;

  const unknown = items.filter((item) => item.unknown);
  const from = Math.min(...items.map(({ zxid }) => zxid || 2 ** 33));
  const to = Math.max(...items.map(({ zxid }) => zxid));
  const assign = (at: number): boolean => {
    const item = unknown[at];
    if (item === undefined) {
      return isLegalZxidOrder(
        operations,
        items.filter(({ zxid }) => zxid > 0),
      );
    }

    const places = fates === null ? range(from, to + unknown.length) : [fates.get(item.op) ?? 0];
    for (const zxid of fates === null ? [0, ...places] : places) {
      if (
        zxid > 0 &&
        items.some((other) => other.zxid === zxid && (other.unknown || taken.includes(zxid)))
      ) {
        continue;
      }
      item.zxid = zxid;
      if (assign(at + 1)) return true;
    }

    item.zxid = 0;
    return false;
  };

  return assign(0);
}

/** Whether the order of the items' zxids respects all constraints and explains all answers. */
function isLegalZxidOrder(operations: Operations, items: readonly Item[]): boolean {
  const isUpdate = ({ op }: Item): boolean => isWrite(operations.op[op]!);

  // A read at a zxid has seen the write with that zxid.
  const precedes = (x: Item, y: Item): boolean =>
    isUpdate(y) ? x.zxid < y.zxid : x.zxid <= y.zxid;

  for (const x of items) {
    for (const y of items) if (x !== y && comesBefore(x, y) && !precedes(x, y)) return false;
  }

  if (hasHole(operations, items)) return false;

  const order = [...items].sort(
    (x, y) => x.zxid - y.zxid || Number(isUpdate(y)) - Number(isUpdate(x)),
  );
  const tree = new TinyTree();

  return order.every((item) => {
    const result = tree.run(operations, item.op, item.zxid);
    return item.unknown || fits(operations, item.op, result, true);
  });
}

/** Whether a write took effect although an earlier one on its connection did not. */
function hasHole(operations: Operations, items: readonly Item[]): boolean {
  for (let i = 0; i < operations.count; i++) {
    if (!isWrite(operations.op[i]!) || operations.outcome[i] !== Outcome.info) continue;
    if (items.some(({ op }) => op === i)) continue;
    const later = ({ op }: Item): boolean =>
      op > i &&
      isWrite(operations.op[op]!) &&
      operations.proc[op] === operations.proc[i] &&
      operations.session[op] === operations.session[i] &&
      operations.conn[op] === operations.conn[i];
    if (items.some(later)) return true;
  }
  return false;
}

// ---- which operations restrict the order, and which pairs have a fixed order

/** An operation that must be ordered. */
interface Item {
  /** Its index in the history. */
  readonly op: number;
  readonly client: string;

  /** Whether it got no answer. */
  readonly unknown: boolean;

  readonly update: boolean;

  /** In real time, it takes effect after this moment; -1: no guarantee. */
  readonly call: number;
  readonly end: number;
  zxid: number;
}

const REFUSED = new Set(["SESSIONMOVED", "SESSIONEXPIRED", "CONNECTIONLOSS", "THROTTLEDOP"]);

/** `syncs`: whether to include syncs, which have no effect, but a zxid in their answer. */
function itemsOf({ operations }: History, only?: readonly number[], syncs = false): Item[] {
  const items: Item[] = [];
  const synced = new Map<string, number>();
  for (let op = 0; op < operations.count; op++) {
    const client = `${operations.proc[op]} ${operations.session[op]}`;
    const kind = operations.op[op]!;
    const unknown = operations.outcome[op] === Outcome.info;
    const update = isWrite(kind);

    if (kind === Op.sync && operations.outcome[op] === Outcome.ok) {
      synced.set(client, operations.invoked[op]!);
    }

    const refused = operations.outcome[op] === Outcome.fail && REFUSED.has(operations.err[op]!);
    if (kind > Op.sync || (kind === Op.sync && !syncs) || (unknown && !update) || refused) continue;

    const call = update || kind === Op.sync ? operations.invoked[op]! : (synced.get(client) ?? -1);
    const zxid = unknown ? 0 : operations.zxid[op]!;

    // This follows from the client's order, but `only` may leave that update out.
    if (update && !unknown) synced.set(client, operations.invoked[op]!);

    if (only === undefined || only.includes(op)) {
      items.push({ op, client, unknown, update, call, end: operations.completed[op]!, zxid });
    }
  }
  return items;
}

/**
 * Whether `x` has no answer and was sent before `y` on the same connection, so that `y` needs it.
 */
function isLostBefore({ conn }: Operations, x: Item, y: Item): boolean {
  return x.unknown && x.client === y.client && x.op < y.op && conn[x.op] === conn[y.op];
}

/** Whether real time or the order of a client requires `x` to precede `y`. */
function comesBefore(x: Item, y: Item): boolean {
  if (x.end < y.call) return true;
  // A read may miss an earlier write of its client that was lost in transit and takes effect later.
  return x.client === y.client && x.op < y.op && !(x.unknown && !y.update);
}

// ---- a minimal tree of znodes

interface Node {
  data: string | null;
  version: number;
  czxid: number;
  mzxid: number;
  pzxid: number;
  /** Number of children created so far. */
  made: number;
}

/** The result of an operation on the tree; `err` is "" for a success. */
interface TreeResult {
  readonly err: string;
  readonly node?: Node & { readonly children: readonly string[] };
  readonly path?: string;
  readonly results?: readonly TreeResult[];
}

class TinyTree {
  #nodes = new Map(
    ["/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"].map((path) => [
      path,
      newNode("", 0),
    ]),
  );

  run(operations: Operations, i: number, zxid: number | null): TreeResult {
    const path = operations.path[i]!;
    const version = operations.version[i]!;
    const at = zxid ?? 0;

    switch (operations.op[i]!) {
      case Op.create:
        return this.#create(path, operations.data[i]!, MODES[operations.mode[i]!]!, at);
      case Op.delete:
        return this.#delete(path, version, at);
      case Op.setData:
        return this.#set(path, operations.data[i]!, version, at);
      case Op.multi:
        return this.#multi(operations.extra[i]!.ops!, at);
      case Op.sync:
        return { err: "" };
      default:
        return this.#look(path);
    }
  }

  #look(path: string): TreeResult {
    const node = this.#nodes.get(path);
    return node === undefined
      ? { err: "NONODE" }
      : { err: "", node: { ...node, children: this.#children(path) }, path };
  }

  #create(asked: string, data: string | null, mode: string, zxid: number): TreeResult {
    const parent = this.#nodes.get(parentOf(asked));
    if (parent === undefined) return { err: "NONODE" };

    const path = mode.includes("Sequential")
      ? asked + String(parent.made).padStart(10, "0")
      : asked;
    if (this.#nodes.has(path)) return { err: "NODEEXISTS" };

    this.#nodes.set(path, newNode(data, zxid));
    this.#nodes.set(parentOf(path), { ...parent, made: parent.made + 1, pzxid: zxid });
    return this.#look(path);
  }

  #delete(path: string, version: number, zxid: number): TreeResult {
    const node = this.#nodes.get(path);
    if (node === undefined) return { err: "NONODE" };
    if (version !== -1 && version !== node.version) return { err: "BADVERSION" };
    if (this.#children(path).length > 0) return { err: "NOTEMPTY" };
    this.#nodes.delete(path);
    this.#nodes.set(parentOf(path), { ...this.#nodes.get(parentOf(path))!, pzxid: zxid });
    return { err: "" };
  }

  #set(path: string, data: string | null, version: number, zxid: number): TreeResult {
    const node = this.#nodes.get(path);
    if (node === undefined) return { err: "NONODE" };
    if (version !== -1 && version !== node.version) return { err: "BADVERSION" };
    this.#nodes.set(path, { ...node, data, version: node.version + 1, mzxid: zxid });
    return this.#look(path);
  }

  #multi(ops: readonly SubOperation[], zxid: number): TreeResult {
    const before = new Map(this.#nodes);
    const results: TreeResult[] = [];

    for (const { op, args } of ops) {
      if (op === "create") {
        results.push(this.#create(args.path, args.data, args.mode, zxid));
      } else if (op === "delete") {
        results.push(this.#delete(args.path, args.version, zxid));
      } else if (op === "setData") {
        results.push(this.#set(args.path, args.data, args.version, zxid));
      } else {
        const { err, node } = this.#look(args.path);
        const wrong = err === "" && args.version !== -1 && args.version !== node!.version;
        results.push({ err: wrong ? "BADVERSION" : err });
      }

      const { err } = results.at(-1)!;
      if (err === "") continue;
      this.#nodes = before;
      return { err, results };
    }
    return { err: "", results };
  }

  #children(path: string): string[] {
    const below = path === "/" ? "/" : `${path}/`;
    const names = [...this.#nodes.keys()].filter(
      (other) => other !== "/" && other.startsWith(below),
    );
    return names.map((name) => name.slice(below.length)).filter((name) => !name.includes("/"));
  }
}

function newNode(data: string | null, zxid: number): Node {
  return { data, version: 0, czxid: zxid, mzxid: zxid, pzxid: zxid, made: 0 };
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/")) || "/";
}

/**
 * Whether the answer of operation `i` matches the tree. `zxids`: whether to compare the zxids in
 * its Stat too.
 */
function fits(operations: Operations, i: number, result: TreeResult, zxids: boolean): boolean {
  if (operations.outcome[i] === Outcome.fail || result.err !== "") {
    const codes = operations.extra[i]!.results;
    const failedAt = (result.results?.length ?? 0) - 1;
    return (
      result.err === operations.err[i]! && (codes === undefined || codes[failedAt] === result.err)
    );
  }

  if (operations.op[i] === Op.sync || operations.op[i] === Op.delete) return true;
  if (operations.op[i] === Op.create && operations.created[i] !== result.path) return false;
  if (operations.op[i] === Op.getData && operations.data[i] !== result.node!.data) return false;
  if (operations.op[i] === Op.getChildren) {
    const said = [...(operations.extra[i]!.children ?? [])].sort();
    if (said.join() !== [...result.node!.children].sort().join()) return false;
  }

  if (operations.op[i] === Op.multi) {
    const results = (operations.extra[i]!.results ?? []) as readonly SubResult[];
    return results.every(({ path, stat }, at) => {
      const { node, path: made } = result.results![at]!;
      return (
        (path === undefined || path === made) &&
        (stat === undefined || stat.version === node!.version)
      );
    });
  }

  const stat = operations.statOf(i);
  if (stat === null) return true;

  const { version, czxid, mzxid, pzxid, made, children } = result.node!;
  if (stat.version !== version) return false;
  if (!zxids) return true;

  if (stat.numChildren !== children.length || stat.cversion !== made * 2 - children.length) {
    return false;
  }
  return stat.czxid === czxid && stat.mzxid === mzxid && stat.pzxid === pzxid;
}

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, at) => from + at);
}
