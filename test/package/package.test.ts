/**
 * The package as its users get it: packed, installed into an empty project, and used from there.
 */
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { writeAliases } from "../../scripts/package/aliases.ts";
import { CLIENT_README, sourcesOf, writeClientPackage } from "../../scripts/package/client.ts";
import { BUNDLE, COMMAND, chunksOf, EFFECT_CHUNK, EXPORTS } from "../../scripts/package/entries.ts";

const ROOT = inCheckout(".");
const place = mkdtempSync(join(tmpdir(), "zoetrope-package-"));
const project = join(place, "project");
const installed = join(project, "node_modules", "zoetrope");
const clientFolder = join(place, "client");
const clientProject = join(place, "client-project");
const clientInstalled = join(clientProject, "node_modules", "zoetrope-client");
const manifest = JSON.parse(readFileSync(inCheckout("package.json"), "utf8")) as {
  readonly dependencies: Readonly<Record<string, string>>;
};

async function pack(folder: string): Promise<string> {
  const { stdout } = await execa("npm", ["pack", "--silent", "--pack-destination", place], {
    cwd: folder,
  });
  return join(place, stdout);
}

/**
 * Works without a registry: the run-time dependencies are put there first, and npm removes those
 * that nobody declares.
 */
async function install(cwd: string, ...packages: string[]): Promise<void> {
  const { stdout } = await execa("npm", ["ls", "--omit=dev", "--all", "--parseable"], {
    cwd: ROOT,
    lines: true,
  });
  for (const folder of stdout.slice(1)) {
    cpSync(folder, join(cwd, relative(ROOT, folder)), { recursive: true });
  }

  writeFileSync(join(cwd, "package.json"), '{ "name": "user", "version": "1.0.0" }');
  await execa(
    "npm",
    ["install", "--offline", "--no-audit", "--no-fund", "--install-links", ...packages],
    { cwd },
  );
}

const shipped = (): string[] =>
  readdirSync(join(installed, "build"), { recursive: true, encoding: "utf8" });

/** The sources in the bundle of a package, as its source maps name them. */
function bundledSources(folder: string): string[] {
  const maps = readdirSync(join(folder, BUNDLE)).filter((file) => file.endsWith(".map"));
  return maps
    .flatMap((map): string[] => JSON.parse(readFileSync(join(folder, BUNDLE, map), "utf8")).sources)
    .map((source) => join(BUNDLE, source));
}

beforeAll(async () => {
  const tarball = `file:${await pack(ROOT)}`;
  writeAliases(join(place, "aliases"), tarball);
  const aliases = ["node-zookeeper-client", "zookeeper"].map(
    (name) => `${name}@file:${join(place, "aliases", name)}`,
  );
  await install(project, tarball, ...aliases);

  await writeClientPackage(clientFolder);
  await install(clientProject, await pack(clientFolder));
});

afterAll(() => rmSync(place, { recursive: true, force: true }));

const run = async (
  file: string,
  source: string,
  { cwd = project, flags = [] as string[] } = {},
) => {
  writeFileSync(join(cwd, file), source);
  const { stdout, stderr } = await execa(process.execPath, [...flags, file], { cwd });
  expect(stderr).toBe("");
  return stdout;
};

/** Runs `tsc --strict` in the project, and returns its complaints. */
async function compile(...args: string[]): Promise<string> {
  // As `npm install --save-dev typescript @types/node` would.
  for (const name of ["@types", "undici-types"]) {
    const link = join(project, "node_modules", name);
    if (!existsSync(link)) symlinkSync(join(ROOT, "node_modules", name), link);
  }

  const compiler = inCheckout("node_modules/.bin/tsc");
  const options = ["--strict", "--module", "nodenext", "--target", "es2022", "--types", "node"];
  const { stdout } = await execa(process.execPath, [compiler, ...options, ...args], {
    cwd: project,
    reject: false,
  });
  return stdout;
}

const EXPORTED = Object.keys(EXPORTS);

test("every export can be imported, and required, without a warning", async () => {
  const names = EXPORTED.map((name) => `zoetrope${name.slice(1)}`);

  const imported = await run(
    "import.mjs",
    `for (const name of ${JSON.stringify(names)}) console.log(name, ` +
      "Object.keys(await import(name)).length > 0);",
  );
  const required = await run(
    "require.cjs",
    `for (const name of ${JSON.stringify(names)}) console.log(name, ` +
      "Object.keys(require(name)).length > 0);",
  );

  expect(imported).toBe(names.map((name) => `${name} true`).join("\n"));
  expect(required).toBe(imported);
});

test("every module can be parsed by this version of Node.js", async () => {
  const modules = shipped().filter((file) => file.endsWith(".js"));
  expect(modules).toContain("bundle/main.js");

  const source = `const { readFileSync } = require("node:fs"); \
const { SourceTextModule } = require("node:vm");
    for (const file of process.argv.slice(2)) \
new SourceTextModule(readFileSync(file, "utf8"), { identifier: file });`;
  writeFileSync(join(project, "parse.cjs"), source);

  const options = ["--experimental-vm-modules", "--no-warnings", "parse.cjs"];
  const { stderr } = await execa(
    process.execPath,
    [...options, ...modules.map((file) => join(installed, "build", file))],
    {
      cwd: project,
      reject: false,
    },
  );
  expect(stderr).toBe("");
});

test("programs for the older clients work with their package names", async () => {
  const source = `const { createClient, CreateMode } = require("node-zookeeper-client");
    const ZooKeeper = require("zookeeper");
    console.log(typeof createClient, CreateMode.EPHEMERAL, \
new ZooKeeper("a:1").state, ZooKeeper.ZOO_EPHEMERAL);`;
  expect(await run("older.cjs", source)).toBe("function 1 0 1");
  const named = `import zookeeper, { createClient, State } from "node-zookeeper-client"; \
import { constants } from "zookeeper";
    console.log(createClient === zookeeper.createClient, \
State.EXPIRED.code, constants.ZOO_EPHEMERAL);`;
  expect(await run("older.mjs", named)).toBe("true -122 1");
});

test("programs for the older clients can import single files of them", async () => {
  const source = `const all = require("node-zookeeper-client");
    const names = Object.keys(all).filter((name) => name !== "createClient");
    const found = names.filter((it) => require("node-zookeeper-client/lib/" + it) === all[it]);
    console.log(found.length, require("zookeeper/lib/constants").ZOO_EPHEMERAL);`;
  expect(await run("files.cjs", source)).toBe("7 1");
});

test.for([[], ["--no-experimental-require-module"]])(
  "require returns the class of zookeeper (%s)",
  async (flags) => {
    const source =
      'const ZooKeeper = require("zoetrope/compat/zookeeper"); ' +
      'console.log(new ZooKeeper("a:1").state);';
    expect(await run("class.cjs", source, { flags })).toBe("0");
  },
);

test("a process that imports and requires the package has one copy of it", async () => {
  const source =
    'import("zoetrope").then(({ connect }) => console.log(connect === ' +
    'require("zoetrope").connect));';
  expect(await run("both.cjs", source)).toBe("true");
});

test("the client and the test ensemble have one set of error classes", async () => {
  const source = `import { NoNode } from "zoetrope";
    import { TestEnsemble } from "zoetrope/testing";
    const ensemble = await TestEnsemble.start({ servers: 1 });
    const error = await ensemble.connect().getData("/a").catch((error) => error);
    console.log(error.constructor === NoNode, error.name);`;
  expect(await run("errors.mjs", source)).toBe("true NoNode");
});

test("a process ends by itself if its ensemble is stopped, or forgotten, while recipes wait", async () => {
  const source = `import { acquireLock, dequeue } from "zoetrope/recipes"; \
import { TestEnsemble } from "zoetrope/testing";
    for (const stops of [true, false]) {
      const ensemble = await TestEnsemble.start();
      const zk = ensemble.connect();
      await acquireLock(zk, "/lock");
      for (const recipe of [acquireLock, dequeue]) void recipe(zk, "/lock");
      if (stops) await ensemble.stop();
    }`;
  await run("ends.mjs", source);
});

test("the types are valid in strict TypeScript", async () => {
  writeFileSync(
    join(project, "user.mts"),
    `import { connect, NoNode, type Stat } from "zoetrope";
     import { acquireLock } from "zoetrope/recipes";
     import { type RunningServer, type ServerSettings, startServer } from "zoetrope/server";
     import { TestEnsemble } from "zoetrope/testing";
     const zk = connect("127.0.0.1:2181");
     const stat: Stat | null = await zk.exists("/a");
     const lease = await acquireLock(zk, "/lock");
     const fence: number = lease.fence;
     await using ensemble = await TestEnsemble.start({ servers: 3 });
     await ensemble.advance("30 s");
     const settings: ServerSettings = { dataDir: "data", clientPort: 2181, snapCount: 1000 };
     const server: RunningServer = await startServer({ settings });
     export const known = [stat?.version, fence, NoNode.name, server.ended];
     // @ts-expect-error: there is no such setting
     await startServer({ settings: { dataDir: "data", snapCuont: 1000 } });
     // @ts-expect-error: there is no such operation
     zk.dance();`,
  );

  expect(await compile("--lib", "es2022,esnext.disposable", "user.mts")).toBe("");
});

test("it has the pages that its README and its messages refer to", () => {
  const code = shipped().flatMap((file) => (file.endsWith(".js") ? `build/${file}` : []));
  const pages = ["README.md", ...code].flatMap(
    (file) => readFileSync(join(installed, file), "utf8").match(/docs\/[\w/-]+\.md/g) ?? [],
  );

  expect(pages).toContain("docs/guide/troubleshoot.md");
  expect(pages.filter((page) => !existsSync(join(installed, page)))).toEqual([]);
});

test("without its build, the command says so", async () => {
  cpSync(join(installed, "bin"), join(place, "unbuilt/bin"), { recursive: true });
  const { exitCode, stderr } = await execa(join(place, "unbuilt/bin/zoetrope"), { reject: false });
  expect(stderr).toMatch(/^Zoetrope was installed without its build/);
  expect(exitCode).toBe(1);
});

test("the command runs", async () => {
  const { stdout } = await execa(join(project, "node_modules", ".bin", "zoetrope"), ["version"], {
    cwd: project,
  });
  expect(stdout).toMatch(/^Zoetrope \d/);
});

test("effect is not installed, and no module or declaration imports it", () => {
  expect(existsSync(join(project, "node_modules", "effect"))).toBe(false);

  const importsEffect = /\b(from|import|require)\s*\(?["']effect["'/]/;
  const importers = shipped()
    .filter((file) => /\.(c?js|d\.c?ts)$/.test(file))
    .filter((file) => importsEffect.test(readFileSync(join(installed, "build", file), "utf8")));
  expect(importers).toEqual([]);
});

test("the bundle contains only a small part of effect, and its licence", () => {
  const code = readFileSync(join(installed, BUNDLE, EFFECT_CHUNK), "utf8");
  expect(code).toMatch(/== effect \S+ \(MIT\) ==[^=]+Permission is hereby granted/);
  expect(code.length).toBeLessThan(500_000);
});

/**
 * Runs the installed `zoetrope explain` on a trace of server 1 with these lines after its first.
 */
async function explainTrace(...lines: readonly unknown[][]) {
  const header = {
    format: 1,
    self: 1,
    standalone: false,
    kind: "participant",
    forceSync: true,
    beganMs: 0,
    quorum: { voters: [1] },
  };
  const trace = [[1, "server", header], ...lines].map((line) => `${JSON.stringify(line)}\n`);
  writeFileSync(join(project, "1.trace"), trace.join(""));

  const command = join(project, "node_modules", ".bin", "zoetrope");
  return await execa(command, ["explain", "1.trace"], { cwd: project, reject: false });
}

test("explain reads a trace", async () => {
  const diskFull = { type: "STORAGE_FAILED", code: "DISK_FULL" };
  const result = await explainTrace(
    [2, "step", "peer", "leading.synchronization", { type: "SERVING" }, "leading.broadcast", 1000],
    [3, "step", "peer", "leading.broadcast", diskFull, "failed", 2000],
  );

  expect(result).toMatchObject({
    exitCode: 0,
    stderr: "",
    stdout:
      "1970-01-01T00:00:02.000Z  No leader until the end: " +
      "server 1, the leader, could not write because its disk was full.",
  });
});

test("explain names the line and the field of a malformed trace", async () => {
  const result = await explainTrace([2, "step", "peer", "", { type: "SERVING" }, "failed", "noon"]);

  expect(result).toMatchObject({
    exitCode: 2,
    stdout: "",
    stderr: '1.trace:2: field [6] (atMs): expected number, got "noon"',
  });
});

test("it has the modules that its exports and its command import, and no others", async () => {
  const entries = [COMMAND, ...Object.values(EXPORTS)];
  const modules = shipped().flatMap((file) => (file.endsWith(".js") ? `build/${file}` : []));
  expect(modules.sort()).toEqual(chunksOf(entries).sort());

  // No source is in two chunks, where it would have two sets of classes and of state.
  const sources = bundledSources(installed);
  expect(sources).toEqual([...new Set(sources)]);
  expect(await sourcesOf(entries)).toEqual(expect.arrayContaining(sources));
});

test("every module finds the packages that it imports", async () => {
  const modules = shipped().filter((file) => file.endsWith(".js") && file !== "bundle/main.js");
  await run(
    "all.mjs",
    modules.map((file) => `import "./node_modules/zoetrope/build/${file}";`).join("\n"),
  );
});

test("npm sbom lists the run-time dependencies", async () => {
  const options = ["--sbom-format=cyclonedx", "--package-lock-only", "--install-links"];
  const { stdout } = await execa("npm", ["sbom", ...options], { cwd: project });
  for (const name of ["xstate", "ws"]) {
    expect(stdout).toContain(`pkg:npm/${name}@${manifest.dependencies[name]}`);
  }
});

test("the pages contain the licences of the packages that they bundle", () => {
  const page = (name: string): string =>
    readFileSync(join(installed, "build", "web", `${name}.html`), "utf8");
  expect(page("live")).toMatch(/== preact \S+ \(MIT\) ==[^=]+Permission is hereby granted/);
  for (const name of ["preact", "xstate", "buffer", "ieee754"]) {
    expect(page("lab")).toContain(`\n== ${name} `);
  }
});

test("stack traces show the TypeScript sources", async () => {
  const args = ["--enable-source-maps", "--eval", 'require("zoetrope").connect("")'];
  const { stderr } = await execa(process.execPath, args, { cwd: project, reject: false });
  const [, file, line] =
    /node_modules\/zoetrope\/(src\/\S+\.ts):(\d+)/.exec(stderr) ?? expect.fail(stderr);
  expect(stderr).toContain(readFileSync(inCheckout(file!), "utf8").split("\n")[Number(line) - 1]);
});

test("without source maps, stack traces name the function and its layer", async () => {
  const args = ["--eval", 'require("zoetrope").connect("")'];
  const { stderr } = await execa(process.execPath, args, { cwd: project, reject: false });
  expect(stderr).toMatch(/at (\S+\.)?connect \(\S+\/bundle\/client-\S+\.js:\d+/);
});

test("the client can be imported where code generation is off", async () => {
  const source = 'import "zoetrope"; import "zoetrope/recipes";';
  await run("no-eval.mjs", source, { flags: ["--disallow-code-generation-from-strings"] });
});

test("the client package works alone, has no server, has source maps, and installs a few megabytes", async () => {
  const cwd = clientProject;
  expect(readdirSync(join(clientFolder, "build", "src"))).toEqual(["client", "common"]);
  expect(
    bundledSources(clientFolder).filter((file) => !/^(spec|src\/(client|common))\//.test(file)),
  ).toEqual([]);

  const files = readdirSync(cwd, { recursive: true, encoding: "utf8" });
  expect(files.reduce((bytes, file) => bytes + statSync(join(cwd, file)).size, 0)).toBeLessThan(
    5e6,
  );

  const args = ["--enable-source-maps", "--eval", 'require("zoetrope-client").connect("")'];
  expect((await execa(process.execPath, args, { cwd, reject: false })).stderr).toMatch(
    /client\/connect\.ts:\d+/,
  );

  const source = `import { connect } from "zoetrope-client"; \
import { acquireLock } from "zoetrope-client/recipes";
    console.log(typeof connect, typeof acquireLock);`;
  expect(await run("client-alone.mjs", source, { cwd })).toBe("function function");

  // With this flag, Node loads the CommonJS modules, as Jest does.
  const required = `console.log(typeof require("zoetrope-client").connect, \
typeof require("zoetrope-client/recipes").acquireLock);`;
  const flags = ["--no-experimental-require-module"];
  expect(await run("client-alone.cjs", required, { cwd, flags })).toBe("function function");
});

test("the client package has a README", () => {
  const readme = readFileSync(join(clientInstalled, "README.md"), "utf8");
  expect(readme).toBe(readFileSync(inCheckout(CLIENT_README), "utf8"));
});

/** A program that passes the values of each package to the other, wherever that can be done. */
const TWO_PACKAGES = `import assert from "node:assert/strict";
  import * as large from "zoetrope";
  import * as small from "zoetrope-client";
  import * as smallRecipes from "zoetrope-client/recipes";
  import * as largeRecipes from "zoetrope/recipes";
  import { TestEnsemble } from "zoetrope/testing";

  // These types compare every export of one package with that of the other.
  const combinations: [typeof large, typeof smallRecipes, typeof small][] = [
    [small, largeRecipes, large],
    [large, smallRecipes, small],
  ];
  const reversed: typeof largeRecipes = smallRecipes;
  assert.notEqual(small.NoNode, large.NoNode);

  for (const [own, recipes, other] of combinations) {
    await using ensemble = await TestEnsemble.start({ servers: 3, tree: { "/a/b": "[1]" } });
    const zk = own.connect(ensemble.connectString, { maxFrameBytes: 1000 });
    await assert.rejects(zk.getData("/none"), (error) => error instanceof other.NoNode);
    await assert.rejects(zk.getData("/none"), (error) => !(error instanceof other.NoAuth));

    const cache = await recipes.TreeCache.of(zk, "/a", { as: "json" });
    const member = await recipes.joinGroup(zk, "/group", "one", "data");
    await recipes.withLock(zk, "/lock", (lease) => recipes.enqueue(lease.zk, "/queue", "job"));
    assert.equal(String(await recipes.dequeue(ensemble.connect(), "/queue")), "job");

    const expiring = await recipes.acquireLock(zk, "/lock");
    await ensemble.drop(zk);
    await ensemble.expire(zk);
    assert.ok(expiring.lost.reason instanceof own.LeaseLost);

    const leadership = await recipes.lead(zk, "/leader", "one");
    ensemble.isolate(zk);
    await ensemble.advance("41 s");
    assert.ok(leadership.lost.aborted);

    await ensemble.fill({ "/a/b": "[2]", "/large": "x".repeat(2000) });
    ensemble.heal();
    await ensemble.advance("20 s");
    assert.deepEqual(cache.get("/a/b")?.value, [2]);
    assert.deepEqual(await zk.getChildren("/group"), ["one"]);
    await member.release();

    // A recipe gives up on a reply that is too large, instead of trying until its time is over.
    const tooLarge = recipes.TreeCache.of(zk, "/large", { timeoutMs: 60_000 });
    await assert.rejects(tooLarge, { name: "ConnectionLoss" });
  }
  console.log(combinations.length, "combinations");`;

test("each package accepts the types, clients, recipes, errors and faults of the other", async () => {
  cpSync(clientInstalled, join(project, "node_modules", "zoetrope-client"), { recursive: true });
  writeFileSync(join(project, "two-packages.mts"), TWO_PACKAGES);

  expect(await compile("--lib", "esnext", "two-packages.mts")).toBe("");
  expect(await run("together.mjs", 'import "./two-packages.mjs";')).toBe("2 combinations");
});
