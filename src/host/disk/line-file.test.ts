import { mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import type { LogMessage } from "../../common/io/environment.ts";
import { LineFile } from "./line-file.ts";

const directory = mkdtempSync(join(tmpdir(), "zoetrope-trace-"));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

test("lines are in the file at the end of their turn, and a restarted server appends to them", () => {
  const path = join(directory, "trace");
  const first = new LineFile(path, "trace", () => {});

  first.add("[1]\n");
  first.add("[2]\n");
  expect(readFileSync(path, "utf8")).toBe("");

  first.flush();
  expect(readFileSync(path, "utf8")).toBe("[1]\n[2]\n");
  first.close();

  const second = new LineFile(path, "trace", () => {});
  second.add("[1]\n");
  second.close();
  expect(readFileSync(path, "utf8")).toBe("[1]\n[2]\n[1]\n");
});

test("the incomplete line of a process that was killed is removed", () => {
  const path = join(directory, "torn");
  const torn = `[2,"${"x".repeat(100_000)}`;

  for (const [before, kept] of [
    [`[1]\n${torn}`, "[1]\n"],
    [torn, ""],
  ] as const) {
    writeFileSync(path, before);
    const next = new LineFile(path, "trace", () => {});
    next.add("[1]\n");
    next.close();
    expect(readFileSync(path, "utf8")).toBe(`${kept}[1]\n`);
  }
});

test("a file that cannot be opened is reported once, and the server continues", () => {
  const logMessages: LogMessage[] = [];
  const file = new LineFile(join(directory, "missing", "trace"), "trace", (logMessage) =>
    logMessages.push(logMessage),
  );
  file.add("[1]\n");
  file.flush();
  file.close();
  expect(logMessages).toMatchObject([
    { level: "error", message: expect.stringContaining("so its entries are lost: ENOENT") },
  ]);
});

test.each(["/dev/full", "/dev/null/file"])(
  "lines that %s does not take can go elsewhere",
  (path) => {
    const lines: string[] = [];
    const file = new LineFile(
      path,
      "audit file",
      () => {},
      (text) => lines.push(text),
    );

    for (const line of ["a\n", "b\n"]) {
      file.add(line);
      file.flush();
    }

    expect(lines).toEqual(["a\n", "b\n"]);
  },
);

test("other users cannot read a new file", () => {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-lines-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "audit");
  new LineFile(path, "audit file", () => {}).close();
  expect(statSync(path).mode & 0o007).toBe(0);
});

test("after the file was renamed, lines go to a new one, and none is lost", () => {
  const path = join(directory, "rotated");
  const file = new LineFile(path, "audit file", () => expect.fail());

  renameSync(path, `${path}.1`);
  file.add("soon\n");
  file.flush();

  const later = vi.spyOn(performance, "now").mockReturnValue(performance.now() + 1001);
  onTestFinished(() => later.mockRestore());
  file.add("later\n");
  file.close();

  expect([`${path}.1`, path].map((name) => readFileSync(name, "utf8"))).toEqual([
    "soon\n",
    "later\n",
  ]);
});
