/** The package as its users get it: packed, installed into an empty project, and used from there. */
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, expect, test } from "vitest";
import { writeAliases } from "../../scripts/package/aliases.ts";
import { buildPackage } from "../../scripts/package/build.ts";
import { writeClientPackage } from "../../scripts/package/client.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const place = mkdtempSync(join(tmpdir(), "zoetrope-package-"));
const project = join(place, "project");
const manifest = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as {
  readonly files: readonly string[];
  readonly exports: Readonly<Record<string, string | Readonly<Record<string, string>>>>;
};

beforeAll(async () => {
  const source = join(place, "source");
  mkdirSync(project);
  for (const file of ["package.json", "README.md", "LICENSE", ...manifest.files.filter((file) => file !== "dist")]) {
    cpSync(join(ROOT, file), join(source, file));
  }
  await buildPackage(ROOT, join(source, "dist"));
  const packed = await execa("npm", ["pack", "--ignore-scripts", "--json", "--pack-destination", place], {
    cwd: source,
  });
  const [{ filename }] = JSON.parse(packed.stdout) as [{ filename: string }];
  writeFileSync(join(project, "package.json"), '{ "name": "user" }');
  const quietly = ["--offline", "--ignore-scripts", "--no-audit", "--no-fund"];
  const tarball = `file:${join(place, filename)}`;
  writeAliases(ROOT, join(place, "aliases"), tarball);
  const aliases = ["node-zookeeper-client", "zookeeper"].map((name) => `${name}@file:${join(place, "aliases", name)}`);
  await execa("npm", ["install", ...quietly, "--install-links", tarball, ...aliases], { cwd: project });
});

afterAll(() => rmSync(place, { recursive: true, force: true }));

const run = async (file: string, source: string) => {
  writeFileSync(join(project, file), source);
  const { stdout, stderr } = await execa(process.execPath, [file], { cwd: project });
  expect(stderr).toBe("");
  return stdout;
};

const EXPORTED = Object.keys(manifest.exports).filter((name) => !name.endsWith(".json"));

test("every export can be imported, and required, without a warning", async () => {
  const names = EXPORTED.map((name) => `zoetrope${name.slice(1)}`);
  const imported = await run(
    "import.mjs",
    `for (const name of ${JSON.stringify(names)}) console.log(name, Object.keys(await import(name)).length > 0);`,
  );
  const required = await run(
    "require.cjs",
    `for (const name of ${JSON.stringify(names)}) console.log(name, Object.keys(require(name)).length > 0);`,
  );
  expect(imported).toBe(names.map((name) => `${name} true`).join("\n"));
  expect(required).toBe(imported);
});

test("every module can be parsed by this version of Node.js", async () => {
  const dist = join(project, "node_modules", "zoetrope", "dist");
  const modules = readdirSync(dist, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".js"));
  expect(modules).toContain("cli.js");
  const source = `const { readFileSync } = require("node:fs"); const { SourceTextModule } = require("node:vm");
    for (const file of process.argv.slice(2)) new SourceTextModule(readFileSync(file, "utf8"), { identifier: file });`;
  writeFileSync(join(project, "parse.cjs"), source);
  const options = ["--experimental-vm-modules", "--no-warnings", "parse.cjs"];
  const { stderr } = await execa(process.execPath, [...options, ...modules.map((file) => join(dist, file))], {
    cwd: project,
    reject: false,
  });
  expect(stderr).toBe("");
});

test("programs for the older clients work with their package names", async () => {
  const source = `const { createClient, CreateMode } = require("node-zookeeper-client");
    const ZooKeeper = require("zookeeper");
    console.log(typeof createClient, CreateMode.EPHEMERAL, new ZooKeeper("a:1").state, ZooKeeper.ZOO_EPHEMERAL);`;
  expect(await run("older.cjs", source)).toBe("function 1 0 1");
});

test("the types are valid in strict TypeScript", async () => {
  // As `npm install --save-dev typescript @types/node` would.
  for (const name of ["@types", "undici-types"]) {
    symlinkSync(join(ROOT, "node_modules", name), join(project, "node_modules", name));
  }
  writeFileSync(
    join(project, "user.mts"),
    `import { connect, NoNode, type Stat } from "zoetrope";
     import { acquireLock } from "zoetrope/recipes";
     import { startServer } from "zoetrope/server";
     import { TestEnsemble } from "zoetrope/testing";
     const zk = connect("127.0.0.1:2181");
     const stat: Stat | null = await zk.exists("/a");
     const lease = await acquireLock(zk, "/lock");
     const fence: number = lease.fence;
     await using ensemble = await TestEnsemble.start({ servers: 3 });
     await ensemble.advance("30 s");
     export const known = [stat?.version, fence, NoNode.name, (await startServer("zoo.cfg")).ended];
     // @ts-expect-error: there is no such operation
     zk.dance();`,
  );
  const compiler = join(ROOT, "node_modules", "typescript", "bin", "tsc");
  const options = [
    "--strict",
    "--noEmit",
    "--module",
    "nodenext",
    "--target",
    "es2022",
    "--types",
    "node",
    "--lib",
    "es2022,esnext.disposable",
  ];
  const { stdout } = await execa(process.execPath, [compiler, ...options, "user.mts"], { cwd: project, reject: false });
  expect(stdout).toBe("");
});

test("the command runs", async () => {
  const { stdout } = await execa(join(project, "node_modules", ".bin", "zoetrope"), ["version"], { cwd: project });
  expect(stdout).toMatch(/^Zoetrope \d/);
});

test("the client package has at most 300 KB and no dependencies", async () => {
  const target = join(project, "node_modules", "zoetrope-client");
  await writeClientPackage(ROOT, target);
  const files = readdirSync(target, { recursive: true, encoding: "utf8" }).map((file) => statSync(join(target, file)));
  expect(files.reduce((sum, file) => sum + (file.isFile() ? file.size : 0), 0)).toBeLessThan(300_000);
  const source = `import { connect } from "zoetrope-client"; import { acquireLock } from "zoetrope-client/recipes";
    console.log(typeof connect, typeof acquireLock);`;
  expect(await run("client-alone.mjs", source)).toBe("function function");
});
