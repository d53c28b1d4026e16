/**
 * Configurations that start Apache ZooKeeper also start our server, with the same meaning: Apache's
 * own parser reads the same files.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { afterAll, describe, expect, test } from "vitest";
import { apacheClassPath, javaCompiler, unless } from "../../harness/processes/installed.ts";
import { loadConfig, startFailure } from "../../src/host/config/load-config.ts";
import { KNOWN_CONFIGS, type KnownConfig } from "./known-configs.ts";

const PROBE = fileURLToPath(new URL("ZooCfgProbe.java", import.meta.url));
const directory = mkdtempSync(join(tmpdir(), "zoetrope-zoo-cfg-"));
afterAll(() => rmSync(directory, { recursive: true }));

let written = 0;

/** Writes the files of one configuration and returns its zoo.cfg. */
function write({ text, dynamic }: KnownConfig): string {
  const place = join(directory, String(written++));
  const data = join(place, "data");
  mkdirSync(data, { recursive: true });
  writeFileSync(join(data, "myid"), "1\n");
  const list = join(place, "dynamic");
  const file = join(place, "zoo.cfg");
  writeFileSync(file, text.replaceAll("DATA", data).replaceAll("DYNAMIC", list));
  const suffix = /dynamicConfigFile=DYNAMIC(.*)/.exec(text)?.[1]?.trim() ?? "";
  if (dynamic !== undefined) writeFileSync(`${list}${suffix}`, dynamic);
  return file;
}

/** Our configuration in the format of the Java program; null if it is rejected. */
function ours(file: string): string | null {
  try {
    const { config } = loadConfig(file);
    return [
      "starts",
      `standalone=${config.standalone}`,
      `clientPort=${config.clientPort ?? 0}`,
      `tickTime=${config.tickTimeMs}`,
      `minSessionTimeout=${config.minSessionTimeoutMs}`,
      `maxSessionTimeout=${config.maxSessionTimeoutMs}`,
      `maxClientCnxns=${config.maxClientCnxns}`,
      `servers=${config.servers.length}`,
      `version=${config.membershipVersion}`,
      `snapRetainCount=${config.snapRetainCount}`,
    ].join("\t");
  } catch (error) {
    const sentence = startFailure(error);
    if (sentence === null) throw error;
    return null;
  }
}

/** The result of Apache's parser for each file, without the file's name. */
async function theirs(files: readonly string[]): Promise<string[]> {
  const options = [
    "-Xmx128m",
    "-XX:TieredStopAtLevel=1",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
  ];
  const { stdout } = await execa("java", [...options, "-cp", apacheClassPath!, PROBE, ...files]);
  return stdout.split("\n").map((line) => line.slice(line.indexOf("\t") + 1));
}

/**
 * Lines that are added to a configuration of three servers: correct, unusual and wrong values of
 * every kind.
 */
const LINES = [
  ...[
    "tickTime",
    "initLimit",
    "syncLimit",
    "connectToLearnerMasterLimit",
    "maxClientCnxns",
    "clientPortListenBacklog",
  ].flatMap((key) =>
    ["-1", "7", "+7", "007", "1.5", "7s", "", "99999999999"].map((value) => `${key}=${value}`),
  ),
  ...[
    "minSessionTimeout",
    "maxSessionTimeout",
    "autopurge.snapRetainCount",
    "autopurge.purgeInterval",
  ].flatMap((key) => ["-1", "0", "30000", "soon"].map((value) => `${key}=${value}`)),
  ...["standaloneEnabled", "reconfigEnabled", "quorumListenOnAllIPs", "syncEnabled"].flatMap(
    (key) => ["true", "FALSE", "yes", "1", ""].map((value) => `${key}=${value}`),
  ),
  ...[
    "forceSync",
    "leaderServes",
    "skipACL",
    "snapCount",
    "preAllocSize",
    "commitLogCount",
    "globalOutstandingLimit",
  ].flatMap((key) =>
    ["yes", "NO", "false", "0", "-5", "12k", ""].map((value) => `${key}=${value}`),
  ),
  ...[
    "db.autocreate",
    "enforceQuota",
    "extendedTypesEnabled",
    "digest.enabled",
    "snapshot.trust.empty",
    "readonlymode.enabled",
  ].flatMap((key) => ["TRUE", "yes", "0", ""].map((value) => `${key}=${value}`)),
  "4lw.commands.whitelist=srvr,,Ruok, sync, all of them",
  "4lw.commands.whitelist=",
  "DigestAuthenticationProvider.superDigest=admin:D/InIHSb7yEEbrWz8b9l71RjZJU=",
  "DigestAuthenticationProvider.superDigest=secret",
  "electionAlg=3",
  "electionAlg=1",
  "peerType=Observer",
  "peerType=leader",
  "clientPort=0",
  "clientPort=2182",
  "clientPort=123456",
  "server.1=c:2888:3888",
  "server.4=d:2888:3888:observer",
  "server.4=a:2888:3888",
  "server.4=d:2888",
  "server.4=d:2888:2888",
  "server.4=d:2888:3888:leader",
  "server.x=d:2888:3888",
  "server.300=d:2888:3888",
  "group.1=1:2:3",
  "group.1=1:2",
  "weight.1=2",
  "admin.serverPort=none",
  "admin.enableServer=no",
  "jute.maxbuffer=1M",
  "cnxTimeout=1.5",
  "unheard.of=yes",
];

const THREE =
  "tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=DATA\nclientPort=2181\n" +
  "server.1=a:2888:3888\nserver.2=b:2888:3888\nserver.3=c:2889:3889\n";

describe.skipIf(!javaCompiler)(
  `zoo.cfg beside Apache's parser${unless(javaCompiler, "a JDK with Apache ZooKeeper")}`,
  () => {
    test("known configuration files have the same meaning", async () => {
      const names = Object.keys(KNOWN_CONFIGS);
      const files = Object.values(KNOWN_CONFIGS).map(write);
      const apache = await theirs(files);
      names.forEach((name, at) => void expect.soft(ours(files[at]!), name).toBe(apache[at]));
    });

    test("no setting with which Apache starts prevents the start", async () => {
      const files = LINES.map((line) => write({ text: `${THREE}${line}\n` }));
      const apache = await theirs(files);
      const stopped = LINES.filter(
        (_, at) => apache[at]!.startsWith("starts") && ours(files[at]!) === null,
      );
      expect(stopped).toEqual([]);
      expect(apache.filter((answer) => answer.startsWith("stops")).length).toBeGreaterThan(20);
    });
  },
);
