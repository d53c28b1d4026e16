/**
 * I9: a server's snapshot, updated with the log, equals the tree of the log; a snapshot of a
 * different tree is rejected.
 */
import { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { writeSnapshot } from "../../../harness/processes/disk/seeded-data-dir.ts";
import { makeZxid, type Zxid } from "../../../spec/vocabulary.ts";
import type { Txn } from "../../../src/common/protocol/txn.ts";
import { SNAPSHOT_HEADER_BYTES } from "../../../src/server/persistence/snapshot/snapshot-format.ts";
import { Database } from "../../../src/server/tree/database.ts";
import { historyOf } from "../../history/read-history.ts";
import { checkHistory } from "../check-history.ts";
import { type ServerLog, serverLogOf } from "../zxid-check/logs/server-log.ts";
import { HistoryWriter } from "./history-writer.ts";
import { create } from "./requests.ts";
import { logOf } from "./txns.ts";

const folder = mkdtempSync(join(tmpdir(), "snapshots-"));
afterAll(() => rmSync(folder, { recursive: true }));

function exampleRun(): HistoryWriter {
  const writer = new HistoryWriter();
  const one = writer.actor(1);
  const two = writer.actor(2);
  writer.answer(writer.ask(one, create("/a", "0", "persistent")));
  writer.answer(writer.ask(two, create("/e", "1", "ephemeral")));
  writer.answer(writer.ask(one, { op: "setData", args: { path: "/a", data: "x", version: -1 } }));
  writer.answer(writer.ask(two, { op: "getData", args: { path: "/a" } }));
  return writer;
}

/** A snapshot file with the tree after these txns, named after `zxid`. */
function snapshotOf(txns: readonly Txn[], zxid: Zxid): ServerLog["snapshots"][number] {
  const database = new Database({ extendedTypes: true });
  for (const txn of txns) database.apply(txn);
  const name = `snapshot.${zxid.toString(16)}`;
  const path = join(folder, `${name}-${txns.length}`);
  writeSnapshot(path, database);
  const { size } = statSync(path);
  expect(size).toBeGreaterThan(SNAPSHOT_HEADER_BYTES);
  return { name, size, zxid, compression: "none", read: () => readFileSync(path) };
}

function findings(writer: HistoryWriter, snapshot: ServerLog["snapshots"][number]): string[] {
  const log = { ...serverLogOf(1, [logOf(writer.txns)]), snapshots: [snapshot] };
  return checkHistory(historyOf(writer.lines), { logs: [log], tickTimeMs: 1000 }).violations.map(
    ({ property }) => property,
  );
}

test.each([3, 4, 5])("a snapshot after %i txns equals the tree of the log", (count) => {
  const writer = exampleRun();
  writer.end();
  const snapshot = snapshotOf(writer.txns.slice(0, count), makeZxid(1, count));
  expect(findings(writer, snapshot)).toEqual([]);
});

// Txns 1 and 3 create sessions, which are not part of the digest, so a snapshot without them cannot
// be detected.
test.each([2, 4, 5])("a snapshot without txn %i is rejected", (gone) => {
  const writer = exampleRun();
  writer.end();
  const txns = writer.txns.filter((_, at) => at !== gone - 1);
  const snapshot = snapshotOf(txns, makeZxid(1, writer.txns.length));
  expect(findings(writer, snapshot)).toEqual(["I9 snapshots restore the tree"]);
});
