import { expect, test } from "vitest";
import { LONG_PATH_BYTES } from "./recent-path.ts";
import { NO_NODE, ROOT } from "./znode-records.ts";
import { ZnodeStore } from "./znode-store.ts";

const LONG = "x".repeat(LONG_PATH_BYTES.value);

function storeWith(...names: readonly string[]): {
  store: ZnodeStore;
  find(name: string): number;
  add(name: string): number;
} {
  const store = new ZnodeStore(true);
  const bytesOf = (name: string): Buffer => Buffer.from(`/${name}`);
  const find = (name: string): number => store.find(bytesOf(name), 0, name.length + 1);
  const add = (name: string): number => store.insert(ROOT, bytesOf(name), 0, name.length + 1, null);
  for (const name of names) add(name);
  return { store, find, add };
}

test("a long path is found again, and others of the same length are not mistaken for it", () => {
  const { find } = storeWith(`${LONG}a`, `${LONG}b`);
  const a = find(`${LONG}a`);
  const b = find(`${LONG}b`);
  expect(a).not.toBe(b);
  expect(find(`${LONG}b`)).toBe(b);
  expect(find(`${LONG}b`)).toBe(b);
  expect(find(`${LONG}a`)).toBe(a);
  expect(find(`${LONG}c`)).toBe(NO_NODE);
});

test("a removed node is not found, even if another node has its number", () => {
  const { store, find, add } = storeWith(LONG);
  const node = find(LONG);
  store.remove(node as typeof ROOT);
  expect(find(LONG)).toBe(NO_NODE);
  expect(add("other")).toBe(node);
  expect(find(LONG)).toBe(NO_NODE);
});

test("nothing is found after the tree was replaced", () => {
  const { store, find } = storeWith(LONG);
  expect(find(LONG)).not.toBe(NO_NODE);
  store.reset();
  expect(find(LONG)).toBe(NO_NODE);
});
