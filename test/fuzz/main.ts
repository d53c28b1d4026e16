/**
 * `npm run check -- fuzz`: hostile but mostly valid requests to an in-memory server, with a
 * well-behaved client as the witness.
 */
import { commandLine, integer, positive, runTool } from "../../src/cli/command-line.ts";
import { fuzz } from "./fuzz-run.ts";

const command = commandLine(
  "npm run check -- fuzz",
  `Fuzzes a server. Hostile clients send requests that follow the protocol's grammar, with extreme
  sizes, counts, numbers and orders, while one client behaves well. The server must not throw,
  must always serve the well-behaved client immediately, and release all resources in the end.
  A seed repeats a run.

  Exit code: 0 nothing was found, 1 a run failed, 2 wrong usage.`,
)
  .option("--seconds <s>", "how long", positive, 60)
  .option("--runs <n>", "this many runs, however long they take", integer(1))
  .option("--from <n>", "the first seed (default: a random one)", integer(0))
  .option("--seed <n>", "repeat only the run with this seed", integer(0))
  .option("--steps <n>", "steps of each run", integer(1), 60);

await runTool(command, ({ seconds, steps, from, seed: onlySeed, runs: wantedRuns }) => {
  const maxRuns = onlySeed === undefined ? wantedRuns : 1;
  const endMs = performance.now() + seconds * 1000;

  let seed = onlySeed ?? from ?? Date.now() % 1_000_000;
  let runs = 0;
  let requests = 0;
  let longestTurnMs = 0;
  let slowestSeed = seed;
  let failed = 0;

  do {
    const outcome = fuzz(seed, steps);
    runs++;
    requests += outcome.requests;
    if (outcome.longestTurnMs > longestTurnMs) {
      longestTurnMs = outcome.longestTurnMs;
      slowestSeed = seed;
    }

    if (outcome.problem !== null) {
      failed++;
      process.stdout.write(
        `seed ${seed}: ${outcome.problem}\n` +
          `  npm run check -- fuzz --seed ${seed} --steps ${steps}\n`,
      );
    }

    seed++;
  } while (maxRuns === undefined ? performance.now() < endMs : runs < maxRuns);

  process.stdout.write(
    `${runs} runs, ${requests} requests, ${failed} failed; ` +
      `the longest turn took ${longestTurnMs.toFixed(0)} ms (seed ${slowestSeed})\n`,
  );
  return failed > 0 ? 1 : 0;
});
