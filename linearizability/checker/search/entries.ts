/**
 * Converts the operations of a partition (a group of znodes that is searched alone) to the entries
 * that the search must order. Each entry has an interval in which it takes effect:
 * - updates, including failed ones: from request to answer; without an answer they are optional and
 *   have no upper limit;
 * - reads after a sync of their session: from the sync's request to the read's answer, like an
 *   update;
 * - plain reads: any time after the session's earlier operations, up to their answer. They are
 *   ordered relative to their own session, not to real time in other sessions (ordered sequential
 *   consistency, which is what ZooKeeper guarantees).
 *
 * A write without an answer is called lost, although it may have taken effect.
 */

import { MODES } from "../../history/format.ts";
import type { History } from "../../history/history.ts";
import { isRead, isWrite, Op, type Operations, Outcome } from "../../history/operations.ts";
import { findDependencies, type MutableEntry, NO_DEPENDENCIES } from "./dependencies.ts";
import { isEphemeral, isSequential, type Partition, parentOf } from "./partitions.ts";
import type { Problem, Step } from "./problem.ts";
import type { SessionEnd } from "./session-ends.ts";

/**
 * Errors that follow from the state of the tree. Other errors only mean that nothing happened, and
 * are ignored.
 */
const STATE_ERRORS = new Set([
  "NONODE",
  "NODEEXISTS",
  "BADVERSION",
  "NOTEMPTY",
  "NOCHILDRENFOREPHEMERALS",
]);

const BUILT_IN_PATHS = ["/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"];

/**
 * By operation: time at which the last preceding sync of its session was requested; -1 if there is
 * none.
 */
export function syncsBefore({ operations }: History): Float64Array {
  const before = new Float64Array(operations.count).fill(-1);
  const last = new Map<number, number>();
  for (let i = 0; i < operations.count; i++) {
    const client = clientOf(operations, i);
    before[i] = last.get(client) ?? -1;
    if (operations.op[i] === Op.sync && operations.outcome[i] === Outcome.ok) {
      last.set(client, operations.invoked[i]!);
    }
  }
  return before;
}

/**
 * Builds the search problem for one partition.
 * @param syncs the result of `syncsBefore`
 * @param ends when each session may have ended
 */
export function problemOf(
  history: History,
  partition: Partition,
  syncs: Float64Array,
  ends: ReadonlyMap<number, SessionEnd>,
): Problem {
  const { operations } = history;
  const entries: MutableEntry[] = [];
  const steps: Step[] = [];

  /** By client: its last entry that was answered. */
  const last = new Map<number, number>();
  /** By client: the number of its lane, in which its writes are ordered. */
  const lanes = new Map<number, number>();
  /** The clients that have had an optional entry so far. */
  const lossy = new Set<number>();
  /** By lost write: the time at which a read proved that it had taken effect. */
  const confirmed = confirmedByReads(operations, partition.ops);
  /** By client: its last write without an answer. */
  const lastLost = new Map<number, number>();
  /** By client: its last unanswered write that a read has confirmed. */
  const lastConfirmed = new Map<number, number>();
  /** The sessions that may own ephemeral nodes. */
  const owners = new Set<number>();

  for (const i of partition.ops) {
    const unknown = operations.outcome[i] === Outcome.info;
    if (!restrictsOrder(operations, i)) continue;

    const client = clientOf(operations, i);
    const after = last.get(client) ?? -1;
    const invoked = operations.invoked[i]!;
    const call = isRead(operations.op[i]!)
      ? Math.max(syncs[i]!, after < 0 ? -1 : entries[after]!.call)
      : invoked;

    // An unanswered write whose value was read took effect before that read was answered.
    const end = unknown ? (confirmed.get(i) ?? Number.POSITIVE_INFINITY) : operations.completed[i]!;
    const optional = unknown && !confirmed.has(i);
    if (!unknown) last.set(client, entries.length);

    if (!lanes.has(client)) lanes.set(client, lanes.size);
    const lane = isWrite(operations.op[i]!) ? lanes.get(client)! : -1;

    // A failed operation changes nothing, but it can restrict the order of earlier lost writes of
    // its client.
    if (optional) lossy.add(client);
    const pure =
      isRead(operations.op[i]!) || (operations.outcome[i] === Outcome.fail && !lossy.has(client));

    // A lost write that was confirmed precedes the later writes of its client.
    const afterLost = lane < 0 ? -1 : (lastConfirmed.get(client) ?? -1);
    if (unknown && !optional) lastConfirmed.set(client, entries.length);

    // Of the requests in progress when a connection broke, a prefix took effect.
    const sent = unknown && operations.xid[i] !== 0 && operations.conn[i]! > 0;
    const before = sent ? lastLost.get(client) : undefined;
    const prefix =
      before !== undefined && operations.conn[entries[before]!.op] === operations.conn[i]
        ? before
        : -1;
    if (sent) lastLost.set(client, entries.length);

    entries.push({
      op: i,
      call,
      end,
      optional,
      after,
      afterLost,
      prefix,
      lane,
      pure,
      ...NO_DEPENDENCIES,
    });
    const statements = partition.statements.get(i);
    steps.push(
      statements === undefined ? { kind: "op", op: i } : { kind: "statement", ...statements },
    );
    if (createsEphemeral(operations, i)) owners.add(operations.session[i]!);
  }

  // The end of a session deletes its ephemeral nodes, so it needs a place in the order too.
  for (const session of owners) {
    const end = ends.get(session);
    if (end === undefined) continue;
    // The end follows all answers to the client: a server that still answers does not know of the
    // end yet.
    const after = lastOf(last, session);
    const ending = { op: end.op, call: end.call, end: end.end, optional: !end.certain };
    entries.push({
      ...ending,
      after,
      afterLost: -1,
      prefix: -1,
      lane: -1,
      pure: false,
      ...NO_DEPENDENCIES,
    });
    steps.push({ kind: "end", session, certain: end.certain });
  }

  findDependencies(operations, partition.paths, entries, steps);
  return { name: partition.name, entries, steps, ...assumptionsOf(operations, partition) };
}

/** Whether an operation restricts the order. An unanswered read does not, for example. */
function restrictsOrder(operations: Operations, i: number): boolean {
  const outcome = operations.outcome[i]!;
  if (outcome === Outcome.fail) return STATE_ERRORS.has(operations.err[i]!);
  return outcome === Outcome.ok || isWrite(operations.op[i]!);
}

/** Whether an operation has created an ephemeral node, or may have. */
export function createsEphemeral(operations: Operations, i: number): boolean {
  if (operations.outcome[i] === Outcome.fail) return false;
  if (operations.op[i] === Op.create) return isEphemeral(MODES[operations.mode[i]!]!);
  const subs = operations.op[i] === Op.multi ? (operations.extra[i]!.ops ?? []) : [];
  return subs.some(({ op, args }) => op === "create" && isEphemeral(args.mode));
}

/** The last answered entry of a session, among all its clients; -1 if there is none. */
function lastOf(last: ReadonlyMap<number, number>, session: number): number {
  let latest = -1;
  for (const [client, entry] of last) {
    if (Math.floor(client / MAX_PROCESSES) === session) latest = Math.max(latest, entry);
  }
  return latest;
}

/**
 * Determines what the search must assume, and whether it can judge the partition at all. Parents in
 * other partitions are assumed to exist. The partition cannot be judged if it uses a znode that no
 * recorded operation created, or one that the leader may delete by itself.
 */
function assumptionsOf(
  operations: Operations,
  { paths, ops, statements }: Partition,
): { readonly assumedPaths: ReadonlySet<string>; readonly skipReason: string | null } {
  const own = new Set(paths);
  const assumedPaths = new Set(paths.map(parentOf).filter((parent) => !own.has(parent)));
  const created = new Set(BUILT_IN_PATHS);
  const prefixes: string[] = [];
  let selfDeleting = null as string | null;

  const recordCreate = (path: string, mode: string, name: string | null): void => {
    if (mode === "container" || mode.endsWith("WithTTL")) selfDeleting = path;
    if (name !== null || !isSequential(mode)) {
      created.add(name ?? path);
    } else {
      prefixes.push(path);
    }
  };

  for (const i of ops) {
    const { results, ops: subs } = operations.extra[i]!;
    if (operations.op[i] === Op.create) {
      recordCreate(operations.path[i]!, MODES[operations.mode[i]!]!, operations.created[i]!);
    }
    for (const [at, { op, args }] of (subs ?? []).entries()) {
      const result = results?.[at];
      if (op === "create") {
        recordCreate(
          args.path,
          args.mode,
          typeof result === "object" ? (result.path ?? null) : null,
        );
      }
    }
  }

  if (selfDeleting !== null) {
    return { assumedPaths, skipReason: `the leader may delete ${selfDeleting} at any time` };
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

/** A client is identified by the number `session * MAX_PROCESSES + proc`. */
const MAX_PROCESSES = 2 ** 20;

function clientOf({ proc, session }: Operations, i: number): number {
  return session[i]! * MAX_PROCESSES + proc[i]!;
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
