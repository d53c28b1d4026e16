/**
 * The packed packages in a project with other people's tools, which are installed from the
 * registry. Run by `npm run check -- user-projects`.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { HANG_MS } from "../../harness/processes/until.ts";
import { testShard } from "../../harness/shard.ts";
import { blocksOf } from "../guide/blocks.ts";
import { describeGuideExamples } from "./guide-examples.ts";
import { buildPackages } from "./reader.ts";

const TOOLS = {
  "@arethetypeswrong/cli": "0.18.6",
  "@types/node": "26.6.13",
  publint: "0.3.25",
  typescript: "5.9.3",
  zod: "4.7.3",
  "original-zookeeper": "npm:zookeeper@7.3.0",
  // It depends on node-zookeeper-client.
  "zookeeper-watcher": "1.0.2",
};

const place = mkdtempSync(join(tmpdir(), "zoetrope-projects-"));
const project = join(place, "project");
const { version } = JSON.parse(readFileSync(inCheckout("package.json"), "utf8"));
const tarball = (name: string): string => join(place, `${name}-${version}.tgz`);
const write = (file: string, text: string): void => writeFileSync(join(project, file), text);

async function succeeds(command: string, ...args: string[]): Promise<string> {
  const options = {
    cwd: project,
    preferLocal: true,
    reject: false,
    all: true,
    timeout: HANG_MS,
  } as const;
  const { all, exitCode } = await execa(command, args, options);
  expect(exitCode, all).toBe(0);
  return all;
}

beforeAll(async () => {
  mkdirSync(project);
  await buildPackages(place);

  const guide = JSON.parse(
    blocksOf("from-another-client.md", "json")[0]!
      .replaceAll("DIRECTORY", place)
      .replaceAll("0.1.0", version),
  );
  guide.dependencies["zoetrope-client"] = `file:${tarball("zoetrope-client")}`;
  write(
    "package.json",
    JSON.stringify({ name: "consumer", private: true, ...guide, devDependencies: TOOLS }),
  );

  await succeeds("npm", "install", "--ignore-scripts", "--no-audit", "--no-fund");
});

afterAll(() => rmSync(place, { recursive: true, force: true }));

test.for(["zoetrope", "zoetrope-client", "zoetrope-node-zookeeper-client", "zoetrope-zookeeper"])(
  "publint and attw accept %s",
  async (name) => {
    await succeeds("publint", "run", "--strict", tarball(name));
    await succeeds("attw", "--no-definitely-typed", tarball(name));
  },
);

test.for([
  ["zookeeper", join(project, "node_modules/original-zookeeper")],
  ["node-zookeeper-client", inCheckout("node_modules/node-zookeeper-client")],
] as const)("the replacement of %s has all that the original offers", async ([name, original]) => {
  const walker = join(import.meta.dirname, "original-members.cjs");
  const output = await succeeds("node", walker, original, join(project, "node_modules", name));

  expect(output).toMatch(/^compared \d{3}$/);
});

test.for(["commonjs", "node16", "nodenext"])(
  "TypeScript with the module %s compiles a program, which runs",
  async (module) => {
    write(
      "program.ts",
      `import { type Client, createClient, Exception, type Stat, State } \
from "node-zookeeper-client";
     import { z } from "zod";
     import { connect } from "zoetrope";
     import { withLock } from "zoetrope-client/recipes";
     import { startServer } from "zoetrope/server";
     import { TestEnsemble } from "zoetrope/testing";
     import ZooKeeper = require("zookeeper");
     TestEnsemble.start().then(async (ensemble) => {
       const zk = connect(ensemble.connectString);
       const count: number = await withLock(zk, "/lock", \
() => zk.update("/n", (n = 0) => n + 1, { as: z.number() }));
       const old: Client = createClient(ensemble.connectString, { retries: 1 });
       old.getData("/n", (event) => event.getPath().length, (error, data, stat: Stat) => {
         const code = error instanceof Exception ? error.getCode() : Exception.OK;
         console.log(count, code, data.toString(), stat.version, \
old.getState() === State.SYNC_CONNECTED, typeof startServer, ZooKeeper.constants.ZOK);
       });
     });`,
    );

    await succeeds(
      "tsc",
      "--strict",
      "--esModuleInterop",
      "--target",
      "es2022",
      "--module",
      module,
      "--types",
      "node",
      "program.ts",
    );

    expect(await succeeds("node", "program.js")).toBe("1 0 1 0 true function 0");
  },
);

test("with the guide's overrides, a package that depends on node-zookeeper-client runs on this client", async () => {
  write(
    "dependent.js",
    `require("zoetrope/testing").TestEnsemble.start({ tree: { "/a": "seen" } })\
.then(({ connectString }) => {
       const client = new (require("zookeeper-watcher"))({ hosts: [connectString], root: "/" });
       client.once("connected", () => client.watch("/a", \
(error, data) => { console.log(error, String(data)); client.close(); }));
     });`,
  );
  expect(await succeeds("node", "dependent.js")).toBe("null seen");
});

// The examples take minutes, so only a run of all shards has them, such as the nightly run.
if (testShard().count === 1) describeGuideExamples(place);
