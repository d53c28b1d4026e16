import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";
import { parseConfig, withMyId } from "../../server/config/config.ts";
import { MembershipFiles } from "./membership-files.ts";

const STATIC = `# Ours, do not touch
dataDir=/data
initLimit=10
syncLimit=5
tickTime=\\
  2000
clientPort=2181
clientPortListenBacklog=7
server.1=a:2888:3888
  server.2 = b:2888:\\
    3888
server.3=c:2888:3888
group.1=1:2:3
`;

function started(text: string | Buffer) {
  const folder = temporaryDirectory();
  const file = join(folder, "zoo.cfg");
  writeFileSync(file, text);

  const reports: string[] = [];

  const dataDir = temporaryDirectory();
  mkdirSync(join(dataDir, "version-2"));
  writeFileSync(join(dataDir, "version-2", "currentEpoch"), "1");

  const start = () => {
    const config = withMyId(
      parseConfig(readFileSync(file, "utf8"), file, (name) => readFileSync(name, "utf8")),
      "1",
    ).config;
    return new MembershipFiles({ ...config, dataDir, reconfigEnabled: true }, ({ message }) =>
      reports.push(message),
    );
  };

  const files = start();
  const read = (name: string) => readFileSync(join(folder, name), "utf8");
  return { folder, file, files, reports, read, start };
}

test("the configuration is written to its own file, and the rest of zoo.cfg is unchanged", async () => {
  const { folder, file, files, reports, read } = started(STATIC);
  files.store(
    "server.1=a:2888:3888:participant\nserver.10=d:2888:3888:observer\nversion=100000000",
  );
  files.store(
    "server.1=a:2888:3888:participant;0.0.0.0:2181\nserver.2=b:2888:3888:participant\n" +
      "version=100000007",
  );
  await files.settled();

  expect(reports).toEqual([]);
  expect(readdirSync(folder).sort()).toEqual([
    "zoo.cfg",
    "zoo.cfg.bak",
    "zoo.cfg.dynamic.100000000",
    "zoo.cfg.dynamic.100000007",
  ]);
  expect(read("zoo.cfg.bak")).toBe(STATIC);
  expect(read("zoo.cfg.dynamic.100000000")).toBe(
    "server.10=d:2888:3888:observer\nserver.1=a:2888:3888:participant",
  );
  expect(read("zoo.cfg")).toBe(
    "# Ours, do not touch\ndataDir=/data\ninitLimit=10\nsyncLimit=5\ntickTime=\\\n  2000\n" +
      `clientPortListenBacklog=7\ndynamicConfigFile=${file}.dynamic.100000007\n`,
  );

  const { config } = withMyId(
    parseConfig(read("zoo.cfg"), file, (name) => readFileSync(name, "utf8")),
    "1",
  );
  expect(config.servers.map(({ host }) => host)).toEqual(["a", "b"]);
  expect(config.clientPort).toBe(2181);
  expect(config.tickTimeMs).toBe(2000);
});

test("a removed server keeps the last configuration that contains it", async () => {
  const { files, read, folder } = started(STATIC);
  files.store("server.2=b:2888:3888:participant\nversion=100000000");
  await files.settled();
  expect(read("zoo.cfg")).toBe(STATIC);
  expect(readdirSync(folder)).toEqual(["zoo.cfg"]);
});

test("a file that cannot be written is a warning", async () => {
  const { folder, files, reports } = started(STATIC);
  rmSync(folder, { recursive: true });
  files.store("server.1=b:2888:3888:participant\nversion=100000000");
  await files.settled();
  expect(reports).toEqual([
    expect.stringMatching(/is in force, but it could not be saved beside .*ENOENT/),
  ]);
});

const TWO =
  "server.1=a:2888:3888:participant;0.0.0.0:2181\nserver.2=b:2888:3888:participant\n" +
  "version=100000007";

test("a configuration counts as edited unless the server has written it or has served with it", async () => {
  const { file, files, start, read } = started(STATIC);
  files.store(TWO);
  await files.settled();
  expect(start().history).toEqual({ edited: false, lastVersion: 0x100000007 });
  writeFileSync(
    `${file}.dynamic.100000007`,
    read("zoo.cfg.dynamic.100000007").replace("=b:", "=x:"),
  );
  expect(start().history.edited).toBe(true);
  writeFileSync(file, STATIC);
  expect(start().history.edited).toBe(false);
});

test("zoo.cfg and its copies keep its permissions, whatever files were there", async () => {
  const { folder, file, files } = started(STATIC);
  chmodSync(file, 0o640);
  for (const end of ["tmp", "bak"]) writeFileSync(`${file}.${end}`, "", { mode: 0o644 });
  files.store(TWO);
  await files.settled();
  expect(readdirSync(folder).map((name) => statSync(join(folder, name)).mode & 0o777)).toEqual([
    0o640, 0o640, 0o640,
  ]);
});

test("the client port returns to zoo.cfg when the configuration loses it", async () => {
  const { files, read } = started(STATIC);
  files.store(TWO);
  files.store(TWO.replace(";0.0.0.0:2181", ""));
  await files.settled();
  expect(read("zoo.cfg")).toMatch(/^clientPort=2181$/m);
});

test.each([
  ["moved into the line", [";0.0.0.0:2181;0.0.0.0:2281"], []],
  ["still set beside a line with the other one", [";;0.0.0.0:2281"], ["clientPort=2181"]],
  ["closed by a reconfig", [";0.0.0.0:2181;0.0.0.0:2281", ";;0.0.0.0:2281"], []],
  [
    "kept open by a line without ports",
    [";0.0.0.0:2181;0.0.0.0:2281", ";;0.0.0.0:2281", ""],
    ["secureClientPort=2281"],
  ],
])("zoo.cfg agrees with a port for clients that is %s", async (_, changes, expected) => {
  const { files, read } = started(`${STATIC}secureClientPort=2281\nssl.keyStore.location=k\n`);
  for (const [index, ports] of changes.entries()) {
    files.store(`server.1=a:2888:3888:participant${ports}\nversion=10000000${index}`);
  }

  await files.settled();
  expect(read("zoo.cfg").match(/^(secureC|c)lientPort=.*/gm) ?? []).toEqual(expected);
});

test("the lines that stay keep their bytes, and a byte order mark hides no server line", async () => {
  const kept = "# donn\xe9es\ndataDir=/voil\xc3\xa0\ninitLimit=10\nsyncLimit=5\n";
  const text = `\xef\xbb\xbfserver.1=a:2888:3888\nserver.2=b:2888:3888\n${kept}`;
  const { file, files } = started(Buffer.from(text, "latin1"));

  files.store("server.1=a:2888:3888:participant\nversion=100000000");
  await files.settled();

  expect(readFileSync(file, "latin1")).toBe(`${kept}dynamicConfigFile=${file}.dynamic.100000000\n`);
});
