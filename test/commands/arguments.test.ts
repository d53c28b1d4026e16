/**
 * Every command shows its usage, answers a wrong option with a sentence, and works with `… | head
 * -1`.
 */

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { CHECKS } from "../../scripts/check/checks.ts";

const NAMES = [
  "server",
  "start",
  "cli",
  "status",
  "lead",
  "check-migration",
  "test",
  "explain",
  "version",
  "help",
];
const DATA_COMMANDS = ["backup", "restore", "inspect", "compare", "cut", "salvage"];

/**
 * The last two stand for all npm scripts: the build, and one of those that share
 * `runTool`.
 */
const COMMANDS: readonly (readonly string[])[] = [
  ...[...NAMES, ...DATA_COMMANDS].map((name) => ["bin/zoetrope", name]),
  ["bin/zoetrope"],
  ["bin/build.js"],
  ["scripts/check/main.ts"],
];

interface Outcome {
  readonly code: number | null;
  readonly output: string;
  readonly errors: string;
}

/** `unread`: whether its output goes into a pipe that nobody reads. */
async function run(args: readonly string[], { unread = false } = {}): Promise<Outcome> {
  const child = execa(process.execPath, args, {
    cwd: inCheckout("."),
    stdin: "ignore",
    buffer: false,
    reject: false,
  });
  if (unread) child.stdout.destroy();
  const read = [unread ? "" : text(child.stdout), text(child.stderr)] as const;
  const [{ exitCode: code = null }, output, errors] = await Promise.all([child, ...read]);
  return { code, output, errors };
}

test("--help exits with 0 even if its output is not read", async () => {
  const silent = { code: 0, output: "", errors: "" };
  const outcomes = await Promise.all(
    COMMANDS.map((args) => run([...args, "--help"], { unread: true })),
  );
  expect(outcomes).toEqual(COMMANDS.map(() => silent));
});

test("`help COMMAND` prints the same as `COMMAND --help`", async () => {
  const asked = await run(["bin/zoetrope", "help", "backup"]);
  expect(asked).toEqual(await run(["bin/zoetrope", "backup", "--help"]));
  expect(asked.output).toMatch(/^Usage: zoetrope backup /);
  expect(await run(["bin/zoetrope", "help", "nonsense"])).toMatchObject({
    code: 2,
    errors: expect.stringMatching(/^There is no command "nonsense"/),
  });
});

test("a mistyped command or option is answered with the name that was meant", async () => {
  expect((await run(["bin/zoetrope", "stauts"])).errors).toContain("Did you mean status?");
  expect((await run(["bin/zoetrope", "status", "--jsno"])).errors).toContain(
    "Did you mean --json?",
  );
});

test("a wrong option is answered with a sentence that names it", async () => {
  const outcomes = await Promise.all(COMMANDS.map((args) => run([...args, "--no-such-option"])));
  for (const [index, { code, output, errors }] of outcomes.entries()) {
    const command = COMMANDS[index]!;
    const name = command.join(" ");
    expect(output, name).toBe("");
    expect(errors, name).toMatch(/^[A-Z].*--no-such-option/);
    // The shell has the exit codes of zkCli.sh.
    expect(code, name).toBe(command.includes("cli") ? 1 : 2);
    expect(errors).not.toMatch(/^\s+at /m);
  }
});

test("an option without its value does not take the next option as one", async () => {
  const restore = [
    "bin/zoetrope",
    "restore",
    "no-such-backup",
    "--into",
    "127.0.0.1:1",
    "--replace",
  ];

  expect(await run([...restore, "--auth", "--dry-run"])).toMatchObject({
    code: 2,
    errors: expect.stringMatching(/^Option '--auth .*' argument missing/),
  });

  expect((await run([...restore, "--auth=-x:y"])).errors).toContain(
    "no-such-backup does not exist",
  );
});

test("`zoetrope server` loads neither effect nor the other commands", async () => {
  const options = { cwd: inCheckout("."), env: { NODE_DEBUG: "esm" } };
  const { stderr } = await execa(process.execPath, ["bin/zoetrope", "server", "--help"], options);
  expect(stderr).not.toMatch(/node_modules\/effect\/|bundle\/effect/);

  // The bundler begins the code of each source with a comment that names it.
  const chunks = new Set(stderr.match(/build\/bundle\/[\w.-]+\.js/g));
  const code = [...chunks].map((chunk) => readFileSync(inCheckout(chunk), "utf8")).join("");
  const loaded = new Set(code.match(/(?<=^\/\/ src\/cli\/)[\w/-]+/gm));
  expect(loaded).toEqual(new Set(["main", "command-line", "table", "server", "signals"]));
  expect(chunks.size).toBeLessThan(50);
});

test("an invalid server id is named", async () => {
  const { code, errors } = await run(["bin/zoetrope", "lead", "two"]);
  expect(code).toBe(2);
  expect(errors).toContain('not as "two"');
});

test("every npm script and every check parses its arguments and prints its usage with runTool", () => {
  const { scripts } = JSON.parse(readFileSync(inCheckout("package.json"), "utf8")) as {
    readonly scripts: Readonly<Record<string, string>>;
  };
  const modules = [
    ...Object.values(scripts).flatMap(
      (script) => /node (?:bin\/tool\.js )?(\S+)\.ts/.exec(script)?.[1] ?? [],
    ),
    ...CHECKS.flatMap((check) => ("program" in check ? `${check.program}/main` : [])),
  ];

  expect(modules.length).toBeGreaterThan(15);
  for (const module of modules) {
    const source = readFileSync(inCheckout(`${module}.ts`), "utf8");
    expect(source, module).toMatch(/^await runTool\(/m);
  }
});

test("a test ensemble keeps running when its output is no longer read, and obeys no web page", async () => {
  const child = execa(process.execPath, ["bin/zoetrope", "test", "--json"], {
    reject: false,
    cwd: inCheckout("."),
  });
  onTestFinished(() => void child.kill());

  const [line] = (await once(child.stdout, "data")) as [Buffer];
  child.stdout.destroy();
  const { control } = JSON.parse(line.toString()) as { readonly control: string };

  expect((await fetch(`${control}/ready`, { method: "POST" })).status).toBe(200);
  expect((await fetch(`${control}/reset`)).status).toBe(405);
  expect(
    (await fetch(`${control}/reset`, { method: "POST", headers: { origin: "http://example.org" } }))
      .status,
  ).toBe(403);

  const unknown = await fetch(`${control}/nope`, { method: "POST" });
  expect(await unknown.json()).toEqual({
    error: expect.stringMatching(
      /^There is no command "nope"\. The commands are: advance, expire, .*, state\.$/,
    ),
  });
});
