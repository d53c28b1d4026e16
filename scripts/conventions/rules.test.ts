/**
 * The rules in .dependency-cruiser.js and biome.json catch violations. `npm run check` applies them
 * to the repository.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";

const CONFIGURATION = [
  "package.json",
  ".dependency-cruiser.js",
  "biome.json",
  "scripts/conventions/deterministic.grit",
  "scripts/conventions/no-line-tricks.grit",
  "scripts/conventions/synchronous.grit",
];

/** Runs a tool in a folder with our configuration and these files, and returns its JSON output. */
async function report(files: readonly Case[], tool: string, args: string[]) {
  const cwd = mkdtempSync(join(tmpdir(), "zoetrope-rules-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const file of CONFIGURATION) cpSync(inCheckout(file), join(cwd, file));
  for (const [file, text] of files) {
    mkdirSync(dirname(join(cwd, file)), { recursive: true });
    writeFileSync(join(cwd, file), text);
  }
  const { stdout, stderr } = await execa(inCheckout(`node_modules/.bin/${tool}`), args, {
    cwd,
    reject: false,
  });
  return JSON.parse(stdout || expect.fail(stderr));
}

/** A file, its code, and the rule that it violates. */
type Case = readonly [file: string, code: string, rule?: string];

const SERVER = [
  "tree/store",
  "tree",
  "persistence",
  "sessions",
  "config",
  "auth",
  "requests",
  "replication",
  "admin",
];
const ORDER = [
  "spec",
  "src/common/io",
  "src/common",
  "src/common/protocol",
  ...SERVER.map((it) => `src/server/${it}`),
  "src/server",
  "src/host",
  "src/client",
  "src/testing",
  "src/web",
  "src/cli",
  "harness",
  "linearizability/history",
  "linearizability/checker",
  "linearizability/report",
  "linearizability/workloads",
  "linearizability/nemeses",
  "linearizability/faults",
  "linearizability",
  "model-tests",
  "bench",
  "test",
  "scripts",
];

const IMPORTS: readonly Case[] = [
  ...ORDER.flatMap((from, index) =>
    ORDER.slice(index + 1).map(
      (to, n): Case => [
        `${from}/up${n}.ts`,
        `import "./${relative(from, to)}/x.ts";`,
        `layer ${from}`,
      ],
    ),
  ),
  ["spec/type.ts", 'import type { X } from "../src/common/x.ts";', "layer spec"],
  ["spec/export.ts", 'export * from "../src/common/x.ts";', "layer spec"],
  ["spec/dynamic.ts", 'await import("../src/common/x.ts");', "layer spec"],
  ["spec/a.test.ts", 'import "../src/host/x.ts";'],
  ["src/server/tree/down.ts", 'import "../../common/protocol/x.ts";'],
  ["src/client/a.ts", 'import "../server/x.ts";', "layer src/client"],
  ["linearizability/new/a.ts", 'import "../x.ts";', "every folder of linearizability has a layer"],
  ["model-tests/a.ts", 'import "../src/host/x.ts";', "layer model-tests"],
  ["src/new/a.ts", 'import "../host/x.ts";', "every file has a layer"],
  ["src/server/fs.ts", 'import "node:fs";', "packages of src/server"],
  ["src/server/zlib.ts", 'import "node:zlib";'],
  ["src/client/system/fs.ts", 'import "node:fs";'],
  ["spec/effect.ts", 'import "effect";', "effect only in schemas"],
  ["src/server/a.schema.ts", 'import "effect";'],
  ["src/server/value.ts", 'import { A } from "./a.schema.ts";', "servers load no schema"],
  ["src/server/type.ts", 'import type { A } from "./a.schema.ts";'],
  ["bench/a.ts", 'import type { B } from "./b.ts";', "no cycles"],
  // A cycle is reported once.
  ["bench/b.ts", 'import type { A } from "./a.ts";'],
];

const NONDETERMINISTIC = [
  "Date.now()",
  "new Date()",
  "Date()",
  "Math.random()",
  "randomUUID()",
  "getRandomValues(a)",
];
const GLOBALS = [
  "setTimeout(f)",
  "setInterval(f)",
  "setImmediate(f)",
  "clearTimeout(t)",
  "clearInterval(t)",
  "performance.now()",
  "crypto.subtle.digest()",
  "console.log()",
  "process.exit()",
  "globalThis.process.exit()",
  "void fetch(url)",
];
const ASYNCHRONOUS = [
  "await x",
  "f(async () => 1)",
  "/** A. */\nexport async function f() {}",
  "f({ async m() {} })",
  "export class A {\n  /** B. */\n  async m() {}\n}",
  "void new Promise<void>(f)",
  "queueMicrotask(f)",
];
const LINE_TRICKS = [
  "let [a, b] = [0, 0]; f(a++, b++);",
  "export const [a, b] = [f(), g()] as const;",
  "f({ ...{ a, b }, c });",
  "a && f();",
  "a ? f() : g();",
  "f([...[a, b], c]);",
  "f(() => { return void g(); });",
  "expect([a, b > 1]).toEqual([1, true]);",
];
const each = (stem: string, codes: string[], rule?: string) =>
  codes.map(
    (code, n): Case =>
      rule === undefined ? [`${stem}${n}.ts`, code] : [`${stem}${n}.ts`, code, rule],
  );
const PURE = ["spec", "src/common", "src/server/tree"];

const CODE: readonly Case[] = [
  ...[...PURE, "src/client", "src/testing", "src/cli/backup"].flatMap((folder) => [
    ...each(`${folder}/time`, NONDETERMINISTIC, "plugin"),
    ...each(`${folder}/global`, GLOBALS, "lint/style/noRestrictedGlobals"),
  ]),
  ...PURE.flatMap((folder) => each(`${folder}/async`, ASYNCHRONOUS, "plugin")),
  ...each("src/client/async", ASYNCHRONOUS),
  ...each("src/host/any", [...NONDETERMINISTIC, ...GLOBALS, ...ASYNCHRONOUS]),
  ["spec/x.ts", 'new Date(ms); proof.await("Math.random"); // Date.now()'],
  ["spec/a.test.ts", "await setTimeout(f, Date.now());"],
  ...each("test/trick", LINE_TRICKS, "plugin"),
  ...each("test/plain", [
    "export const [a] = [...b];",
    "[a, b] = [b, a];",
    "expect([...a]).toEqual([1, 2]);",
    "f({ ...a, ...(b && { b }) });",
  ]),
  ["test/trick.tsx", "f(<A {...{ a, b }} />);", "plugin"],
  ["test/declarations.ts", "const a = 0, b = 0; f(a, b);", "lint/style/useSingleVarDeclarator"],
  ["test/assignments.ts", "a = b = 0;", "lint/style/noMultiAssign"],
  ["test/conditionals.ts", "f(a ? 1 : b ? 2 : 3);", "lint/style/noNestedTernary"],
  ["test/floating.ts", "async function f() {} f();", "lint/nursery/noFloatingPromises"],
  ["spec/skip.test.ts", 'test.skip("x", () => {});', "lint/suspicious/noSkippedTests"],
  ["spec/only.test.ts", 'describe.only("x", () => {});', "lint/suspicious/noFocusedTests"],
  ["spec/bare.ts", 'import "./x";', "lint/correctness/useImportExtensions"],
  ["spec/js.ts", 'import "./x.js";', "lint/correctness/useImportExtensions"],
];

const expected = (cases: readonly Case[]) =>
  cases.flatMap(([file, , rule]) => (rule ? `${file}: ${rule}` : [])).sort();

test("imports against the order of layers, forbidden packages and cycles are reported", async () => {
  const targets = ORDER.map((folder): Case => [`${folder}/x.ts`, ""]);
  const files: Case[] = [...IMPORTS, ...targets, ["node_modules/effect/index.js", ""]];
  const { summary } = await report(files, "depcruise", ["--output-type=json", "."]);
  const violations: { from: string; rule: { name: string } }[] = summary.violations;
  expect(violations.map(({ from, rule }) => `${from}: ${rule.name}`).sort()).toEqual(
    expected(IMPORTS),
  );
});

test("I/O and promises in pure layers, tricks that save lines, and skipped tests are reported", async () => {
  const output = await report(CODE, "biome", ["lint", "--reporter=json", "--max-diagnostics=none"]);
  const diagnostics: { category: string; location: { path: string } }[] = output.diagnostics;
  const found = new Set(
    diagnostics.map(({ category, location }) => `${location.path}: ${category}`),
  );
  expect([...found].sort()).toEqual(expected(CODE));
});
