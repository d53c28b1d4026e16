/**
 * The package zoetrope-tools, without a registry or a fault run. test/fault-tools/installed.test.ts
 * has both.
 */
import {
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { isBuiltin } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import { BUNDLED } from "../../harness/tools.ts";
import { TOOLS_FOLDER, writeToolsPackage } from "../../scripts/package/tools.ts";

const place = mkdtempSync(join(tmpdir(), "zoetrope-tools-"));
const folder = join(place, "zoetrope-tools");
const manifestIn = (path: string) => JSON.parse(readFileSync(join(path, "package.json"), "utf8"));
const tool = (...args: string[]) =>
  execa(join(folder, "bin/zoetrope-tools"), args, { cwd: place, reject: false });

beforeAll(async () => {
  await writeToolsPackage(folder);
  symlinkSync(inCheckout("node_modules"), join(place, "node_modules"));
});
afterAll(() => rmSync(place, { recursive: true, force: true }));

test("it depends on what the server and the tools import, in the repository's versions", () => {
  const root = manifestIn(inCheckout("."));
  const code = globSync(`${BUNDLED}/*.js`, { cwd: folder })
    .map((file) => readFileSync(join(folder, file), "utf8"))
    .join("\n");
  const imported = [...code.matchAll(/^import [^"\n]*"((?:@[^/"]+\/)?[^./"][^/"]*)/gm)]
    .map(([, name]) => name!)
    .filter((name) => !isBuiltin(name));

  const ofTools = imported.map((name) => [
    name,
    root.dependencies[name] ?? root.devDependencies[name],
  ]);
  const { version, engines, dependencies } = manifestIn(folder);
  expect(dependencies).toEqual({ ...root.dependencies, ...Object.fromEntries(ofTools) });
  expect({ version, engines }).toEqual({ version: root.version, engines: root.engines });
});

test("the checker finds a recorded violation, and names the package's own command", async () => {
  mkdirSync(join(place, "run"));
  const archive = inCheckout("scripts/site/recorded/violation.tar.gz");
  await execa("tar", ["-xzf", archive, "-C", join(place, "run")]);

  const { exitCode, stdout } = await tool("check:linearizability", "run");
  expect(stdout).toContain("verdict: violation of linearizable writes");
  expect(stdout).toContain("npx zoetrope-tools check:linearizability --black-box run/report/");
  expect(exitCode).toBe(1);
  expect(readFileSync(join(place, "run/report/index.html"), "utf8")).toContain("== preact ");
});

test("the documented call of the checker prints what its comment says", async () => {
  const page = readFileSync(inCheckout("docs/history-format.md"), "utf8");
  const [, code, printed] = /```js\n(.*?\/\/ (.*?)\n)```/s.exec(page)!;

  const { stdout } = await execa("node", ["--input-type=module", "-e", code!], { cwd: folder });
  expect(stdout).toBe(printed);
});

test("the bench says what needs a clone", async () => {
  expect(await tool("bench")).toMatchObject({
    exitCode: 2,
    stderr: expect.stringMatching(/^Name your servers with --connect.* needs a clone/),
  });
});

test("without its build, the command says so", async () => {
  const launcher = inCheckout(`${TOOLS_FOLDER}/bin/zoetrope-tools`);
  expect(await execa(launcher, ["faults"], { reject: false })).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining("installed without its build"),
  });
});

test("it is not written over another project", async () => {
  const project = temporaryDirectory();
  mkdirSync(join(project, "src"));
  writeFileSync(join(project, "src/mine.ts"), "mine");

  await expect(writeToolsPackage(project)).rejects.toThrow("is not empty");
  expect(readFileSync(join(project, "src/mine.ts"), "utf8")).toBe("mine");
});
