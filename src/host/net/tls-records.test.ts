import { Writable } from "node:stream";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SlabPool } from "../../common/io/slab.ts";
import { RecordWriter } from "./tls-records.ts";

/** A frame whose bytes after the length are all `fill`. */
function frameOf(length: number, fill: number): Buffer {
  const frame = Buffer.alloc(4 + length, fill);
  frame.writeInt32BE(length);
  return frame;
}

/** A socket that is slow, and that would join the writes that wait, as a TLS socket does. */
function slowSocket(records: Buffer[]): Writable {
  return new Writable({
    writev(chunks, done) {
      records.push(Buffer.concat(chunks.map(({ chunk }) => chunk)));
      setImmediate(done);
    },
    write(chunk, _, done) {
      records.push(Buffer.from(chunk));
      setImmediate(done);
    },
  });
}

/** A frame's length, whether a write ends within it and after it, and whether that uses a slab. */
const FRAME = fc.record({
  length: fc.oneof(fc.integer({ min: 16, max: 100 }), fc.integer({ min: 16, max: 40_000 })),
  isDivided: fc.boolean(),
  endsWrite: fc.boolean(),
  usesSlab: fc.boolean(),
});

test("however frames are grouped into writes, the last record has only bytes of the last frame", async () => {
  const pool = Object.assign(new SlabPool(), { poison: 0xff });

  await fc.assert(
    fc.property(fc.array(FRAME, { minLength: 1, maxLength: 12 }), async (plans) => {
      const frames = plans.map(({ length }, index) => frameOf(length, index));
      const all = Buffer.concat(frames);
      const records: Buffer[] = [];
      const socket = slowSocket(records);
      const writer = new RecordWriter(socket);

      let written = 0;
      const writeUpTo = (end: number, { usesSlab }: { usesSlab: boolean }): void => {
        const part = all.subarray(written, end);
        const slab = usesSlab ? pool.take(Math.max(part.length, 20_000)) : null;
        writer.write(slab?.memory.subarray(0, part.copy(slab.memory)) ?? part, slab);
        written = end;
      };

      let frameEnd = 0;
      for (const plan of plans) {
        frameEnd += 4 + plan.length;
        if (plan.isDivided) writeUpTo(frameEnd - 2, plan);
        if (plan.endsWrite || frameEnd === all.length) writeUpTo(frameEnd, plan);
      }
      await new Promise((resolve) => socket.end(resolve));

      expect(Buffer.concat(records).equals(all)).toBe(true);
      expect(records.at(-1)!.length).toBeLessThanOrEqual(frames.at(-1)!.length);
    }),
  );
});

test("a thousand answers need only two writes", async () => {
  const records: Buffer[] = [];
  const socket = slowSocket(records);

  const answers = Buffer.concat(Array(1000).fill(frameOf(16, 0)));
  new RecordWriter(socket).write(answers, new SlabPool().take(answers.length));
  await new Promise((resolve) => socket.end(resolve));

  expect(records.map(({ length }) => length)).toEqual([999 * 20, 20]);
});
