import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { SnapshotError } from "../../server/persistence/snapshot/snapshot-format.ts";
import { Random } from "../../testing/random.ts";
import { GunzipReader, withoutGzip } from "./gzip.ts";

const PLAIN = Buffer.concat([Buffer.alloc(600_000, "ZKSN"), new Random(1).bytes(100_000)]);
const PACKED = gzipSync(PLAIN);
const DAMAGED = [PACKED.subarray(0, -1), Buffer.from(PACKED).fill(0xff, 50_000, 50_005)];

async function readInPieces(file: Buffer, pieceBytes: number): Promise<Buffer> {
  const folder = mkdtempSync(join(tmpdir(), "zoetrope-gzip-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "file"), file);
  const reader = new GunzipReader(join(folder, "file"));
  const pieces = [await reader.read(pieceBytes)];
  while (pieces.at(-1)!.length === pieceBytes) pieces.push(await reader.read(pieceBytes));
  return Buffer.concat(pieces);
}

test.each([9999, 350_000, 2 ** 20])(
  "a file is read in pieces of %i bytes, and damage fails with zlib's code",
  async (size) => {
    expect(PLAIN.equals(await readInPieces(PACKED, size))).toBe(true);
    for (const file of DAMAGED) {
      await expect(readInPieces(file, size)).rejects.toMatchObject({
        code: expect.stringMatching(/^Z_/),
      });
    }
  },
);

test("an upload is decompressed only if it is gzip", async () => {
  const uploaded = (file: Buffer) =>
    buffer(withoutGzip(Readable.from([file.subarray(0, 1), file.subarray(1)])));
  for (const file of [PLAIN, PACKED]) expect(PLAIN.equals(await uploaded(file))).toBe(true);
  for (const file of DAMAGED) await expect(uploaded(file)).rejects.toThrow(SnapshotError);
});
