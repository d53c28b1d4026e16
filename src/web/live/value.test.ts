import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { shownValue } from "./value.ts";
import { visibleName } from "./visible-name.ts";

test.each([
  [null, "null", "", "\n"],
  [Buffer.alloc(0), "empty", "", "\n"],
  [Buffer.from("grüße\n"), "text", "grüße\n", "\n"],
  [Buffer.from('{"a": [1]}'), "JSON", '{"a": [1]}', "\n"],
  [Buffer.from("{not json}"), "text", "{not json}", "\n"],
  [gzipSync('{"a": 1}'), "gzip of JSON", '{"a": 1}', null],
  [
    gzipSync("cut in the middle").subarray(0, 12),
    "bytes",
    expect.stringMatching(/^00000000 {2}1f 8b 08/),
    null,
  ],
  [
    Buffer.from([0, 0, 0, 7, 0x6b]),
    "bytes",
    `00000000  00 00 00 07 6b${" ".repeat(33)}  ....k`,
    null,
  ],
])("%# is shown whole as %s", async (data, kind, text, lineEnd) => {
  expect(await shownValue(data)).toEqual({ kind, text, note: "", lineEnd });
});

test.each([
  ["text", Buffer.alloc(300_000, "a"), "200,000"],
  ["text", Buffer.from("€".repeat(70_000)), "200,000"],
  ["bytes", Buffer.alloc(32_769), "32,768"],
  ["gzip of text", gzipSync(Buffer.alloc(50_000_000, "a")), "200,000"],
  ["gzip of text", gzipSync("€".repeat(100_000)), "200,000"],
  ["gzip of bytes", gzipSync(Buffer.alloc(40_000)), "32,768"],
])("long %s says that it is cut off, and cannot be edited", async (kind, data, bytes) => {
  expect(await shownValue(data)).toMatchObject({
    kind,
    note: `Only the first ${bytes} bytes are shown.`,
    lineEnd: null,
  });
});

test.each(["a\r\nb\n", "a\rb", "a\r\r\n"])("%j cannot be edited", async (text) => {
  expect(await shownValue(Buffer.from(text))).toMatchObject({
    lineEnd: null,
    note: expect.stringContaining("line ends"),
  });
});

test("invisible characters are shown as escapes, which an edit must not store", async () => {
  expect(await shownValue(Buffer.from("a\u202eb\n\ufeff"))).toMatchObject({
    text: "a\\u202eb\n\\ufeff",
    lineEnd: null,
  });
});

test.each([
  ["lock", "lock"],
  ["caf\u00e9", "caf\u00e9"],
  ["cafe\u0301", String.raw`"cafe\u{301}"`],
  ["lock ", '"lock "'],
  ['"lock"', String.raw`"\"lock\""`],
  ["a\u00a0b", String.raw`"a\u{a0}b"`],
  ["a\u200b\u202e", String.raw`"a\u{200b}\u{202e}"`],
])("the name %j is shown as %s", (name, shown) => {
  expect(visibleName(name)).toBe(shown);
});
