import { expect, test } from "vitest";
import { chaos } from "./chaos.ts";

// A short part of `npm run simulate`. Seeds that once failed come first, with the cause in a comment.
const SEEDS = [
  1, // election: every vote was answered by a broadcast
  5, // simulator: a disk that was busy in an earlier life was never driven again
  2,
  3,
  12,
];

test.each(SEEDS)(
  "seed %i: no acknowledged write is lost, and the servers converge",
  { timeout: 60_000 },
  async (seed) => {
    const result = await chaos({ seed, faultMs: 12_000 });
    const replay = `replay: npm run simulate -- --seed ${seed} --fault-ms 12000 --verbose`;
    expect(result.violations, [...result.events, replay].join("\n")).toEqual([]);
    expect(result.acknowledged).toBeGreaterThan(50);
  },
);

test("the same seed gives the same events, operations and result", { timeout: 60_000 }, async () => {
  const first = await chaos({ seed: 7, faultMs: 6000 });
  expect(await chaos({ seed: 7, faultMs: 6000 })).toEqual(first);
});
