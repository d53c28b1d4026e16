import { expect, test } from "vitest";
import { WatchRecords } from "./watch-records.ts";

test("records are not compacted while their paths would take long to copy", () => {
  const records = new WatchRecords();
  const watcher = {};
  const add = (path: string): number => {
    const record = records.ensure(watcher, path);
    records.setBits(record, 1);
    return record;
  };
  const long = ["a", "b", "c"].map((letter) => add(letter.repeat(1_000_000)));
  for (const record of Array.from({ length: 70_000 }, (_, i) => add(`/${i}`))) records.remove(record);
  expect(records.isMostlyUnused).toBe(false);
  for (const record of long) records.remove(record);
  expect(records.isMostlyUnused).toBe(true);
});
