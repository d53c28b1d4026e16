/** The command line of `npm run check`. */
import { execaNode } from "execa";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { CHECKS, STAGES } from "../../scripts/check/checks.ts";
import type { WorkflowJob } from "../../scripts/check/workflow.ts";

function check(...args: string[]) {
  const options = { reject: false, all: true, env: { NO_COLOR: "1" } } as const;
  return execaNode(inCheckout("scripts/check/main.ts"), args, options);
}

test("--list has a line for each check, with its time and what it shows", async () => {
  const lines = (await check("--list")).stdout.split("\n");

  expect(lines.map((line) => line.split(" ")[0])).toEqual(CHECKS.map(({ name }) => name));
  expect(lines).toContainEqual(expect.stringMatching(/^proof +\d+ s {2}the abstract protocol/));
});

test.for([
  ["mutnats", "Did you mean npm run check -- mutants?"],
  ["sim", "Did you mean npm run check -- simulator?"],
  ["linearizability", "Did you mean npm run check:linearizability?"],
  ["nonsense", '"nonsense".\nnpm run check -- --list shows all.'],
] as const)("the wrong name %s is answered with a sentence", async ([name, advice]) => {
  const { stderr, exitCode } = await check(name);

  expect(stderr).toContain(advice);
  expect(exitCode).toBe(2);
});

test("what follows the name of a program is passed to it, and its exit code comes back", async () => {
  expect(await check("fuzz", "--seed", "1", "--steps", "2")).toMatchObject({
    stdout: expect.stringMatching(/^1 runs, /),
    exitCode: 0,
  });
  expect(await check("fuzz", "--steps", "0")).toMatchObject({ exitCode: 2 });
  expect((await check("fuzz", "--help")).stdout).toMatch(/^Usage: npm run check -- fuzz /);
});

test("a check of test files takes a shard and a seed, and refuses other options", async () => {
  const some = await check("storage", "--shard=2/100", "--seed=3", "-t", "SEED=4 HOSTILE");

  // Tests get at least an eighth of their seeds.
  expect(some.all).toMatch(/Tests +3 passed \| 86 skipped/);
  expect(some.exitCode).toBe(0);

  expect(await check("storage", "--no-such-option")).toMatchObject({
    stderr: expect.stringMatching(/^Unknown option '--no-such-option'/),
    exitCode: 2,
  });
});

test("a shard may follow the name of a program too", async () => {
  const { stdout, stderr } = await check("fuzz", "--shard", "2/40", "--seed", "2");

  expect(stderr).toContain("Shard 2/40");
  expect(stdout).toMatch(/^1 runs, .*\(seed 3\)$/);
});

test("an option that the check would not get is refused", async () => {
  expect(await check("--nightly", "storage", "--shard=2/4")).toMatchObject({
    stderr: expect.stringContaining("cannot be used with --shard"),
    exitCode: 2,
  });
  expect(await check("--seed=2", "fuzz", "--steps=2")).toMatchObject({
    stderr: expect.stringContaining("Give only one of the two."),
    exitCode: 2,
  });
});

test("the workflow has a job for each deep check", async () => {
  const { stdout } = await check("--workflow-jobs", "--nightly", "--seed=7");
  const jobs: WorkflowJob[] = JSON.parse(stdout);

  expect(jobs.map(({ part }) => part)).toEqual(["test", ...STAGES.deep.map(({ name }) => name)]);
  expect(new Set(jobs.map(({ options }) => options))).toEqual(new Set(["--nightly --seed 7"]));
});
