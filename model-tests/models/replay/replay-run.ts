/**
 * Executes one run of the replay model on production's tree: txns and slices of a snapshot in some
 * order (`play`), then a crash and recovery (`recover`), then a comparison with a server that never
 * crashed (`judge`).
 */

import type { RecoveredView } from "../../../spec/invariants/replay.invariants.ts";
import type { Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../../src/common/assert.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import type { Txn } from "../../../src/common/protocol/txn.ts";
import type { Database } from "../../../src/server/tree/database.ts";
import { TreeLoader } from "../../../src/server/tree/tree-snapshotter.ts";
import { digestOf, dumpDatabase } from "../tree-fixtures.ts";
import type { ReplayRules, Slicer } from "./replay-rules.ts";
import { BASE_ZXID, nextSequential, txnsOf } from "./replay-scripts.ts";

interface Dump {
  readonly nodes: Readonly<Record<string, unknown>>;
  readonly sessions: readonly (readonly [bigint, unknown])[];
  readonly ephemerals: readonly (readonly [bigint, readonly string[]])[];
}

/** State of a server that never crashed, at a given zxid. */
interface Expected {
  readonly dump: Dump;
  /** By path. */
  readonly nodes: ReadonlyMap<string, string>;
  readonly sessions: string;
  readonly digest: bigint;
  readonly nextName: string;
}

/** The txns of a sequence of requests. `base` are those that set up the tree before them. */
export interface Script {
  readonly base: readonly Txn[];
  readonly txns: readonly Txn[];
  /** All steps of all txns. */
  readonly steps: readonly Txn[];
  /** Number of complete txns after each number of steps. */
  readonly completeAfter: readonly number[];
  /** Expected state after each number of txns; computed on demand. */
  readonly expected: (Expected | undefined)[];
}

export function scriptOf(rules: ReplayRules, letters: string): Script {
  const { base, txns } = txnsOf(rules, letters);
  const steps: Txn[] = [];
  const completeAfter = [0];
  txns.forEach((txn, index) => {
    const parts = rules.steps(txn);
    parts.forEach((part, i) => {
      steps.push(part);
      completeAfter.push(i === parts.length - 1 ? index + 1 : index);
    });
  });
  return { base, txns, steps, completeAfter, expected: [] };
}

/** A server after some moves. */
export interface Run {
  readonly database: Database;
  readonly applied: number;
  /** Bytes of the complete snapshot; null before it is complete. */
  readonly snapshot: Buffer | null;
  readonly snapshotZxid: Zxid;
  readonly begun: boolean;
}

/**
 * Executes the moves: "a" applies the next txn, "b" begins the snapshot, "s" writes a slice of it.
 */
export function play(rules: ReplayRules, script: Script, moves: string): Run {
  const database = rules.database();
  for (const txn of script.base) database.apply(txn);

  let applied = 0;
  let slicer: Slicer | null = null;
  let snapshotZxid = BASE_ZXID;
  let whole = false;
  const parts: Buffer[] = [];

  for (const move of moves) {
    if (move === "a") {
      database.apply(script.steps[applied] as Txn);
      applied++;
    }
    if (move === "b") {
      snapshotZxid = database.lastProcessedZxid;
      slicer = rules.snapshot(database);
    }
    if (slicer !== null && move !== "a") whole = slice(slicer, parts);
  }

  return {
    database,
    applied,
    snapshotZxid,
    begun: slicer !== null,
    snapshot: whole ? Buffer.concat(parts) : null,
  };
}

const SYSTEM = Buffer.from("/zookeeper");

/**
 * Takes a slice up to the next node that a txn may change; system nodes never change. Returns true
 * when the snapshot is complete.
 */
function slice(slicer: Slicer, parts: Buffer[]): boolean {
  for (;;) {
    const part = slicer(1);
    if (part === null) return true;
    parts.push(part);

    // A snapshot ends with the path "/": its length 1 in four bytes, and the character.
    const ended =
      part.length >= 5 && part.readInt32BE(part.length - 5) === 1 && part.at(-1) === 0x2f;
    if (ended) return true;
    if (parts.length > 1 && !part.includes(SYSTEM)) return false;
  }
}

/** Loads the snapshot and replays those of the first `count` txns that are after its zxid. */
export function recover(rules: ReplayRules, script: Script, run: Run, count: number): Database {
  const database = rules.database();
  if (run.snapshot === null) {
    for (const txn of script.base) database.apply(txn);
  } else {
    const loader = new TreeLoader(database);
    loader.push(run.snapshot);
    assert(loader.done, "A whole snapshot ends with its marker.");
    database.lastProcessedZxid = run.snapshotZxid;
  }

  for (const txn of script.txns.slice(0, count)) {
    if (txn.zxid > database.lastProcessedZxid) database.apply(txn);
  }
  return database;
}

/** Compares a recovered database with one that applied everything up to the same zxid. */
export function judge(
  rules: ReplayRules,
  script: Script,
  database: Database,
  count: number,
): RecoveredView {
  const expected = expectedAt(rules, script, count);
  const dump = dumpDatabase(database) as Dump;
  const { nodes, sessions } = flat(dump);

  const paths = new Set([...nodes.keys(), ...expected.nodes.keys()]);
  const differences = [...paths]
    .filter((path) => nodes.get(path) !== expected.nodes.get(path))
    .sort();
  if (sessions !== expected.sessions) differences.push("sessions");

  const known = new Set(dump.sessions.map(([id]) => id));
  return {
    differences,
    digestsAgree: digestOf(database) === expected.digest,
    orphanedEphemerals: dump.ephemerals
      .filter(([id]) => !known.has(id))
      .flatMap(([, owned]) => owned),
    partialMultis: script.txns.slice(0, count).flatMap((txn) => halfOf(txn, database)),
    nextName: nextSequential(rules, database),
    expectedName: expected.nextName,
  };
}

function expectedAt(rules: ReplayRules, script: Script, count: number): Expected {
  const known = script.expected[count];
  if (known !== undefined) return known;

  const database = rules.database();
  for (const txn of [...script.base, ...script.txns.slice(0, count)]) database.apply(txn);
  const dump = dumpDatabase(database) as Dump;
  const made = {
    dump,
    ...flat(dump),
    digest: digestOf(database),
    nextName: nextSequential(rules, database),
  };
  script.expected[count] = made;
  return made;
}

function flat({ nodes, sessions }: Dump): { nodes: Map<string, string>; sessions: string } {
  const plain = (_: string, value: unknown) =>
    typeof value === "bigint" ? value.toString(16) : value;
  return {
    nodes: new Map(
      Object.entries(nodes).map(([path, node]) => [path, JSON.stringify(node, plain)]),
    ),
    sessions: JSON.stringify(sessions, plain),
  };
}

/** Finds partially applied multis; no script deletes a node that a multi has created. */
function halfOf({ body }: Txn, database: Database): string[] {
  if (body.type !== OpCode.multi || body.txns.some(({ type }) => type === OpCode.error)) return [];
  const paths = body.txns.flatMap((sub) => ("path" in sub ? [sub.path] : []));
  const there = paths.filter((path) => database.tree.get(path) !== undefined);
  return there.length === 0 || there.length === paths.length ? [] : [paths.join(" + ")];
}
