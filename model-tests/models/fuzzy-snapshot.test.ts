/**
 * A fuzzy snapshot is taken while txns are applied, so its nodes are of different ages. Wherever
 * txns fall between its slices, loading it and replaying the txns after its zxid must give the same
 * tree as replaying all txns (verification property I9).
 */
import * as fc from "fast-check";
import { describe, expect, test, vi } from "vitest";
import { digestOf, dumpDatabase, performAll, steps } from "../../harness/fixtures/tree-fixtures.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import type { Txn } from "../../src/common/protocol/txn.ts";
import { Database } from "../../src/server/tree/database.ts";
import { TreeLoader, TreeSnapshotter } from "../../src/server/tree/tree-snapshotter.ts";
import { javaSnapshot } from "./java-snapshot.ts";

// Runs hundreds of cases, possibly on a busy machine.
vi.setConfig({ testTimeout: 120_000 });

const newDatabase = () => new Database({ extendedTypes: true });

/**
 * The start of the snapshot, the number of nodes in each slice, and the number of txns between
 * slices.
 */
const cuts = fc.record({
  start: fc.nat({ max: 40 }),
  slices: fc.array(fc.record({ nodes: fc.integer({ min: 1, max: 3 }), txns: fc.nat({ max: 6 }) }), {
    minLength: 1,
    maxLength: 30,
    size: "max",
  }),
});

/**
 * closeSession lists the nodes that it deletes. Java's snapshots need that: without the list, a
 * parent keeps an old pzxid if the deleted child is missing in the snapshot (ZOOKEEPER-3145).
 */
const listedSteps = fc.oneof(
  steps(70, { listed: true }),
  steps(40, { listed: true, fewPaths: true }),
);

/** A closeSession may have no list, or one that was cut because it was too long for a txn. */
const txnsWithAnyList = fc
  .tuple(fc.oneof(steps(70), steps(40, { fewPaths: true })), fc.nat({ max: 3 }))
  .map(([all, maxPaths]) => performAll(all).txns.map((txn) => withShortList(txn, maxPaths)));

function withShortList(txn: Txn, maxPaths: number): Txn {
  const { body } = txn;
  if (body.type !== OpCode.closeSession || body.paths === null) return txn;
  return { ...txn, body: { ...body, paths: body.paths.slice(0, maxPaths) } };
}

const txnsWithWholeLists = listedSteps.map((all) => performAll(all).txns);

/** Sizes in bytes of the chunks passed to the loader, used in turn. */
const chunkSizes = fc.array(fc.integer({ min: 1, max: 90 }), { minLength: 1, maxLength: 8 });

interface Cuts {
  readonly start: number;
  readonly slices: readonly { readonly nodes: number; readonly txns: number }[];
}

/** Applies all txns while taking a snapshot; returns both results. */
function run(txns: readonly Txn[], { start, slices }: Cuts, begin: (database: Database) => Slicer) {
  const database = newDatabase();
  let at = 0;
  const applyUpTo = (end: number): void => {
    for (; at < Math.min(end, txns.length); at++) database.apply(txns[at]!);
  };

  applyUpTo(start);

  const zxid = database.lastProcessedZxid;
  const next = begin(database);

  const parts: Buffer[] = [];
  for (let turn = 0; ; turn++) {
    const slice = slices[turn % slices.length]!;
    const part = next(slice.nodes);
    if (part === null) break;
    parts.push(part);
    applyUpTo(at + slice.txns);
  }

  const atEnd = at;
  applyUpTo(txns.length);
  return { database, body: Buffer.concat(parts), zxid, atEnd };
}

type Slicer = (nodes: number) => Buffer | null;

function ourSnapshot(database: Database): Slicer {
  const snapshotter = new TreeSnapshotter(database);
  return (nodes) => snapshotter.next(nodes);
}

function load(body: Buffer, sizes: readonly number[]) {
  const database = newDatabase();
  const loader = new TreeLoader(database);

  const trailer = Buffer.from("what follows");
  const bytes = Buffer.concat([body, trailer]);
  let at = 0;

  for (let i = 0; !loader.done; i++) {
    const chunk = bytes.subarray(at, at + sizes[i % sizes.length]!);
    expect(chunk.length, "the loader wants more than there is").toBeGreaterThan(0);
    loader.push(Buffer.from(chunk));
    at += chunk.length;
  }

  expect(loader.bodyBytes).toBe(body.length);
  expect(Buffer.concat([loader.rest(), bytes.subarray(at)])).toEqual(trailer);
  return { loaded: database, missingAcls: loader.missingAcls };
}

function expectSame(actual: Database, expected: Database): void {
  expect(dumpDatabase(actual)).toEqual(dumpDatabase(expected));
  expect(digestOf(actual)).toBe(digestOf(expected));
  expect(actual.nodeCount).toBe(expected.nodeCount);
  expect(actual.ephemeralCount).toBe(expected.ephemeralCount);
  expect(actual.approximateDataSize).toBe(expected.approximateDataSize);
  expect(actual.acls.size).toBe(expected.acls.size);
  expect(actual.lastProcessedZxid).toBe(expected.lastProcessedZxid);
}

async function checkEveryCut(
  begin: (database: Database) => Slicer,
  histories: fc.Arbitrary<readonly Txn[]>,
  { mayMissAcls = false } = {},
): Promise<void> {
  await fc.assert(
    fc.property(histories, cuts, chunkSizes, (txns, cut, sizes) => {
      const { database, body, zxid, atEnd } = run(txns, cut, begin);

      const { loaded, missingAcls } = load(body, sizes);
      if (!mayMissAcls) expect(missingAcls).toBe(0);

      // Recovery replays every txn after the zxid at which the snapshot began.
      loaded.lastProcessedZxid = zxid;
      const pure = newDatabase();
      txns.forEach((txn, index) => {
        pure.apply(txn);
        if (txn.zxid > zxid) loaded.apply(txn);
        // From the end of the snapshot on, the restored tree is consistent.
        if (index + 1 === Math.max(atEnd, 1)) expectSame(loaded, pure);
      });
      if (txns.length > 0) expectSame(loaded, pure);
      expectSame(database, pure);
    }),
    { numRuns: 400 },
  );
}

describe("a fuzzy snapshot and the txns after its zxid", () => {
  test("give the same tree as all txns, wherever the slices were divided", async () => {
    await checkEveryCut(ourSnapshot, txnsWithWholeLists);
  });

  test("do so too if a closeSession does not list all its nodes", async () => {
    await checkEveryCut(ourSnapshot, txnsWithAnyList);
  });

  test("do so too if Java took the snapshot, whose nodes can be newer than its ACLs and sessions", async () => {
    await checkEveryCut(javaSnapshot, txnsWithWholeLists, { mayMissAcls: true });
  });

  test("without concurrent txns, the snapshot alone is the tree", async () => {
    await fc.assert(
      fc.property(listedSteps, chunkSizes, (all, sizes) => {
        const database = newDatabase();
        for (const txn of performAll(all).txns) database.apply(txn);
        const snapshotter = new TreeSnapshotter(database);
        const parts: Buffer[] = [];
        for (let part = snapshotter.next(5); part !== null; part = snapshotter.next(5)) {
          parts.push(part);
        }
        const { loaded } = load(Buffer.concat(parts), sizes);
        loaded.lastProcessedZxid = snapshotter.zxid;
        expectSame(loaded, database);
      }),
      { numRuns: 100 },
    );
  });
});
