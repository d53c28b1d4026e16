/**
 * Starts with files that Apache ZooKeeper 3.8.0 wrote (apache-3.8.0/; the padding of its logs is
 * reduced to 64 bytes). They contain sessions, ACLs, ephemeral nodes, containers, TTLs, successful
 * and failed multis, and deletes. Apache reported 15 nodes, one of them ephemeral, and recovery
 * compares its digest after every txn.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { StorageHarness } from "../../../harness/in-memory/storage-harness.ts";
import { FakeDisk } from "../../testing/host/fake-disk.ts";
import { Random } from "../../testing/random.ts";

const FILES = join(import.meta.dirname, "fixtures/apache-3.8.0");
const LAST_ZXID = 0x18;
const CONFIG = { epochFiles: false };

function apacheDisk(): FakeDisk {
  const disk = new FakeDisk({ random: new Random(1) });
  for (const name of readdirSync(FILES)) {
    disk.put(name.startsWith("log.") ? "log" : "snap", name, readFileSync(join(FILES, name)));
  }
  return disk;
}

const text = (server: StorageHarness, path: string) => {
  const { tree } = server.database;
  const node = tree.get(path);
  return node === undefined ? null : tree.data(node)?.toString();
};

test("snapshot and log give the same tree as in Apache ZooKeeper", () => {
  const server = StorageHarness.started(apacheDisk(), CONFIG);

  expect(server.lastZxid).toBe(LAST_ZXID);
  expect(server.loggedCodes).toEqual(["REPLAYED"]);
  expect(server.replayed).toHaveLength(9);
  expect(server.database.nodeCount).toBe(15);

  // Without extendedTypesEnabled, the owner of the TTL node is read as a session, as in Apache
  // ZooKeeper.
  expect(server.database.ephemeralCount).toBe(2);

  expect(text(server, "/a")).toBe("three");
  expect(text(server, "/ünï")).toBe("dätä");
  expect(text(server, "/cont/child")).toBe("x");

  expect(text(server, "/tx")).toBeNull();
  expect(text(server, "/ty")).toBeNull();
  expect(text(server, "/e")).toBeNull();
  expect(text(server, "/a/s-0000000000")).toBeNull();
});

test("replaying all logs after the first snapshot gives the same tree", () => {
  const disk = apacheDisk();
  const whole = StorageHarness.started(disk.clone(), CONFIG);
  disk.remove("snap", "snapshot.f");
  const server = StorageHarness.started(disk, CONFIG);
  expect(server.loggedCodes).toEqual(["REPLAYED"]);
  expect(server.replayed).toHaveLength(LAST_ZXID);
  expect(server.treeState).toBe(whole.treeState);
});

test("a new snapshot of this tree is read back unchanged", () => {
  const server = StorageHarness.started(apacheDisk(), CONFIG);
  server.takeSnapshot();
  const again = server.restarted(CONFIG);
  expect(again.replayed).toEqual([]);
  expect(again.treeState).toBe(server.treeState);
});
