import { expect, test } from "vitest";
import { formatReport, reportOn } from "./report.ts";
import { parseSrvr, vitalsIn } from "./server-state.ts";

const srvr = (mode: string, zxid: string) =>
  "Zookeeper version: 3.9.4-7246445ec281f3dbf53dc54e970c914f39713903, built on 2025-08-19\n" +
  `Connections: 3\nOutstanding: 0\nZxid: ${zxid}\nMode: ${mode}\nNode count: 5\n`;
const NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n";

const finding = (answer: string, at: number) => ({
  ...parseSrvr(answer),
  address: `zk${at + 1}:2181`,
  alarms: null,
});
const alarmsIn = (metrics: string) => vitalsIn(metrics)?.alarms ?? null;
const report = (...answers: string[]) => reportOn(answers.map(finding));

test("the table has a row for each server, and the problems below", () => {
  const answers = [srvr("leader", "0x20000000a"), srvr("follower", "0x200000007"), NOT_SERVING];
  expect(formatReport(report(...answers))).toBe(`\
SERVER    ROLE         EPOCH  ZXID         LAG  CLIENTS  MEMORY  TREE  ALARMS  VERSION
zk1:2181  leader           2  0x20000000a    0        2       -     -  -       ZooKeeper 3.9.4
zk2:2181  follower         2  0x200000007    3        2       -     -  -       ZooKeeper 3.9.4
zk3:2181  not serving      -  -              -        -       -     -  -       -

zk3:2181 has no leader, or has not received the leader's data yet.`);
});

test.each([
  ["of an earlier epoch", "0x200000001", "0x100000009", null],
  ["whose leader has not written yet", "0x200000000", "0x100000009", 0],
  ["of a later epoch", "0x200000001", "0x300000000", null],
  ["that has answered later than the leader", "0x200000001", "0x200000005", 0],
  ["with a zxid above 2^53", "0x7000000000000003", "0x7000000000000002", 1],
])("the lag of a follower %s", (_, leader, follower, lag) => {
  expect(report(srvr("leader", leader), srvr("follower", follower)).servers[1]!.lag).toBe(lag);
});

test.each([
  ["a standalone server", "healthy", [srvr("standalone", "0x1")]],
  ["a follower whose leader was not asked", "healthy", [srvr("follower", "0x1")]],
  ["two leaders", "degraded", [srvr("leader", "0x1"), srvr("leader", "0x1")]],
  ["a member that runs alone", "degraded", [srvr("follower", "0x1"), srvr("standalone", "0x1")]],
  ["another program", "degraded", [srvr("leader", "0x1"), "HTTP/1.1 400 Bad Request"]],
  ["servers without a quorum", "unavailable", [srvr("read-only", "0x1"), NOT_SERVING]],
  ["a refusal", "unavailable", ["srvr is not executed because it is not in the whitelist.\n"]],
])("%s: %s", (_, health, answers) => {
  expect(report(...answers).health).toBe(health);
});

test("an alarm is a problem", () => {
  const alarms = alarmsIn("znode_count 5\nzoetrope_disk_full 1\nzoetrope_disk_stalled 1\n");
  expect(reportOn([{ ...finding(srvr("leader", "0x1"), 0), alarms }])).toMatchObject({
    health: "degraded",
    problems: [expect.stringContaining("zk1:2181 reports the alarms DiskFull.")],
  });
});

test("alarms are read from mntr too, and are unknown if that is refused", () => {
  expect(alarmsIn("zk_znode_count\t5\nzk_digest_mismatches_count\t0\n")).toEqual([]);
  expect(alarmsIn("zk_znode_count\t5\nzk_digest_mismatches_count\t2\n")).toEqual([
    "ReplicaDiverged",
  ]);
  expect(alarmsIn("mntr is not executed because it is not in the whitelist.\n")).toBeNull();
});

test("a server cannot send commands to the terminal", () => {
  expect(formatReport(report(srvr("\x1b[2J", "0x1")))).toContain("\\u001b[2J");
});

test.each([
  [400, 100, []],
  [410, 100, ["MemoryFull"]],
  [400, 103, ["TreeNearlyFull"]],
  [400, 128, ["TreeFull"]],
])("%d of 512 MiB with a tree of %d of 128 MiB raises %j", (process, tree, alarms) => {
  const gauges = {
    znode_count: 5,
    process_memory_bytes: process * 2 ** 20,
    process_memory_limit_bytes: 512 * 2 ** 20,
    tree_memory_bytes: tree * 2 ** 20,
    tree_memory_limit_bytes: 128 * 2 ** 20,
  };
  const lines = Object.entries(gauges).map(([name, value]) => `${name} ${value}`);
  const vitals = vitalsIn(lines.join("\n"))!;
  expect(vitals.alarms).toEqual(alarms);

  const table = formatReport(reportOn([{ ...finding(srvr("leader", "0x1"), 0), ...vitals }]));
  expect(table).toContain(`${process}/512 MiB  ${tree}/128 MiB`);
});
