/**
 * `npm run check -- fault-injection`: runs the project's main job, a fault run and its check, with
 * the very line that the README prints.
 */
import { readFileSync } from "node:fs";
import { Argument } from "@commander-js/extra-typings";
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { commandLine, integer, runTool } from "../../src/cli/command-line.ts";

/** The options that each job adds to `npm run faults`. */
const JOBS = {
  smoke: [],
  "power-loss": ["--nemesis lost-writes", "--workload register,queue", "--seconds 80"],
  standard: ["--tier standard"],
  nightly: ["--tier nightly"],
};
type Job = keyof typeof JOBS;

const command = commandLine(
  "npm run check -- fault-injection",
  `Runs the README's command, npm run faults && npm run check:linearizability, in a shell. The job
  smoke is that command as is (two minutes). In power-loss, the servers lose what they have not
  synced (two minutes). The job standard makes 20 runs on five servers (half an hour). The job
  nightly makes a run for each nemesis (an hour), and needs root. All but smoke need strace. Each
  run prints the command that repeats it, and is kept in the folder runs. It is then replayed.

  Exit code: 0 all nemeses have acted, all guarantees held, and all replays had identical effects;
  1 otherwise; 2 wrong usage.`,
)
  .addArgument(new Argument("[jobs...]", "default: smoke").choices(Object.keys(JOBS) as Job[]))
  .option("--seed <n>", "the seed of each job (default: a new one)", integer(0));

await runTool(command, async (jobs, { seed }) => {
  const readme = readFileSync(inCheckout("README.md"), "utf8");
  const line = /^npm run faults && [^#\n]*/m.exec(readme)?.[0].trim();
  if (line === undefined) {
    console.log('FAIL  README.md has no line that begins with "npm run faults &&".');
    return 1;
  }

  let failures = 0;
  for (const job of jobs.length === 0 ? (["smoke"] as const) : jobs) {
    const options = [...JOBS[job], ...(seed === undefined ? [] : [`--seed ${seed}`])];
    const added = options.length === 0 ? "" : ` -- ${options.join(" ")}`;

    // The replay fails unless each server does exactly the same again on its recorded inputs.
    const problem = await problemOf(`${line.replace(" &&", `${added} &&`)} && npm run replay`);
    console.log(problem === null ? `ok    ${job}` : `FAIL  ${job}: ${problem}`);
    if (problem !== null) failures++;
  }
  return Math.sign(failures);
});

/** Runs a line of the shell, and shows its output. Returns null if all its runs are valid. */
async function problemOf(line: string): Promise<string | null> {
  console.log(`$ ${line}`);
  const { failed, exitCode, stdout } = await execa("sh", ["-c", line], {
    cwd: inCheckout("."),
    stdout: ["pipe", "inherit"],
    stderr: "inherit",
    reject: false,
  });
  if (failed) return `the exit code is ${exitCode}. The lines "made by" above repeat the runs.`;

  if (stdout.includes("the machine is busy")) {
    console.log("Not checked, on a busy machine: how soon the throughput returns after a fault.");
  }

  // A run is valid also without a fault that this machine cannot inject.
  const skipped = / skipped: (.*)/.exec(stdout)?.[1];
  if (skipped !== undefined) return `a part was skipped: ${skipped}`;

  // One attempt may fall into an election, but each nemesis must succeed once in its run.
  const runs = stdout.split(" folder: ").slice(1);
  for (const run of runs) {
    for (const [sentence, nemesis] of run.matchAll(/the fault (\S+) could not be injected.*/g)) {
      if (!run.includes(`s  ${nemesis}: healed`)) return sentence;
    }
  }

  const made = runs.length;
  const valid = stdout.match(/^verdict: valid/gm)?.length ?? 0;
  return made > 0 && valid === made ? null : `${valid} of ${made} runs were called valid.`;
}
