/**
 * Compiles the examples of docs/guide against the sources, and types the commands of the page for
 * operators. The check `user-projects` runs the examples, in the install that the guide describes.
 */
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { curl, unless } from "../../harness/processes/installed.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { HANG_MS } from "../../harness/processes/until.ts";
import { EXPORTS } from "../../scripts/package/entries.ts";
import { blocksOf, GUIDE } from "./blocks.ts";

const ROOT = inCheckout(".");
/** Inside of the repository, so that imports are resolved. */
const EXTRACTED = join(ROOT, "build", `guide-${process.pid}`);

afterAll(() => rmSync(EXTRACTED, { recursive: true, force: true }));

test("every example compiles in strict TypeScript", async () => {
  mkdirSync(EXTRACTED, { recursive: true });
  const files = readdirSync(GUIDE).flatMap((page) =>
    blocksOf(page, "ts").map((source, index) => {
      const file = `compiled-${page}-${index + 1}.ts`;
      writeFileSync(join(EXTRACTED, file), source);
      return file;
    }),
  );

  const sources = Object.entries(EXPORTS).flatMap(([name, { source }]) =>
    ["zoetrope", "zoetrope-client"].map((it) => [`${it}${name.slice(1)}`, [inCheckout(source)]]),
  );
  const compilerOptions = {
    paths: Object.fromEntries(sources),
    noUnusedLocals: false,
    noUnusedParameters: false,
  };
  writeFileSync(
    join(EXTRACTED, "tsconfig.json"),
    JSON.stringify({ extends: "../../tsconfig.json", compilerOptions, files, include: [] }),
  );

  const { all } = await execa("tsc", ["-p", EXTRACTED], {
    preferLocal: true,
    reject: false,
    all: true,
  });
  expect(all).toBe("");
});

test.skipIf(!curl)(`commands for operators${unless(curl, "curl")}`, async () => {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-operate-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const [client, admin] = await freePorts(2);
  const here = (text: string): string =>
    text.replaceAll(":2181", `:${client}`).replaceAll("8080", `${admin}`);

  const [config] = blocksOf("operate.md", "ini");
  writeFileSync(join(directory, "zoo.cfg"), here((config as string).replace("2181", `${client}`)));
  mkdirSync(join(directory, "bin"));
  symlinkSync(join(ROOT, "bin", "zoetrope"), join(directory, "bin", "zoetrope"));
  for (const id of [1, 2, 3]) {
    copyFileSync(
      join(ROOT, `src/cli/explain/fixtures/apache-outages-${id}.log`),
      join(directory, `zk${id}.log`),
    );
  }

  const script = [
    `set -e; PATH="${directory}/bin:$PATH"`,
    "trap 'kill %1; wait %1' EXIT",
    ...blocksOf("operate.md", "sh").slice(0, -1),
    // files.test.ts runs the blocks that need the directories of an ensemble.
    ...blocksOf("backup.md", "sh").filter((block) => !block.includes("$DATA")),
    ...blocksOf("troubleshoot.md", "sh").filter((block) => block.startsWith("zoetrope explain")),
    ...blocksOf("operate.md", "sh").slice(-1),
  ];

  const { all, exitCode } = await execa("bash", ["-c", here(script.join("\n"))], {
    cwd: directory,
    all: true,
    reject: false,
    timeout: HANG_MS,
  });
  expect(all).toMatch(
    new RegExp(
      /The nodes are the same\.[\s\S]*Nodes to create: 0;[\s\S]*restored is ready[\s\S]*/.source +
        /server 2, the leader, was paused\.[\s\S]*No corruption was found\.$/.source,
      "m",
    ),
  );
  expect(exitCode).toBe(0);
});
