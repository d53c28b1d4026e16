import { expect, test } from "vitest";
import type { Stat } from "../../client/index.ts";
import { conflicts, Drafts, type Stored } from "./drafts.ts";
import { shownValue } from "./value.ts";

const statOf = (mzxid: number, czxid = 1) => ({ czxid, mzxid }) as Stat;

async function stored(text: string, mzxid: number, czxid = 1): Promise<Stored> {
  return { stat: statOf(mzxid, czxid), value: await shownValue(Buffer.from(text)) };
}

test.for([
  ["a\r\nb\r\n", "a\nb\nc\n", "a\r\nb\r\nc\r\n"],
  ["a\nb", "a\nb\nc", "a\nb\nc"],
  ["\ufeffa\r\n", "\ufeffa\nc", "\ufeffa\r\nc"],
])("an edit of %j keeps its line ends", async ([before, typed, expected]) => {
  const drafts = new Drafts();
  drafts.type("/a", typed!, await stored(before!, 1));

  const written: string[] = [];
  await drafts.save("/a", async (text) => statOf(1 + written.push(text)));
  expect(written).toEqual([expected]);
  expect(drafts.unsaved).toEqual([]);
});

test("text that is typed during a save stays, and does not conflict with that save", async () => {
  const drafts = new Drafts();
  const old = await stored("old", 1);
  drafts.type("/a", "new", old);

  const { promise, resolve } = Promise.withResolvers<Stat>();
  const saving = drafts.save("/a", () => promise);
  await drafts.save("/a", () => expect.unreachable("a second click writes nothing"));
  drafts.type("/a", "newer", old);
  resolve(statOf(2));
  await saving;

  const saved = await stored("new", 2);
  drafts.settle("/a", saved);
  expect(drafts.get("/a")?.text).toBe("newer");
  expect([old, saved].map((it) => conflicts(drafts.get("/a")!, it))).toEqual([false, false]);
});

test("a saved text is shown until the server shows it, or a later one", async () => {
  const drafts = new Drafts();
  const old = await stored("old", 1);
  drafts.type("/a", "new", old);
  await drafts.save("/a", async () => statOf(2));

  drafts.settle("/a", old);
  expect(drafts.get("/a")?.text).toBe("new");
  drafts.settle("/a", await stored("later", 3));
  expect(drafts.get("/a")).toBeUndefined();
});

test("a failed save keeps the draft, unless the server turns out to have it", async () => {
  const drafts = new Drafts();
  drafts.type("/a", "new", await stored("old", 1));
  await expect(drafts.save("/a", () => Promise.reject(new Error("lost")))).rejects.toThrow("lost");
  expect(drafts.unsaved).toEqual(["/a"]);

  drafts.settle("/a", await stored("new", 2));
  expect(drafts.unsaved).toEqual([]);
});

test("another value conflicts, and so does another znode with the same path", async () => {
  const drafts = new Drafts();
  drafts.type("/a", "new", await stored("old", 1));

  expect(conflicts(drafts.get("/a")!, await stored("theirs", 2))).toBe(true);
  expect(conflicts(drafts.get("/a")!, await stored("old", 5, 5))).toBe(true);
});
