import * as fc from "fast-check";
import { expect, test } from "vitest";
import { countsInDigest, TreeDigest } from "./digest.ts";

test("sums are modulo 2^64, and digests can be removed in any order", async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer(), { maxLength: 40, size: "max" }), (crcs) => {
      const digest = new TreeDigest();
      for (const crc of crcs) digest.add(crc);
      const sum = crcs.reduce((total, crc) => total + BigInt(crc >>> 0), 0n);
      expect((BigInt(digest.hi) << 32n) | BigInt(digest.lo)).toBe(sum);
      for (const crc of crcs.toReversed()) digest.subtract(crc);
      expect(digest.hi).toBe(0);
      expect(digest.lo).toBe(0);
      digest.subtract(1);
      expect(digest.hi).toBe(0xffffffff);
      expect(digest.lo).toBe(0xffffffff);
    }),
  );
});

test("only nodes below /zookeeper are excluded", () => {
  expect(["/", "/zookeeper", "/zookeeper/config", "/zookeepers"].map(countsInDigest)).toEqual([
    true,
    true,
    false,
    true,
  ]);
});
