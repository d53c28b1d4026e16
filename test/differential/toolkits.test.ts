/** The scripts that read logs and snapshots print what Apache ZooKeeper's do for the same files. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { referenceClassPath, unless } from "../../harness/processes/installed.ts";
import { connect } from "../../src/client/index.ts";

const installed = referenceClassPath !== null;

/** Apache's class for each script. */
const CLASSES = {
  zkTxnLogToolkit: "persistence.TxnLogToolkit",
  zkSnapShotToolkit: "SnapshotFormatter",
  zkSnapshotRecursiveSummaryToolkit: "SnapshotRecursiveSummary",
  zkSnapshotComparer: "SnapshotComparer",
};
type Script = keyof typeof CLASSES;

/** Lines that only Apache prints: its progress, and the digest of a snapshot. */
const ONLY_APACHE = /^(Successfully parsed|Deserialized|Processed data tree|Target zxid digest)/;

let directory: string;
let snapshot: string;

const ours = (script: Script, ...args: string[]) =>
  execa(inCheckout(`bin/${script}.sh`), args, { cwd: directory, env: { TZ: "UTC" } });

/** The lines of both tools. */
async function outputs(script: Script, ...args: string[]): Promise<[string[], string[]]> {
  const flags = ["-XX:TieredStopAtLevel=1", "-Duser.timezone=UTC", "-Duser.language=en"];
  const main = `org.apache.zookeeper.server.${CLASSES[script]}`;
  const java = [...flags, "-Dfile.encoding=UTF-8", "-cp", referenceClassPath!, main, ...args];
  const apache = await execa("java", java, { cwd: directory });

  // Newer releases of Java have a narrow space before AM and PM.
  const linesOf = (text: string) => text.replaceAll(/[?\u202f](?=[AP]M)/g, " ").split("\n");
  return [
    linesOf((await ours(script, ...args)).stdout),
    linesOf(apache.stdout).filter((line) => !ONLY_APACHE.test(line)),
  ];
}

/** Makes txns of most kinds in `log.1`, and a snapshot that has their nodes and a session. */
async function writeFiles(): Promise<void> {
  const settings = ["snapCount=40", "extendedTypesEnabled=true"];
  await using ensemble = await startEnsemble({ servers: 1, settings });
  await using zk = connect(ensemble.addresses);
  const acl = [
    { perms: 31, scheme: "world", id: "anyone" },
    { perms: 1, scheme: "ip", id: "10.0.0.1" },
  ];

  await zk.create("/app");
  await zk.create("/app/a");
  await zk.create("/app/a/deep", "hello");
  await zk.create("/app/with,comma", null, { acl });
  await zk.setAcl("/app/with,comma", acl);
  await zk.create("/app/container", "c", { container: true });
  await zk.create("/app/ttl", "t", { ttlMs: 600_000 });
  await zk.create("/app/owned", "o", { ephemeral: true });
  await zk.create("/app").catch(() => {});
  await zk.create("/gone");
  await zk.delete("/gone");
  await zk.transaction().check("/app", 0).setData("/app", "new").commit();

  const other = connect(ensemble.addresses);
  await other.create("/short-lived", "", { ephemeral: true });
  await other.close();

  const files = join(ensemble.server(1).dataDir, "version-2");
  const isLater = (name: string) => /^snapshot\.[1-9a-f][0-9a-f]*$/.test(name);
  while (!readdirSync(files).some(isLater)) await zk.setData("/app/a", "x");

  await ensemble.server(1).stop();
  cpSync(files, directory, { recursive: true });
  snapshot = readdirSync(directory).find(isLater)!;
}

describe.skipIf(!installed)(`the toolkits${unless(installed, "Apache ZooKeeper 3.10")}`, () => {
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "zoetrope-toolkits-"));
    await writeFiles();
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  test("a log is printed in the same way, except that a multi is readable", async () => {
    const [actual, expected] = await outputs("zkTxnLogToolkit", "-d", "log.1");
    const readable = (line: string) =>
      line.replace(/multi .*/s, "multi check:/app,1;setData:/app,new,1");

    // Apache ZooKeeper has printed this quote up to 3.9.
    const quoted = (line: string) => line.replace(" delete /", " delete '/");
    expect(actual).toEqual(expected.map(readable).map(quoted));
  });

  test("a snapshot is printed in the same way, apart from the order of siblings", async () => {
    const both = await outputs("zkSnapShotToolkit", "-d", snapshot);
    const [actual, expected] = both.map((lines) => lines.join("\n").split("----").sort());
    expect(actual).toEqual(expected);
  });

  // Apache needs a library for this that its server does not.
  test("a snapshot is printed as a tree for ncdu", async () => {
    const pathsIn = (entry: unknown, above: string): string[] => {
      const [{ name, asize }, ...children] = Array.isArray(entry) ? entry : [entry];
      const path = join(above, name);
      return [`${path} ${asize}`, ...children.flatMap((child) => pathsIn(child, path))].sort();
    };

    const { stdout } = await ours("zkSnapShotToolkit", "-json", snapshot);
    expect(pathsIn(JSON.parse(stdout)[3], "").filter((path) => path.includes("app"))).toEqual([
      "/app 3",
      "/app/a 1",
      "/app/a/deep 5",
      "/app/container 1",
      "/app/owned 1",
      "/app/ttl 1",
      "/app/with,comma 0",
    ]);
  });

  test("subtrees have the same sizes", async () => {
    const both = await outputs("zkSnapshotRecursiveSummaryToolkit", snapshot, "/", "1");
    const [actual, expected] = both.map((lines) => lines.sort());
    expect(actual).toEqual(expected);
  });

  test("two snapshots differ in the same way", async () => {
    const args = ["-l", "snapshot.0", "-r", snapshot, "-b", "2", "-n", "1"];
    const [actual, expected] = await outputs("zkSnapshotComparer", ...args);
    expect(actual).toEqual(expected);
  });

  test("a damaged log is reported, and is not given new checksums", async () => {
    const bytes = readFileSync(join(directory, "log.1"));
    bytes.write("j", bytes.indexOf("hello"));
    writeFileSync(join(directory, "log.fff"), bytes);

    await expect(ours("zkTxnLogToolkit", "log.fff")).rejects.toThrow("CRC ERROR");
    await expect(ours("zkTxnLogToolkit", "-r", "-y", "log.fff")).rejects.toThrow("zoetrope cut");
  });
});
