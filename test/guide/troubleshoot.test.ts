/**
 * Brings real servers into the situations of docs/guide/troubleshoot.md, and types what the page
 * says.
 */
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { describe, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import type { Ensemble } from "../../harness/processes/ensemble.ts";
import { curl, unless } from "../../harness/processes/installed.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { casesInTurn } from "../../harness/shard.ts";
import { GUIDE } from "./blocks.ts";
import {
  damageSecond,
  emptyTheOthers,
  filled,
  loseLog,
  NODES,
  nodesAt,
  setPromises,
  shell,
  spoil,
  variablesOf,
} from "./servers.ts";

const PAGE = readFileSync(join(GUIDE, "troubleshoot.md"), "utf8");
const SECTIONS = new Map(
  PAGE.split("\n### ").map((text) => [text.slice(0, text.indexOf("\n")), text]),
);
const ZOETROPE = inCheckout("bin/zoetrope");

interface Situation {
  readonly title: string;
  readonly servers: number;
  /** Whether the servers have a dataLogDir; default: both are tried. */
  readonly layouts?: readonly boolean[];
  /** What server 1 logs after `cause`. */
  readonly says: string;
  /** Is given stopped servers that have the nodes /first, /second and /third. */
  cause(first: ServerProcess, ensemble: Ensemble): unknown;
  /** The nodes that are served after the commands; default: all. */
  readonly kept?: readonly string[];
  /** What the operator does besides. */
  fix?(first: ServerProcess): void;
}

const SITUATIONS: readonly Situation[] = [
  {
    title: "A setting is wrong",
    servers: 1,
    layouts: [false],
    says: "Cannot use",
    cause: (first) => first.set("dataLogDir", join(first.directory, "zoo.cfg")),
    fix: (first) => first.set("dataLogDir", first.dataDir),
  },
  {
    title: "The log's volume is missing",
    servers: 1,
    layouts: [true],
    says: "is not the log directory that belongs",
    async cause(first) {
      // This writes a snapshot.
      await execa(ZOETROPE, ["cut", "--after", "0x3", join(first.directory, "zoo.cfg")]);
      loseLog(first);
    },
    kept: ["first", "second"],
  },
  {
    title: "Files are in the wrong directory",
    servers: 1,
    layouts: [false],
    says: "in the wrong directory",
    cause: (first) => first.set("dataLogDir", join(first.dataDir, "logs")),
  },
  {
    title: "A majority is corrupt",
    servers: 3,
    layouts: [true],
    says: "LOG_LOST",
    cause: (_, { servers }) => servers.slice(0, 2).forEach(loseLog),
  },
  {
    title: "A majority is corrupt",
    servers: 3,
    layouts: [false],
    says: "BAD_EPOCH_FILE",
    cause: setPromises("x"),
  },
  {
    title: "A majority is corrupt",
    servers: 3,
    layouts: [false],
    says: "ACCEPTED_EPOCH_BEHIND",
    cause: setPromises("0"),
  },
  {
    title: "A majority is corrupt",
    servers: 3,
    layouts: [false],
    says: "LOG_WITHOUT_SNAPSHOT",
    cause: (_, { servers }) => servers.slice(0, 2).forEach(spoil("snapshot", rmSync)),
  },
  {
    title: "The directory is a backup",
    servers: 1,
    says: "is a backup",
    async cause({ dataDir, filesDir }) {
      await execa(ZOETROPE, ["backup", "--once", join(dataDir, "zoo.cfg"), `${dataDir}.copy`]);
      rmSync(filesDir, { recursive: true });
      renameSync(`${dataDir}.copy/version-2`, filesDir);
    },
  },
  {
    title: "The only server is corrupt",
    servers: 1,
    says: "CORRUPT_RECORD",
    cause: damageSecond,
    kept: ["first"],
  },
  {
    title: "A majority is corrupt",
    servers: 3,
    says: "DAMAGED",
    cause: (_, { servers }) => servers.slice(0, 2).forEach(damageSecond),
  },
  {
    title: "This server has writes that the others lack",
    servers: 3,
    says: "FOREIGN_SERVER",
    cause: emptyTheOthers,
  },
  {
    title: "Resync from the other servers",
    servers: 3,
    says: "FOREIGN_SERVER",
    cause: emptyTheOthers,
    kept: [],
  },
  {
    title: "A member is started alone",
    servers: 3,
    says: "OTHER_ENSEMBLE",
    cause: (first) => first.configure((text) => text.replace(/^server\..*/gm, "")),
  },
];

/** Runs the section's commands for server 1. Each must succeed. */
async function type(title: string, ensemble: Ensemble): Promise<string> {
  const first = ensemble.server(1);
  const { LOGS, DATA } = variablesOf(first);
  for (const { id, log } of ensemble.servers) {
    writeFileSync(join(first.directory, "..", `zk${id}.log`), log);
  }

  let output = "";
  for (const line of /```sh\n(.*?)\n```/s.exec(SECTIONS.get(title)!)![1]!.split("\n")) {
    const command = line
      .replace(/DIR(\d)/g, LOGS === DATA ? "$1" : "$1/zoo.cfg")
      .replace("ZXID", /--after (\w+)/.exec(output)?.[1] ?? "");
    output += await shell(first, command);
  }

  return output;
}

describe.skipIf(!curl)(`the commands${unless(curl, "curl")}`, () => {
  test("that only look work on running servers", async () => {
    await using ensemble = await filled(3, true);
    await expect(
      execa(ZOETROPE, ["compare", ensemble.server(1).dataDir, ensemble.server(2).dataDir]),
    ).rejects.toThrow("give its zoo.cfg");

    let output = "";
    for (const [title, text] of SECTIONS) {
      if (text.includes("```sh") && !SITUATIONS.some((it) => it.title === title)) {
        output += await type(title, ensemble);
      }
    }
    expect(output).toMatch(
      /^ok.*leader_id.*leads epoch.*fsynctime.*num_total_watches.*The nodes are the same/s,
    );
    expect(output).toContain(`pid=${ensemble.server(1).pid},`);
    expect(output).not.toMatch(/"error" ?: ?"/);
  });

  const cases = SITUATIONS.flatMap(({ layouts = [false, true], ...it }) =>
    layouts.map((hasLogDir) => ({ ...it, hasLogDir })),
  );
  test.each(casesInTurn(cases))(
    "$title: $says, dataLogDir $hasLogDir",
    async ({ title, hasLogDir, servers, says, cause, fix, kept }) => {
      await using ensemble = await filled(servers, hasLogDir);
      const first = ensemble.server(1);

      await ensemble.stopAll();
      await cause(first, ensemble);
      first.start();
      expect(PAGE).toContain(`\`${says}\``);
      await expect.poll(() => first.log).toContain(says);

      await ensemble.stopAll();
      await type(title, ensemble);
      fix?.(first);
      ensemble.startAll();
      await first.serves();
      expect(await nodesAt(first)).toEqual(kept ?? NODES);
    },
  );
});

test("the page has every alert", () => {
  const alerts = readFileSync(inCheckout("deploy/prometheus/alerts.yml"), "utf8").match(
    /(?<=- alert: )\w+/g,
  )!;
  expect(alerts.filter((name) => !PAGE.includes(`**${name}**`))).toEqual([]);
});

test("the page has every code with which storage stops a server", () => {
  const sources = ["spec/storage", "src/server"].flatMap((folder) =>
    readdirSync(inCheckout(folder), { recursive: true, encoding: "utf8" })
      .filter((name) => /(?<!\.test)\.ts$/.test(name))
      .map((name) => readFileSync(inCheckout(join(folder, name)), "utf8")),
  );
  const beforeCode = /\bfailure\(|damageIn\([^"\n]*|(?:DamageError\(\{|"STORAGE_FAILED",)\s*code:/;
  const raised = new RegExp(`(?:${beforeCode.source})\\s*"([A-Z_]+)"`, "g");
  const codes = [...sources.join("").matchAll(raised)].map(([, code]) => code);
  expect(codes.length).toBeGreaterThan(15);
  expect(codes.filter((code) => !PAGE.includes(`\`${code}\``))).toEqual([]);
});
