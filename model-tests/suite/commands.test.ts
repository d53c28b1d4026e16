import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, expect, test } from "vitest";
import { inCheckout } from "../../src/testing/support/checkout.ts";

const folder = mkdtempSync(join(tmpdir(), "zoetrope-checker-"));

afterAll(() => rmSync(folder, { recursive: true, force: true }));

const run = (...args: string[]) =>
  execa("node", [inCheckout("build/model-tests/models/main.js"), ...args], { reject: false });
const runMutants = (...args: string[]) =>
  execa("node", [inCheckout("build/model-tests/model-mutants/main.js"), ...args], {
    reject: false,
  });

test("a search ends with its counts and its verdict", async () => {
  const { stdout, exitCode } = await run("zab-tla/2,2,1,1 authors");
  const summary = stdout.split("\n").at(-1);

  expect(summary).toMatch(/^zab-tla\/2,2,1,1 authors /);
  expect(summary).toMatch(/distinct 39,143 {2}generated 53,725 {2}depth 38 /);
  expect(summary).toMatch(/holds, counts as TLC's$/);
  expect(exitCode).toBe(0);
});

test("for a single mutant, the trace is printed and a sequence diagram and a replay file are written", async () => {
  const { stdout, exitCode } = await runMutants(
    "zab-tla: a new leader skips",
    "--diagrams",
    join(folder, "out"),
  );
  expect(stdout).toContain("Leadership1 fails after 2 steps");
  expect(stdout).toContain("1 of 1 mutants killed");
  expect(exitCode).toBe(0);
  const files = readdirSync(join(folder, "out")).sort();
  expect(files.map((file) => file.split(".").at(-1))).toEqual(["html", "json"]);
  expect(JSON.parse(readFileSync(join(folder, "out", files[1]!), "utf8"))).toMatchObject({
    property: "Leadership1",
    actions: ["UpdateLeader s1", "UpdateLeader s2"],
  });
});

test("an incomplete search fails", async () => {
  const { stdout, exitCode } = await run("zab-tla/3,2,1,0", "--seconds", "0");
  expect(stdout.split("\n").at(-1)).toMatch(/incomplete$/);
  expect(exitCode).toBe(1);
});

test("unknown names and options are usage errors", async () => {
  expect((await run("zab-tla/9,9,9,9")).exitCode).toBe(2);
  expect((await runMutants("no such mutant")).exitCode).toBe(2);
  expect((await run("--nosuch")).exitCode).toBe(2);
});
