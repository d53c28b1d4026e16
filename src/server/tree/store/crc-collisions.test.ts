import { expect, test, vi } from "vitest";
import { collidingNames } from "../../../../harness/fixtures/colliding-names.ts";
import { crc32 } from "./crc32.ts";
import { NO_NODE, ROOT, type Znode } from "./znode-records.ts";
import { ZnodeStore } from "./znode-store.ts";

class CountingStore extends ZnodeStore {
  visits = 0;

  override page(node: Znode) {
    this.visits++;
    return super.page(node);
  }

  override word(node: Znode, field: number): number {
    this.visits++;
    return super.word(node, field);
  }
}

test("names with the same CRC-32 are found and removed without a search through all of them", () => {
  const names = collidingNames(10_000).map((name) => Buffer.from(`/${name}`));
  expect(new Set(names.map((name) => crc32(name, 0, name.length, 0))).size).toBe(1);
  expect(new Set(names.map(String)).size).toBe(names.length);

  const store = new CountingStore(true);
  const nodes = names.map((name) =>
    store.append(ROOT, name, 0, name.length, new DataView(name.buffer), 0, 0),
  );
  expect(store.indexAppended()).toBe(NO_NODE);
  for (const [at, name] of names.entries()) {
    expect(store.find(name, 0, name.length)).toBe(nodes[at]);
  }

  for (const [at, name] of names.entries()) {
    if (at % 2 === 0) store.remove(store.findChild(ROOT, name, 0, name.length));
  }
  // With unbounded chains, each search visits thousands of records.
  expect(store.visits / names.length).toBeGreaterThan(1);
  expect(store.visits / names.length).toBeLessThan(1000);

  const found = names.map((name) => store.find(name, 0, name.length) !== NO_NODE);
  expect(found).toEqual(names.map((_, at) => at % 2 === 1));
});

test.each([0, 39])("among equal CRCs, a second node with the name %i is noticed", (twice) => {
  const store = new ZnodeStore(true);
  const names = collidingNames(40).map((name) => Buffer.from(`/${name}`));
  const nodes = [...names, names[twice]!].map((name) =>
    store.append(ROOT, name, 0, name.length, new DataView(name.buffer), 0, 0),
  );
  expect(store.indexAppended()).toBe(nodes.at(-1));
});

test("among equal CRCs, a search for a child builds no path, and only exact paths are found", () => {
  const store = new ZnodeStore(true);
  const find = (path: string) => store.find(Buffer.from(`..${path}..`), 2, 2 + path.length);
  const names = collidingNames(40).map((name) => Buffer.from(`/${name}`));
  const last = names.at(-1)!;
  const parent = names.map((name) => store.insert(ROOT, name, 0, name.length, null)).at(-1)!;
  const child = names.map((name) => store.insert(parent, name, 0, name.length, null)).at(-1)!;

  const built = vi.spyOn(store, "writePathBefore");
  expect(store.findChild(child, last, 0, last.length)).toBe(NO_NODE);
  expect(built.mock.calls.length).toBe(0);

  expect([`${last}`, `${last}${last}`].map(find)).toEqual([parent, child]);
  for (const path of [`${last}/`, `/${last}`, `x${last.subarray(1)}`, `/none${last}`]) {
    expect(find(path)).toBe(NO_NODE);
  }
});

test("a node is not taken for a path that has another byte in the place of a slash", () => {
  const store = new ZnodeStore(true);
  const path = Buffer.from("/a/b");
  const noData = new DataView(path.buffer);
  const parent = store.append(ROOT, path, 0, 2, noData, 0, 0);
  const node = store.append(parent, path, 2, 4, noData, 0, 0);

  // This search compares the paths without a hash, as the index does after a collision.
  expect(store.findInAncestors(node, path, 0, 4)).toBe(node);
  expect(store.findInAncestors(node, Buffer.from("/a-b"), 0, 4)).toBe(NO_NODE);
});
