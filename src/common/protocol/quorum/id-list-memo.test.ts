import { expect, test } from "vitest";
import { JuteWriter } from "../jute/jute-writer.ts";
import { IdListMemo } from "./id-list-memo.ts";

function encoded(...texts: readonly string[]): Buffer {
  const writer = new JuteWriter();
  writer.int(texts.length / 2);
  for (const text of texts) writer.ustring(text);
  return writer.take();
}

test("different lists are distinguished, and lists remain valid when the memory is reused", () => {
  const memo = new IdListMemo();
  const bytes = encoded("ip", "127.0.0.1");
  const first = memo.find(bytes, 0, bytes.length);
  bytes.write("8", 4 + 4 + 2 + 4 + 1);
  expect(memo.find(bytes, 0, bytes.length)?.list).toEqual([{ scheme: "ip", id: "187.0.0.1" }]);
  expect(first?.list).toEqual([{ scheme: "ip", id: "127.0.0.1" }]);
});

test("truncated, negative and long lists are not cached", () => {
  const memo = new IdListMemo();
  const bytes = encoded("ip", "127.0.0.1");
  for (let end = 4; end < bytes.length; end++) expect(memo.find(bytes, 0, end)).toBeUndefined();
  expect(memo.find(Buffer.from("ffffffff", "hex"), 0, 4)).toBeUndefined();
  expect(memo.find(Buffer.from("00000001ffffffff0000000161", "hex"), 0, 13)).toBeUndefined();
  const long = encoded("digest", "x".repeat(300));
  expect(memo.find(long, 0, long.length)).toBeUndefined();
});

test("the last list of thousands of ids is decoded once", () => {
  const memo = new IdListMemo();
  const ids = (name: string) =>
    encoded(...Array.from({ length: 5000 }, (_, i) => ["digest", `${name}${i}`]).flat());
  const a = ids("a");
  const b = ids("b");

  const first = memo.find(a, 0, a.length);
  expect(first?.list).toHaveLength(5000);
  expect(first?.bytes).toBe(a.length);

  const short = encoded("ip", "127.0.0.1");
  expect(memo.find(short, 0, short.length)).toEqual({
    list: [{ scheme: "ip", id: "127.0.0.1" }],
    bytes: short.length,
  });
  expect(memo.find(Buffer.concat([encoded(), a]), 4, 4 + a.length)).toBe(first);

  expect(memo.find(b, 0, b.length)?.list?.[4999]).toEqual({ scheme: "digest", id: "b4999" });
  expect(memo.find(a, 0, a.length)).toEqual(first);
});
