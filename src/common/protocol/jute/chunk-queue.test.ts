import * as fc from "fast-check";
import { expect, test } from "vitest";
import { cut, cutsArbitrary } from "../../../../harness/wire/arbitrary-records.ts";
import { slabPool } from "../../io/slab.ts";
import { ChunkQueue } from "./chunk-queue.ts";

slabPool.poison = 0xa5;

function taken(queue: ChunkQueue): string {
  return queue.bytes.toString("latin1", queue.start, queue.end);
}

test("bytes are returned in order, whatever sizes are requested", async () => {
  const sizes = fc.array(fc.nat(50), { minLength: 1 });
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), cutsArbitrary, sizes, (bytes, cuts, takes) => {
      const queue = new ChunkQueue();
      let out = "";
      for (const chunk of cut(Buffer.from(bytes), cuts)) {
        queue.push(chunk);
        for (const size of takes) if (queue.take(size)) out += taken(queue);
      }
      out += queue.takeRest().toString("latin1");
      expect(out).toBe(Buffer.from(bytes).toString("latin1"));
      expect(queue.length).toBe(0);
      expect(queue.memoryBytes).toBe(0);
      expect(queue.take(1)).toBe(false);
    }),
  );
});

test("nothing can be taken from an empty queue", () => {
  const queue = new ChunkQueue();
  queue.push(Buffer.from("abc"));
  expect(queue.take(3)).toBe(true);
  expect(queue.take(0)).toBe(true);
  expect(taken(queue)).toBe("");
  expect(queue.takeRest()).toHaveLength(0);
  expect(queue.take(1)).toBe(false);
});

test("what was taken stays valid until `copyUnread`, although chunks and slabs are reused", async () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 900 }), { minLength: 1 });
  const bytes = Buffer.from(Array.from({ length: 5000 }, (_, i) => i % 151));

  await fc.assert(
    fc.property(sizes, sizes, fc.boolean(), (cuts, takes, copies) => {
      const queue = new ChunkQueue();
      const out: Buffer[] = [];

      for (const original of cut(bytes, cuts)) {
        const chunk = Buffer.from(original);
        queue.push(chunk);
        const views = takes.flatMap((size) =>
          queue.take(size) ? [queue.bytes.subarray(queue.start, queue.end)] : [],
        );

        out.push(...(copies ? [Buffer.concat(views)] : views));
        if (copies) queue.copyUnread();
        if (copies) chunk.fill(0xff);
      }
      expect(Buffer.concat([...out, queue.takeRest()]).equals(bytes)).toBe(true);
    }),
  );
});

test("a long message that arrives byte by byte takes memory in proportion to what has arrived", () => {
  const queue = new ChunkQueue();
  const bytes = Buffer.from(Array.from({ length: 100_000 }, (_, i) => i % 251));

  let worstRatio = 0;
  for (let i = 0; i < bytes.length; i++) {
    queue.push(bytes.subarray(i, i + 1));
    queue.take(2 ** 30);
    queue.copyUnread();
    worstRatio = Math.max(worstRatio, queue.memoryBytes / Math.max(i, 256));
  }
  expect(worstRatio).toBeLessThanOrEqual(10.1);
  expect(queue.takeRest().equals(bytes)).toBe(true);
});

test("a stream of long messages reuses the same memory", () => {
  const queue = new ChunkQueue();
  const memory = new Set();
  for (let i = 0; i < 400; i++) {
    queue.push(Buffer.alloc(25_000));
    if (queue.take(100_000)) memory.add(queue.bytes.buffer);
    queue.copyUnread();
  }
  expect(memory.size).toBe(1);
});
