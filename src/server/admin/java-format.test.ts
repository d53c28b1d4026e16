import { expect, test } from "vitest";
import { escaped } from "./java-format.ts";

test("a long name is escaped in short pieces that can be encoded separately", () => {
  const pieces = Array.from(escaped("<", "\x01\u{1f600}".repeat(50_000), ">"), (piece) =>
    Buffer.from(piece),
  );
  expect(Buffer.concat(pieces).toString()).toBe(`<${"\\u0001\u{1f600}".repeat(50_000)}>`);
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(65_536);
});
