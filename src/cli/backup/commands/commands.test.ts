import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { createTxn, StorageHarness } from "../../../../harness/in-memory/storage-harness.ts";
import { type Epoch, makeZxid } from "../../../../spec/vocabulary.ts";
import { Storage } from "../../../server/persistence/storage.ts";
import {
  backupCommand,
  compareCommand,
  cutCommand,
  forceNewEnsembleCommand,
  inspectCommand,
  purgeCommand,
  restoreCommand,
} from "./commands.ts";

/** Written by Apache ZooKeeper 3.8.0. */
const APACHE = join(import.meta.dirname, "../../../server/persistence/fixtures/apache-3.8.0");

const COMMANDS = {
  backup: backupCommand,
  compare: compareCommand,
  cut: cutCommand,
  force: forceNewEnsembleCommand,
  inspect: inspectCommand,
  purge: purgeCommand,
  restore: restoreCommand,
};

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "zoetrope-archive-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  cpSync(APACHE, join(directory, "server", "version-2"), { recursive: true });
});

async function run(command: keyof typeof COMMANDS, ...args: readonly string[]): Promise<string> {
  const lines: unknown[] = [];
  const take = (text: unknown, onWritten?: unknown): boolean => {
    lines.push(text);
    if (typeof onWritten === "function") onWritten();
    return true;
  };
  const spies = [process.stdout, process.stderr].map((stream) =>
    vi.spyOn(stream, "write").mockImplementation(take),
  );

  // A backup would leave its handlers of signals in this process.
  const handlers = vi.spyOn(process, "on").mockReturnValue(process);
  try {
    const exitCode = await COMMANDS[command](args.map((arg) => arg.replace("@", `${directory}/`)));
    return `${lines.join("").replaceAll(`${directory}/`, "@")}exit code ${exitCode}`;
  } finally {
    for (const spy of [...spies, handlers]) spy.mockRestore();
  }
}

test("inspect shows who wrote a node and when", async () => {
  expect(await run("inspect", "@server", "--node", "/a")).toBe(`\
2026-11-22T21:14:45.569Z  0x2  session 0x100005e54c80000 cxid 1  created 3 bytes "one"
2026-11-22T21:14:45.609Z  0x8  session 0x100005e54c80000 cxid 7  changed version 1, 3 bytes "two"
2026-11-22T21:14:45.621Z  0xc  session 0x100005e54c80000 cxid 11  changed version 2, 5 bytes "three"
exit code 0`);
  expect(await run("inspect", "@server", "--node", "/e")).toContain("deleted its session ended");
  expect(await run("inspect", "@server", "--node", "/none")).toBe(
    "No transaction in these logs wrote /none.\nexit code 1",
  );
});

test("inspect lists files, txns and nodes, compressed snapshots too", async () => {
  const files = await run("inspect", "@server");
  expect(files).toContain("snapshot.f  1124 bytes  10 nodes, 0 sessions, changes up to 0xf\n");
  expect(files).toContain("log.10  1787 bytes  9 transactions, 0x10 to 0x18, ");

  expect(await run("inspect", "@server/version-2/log.1")).toContain("multi that failed");
  expect(await run("inspect", "@server", "--txns")).toMatch(/ failed with NO[A-Z]+\n/);

  const folder = join(directory, "server", "version-2");
  writeFileSync(join(folder, "snapshot.f.gz"), gzipSync(readFileSync(join(folder, "snapshot.f"))));
  expect(await run("inspect", "@server/version-2/snapshot.f.gz")).toBe(
    await run("inspect", "@server", "--nodes", "--at", "0xf").then((text) =>
      text.replace("The tree at 0xf:\n", ""),
    ),
  );
});

test("a backup has the same nodes, and a restored directory has those of the chosen moment", async () => {
  expect(await run("backup", "--once", "@server", "@copy")).toContain("txns=24");
  expect(await run("compare", "@server", "@copy")).toContain(
    "The nodes are the same.\nexit code 0",
  );

  expect(
    await run("restore", "@copy", "--to", "@new", "--at", "2026-11-22T21:14:45.604Z"),
  ).toContain("The tree at 0x6 has");
  expect(await run("inspect", "@new", "--nodes")).toMatch(/\/empty /);

  expect(await run("restore", "@copy", "--to", "@new")).toContain(
    "is not empty: it contains snapshot.3e800000000.\nexit code 1",
  );

  const beyond = await run("restore", "@copy", "--to", "@other", "--at", "2026-11-23");
  expect(beyond).toMatch(
    /The logs end at 2026-11-22T21:14:55.106Z, before 2026-11-23.*\nexit code 1/,
  );
});

test("compare says which directory goes on after the compared moment", async () => {
  cpSync(APACHE, join(directory, "older", "version-2"), { recursive: true });
  expect(await run("compare", "@server", "@older")).not.toContain("later");

  rmSync(join(directory, "older", "version-2", "log.10"));
  const said = "@server has later transactions, up to 0x18: not compared.\n";
  expect(await run("compare", "@server", "@older")).toContain(said);
  expect(await run("compare", "@older", "@server")).toContain(said);
  expect(await run("compare", "@older", "@server", "--at", "0xf")).not.toContain("later");
});

test("compare works on a restored directory and its own backup", async () => {
  await run("restore", "@server", "--to", "@new");
  const text = await run("compare", "@new", "@server");

  expect(text).toContain("@new continues the history of @server with a restore at 0x3e800000000");
  expect(text).toContain("/e2  only in @server");
});

test("compare names the fork of two histories", async () => {
  // Apache's snapshot does not say who wrote it, but a replay of the whole log does.
  rmSync(join(directory, "server", "version-2", "snapshot.f"));
  await run("restore", "@server", "--to", "@new", "--at", "0x6");
  const text = await run("compare", "@new", "@server");

  expect(text).toContain("The histories fork after 0x6, the last transaction that both have.");
  expect(text).toMatch(/@new has a restore at 0x3e800000000 .* It has no change of a node/);
  expect(text).toMatch(/@server has 0x7 to .* by a standalone server.* Its last change/);
  expect(text).toMatch(/exit code 1$/);
});

test("every refusal is reported in one sentence", async () => {
  expect(await run("restore", "@server", "--to", "@new", "--dry-run")).toBe(
    "--dry-run can be used only with --into, not with --to.\nexit code 1",
  );
  writeFileSync(join(directory, "file"), "");
  expect(await run("backup", "--once", "@server", "@file")).toMatch(
    /^EEXIST: .* '@file'\nexit code 1$/,
  );
  expect(await run("restore", "@server", "--into", "127.0.0.1:1")).toMatch(
    /ConnectionLoss for \/ \(127\.0\.0\.1:1: connect ECONNREFUSED \S+\)\nexit code 1$/,
  );
});

test("compare lists nodes and their differences", async () => {
  const text = await run("compare", "@server/version-2/snapshot.0", "@server/version-2/snapshot.f");
  expect(text).toContain("/locked  only in @server/version-2/snapshot.f\n");
  expect(text).toMatch(/7 nodes differ\.\nexit code 1$/);
});

test("cut reports that no snapshot can be loaded", async () => {
  const folder = join(directory, "server", "version-2");
  for (const name of readdirSync(folder).filter((file) => file.startsWith("snapshot."))) {
    const bytes = readFileSync(join(folder, name));
    // The length of the first path of the tree.
    bytes.fill(0x58, bytes.indexOf("/zookeeper") - 4, bytes.indexOf("/zookeeper"));
    writeFileSync(join(folder, name), bytes);
  }

  expect(await run("cut", "@server")).toMatch(
    new RegExp(
      String.raw`^@server/version-2/snapshot\.f .*negative or too large.*\n` +
        String.raw`@server/version-2/snapshot\.0 .*negative or too large.*\n` +
        String.raw`No snapshot can be loaded\. .*from a backup\.\nexit code 1$`,
    ),
  );
});

test("cut reports the txns after the damage and keeps a copy of them", async () => {
  const log = join(directory, "server", "version-2", "log.10");
  const bytes = readFileSync(log);
  bytes[bytes.indexOf("/ttl")]! ^= 1;
  writeFileSync(log, bytes);

  expect(await run("cut", "@server")).toMatch(
    new RegExp(
      String.raw`^@server/version-2/log\.10 is corrupt at offset \d+.* ` +
        String.raw`The history is complete up to 0x11\. ` +
        String.raw`After that point there are 6 complete transactions, 0x13 to 0x18, .*\n` +
        String.raw`.*cut --after 0x11 @server\nexit code 1$`,
    ),
  );

  expect(await run("cut", "--after", "0x11", "@server")).toContain("exit code 0");
  expect(await run("cut", "@server")).toBe("No corruption was found.\nexit code 0");

  expect(
    readFileSync(join(directory, "server", "set-aside-after-0x11", "version-2", "log.10")),
  ).toEqual(bytes);
  expect(readdirSync(join(directory, "server", "version-2"))).toContain("snapshot.f");
});

test.for([
  "log.10.gz",
  "log.10.zst",
  "log.10 (1)",
  "log (1).10",
  "log.10.crdownload",
  "log.10.tmp",
  "Copy of log.10",
  "zk1_log.10",
  "LOG.10~",
  "logs.tar.gz",
  "snapshot.18.xz",
])("no command overlooks a file that is now named %s", async (name) => {
  const folder = join(directory, "server", "version-2");
  renameSync(join(folder, "log.10"), join(folder, name));

  for (const [command, ...args] of [
    ["restore", "--to", "@new"],
    ["backup", "@copy", "--once"],
    ["compare", "@server"],
    ["inspect"],
    ["cut"],
    ["purge", "-n", "3"],
  ] as const) {
    const text = await run(command, "@server", ...args);
    expect(text).toContain(`@server/version-2/${name} looks like a renamed`);
    expect(text).not.toContain("exit code 0");
  }
});

test("files that no recovery needs may have any name", async () => {
  const folder = join(directory, "server", "version-2");
  renameSync(join(folder, "log.1"), join(folder, "log.1.gz"));
  for (const name of [
    "snapshot.f.bak",
    "snapshot.18.tmp",
    "._log.10",
    "damaged-1-log.10",
    "notes",
  ]) {
    writeFileSync(join(folder, name), "");
  }

  expect(await run("restore", "@server", "--to", "@new")).toMatch(/^The tree at 0x18 .*code 0$/s);
  expect(await run("inspect", "@server/version-2/log.1.gz")).toMatch(/Unpack .*\nexit code 1$/);
});

test.for([
  ["a bad byte", (log: Buffer) => log.fill("X", log.indexOf("/ttl"), log.indexOf("/ttl") + 1)],
  ["compressed content", (log: Buffer) => gzipSync(log)],
] as const)("no command takes a log with %s for a shorter one", async ([, change]) => {
  const log = join(directory, "server", "version-2", "log.10");
  writeFileSync(log, change(readFileSync(log)));

  for (const [command, ...args] of [
    ["restore", "--to", "@new"],
    ["backup", "@copy", "--once"],
    ["backup", "@copy", "--once"],
    ["compare", "@server"],
    ["inspect"],
    ["inspect", "--txns"],
    ["inspect", "--nodes"],
    ["inspect", "--node", "/a"],
    ["force"],
    ["purge", "-n", "3"],
  ] as const) {
    const text = await run(command, "@server", ...args);
    expect(text).toMatch(/@server\/version-2\/log\.10 is (corrupt|not a valid)/);
    expect(text).not.toMatch(/exit code 0|Copied/);
  }

  expect(await run("restore", "@server", "--to", "@new", "--at", "0xf")).toContain("exit code 0");
});

test.for([
  ["is deleted", (log: string) => rmSync(log)],
  ["has another name", (log: string) => renameSync(log, join(log, "../notes"))],
  ["is cut short", (log: string) => truncateSync(log, 500)],
] as const)("no command accepts a backup whose newest log %s", async ([, change]) => {
  await run("backup", "--once", "@server", "@copy");
  cpSync(join(directory, "copy"), join(directory, "moved"), { recursive: true });
  change(join(directory, "moved/version-2/log.10"));

  for (const [command, ...args] of [
    ["restore", "--to", "@new"],
    ["backup", "@second", "--once"],
    ["compare", "@server"],
    ["inspect", "--txns"],
  ] as const) {
    const text = await run(command, "@moved", ...args);
    expect(text).toContain("0x18");
    expect(text).not.toContain("exit code 0");
  }
  expect(await run("restore", "@moved", "--to", "@new", "--at", "0xf")).toContain("exit code 0");

  // Earlier versions wrote no mark.
  rmSync(join(directory, "moved/version-2/lastCommitted"));
  expect(await run("restore", "@moved", "--to", "@old")).toContain("exit code 0");
});

test("a listing fails if a log that a server needs is missing", async () => {
  for (const name of ["snapshot.f", "log.1"]) rmSync(join(directory, "server/version-2", name));
  expect(await run("inspect", "@server", "--txns")).toMatch(/are missing .*\nexit code 1$/);
});

/**
 * Writes @member, with five logs of ten txns and a snapshot after each, and returns its folder.
 * With `receives`, the txns of the second log came from a leader as a snapshot instead.
 */
function writeMember({ receives = false } = {}): string {
  const server = StorageHarness.fresh();
  server.storage.epochs.writeEpoch("acceptedEpoch", 1 as Epoch);
  for (let round = 0; round < 5; round++) {
    const first = makeZxid(1, round * 10 + 1);
    if (receives && round === 1) {
      for (let at = 0; at < 10; at++) server.database.apply(createTxn(first + at).txn);
      server.storage.snapshots.storeReceivedTree();
      server.settle();
    } else {
      server.logDurably(first, first + 9);
      server.takeSnapshot();
    }
  }

  const folder = join(directory, "member/version-2");
  mkdirSync(folder, { recursive: true });
  for (const [name, bytes] of [...server.disk.files("snap"), ...server.disk.files("log")]) {
    writeFileSync(join(folder, name), bytes);
  }
  return folder;
}

test.for([
  ["is deleted", (log: string) => rmSync(log)],
  ["is cut short", (log: string) => truncateSync(log, 300)],
] as const)("listings and backups fail if a log in the middle %s", async ([, change]) => {
  change(join(writeMember(), "log.10000000b"));

  for (const [command, ...args] of [
    ["inspect"],
    ["inspect", "--txns"],
    ["backup", "@copy", "--once"],
  ] as const) {
    const text = await run(command, "@member", ...args);
    expect(text).toMatch(/and 0x100000015 in \S+ are missing.*exit code 1$/s);
    expect(text).not.toContain("Copied");
  }
});

test("a single log that is cut short is an error, unless it is the newest", async () => {
  const folder = writeMember();
  for (const name of ["log.10000000b", "log.100000029"]) truncateSync(join(folder, name), 300);
  const inspect = (name: string) => run("inspect", join(folder, name));

  expect(await inspect("log.10000000b")).toMatch(/ends too early\.\nexit code 1$/);
  expect(await inspect("log.100000001")).toMatch(/exit code 0$/);
  expect(await inspect("log.100000029")).toMatch(/exit code 0$/);
});

test("the gap before a leader's snapshot is named, but is no error", async () => {
  writeMember({ receives: true });

  expect(await run("backup", "@member", "@copy", "--once")).toMatch(/Copied.*exit code 0$/s);
  for (const place of ["@member", "@copy"]) {
    expect(await run("inspect", place, "--txns")).toMatch(/normal if .*\nexit code 0$/);
  }
});

test("a backup fails if it cannot copy anything", async () => {
  for (const name of ["snapshot.0", "snapshot.f"])
    rmSync(join(directory, "server/version-2", name));
  expect(await run("backup", "--once", "@server", "@copy")).toMatch(/is empty, .*exit code 1$/s);
});

test("a backup copies a snapshot that no txn follows yet", async () => {
  await run("cut", "--after", "0x18", "@server");

  expect(await run("backup", "--once", "@server", "@copy")).toContain("exit code 0");
  expect(await run("backup", "--once", "@server", "@copy")).toContain("lastZxid=0x3e800000000");
  expect(await run("inspect", "@copy", "--nodes")).toContain("The tree at 0x3e800000000");
});

test.for([
  ["restore", "@server", "--to", "@a", "--to", "@b"],
  ["restore", "@server", "--to", "@a", "--only", "/a", "--only", "/zookeeper"],
  ["restore", "@server", "--to", "@a", "--at", "0x3", "--at=0x6"],
  ["restore", "@server", "--to", "@a", "--counters", "skip", "--counters", "raise"],
  ["purge", "@server", "-n", "9", "--count", "3"],
  ["inspect", "@server", "--txns", "--nodes"],
  ["inspect", "@server", "--txns", "--node", "/a"],
  ["inspect", "@server/version-2/log.1", "--nodes"],
  ["inspect", "@server/version-2/snapshot.f", "--txns"],
  ["compare", "@server/version-2/snapshot.f", "@server/version-2/snapshot.f", "--at", "0x3"],
] as const)("%s does not skip an option: %#", async ([command, ...args]) => {
  expect(await run(command, ...args)).toMatch(/only once|only one of|only for a whole/);
});

test("a purge that keeps more because of a corrupt snapshot exits with 1", async () => {
  const folder = join(directory, "server", "version-2");
  const corrupt = readFileSync(join(folder, "snapshot.f")).fill(0xff, 100, 101);
  for (const zxid of ["c", "d", "e"]) writeFileSync(join(folder, `snapshot.${zxid}`), corrupt);

  expect(await run("purge", "@server", "-n", "3")).toMatch(/older files are kept.*exit code 1/s);
});

test("a command that does without a corrupt snapshot says so", async () => {
  truncateSync(join(directory, "server/version-2/snapshot.f"), 500);

  expect(await run("cut", "@server")).toMatch(/snapshot.f is not a usable .*\nNo cut is needed/);
  expect(await run("compare", "@server", "@server")).toContain("snapshot.f is not a usable");
});

test("an argument that would have no effect is rejected", async () => {
  expect(await run("restore", "@server/version-2/snapshot.0", "--to", "@new")).toContain(
    "is a single file",
  );
  expect(await run("inspect", "@server", "--txns", "--at", "0x6")).toContain("only with --nodes");
});

test("cut does not call the end of a log damaged that a running server is writing", async () => {
  const log = join(directory, "server", "version-2", "log.10");
  const whole = readFileSync(log);
  const partly = Buffer.from(whole);
  partly.fill(0, whole.indexOf("/ttl"), whole.indexOf("/ttl") + 4);
  writeFileSync(log, partly);

  // The write is completed between the command's two looks.
  const { recover } = Storage.prototype;
  const looks = vi.spyOn(Storage.prototype, "recover").mockImplementation(function (this: Storage) {
    if (looks.mock.calls.length === 2) writeFileSync(log, whole);
    recover.call(this);
  });
  onTestFinished(() => looks.mockRestore());

  expect(await run("cut", "@server")).toMatch(/^A server is writing to @server: .*\nexit code 0$/);
});

test("the operator can give the new epoch, but not one of the old history", async () => {
  expect(await run("restore", "@server", "--to", "@new", "--epoch", "0x20")).toContain(
    "begins at the zxid 0x2000000000,",
  );
  for (const epoch of ["32", "", "40.5", "soon", "2097151"]) {
    expect(await run("restore", "@new", "--to", "@other", "--epoch", epoch)).toMatch(
      /a number from 33 to .*\nexit code 1$/,
    );
  }
});

test("cut refuses a member of an ensemble", async () => {
  for (const name of ["myid", "version-2/currentEpoch"]) {
    writeFileSync(join(directory, "server", name), "1");
  }
  expect(await run("cut", "--after", "0x11", "@server")).toMatch(
    /run: zoetrope rejoin @server\nexit code 1$/,
  );
});

test("only the owner can read copies of the data", async () => {
  await run("backup", "--once", "@server", "@copy");
  await run("restore", "@copy", "--to", "@new");
  await run("cut", "--after", "0x11", "@server");

  const modeOf = (...path: string[]): number => statSync(join(directory, ...path)).mode & 0o777;
  for (const copy of ["copy", "new", "server/set-aside-after-0x11"]) {
    expect(modeOf(copy)).toBe(0o700);
    expect(modeOf(copy, "version-2")).toBe(0o700);
    const files = readdirSync(join(directory, copy, "version-2"));
    expect(new Set(files.map((name) => modeOf(copy, "version-2", name)))).toEqual(new Set([0o600]));
  }

  expect(modeOf("server/version-2/snapshot.3e800000000")).toBe(
    modeOf("server/version-2/snapshot.f"),
  );
});
