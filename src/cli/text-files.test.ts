import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { SAVED_AS } from "../../harness/fixtures/saved-files.ts";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import { parseJson } from "./json-files.ts";
import { readLines, readWholeText } from "./text-files.ts";

function saved(content: string | Buffer): string {
  const file = join(temporaryDirectory(), "file");
  writeFileSync(file, content);
  return file;
}

/** Characters of all lengths, in lines that cross the ends of chunks. */
const LINES = Array.from({ length: 300 }, (_, at) => "aü€😀".repeat(7 * at + 1));

test.for(SAVED_AS)("a file with %s has the same lines", ([, save]) => {
  const lines = [...readLines(saved(save(`${LINES.join("\n")}\n`)))];
  expect(lines.map((line) => line.trim()).filter(Boolean)).toEqual(LINES);
});

test("Windows-1252 is refused with its line, also in a later chunk", () => {
  const file = saved(
    Buffer.concat([Buffer.from(`${LINES.join("\n")}\nok\n`), Buffer.from("Müller\n", "latin1")]),
  );

  expect(() => [...readLines(file)]).toThrow(":302: the text is not valid UTF-8");
  expect(() => readWholeText(file)).toThrow(":302: the text is not valid UTF-8");
});

test("a line above the limit is refused", () => {
  const file = saved(`a\n${"x".repeat(65 * 2 ** 20)}`);
  expect(() => [...readLines(file)]).toThrow(":2: the line is longer than the limit of 64 MiB");
});

test("nesting above the limit is refused, but brackets in a string do not count", () => {
  const brackets = "[".repeat(100_000);

  expect(() => parseJson(brackets, "file", 3)).toThrow("file:3: the text is nested more deeply");
  expect(() => parseJson("[".repeat(1000), "file", 3)).toThrow("not valid JSON");
  expect(parseJson(JSON.stringify(`"${brackets}`), "file", 3)).toBe(`"${brackets}`);
});
