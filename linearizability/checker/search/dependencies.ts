/**
 * Finds two kinds of relations between the entries of a search problem, which let the search skip
 * most orders. (An entry is an operation or the end of a session; its step says what it does.)
 *
 * - `touches`: the znodes and sessions that an entry reads or changes. Entries that have none in
 *   common can be ordered either way.
 * - `previousTwin`: lost writes (those without an answer) that have the same effect are twins. They
 *   are interchangeable, so only their number matters.
 */

import { MODES } from "../../history/format.ts";
import { Op, type Operations, Outcome } from "../../history/operations.ts";
import { isEphemeral, isSequential, parentOf } from "./partitions.ts";
import type { Entry, Step } from "./problem.ts";

/** An entry whose dependencies are not determined yet. */
export type MutableEntry = { -readonly [K in keyof Entry]: Entry[K] };

/**
 * Fills in `touches` and `previousTwin` of all entries. `paths` are the znodes of the partition.
 */
export function findDependencies(
  operations: Operations,
  paths: readonly string[],
  entries: readonly MutableEntry[],
  steps: readonly Step[],
): void {
  // With a single znode, all entries depend on each other.
  if (paths.length > 1) findTouches(operations, new Set(paths), entries, steps);
  findInterchangeable(operations, entries, steps);
}

// ---- what an entry reads and changes

function findTouches(
  operations: Operations,
  paths: ReadonlySet<string>,
  entries: readonly MutableEntry[],
  steps: readonly Step[],
): void {
  const ids = new Map<string, number>();
  const idOf = (name: string): number => {
    let id = ids.get(name);
    if (id === undefined) {
      id = ids.size;
      ids.set(name, id);
    }
    return id;
  };

  // Finds the parents of sequential nodes, and the ephemeral nodes that each session may own.
  const ended = endedIn(steps);
  const numbered = new Set<string>();
  const owned = new Map<number, Set<string>>();
  for (const step of steps) {
    if (step.kind !== "op") continue;
    for (const { path, mode, session } of createsOf(operations, step.op)) {
      if (isSequential(mode)) numbered.add(parentOf(path));
      if (isEphemeral(mode)) owned.set(session, (owned.get(session) ?? new Set()).add(path));
    }
  }

  // The names that the current step touches. Most steps touch one name, and share an array.
  const names = new Set<string>();
  const single: (readonly number[])[] = [];
  const keys = (): readonly number[] => {
    const ids = [...names].map(idOf);
    if (ids.length !== 1) return ids;
    single[ids[0]!] ??= ids;
    return single[ids[0]!]!;
  };

  // The name of a sequential node whose create was never answered is unknown: any node with the
  // same parent may be that node.
  const add = (path: string): void => {
    names.add(path);
    if (numbered.has(parentOf(path))) names.add(parentOf(path));
  };

  /** Whether a node exists also affects its parent's children and counter. */
  const addWithParent = (path: string): void => {
    add(path);
    if (paths.has(parentOf(path))) names.add(parentOf(path));
  };

  for (const [index, step] of steps.entries()) {
    names.clear();
    if (step.kind === "statement") {
      for (const path of [...step.existing, ...step.missing]) add(path);
    } else if (step.kind === "end") {
      names.add(sessionKey(step.session));
      for (const path of owned.get(step.session) ?? []) addWithParent(path);
    } else if (step.kind === "removal") {
      addWithParent(step.path);
    } else if (step.kind === "op") {
      const i = step.op;

      // An operation depends on the end of its session, if that is an entry too.
      if (ended.has(operations.session[i]!)) names.add(sessionKey(operations.session[i]!));
      const isPlain =
        operations.op[i] === Op.setData ||
        operations.op[i] === Op.getData ||
        operations.op[i] === Op.exists;

      for (const { path, mode } of createsOf(operations, i)) {
        addWithParent(path);
        if (isSequential(mode)) names.add(parentOf(path));
      }

      if (operations.op[i] === Op.multi) {
        for (const { op, args } of operations.extra[i]!.ops ?? []) {
          if (op === "delete") {
            addWithParent(args.path);
          } else if (op !== "create") {
            add(args.path);
          }
        }
      } else if (isPlain) {
        add(operations.path[i]!);
      } else if (operations.op[i] !== Op.create) {
        addWithParent(operations.path[i]!);
      }
    }

    entries[index]!.touches = keys();
  }
}

function sessionKey(session: number): string {
  return `session ${session}`;
}

/** The sessions whose end is one of the steps. */
function endedIn(steps: readonly Step[]): Set<number> {
  return new Set(steps.filter((step) => step.kind === "end").map(({ session }) => session));
}

interface Created {
  readonly path: string;
  readonly mode: string;
  readonly session: number;
}

/** The znodes that an operation creates, under both the requested and the assigned name. */
function createsOf(operations: Operations, i: number): Created[] {
  const session = operations.session[i]!;
  if (operations.op[i] === Op.create) {
    const mode = MODES[operations.mode[i]!]!;
    const requested = { path: operations.path[i]!, mode, session };
    return operations.created[i] === null
      ? [requested]
      : [requested, { path: operations.created[i]!, mode, session }];
  }

  const { ops, results } = operations.extra[i]!;
  if (operations.op[i] !== Op.multi || ops === undefined) return [];
  return ops.flatMap(({ op, args }, at) => {
    if (op !== "create") return [];
    const result = results?.[at];
    const requested = { path: args.path, mode: args.mode, session };
    const name = typeof result === "object" ? result.path : undefined;
    return name === undefined ? [requested] : [requested, { path: name, mode: args.mode, session }];
  });
}

// ---- entries with the same effect

function findInterchangeable(
  operations: Operations,
  entries: readonly MutableEntry[],
  steps: readonly Step[],
): void {
  if (!entries.some(({ optional }) => optional)) return;
  const seen = dataSeen(operations, steps);
  const effects = entries.map(({ optional }, index) => {
    const step = steps[index]!;
    return optional && step.kind === "op" ? effectOf(operations, step.op, seen) : null;
  });
  linkInterchangeable(operations, entries, steps, effects);
}

/**
 * Links interchangeable entries through `previousTwin`. If the last lost writes of a client all
 * have the same effect, their order does not matter. If this holds for several clients with the
 * same effect, their writes are interchangeable.
 */
function linkInterchangeable(
  operations: Operations,
  entries: readonly MutableEntry[],
  steps: readonly Step[],
  effects: readonly (string | null)[],
): void {
  const ended = endedIn(steps);

  /** By lane (client): the common effect of all its entries from here on; null if they differ. */
  const rest = new Map<number, string | null>();
  const members: number[] = [];
  for (let index = entries.length - 1; index >= 0; index--) {
    const { lane, op } = entries[index]!;
    if (lane < 0) continue;

    const effect = effects[index]!;
    const later = rest.get(lane);
    const alike = later === undefined || later === effect ? effect : null;
    rest.set(lane, alike);
    if (alike !== null && !ended.has(operations.session[op]!)) members.push(index);
  }

  // Each member points to the previous one with the same effect.
  const last = new Map<string, number>();
  for (const index of members.reverse()) {
    const effect = effects[index]!;
    entries[index]!.previousTwin = last.get(effect) ?? -1;
    last.set(effect, index);
  }
}

/** All values that reads return. Values that no read returns are interchangeable. */
function dataSeen(operations: Operations, steps: readonly Step[]): Set<string | null> {
  const seen = new Set<string | null>();
  for (const step of steps) {
    if (step.kind !== "op" || operations.op[step.op] !== Op.getData) continue;
    if (operations.outcome[step.op] === Outcome.ok) seen.add(operations.data[step.op]!);
  }
  return seen;
}

/** Describes the effect of a write as a key for comparison; null if the write can have no twin. */
function effectOf(
  operations: Operations,
  i: number,
  seen: ReadonlySet<string | null>,
): string | null {
  const { path, version, data, mode, session } = operations;
  const value = seen.has(data[i]!) ? ["seen", data[i]!] : [];
  switch (operations.op[i]!) {
    case Op.setData:
      return JSON.stringify(["set", path[i]!, version[i]!, value]);
    case Op.delete:
      return JSON.stringify(["delete", path[i]!, version[i]!]);
    case Op.create: {
      const owner = isEphemeral(MODES[mode[i]!]!) ? session[i]! : 0;
      return JSON.stringify(["create", path[i]!, mode[i]!, owner, value]);
    }
    default:
      return null;
  }
}
