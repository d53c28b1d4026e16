/**
 * The members are changed by restarts with another zoo.cfg, as an upgrade of the Helm chart does
 * it: surplus servers stop and new ones start at once, and the others restart from the last to the
 * first.
 */
import { expect, test } from "vitest";
import { configOf, ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { testSeeds } from "../../harness/shard.ts";

interface Size {
  readonly voters: number;
  readonly observers: number;
}

const SIZES: Size[] = [3, 5, 7].flatMap((voters) =>
  [0, 1, 2].map((observers) => ({ voters, observers })),
);

/** The steps that the chart allows. Each is also taken back, so one direction is enough. */
const STEPS = SIZES.flatMap((from, at) => SIZES.slice(0, at).map((to) => ({ from, to }))).filter(
  ({ from, to }) => from.voters - to.voters <= 2,
);

const OPTIONS = { config: "preAllocSize=1" };
const PATIENCE_MS = 30_000;

const idsOf = ({ voters, observers }: Size) =>
  Array.from({ length: voters + observers }, (_, at) => at + 1);

/** Like Kubernetes, this goes on only when all servers that have the new list serve. */
async function resize(ensemble: ScenarioEnsemble, running: number[], size: Size): Promise<void> {
  const ids = idsOf(size);
  const updated: number[] = [];

  const start = (id: number) => {
    ensemble.server(id).configure(configOf(id, ids, { servers: size.voters, ...OPTIONS }));
    ensemble.server(id).start();
    updated.push(id);
  };
  const serves = (id: number) => ensemble.serving().includes(ensemble.server(id));
  const untilReady = () => ensemble.until(() => updated.every(serves), PATIENCE_MS);

  for (const id of running) if (!ids.includes(id)) ensemble.server(id).crash({ losesPower: false });
  for (const id of ids) if (!running.includes(id)) start(id);
  await untilReady();

  for (const id of running.filter((id) => ids.includes(id)).reverse()) {
    ensemble.server(id).crash({ losesPower: false });
    await ensemble.run(ensemble.random.below(2000));
    start(id);
    await untilReady();
    await ensemble.run(ensemble.random.below(500));
  }

  await untilReady();
}

const textOf = ({ voters, observers }: Size) => `${voters}+${observers}`;

test.for(STEPS.map((step) => [textOf(step.from), textOf(step.to), step] as const))(
  "%s voters and observers become %s, and back",
  async ([, , { from, to }]) => {
    for (const seed of testSeeds(2)) {
      const ensemble = new ScenarioEnsemble({ seed, servers: 9, ...OPTIONS });
      const sizes = seed % 2 === 0 ? [from, to, from] : [to, from, to];
      let running: number[] = [];

      for (const [step, size] of sizes.entries()) {
        await resize(ensemble, running, size);
        running = idsOf(size);

        // The number of the node tells that the writes of the earlier steps are still there.
        const zk = ensemble.client({ servers: `s${running.length}:2181` });
        const path = await ensemble.get(zk.create("/", null, { sequential: true }));
        expect(Number(path.slice(1)), `seed ${seed}`).toBe(step);
        expect(ensemble.leader()?.id, `seed ${seed}`).toBeLessThanOrEqual(size.voters);
        await ensemble.get(zk.close());
      }
    }
  },
);
