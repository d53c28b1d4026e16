/** The commands of docs/guide/ci.md, in a project that has only the package zoetrope-tools. */
import { globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import { ReportFile } from "../../linearizability/report/report-format.ts";
import { readJsonFile } from "../../src/cli/json-files.ts";
import { blocksOf } from "../guide/blocks.ts";
import { commitAll, copySources } from "../user-projects/sources.ts";

test("the guide's job works, in a folder with a space", { timeout: 1_200_000 }, async () => {
  const place = temporaryDirectory();
  await copySources(join(place, "sources"));
  const { url, hash } = await commitAll(join(place, "sources"));

  const cwd = join(place, "my project");
  mkdirSync(cwd);
  writeFileSync(join(cwd, "package.json"), "{}");

  const install = blocksOf("ci.md", "sh")[1]!.replace("URL", url).replace("HASH", hash);
  const steps: { run?: string }[] = parse(blocksOf("ci.md", "yaml")[0]!).jobs.faults.steps;
  for (const line of [install, ...steps.flatMap(({ run }) => run ?? [])]) {
    await execa("sh", ["-c", line], { cwd });
  }

  const [file] = globSync("runs/*/report/report.json", { cwd });
  expect(readJsonFile(ReportFile, join(cwd, file!))).toMatchObject({ verdict: "valid" });
  expect(readFileSync(join(cwd, "runs/junit.xml"), "utf8")).toMatch(
    /name="server invariants"><system-out>holds/,
  );
});
