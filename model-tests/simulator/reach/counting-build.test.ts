/** The options of the simulator that run a copy of the code, in which the code is counted. */
import { execaNode } from "execa";
import { expect, test } from "vitest";
import { inCheckout } from "../../../harness/checkout.ts";

test("--reach simulates runs in the copy, and counts what they execute", async () => {
  const args = ["--reach", "--from=1", "--runs=2", "--threads=1", "--no-explain"];
  const main = inCheckout("model-tests/simulator/main.ts");
  const { all } = await execaNode(main, args, { all: true, reject: false });

  expect(all).not.toContain("VIOLATION");
  expect(all).toMatch(/^2 runs have reached:\n +\d{4} of \d+ pieces of code$/m);
});
