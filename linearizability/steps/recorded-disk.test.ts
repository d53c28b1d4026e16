import { expect, test, vi } from "vitest";
import type { DiskEffect, DiskInput } from "../../src/common/io/disk-io.ts";
import { RecordedDisk } from "./recorded-disk.ts";

const AT = { area: "log", file: "log.1" } as const;

const write = (offset: number, text: string) =>
  ({ type: "disk.write", ...AT, offset, bytes: [Buffer.from(text)], sync: true }) as const;

/** A disk whose file has the text "abc". */
function diskWithFile() {
  const disk = new RecordedDisk();
  let id = 0;
  const ask = (effect: object) => disk.requested({ ...effect, id: ++id } as DiskEffect);
  const done = (effect: object, result: object = {}) => {
    ask(effect);
    disk.answered({ type: "DISK_DONE", id, ...result } as DiskInput);
  };

  done(write(0, "abc"));
  return {
    disk,
    ask,
    done,
    read: (text: string) =>
      done({ type: "disk.read", ...AT, offset: 0, length: 100 }, { bytes: Buffer.from(text) }),
    content: (file: string = AT.file) => disk.durable("log", file)?.whole().toString(),
  };
}

test("a write counts only when its result has arrived", () => {
  const { ask, content } = diskWithFile();
  ask(write(3, "def"));

  expect(content()).toBe("abc");
});

test.for(["abc", "abcd", "abcdef"])("of a killed process's write, a read shows %s", (found) => {
  const { disk, ask, read, content } = diskWithFile();
  ask(write(3, "def"));
  disk.processEnded();
  read(found);

  expect(content()).toBe(found);
});

test("a read adds nothing that the server has not written", () => {
  const { read, content } = diskWithFile();
  read("abcdef");

  expect(content()).toBe("abc");
});

test.for([
  ["a", "a"],
  ["a\0\0\0", "a"],
  ["abc", "abc"],
])("after an uncertain truncation, the read %j means %j", ([found, expected]) => {
  const { disk, ask, read, content } = diskWithFile();
  ask({ type: "disk.truncate", ...AT, length: 1 });
  disk.processEnded();
  read(found!);

  expect(content()).toBe(expected);
});

test.for(["log.1", "log.2"])("after an uncertain rename, a listing shows %s", (name) => {
  const { disk, ask, done } = diskWithFile();
  ask({ type: "disk.rename", area: "log", from: "log.1", to: "log.2" });
  disk.processEnded();
  done({ type: "disk.list", area: "log" }, { files: [{ name, size: 3 }] });

  expect([...disk.files("log").keys()]).toEqual([name]);
});

test("a listing without the epoch files shows that the disk was emptied", () => {
  const { disk, done, content } = diskWithFile();
  disk.emptied = vi.fn();
  done({ ...write(0, "1"), area: "snap", file: "acceptedEpoch" });
  disk.processEnded();
  done({ type: "disk.list", area: "snap" }, { files: [] });

  expect(disk.emptied).toHaveBeenCalledOnce();
  expect(content()).toBeUndefined();
});
