import { expect, test } from "vitest";
import { Random } from "../../../testing/random.ts";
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

  for (const record of Array.from({ length: 70_000 }, (_, i) => add(`/${i}`))) {
    records.remove(record);
  }
  expect(records.isMostlyUnused).toBe(false);

  for (const record of long) records.remove(record);
  expect(records.isMostlyUnused).toBe(true);
});

test("every record is found while the table grows and shrinks, and a path counts once", () => {
  const random = new Random(1);
  const records = new WatchRecords();
  const watchers = Array.from({ length: 20 }, () => ({}));
  const expected = new Map<string, number>();

  for (let step = 0; step < 30_000; step++) {
    const at = random.below(watchers.length);
    const path = `/${1000 + random.below(400)}`;
    const record = expected.get(`${at}${path}`) ?? 0;

    if (records.find(watchers[at]!, path) !== record) expect.fail(`step ${step}: ${at} ${path}`);

    if (record === 0) {
      expected.set(`${at}${path}`, records.ensure(watchers[at]!, path));
    } else if (expected.delete(`${at}${path}`)) {
      records.remove(record);
    }
  }

  const bytes = watchers.reduce<number>((sum, watcher) => sum + records.bytesOf(watcher), 0);
  expect(bytes).toBe(32 * expected.size + (96 + 5) * [...records.paths()].length);
});

test("a path counts for its oldest watcher, and twice if its characters are wide", () => {
  const records = new WatchRecords();
  const watchers = [{}, {}, {}];
  const [oldest] = watchers.map((watcher) => records.ensure(watcher, "/€uro"));
  expect(watchers.map((watcher) => records.bytesOf(watcher))).toEqual([138, 32, 32]);
  records.remove(oldest!);
  expect(watchers.map((watcher) => records.bytesOf(watcher))).toEqual([0, 138, 32]);
});
