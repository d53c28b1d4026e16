/**
 * Divides operations into partitions that can be searched separately. Linearizability is local:
 * each znode can be judged alone, which makes the search feasible. Znodes belong to the same
 * partition if one operation spans them (multi), and a parent and its children do if an answer
 * depends on both (sequential names, deletes of parents, lists of children).
 *
 * Lists of children could join whole trees. If a partition would become too large, a list is
 * instead split into statements for each child's partition: the child exists, or it does not.
 * Operations are identified by their index `i` in the history.
 */
import type { SubOperation } from "../../history/format.ts";
import { MODES } from "../../history/format.ts";
import type { History } from "../../history/history.ts";
import { Op, type Operations, Outcome } from "../../history/operations.ts";

export interface Partition {
  /** The shortest of its paths. */
  readonly name: string;

  readonly paths: readonly string[];

  /** Indices of operations, ascending. */
  readonly ops: readonly number[];

  /**
   * Statements of split lists about these paths, by operation. Other lists are ordinary operations.
   */
  readonly statements: ReadonlyMap<number, Statement>;
}

/** What a split list of children says about one partition: which paths exist, and which do not. */
interface Statement {
  readonly existing: readonly string[];
  readonly missing: readonly string[];
}

/** Maximum number of operations in a partition joined by a list. */
const MAX_JOINED_OPERATIONS = 300;

/** The paths that affect the operation's effect or answer. Empty if the search cannot judge it. */
function pathsOf(operations: Operations, i: number): string[] {
  switch (operations.op[i]!) {
    case Op.create:
      return [createdName(operations, i)];
    case Op.delete:
    case Op.setData:
    case Op.getData:
    case Op.exists:
    case Op.getChildren:
      return [operations.path[i]!];
    case Op.multi:
      return (operations.extra[i]!.ops ?? []).map((sub) => subName(sub));
    default:
      return [];
  }
}

/** Divides the operations of a history into partitions. */
export function partition(history: History): Partition[] {
  const { operations } = history;

  // First, every listed parent is joined with its children.
  const bound = dependentParents(operations);
  const listed = listedParents(operations, bound);
  const whole = grouped(operations, new Set([...bound, ...listed]));

  // Then the lists whose partitions have become too large are split, and the rest is regrouped.
  const sizes = new Map<number, number>();
  for (const group of whole.first) {
    if (group >= 0) {
      sizes.set(whole.groups.root(group), (sizes.get(whole.groups.root(group)) ?? 0) + 1);
    }
  }
  const sizeOf = (path: string): number => sizes.get(whole.groups.root(whole.groups.of(path))) ?? 0;
  const split = new Set([...listed].filter((path) => sizeOf(path) > MAX_JOINED_OPERATIONS));

  if (split.size === 0) return partsOf(operations, whole, new Map());
  const grouping = grouped(
    operations,
    new Set([...bound, ...listed].filter((path) => !split.has(path))),
  );
  return partsOf(operations, grouping, splitLists(operations, grouping.groups, split));
}

/**
 * Joins partitions into one. The order of a client's requests is not local: each znode alone may
 * have a legal order although several together have none.
 */
export function joined(parts: readonly Partition[]): Partition {
  const statements = new Map<number, { existing: string[]; missing: string[] }>();
  for (const part of parts) {
    for (const [i, { existing, missing }] of part.statements) {
      const all = statements.get(i) ?? { existing: [], missing: [] };
      for (const path of existing) all.existing.push(path);
      for (const path of missing) all.missing.push(path);
      statements.set(i, all);
    }
  }

  const paths = parts.flatMap((part) => part.paths);
  const ops = [...new Set(parts.flatMap((part) => part.ops))].sort((a, b) => a - b);
  return { name: paths.length === 0 ? "/" : shortest(paths), paths, ops, statements };
}

interface Grouping {
  readonly groups: Groups;
  /** By operation: the group of its first path; -1 if it has none. */
  readonly first: Int32Array;
}

/**
 * Groups the paths that one operation spans, and each of the `parents` with its children.
 */
function grouped(operations: Operations, parents: ReadonlySet<string>): Grouping {
  const groups = new Groups();
  const first = new Int32Array(operations.count).fill(-1);
  for (let i = 0; i < operations.count; i++) {
    for (const path of pathsOf(operations, i)) {
      const group = groups.of(path);
      if (first[i] === -1) {
        first[i] = group;
      } else {
        groups.join(first[i]!, group);
      }

      // No operation may name the parent, such as a sequential node of a multi or of a lost create.
      for (let below = path; below !== "/" && parents.has(parentOf(below));) {
        below = parentOf(below);
        groups.join(group, groups.of(below));
      }
    }
  }
  return { groups, first };
}

/** Splits each list of the `split` parents into statements, by operation and then by group. */
function splitLists(
  operations: Operations,
  groups: Groups,
  split: ReadonlySet<string>,
): Map<number, Map<number, { existing: string[]; missing: string[] }>> {
  const lists: number[] = [];
  for (let i = 0; i < operations.count; i++) {
    if (operations.op[i] !== Op.getChildren || !split.has(operations.path[i]!)) continue;
    lists.push(i);
    for (const name of operations.extra[i]!.children ?? []) {
      groups.of(childOf(operations.path[i]!, name));
    }
  }

  const children = new Map<string, string[]>();
  for (const [path] of groups.paths()) {
    if (path === "/" || !split.has(parentOf(path))) continue;
    const others = children.get(parentOf(path));
    if (others === undefined) {
      children.set(parentOf(path), [path]);
    } else {
      others.push(path);
    }
  }

  const statements = new Map<number, Map<number, { existing: string[]; missing: string[] }>>();
  for (const i of lists) {
    const path = operations.path[i]!;
    const own = new Map<number, { existing: string[]; missing: string[] }>();
    const addStatement = (about: string, isThere: boolean): void => {
      const group = groups.root(groups.of(about));
      let one = own.get(group);
      if (one === undefined) {
        one = { existing: [], missing: [] };
        own.set(group, one);
      }
      one[isThere ? "existing" : "missing"].push(about);
    };

    statements.set(i, own);
    addStatement(path, operations.outcome[i] === Outcome.ok);

    if (operations.outcome[i] !== Outcome.ok) continue;
    const names = new Set((operations.extra[i]!.children ?? []).map((name) => childOf(path, name)));
    for (const child of children.get(path) ?? []) addStatement(child, names.has(child));
  }
  return statements;
}

/** Builds one partition for each group. A split list belongs to every group that it speaks of. */
function partsOf(
  operations: Operations,
  { groups, first }: Grouping,
  statements: ReadonlyMap<number, ReadonlyMap<number, Statement>>,
): Partition[] {
  const parts = new Map<
    number,
    { paths: string[]; ops: number[]; statements: Map<number, Statement> }
  >();

  const partOf = (group: number) => {
    const root = groups.root(group);
    let part = parts.get(root);
    if (part === undefined) {
      part = { paths: [], ops: [], statements: new Map() };
      parts.set(root, part);
    }
    return part;
  };

  for (const [path, group] of groups.paths()) partOf(group).paths.push(path);

  for (let i = 0; i < operations.count; i++) {
    const one = statements.get(i);
    if (one === undefined) {
      if (first[i]! >= 0) partOf(first[i]!).ops.push(i);
      continue;
    }
    for (const [group, what] of one) {
      const part = partOf(group);
      part.ops.push(i);
      part.statements.set(i, what);
    }
  }

  return [...parts.values()].map((part) => ({ name: shortest(part.paths), ...part }));
}

/** Parents that are joined with their children only by lists. */
function listedParents(operations: Operations, bound: ReadonlySet<string>): Set<string> {
  const listed = new Set<string>();
  for (let i = 0; i < operations.count; i++) {
    if (operations.op[i] === Op.getChildren && !bound.has(operations.path[i]!)) {
      listed.add(operations.path[i]!);
    }
  }
  return listed;
}

/** These errors depend on the parent, which did not exist or cannot have children. */
const PARENT_ERRORS: ReadonlySet<string> = new Set(["NONODE", "NOCHILDRENFOREPHEMERALS"]);

/**
 * The znodes that must be searched together with their children, because a delete, a sequential
 * name or an error depends on both.
 */
function dependentParents(operations: Operations): Set<string> {
  const { op, outcome, err, path, extra, invoked, completed } = operations;
  const parents = new Set<string>();

  /** By parent: when a client first learned that it can have children. */
  const provenAt = new Map<string, number>();

  for (let i = 0; i < operations.count; i++) {
    if (op[i] === Op.delete) parents.add(path[i]!);
    for (const sub of extra[i]!.ops ?? []) if (sub.op === "delete") parents.add(sub.args.path);

    for (const { path, mode, name } of createsIn(operations, i)) {
      const parent = parentOf(path);
      const isProven =
        parent === "/" || (provenAt.get(parent) ?? Number.POSITIVE_INFINITY) < invoked[i]!;
      const mayLackParent = outcome[i] === Outcome.info ? !isProven : PARENT_ERRORS.has(err[i]!);

      if (mayLackParent || isSequential(mode)) parents.add(parent);
      if (isSelfDeleting(mode)) parents.add(name ?? path);
      if (outcome[i] === Outcome.ok && !provenAt.has(parent)) provenAt.set(parent, completed[i]!);
    }
  }
  return parents;
}

/**
 * For an unanswered sequential create, the name without its number stands for the name that it
 * received.
 */
function createdName(operations: Operations, i: number): string {
  return operations.created[i] ?? operations.path[i]!;
}

/** The path by which an op of a multi is grouped. A sequential create counts for its parent. */
function subName({ op, args }: SubOperation): string {
  return op === "create" && isSequential(args.mode) ? parentOf(args.path) : args.path;
}

interface Creation {
  /** The path in the request. */
  readonly path: string;
  readonly mode: string;

  /** The path of the new node; null if its sequence number is unknown. */
  readonly name: string | null;
}

/** The creates of an operation: its own, or those of a multi. */
export function createsIn(operations: Operations, i: number): Creation[] {
  const creation = (path: string, mode: string, name: string | null | undefined): Creation => ({
    path,
    mode,
    name: name ?? (isSequential(mode) ? null : path),
  });

  if (operations.op[i] === Op.create) {
    return [creation(operations.path[i]!, MODES[operations.mode[i]!]!, operations.created[i])];
  }

  const { results, ops = [] } = operations.extra[i]!;
  return ops.flatMap(({ op, args }, at) => {
    const result = results?.[at];
    const name = typeof result === "object" ? result.path : null;
    return op === "create" ? [creation(args.path, args.mode, name)] : [];
  });
}

export function isSequential(mode: string): boolean {
  return mode.includes("Sequential");
}

export function isEphemeral(mode: string): boolean {
  return mode.startsWith("ephemeral");
}

/** Whether the leader deletes such a node by itself, at some time when it has no children. */
export function isSelfDeleting(mode: string): boolean {
  return mode === "container" || mode.endsWith("WithTTL");
}

export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/")) || "/";
}

export function childOf(parent: string, name: string): string {
  return parent === "/" ? `/${name}` : `${parent}/${name}`;
}

function shortest(paths: readonly string[]): string {
  return paths.reduce((a, b) => (b.length < a.length || (b.length === a.length && b < a) ? b : a));
}

/** Union-find data structure over paths. */
class Groups {
  readonly #ids = new Map<string, number>();
  readonly #parents: number[] = [];

  /** Returns the id of a path. A new path starts as a group of its own. */
  of(path: string): number {
    const known = this.#ids.get(path);
    if (known !== undefined) return known;
    const id = this.#parents.length;
    this.#ids.set(path, id);
    this.#parents.push(id);
    return id;
  }

  /** Returns the id that represents the group, and shortens the way to it. */
  root(id: number): number {
    let at = id;
    while (this.#parents[at] !== at) {
      this.#parents[at] = this.#parents[this.#parents[at]!]!;
      at = this.#parents[at]!;
    }
    return at;
  }

  join(a: number, b: number): void {
    this.#parents[this.root(a)] = this.root(b);
  }

  paths(): Iterable<[string, number]> {
    return this.#ids;
  }
}
