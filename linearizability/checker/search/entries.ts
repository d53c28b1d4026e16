/**
 * Converts the operations of a partition (a group of znodes that is searched alone) to the entries
 * that the search must order. Each entry has an interval in which it takes effect:
 * - updates, including failed ones: from request to answer; without an answer they are optional and
 *   have no upper limit;
 * - reads after a sync or a write of their session: from that request to the read's answer, like
 *   an update;
 * - plain reads: any time after the session's earlier operations, up to their answer. They are
 *   ordered relative to their own session, not to real time in other sessions (ordered sequential
 *   consistency, which is what ZooKeeper guarantees).
 *
 * A write without an answer is called lost, although it may have taken effect.
 */

import { MODES } from "../../history/format.ts";
import { isRead, Op, type Operations, Outcome } from "../../history/operations.ts";
import { type Constraints, clientOf, MAX_PROCESSES } from "./constraints.ts";
import { findDependencies, type MutableEntry } from "./dependencies.ts";
import {
  createsIn,
  isEphemeral,
  isSelfDeleting,
  isSequential,
  type Partition,
  parentOf,
} from "./partitions.ts";
import type { Entry, Problem, Step } from "./problem.ts";

const BUILT_IN_PATHS = ["/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"];

export function isBuiltIn(path: string): boolean {
  return BUILT_IN_PATHS.includes(path);
}

const NEVER = Number.POSITIVE_INFINITY;

/** What an entry needs in any case. By default, no other entry has to precede it. */
type EntryFields = Pick<Entry, "op" | "call" | "end" | "optional"> &
  Partial<Pick<Entry, "after" | "afterLost" | "prefix" | "lane" | "pure">>;

const NOTHING: readonly number[] = [];

/** What has been seen of one client so far. The numbers are indices of entries, or -1. */
class Client {
  /** Its last read and its last write that were certainly executed before its later requests. */
  lastRead = -1;
  lastWrite = -1;

  /** Its last lost write that a read has confirmed. */
  lastConfirmed = -1;

  /** Whether it has had an optional entry. */
  isLossy = false;

  /** The lane in which its writes are ordered. */
  readonly lane: number;

  constructor(lane: number) {
    this.lane = lane;
  }
}

/**
 * Builds the search problem for one partition.
 * @param options.hasMilestones whether lost writes must keep their place among their client's
 * writes to other partitions. Such an order is more likely to fit the other partitions, but harder
 * to find, because lost writes with the same effect are then no longer interchangeable.
 */
export function problemOf(
  constraints: Constraints,
  partition: Partition,
  { hasMilestones = false } = {},
): Problem {
  const { operations } = constraints;
  const { entries, steps } = new EntryBuilder(constraints, partition, { hasMilestones });

  findDependencies(operations, partition.paths, entries, steps);
  return { name: partition.name, entries, steps, ...assumptionsOf(operations, partition) };
}

class EntryBuilder {
  readonly entries: MutableEntry[] = [];
  readonly steps: Step[] = [];

  readonly #constraints: Constraints;
  readonly #clients = new Map<number, Client>();

  /** By lost write: the time at which a read proved that it had taken effect. */
  readonly #confirmed: ReadonlyMap<number, number>;

  /** By lost write: its entry. */
  readonly #lostEntries = new Map<number, number>();

  constructor(
    constraints: Constraints,
    { ops: all, statements }: Partition,
    { hasMilestones }: { hasMilestones: boolean },
  ) {
    const { operations } = constraints;
    const ops = all.filter((i) => constraints.restrictsOrder(i));
    this.#constraints = constraints;
    this.#confirmed = confirmedByReads(operations, ops);

    const milestones = milestonesOf(constraints, hasMilestones ? ops : []);
    for (const i of [...ops, ...milestones].sort((a, b) => a - b)) {
      const statement = statements.get(i);
      if (milestones.has(i)) {
        this.#addWrite(i, { kind: "milestone" });
      } else if (isRead(operations.op[i]!)) {
        this.#addRead(i, statement ? { kind: "statement", ...statement } : { kind: "op", op: i });
      } else {
        this.#addWrite(i, { kind: "op", op: i });
      }
    }

    const owning = ops.filter((i) => createsEphemeral(operations, i));
    for (const session of new Set(owning.map((i) => operations.session[i]!))) this.#addEnd(session);
    this.#addRemovals(ops);
  }

  #addRead(i: number, step: Step): void {
    const { operations, rules, readsSeeUpTo } = this.#constraints;
    const client = this.#clientOf(i);
    const after = Math.max(
      rules.readOrder ? client.lastRead : -1,
      rules.writeOrder ? client.lastWrite : -1,
    );
    const call = Math.max(readsSeeUpTo[i]!, this.entries[after]?.call ?? -1);
    const end = operations.completed[i]!;

    const entry = { op: i, call, end, optional: false, after, pure: true };
    client.lastRead = this.#add(entry, step);
  }

  #addWrite(i: number, step: Step): void {
    const { operations, rules, executedBy } = this.#constraints;
    const client = this.#clientOf(i);

    // An unanswered write whose value was read took effect before that read was answered.
    const end = Math.min(executedBy[i]!, this.#confirmed.get(i) ?? NEVER);
    const optional = end === NEVER;

    // A failed operation changes nothing, but it can restrict the order of earlier lost writes of
    // its client.
    client.isLossy ||= optional;
    const pure = operations.outcome[i] === Outcome.fail && !client.isLossy;

    const call = operations.invoked[i]!;
    const index = this.#add({ op: i, call, end, optional, pure, lane: this.entries.length }, step);
    if (rules.writeOrder) {
      const entry = this.entries[index]!;
      entry.after = Math.max(client.lastRead, client.lastWrite);
      entry.afterLost = client.lastConfirmed;
      entry.prefix = this.#previousLostEntry(i);
      entry.lane = client.lane;
    }

    if (operations.outcome[i] === Outcome.info) this.#lostEntries.set(i, index);
    if (executedBy[i] !== NEVER) {
      client.lastWrite = index;
    } else if (!optional) {
      // It precedes the later writes of its client, but a read on a new connection may miss it.
      client.lastConfirmed = index;
    }
  }

  /** The last lost write of this partition that was sent before `i` on the same connection. */
  #previousLostEntry(i: number): number {
    const { previousLost } = this.#constraints;
    let lost = previousLost[i]!;
    while (lost >= 0 && !this.#lostEntries.has(lost)) lost = previousLost[lost]!;
    return this.#lostEntries.get(lost) ?? -1;
  }

  /** The end of a session deletes its ephemeral nodes, so it needs a place in the order too. */
  #addEnd(session: number): void {
    const { ends, rules } = this.#constraints;
    const known = ends.get(session);
    if (known === undefined) return;

    if (!rules.ephemerals) {
      const atAnyTime = { op: -1, call: -1, end: NEVER, optional: true };
      this.#add(atAnyTime, { kind: "end", session, certain: false, stopsWrites: false });
      return;
    }

    // The end follows all answers to the client: a server that still answers does not know of the
    // end yet.
    let after = -1;
    for (const [id, { lastRead, lastWrite }] of this.#clients) {
      if (Math.floor(id / MAX_PROCESSES) === session) after = Math.max(after, lastRead, lastWrite);
    }

    const { op, call, end, certain } = known;
    const entry = { op, call, end, optional: !certain, after };
    this.#add(entry, { kind: "end", session, certain, stopsWrites: true });
  }

  /** The leader may remove a container or a node with a TTL, once for each time it was created. */
  #addRemovals(ops: readonly number[]): void {
    const { operations } = this.#constraints;

    /** By path: its removals so far. Each can only follow the one before it. */
    const removals = new Map<string, number[]>();
    for (const i of ops) {
      if (operations.outcome[i] === Outcome.fail) continue;

      for (const { name, mode } of createsIn(operations, i)) {
        if (name === null || !isSelfDeleting(mode)) continue;

        const earlier = removals.get(name) ?? [];
        const call = operations.invoked[i]!;
        const entry = { op: -1, call, end: NEVER, optional: true };
        const step = { kind: "removal", path: name, count: earlier.length } as const;
        earlier.push(this.#add({ ...entry, prefix: earlier.at(-1) ?? -1 }, step));
        removals.set(name, earlier);
      }
    }
  }

  /** Returns the index of the new entry. */
  #add(fields: EntryFields, step: Step): number {
    const { op, call, end, optional, after = -1, afterLost = -1, prefix = -1, lane = -1 } = fields;
    const { pure = false } = fields;

    // `findDependencies` fills in the last two fields.
    this.entries.push({
      op,
      call,
      end,
      optional,
      after,
      afterLost,
      prefix,
      lane,
      pure,
      touches: NOTHING,
      previousTwin: -1,
    });
    return this.steps.push(step) - 1;
  }

  #clientOf(i: number): Client {
    const id = clientOf(this.#constraints.operations, i);
    if (!this.#clients.has(id)) this.#clients.set(id, new Client(this.#clients.size));
    return this.#clients.get(id)!;
  }
}

/**
 * The writes to other partitions that limit how late the lost writes among `ops` can have taken
 * effect: each is the next answered write of the same client.
 */
function milestonesOf({ nextWrite }: Constraints, ops: readonly number[]): Set<number> {
  const milestones = new Set(ops.flatMap((i) => nextWrite.get(i) ?? []));
  if (milestones.size > 0) for (const i of ops) milestones.delete(i);
  return milestones;
}

/** Whether an operation has created an ephemeral node, or may have. */
export function createsEphemeral(operations: Operations, i: number): boolean {
  if (operations.outcome[i] === Outcome.fail) return false;
  if (operations.op[i] === Op.create) return isEphemeral(MODES[operations.mode[i]!]!);
  const subs = operations.op[i] === Op.multi ? (operations.extra[i]!.ops ?? []) : [];
  return subs.some(({ op, args }) => op === "create" && isEphemeral(args.mode));
}

/**
 * Determines what the search must assume, and whether it can judge the partition at all. Parents in
 * other partitions are assumed to exist. The partition cannot be judged if it uses a znode that no
 * recorded operation created, or one with an unknown name that the leader may delete by itself.
 */
function assumptionsOf(
  operations: Operations,
  { paths, ops, statements }: Partition,
): { readonly assumedPaths: ReadonlySet<string>; readonly skipReason: string | null } {
  const own = new Set(paths);
  const assumedPaths = new Set(paths.map(parentOf).filter((parent) => !own.has(parent)));
  const created = new Set(BUILT_IN_PATHS);
  const prefixes: string[] = [];

  for (const i of ops) {
    for (const { path, mode, name } of createsIn(operations, i)) {
      if (name !== null) {
        created.add(name);
      } else if (isSelfDeleting(mode) && operations.outcome[i] !== Outcome.fail) {
        return { assumedPaths, skipReason: `the name of a node ${path}… with a TTL is unknown` };
      } else {
        prefixes.push(path);
      }
    }
  }

  const isCreated = (path: string): boolean =>
    created.has(path) || prefixes.some((prefix) => path.startsWith(prefix));
  for (const i of ops) {
    const lacking = statements.get(i)?.existing.find((path) => own.has(path) && !isCreated(path));
    if (lacking !== undefined)
      return { assumedPaths, skipReason: `no recorded operation created ${lacking}` };
    if (
      operations.outcome[i] !== Outcome.ok ||
      operations.op[i] === Op.multi ||
      statements.has(i)
    ) {
      continue;
    }

    const path =
      operations.op[i] === Op.create ? parentOf(operations.path[i]!) : operations.path[i]!;
    if (own.has(path) && !isCreated(path)) {
      return { assumedPaths, skipReason: `no recorded operation created ${path}` };
    }
  }
  return { assumedPaths, skipReason: null };
}

/**
 * Finds the lost setData operations among `ops` that certainly took effect, because a read returned
 * a value that only they wrote. Returns, by operation, the time of the first such answer.
 */
function confirmedByReads(operations: Operations, ops: readonly number[]): Map<number, number> {
  const { op, outcome, path, data, completed } = operations;
  const confirmed = new Map<number, number>();
  if (!ops.some((i) => op[i] === Op.setData && outcome[i] === Outcome.info)) return confirmed;

  /** By value: the only operation that writes it, or -1 if there are several. */
  const writers = new Map<string, number>();
  /** The values of sequential creates, which may be the data of any path. */
  const anywhere = new Set<string | null>();
  const writes = (where: string, value: string | null, i: number): void => {
    const key = keyOf(where, value);
    writers.set(key, writers.has(key) ? -1 : i);
  };

  for (const i of ops) {
    if (outcome[i] === Outcome.fail) continue;
    if (op[i] === Op.setData) {
      writes(path[i]!, data[i]!, i);
    } else if (op[i] === Op.create && isSequential(MODES[operations.mode[i]!]!)) {
      anywhere.add(data[i]!);
    } else if (op[i] === Op.create) {
      writes(path[i]!, data[i]!, i);
    }

    for (const { op: sub, args } of operations.extra[i]!.ops ?? []) {
      if (sub === "setData") {
        writes(args.path, args.data, i);
      } else if (sub === "create" && isSequential(args.mode)) {
        anywhere.add(args.data);
      } else if (sub === "create") {
        writes(args.path, args.data, i);
      }
    }
  }

  for (const i of ops) {
    if (op[i] !== Op.getData || outcome[i] !== Outcome.ok || anywhere.has(data[i]!)) continue;
    const writer = writers.get(keyOf(path[i]!, data[i]!)) ?? -1;
    if (writer < 0 || op[writer] !== Op.setData || outcome[writer] !== Outcome.info) continue;
    confirmed.set(
      writer,
      Math.min(confirmed.get(writer) ?? Number.POSITIVE_INFINITY, completed[i]!),
    );
  }
  return confirmed;
}

function keyOf(path: string, data: string | null): string {
  return data === null ? path : `${path}\0${data}`;
}
