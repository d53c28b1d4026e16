/** `npm run check:refinement` */
import { atLeast, commandLine, integer, runTool } from "../../src/cli/command-line.ts";
import { churn } from "./churn.ts";

const command = commandLine(
  "npm run check:refinement --",
  `Runs production's servers in virtual time under dense faults, and checks that each of their steps is an action of the protocol that "npm run check:proof" proves. "npm run simulate" checks that too, among much else.

  Exit code: 0 no step was wrong, 1 one was, 2 wrong usage.`,
)
  .option("--seconds <n>", "how long to try new seeds", atLeast(1), 60)
  .option("--seeds <n>", "runs so many consecutive seeds instead", integer(1))
  .option("--from <n>", "the first seed (default: a random one)", integer(0))
  .option("--seed <n>", "shows the run of this seed: its faults and the steps of the peer charts", integer(0));

await runTool(command, async (options) => {
  const { seconds, seed: shown } = options;
  const from = shown ?? options.from ?? Math.floor(Math.random() * 2 ** 30);
  const seeds = shown === undefined ? options.seeds : 1;
  let seed = from;
  for (; seeds === undefined ? process.uptime() < seconds : seed < from + seeds; seed++) {
    const failure = await churn(seed, shown === undefined ? undefined : console.log);
    if (failure === null) continue;
    console.log(
      `Run ${seed - from + 1} has a wrong step:\n  ${failure}\nReplay: npm run check:refinement -- --seed ${seed}`,
    );
    return 1;
  }
  console.log(`No wrong step with the seeds ${from} to ${seed - 1}.`);
  return 0;
});
