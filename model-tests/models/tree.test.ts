/**
 * Compares the production Database with the reference model: the same writes must give the same
 * results and the same tree.
 */
import * as fc from "fast-check";
import { describe, expect, test, vi } from "vitest";
import { codeOf } from "../../harness/fixtures/model-txns.ts";
import {
  digestByDefinition,
  digestOf,
  dumpDatabase,
  dumpModel,
  perform,
  performAll,
  steps,
} from "../../harness/fixtures/tree-fixtures.ts";
import { type ClientStat, type Outcome, ZnodeTree } from "../../spec/models/znode-tree.ts";
import { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { EventType } from "../../src/common/protocol/watch-events.ts";
import { type ApplyResult, Database } from "../../src/server/tree/database.ts";
import { WatchTable } from "../../src/server/tree/watches/watch-table.ts";

// Runs hundreds of cases, possibly on a busy machine.
vi.setConfig({ testTimeout: 120_000 });

const newDatabase = () => new Database({ extendedTypes: true });

describe("the tree and its model", () => {
  test("give the same results and the same tree", async () => {
    await fc.assert(
      fc.property(steps(60), (all) => {
        const database = newDatabase();
        const model = new ZnodeTree();
        all.forEach((step, index) => {
          const { outcome, txn } = perform(model, step, index);
          const result = database.apply(txn);
          expectOutcome(result, outcome);
          expect(database.lastProcessedZxid).toBe(txn.zxid);
        });
        expect(dumpDatabase(database)).toEqual(dumpModel(model));
        expect(digestOf(database)).toBe(digestByDefinition(database));
        expectCounts(database, model);
      }),
      { numRuns: 200 },
    );
  });

  test("notify watchers of the same changes in the same order", async () => {
    await fc.assert(
      // With a list, the order of deletions in closeSession is defined.
      fc.property(steps(30, { listed: true }), (all) => {
        const notified = new Map<string, string[]>();
        const watches = new WatchTable<{ readonly name: string }>((watchers, type, path) => {
          for (const { name } of watchers) {
            notified.set(name, [...(notified.get(name) ?? []), `${NAMES[type]} ${path}`]);
          }
        });
        const database = newDatabase();
        database.watches = watches;
        watches.add({ name: "everything" }, "/", "persistentRecursive");
        watches.add({ name: "/a" }, "/a", "persistent");

        const model = new ZnodeTree();
        const expected: string[] = [];
        all.forEach((step, index) => {
          const { txn } = perform(model, step, index);
          database.apply(txn);
          expected.push(...model.changes.map(({ kind, path }) => `${kind} ${path}`));
        });

        expect(notified.get("everything") ?? []).toEqual(
          expected.filter((change) => !change.startsWith("childrenChanged")),
        );
        expect(notified.get("/a") ?? []).toEqual(
          expected.filter((change) => change.endsWith(" /a")),
        );
      }),
      { numRuns: 100 },
    );
  });

  // A closeSession without a list (in logs of old servers) cannot be replayed over its own result,
  // since a deleted node may have been created again by another session (ZOOKEEPER-3145). Our
  // leaders always write the list.
  test("a log replayed over its own result changes nothing", async () => {
    await fc.assert(
      fc.property(steps(40, { listed: true }), fc.nat(), (all, cut) => {
        const { txns } = performAll(all);
        const once = newDatabase();
        for (const txn of txns) once.apply(txn);
        const twice = newDatabase();
        const first = txns.slice(0, cut % (txns.length + 1));
        for (const txn of first) twice.apply(txn);
        for (const txn of txns) twice.apply(txn);
        expect(dumpDatabase(twice)).toEqual(dumpDatabase(once));
        expect(digestOf(twice)).toBe(digestOf(once));
      }),
      { numRuns: 200 },
    );
  });
});

const NAMES: Readonly<Record<number, string>> = {
  [EventType.created]: "created",
  [EventType.deleted]: "deleted",
  [EventType.dataChanged]: "dataChanged",
  [EventType.childrenChanged]: "childrenChanged",
};

function expectOutcome(result: ApplyResult, outcome: Outcome): void {
  expect(result.err).toBe(codeOf(outcome.err));
  if (outcome.path !== undefined) expect(result.path).toBe(outcome.path);
  if (outcome.stat !== undefined) expect(statOf(result)).toEqual(outcome.stat);
  if (outcome.results === undefined) return;
  expect(result.type).toBe(OpCode.multi);
  expect(result.results).toHaveLength(outcome.results.length);
  outcome.results.forEach((sub, i) => {
    expectOutcome(result.results![i]!, sub);
  });
}

function statOf(result: ApplyResult): ClientStat {
  const writer = new JuteWriter();
  result.writeStat(writer);
  const bytes = writer.take();
  expect(bytes).toHaveLength(68);

  const reader = new JuteReader(bytes);
  const czxid = reader.long();
  const mzxid = reader.long();
  const ctime = reader.long();
  const mtime = reader.long();
  const version = reader.int();
  const cversion = reader.int();
  const aversion = reader.int();
  const ephemeralOwner = reader.int64();
  const dataLength = reader.int();
  const numChildren = reader.int();
  const pzxid = reader.long();

  return {
    czxid,
    mzxid,
    pzxid,
    ctime,
    mtime,
    version,
    cversion,
    aversion,
    ephemeralOwner,
    dataLength,
    numChildren,
  };
}

function expectCounts(database: Database, model: ZnodeTree): void {
  const paths = [...model.nodes.keys()];
  const ephemerals = [...model.nodes.values()].filter((node) => typeof node.owner === "bigint");
  const bytes = [...model.nodes.values()].map((node) => Buffer.byteLength(node.data ?? ""));
  const pathBytes = paths.map((path) => Buffer.byteLength(path));

  expect(database.nodeCount).toBe(paths.length + 1);
  expect(database.ephemeralCount).toBe(ephemerals.length);
  expect(database.approximateDataSize).toBe(
    [...bytes, ...pathBytes].reduce((sum, size) => sum + size, 0),
  );

  for (const path of paths) {
    const node = database.tree.get(path)!;
    expect(database.tree.descendantCount(node)).toBe(
      paths.filter((other) => other !== path && (path === "/" || other.startsWith(`${path}/`)))
        .length,
    );
  }
}
