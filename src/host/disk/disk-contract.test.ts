/**
 * The real disk gives the answers of the simulated one (docs/host-contract.md). What is durable at
 * each answer is the subject of durability.test.ts.
 */
import { hash } from "node:crypto";
import { linkSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { diskScript, openRealDisk } from "../../../harness/hosts/disk-scripts.ts";
import { sleep } from "../../../harness/processes/until.ts";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";
import type { DiskInput } from "../../common/io/disk-io.ts";
import { COMMIT_MARK_FILE } from "../../server/persistence/commit-mark.ts";
import { FakeDisk, LOSES_UNSYNCED } from "../../testing/host/fake-disk.ts";
import { diskDirs } from "./disk.ts";

const summaryOf = (bytes: Buffer) => `${bytes.length} bytes with the hash ${hash("sha1", bytes)}`;

/** What a server relies on in an answer. */
function meaningOf(input: DiskInput) {
  if (input.type === "DISK_FAILED") return { id: input.id, code: input.code };

  const files = input.files?.map(({ name, size }) => `${name}: ${size} bytes`).sort();
  return { id: input.id, bytes: input.bytes && summaryOf(input.bytes), files };
}

function newDisk() {
  const dirs = diskDirs(temporaryDirectory(), temporaryDirectory());
  return { dirs, perform: openRealDisk(dirs) };
}

test.for([1, 2, 3, 4])("both disks give the same answers and files: seed %i", async (seed) => {
  const { dirs, perform } = newDisk();
  const simulated = new FakeDisk({ random: LOSES_UNSYNCED });
  const expected: DiskInput[] = [];
  simulated.attach((input) => expected.push(input));

  // The effects are started together, because the disk must keep their order for each name. Only a
  // listing may overtake other effects.
  const answers: Promise<DiskInput>[] = [];
  for (const effect of diskScript(seed, 150)) {
    const isListing = effect.type === "disk.list";
    if (isListing) await Promise.all(answers);
    answers.push(perform(effect));
    if (isListing) await Promise.all(answers);

    simulated.perform(effect);
    simulated.step();
  }
  expect((await Promise.all(answers)).map(meaningOf)).toEqual(expected.map(meaningOf));

  for (const area of ["snap", "log"] as const) {
    const files = simulated.files(area);
    expect(readdirSync(dirs[area]).sort()).toEqual([...files.keys()].sort());
    for (const [name, bytes] of files) {
      expect(summaryOf(readFileSync(join(dirs[area], name))), name).toBe(summaryOf(bytes));
    }
  }
});

// The simulated disk has neither hard links nor open files, so the rest is only for the real one.

const write = (file: string, offset: number, text: string) =>
  ({
    type: "disk.write",
    id: 1,
    area: "log",
    file,
    offset,
    bytes: [Buffer.from(text)],
    sync: true,
  }) as const;

test("a write that requires an unshared file does not change a backup of hard links", async () => {
  const { dirs, perform } = newDisk();
  await perform(write("epoch", 0, "1"));
  linkSync(join(dirs.log, "epoch"), join(dirs.log, "backup"));

  expect(await perform({ ...write("epoch", 0, "2"), requires: "unshared" })).toMatchObject({
    code: "ESTALE",
  });
  expect(readFileSync(join(dirs.log, "backup"), "utf8")).toBe("1");
});

test("a backup of hard links keeps its commit mark", async () => {
  const { dirs, perform } = newDisk();
  await perform(write("backup", 0, "1"));
  linkSync(join(dirs.log, "backup"), join(dirs.log, COMMIT_MARK_FILE));
  await perform(write(COMMIT_MARK_FILE, 0, "2"));

  expect(readFileSync(join(dirs.log, COMMIT_MARK_FILE), "utf8")).toBe("2");
  expect(readFileSync(join(dirs.log, "backup"), "utf8")).toBe("1");
});

// The scrubber looks at a snapshot while a new one with the same zxid gets its name. If the old
// file stayed open, the next recovery would read it with the size of the new one, and see damage.
test("a read beside a rename does not keep the replaced file open", async () => {
  const { dirs, perform } = newDisk();
  const area = "log";

  // It is a race, so it is tried often.
  for (let id = 2; id < 40; id++) {
    const file = `file.${id}`;
    await perform(write("next", 0, "new file"));
    writeFileSync(join(dirs.log, file), "old file");

    const read = { type: "disk.read", id, area, file, offset: 0, length: 3 } as const;
    const rename = { type: "disk.rename", id: 1, area, from: "next", to: file } as const;
    const renamed = perform(rename);
    await new Promise(setImmediate);
    await Promise.all([renamed, perform(read)]);

    expect(await perform(read)).toMatchObject({ bytes: Buffer.from("new") });
  }
});

// The scrubber reads a snapshot for minutes, and meanwhile looks at the same file to see that it is
// still there. It would take a failed read for a purge, and skip the rest of the file.
test("a gzip file can be read to its end, while plain reads open and close it", async () => {
  const { dirs, perform } = newDisk();
  await perform(write("other", 0, ""));
  writeFileSync(join(dirs.log, "file"), gzipSync("abcde"));

  const read = { type: "disk.read", id: 2, area: "log", file: "file", offset: 0 } as const;
  const expectLetter = async (offset: number, letter: string) =>
    expect(await perform({ ...read, offset, length: 1, gunzip: true })).toMatchObject({
      bytes: Buffer.from(letter),
    });
  await expectLetter(0, "a");

  // The disk closes a file that was read to its end,
  await perform({ ...read, length: 1000 });
  await expectLetter(1, "b");

  // or when many others are open,
  await perform({ ...read, length: 1 });
  for (let other = 0; other < 20; other++) await perform(write(`other.${other}`, 0, "x"));
  await expectLetter(2, "c");

  // or after a second.
  await perform({ ...read, length: 1 });
  await sleep(1200);
  await expectLetter(3, "d");
});

test("a missing file is not created by a write behind its beginning", async () => {
  expect(await newDisk().perform(write("log.1", 5, "x"))).toMatchObject({ code: "ENOENT" });
});

test("the open log cannot be read once it has been removed", async () => {
  const { dirs, perform } = newDisk();
  await perform({ ...write("log.1", 0, "txn"), requires: "new" });
  rmSync(join(dirs.log, "log.1"));

  const read = {
    type: "disk.read",
    id: 2,
    area: "log",
    file: "log.1",
    offset: 0,
    length: 3,
  } as const;
  expect(await perform(read)).toMatchObject({ code: "ENOENT" });
});
