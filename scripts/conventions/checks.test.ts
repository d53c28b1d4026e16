/** Every check has one name: in its folder, its command and docs/testing.md. */
import { readFileSync } from "node:fs";
import { relative } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { STAGES } from "../check/checks.ts";
import { NPM_SCRIPTS, runsVitest } from "../check/npm-scripts.ts";
import { readRepository } from "./text.ts";

const repository = readRepository();
const scriptsOfStages = Object.values(STAGES).flatMap((checks) => checks.map((it) => it.script));
const checkScripts = Object.keys(NPM_SCRIPTS).filter((script) => script.startsWith("check:"));

const listing = await execa("npx", ["vitest", "list", "--filesOnly", "--json"], {
  cwd: inCheckout("."),
});
const testFiles = JSON.parse(listing.stdout) as { file: string; projectName: string }[];

/** The test files that a script of the form `vitest run [--project NAME]... [FOLDER/]` selects. */
function testFilesOf(script: string): string[] {
  const commandLine = NPM_SCRIPTS[script]!;
  const projects: string[] | null = commandLine.match(/(?<=--project )\S+/g);
  const folder = /\S+\/$/.exec(commandLine)?.[0] ?? "";

  return testFiles
    .filter(({ projectName }) => projects?.includes(projectName) ?? true)
    .map(({ file }) => relative(inCheckout("."), file))
    .filter((path) => path.includes(folder));
}

test("npm test and npm run check together run each test file once", () => {
  const run = ["test", ...scriptsOfStages].filter(runsVitest).flatMap(testFilesOf);
  const existing = [...repository.keys()].filter((path) => path.endsWith(".test.ts"));

  expect(run.sort()).toEqual(existing.sort());
});

test("npm test has no test that may be skipped", () => {
  const files = testFilesOf("test");

  expect(files.length).toBeGreaterThan(100);
  expect(files.filter((path) => /\.(skipIf|runIf)\(/.test(repository.get(path)!))).toEqual([]);
});

test("every check of npm run check is an npm script", () => {
  expect(Object.keys(NPM_SCRIPTS)).toEqual(expect.arrayContaining(scriptsOfStages));
});

test.for(checkScripts)("%s has a folder of that name, which docs/testing.md names", (script) => {
  const name = script.slice("check:".length);
  const rows = readFileSync(inCheckout("docs/testing.md"), "utf8").split("\n");
  const row = rows.find((line) => line.startsWith(`| \`npm run ${script}\``)) ?? "";
  const folder = /\]\(\.\.\/([\w/-]+)\)/.exec(row)?.[1] ?? "";

  expect(folder.split("/").at(-1)).toBe(name);
  expect(NPM_SCRIPTS[script]).toContain(`${folder}/`);
});
