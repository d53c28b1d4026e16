/** Runs `npm run simulate -- --changed` in a copy of the checkout, in which a file is changed. */
import { execaNode } from "execa";
import { expect, test } from "vitest";
import { SIMULATE } from "./checks.ts";
import { MutantCheckout } from "./mutant-checkout.ts";

const copy = new MutantCheckout({ withGit: true });

/** Each run begins with the start of a server, which calls this function. */
const FILE = "src/server/server.ts";
const TICK = 'timers.repeat("tick", tickTimeMs / 2, () => {';

function simulateWith(after: string, ...args: string[]) {
  return copy.with({ name: "a change", file: FILE, before: TICK, after }, () =>
    execaNode(SIMULATE, [...args, "--from=1", "--runs=1", "--threads=1", "--no-tests"], {
      cwd: copy.directory,
      reject: false,
    }),
  );
}

test("a refactoring shows no difference", async () => {
  const renamed = 'const periodMs = tickTimeMs * 0.5;\ntimers.repeat("half", periodMs, () => {';
  const { exitCode, stdout } = await simulateWith(renamed, "--refactoring");

  expect(stdout).toContain("show no difference from HEAD in 1 compared run.");
  expect(exitCode).toBe(0);
});

test("a change that the oracle accepts is no refactoring, and is shown", async () => {
  const earlier = TICK.replace("/ 2", "/ 2 - 1");
  const { exitCode, stdout } = await simulateWith(earlier, "--refactoring");

  expect(stdout).toContain("The oracle has no objection to the change.");
  expect(stdout).toMatch(/sets the timer tick, with other values in delayMs/);
  expect(stdout).toMatch(/has executed last:\n.* src\/server\/server\.ts:\d+ +timers\.repeat/);
  expect(exitCode).toBe(1);
});

test("a change to which the oracle objects is a difference", async () => {
  const { exitCode, stdout } = await simulateWith(`${TICK} assert(false, "A bug.");`, "--changed");

  expect(stdout).toContain("The oracle OBJECTS");
  expect(stdout).toContain("The servers DIFFER from HEAD in 1 of 1 compared run.");
  expect(exitCode).toBe(1);
});
