import { expect, test } from "vitest";
import { chaos } from "./chaos.ts";

test.each([1, 6])(
  "seed %i: large records and invalid messages between servers, with other faults",
  { timeout: 60_000 },
  async (seed) => {
    const result = await chaos({ seed, faultMs: 10_000, limits: true, unknownPeers: true });
    const replay = `replay: npm run simulate -- --seed ${seed} --limits --unknown-peers --fault-ms 10000 --verbose`;
    expect(result.violations, [...result.events, replay].join("\n")).toEqual([]);
  },
);
