/** Lints the shell scripts and the Python programs, which Biome does not read. */
import { execa, execaSync } from "execa";
import { describe, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";

const installed = !execaSync("which", ["ruff", "shellcheck"], { reject: false }).failed;
const run = execa({ cwd: inCheckout("."), lines: true });

describe.skipIf(!installed)("the linters (needs conda-forge)", () => {
  test("ShellCheck accepts the shell scripts", async () => {
    const named = await run`git ls-files *.sh`;
    const withShebang = await run`git grep -lE ^#!.*[/[:space:]](ba)?sh$ -- :!*.ts :!*.md`;
    const scripts = [...new Set([...named.stdout, ...withShebang.stdout])];
    expect(scripts).toEqual(expect.arrayContaining([".ci/run", "bin/zkEnv.sh"]));

    await run`shellcheck --severity=warning ${scripts}`;
  });

  test("Ruff accepts the Python programs", async () => {
    const programs = await run`git ls-files *.py`;
    expect(programs.stdout).not.toEqual([]);

    // B023 objects to each lambda in a loop, although retries call theirs immediately.
    await run`ruff check --no-cache --ignore B023 ${programs.stdout}`;
  });
});
