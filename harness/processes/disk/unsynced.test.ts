import { expect, test } from "vitest";
import { renamedUnsynced, unsyncedChanges, unsyncedWrites } from "./unsynced.ts";

const log = "/d/log.1";

test("a write is durable after a later sync has returned", () => {
  const notes = [
    `10  pwrite64(18<${log}>, ""..., 100, 16) = 100`,
    `11  fdatasync(18<${log}>) = 0`,
    `10  pwrite64(18<${log}>, ""..., 50, 116) = 50`,
  ].join("\n");
  expect(unsyncedWrites(notes)).toEqual([{ file: log, offset: 116, length: 50 }]);
});

test("a sync does not cover writes that began after it", () => {
  const notes = [
    `10  pwrite64(18<${log}>, ""..., 100, 16) = 100`,
    `11  fdatasync(18<${log}> <unfinished ...>`,
    `10  pwrite64(18<${log}>, ""..., 50, 116) = 50`,
    "11  <... fdatasync resumed>)            = 0",
  ].join("\n");
  expect(unsyncedWrites(notes)).toEqual([{ file: log, offset: 116, length: 50 }]);
});

test("a sync that failed or was interrupted by the kill covers nothing", () => {
  const notes = [
    `10  pwritev(18<${log}>, [{iov_base=""..., iov_len=60}, {iov_base=""..., ` +
      "iov_len=40}], 2, 16) = 100",
    `11  fdatasync(18<${log}>) = -1 EIO (Input/output error)`,
    `12  fsync(18<${log}> <unfinished ...>`,
    "12  <... fsync resumed>)                = ?",
    "12  +++ killed by SIGKILL +++",
  ].join("\n");
  expect(unsyncedWrites(notes)).toEqual([{ file: log, offset: 16, length: 100 }]);
});

test("an interrupted write is counted with its own offset and length", () => {
  const notes = [
    `10  pwrite64(18<${log}>, ""..., 100, 16 <unfinished ...>`,
    `11  fsync(19</d/snapshot.0>) = 0`,
    "10  <... pwrite64 resumed>)             = 100",
  ].join("\n");
  expect(unsyncedWrites(notes)).toEqual([{ file: log, offset: 16, length: 100 }]);
});

test("a write through a synchronous descriptor is durable when it returns, and not before", () => {
  const notes = [
    `10  openat(AT_FDCWD, "${log}", O_WRONLY|O_DSYNC|O_CLOEXEC) = 20<${log}>`,
    `10  pwrite64(20<${log}>, ""..., 100, 16) = 100`,
    `11  openat(AT_FDCWD, "/d/other", O_RDWR|O_CLOEXEC) = 21</d/other>`,
    `11  pwrite64(21</d/other>, ""..., 7, 0) = 7`,
    `10  pwrite64(20<${log}>, ""..., 50, 116 <unfinished ...>`,
    "10  <... pwrite64 resumed>)             = ?",
  ].join("\n");
  expect(unsyncedWrites(notes)).toEqual([
    { file: "/d/other", offset: 0, length: 7 },
    { file: log, offset: 116, length: 50 },
  ]);
});

test.for([
  'mkdir("/d/x", 0750)',
  'mkdirat(AT_FDCWD</home>, "/d/x", 0750)',
  'unlink("/d/x")',
  'openat(AT_FDCWD</home>, "/d/x", O_RDWR|O_CREAT, 0644)',
])("the name of %s is durable only after a sync of its directory", (call) => {
  const notes = `10  ${call} = 0\n10  fsync(3</d/x>) = 0`;

  expect(unsyncedChanges(notes)).toEqual(["the name /d/x"]);
  expect(unsyncedChanges(`${notes}\n10  fsync(4</d>) = 0`)).toEqual([]);
});

test("unsynced content follows its file through a rename", () => {
  const notes = [
    '10  write(3</d/x.tmp>, ""..., 5) = 5',
    '10  rename("/d/x.tmp", "/d/x") = 0',
    "10  fsync(4</d>) = 0",
  ].join("\n");

  expect(unsyncedChanges(notes)).toEqual(["the content of /d/x"]);
  expect(renamedUnsynced(notes)).toEqual(["/d/x"]);
});
