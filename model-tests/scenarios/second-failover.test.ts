/**
 * How soon a frozen leader is replaced after another silence (docs/design/failure-detection.md).
 * syncLimit is 10 s.
 */
import { expect, test } from "vitest";
import type { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { testSeeds } from "../../harness/shard.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { epochOf, serving, untilReplaced } from "./serving-ensemble.ts";

type Serving = Awaited<ReturnType<typeof serving>>;

async function pauseFor(ensemble: ScenarioEnsemble, server: SimServer, ms: number): Promise<void> {
  server.pause();
  await ensemble.run(ms);
  server.resume();
}

async function untilAllServe(ensemble: ScenarioEnsemble): Promise<void> {
  await ensemble.run(500);
  await ensemble.until(() => ensemble.serving().length === ensemble.servers.length, 10_000);
}

/** The longest time in ms that the second failover may take, and what happens before it. */
const EARLIER_SILENCES: Record<string, [number, (start: Serving) => Promise<void>]> = {
  "a frozen leader was killed and restarted": [
    4700,
    async ({ ensemble, leader }) => {
      leader.pause();
      await untilReplaced(ensemble);
      leader.crash({ losesPower: false });
      leader.start();
    },
  ],
  "a leader hung for 15 s": [2700, ({ ensemble, leader }) => pauseFor(ensemble, leader, 15_000)],
  "a follower paused for 5 s": [
    2700,
    ({ ensemble, followers }) => pauseFor(ensemble, followers[0]!, 5000),
  ],
};

test.for(Object.entries(EARLIER_SILENCES))(
  "a frozen leader is replaced soon after %s",
  async ([, [limitMs, disturb]]) => {
    for (const seed of testSeeds(4)) {
      const start = await serving(3, { seed });
      const { ensemble } = start;
      await disturb(start);
      await untilAllServe(ensemble);

      ensemble.leader()!.pause();
      expect(await untilReplaced(ensemble), `seed ${seed}`).toBeLessThan(limitMs);
    }
  },
);

test.for([3, 5])("leaders of %i servers that keep pausing cause one election", async (servers) => {
  for (const seed of testSeeds(4)) {
    const { ensemble, leader } = await serving(servers, { seed });
    const firstEpoch = epochOf(leader);

    for (let round = 0; round < 6; round++) {
      await pauseFor(ensemble, ensemble.leader()!, 4000);
      await ensemble.run(5000);
    }

    expect(epochOf(ensemble.leader()), `seed ${seed}`).toBe(firstEpoch + 1);
    const messages = ensemble.servers.flatMap(({ logMessages }) => logMessages);
    expect(messages.map(({ message }) => message)).toContainEqual(
      expect.stringMatching(/waits before it votes .* came back after a silence of \d+ ms/),
    );
  }
});
