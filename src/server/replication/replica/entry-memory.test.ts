import { expect, test } from "vitest";
import type { Zxid } from "../../../../spec/vocabulary.ts";
import { EntryMemory } from "./entry-memory.ts";

const ENTRY_BYTES = 8192;
const PER_SLAB = 8;

function kept(memory: EntryMemory, from: number, count: number): Buffer[] {
  return Array.from({ length: count }, (_, i) =>
    memory.keep((from + i) as Zxid, Buffer.alloc(ENTRY_BYTES, from + i)),
  );
}

function slabsOf(entries: readonly Buffer[]): number {
  return new Set(entries.map((entry) => entry.buffer)).size;
}

test("entries are copies that later entries do not overwrite", () => {
  const memory = new EntryMemory();
  const original = Buffer.alloc(ENTRY_BYTES, 1);
  const first = memory.keep(1 as Zxid, original);
  original.fill(9);
  kept(memory, 2, 5 * PER_SLAB);
  expect(first.equals(Buffer.alloc(ENTRY_BYTES, 1))).toBe(true);
});

test("if entries are removed regularly, the same few slabs are reused", () => {
  const memory = new EntryMemory();
  const window = 2 * PER_SLAB;
  const entries: Buffer[] = [];
  for (let zxid = 1; zxid <= 200; zxid++) {
    entries.push(memory.keep(zxid as Zxid, Buffer.alloc(ENTRY_BYTES, zxid)));
    if (zxid <= window) continue;
    memory.forget((zxid - window) as Zxid);
    const living = entries.slice(zxid - window, zxid);
    for (const [i, entry] of living.entries()) expect(entry[0]).toBe(zxid - window + 1 + i);
  }
  expect(slabsOf(entries)).toBeLessThanOrEqual(4);
});

test("a slab is reused only after its highest zxid was removed, in whatever order the entries arrived", () => {
  const memory = new EntryMemory();
  const [late] = kept(memory, 100, 1);
  kept(memory, 50, PER_SLAB - 1);
  kept(memory, 200, PER_SLAB);
  memory.forget(99 as Zxid);
  kept(memory, 300, 3 * PER_SLAB);
  expect(late?.equals(Buffer.alloc(ENTRY_BYTES, 100))).toBe(true);
});

test("the memory of a discarded history is not reused", () => {
  const memory = new EntryMemory();
  const old = kept(memory, 1, 3 * PER_SLAB);
  memory.abandon();
  memory.forget(1000 as Zxid);
  kept(memory, 1001, 5 * PER_SLAB);
  for (const [i, entry] of old.entries()) {
    expect(entry.equals(Buffer.alloc(ENTRY_BYTES, 1 + i))).toBe(true);
  }
});

test("a large entry has its own memory", () => {
  const large = new EntryMemory().keep(1 as Zxid, Buffer.alloc(ENTRY_BYTES + 1, 1));
  expect(large.buffer.byteLength).toBeLessThan(2 * ENTRY_BYTES);
});

test("the memory of a large entry is reused, but only after the entry was removed", () => {
  const memory = new EntryMemory();
  const keep = (zxid: number) => memory.keep(zxid as Zxid, Buffer.alloc(100_000, zxid));

  const first = keep(1);
  expect(keep(2).buffer).not.toBe(first.buffer);
  memory.forget(1 as Zxid);
  expect(keep(3).buffer).toBe(first.buffer);
});
