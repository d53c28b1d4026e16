import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, afterEach, beforeEach, expect, test, vi } from "vitest";
import { SAVED_AS } from "../../../harness/fixtures/saved-files.ts";
import { explainCommand } from "./command.ts";

const folder = mkdtempSync(join(tmpdir(), "zoetrope-explain-"));
let out = "";
let error = "";

beforeEach(() => {
  out = "";
  error = "";
  vi.spyOn(process.stdout, "write").mockImplementation((text) => {
    out += String(text);
    return true;
  });
  vi.spyOn(process.stderr, "write").mockImplementation((text) => {
    error += String(text);
    return true;
  });
});
afterEach(() => vi.restoreAllMocks());
afterAll(() => rmSync(folder, { recursive: true }));

const HEADER =
  '[1,"server",{"format":1,"self":1,"standalone":false,"kind":"participant",' +
  '"forceSync":true,"beganMs":1000,"quorum":{"voters":[1,2,3]}}]\n';
const file = (name: string, text: string | Buffer): string => {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
};

test("missing traces are listed, and an incomplete last line is accepted", async () => {
  expect(await explainCommand([file("one", `${HEADER}[2,"step","peer","rec`)])).toBe(0);
  expect(out).toBe(
    "These files do not show who was the leader.\n" +
      "The traces or logs of servers 2, 3 are missing, so some causes may be unknown.\n",
  );
});

test.for([
  [[], "Missing required argument 'files'."],
  [["--loud", "x"], "Unknown option '--loud'"],
  [["/no/such/file"], "/no/such/file cannot be read: ENOENT"],
] as const)("%j is reported in one sentence with exit code 2", async ([args, sentence]) => {
  expect(await explainCommand(args)).toBe(2);
  expect(error).toContain(sentence);
});

test("a file with an invalid line is named with its line number", async () => {
  const wrong = file("wrong", `${HEADER}[2,"step",]\n`);
  expect(await explainCommand([wrong])).toBe(2);
  expect(error).toBe(`${wrong}:2: field [2]: the text is not valid JSON\n`);
  expect(await explainCommand([file("empty", "")])).toBe(2);
});

const recorded = (name: string): string =>
  fileURLToPath(new URL(`./fixtures/${name}.log`, import.meta.url));

test("logs are recognised and combined with a trace in the order of time", async () => {
  const trace = file(
    "trace",
    HEADER.replace('"beganMs":1000', `"beganMs":${Date.parse("2026-12-24T13:03:10Z")}`),
  );

  expect(
    await explainCommand([trace, recorded("zoetrope-outages-2"), recorded("zoetrope-outages-3")]),
  ).toBe(0);
  const lines = out.trimEnd().split("\n");
  expect(lines).toContain("2026-12-24T13:03:42.919Z  No leader for 3.0 s: the reason is unknown.");
  expect(lines).toEqual([...lines].sort());
});

test("--json prints one object per finding", async () => {
  expect(await explainCommand(["--json", recorded("apache-troubles-2")])).toBe(0);

  const findings = out
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as object);
  expect(findings).toContainEqual(
    expect.objectContaining({
      kind: "full disk",
      server: 2,
      text: "The disk of server 2 is full.",
    }),
  );
});

test("a file that is neither a trace nor a log is named", async () => {
  const other = file("other", "Dear diary,\n2026-12-24 10:00:00,000 nothing happened\n");
  expect(await explainCommand([other, recorded("apache-outages-1")])).toBe(2);
  expect(error).toBe(
    `${other} cannot be read: it is neither a trace nor a log of Zoetrope or Apache ZooKeeper\n`,
  );
});

test.for([
  [
    "full-leader",
    5,
    "No leader for 286 ms: " +
      "server 5, the leader, could not write because its disk hung or was full.",
  ],
  [
    "vanished-leader",
    3,
    "No leader for 684 ms: server 2, the leader, was cut off from the others.",
  ],
] as const)(
  "a leader that a quorum has given up is explained: %s",
  async ([name, servers, sentence]) => {
    const logs = Array.from({ length: servers }, (_, at) => recorded(`zoetrope-${name}-${at + 1}`));
    expect(await explainCommand(logs)).toBe(0);
    expect(out).toContain(sentence);
  },
);

test("a hanging disk, an election by heartbeats and a stalled synchronization are told", async () => {
  const lines = [
    "INFO  Zoetrope 0.1.0 starts server=1 voters=[1,2,3]",
    "ERROR The disk hangs: a write has not ended. code=DISK_STALLED sinceMs=2500",
    "ERROR Nobody can lead: only this server reaches a quorum. code=HISTORY_ELSEWHERE ahead=[2]",
    "INFO  heartbeats have decided the election leader=2",
    "ERROR The leader's heartbeats arrive, but its data does not. code=SYNC_STALLED leader=2",
    "ERROR The leader's heartbeats arrive, but its data does not. code=SYNC_STALLED leader=3",
  ];

  await explainCommand([
    file("gray", lines.map((line, at) => `2026-12-26T13:00:0${at}.000Z ${line}\n`).join("")),
  ]);

  for (const text of [
    "The disk of server 1 hangs.",
    "only server 1 reaches a quorum",
    "choose server 2 as its leader",
    "its leader, server 2, but not",
    "its leader, server 3, but not",
  ]) {
    expect(out).toContain(text);
  }
});

test("damage and its repair are told", async () => {
  const lines = [
    "INFO  Zoetrope 0.1.0 starts server=1 voters=[1,2,3]",
    "ERROR log/log.1 is corrupt at offset 16. " +
      "code=DAMAGED cause=CORRUPT_RECORD file=log/log.1 offset=16",
    "WARN  The damaged snapshots and logs have been renamed. code=SET_ASIDE files=2",
    "ERROR The checksum of snap/snapshot.0 does not match. " +
      "code=SCRUB_FOUND_DAMAGE cause=BAD_SNAPSHOT",
    "ERROR After txn 0x5, the digest differs. code=DAMAGED cause=TREE_DIFFERS file=snap offset=0",
  ];

  await explainCommand([
    file("rot", lines.map((line, at) => `2026-12-26T13:00:0${at}.000Z ${line}\n`).join("")),
  ]);

  for (const words of [
    "files of server 1 are corrupt",
    "renamed its corrupt files",
    "from memory",
    "differs from that",
  ]) {
    expect(out).toContain(words);
  }
});

/** The output for the logs of three servers, after a change of each file. */
async function explained(set: string, change: (text: string, name: string) => string | Buffer) {
  const files = [1, 2, 3].map((id) => {
    const name = `${set}-${id}.log`;
    const text = readFileSync(new URL(`fixtures/${name}`, import.meta.url), "utf8");
    return file(name, change(text, name));
  });

  out = "";
  expect(await explainCommand(files), error).toBe(0);
  return out;
}

const prefixed =
  (prefix: (number: number, name: string) => string) => (text: string, name: string) =>
    text
      .split("\n")
      .map((line, at) => prefix(at + 1, name) + line)
      .join("\n");
const nanoseconds = (number: number) => `2027-01-07T10:00:00.${String(number).padStart(9, "0")}Z `;

test.for([
  ...SAVED_AS,
  ["kubectl logs --timestamps", prefixed(nanoseconds)],
  ["kubectl logs --prefix --timestamps", prefixed((at) => `[pod/zk-0/zk] ${nanoseconds(at)}`)],
  [
    "journalctl -o short-precise",
    prefixed((at) => `Dec 24 12:00:00.${100_000 + at} h java[${at}]: `),
  ],
  ["Docker Desktop's times", prefixed((at) => `2026-12-24 12:00:${10 + (at % 50)} `)],
  ["colours", (text: string) => text.replace(/INFO|WARN/g, "\u001b[34m$&\u001b[0m")],
  ["grep -n", prefixed((number) => `${number}:`)],
  ["grep -Hn", prefixed((number, name) => `${name}:${number}:`)],
  ["cat -n", prefixed((number) => `${String(number).padStart(6)}\t`)],
] as const)("logs with %s give the same report", async ([, change]) => {
  for (const set of ["apache-outages", "apache-troubles", "zoetrope-outages"]) {
    expect(await explained(set, change), set).toBe(await explained(set, (text) => text));
  }
});

const inKafkasFormat = (text: string) =>
  text.replace(
    /^(\S+ \S+) (?:\[myid:\d*\] )?- (\w+) +\[.*?@\d+\] - (.*)$/gm,
    "[$1] $2 $3 (org.apache.zookeeper.server.Some)",
  );

test("the logs of Kafka's ZooKeeper show the same outages, and no other cause", async () => {
  const outagesIn = (report: string) => report.match(/^.*No leader for.*$/gm)!;
  const expected = outagesIn(await explained("apache-outages", (text) => text));
  const found = outagesIn(await explained("apache-outages", inKafkasFormat));

  const withoutCause = (line: string) => line.split(": ")[0];
  expect(found.map(withoutCause)).toEqual(expected.map(withoutCause));
  expect(found.filter((line) => !line.includes("unknown"))).toEqual([expected[0], expected[3]]);
});

test("a part of Kafka's log that does not name its server is not taken for another's", async () => {
  const line =
    "[2027-01-07 10:00:00,123] INFO Peer state changed: following - broadcast " +
    "(org.apache.zookeeper.server.quorum.QuorumPeer)";

  expect(await explainCommand([file("rotated", line)])).toBe(2);
  expect(error).toContain("does not say which member");
});

test("prefixes that hide which server wrote a line are refused", async () => {
  const text = readFileSync(new URL("fixtures/zoetrope-outages-1.log", import.meta.url), "utf8");
  const withIds = prefixed((at) => `request-${at.toString(16)}x `)(text, "");

  expect(await explainCommand([file("ids", withIds)])).toBe(2);
  expect(error).toContain("from line to line");
});

const eachLine = (change: (line: string) => string) => (text: string) =>
  text.trimEnd().split("\n").map(change).join("\n");
const inFields = (line: string) =>
  /^(\S+) (\S+),(\d+) .*? - (\w+) .*?@\d+\] - (.*)/.exec(line) ?? [];

test.for([
  ["CSV", eachLine((line) => `1,"${line}",zk`), ":1: it is in CSV"],
  ["CSV with semicolons", eachLine((line) => `"zk";"${line}"`), ":1: it is in CSV"],
  ["CSV with a column for each field", eachLine((line) => inFields(line).slice(1).join()), "CSV"],
  ["JSON lines", eachLine((message) => JSON.stringify({ message })), ":1: it is in JSON"],
  [
    "a JSON array",
    (text: string) => JSON.stringify(text.split("\n").map((line) => ({ line }))),
    "JSON",
  ],
  [
    "JSON with Zoetrope's keys",
    eachLine((line) => {
      const [, day, time, , level, message] = inFields(line);
      return JSON.stringify({ time: `${day}T${time}Z`, level, message });
    }),
    ":1: it is in JSON",
  ],
  [
    "Zoetrope's times",
    (text: string) => text.replace(/^(\S+) (\S+),(\d+) \S+ - /gm, "$1T$2.$3Z "),
    "an unknown layout",
  ],
  [
    "another layout in its second half",
    (text: string) => text.replace(/^2026-12-24 (12:43)/gm, "$1"),
    "an unknown layout",
  ],
  ["reverse order", (text: string) => text.split("\n").reverse().join("\n"), "reverse order"],
  [
    "two servers without prefixes",
    (text: string) => text + readFileSync(recorded("apache-outages-3"), "utf8"),
    "mixes the logs of servers 2 and 3",
  ],
  ...["3.4.14", "3.7.2", "3.11.0", "4.0.0"].map(
    (version) =>
      [
        `version ${version}`,
        (text: string) =>
          text.replace("tickTime set to 500", `Server environment:zookeeper.version=${version}-a1`),
        `:2: it is a log of Apache ZooKeeper ${version},`,
      ] as const,
  ),
  [
    "the messages of 3.4",
    (text: string) => text.replace(/.*Peer state changed.*\n/g, ""),
    "3.5 or older",
  ],
  ["warnings only", (text: string) => text.replace(/.* - INFO .*\n/g, ""), "lacks the level INFO"],
] as const)("a log with %s is refused by name", async ([, change, words]) => {
  const changed = file("changed", change(readFileSync(recorded("apache-outages-2"), "utf8")));

  expect(await explainCommand([recorded("apache-outages-1"), changed])).toBe(2);
  expect(error).toContain(changed);
  expect(error).toContain(words);
  expect(out).toBe("");
});

test("logs that begin after the election do not show that the ensemble kept its leader", async () => {
  const report = await explained("apache-3.9", (text) =>
    text.replace(/^2026-12-24 13:10:4.*\n/gm, ""),
  );
  expect(report).not.toContain("kept its leader");
});

test("a trace replaces only the part of a log that is about the same process", async () => {
  const logs = [1, 2, 3].map((id) => recorded(`zoetrope-outages-${id}`));

  expect(await explainCommand([file("early", HEADER), ...logs])).toBe(0);
  expect(out).toContain("Server 1 was lost for an unknown reason and was away");
});

test("a log that is given twice changes nothing", async () => {
  const expected = await explained("zoetrope-outages", (text) => text);
  const logs = [1, 2, 3, 3].map((id) => join(folder, `zoetrope-outages-${id}.log`));

  out = "";
  await explainCommand(logs);
  expect(out).toBe(expected);
});

test.for(["11", "13"])("a leader's log in another time zone is refused: %s:00", async (hour) => {
  const text = readFileSync(recorded("apache-outages-3"), "utf8");
  const shifted = file("shifted", text.replaceAll("2026-12-24 12:", `2026-12-24 ${hour}:`));
  const others = [1, 2].map((id) => recorded(`apache-outages-${id}`));

  expect(await explainCommand([...others, shifted])).toBe(2);
  expect(error).toMatch(/^The clocks or time zones of servers [23] and [23] differ/);
  expect(out).toBe("");
});
