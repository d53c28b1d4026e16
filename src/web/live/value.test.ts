import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { shownValue } from "./value.ts";

test.each([
  [null, "null", "", true],
  [Buffer.alloc(0), "empty", "", true],
  [Buffer.from("grüße\n"), "text", "grüße\n", true],
  [Buffer.from('{"a": [1]}'), "JSON", '{"a": [1]}', true],
  [Buffer.from("{not json}"), "text", "{not json}", true],
  [gzipSync('{"a": 1}'), "gzip of JSON", '{"a": 1}', false],
  [
    gzipSync("cut in the middle").subarray(0, 12),
    "bytes",
    expect.stringMatching(/^00000000 {2}1f 8b 08/),
    false,
  ],
  [
    Buffer.from([0, 0, 0, 7, 0x6b]),
    "bytes",
    `00000000  00 00 00 07 6b${" ".repeat(33)}  ....k`,
    false,
  ],
  [Buffer.alloc(300_000, "a"), "text, cut off", "a".repeat(200_000), false],
])("%# is shown as %s", async (data, kind, text, isText) => {
  expect(await shownValue(data)).toEqual({ kind, text, isText });
});

test("decompression of a small gzip with gigabytes of content stops early", async () => {
  const { kind, text } = await shownValue(gzipSync(Buffer.alloc(50_000_000, "a")));
  expect(kind).toBe("gzip of text, cut off");
  expect(text.length).toBe(200_000);
});
