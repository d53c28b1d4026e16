/**
 * Copies of one history go on in any way, and are stored in snapshots. Their lineages must show
 * exactly where they fork.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Txns } from "../../../harness/fixtures/tree-txns.ts";
import { lastCommon, MAX_PERIODS, withJump } from "../../../spec/ensemble/lineage.ts";
import { epochOf, makeZxid, type SessionId, type Zxid } from "../../../spec/vocabulary.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { START_CXID, type Txn } from "../../common/protocol/txn.ts";
import { Database } from "./database.ts";
import { changesNodes } from "./lineage.ts";
import { TreeLoader } from "./tree-loader.ts";
import { TreeSnapshotter } from "./tree-snapshotter.ts";

function snapshotOf(database: Database): Buffer {
  const snapshotter = new TreeSnapshotter(database);
  const slices: Buffer[] = [];
  while (!snapshotter.ended) slices.push(snapshotter.next(100)!);
  return Buffer.concat(slices);
}

function load(snapshot: Buffer, zxid: Zxid): Database {
  const database = new Database();
  new TreeLoader(database).push(snapshot);
  database.loadedAt(zxid);
  return database;
}

/** The database as Apache ZooKeeper would have stored it. */
function withoutLineage(database: Database): Database {
  const copy = load(snapshotOf(database), database.lastProcessedZxid);
  copy.lineage.adopt({ periods: [], lastChange: 0 as Zxid, lastTxnId: null });
  return load(snapshotOf(copy), database.lastProcessedZxid);
}

let clockMs = 0;

/** One directory, and the truth about it. */
class Copy {
  database = new Database();
  txns: Txn[] = [];

  /** A standalone server starts, and creates this many nodes. */
  runAlone(changes: number): this {
    if (this.txns.length > 0) {
      const start = { cxid: START_CXID, body: { type: OpCode.error, err: 0 } } as const;
      this.#append({ ...new Txns().create("/unused"), ...start }, this.#nextZxid);
    }
    return this.#create(changes, this.#nextZxid);
  }

  /** A leader begins the next epoch, and creates this many nodes. */
  lead(changes: number): this {
    return this.#create(changes, makeZxid(epochOf(this.database.lastProcessedZxid) + 1, 1));
  }

  /** Takes the first txns of another copy, and then loads its own snapshot. */
  copy({ txns }: Copy, missing = 0): this {
    this.txns = txns.slice(0, Math.max(0, txns.length - missing));

    const database = new Database();
    for (const txn of this.txns) database.apply(txn);
    this.database = load(snapshotOf(database), database.lastProcessedZxid);
    return this;
  }

  get lineage() {
    return this.database.lineage.current;
  }

  get #nextZxid(): Zxid {
    return (this.database.lastProcessedZxid + 1) as Zxid;
  }

  #create(count: number, first: Zxid): this {
    for (let index = 0; index < count; index++) {
      this.#append(new Txns().create(`/n${clockMs}`), (first + index) as Zxid);
    }
    return this;
  }

  #append(template: Txn, zxid: Zxid): void {
    const txn = { ...template, zxid, time: ++clockMs, sessionId: 7n as SessionId, digest: null };
    this.txns.push(txn);
    this.database.apply(txn);
  }
}

const step = fc.record({
  action: fc.constantFrom("run alone", "lead", "copy"),
  who: fc.nat(2),
  from: fc.nat(2),
  count: fc.nat(3),
});

test("two lineages name exactly the last txn that both histories have", async () => {
  const property = fc.property(fc.array(step, { maxLength: 14, size: "max" }), (steps) => {
    const copies = [new Copy(), new Copy(), new Copy()];
    for (const { action, who, from, count } of steps) {
      if (action === "run alone") copies[who]!.runAlone(count);
      if (action === "lead") copies[who]!.lead(count);
      if (action === "copy") copies[who]!.copy(copies[from]!, count);
    }

    for (const one of copies) {
      const lastChange = one.txns.findLast(({ cxid }) => cxid !== START_CXID);
      expect(one.lineage.lastChange).toBe(lastChange?.zxid ?? 0);

      for (const other of copies) {
        const common = one.txns.findLast((txn) => other.txns.includes(txn));
        expect(lastCommon(one.lineage, other.lineage)).toBe(common?.zxid ?? 0);

        // It makes no difference whether the other's log still has the last zxid.
        const last = one.txns.at(-1);
        const found = other.txns.find(({ zxid }) => zxid === last?.zxid);
        const finding = found === last ? "same" : "other";
        if (found) expect(lastCommon(one.lineage, other.lineage, finding)).toBe(common?.zxid ?? 0);
      }
    }
  });
  await fc.assert(property, { numRuns: 200 });
});

test("forgotten periods match nothing", () => {
  const original = new Copy().lead(1);
  const later = new Copy().copy(original);
  for (let count = 0; count < MAX_PERIODS; count++) later.lead(1);

  expect(later.lineage.periods).toHaveLength(MAX_PERIODS);
  expect(lastCommon(original.lineage, later.lineage)).toBe(0);
});

test("the zxids of Apache's snapshot are trusted if leaders wrote them", () => {
  const member = new Copy().lead(3).lead(3);
  const behind = new Copy().copy(member, 1);
  const apaches = withoutLineage(member.database).lineage.current;

  expect(lastCommon(behind.lineage, apaches)).toBe(0x2_0000_0002);
  expect(apaches.lastChange).toBe(0x2_0000_0003);
});

test("a log can show where an epoch has ended in Apache's snapshot", () => {
  const member = new Copy().lead(5);
  const restored = new Copy().copy(member, 2).lead(3);
  const apaches = withoutLineage(restored.database).lineage.current;
  const withLog = withJump(apaches, 0x1_0000_0003 as Zxid, 0x2_0000_0001 as Zxid);

  expect(lastCommon(member.lineage, apaches)).toBe(0x1_0000_0005);
  expect(lastCommon(member.lineage, withLog)).toBe(0x1_0000_0003);
});

test("two standalone servers of Apache match only as far as they have one snapshot", () => {
  const original = new Copy().runAlone(3);
  const [one, other, stranger] = [original, original, new Copy().runAlone(3)].map((source) => {
    const copy = new Copy();
    copy.database = withoutLineage(source.database);
    return copy.runAlone(2).lineage;
  });

  expect(lastCommon(one!, other!)).toBe(3);
  expect(lastCommon(one!, stranger!)).toBe(0);
});

test("the last txn in Apache's snapshot may have changed an ACL", () => {
  const txns = new Txns();
  const database = new Database();
  database.apply(txns.create("/a"));
  database.apply(txns.setAcl("/a", [{ perms: 1, scheme: "world", id: "anyone" }], 1));

  expect(withoutLineage(database).lineage.current.lastChange).toBe(database.lastProcessedZxid);
});

test("a lineage that does not end at its snapshot's zxid is ignored", () => {
  const { database } = new Copy().lead(3);
  const renamed = load(snapshotOf(database), 0x1_0000_0007 as Zxid);

  expect(renamed.lineage.current.periods).toMatchObject([{ writer: "unknown", first: 0 }]);
});

test("a snapshot with a corrupt lineage is not loaded", () => {
  const snapshot = snapshotOf(new Copy().lead(3).database);
  snapshot.write("leaper", snapshot.indexOf("leader"));

  expect(() => load(snapshot, 0x1_0000_0003 as Zxid)).toThrow("has a corrupt lineage");
});

test("the end of a session is a change unless it is known to have had no node", () => {
  expect(changesNodes({ type: OpCode.closeSession, paths: [] })).toBe(false);
  expect(changesNodes({ type: OpCode.closeSession, paths: ["/lock"] })).toBe(true);
  expect(changesNodes({ type: OpCode.closeSession, paths: null })).toBe(true);
});
