/**
 * `npm run check -- operators`: generates what operators do with the files of their servers, and
 * checks that no write is lost, and that all servers come to serve again.
 */
import { randomInt } from "node:crypto";
import { commandLine, integer, runTool } from "../../src/cli/command-line.ts";
import { Random } from "../../src/testing/random.ts";
import { runSequence, settingsOf } from "./sequence.ts";
import { simulatedSite } from "./simulated-site.ts";
import type { Site } from "./site.ts";

const command = commandLine(
  "npm run check -- operators",
  `Generates sequences of what operators do: copy, restore, link, purge, remove, move, grow,
  shrink, clone, and our commands. The check knows what each directory holds. A sequence fails if
  a write is lost, or if the advice in a message does not help. Until the operator's second mistake,
  it also fails if a server refuses to start or join without need.

  Exit code: 0 all sequences passed, 1 one failed, 2 wrong usage.`,
)
  .option("--runs <n>", "number of sequences", integer(1), 100)
  .option("--from <seed>", "the seed of the first one (default: a random one)", integer(0))
  .option("--seed <seed>", "runs only this sequence, and prints its steps", integer(0))
  .option("--episodes <n>", "how often each sequence brings all servers up", integer(1), 5)
  .option("--processes", "uses real processes and files instead of the simulator")
  .option("--apache", "uses Apache ZooKeeper's processes, to see what they do");

const PROGRESS_EVERY_MS = 5000;

await runTool(command, async ({ runs, from, seed: only, episodes, processes, apache }) => {
  const first = only ?? from ?? randomInt(2 ** 30);
  const count = only === undefined ? runs : 1;

  const siteFor = async (seed: number): Promise<Site> => {
    const settings = settingsOf(seed);
    if (!processes && !apache) return simulatedSite(seed, settings);

    // This module takes a second to look for Java, which a simulation does not need.
    const { processSite } = await import("./process-site.ts");
    const hasLogDir = Random.of(seed, "layout").chance(0.5);
    return processSite({ kind: apache ? "apache" : "zoetrope", settings, hasLogDir });
  };

  let reportedMs = performance.now();
  let advised = 0;
  for (let seed = first; seed < first + count; seed++) {
    await using site = await siteFor(seed);
    const { steps, outcomes, failure } = await runSequence(site, { seed, episodes });

    if (failure !== null) {
      const where = `${processes ? " --processes" : ""}${apache ? " --apache" : ""}`;
      console.log(failure);
      console.log(
        `replay: npm run check -- operators --seed ${seed} --episodes ${episodes}${where}`,
      );
      return 1;
    }

    advised += outcomes.filter(({ isUnaided }) => !isUnaided).length;
    if (only !== undefined) console.log(steps.join("\n"));
    if (performance.now() > reportedMs + PROGRESS_EVERY_MS) {
      reportedMs = performance.now();
      console.log(`${seed - first + 1} of ${count} sequences passed`);
    }
  }

  console.log(
    `All ${count} sequences from seed ${first} passed. ` +
      `In ${advised} of ${count * episodes} episodes, a server's advice was followed.`,
  );
  return 0;
});
