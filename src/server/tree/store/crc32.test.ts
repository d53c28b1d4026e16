import { crc32 as zlibCrc32 } from "node:zlib";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { copyWithCrc32, crc32, crc32Words } from "./crc32.ts";

test("it is zlib's CRC-32, for short and long input, in pieces or at once", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 700, size: "max" }), fc.nat(), (bytes, cut) => {
      const middle = cut % (bytes.length + 1);
      const first = crc32(bytes, 0, middle, 0);
      expect(crc32(bytes, middle, bytes.length, first) >>> 0).toBe(zlibCrc32(bytes));
    }),
  );
});

test("a copy has the same checksum, and changes nothing beside its place", async () => {
  const input = fc.uint8Array({ maxLength: 400, size: "max" });
  await fc.assert(
    fc.property(input, fc.integer(), (bytes, before) => {
      const source = new DataView(Uint8Array.from([1, 2, 3, ...bytes, 4]).buffer, 1);
      const target = new Uint8Array(bytes.length + 2).fill(7);

      const crc = copyWithCrc32(source, 2, 2 + bytes.length, target, 1, before);
      expect(crc).toBe(zlibCrc32(bytes, before >>> 0) | 0);
      expect([...target]).toEqual([7, ...bytes, 7]);
    }),
  );
});

test("words count as their big-endian bytes", async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer(), { maxLength: 20 }), fc.integer(), (values, before) => {
      const bytes = Buffer.alloc(values.length * 4);
      for (const [i, value] of values.entries()) bytes.writeInt32BE(value, i * 4);
      const words = Int32Array.from([7, ...values]);
      expect(crc32Words(words, 1, values.length, before) >>> 0).toBe(
        zlibCrc32(bytes, before >>> 0),
      );
    }),
  );
});
