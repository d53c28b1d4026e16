/**
 * Brings `build/` up to date before the tests that use it, and before each of their runs in watch
 * mode.
 */
import type { TestProject } from "vitest/node";
import { ensureBuilt } from "../harness/checkout.ts";

export default function setup(project: TestProject): void {
  const build = (): void => {
    ensureBuilt("bundle");

    // The pages take longest to build, and only the tests of the whole system use them.
    if (project.name.endsWith("system")) ensureBuilt("pages");
  };

  project.onTestsRerun(build);
  build();
}
