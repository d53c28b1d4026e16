/** Every recipe against its model, on the simulator. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { shardOf, testShard } from "../../../harness/shard.ts";
import { barrierModel, counterModel, doubleBarrierModel, queueModel } from "./exchanges.ts";
import { cacheModel, groupModel } from "./followers.ts";
import { electionModel, lockModel, permitModel, readWriteLockModel } from "./holders.ts";
import { recipeProperty } from "./run.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const RUNS = Number(process.env["RECIPE_RUNS"] ?? 25);

/** With so many runs, each model must have come upon what it is there for. */
const ENOUGH_RUNS = 20;

/** A seed may miss a rare outcome in its usual runs. It then gets up to this many more. */
const MAX_FURTHER_RUNS = 150;
const SHRINK_WITHIN_MS = 30_000;

const HOLDING = [
  "a grant",
  "lost: the ensemble has not confirmed in time that the session is alive",
];
const MODELS = [
  ["locks", lockModel, HOLDING],
  ["read and write locks", readWriteLockModel, HOLDING],
  ["permits", permitModel, HOLDING],
  ["elections", electionModel, HOLDING],
  ["groups and services", groupModel, ["a comparison"]],
  ["caches and loops", cacheModel, ["a comparison"]],
  ["queues", queueModel, ["a known outcome", "an unknown outcome"]],
  ["counters and update", counterModel, ["a known outcome", "an unknown outcome"]],
  ["barriers", barrierModel, ["a pass"]],
  ["double barriers", doubleBarrierModel, ["an entry"]],
] as const;

/** Runs a property without bias, and returns a failure instead of throwing it. */
async function outcomeOf<T>(property: fc.Property<T>, parameters: fc.Parameters<NoInfer<T>>) {
  const outcome = Promise.withResolvers<fc.RunDetails<T>>();
  const observer: fc.Plugin<T> = () => ({ onAllRunsComplete: outcome.resolve });
  const plugins = [observer, fc.unbiased(), ...(parameters.plugins ?? [])];

  await fc.assert(property, { ...parameters, noDefaultPlugins: true, plugins });
  return outcome.promise;
}

test.for(MODELS)("%s", { timeout: 0 }, async ([name, model, expected]) => {
  const seen = new Map<string, number>();
  const seed = SEED * MODELS.length + MODELS.findIndex(([other]) => other === name);

  // The models take turns at making all runs. The others make the first few.
  const shard = testShard();
  const hasItsTurn = shardOf(MODELS, shard).some(([other]) => other === name);
  const runs = hasItsTurn ? RUNS : Math.ceil(RUNS / shard.count);

  const check = async (options: { seed: number; numRuns: number }): Promise<void> => {
    let result = await outcomeOf(recipeProperty(model, seen), { ...options, endOnFailure: true });
    if (!result.failed) return;

    const shrunk = await outcomeOf(recipeProperty(model, seen), {
      ...options,
      path: result.counterexamplePath ?? "",
      plugins: [fc.interruptAfterTimeLimit(SHRINK_WITHIN_MS)],
    });
    if (shrunk.errorInstance) result = shrunk;

    const variables = `TEST_SEED=${SEED} RECIPE_RUNS=${runs}`;
    const replay = `${variables} npx vitest run simulator/recipes -t "^${name}"`;
    expect.fail(
      `${result.errorInstance}\nSchedule, faults, commands: ${result.counterexample}\n` +
        `To repeat it: ${replay}`,
    );
  };

  await check({ seed, numRuns: runs });
  if (runs < ENOUGH_RUNS) return;

  const wanted = [...expected, "a call has given up", "a session has expired"];
  const missing = () => wanted.filter((outcome) => !seen.has(outcome));
  for (let run = 1; run <= MAX_FURTHER_RUNS && missing().length > 0; run++) {
    await check({ seed: seed + run * MODELS.length, numRuns: 1 });
  }
  expect(missing(), "outcomes that no run has had").toEqual([]);
});
