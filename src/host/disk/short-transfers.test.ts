/** The kernel may read or write fewer bytes than it is asked to, for example on a full disk. */
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { openRealDisk } from "../../../harness/hosts/disk-scripts.ts";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";
import { diskDirs } from "./disk.ts";

/** Even a short direct write consists of whole blocks. */
const MAX_BYTES = 4096;

type Transfer = [bytes: Buffer, from: number, length: number, position: number];

/** A single part is not copied, because a direct write needs its aligned memory. */
function firstBlockOf(parts: Buffer[]): Buffer[] {
  return [(parts.length === 1 ? parts[0] : Buffer.concat(parts)).subarray(0, MAX_BYTES)];
}

/** Replaces Node's functions by ones that transfer one block at most, until the test ends. */
async function shortenTransfers(): Promise<void> {
  const handle = await open(process.execPath);
  await handle.close();
  const prototype = Object.getPrototypeOf(handle);
  const { read } = prototype;
  const { writev } = fs;

  const shortened = ([bytes, from, length, position]: Transfer): Transfer => [
    bytes,
    from,
    Math.min(length, MAX_BYTES),
    position,
  ];
  vi.spyOn(prototype, "read").mockImplementation(function (this: FileHandle, ...args: unknown[]) {
    return read.apply(this, shortened(args as Transfer));
  });
  vi.spyOn(fs, "writev").mockImplementation((fd, parts, position, done) =>
    writev(fd, firstBlockOf(parts), position, done),
  );
  syncBuiltinESMExports();

  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
}

test.for([undefined, 2 ** 17])(
  "short reads and writes are continued; preallocated: %s",
  async (size) => {
    const dirs = diskDirs(temporaryDirectory(), temporaryDirectory());
    const perform = openRealDisk(dirs);
    await shortenTransfers();

    // From the third write on, an appender takes over.
    const content = randomBytes(50_000);
    const { length } = content;
    const file = { id: 1, area: "log", file: "log.1" } as const;
    const write = { ...file, type: "disk.write", sync: true } as const;
    await perform({
      ...write,
      offset: 0,
      size,
      bytes: [content.subarray(0, 5000), content.subarray(5000, 10_000)],
    });
    for (let offset = 10_000; offset < length; offset += 10_000) {
      const group = content.subarray(offset, offset + 10_000);
      await perform({ ...write, offset, bytes: [group.subarray(0, 12), group.subarray(12)] });
    }

    const stored = fs.readFileSync(join(dirs.log, "log.1")).subarray(0, length);
    const answer = await perform({ ...file, type: "disk.read", offset: 0, length });
    expect(stored.equals(content), "the file is right").toBe(true);
    expect("bytes" in answer && answer.bytes?.equals(content), "the answer is right").toBe(true);
  },
);
