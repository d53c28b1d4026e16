import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { OPEN_ACL } from "./acl/acl.ts";
import { Database } from "./database.ts";
import { TreeLoadError, TreeLoader } from "./tree-loader.ts";
import { TreeSnapshotter } from "./tree-snapshotter.ts";

interface NodeOptions {
  readonly data?: string | null;
  readonly acl?: number;
  readonly czxid?: bigint;
  readonly owner?: bigint;
}

/** Writes invalid bodies, which no server would write. */
class Body {
  readonly writer = new JuteWriter();

  constructor() {
    this.writer.int(0);
    this.writer.int(0);
  }

  node(path: string, options: NodeOptions = {}): this {
    const { data = "", acl = -1, czxid = 1n, owner = 0n } = options;
    this.writer.ustring(path);
    this.writer.buffer(data === null ? null : Buffer.from(data));
    this.writer.long(acl);
    this.writer.int64(czxid);
    for (let i = 0; i < 3; i++) this.writer.long(0);
    for (let i = 0; i < 3; i++) this.writer.int(0);
    this.writer.int64(owner);
    this.writer.long(0);
    return this;
  }

  end(): Buffer {
    this.writer.ustring("/");
    return this.writer.take();
  }
}

function load(bytes: Buffer, maxFieldBytes?: number) {
  const database = new Database();
  const loader = new TreeLoader(database, maxFieldBytes);
  loader.push(bytes);
  return { database, tree: database.tree, loader };
}

function failureOf(action: () => unknown): TreeLoadError {
  try {
    action();
  } catch (error) {
    if (error instanceof TreeLoadError) return error;
    throw error;
  }
  throw new Error("It was loaded.");
}

describe("an invalid body is refused with the location:", () => {
  test("a node without a parent", () => {
    const error = failureOf(() => load(new Body().node("").node("/a/b").end()));
    expect(error.code).toBe("MISSING_PARENT");
    expect(error.data).toEqual({ path: "/a/b", offset: 8 + 76 });
  });

  test("a duplicate node", () => {
    expect(
      failureOf(() => load(new Body().node("").node("/a").node("/a").end())).data,
    ).toMatchObject({ path: "/a" });
    expect(failureOf(() => load(new Body().node("").node("").end())).code).toBe("DUPLICATE_NODE");
  });

  test.each(["a", "/a/", "//"])("the path %j", (path) => {
    expect(failureOf(() => load(new Body().node("").node("/a").node(path).end())).code).toBe(
      "BAD_PATH",
    );
  });

  test("impossible lengths and counts", () => {
    const counts = Buffer.alloc(8);
    counts.writeInt32BE(-5, 0);
    expect(failureOf(() => load(counts)).data).toEqual({ offset: 0, length: -5 });

    const path = Buffer.concat([Buffer.alloc(8), Buffer.from("fffffff0", "hex")]);
    expect(failureOf(() => load(path)).data).toEqual({ offset: 8, length: -16 });

    const acls = Buffer.from(`0000000000000001${"0000000000000001"}7fffffff`, "hex");
    expect(failureOf(() => load(acls)).code).toBe("BAD_LENGTH");

    const data = Buffer.concat([Buffer.alloc(8), Buffer.from("000000022f617fffffff", "hex")]);
    expect(failureOf(() => load(data)).data).toEqual({ path: "/a", offset: 8, length: 0x7fffffff });

    const body = new Body()
      .node("")
      .node("/a", { data: "x".repeat(101) })
      .end();
    expect(failureOf(() => load(body, 100)).code).toBe("BAD_LENGTH");
  });

  test("a zxid above the largest epoch", () => {
    const error = failureOf(() =>
      load(
        new Body()
          .node("")
          .node("/a", { czxid: 2n ** 60n })
          .end(),
      ),
    );
    expect(error.code).toBe("OUT_OF_RANGE");
    expect(error.data).toMatchObject({ path: "/a" });
  });
});

describe("valid content written by other servers", () => {
  test("nodes whose ACL is missing are inaccessible until replay sets it", () => {
    const { loader, tree } = load(
      new Body().node("").node("/a", { acl: 7 }).node("/b", { acl: 7 }).end(),
    );
    expect(loader.missingAcls).toBe(1);
    expect(tree.acl(tree.get("/a")!)).toEqual([{ perms: 0, scheme: "world", id: "anyone" }]);
  });

  test("nodes that every tree has are created if they are missing", () => {
    const { tree, database } = load(new Body().node("").node("/a").end());
    expect(tree.childNames(tree.root).sort()).toEqual(["a", "zookeeper"]);
    expect(tree.get("/zookeeper/config")).toBeDefined();
    expect(database.nodeCount).toBe(6);
  });

  test("owners are restored, and null differs from empty", () => {
    const body = new Body().node("", { data: null }).node("/e", { owner: -9n, data: null }).end();
    const { database, tree } = load(body);
    expect([...database.ephemeralOwners()]).toEqual([-9n]);
    expect(tree.data(tree.get("/e")!)).toBeNull();
    expect(tree.data(tree.root)).toBeNull();
    expect(tree.acl(tree.root)).toEqual(OPEN_ACL);
  });

  test("a path that is not valid UTF-8 is converted to valid text", () => {
    const bytes = new Body().node("").node("/aXb").end();
    bytes[bytes.indexOf("X")] = 0xff;
    const { tree } = load(bytes);
    expect(tree.get("/a\ufffdb")).toBeDefined();
  });

  test("ACLs that no node uses are discarded", () => {
    const writer = new JuteWriter();
    writer.int(0);
    writer.int(2);

    for (const key of [3, 3]) {
      writer.long(key);
      writer.int(1);
      writer.int(1);
      writer.ustring("digest");
      writer.ustring("ann:x");
    }

    const nodes = new Body().node("").end().subarray(8);
    const { database } = load(Buffer.concat([writer.take(), nodes]));
    // The ACL of /zookeeper/config.
    expect(database.acls.size).toBe(1);
  });
});

test("a large node in a thousand chunks is joined only once", () => {
  const body = new Body()
    .node("")
    .node("/a", { data: "x".repeat(1_000_000) })
    .end();
  const database = new Database();
  const loader = new TreeLoader(database);
  for (let at = 0; at < body.length; at += 1000) loader.push(body.subarray(at, at + 1000));
  expect(loader.done).toBe(true);
  expect(loader.rest()).toHaveLength(0);
  expect(database.tree.dataLength(database.tree.get("/a")!)).toBe(1_000_000);
});

test.for([1, 13, 1024, 5000])("chunks of %i bytes may all be in the same memory", (size) => {
  const body = new Body().node("");
  for (let i = 0; i < 40; i++) body.node(`/${i}`, { data: `${i},`.repeat(i * 20) });
  const bytes = body.end();

  const database = new Database();
  const loader = new TreeLoader(database);
  const memory = Buffer.alloc(size);
  for (let at = 0; at < bytes.length; at += size) {
    const length = bytes.copy(memory, 0, at);
    loader.push(memory.subarray(0, length));
  }

  expect(loader.done).toBe(true);
  expect(database.digest).toEqual(load(bytes).database.digest);
});

test("without a digest, the data is loaded too", () => {
  const database = new Database({ digest: false });
  const body = new Body().node("").node("/a", { data: "some data" }).end();
  new TreeLoader(database).push(Buffer.concat([Buffer.alloc(3), body]).subarray(3));
  expect(String(database.tree.data(database.tree.get("/a")!))).toBe("some data");
});

test("the result is the same wherever the body is divided, and whatever size is announced", () => {
  const body = new Body().node("").node("/ä");
  for (let i = 0; i < 600; i++) {
    body.node(`/ä/${i}`, { data: i % 7 === 0 ? null : "d".repeat((i * 37) % 400) });
  }
  const bytes = body.end();

  const behind = Buffer.from("what follows");
  const wanted = load(bytes).database;
  const all = Buffer.concat([bytes, behind]);

  for (const size of [all.length, 1, 13, 1024, 5000, 20_011]) {
    const database = new Database();
    const loader = new TreeLoader(database);
    let at = 0;
    for (; !loader.done; at += size) loader.push(all.subarray(at, at + size));

    const cut = `${size} bytes at a time`;
    expect(loader.bodyBytes, cut).toBe(bytes.length);
    expect(Buffer.concat([loader.rest(), all.subarray(at)]), cut).toEqual(behind);
    expect(database.digest, cut).toEqual(wanted.digest);
    expect(database.nodeCount, cut).toBe(wanted.nodeCount);

    for (let i = 0; i < 600; i++) {
      const node = database.tree.get(`/ä/${i}`);
      expect(node === undefined ? undefined : database.tree.data(node)?.length, cut).toBe(
        i % 7 === 0 ? undefined : (i * 37) % 400,
      );
      expect(node, cut).toBeDefined();
    }
  }
});

test("an ACL of any length can be read, because it was acknowledged", () => {
  const acl = Array.from({ length: 150_000 }, (_, i) => ({
    perms: 31,
    scheme: "digest",
    id: `${i}:x`,
  }));
  const written = new Database();
  written.edits.create("/x", null, acl, 0n, 0, 1, 0);

  const snapshot = new TreeSnapshotter(written);
  const database = new Database();
  const loader = new TreeLoader(database);
  for (let slice = snapshot.next(100); slice !== null; slice = snapshot.next(100)) {
    loader.push(slice);
  }

  expect(database.tree.acl(database.tree.get("/x")!)).toEqual(acl);
});

test("nodes may come in any order in which parents precede their children, and each only once", async () => {
  const steps = fc.array(fc.tuple(fc.nat(), fc.constantFrom("a", "b", "ab", "ä")), {
    maxLength: 30,
  });
  await fc.assert(
    fc.property(steps, (chosen) => {
      const paths = [""];
      for (const [parent, name] of chosen) paths.push(`${paths[parent % paths.length]}/${name}`);
      const bodyOf = (all: readonly string[]) =>
        all.reduce((body, path) => body.node(path, { data: path }), new Body()).end();
      const distinct = [...new Set(paths)];
      const { tree } = load(bodyOf(distinct));
      for (const path of distinct.slice(1)) expect(String(tree.data(tree.get(path)!))).toBe(path);
      if (distinct.length < paths.length) {
        expect(failureOf(() => load(bodyOf(paths))).code).toBe("DUPLICATE_NODE");
      }
    }),
  );
});

test("a tree replaces one of any size", async () => {
  const bodyOf = (count: number) =>
    Array.from({ length: count })
      .reduce((body: Body, _, at) => body.node(`/n${at}`), new Body().node(""))
      .end();
  const count = fc.nat(40).map((hundreds) => hundreds * 100);

  await fc.assert(
    fc.property(count, fc.option(count), (before, after) => {
      const { database } = load(bodyOf(before));
      const fresh = after === null ? new Database() : load(bodyOf(after)).database;

      if (after === null) {
        database.clear();
      } else {
        new TreeLoader(database).push(bodyOf(after));
      }

      for (const each of [database, fresh]) each.edits.create("/x", null, OPEN_ACL, 0n, 0, 1, 0);
      expect(database.nodeCount).toBe(fresh.nodeCount);
      expect(database.digest).toEqual(fresh.digest);
    }),
    { numRuns: 30 },
  );
});
