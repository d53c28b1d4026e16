import { describe, expect, onTestFinished, test } from "vitest";
import { SESSION, Txns } from "../../../harness/fixtures/tree-txns.ts";
import { AssertionFailure } from "../../common/assert.ts";
import { slabPool } from "../../common/io/slab.ts";
import { formatLineage } from "../../common/protocol/lineage-text.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { THRESHOLDS } from "../../common/threshold.ts";
import { Database } from "./database.ts";
import { TreeLoader, TreeSnapshotter } from "./tree-snapshotter.ts";

const LOCKED = (id: string) => [{ perms: 1, scheme: "digest", id }];

function fresh() {
  return { database: new Database(), txns: new Txns() };
}

/** The rest of the snapshot. */
function finish(snapshotter: TreeSnapshotter, parts: Buffer[] = []): Buffer {
  for (let part = snapshotter.next(100); part !== null; part = snapshotter.next(100)) {
    parts.push(part);
  }
  return Buffer.concat(parts);
}

function load(body: Buffer): { readonly database: Database; readonly loader: TreeLoader } {
  const database = new Database();
  const loader = new TreeLoader(database);
  loader.push(body);
  expect(loader.done).toBe(true);
  return { database, loader };
}

test("the snapshot of a new database contains sessions, ACLs, a lineage, four nodes and the end marker", () => {
  const { database, txns } = fresh();
  database.apply(txns.of({ type: OpCode.createSession, timeOut: 4000 }));
  const body = finish(new TreeSnapshotter(database));

  expect(body.subarray(0, 16).toString("hex")).toBe(
    `00000001${SESSION.toString(16).padStart(16, "0")}00000fa0`,
  );
  expect(body.subarray(16, 32).toString("hex")).toBe("00000002000000000000000100000001");

  // The second ACL is the lineage, whose last line comes just before the nodes.
  const lastLine = formatLineage(database.lineage.current).at(-1)!;
  const root = body.indexOf(lastLine) + lastLine.length;

  // Path "", empty data, ACL -1, sixty bytes of stat.
  expect(body.subarray(root, root + 16).toString("hex")).toBe("0000000000000000ffffffffffffffff");
  expect(body.subarray(root + 16, root + 76)).toEqual(Buffer.alloc(60));
  expect(body.subarray(-5).toString("hex")).toBe("000000012f");
});

test("a snapshot reuses a few blocks of memory, and its last slice outlasts `recycle`", () => {
  // Other test files share the pool, and may have filled it with slabs of other sizes.
  slabPool.clear();

  const { poison } = slabPool;
  slabPool.poison = 0xff;
  onTestFinished(() => void Object.assign(slabPool, { poison }));

  const { database, txns } = fresh();
  for (let i = 0; i < 400; i++) database.apply(txns.create(`/${i}`, `${i}`.repeat(20_000)));
  const expected = finish(new TreeSnapshotter(database));

  const snapshotter = new TreeSnapshotter(database);
  const copies = [];
  const blocks = new Set();
  for (let slice = snapshotter.next(3); slice !== null; slice = snapshotter.next(3)) {
    snapshotter.recycle();
    copies.push(Buffer.from(slice));
    blocks.add(slice.buffer);
  }

  expect(Buffer.concat(copies).equals(expected)).toBe(true);
  expect(blocks.size).toBeLessThan(15);
});

describe("while the tree changes", () => {
  test("nodes created since the start, and nodes deleted before they are written, are omitted", () => {
    const { database, txns } = fresh();
    database.apply(txns.create("/a"));
    database.apply(txns.create("/b"));
    const snapshotter = new TreeSnapshotter(database);
    const parts = [snapshotter.next(1)!, snapshotter.next(1)!];
    database.apply(txns.create("/new"));
    database.apply(txns.create("/new/below"));
    database.apply(txns.delete("/a"));
    const { tree } = load(finish(snapshotter, parts)).database;
    expect(tree.childNames(tree.root).sort()).toEqual(["b", "zookeeper"]);
  });

  test("a node has its ACL from the start of the snapshot, however often it was replaced", () => {
    const { database, txns } = fresh();
    database.apply(txns.create("/a", "", { acl: LOCKED("one:") }));
    const snapshotter = new TreeSnapshotter(database);
    const parts = [snapshotter.next(1)!];
    database.apply(txns.setAcl("/a", LOCKED("two:"), 1));
    database.apply(txns.setAcl("/a", LOCKED("three:"), 2));
    const { database: loaded, loader } = load(finish(snapshotter, parts));
    expect(loader.missingAcls).toBe(0);
    expect(loaded.tree.acl(loaded.tree.get("/a")!)).toEqual(LOCKED("one:"));
  });

  test.for([1, 2, 3, 4, 5, 6, 7, 8])(
    "a closeSession without a list after %i nodes gives each parent its pzxid in the replay",
    (written) => {
      const { database, txns } = fresh();
      for (const parent of ["", "/a", "/a/b"]) {
        if (parent !== "") database.apply(txns.create(parent));
        database.apply(txns.create(`${parent}/first`, "", { ephemeral: true }));
        database.apply(txns.create(`${parent}/kept`));
      }

      const snapshotter = new TreeSnapshotter(database);
      const parts = [snapshotter.next(1)!, snapshotter.next(written)!];
      const close = txns.of({ type: OpCode.closeSession, paths: [] });
      database.apply(close);

      const { database: loaded } = load(finish(snapshotter, parts));
      loaded.apply(close);
      for (const parent of ["/", "/a", "/a/b"]) {
        expect(loaded.tree.pzxid(loaded.tree.get(parent)!), parent).toBe(close.zxid);
      }
      expect(loaded.digest).toEqual(database.digest);
    },
  );

  test("later sessions are omitted", () => {
    const { database, txns } = fresh();
    const snapshotter = new TreeSnapshotter(database);
    database.apply(txns.of({ type: OpCode.createSession, timeOut: 4000 }));
    expect(load(finish(snapshotter)).database.sessions.size).toBe(0);
    expect(snapshotter.zxid).toBe(0);
  });

  test("two concurrent snapshots do not influence each other", () => {
    const { database, txns } = fresh();
    for (let i = 0; i < 20; i++) database.apply(txns.create(`/n${i}`));

    const first = new TreeSnapshotter(database);
    const firstParts = [first.next(1)!, first.next(3)!];

    database.apply(txns.create("/between"));
    const second = new TreeSnapshotter(database);
    const secondParts = [second.next(1)!, second.next(5)!];

    for (let i = 0; i < 20; i++) database.apply(txns.delete(`/n${i}`));

    const names = [load(finish(first, firstParts)), load(finish(second, secondParts))].map(
      ({ database: loaded }) => loaded.tree.childNames(loaded.tree.root),
    );
    expect(names[0]).not.toContain("between");
    expect(names[1]).toContain("between");
    expect(database.store.cursors).toEqual([]);
  });
});

test("a slice has at most one mebibyte", () => {
  const { database, txns } = fresh();
  for (let i = 0; i < 10; i++) database.apply(txns.create(`/n${i}`, "x".repeat(400_000)));
  const snapshotter = new TreeSnapshotter(database);
  const sizes: number[] = [];
  for (let part = snapshotter.next(100); part !== null; part = snapshotter.next(100)) {
    sizes.push(part.length);
  }
  expect(sizes.length).toBeGreaterThanOrEqual(4);
  expect(Math.max(...sizes)).toBeLessThan(1.5 * 1024 * 1024);
});

test("a closed snapshot, or one of an emptied database, returns no more bytes", () => {
  const { database } = fresh();
  const closed = new TreeSnapshotter(database);
  closed.close();
  expect(() => closed.next(1)).toThrow(AssertionFailure);
  const abandoned = new TreeSnapshotter(database);
  database.clear();
  expect(abandoned.abandoned).toBe(true);
  expect(() => abandoned.next(1)).toThrow(AssertionFailure);
  abandoned.close();
  expect(database.store.cursors).toEqual([]);
});

test("the keys of ACLs are used again, and a running snapshot keeps the lists of its start", () => {
  const lastKey = THRESHOLDS.get("ACL keys")!;
  lastKey.value = 4;
  onTestFinished(() => {
    lastKey.value = lastKey.defaultValue;
  });
  const aclOf = ({ tree }: Database, path: string) => tree.acl(tree.get(path)!);

  const { database, txns } = fresh();
  database.apply(txns.create("/kept", "", { acl: LOCKED("kept") }));
  database.apply(txns.create("/changed", "", { acl: LOCKED("first") }));
  const snapshotter = new TreeSnapshotter(database);

  for (let round = 1; round <= 20; round++) {
    database.apply(txns.setAcl("/changed", LOCKED(`round ${round}`), round));
    expect(database.tree.aclKey(database.tree.get("/changed")!)).toBeLessThanOrEqual(4);
    expect(aclOf(database, "/changed")).toEqual(LOCKED(`round ${round}`));
    expect(aclOf(database, "/kept")).toEqual(LOCKED("kept"));
  }
  expect(aclOf(load(finish(snapshotter)).database, "/changed")).toEqual(LOCKED("first"));
});

test("each snapshot around the 2^31st has exactly the nodes from before its start", () => {
  const { database, txns } = fresh();
  database.store.snapshotsStarted = 2 ** 31 - 3;

  const running = Array.from({ length: 6 }, (_, index) => {
    database.apply(txns.create(`/${index}`));
    return { snapshotter: new TreeSnapshotter(database), nodeCount: database.nodeCount };
  });

  for (const { snapshotter, nodeCount } of running) {
    expect(load(finish(snapshotter)).database.nodeCount).toBe(nodeCount);
  }
});
