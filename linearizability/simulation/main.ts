/** `npm run simulate`: runs whole ensembles with clients and faults in virtual time, and shrinks what fails. */
import { randomInt } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, relative } from "node:path";
import { Option } from "@commander-js/extra-typings";
import { execa } from "execa";
import { TraceRecorder } from "../../model-tests/conformance/traces/recorder.ts";
import { atLeast, commandLine, integer, type OptionsOf, runTool } from "../../src/cli/command-line.ts";
import { readJsonFile, writeJsonFile } from "../../src/cli/json-files.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import { NEMESES } from "../nemeses/index.ts";
import { Campaign } from "./campaign.ts";
import { AIMABLE, describeSchedule, Schedule, STATES, scheduleOf } from "./schedule.ts";
import { shrink } from "./shrink.ts";
import { type Outcome, simulate } from "./simulate.ts";

const PROGRESS_MS = 15_000;
/** More unreached states than these only show that a campaign was short. */
const FEW_STATES = 10;
const MOST_SEED = 2 ** 31 - 1;
const OF_A_CAMPAIGN = ["seconds", "seeds", "from", "keepGoing", "unreached"];

const command = commandLine(
  "npm run simulate --",
  `Runs whole ensembles in virtual time, with the workloads, nemeses and checker of "npm run faults".
  A seed decides the ensemble, its settings, the workloads and the faults, and repeats a run exactly.
  The first failure is shrunk to a few faults, and saved with its story and a film.

  Exit code: 0 nothing failed, 1 a run did, 2 wrong usage.`,
)
  .option("--seconds <n>", "how long to try new seeds", atLeast(1), 240)
  .addOption(
    new Option("--seeds <n>", "runs so many consecutive seeds instead").argParser(integer(1)).conflicts("seconds"),
  )
  .option("--from <n>", "the first seed (default: a random one)", integer(0, MOST_SEED))
  .option("--threads <n>", "number of runs at the same time", integer(1), availableParallelism())
  .addOption(
    new Option("--focus <nemesis>", "every fourth fault is of this kind").choices(NEMESES.map(({ name }) => name)),
  )
  .option("--keep-going", "lists all failing seeds, and shrinks none")
  .option("--unreached", "lists the pairs of a state and a fault that no run has reached")
  .optionsGroup("One run:")
  .addOption(new Option("--seed <n>", "the run of this seed").argParser(integer(0, MOST_SEED)).conflicts(OF_A_CAMPAIGN))
  .addOption(new Option("--schedule <file>", "the run of a saved schedule").conflicts([...OF_A_CAMPAIGN, "seed"]))
  .option("--verbose", "shows its faults and the servers' logs, and shrinks nothing")
  .optionsGroup("After a failure:")
  .option("--no-explain", "only names the seed")
  .option("--shrink-seconds <n>", "how long to look for a smaller schedule", atLeast(0), 60)
  .option("--out <dir>", "directory for its folder", "runs");

type Options = OptionsOf<typeof command>;

async function main(options: Options): Promise<number> {
  const { seed, schedule: file, verbose } = options;
  const failing = seed === undefined && file === undefined ? await campaign(options) : [seed ?? 0];
  if (failing.length === 0) return 0;
  if (seed === undefined && file === undefined && (options.keepGoing || !options.explain)) return 1;
  const schedule = file === undefined ? scheduleOf(failing[0]!, options.focus) : readJsonFile(Schedule, file);
  if (verbose) console.log(describeSchedule(schedule).join("\n"));
  const outcome = await simulate(schedule, verbose ? { tell: console.log } : {});
  const { operations, faults, leaderChanges } = outcome.counts;
  if (seed !== undefined || file !== undefined)
    console.log(`${operations} operations, ${faults} faults, ${leaderChanges} leader changes: ${verdictOf(outcome)}`);
  if (outcome.failures.length === 0) {
    if (seed !== undefined || file !== undefined) return 0;
    console.log("The run passes when it is repeated, so something is not decided by its seed. That is a bug too.");
    return 1;
  }
  if (!verbose && options.explain) await explain(schedule, outcome, options);
  return 1;
}

/** @returns the seeds that have failed */
async function campaign({ from = randomInt(1e9), ...options }: Options): Promise<number[]> {
  const { seeds, seconds, threads, focus, keepGoing = false } = options;
  const campaign = new Campaign();
  const failing: number[] = [];
  console.log(`Seeds from ${from} on, ${seeds === undefined ? `for ${seconds} s` : `${seeds} of them`}.`);
  const progress = setInterval(() => console.log(totalsOf(campaign)), PROGRESS_MS).unref();
  await campaign.run({
    ...{ from, seeds, threads, focus, forMs: seconds * 1000 },
    ran: (seed, outcome) => {
      if (outcome.failures.length === 0) return true;
      failing.push(seed);
      const replay = `npm run simulate -- --seed ${seed}${focus === undefined ? "" : ` --focus ${focus}`} --verbose`;
      console.log(`\nseed ${seed}: ${verdictOf(outcome)}\n  replay: ${replay}\n`);
      return keepGoing;
    },
  });
  clearInterval(progress);
  if (failing.length === 0 || keepGoing) console.log(reachOf(campaign, options.unreached === true));
  console.log(`${totalsOf(campaign)}; ${failing.length} failed\n${speedOf(campaign)}`);
  return failing;
}

function verdictOf({ failures: [first] }: Outcome): string {
  return first === undefined ? "ok" : `VIOLATION of ${first.name}\n  ${first.detail}`;
}

const grouped = (count: number): string => Math.round(count).toLocaleString("en");

function totalsOf({ runs, counts: { operations, faults, givenUp, leaderChanges } }: Campaign): string {
  return `${grouped(runs)} runs, ${grouped(operations)} operations, ${grouped(faults)} faults (${grouped(givenUp)} given up), ${grouped(leaderChanges)} leader changes`;
}

function speedOf({ counts: { steps, faults, leaderChanges, simulatedMs } }: Campaign): string {
  const { user, system } = process.cpuUsage();
  const seconds = (user + system) / 1e6;
  const rates = `${grouped(steps / seconds)} steps, ${grouped(faults / seconds)} faults, ${(leaderChanges / seconds).toFixed(1)} leader changes`;
  return `In each of ${grouped(seconds)} CPU seconds: ${rates}, ${grouped(simulatedMs / 1000 / seconds)} simulated seconds`;
}

function reachOf({ unreachedStates, unreachedPairs }: Campaign, withPairs: boolean): string {
  const pairs = (STATES.length - unreachedStates.length) * AIMABLE.length;
  const isListed = withPairs || unreachedStates.length <= FEW_STATES;
  const missed = unreachedPairs.flatMap(([, nemeses]) => nemeses).length;
  return [
    `No server has entered ${unreachedStates.length} of ${STATES.length} states${isListed ? ":" : "."}`,
    ...(isListed ? unreachedStates.map((state) => `  ${state}`) : []),
    `In the other states, ${missed} of ${pairs} pairs with a fault were never reached${withPairs ? ":" : " (--unreached lists them)."}`,
    ...(withPairs ? unreachedPairs.map(([state, nemeses]) => `  ${state} × ${nemeses.join(", ")}`) : []),
  ].join("\n");
}

/** Shrinks the schedule, and writes a folder with all that is known about the smallest. */
async function explain(failing: Schedule, outcome: Outcome, { out, shrinkSeconds }: Options): Promise<void> {
  console.log(`\nShrinking ${failing.strikes.length} strikes, for ${shrinkSeconds} s at most.`);
  const schedule = await shrink(failing, outcome, shrinkSeconds * 1000);
  const folder = join(out, `simulated-${failing.seed}`);
  const traces = new TraceRecorder();
  const story = describeSchedule(schedule);
  const verdict = verdictOf(await simulate(schedule, { traces, tell: (line) => story.push(line) }));
  mkdirSync(folder, { recursive: true });
  writeJsonFile(Schedule, join(folder, "schedule.json"), schedule);
  writeFileSync(join(folder, "story.txt"), `${[...story, verdict].join("\n")}\n`);
  const files = traces.sources().map(({ file, lines }) => {
    writeFileSync(join(folder, file), `${[...lines].join("\n")}\n`);
    return join(folder, file);
  });
  const page = ["explain", ...files, "--page", join(folder, "film.html")];
  const film = await execa(inCheckout("bin/zoetrope"), page, { reject: false });
  const shown = relative(".", folder);
  console.log(`${describeSchedule(schedule).join("\n")}\n${verdict}\n`);
  console.log(`The servers' logs: ${shown}/story.txt`);
  console.log(film.failed ? `There is no film: ${film.stderr}` : `The film: ${shown}/film.html`);
  console.log(`Replay: npm run simulate -- --schedule ${shown}/schedule.json --verbose`);
  console.log("To keep it as a test, copy this schedule to linearizability/simulation/regressions.");
}

await runTool(command, main);
