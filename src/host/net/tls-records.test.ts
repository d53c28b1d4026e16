import { Writable } from "node:stream";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { RECORD_BYTES, RecordWriter } from "./tls-records.ts";

/** A frame whose bytes after the length are all `fill`. */
function frameOf(length: number, fill: number): Buffer {
  const frame = Buffer.alloc(4 + length, fill);
  frame.writeInt32BE(length);
  return frame;
}

/** A slow socket with a `RecordWriter`. It adds each write that it would encrypt to `writes`. */
function slowSocket(writes: Buffer[], portionBytes: number): Writable {
  const socket = new Writable({
    writev(chunks, done) {
      writes.push(Buffer.concat(chunks.map(({ chunk }) => chunk)));
      setImmediate(done);
    },
    write(chunk, _, done) {
      writes.push(Buffer.from(chunk));
      setImmediate(done);
    },
  });
  new RecordWriter(socket, () => portionBytes);
  return socket;
}

const ended = (socket: Writable) => new Promise((resolve) => socket.end(resolve));

/** A frame's length, whether a write ends within it and after it, and whether a pause follows. */
const FRAME = fc.record({
  length: fc.oneof(
    fc.integer({ min: 16, max: 100 }),
    fc.integer({ min: 16_300, max: 16_400 }),
    fc.integer({ min: 16, max: 90_000 }),
  ),
  isDivided: fc.boolean(),
  endsWrite: fc.boolean(),
  pauses: fc.boolean(),
});

test("however frames are grouped into writes, the last record has only bytes of the last frame", async () => {
  const frames = fc.array(FRAME, { minLength: 1, maxLength: 12 });

  await fc.assert(
    fc.property(frames, fc.integer({ min: 1, max: 8 }), async (plans, recordsPerPortion) => {
      const frames = plans.map(({ length }, index) => frameOf(length, index));
      const all = Buffer.concat(frames);
      const writes: Buffer[] = [];
      const socket = slowSocket(writes, recordsPerPortion * RECORD_BYTES);

      let written = 0;
      const writeUpTo = (end: number): void => {
        socket.write(all.subarray(written, end));
        written = end;
      };

      let frameEnd = 0;
      for (const plan of plans) {
        frameEnd += 4 + plan.length;
        if (plan.isDivided) writeUpTo(frameEnd - 2);
        if (plan.endsWrite || frameEnd === all.length) writeUpTo(frameEnd);
        if (plan.pauses) await new Promise(setImmediate);
      }
      await ended(socket);

      const lastRecordBytes = writes.at(-1)!.length % RECORD_BYTES || RECORD_BYTES;
      expect(lastRecordBytes).toBeLessThanOrEqual(frames.at(-1)!.length);
      expect(Buffer.concat(writes).equals(all)).toBe(true);
      for (const { length } of writes) {
        expect(length).toBeLessThanOrEqual(recordsPerPortion * RECORD_BYTES);
      }
    }),
  );
});

test("a thousand answers need only two writes", async () => {
  const writes: Buffer[] = [];
  const socket = slowSocket(writes, 8 * RECORD_BYTES);

  socket.write(Buffer.concat(Array(1000).fill(frameOf(16, 0))));
  await ended(socket);

  expect(writes.map(({ length }) => length)).toEqual([999 * 20, 20]);
});

test("the heads, values and Stats of long answers share their writes", async () => {
  const writes: Buffer[] = [];
  const socket = slowSocket(writes, 8 * RECORD_BYTES);
  const answer = frameOf(25_000 - 4, 0);
  const parts = [answer.subarray(0, 24), answer.subarray(24, -68), answer.subarray(-68)];

  socket.cork();
  for (const part of Array(10).fill(parts).flat()) socket.write(part);
  await ended(socket);

  expect(writes.map(({ length }) => length)).toEqual([131_072, 250_000 - 131_072]);
});
