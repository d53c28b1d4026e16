import * as fc from "fast-check";
import { expect, test } from "vitest";
import { PagedBytes } from "./paged-bytes.ts";

const offsets = fc.oneof(fc.nat(40_000), fc.constantFrom(0, 16_383, 16_384, 16_385, 32_768));
const changes = fc.oneof(
  fc.record({ offset: offsets, length: offsets, byte: fc.integer({ min: 1, max: 255 }) }),
  fc.record({ size: offsets }),
);

test("writes and resizes give the same bytes as a plain buffer, and do not change earlier versions", async () => {
  await fc.assert(
    fc.property(fc.array(changes, { maxLength: 8 }), offsets, offsets, (steps, offset, length) => {
      let plain = Buffer.alloc(0);
      let paged = PagedBytes.EMPTY;

      for (const step of steps) {
        const before = Buffer.from(plain);
        const earlier = paged;

        if ("size" in step) {
          plain = Buffer.concat([plain, Buffer.alloc(step.size)]).subarray(0, step.size);
          paged = paged.resize(step.size);
        } else if (step.length > 0) {
          const bytes = Buffer.alloc(step.length, step.byte);
          plain = Buffer.concat([
            plain,
            Buffer.alloc(Math.max(0, step.offset + step.length - plain.length)),
          ]);
          bytes.copy(plain, step.offset);
          paged = paged.write(step.offset, bytes);
        }

        expect(before.equals(earlier.whole())).toBe(true);
      }
      expect(plain.equals(paged.whole())).toBe(true);
      expect(plain.subarray(offset, offset + length).equals(paged.read(offset, length))).toBe(true);
    }),
    { numRuns: 200 },
  );
});
