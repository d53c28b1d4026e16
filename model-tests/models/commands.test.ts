import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";

const folder = mkdtempSync(join(tmpdir(), "zoetrope-checker-"));

afterAll(() => rmSync(folder, { recursive: true, force: true }));

const run = (...args: string[]) =>
  execa("node", [inCheckout("model-tests/models/main.ts"), ...args], { reject: false });
const runMutants = (...args: string[]) =>
  execa("node", [inCheckout("scripts/mutants/main.ts"), ...args], { reject: false });

test("a search ends with its counts and its verdict", async () => {
  const { stdout, exitCode } = await run("identity/3 servers");
  const summary = stdout.split("\n").at(-1);

  expect(summary).toMatch(/^identity\/3 servers /);
  expect(summary).toMatch(/distinct 3,377 {2}generated 163,027 {2}depth 6 /);
  expect(summary).toMatch(/holds$/);
  expect(exitCode).toBe(0);
});

test("a search kills a mutant by the property that it names, and writes a page with the trace", async () => {
  const out = join(folder, "out");
  const name = "identity: an id is decided without a quorum";
  const { stdout, exitCode } = await runMutants("searches", "--only", name, "--diagrams", out);

  expect(stdout).toMatch(/^killed\tidentity\/3 servers\t.*\tOneIdentity$/m);
  expect(exitCode).toBe(0);
  expect(readdirSync(out)).toEqual(["identity-3-servers-oneidentity.html"]);
});

test("an incomplete search fails", async () => {
  const { stdout, exitCode } = await run("zab/all faults", "--seconds", "0");
  expect(stdout.split("\n").at(-1)).toMatch(/incomplete$/);
  expect(exitCode).toBe(1);
});

test("unknown names and options are usage errors", async () => {
  expect((await run("zab/no such search")).exitCode).toBe(2);
  expect((await runMutants("no such mutant")).exitCode).toBe(2);
  expect((await run("identity", "--property", "NoSuch")).exitCode).toBe(2);
  expect((await run("--nosuch")).exitCode).toBe(2);
});
