import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { slabPool } from "../../io/slab.ts";
import { GatherWriter } from "./gather-writer.ts";
import { JuteWriter } from "./jute-writer.ts";

const SLAB_BYTES = 65_536;

/** Writes a message whose value lies in a slab that is released immediately afterwards. */
function writeMessage(out: GatherWriter, value: Buffer) {
  const { bytes, slab } = slabPool.keep(value);
  out.makeRoom(bytes.length);
  out.fields.int(bytes.length);
  out.raw(bytes);
  out.fields.byte(1);
  slab.release();
  return slab;
}

const sizes = fc.array(fc.oneof(fc.nat(200), fc.nat(20_000), fc.nat(200_000)), { maxLength: 20 });

test("the parts have the bytes of all messages in order, and waste little memory", async () => {
  const { poison } = slabPool;
  slabPool.poison = 0xff;
  onTestFinished(() => void Object.assign(slabPool, { poison }));

  await fc.assert(
    fc.property(sizes, sizes, (first, second) => {
      const expected = new JuteWriter();
      const [out, appended] = [first, second].map((lengths) => {
        const writer = new GatherWriter(SLAB_BYTES);
        for (const length of lengths) {
          const value = Buffer.alloc(length, `${expected.offset}`);
          writeMessage(writer, value);
          expected.buffer(value);
          expected.byte(1);
        }
        return writer;
      });

      out.append(appended);
      expect(out.length).toBe(expected.offset);
      expect(appended.length).toBe(0);

      const parts = out.take();
      expect(Buffer.concat(parts.map(({ bytes }) => bytes)).equals(expected.bytes())).toBe(true);

      const memoryBytes = parts.reduce((sum, { slab }) => sum + slab.memory.length, 0);
      expect(memoryBytes).toBeLessThan(1.4 * expected.offset + 2 * SLAB_BYTES + 1);
      for (const { slab } of parts) slab.release();
    }),
  );
});

test("a long value is not copied", () => {
  const out = new GatherWriter(SLAB_BYTES);
  const slab = writeMessage(out, Buffer.alloc(40_000));
  expect(out.take()[1].slab).toBe(slab);
});
