import { randomBytes } from "node:crypto";
import {
  closeSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { DiskEffect, DiskInput } from "../../common/io/disk-io.ts";
import { diskDirs, NodeDisk } from "./disk.ts";

let root: string;
let disk: NodeDisk;
let inputs: DiskInput[];
let told: () => void;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "disk-"));
  inputs = [];
  told = () => {};
  disk = new NodeDisk(diskDirs(join(root, "data"), join(root, "logs")), (input) => {
    inputs.push(input);
    told();
  });
});
afterEach(async () => {
  await disk.close();
  rmSync(root, { recursive: true, force: true });
});

type Unnumbered = DiskEffect extends infer E
  ? E extends DiskEffect
    ? Omit<E, "id">
    : never
  : never;

/** Performs all effects at once and waits for all results, in the order of the effects. */
async function perform(...effects: Unnumbered[]): Promise<DiskInput[]> {
  const before = inputs.length;
  for (const [index, effect] of effects.entries()) {
    disk.perform({ ...effect, id: before + index } as DiskEffect);
  }
  await new Promise<void>((resolve) => {
    told = () => inputs.length === before + effects.length && resolve();
    told();
  });
  return inputs.slice(before).sort((a, b) => a.id - b.id);
}

const list = (area: "log" | "snap") => ({ type: "disk.list", area }) as const;
const write = (file: string, offset: number, text: string, sync = true, size?: number) =>
  ({
    type: "disk.write",
    area: "log",
    file,
    offset,
    bytes: [Buffer.from(text)],
    sync,
    ...(size === undefined ? {} : { size }),
  }) as const;
const read = (file: string, offset: number, length: number) =>
  ({ type: "disk.read", area: "log", file, offset, length }) as const;
const path = (file: string) => join(root, "logs", "version-2", file);

test("`list` creates the directory, and returns regular files with their sizes", async () => {
  expect(await perform(list("log"), list("snap"))).toMatchObject([{ files: [] }, { files: [] }]);
  await perform(write("log.1", 0, "abc"));
  writeFileSync(path("other"), "12345");
  const [listed] = await perform(list("log"));
  const time = expect.any(Number);
  const times = { createdMs: time, modifiedMs: time, changedMs: time };
  expect(listed).toMatchObject({ type: "DISK_DONE" });
  expect(
    listed?.type === "DISK_DONE" && [...(listed.files ?? [])].sort((a, b) => a.size - b.size),
  ).toEqual([
    { name: "log.1", size: 3, ...times },
    { name: "other", size: 5, ...times },
  ]);
});

test("reads return the right bytes at any offset up to the end of the file", async () => {
  await perform(list("log"));
  const content = Array.from({ length: 5000 }, (_, i) => `${i},`).join("");
  await perform(write("f", 0, content));

  const from = 77;
  const window = 8192;
  const seen: Buffer[] = [];
  for (let at = from; ; at += window) {
    const [answer] = await perform(read("f", at, window));
    const bytes = answer?.type === "DISK_DONE" ? answer.bytes : undefined;
    seen.push(bytes as Buffer);
    if ((bytes as Buffer).length < window) break;
  }

  expect(Buffer.concat(seen).toString()).toBe(content.slice(from));
});

test.for([
  { area: "log", buffers: 1 },
  // The second buffer is for the chunk that is read ahead.
  { area: "snap", buffers: 2 },
] as const)(
  "reads of a $area file use the memory that is given back",
  async ({ area, buffers }) => {
    const length = 2 ** 18;
    const content = randomBytes(5.5 * length);
    await perform(list(area));
    writeFileSync(join(root, area === "log" ? "logs" : "data", "version-2", "f"), content);

    const memory = new Set<ArrayBufferLike>();
    let spare: Buffer = Buffer.alloc(length - 1);
    for (let offset = 0; offset < content.length; offset += length) {
      const [answer] = await perform({ type: "disk.read", area, file: "f", offset, length, spare });
      if (answer?.type !== "DISK_DONE") expect.fail("The read has failed.");

      spare = answer.bytes!;
      memory.add(spare.buffer);
      expect(spare.equals(content.subarray(offset, offset + length))).toBe(true);
    }
    expect(memory.size).toBe(buffers);
  },
);

test("effects on one file are performed in order", async () => {
  await perform(list("log"));
  const effects: Unnumbered[] = [];
  for (let i = 0; i < 50; i++) {
    effects.push(write("f", i, String(i % 10), i % 5 === 0), read("f", 0, 100));
  }
  const answers = await perform(...effects);
  for (let i = 0; i < 50; i++) {
    const answer = answers[i * 2 + 1];
    expect(answer?.type === "DISK_DONE" && answer.bytes?.length).toBe(i + 1);
  }
});

test("several buffers are written one after the other", async () => {
  await perform(list("log"));
  await perform(write("f", 0, ""));
  await perform({
    type: "disk.write",
    area: "log",
    file: "f",
    offset: 2,
    bytes: ["a", "bc", "", "def"].map((text) => Buffer.from(text)),
    sync: true,
  });
  expect(readFileSync(path("f"))).toEqual(Buffer.from("\0\0abcdef"));
});

test("a file is extended without allocating blocks, and never becomes shorter", async () => {
  await perform(list("log"));
  await perform(write("f", 0, "abc", true, 8_000_000), write("f", 3, "def", true, 100));
  expect(statSync(path("f"))).toMatchObject({ size: 8_000_000 });
  expect(statSync(path("f")).blocks * 512).toBeLessThan(1_000_000);
  expect(readFileSync(path("f")).subarray(0, 7)).toEqual(Buffer.from("abcdef\0"));
});

test("a read ends where the file ends", async () => {
  await perform(list("log"));
  const [, tail, behind] = await perform(
    write("f", 0, "abcdef"),
    read("f", 4, 100),
    read("f", 100, 5),
  );
  expect(tail).toMatchObject({ bytes: Buffer.from("ef") });
  expect(behind).toMatchObject({ bytes: Buffer.alloc(0) });
});

test("rename replaces, truncate shortens, and remove can be repeated", async () => {
  await perform(list("log"));
  await perform(write("new", 0, "new"), write("old", 0, "old content"));
  await perform({ type: "disk.rename", area: "log", from: "new", to: "old" });
  expect(readdirSync(join(root, "logs", "version-2"))).toEqual(["old"]);
  // The name now refers to another file, so the old one must not be read any more.
  expect(await perform(read("old", 0, 100))).toMatchObject([{ bytes: Buffer.from("new") }]);
  await perform({ type: "disk.truncate", area: "log", file: "old", length: 1 });
  expect(readFileSync(path("old"), "utf8")).toBe("n");
  const gone = { type: "disk.remove", area: "log", file: "old" } as const;
  expect(await perform(gone, gone)).toMatchObject([{ type: "DISK_DONE" }, { type: "DISK_DONE" }]);
  expect(readdirSync(join(root, "logs", "version-2"))).toEqual([]);
});

test("a file that is created again after its removal is a new one", async () => {
  await perform(list("log"));
  await perform(write("f", 0, "first, and long"));
  await perform({ type: "disk.remove", area: "log", file: "f" }, write("f", 0, "2"));
  expect(readFileSync(path("f"), "utf8")).toBe("2");
});

test("failures have the error codes of the operating system", async () => {
  await perform(list("log"));
  // Every write to /dev/full fails with ENOSPC.
  symlinkSync("/dev/full", path("full"));

  const answers = await perform(read("nothing", 0, 1), write("full", 0, "x"), {
    type: "disk.rename",
    area: "log",
    from: "nothing",
    to: "f",
  });
  expect(answers.map((answer) => answer.type === "DISK_FAILED" && answer.code)).toEqual([
    "ENOENT",
    "ENOSPC",
    "ENOENT",
  ]);

  // Later effects on the same file are still performed.
  expect(await perform(write("f", 0, "x"))).toMatchObject([{ type: "DISK_DONE" }]);
});

test("many files are written and read without running out of descriptors", async () => {
  await perform(list("log"));
  const names = Array.from({ length: 100 }, (_, i) => `f${i}`);
  await perform(...names.map((name) => write(name, 0, name)));
  await perform(...names.map((name) => write(name, name.length, "!", true)));
  const answers = await perform(...names.map((name) => read(name, 0, 10)));
  expect(answers.map((answer) => answer.type === "DISK_DONE" && answer.bytes?.toString())).toEqual(
    names.map((name) => `${name}!`),
  );

  // A file gets the lowest free number, so the last of several is above nearly all open ones.
  const descriptors = Array.from({ length: 20 }, () => openSync(process.execPath, "r"));
  for (const fd of descriptors) closeSync(fd);
  expect(descriptors.at(-1)).toBeLessThan(120);
});

test("a handler of a result may start the next operation on the same file", async () => {
  await perform(list("log"));
  let next = 0;
  await new Promise<void>((resolve) => {
    told = () => {
      if (next === 20) return resolve();
      disk.perform({ ...write("f", next, "x"), id: 1000 + next });
      next++;
    };
    told();
  });
  expect(readFileSync(path("f"), "utf8")).toBe("x".repeat(20));
});

test("closing waits for the writes that are under way", async () => {
  await perform(list("log"));
  void perform(write("log.1", 0, "one"), write("log.1", 3, "two"));
  await disk.close();
  expect(readFileSync(join(root, "logs/version-2/log.1"), "utf8")).toBe("onetwo");
});

test.for([[], [""], ["", ""], ["", "a", ""]])(
  "parts are written also if they are empty: %#",
  async (texts) => {
    const bytes = texts.map((text) => Buffer.from(text));
    for (const area of ["snap", "log"] as const) {
      await perform(list(area));
      expect(await perform({ ...write("file", 0, ""), area, bytes })).toMatchObject([
        { type: "DISK_DONE" },
      ]);
      expect(await perform({ ...read("file", 0, 9), area })).toMatchObject([
        { bytes: Buffer.concat(bytes) },
      ]);
    }
  },
);

test.for(["snapshot.20000000000000", "snapshot.7fffffff00000001.gz", "log.20000000000001"])(
  "a listing does not pass over %s, whose zxid is too high",
  async (file) => {
    await perform({ type: "disk.write", area: "snap", file, offset: 0, bytes: [], sync: false });
    const [listed] = await perform({ type: "disk.list", area: "snap" });

    expect(listed).toMatchObject({ code: "EINVAL", message: expect.stringContaining(file) });
  },
);

test.for(["snapshot.fffffffffffffff6", "log.8000000000000000"])(
  "%s does not break a listing, because no txn has a negative zxid",
  async (file) => {
    await perform({ type: "disk.write", area: "snap", file, offset: 0, bytes: [], sync: false });
    const [listed] = await perform({ type: "disk.list", area: "snap" });

    expect(listed).not.toHaveProperty("code");
  },
);

test("a new log has its first bytes before it is padded", async () => {
  // This size cannot be set, so the write ends where a kill could end it.
  const log = { area: "log", file: "log.1", offset: 0, size: 2 ** 60 } as const;
  await perform({ type: "disk.write", ...log, bytes: [Buffer.from("ZKLG")], sync: true });

  expect(readFileSync(join(root, "logs", "version-2", "log.1"), "latin1")).toBe("ZKLG");
});
