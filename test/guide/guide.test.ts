/**
 * Executes the code in docs/guide and compares its output with the comments. Each TypeScript block
 * is a separate module; `127.0.0.1:2181` is an in-memory ensemble.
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
import { basename, join } from "node:path";
import { inspect } from "node:util";
import { execa } from "execa";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { curl, kazooPython, unless } from "../../harness/processes/installed.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { EXPORTS } from "../../scripts/package/entries.ts";
import { TestEnsemble } from "../../src/testing/index.ts";
import { blocksOf, GUIDE, promised, runnable } from "./blocks.ts";

const ROOT = inCheckout(".");
/** Inside of the repository, so that imports are resolved. */
const EXTRACTED = join(ROOT, "build", `guide-${process.pid}`);

afterAll(() => rmSync(EXTRACTED, { recursive: true, force: true }));

const pages = readdirSync(GUIDE).filter(
  (file) => file.endsWith(".md") && runnable(file).length > 0,
);

test("every example compiles in strict TypeScript", async () => {
  mkdirSync(EXTRACTED, { recursive: true });
  const files = ["../../README.md", ...readdirSync(GUIDE)].flatMap((page) =>
    blocksOf(page, "ts").flatMap((source, index) => {
      const file = `compiled-${basename(page)}-${index + 1}.ts`;
      writeFileSync(join(EXTRACTED, file), source);
      // Jest compiles its own, in test/consumers.
      return source.includes("@jest/globals") ? [] : file;
    }),
  );

  const sources = Object.entries(EXPORTS).map(([name, { source }]) => [
    `zoetrope${name.slice(1)}`,
    [inCheckout(source)],
  ]);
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

describe.each(pages)("%s", (page) => {
  const blocks = runnable(page);
  test.each(blocks.map((source, index) => [index + 1, source] as const))(
    "block %i",
    async (index, source) => {
      await using ensemble = await TestEnsemble.start({ servers: 3, hosts: ["127.0.0.1"] });
      expect(ensemble.leader).not.toBeNull();

      mkdirSync(EXTRACTED, { recursive: true });
      const file = join(EXTRACTED, `${page}-${index}.ts`);
      writeFileSync(file, source);

      const printed: string[] = [];
      const log = vi.spyOn(console, "log").mockImplementation((...values: unknown[]) => {
        printed.push(
          values.map((value) => (typeof value === "string" ? value : inspect(value))).join(" "),
        );
      });

      try {
        await import(/* @vite-ignore */ file);
      } finally {
        log.mockRestore();
      }
      expect(printed).toEqual(promised(source));
    },
  );
});

test.skipIf(kazooPython === null)(`Python${unless(kazooPython !== null, "kazoo")}`, async () => {
  const [source] = blocksOf("testing-in-any-language.md", "python");
  const launcher = JSON.stringify(join(ROOT, "bin", "zoetrope"));
  const { stdout } = await execa(kazooPython as string, ["-"], {
    input: (source as string).replace('"npx", "zoetrope"', launcher),
    timeout: 60_000,
  });
  expect(stdout).toBe("{}");
});

test.skipIf(!curl)(
  `commands for operators${unless(curl, "curl")}`,
  { timeout: 60_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "zoetrope-operate-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const [client, admin] = await freePorts(2);
    const here = (text: string): string =>
      text.replaceAll(":2181", `:${client}`).replaceAll("8080", `${admin}`);

    const [config] = blocksOf("operate.md", "ini");
    writeFileSync(
      join(directory, "zoo.cfg"),
      here((config as string).replace("2181", `${client}`)),
    );
    mkdirSync(join(directory, "bin"));
    symlinkSync(join(ROOT, "bin", "zoetrope"), join(directory, "bin", "zoetrope"));
    for (const id of [1, 2, 3]) {
      copyFileSync(
        join(ROOT, `src/cli/explain/fixtures/apache-outages-${id}.log`),
        join(directory, `zk${id}.log`),
      );
    }

    const [start, ...others] = blocksOf("operate.md", "sh");
    const script = [
      `set -e; PATH="${directory}/bin:$PATH"`,
      start,
      "server=$!; trap 'kill $server; wait $server' EXIT",
      "until curl -fs http://127.0.0.1:8080/readyz; do sleep 0.05; done",
      "zoetrope cli -server 127.0.0.1:2181 create /app 1",
      ...others,
    ];

    const { all, exitCode } = await execa("bash", ["-c", here(script.join("\n"))], {
      cwd: directory,
      all: true,
      reject: false,
      timeout: 50_000,
    });
    expect(all).toMatch(
      new RegExp(
        /The nodes are the same\.[\s\S]*Nodes to create: 0;[\s\S]*restored is ready[\s\S]*/.source +
          /server 2, the leader, was paused\.[\s\S]*Nothing is damaged\.$/.source,
        "m",
      ),
    );
    expect(exitCode).toBe(0);
  },
);
