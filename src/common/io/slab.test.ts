import { expect, test } from "vitest";
import { JuteWriter } from "../protocol/jute/jute-writer.ts";
import { SlabPool } from "./slab.ts";

test("released slabs are reused, the last one first", () => {
  const pool = new SlabPool(64, 2);
  const slabs = [pool.take(), pool.take(), pool.take()];
  expect(new Set(slabs).size).toBe(3);
  for (const slab of slabs) slab.release();
  // The pool keeps at most two.
  expect(pool.freeCount).toBe(2);
  expect(pool.take()).toBe(slabs[1]);
  expect(pool.take()).toBe(slabs[0]);
  expect(slabs).not.toContain(pool.take());
});

test("every `take` of a writer returns a separate slab", () => {
  const pool = new SlabPool(8192, 8);
  const writer = new JuteWriter(pool);

  writer.int(1);
  const first = writer.take();
  const firstSlab = writer.takenSlab;

  writer.int(2);
  const second = writer.take();
  const secondSlab = writer.takenSlab;

  expect(second.buffer).not.toBe(first.buffer);
  expect(first.readInt32BE(0)).toBe(1);
  expect(second.readInt32BE(0)).toBe(2);

  secondSlab?.release();
  firstSlab?.release();
  writer.int(3);
  expect(writer.take().buffer).toBe(first.buffer);
  expect(second.readInt32BE(0)).toBe(2);
});

test("a message that does not fit into a slab gets its own memory, and the slab is released", () => {
  const pool = new SlabPool(16, 8);
  const writer = new JuteWriter(pool);

  writer.int(7);
  writer.raw(Buffer.alloc(100, 5));
  expect(pool.freeCount).toBe(1);

  const large = writer.take();
  expect(writer.takenSlab).toBeNull();
  expect(large).toHaveLength(104);
  expect(large.readInt32BE(0)).toBe(7);
  expect(large[4]).toBe(5);
  expect(large[103]).toBe(5);

  writer.raw(Buffer.alloc(17, 1));
  expect(writer.take()).toHaveLength(17);
  expect(writer.takenSlab).toBeNull();

  writer.int(8);
  expect(writer.take().readInt32BE(0)).toBe(8);
  expect(writer.takenSlab).not.toBeNull();
});

test("a reset keeps the slab, and patches and truncations stay inside it", () => {
  const pool = new SlabPool(32, 8);
  const writer = new JuteWriter(pool);
  writer.int(1);
  writer.reset();
  expect(pool.freeCount).toBe(0);
  writer.int(2);
  writer.int(3);
  writer.patchInt(0, 4);
  writer.truncate(4);
  expect(writer.take()).toEqual(Buffer.from([0, 0, 0, 4]));
});
