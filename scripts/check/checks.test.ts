import { expect, test } from "vitest";
import { readRepository } from "../conventions/text.ts";
import { DEEP, QUICK_PROJECTS, STATIC, testFiles } from "./checks.ts";

const files = await testFiles();
const repository = readRepository();

test("npm test and npm run check together run each test file once", () => {
  const all = [...repository.keys()].filter((path) => path.endsWith(".test.ts"));
  expect(files.map(({ path }) => path).sort()).toEqual(all.sort());
  const { scripts } = JSON.parse(repository.get("package.json")!);
  expect(scripts.test.match(/(?<=--project )\w+/g)).toEqual(QUICK_PROJECTS);
});

test("each check of tests has some, since vitest would otherwise run them all", () => {
  const empty = [...STATIC, ...DEEP].filter(
    (it) => "tests" in it && !files.some(({ check }) => check === it.name),
  );
  expect(empty).toEqual([]);
});

test("npm test has no test that may be skipped", () => {
  const quick = files.filter(({ check }) => check === null);
  expect(quick.length).toBeGreaterThan(100);
  expect(quick.filter(({ path }) => /\.(skipIf|runIf)\(/.test(repository.get(path)!))).toEqual([]);
});
