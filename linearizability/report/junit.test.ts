import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseXml, XmlElement } from "@rgrove/parse-xml";
import { execaNode } from "execa";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import { DOCUMENTED, STRONGER } from "../checker/findings/promises.ts";
import { bareManifest } from "../history/run-folder.ts";

const HOSTILE = "</failure>&]]>\u0000\uFFFF\uD800";

/** A write of "x", and ten reads that return `data`. */
function history(data: string): string {
  const reads = Array.from({ length: 10 }, (_, at) => [
    { kind: "invoke", id: at + 2, proc: 1, op: "getData", args: { path: "/a" } },
    { kind: "ok", id: at + 2, res: { data } },
  ]);
  const lines = [
    { kind: "header", format: "zoetrope-history", version: 1 },
    { kind: "invoke", id: 1, proc: 1, op: "create", args: { path: "/a", data: "x" } },
    { kind: "ok", id: 1 },
    ...reads.flat(),
    { kind: "end" },
  ];
  return lines.map((line) => `${JSON.stringify(line)}\n`).join("");
}

const childrenOf = (element: XmlElement) =>
  element.children.filter((it) => it instanceof XmlElement);

test("each input is a suite, whose cases agree with its verdict", { timeout: 60_000 }, async () => {
  const cwd = temporaryDirectory();
  const inputs = { valid: history("x"), "<wrong>": history(HOSTILE), unreadable: "{" };
  for (const [name, text] of Object.entries(inputs)) writeFileSync(join(cwd, name), text);

  const args = ["--junit", "new/junit.xml", ...Object.keys(inputs)];
  const { exitCode } = await execaNode(inCheckout("linearizability/main.ts"), args, {
    cwd,
    reject: false,
  });
  expect(exitCode).toBe(1);

  const suites = childrenOf(parseXml(readFileSync(join(cwd, "new/junit.xml"), "utf8")).root!);
  const [valid, wrong, unreadable] = suites.map((suite) =>
    Object.fromEntries(
      childrenOf(suite).map((it) => [it.attributes["name"], childrenOf(it)[0]!.name]),
    ),
  );

  expect(suites.map(({ attributes }) => attributes)).toMatchObject([
    { name: "valid", failures: "0", errors: "0" },
    { name: "<wrong>", failures: "2", errors: "0" },
    { name: "unreadable", failures: "0", errors: "1" },
  ]);
  expect(Object.keys(valid!)).toEqual([
    ...[...DOCUMENTED, ...STRONGER].map((it) => it.name),
    "verdict",
  ]);
  expect(valid).toMatchObject({
    "linearizable writes": "system-out",
    "proved protocol": "skipped",
  });
  expect(wrong).toMatchObject({ "read committed": "failure", "linearizable writes": "skipped" });
  expect(unreadable).toEqual({ verdict: "error" });
});

const check = (cwd: string, ...args: string[]) =>
  execaNode(inCheckout("linearizability/main.ts"), args, { cwd, reject: false });

test("a run that has lost its history fails the check, and keeps no verdict", {
  timeout: 60_000,
}, async () => {
  const cwd = temporaryDirectory();
  for (const run of ["runs/a", "runs/b"]) {
    mkdirSync(join(cwd, run), { recursive: true });
    writeFileSync(join(cwd, run, "history.jsonl"), history("x"));
    writeFileSync(join(cwd, run, "run.json"), JSON.stringify(bareManifest(run)));
  }
  expect((await check(cwd, "runs")).exitCode).toBe(0);

  rmSync(join(cwd, "runs/b/history.jsonl"));
  expect(await check(cwd, "runs")).toMatchObject({
    exitCode: 2,
    stdout: expect.stringContaining("unknown: runs/b"),
  });
  expect(existsSync(join(cwd, "runs/b/report/report.json"))).toBe(false);
});

test("--junit neither replaces a history, nor passes without a run", {
  timeout: 60_000,
}, async () => {
  const cwd = temporaryDirectory();
  for (const name of ["1", "2"]) writeFileSync(join(cwd, name), history("x"));

  expect((await check(cwd, "--junit", "1", "2")).stderr).toContain("--junit would replace 1.");
  expect(readFileSync(join(cwd, "1"), "utf8")).toBe(history("x"));
  expect(await check(cwd, "--junit", "junit.xml")).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining("There is no run under runs."),
  });
});
