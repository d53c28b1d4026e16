import * as fc from "fast-check";
import { expect, test } from "vitest";
import { parseProperties, systemProperties } from "./properties.ts";

const NAMED: Readonly<Record<string, string>> = { "\t": "t", "\n": "n", "\r": "r", "\f": "f" };

/** Escapes a key or a value as java.util.Properties.store does. */
function escaped(text: string): string {
  return text.replaceAll(/[^!-~]|[\\=:#!]/g, (character) => {
    const code = character.charCodeAt(0);
    if (code > 0x7e) return `\\u${code.toString(16).padStart(4, "0")}`;
    return `\\${NAMED[character] ?? character}`;
  });
}

/** Blanks at both ends would be trimmed. */
const text = fc
  .string({ unit: fc.constantFrom(..."aun1\\=:#! \t\n\r\fé€") })
  .map((drawn) => `<${drawn}>`);

test("whatever Java writes is read again, with each separator and each end of a line", async () => {
  const entries = fc.array(fc.record({ key: text, value: text }));
  const separator = fc.constantFrom("=", ":", " ", "\t", " = ", "\f:\t");
  const lineEnd = fc.constantFrom("\n", "\r", "\r\n");

  await fc.assert(
    fc.property(entries, separator, lineEnd, (written, between, end) => {
      const lines = written.map(({ key, value }) => `  ${escaped(key)}${between}${escaped(value)}`);
      const expected = written.map((entry, index) => ({ ...entry, line: index + 1 }));
      expect(parseProperties(lines.join(end))).toEqual(expected);
    }),
  );
});

test.for([
  ["comments and empty lines", "# a=1\n\n  ! b=2\nc=3", [["c", "3", 4]]],
  [
    "a continued line",
    "a=1,\\\n   2\nb=3",
    [
      ["a", "1,2", 1],
      ["b", "3", 3],
    ],
  ],
  [
    "an escaped backslash at the end",
    "a=1\\\\\nb=2",
    [
      ["a", "1\\", 1],
      ["b", "2", 2],
    ],
  ],
  ["a backslash at the end of the file", "a=1\\", [["a", "1", 1]]],
  ["a key without a value", "a", [["a", "", 1]]],
  ["a byte order mark", "\ufeffa=1", [["a", "1", 1]]],
  ["Unicode spaces around a value", "a= \u3000b\u00a0 ", [["a", "\u3000b\u00a0", 1]]],
  ["a second separator", "a==1 ", [["a", "=1", 1]]],
] as const)("%s", ([, file, expected]) => {
  expect(parseProperties(file).map(({ key, value, line }) => [key, value, line])).toEqual(expected);
});

test("a system property ends its name at the first equals sign, and may have no value", () => {
  expect([...systemProperties(["-Da=b=c", "-Dd"])]).toEqual([
    ["a", "b=c"],
    ["d", ""],
  ]);
});
