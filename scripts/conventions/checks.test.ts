/** Every test and every check is run, and a check has one name: in its folder and in the docs. */
import { basename, relative } from "node:path";
import { execa, execaSync } from "execa";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { EVERYTHING } from "../../harness/shard.ts";
import { CHECKS, SHARDS, type TestCheck } from "../check/checks.ts";
import { invocationOf, selectionOf } from "../check/invocation.ts";
import { readRepository } from "./text.ts";

const repository = readRepository();
const { scripts } = JSON.parse(repository.get("package.json")!);

const listing = await execa("npx", ["vitest", "list", "--filesOnly", "--json"], {
  cwd: inCheckout("."),
});
const testFiles = (JSON.parse(listing.stdout) as { file: string; projectName: string }[]).map(
  ({ file, projectName }) => ({ path: relative(inCheckout("."), file), projectName }),
);

/** vitest takes a folder for any part of a path. */
function filesOf(tests: TestCheck["tests"]): string[] {
  return testFiles
    .filter(({ path, projectName }) =>
      "folder" in tests ? path.includes(`${tests.folder}/`) : tests.projects.includes(projectName),
    )
    .map(({ path }) => path);
}

const filesOfNpmTest = filesOf({ projects: scripts.test.match(/(?<=--project )\S+/g) });

test("npm test and npm run check together run each test file once", () => {
  const filesOfChecks = CHECKS.flatMap((check) => ("tests" in check ? filesOf(check.tests) : []));
  const existing = [...repository.keys()].filter((path) => path.endsWith(".test.ts"));

  expect([...filesOfNpmTest, ...filesOfChecks].sort()).toEqual(existing.sort());
});

const CHECKS_IN_PARTS = CHECKS.filter(
  (check): check is TestCheck => "inTurns" in check || "filesOfFullRun" in check,
);

test.for(CHECKS_IN_PARTS)("$name leaves out only the files that it names", (check) => {
  const runs = Array.from({ length: SHARDS }, (_, index) => {
    const shard = { number: index + 1, count: SHARDS };
    return invocationOf(check, { seed: undefined, shard, isNightly: false, cores: 1 }).args;
  });
  const files = filesOf(check.tests);
  const names = (paths: string[]) => paths.map((path) => basename(path, ".test.ts")).sort();

  const never = files.filter((path) => runs.every((args) => !args.includes(path)));
  const notAlways = files.filter((path) => runs.some((args) => !args.includes(path)));

  const { inTurns = [], filesOfFullRun = [] } = check;
  expect(names(never)).toEqual(filesOfFullRun.toSorted());
  expect(names(notAlways)).toEqual([...inTurns, ...filesOfFullRun].sort());
});

test.for(CHECKS_IN_PARTS)("the nightly run takes all files of $name", (check) => {
  const extent = { seed: undefined, shard: EVERYTHING, isNightly: true, cores: 1 };

  expect(invocationOf(check, extent).args.slice(2)).toEqual(selectionOf(check));
});

test("npm run check runs every program of model-tests and test", () => {
  const programs = CHECKS.flatMap((check) => ("program" in check ? check.program : []));
  const mains = [...repository.keys()].filter((path) =>
    /^(model-tests|test)\/.*\/main\.ts$/.test(path),
  );

  expect(mains.length).toBeGreaterThan(5);
  expect(programs.map((folder) => `${folder}/main.ts`)).toEqual(expect.arrayContaining(mains));
});

test("npm test has no test that may be skipped", () => {
  const skipping = filesOfNpmTest.filter((path) =>
    /\.(skipIf|runIf)\(/.test(repository.get(path)!),
  );

  expect(filesOfNpmTest.length).toBeGreaterThan(100);
  expect(skipping).toEqual([]);
});

test("there are few npm scripts, and none is an install script", () => {
  const names = Object.keys(scripts);

  expect(names.length).toBeLessThan(20);
  expect(names.filter((name) => /install$|.prepare$|^dependencies$/.test(name))).toEqual([]);
});

test("prepare builds for npm pack and for an install from git, but not for npm ci", () => {
  const cwd = inCheckout(".");

  // Without a PATH, the first program of the build is not found.
  const builds = (command: string) =>
    execaSync("/bin/sh", ["-c", scripts["prepare"]], {
      cwd,
      env: { npm_command: command, INIT_CWD: cwd, PATH: "/nowhere" },
      reject: false,
    }).failed;

  expect(builds("ci")).toBe(false);
  expect(builds("pack")).toBe(true);

  // pnpm builds a package from git with a plain npm install in its folder.
  expect(builds("install")).toBe(true);
});

const FOLDERS = CHECKS.flatMap((check) => {
  if ("program" in check) return { name: check.name, folder: check.program };
  return "tests" in check && "folder" in check.tests ? { name: check.name, ...check.tests } : [];
});

test.for(FOLDERS)("$name has a folder of that name, which docs/testing.md names", (check) => {
  const rows = repository.get("docs/testing.md")!.split("\n");
  const row = rows.findLast((line) => line.startsWith(`| \`${check.name}\``));

  expect(check.folder.split("/").at(-1)).toBe(check.name);
  expect(row).toContain(`](../${check.folder})`);
});
