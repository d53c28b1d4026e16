/**
 * Brings `build/` up to date before the tests that use it, and before each of their runs in watch
 * mode.
 */
import { execaNode } from "execa";
import type { TestProject } from "vitest/node";
import { inCheckout } from "../harness/checkout.ts";

async function build(): Promise<void> {
  await execaNode(inCheckout("bin/build.js"));
}

export default async function setup(project: TestProject): Promise<void> {
  project.onTestsRerun(build);
  await build();
}
