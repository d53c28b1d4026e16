import * as fc from "fast-check";
import { expect, test } from "vitest";
import { JuteWriter } from "../protocol/jute/jute-writer.ts";
import { SlabPool } from "./slab.ts";

test("a slab has room for what was asked, and wastes at most a fifth", async () => {
  const powers = fc.integer({ min: 8, max: 21 }).map((exponent) => 2 ** exponent);
  const sizes = fc.oneof(
    fc.integer({ min: 256, max: 3_000_000 }),
    powers,
    powers.map((it) => it + 1),
  );

  const pool = new SlabPool();
  await fc.assert(
    fc.property(sizes, (size) => {
      const slab = pool.take(size);
      expect(slab.memory.length).toBeGreaterThanOrEqual(size);
      expect(size / slab.memory.length).toBeGreaterThan(0.8);
      slab.release();
    }),
  );
});

test("released slabs are reused, the last one first, up to the pool's limit", () => {
  const pool = Object.assign(new SlabPool(), { limitBytes: 2048 });
  const slabs = [pool.take(1024), pool.take(1024), pool.take(1024)];
  for (const slab of slabs) slab.release();

  expect(pool.freeBytes).toBe(2048);
  expect(pool.take(1000)).toBe(slabs[1]);
  expect(pool.take(1000)).toBe(slabs[0]);
  expect(slabs).not.toContain(pool.take(1000));
});

test("a slab is free when its last holder has released it, and no further release is allowed", () => {
  const pool = new SlabPool();
  const slab = pool.take(1024).hold();

  slab.release();
  expect(pool.freeBytes).toBe(0);
  slab.release();
  expect(pool.freeBytes).toBe(1024);
  expect(slab.release).toThrow("released twice");
});

test("`trim` gives up the slabs that were not needed since the last time", () => {
  const pool = new SlabPool();
  for (const slab of [pool.take(1024), pool.take(1024), pool.take(8192)]) slab.release();

  pool.trim();
  expect(pool.freeBytes).toBe(10_240);
  pool.take(1024).release();
  pool.trim();
  expect(pool.freeBytes).toBe(1024);
  pool.trim();
  expect(pool.freeBytes).toBe(0);
});

test("`keep` holds a slab that the bytes fill, and copies all other bytes", () => {
  const pool = Object.assign(new SlabPool(), { poison: 0xff });
  const slab = pool.take(65_536);
  slab.memory.fill(1);

  const most = pool.keep(slab.memory.subarray(10, 60_000));
  const little = pool.keep(slab.memory.subarray(10, 10_000));
  slab.release();
  expect(most.slab).toBe(slab);
  expect(most.bytes.equals(Buffer.alloc(59_990, 1))).toBe(true);

  most.slab.release();
  expect(little.bytes.equals(Buffer.alloc(9990, 1))).toBe(true);
});

test.each(["trim", "clear"] as const)("a retained slab keeps its content until `%s`", (method) => {
  const pool = new SlabPool();
  const slab = pool.take(1024);
  pool.retain(slab);
  slab.release();
  expect(slab.generation).toBe(0);
  expect(pool.spareBytes).toBe(1024);

  pool[method]();
  expect(slab.generation).toBe(1);
});

test("retained slabs take at most a quarter of the limit, and count towards it", () => {
  const pool = Object.assign(new SlabPool(), { limitBytes: 8192 });
  const slabs = Array.from({ length: 20 }, () => pool.take(1024));
  for (const slab of slabs) pool.retain(slab);
  expect(pool.spareBytes).toBe(2048);

  for (const slab of slabs) slab.release();
  expect(pool.spareBytes).toBe(8192);
});

test("every `take` of a writer returns a separate slab", () => {
  const writer = new JuteWriter(8192, new SlabPool());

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

test("a message that outgrows its slab moves to a larger one, and the first is released", () => {
  const pool = Object.assign(new SlabPool(), { poison: 0xff });
  const writer = new JuteWriter(256, pool);

  writer.int(7);
  writer.raw(Buffer.alloc(5000, 5));
  expect(pool.freeBytes).toBe(256);

  const large = writer.take();
  expect(writer.takenSlab?.memory.buffer).toBe(large.buffer);
  expect(large).toEqual(Buffer.concat([Buffer.of(0, 0, 0, 7), Buffer.alloc(5000, 5)]));
});

test("a reset keeps the slab, and patches and truncations stay inside it", () => {
  const pool = new SlabPool();
  const writer = new JuteWriter(32, pool);
  writer.int(1);
  writer.reset();
  expect(pool.freeBytes).toBe(0);
  writer.int(2);
  writer.int(3);
  writer.patchInt(0, 4);
  writer.truncate(4);
  expect(writer.take()).toEqual(Buffer.from([0, 0, 0, 4]));
});
