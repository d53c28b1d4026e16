import { constants, deflateRawSync, gunzipSync } from "node:zlib";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Random } from "../../../testing/random.ts";
import type { SnapshotCompression } from "../file-names.ts";
import { run, wait } from "../job.ts";
import { type ByteStream, compressor, decompressor } from "./compression.ts";
import { SnapshotError, snapshotHeader } from "./snapshot-format.ts";

function through(
  open: (output: (bytes: Buffer) => void) => ByteStream,
  input: Buffer,
  pieceBytes: number,
): Buffer {
  const pieces: Buffer[] = [];
  const stream = open((bytes) => pieces.push(bytes));
  for (let at = 0; at < input.length; at += pieceBytes) {
    stream.push(input.subarray(at, at + pieceBytes));
  }
  stream.end();
  return Buffer.concat(pieces);
}

function compressed(method: SnapshotCompression, plain: Buffer, pieceBytes: number): Buffer {
  const compress = compressor(method, (bytes) =>
    wait((resume) => resume(null, deflateRawSync(bytes, { finishFlush: constants.Z_SYNC_FLUSH }))),
  );
  const pieces: Buffer[] = [];

  for (let at = 0; at < plain.length; at += pieceBytes) {
    run(
      compress([plain.subarray(at, at + pieceBytes)], at + pieceBytes >= plain.length),
      (more) => pieces.push(...more),
      ({ message }) => expect.fail(message),
    );
  }

  return Buffer.concat(pieces);
}

/** A header, and runs of random bytes and of zeros. */
const content = fc
  .array(fc.nat(40_000), { maxLength: 4 })
  .map((sizes) =>
    Buffer.concat([
      snapshotHeader(),
      ...sizes.map((size, at) =>
        at % 2 === 0 ? new Random(size).bytes(size) : Buffer.alloc(size),
      ),
    ]),
  );
const pieceBytes = fc.oneof(fc.integer({ min: 7, max: 40 }), fc.integer({ min: 41, max: 100_000 }));

test.for(["none", "gzip", "snappy"] as const)(
  "%s gives the bytes back, wherever they are cut into pieces",
  async (method) => {
    await fc.assert(
      fc.property(content, pieceBytes, pieceBytes, (plain, written, read) => {
        const file = compressed(method, plain, written);
        return plain.equals(
          method === "gzip" ? gunzipSync(file) : through(decompressor, file, read),
        );
      }),
      { numRuns: 40 },
    );
  },
);

test("damage to snappy gives some bytes or a SnapshotError", () => {
  const whole = compressed(
    "snappy",
    Buffer.concat([snapshotHeader(), Buffer.alloc(900, "abc"), new Random(1).bytes(90)]),
    400,
  );

  for (let at = 0; at < whole.length; at++) {
    for (const value of [0, 0x7f, 0xfc, 0xff]) {
      try {
        through(
          decompressor,
          Buffer.from(whole).fill(value, at, Math.min(at + 5, whole.length)),
          100,
        );
      } catch (error) {
        expect(error).toBeInstanceOf(SnapshotError);
      }
    }
  }

  expect(() => through(decompressor, whole.subarray(0, -1), 100)).toThrow("ends");
});
