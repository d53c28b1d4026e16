import fc from "fast-check";
import { expect, test } from "vitest";
import { cut, cutsArbitrary } from "../../../../harness/wire/arbitrary-records.ts";
import { ChunkQueue } from "./chunk-queue.ts";

function taken(queue: ChunkQueue): string {
  return queue.bytes.toString("latin1", queue.start, queue.end);
}

test("bytes are returned in order, whatever sizes are requested", () => {
  const sizes = fc.array(fc.nat(50), { minLength: 1 });
  fc.assert(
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
      expect(queue.chunks).toBe(0);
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

test("single bytes are joined into a few buffers", () => {
  const queue = new ChunkQueue();
  const bytes = Buffer.from(Array.from({ length: 100_000 }, (_, i) => i % 251));
  for (let i = 0; i < bytes.length; i++) queue.push(bytes.subarray(i, i + 1));
  expect(queue.chunks).toBeLessThan(60);
  expect(queue.takeRest().equals(bytes)).toBe(true);
});

test("large chunks are never joined", () => {
  const queue = new ChunkQueue();
  for (let i = 0; i < 40; i++) queue.push(Buffer.alloc(8192, i));
  expect(queue.chunks).toBe(40);
  expect(queue.take(8192 * 39)).toBe(true);
  expect(queue.takeRest().equals(Buffer.alloc(8192, 39))).toBe(true);
});
