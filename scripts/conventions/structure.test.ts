/** Applies dependency-cruiser and knip to the repository. */
import { execa } from "execa";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";

const TIMEOUT_MS = 300_000;

async function expectNoFindings(tool: string, args: readonly string[]): Promise<void> {
  const { exitCode, all } = await execa(tool, args, {
    cwd: inCheckout("."),
    preferLocal: true,
    all: true,
    reject: false,
  });
  expect(exitCode, all).toBe(0);
}

test("imports follow the layers and have no cycles", { timeout: TIMEOUT_MS }, async () => {
  await expectNoFindings("depcruise", ["."]);
});

test("no file, export or dependency is unused", { timeout: TIMEOUT_MS }, async () => {
  await expectNoFindings("knip", []);
});
