/**
 * `npm run fuzz`: hostile but mostly valid requests to an in-memory server, with a well-behaved client as the witness.
 */
import { parseArgs } from "node:util";
import { runCommand, UsageError } from "../../src/cli/command-line.ts";
import { fuzz } from "./fuzz-run.ts";

const USAGE = `npm run fuzz -- [options]

Clients that send requests by the protocol's grammar, with hostile sizes, counts, numbers and orders, and one that means well. Nothing may
be thrown, the well-behaved one is always answered at once, and everything is given back in the end. A seed repeats a run.

  --seconds S   how long (default 60)
  --seed N      this run alone
  --steps N     of each run (default 60)

Exit code: 0 nothing was found, 1 a run failed, 2 wrong usage.`;

await runCommand(USAGE, (args) => {
  const { values } = parseArgs({
    args,
    options: {
      seconds: { type: "string", default: "60" },
      seed: { type: "string" },
      steps: { type: "string", default: "60" },
    },
  });
  const [seconds, steps] = [Number(values.seconds), Number(values.steps)];
  if (!(seconds > 0) || !(steps > 0)) throw new UsageError("Seconds and steps are positive numbers");
  const endMs = performance.now() + seconds * 1000;
  let seed = values.seed === undefined ? Date.now() % 1_000_000 : Number(values.seed);
  let [runs, requests, longestTurnMs, slowestSeed, failed] = [0, 0, 0, seed, 0];
  do {
    const outcome = fuzz(seed, steps);
    runs++;
    requests += outcome.requests;
    if (outcome.longestTurnMs > longestTurnMs) [longestTurnMs, slowestSeed] = [outcome.longestTurnMs, seed];
    if (outcome.problem !== null) {
      failed++;
      process.stdout.write(`seed ${seed}: ${outcome.problem}\n  npm run fuzz -- --seed ${seed} --steps ${steps}\n`);
    }
    seed++;
  } while (values.seed === undefined && performance.now() < endMs);
  process.stdout.write(
    `${runs} runs, ${requests} requests, ${failed} failed; the longest turn took ${longestTurnMs.toFixed(0)} ms (seed ${slowestSeed})\n`,
  );
  return failed > 0 ? 1 : 0;
});
