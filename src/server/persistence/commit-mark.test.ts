/** The times of the files tell a server's own directory from a copy, which may be shorter. */
import { expect, test } from "vitest";
import { StorageHarness } from "../../../harness/in-memory/storage-harness.ts";
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { COMMIT_MARK_FILE, CommitMark, type HistoryFiles } from "./commit-mark.ts";
import type { StoredFile } from "./file-names.ts";
import { run } from "./job.ts";

type Times = Pick<StoredFile, "createdMs" | "modifiedMs" | "changedMs">;

const MARKED = 7 as Zxid;
const EARLIER = 1000;
const WRITTEN = 2000;
const LATER = 3000;

function filesWith(snapshot: Times, log: Times, markArea = "log"): HistoryFiles {
  const mark = { name: COMMIT_MARK_FILE, size: 76 };
  return {
    snapFiles: [
      { name: "snapshot.0", size: 1, ...snapshot },
      ...(markArea === "snap" ? [mark] : []),
    ],
    logFiles: [{ name: "log.1", size: 1, ...log }, ...(markArea === "log" ? [mark] : [])],
  };
}

/** The txn that these files must reach. */
function load(server: StorageHarness, mark: CommitMark, files: HistoryFiles): Zxid | undefined {
  let mustReach: Zxid | undefined;
  const loaded = (zxid: Zxid): void => {
    mustReach = zxid;
  };
  run(mark.load(files), loaded, ({ failure }) => expect.unreachable(failure.message));
  server.settle();
  return mustReach;
}

/** A server that has found these files at its start, and has written its mark at `WRITTEN`. */
function markedServer(files: HistoryFiles = filesWith({}, {})): StorageHarness {
  const server = StorageHarness.fresh();
  const mark = new CommitMark(server.storage.disk);
  load(server, mark, files);
  mark.write(MARKED, true, { monotonicMs: () => 0, wallMs: () => WRITTEN });
  server.settle();
  return server;
}

const mustReach = (server: StorageHarness, files: HistoryFiles) =>
  load(server, new CommitMark(server.storage.disk), files);

const UNTOUCHED = { modifiedMs: EARLIER, changedMs: EARLIER };
const MODIFIED = { modifiedMs: LATER, changedMs: LATER };
const ONLY_CHANGED = { modifiedMs: EARLIER, changedMs: LATER };

test.for<[what: string, snapshot: Times, log: Times]>([
  ["a truncated log", { createdMs: EARLIER }, { createdMs: EARLIER, ...MODIFIED }],
  ["a log that was replaced alone", { createdMs: EARLIER }, { createdMs: LATER }],
  ["a truncated log without a time of birth", UNTOUCHED, MODIFIED],
  ["such a log after a change of the owner", ONLY_CHANGED, MODIFIED],
])("the mark applies to %s", ([, snapshot, log]) => {
  expect(mustReach(markedServer(), filesWith(snapshot, log))).toBe(MARKED);
});

test.for<[what: string, times: Times]>([
  ["with a time of birth", { createdMs: LATER, ...ONLY_CHANGED }],
  ["that has kept its mtime", ONLY_CHANGED],
  ["with a new mtime", MODIFIED],
])("the mark does not apply to a copy %s", ([, times]) => {
  expect(mustReach(markedServer(), filesWith(times, times))).toBe(NO_ZXID);
});

test("the mark applies to the server's own files after its clock was set back", () => {
  const files = filesWith({ createdMs: LATER }, { createdMs: LATER });

  expect(mustReach(markedServer(files), files)).toBe(MARKED);
});

test("the mark of an earlier build, which lies beside the snapshots, applies too", () => {
  const server = StorageHarness.fresh();
  const digits = "7".padStart(16, "0");
  server.disk.put("snap", COMMIT_MARK_FILE, Buffer.from(`${digits} ${digits}\n`));

  expect(mustReach(server, filesWith({}, {}, "snap"))).toBe(MARKED);
});
