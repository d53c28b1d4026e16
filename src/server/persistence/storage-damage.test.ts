/** Damage on the disk is detected or harmless: a server never starts with different data. */
import { expect, test } from "vitest";
import {
  createTxn,
  StorageHarness,
  treeAfter,
} from "../../../harness/in-memory/storage-harness.ts";
import type { Zxid } from "../../../spec/vocabulary.ts";
import type { DiskArea } from "../../common/io/disk-io.ts";
import { FakeDisk } from "../../testing/host/fake-disk.ts";
import { Random } from "../../testing/random.ts";

/** Three txns in a log, and a snapshot at `snapshotAt` unless that is 0. */
function small(snapshotAt: number): StorageHarness {
  const server = StorageHarness.fresh({ epochFiles: false, preAllocSizeBytes: 64 });
  for (let zxid = 1; zxid <= 3; zxid++) {
    server.logDurably(zxid, zxid, 4);
    if (zxid === snapshotAt) server.takeSnapshot();
  }
  server.disk.kill();
  return server;
}

function restartedWith(
  server: StorageHarness,
  area: DiskArea,
  file: string,
  content: Buffer,
): StorageHarness {
  const disk = server.disk.clone();
  disk.put(area, file, content);
  return StorageHarness.started(disk, { epochFiles: false });
}

function flipped(bytes: Buffer, bit: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[bit >> 3] = copy[bit >> 3]! ^ (1 << (bit & 7));
  return copy;
}

/**
 * Restarts the server once for each byte of the file, with one bit of that byte flipped. Returns
 * how many of these changes stopped the start.
 */
function flipInEveryByte(
  server: StorageHarness,
  area: DiskArea,
  file: string,
): { detected: number; bytes: number } {
  const whole = server.disk.files(area).get(file)!;
  let detected = 0;

  for (let byte = 0; byte < whole.length; byte++) {
    const bit = (byte * 5) % 8;
    const again = restartedWith(server, area, file, flipped(whole, byte * 8 + bit));
    if (again.failure !== undefined) {
      detected++;
    } else {
      expect(again.treeState, `bit ${bit} of byte ${byte}`).toBe(server.treeState);
    }
  }

  return { detected, bytes: whole.length };
}

test("a flipped bit in a log prevents the start or changes nothing", () => {
  const { detected, bytes } = flipInEveryByte(small(0), "log", "log.1");
  // Version and dbid are not used, and padding that looks like the beginning of a record is cut
  // off.
  const harmless = 4 + 8 + 12;
  expect(bytes - detected).toBe(harmless);
});

test("a flipped bit in a length never makes a complete record look incomplete", () => {
  const server = small(0);
  const whole = server.disk.files("log").get("log.1")!;

  for (const at of [
    16,
    16 + (whole.length - 64 - 16) / 3,
    16 + (2 * (whole.length - 64 - 16)) / 3,
  ]) {
    for (let bit = 0; bit < 32; bit++) {
      expect(
        restartedWith(server, "log", "log.1", flipped(whole, (at + 8) * 8 + bit)).failure,
      ).toBe(`CORRUPT_RECORD log/log.1 ${at}`);
    }
  }
});

test("a flipped bit of the only snapshot stops the start", () => {
  const { detected, bytes } = flipInEveryByte(small(0), "snap", "snapshot.0");
  expect(detected).toBe(bytes);
});

test("after a flipped bit in the newest snapshot, an older one is used", () => {
  const { detected } = flipInEveryByte(small(2), "snap", "snapshot.2");
  expect(detected).toBe(0);
});

test("if a log is truncated at any position, the txns before it are restored", () => {
  const server = small(0);
  const whole = server.disk.files("log").get("log.1")!;
  const record = (whole.length - 64 - 16) / 3;
  for (let length = 0; length <= whole.length; length++) {
    const again = restartedWith(server, "log", "log.1", whole.subarray(0, length));
    const kept = Math.min(3, Math.max(0, Math.floor((length - 16) / record)));
    const txns = [1, 2, 3].slice(0, kept).map((zxid) => createTxn(zxid, 4).txn);
    expect(again.treeState, `${length} bytes`).toBe(treeAfter(txns));
  }
});

test("an old copy of a log does not bring back a txn that a leader has truncated", () => {
  const server = StorageHarness.fresh();
  server.logDurably(1, 3);
  const oldCopy = Buffer.from(server.disk.files("log").get("log.1")!);

  server.storage.truncate(2 as Zxid);
  server.settle();
  server.logDurably(0x1_0000_0001, 0x1_0000_0001);

  expect(restartedWith(server, "log", "log.1", oldCopy).failure).toMatch(/^LOG_GAP/);
});

test("a truncated snapshot is skipped", () => {
  const server = small(2);
  const whole = server.disk.files("snap").get("snapshot.2")!;
  let accepted = 0;

  for (let length = 0; length < whole.length; length++) {
    const again = restartedWith(server, "snap", "snapshot.2", whole.subarray(0, length));
    expect(again.treeState, `${length} bytes`).toBe(server.treeState);

    // A file that ends right after a seal is a valid snapshot without the later sections.
    if (again.loggedCodes.includes("SNAPSHOT_SKIPPED")) {
      expect(again.replayed).toEqual([1, 2, 3]);
    } else {
      accepted++;
    }
  }

  expect(accepted).toBeLessThanOrEqual(2);
});

test("a file of random bytes never leads to other data", () => {
  const random = new Random(5);
  const server = small(2);

  for (let round = 0; round < 300; round++) {
    // Not the last record: with a damaged length it can look like an unfinished write.
    const [area, file] = (
      ["log log.1", "snap snapshot.2", "snap snapshot.0"][round % 3] as string
    ).split(" ");
    const content = Buffer.from(server.disk.files(area as DiskArea).get(file!)!);
    const from = random.below(content.length);
    const to = Math.min(content.length, from + 1 + random.below(40));
    for (let at = from; at < to; at++) content[at] = random.below(256);

    const again = restartedWith(server, area as DiskArea, file!, content);
    if (again.failure === undefined) {
      expect(again.treeState, `${file} ${from}-${to}`).toBe(server.treeState);
    }
  }
});

test("the simulated disk loses and tears unsynced writes", () => {
  const outcomes = new Set<string>();

  for (let seed = 0; seed < 200; seed++) {
    const disk = new FakeDisk({ random: new Random(seed) });
    disk.perform({
      type: "disk.write",
      id: 1,
      area: "log",
      file: "f",
      offset: 0,
      bytes: [Buffer.from("abc")],
      sync: true,
    });
    disk.step();

    disk.perform({
      type: "disk.write",
      id: 2,
      area: "log",
      file: "f",
      offset: 3,
      bytes: [Buffer.from("de")],
      sync: false,
    });
    disk.perform({
      type: "disk.write",
      id: 3,
      area: "log",
      file: "new",
      offset: 0,
      bytes: [Buffer.from("x")],
      sync: false,
    });

    while (disk.step());
    disk.crash();
    outcomes.add(`${disk.files("log").get("f")} ${disk.files("log").get("new") ?? "gone"}`);
  }

  expect([...outcomes].sort()).toEqual([
    "abc ",
    "abc gone",
    "abc x",
    "abcd ",
    "abcd gone",
    "abcd x",
    "abcde ",
    "abcde gone",
    "abcde x",
  ]);
});

test("the beginning of a record that no server would write is damage, not an unfinished write", () => {
  const server = small(0);
  const whole = server.disk.files("log").get("log.1")!;
  const last = 16 + (2 * (whole.length - 64 - 16)) / 3;
  const torn = whole.subarray(0, last + 40);
  expect(restartedWith(server, "log", "log.1", torn).lastZxid).toBe(2);
  // The upper half of a checksum is zero, and a length is positive.
  for (const bit of [0, 31, 8 * 8 + 7]) {
    expect(restartedWith(server, "log", "log.1", flipped(torn, last * 8 + bit)).failure).toBe(
      `CORRUPT_RECORD log/log.1 ${last}`,
    );
  }
});
