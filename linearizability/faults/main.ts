/**
 * The command `npm run faults`: it injects faults into ensembles of real processes under load, and
 * records what the clients see, in one folder per run. `npm run check:linearizability` judges these
 * records afterwards.
 */
import { randomUUID } from "node:crypto";
import { join, relative, resolve } from "node:path";
import { quoted } from "../../harness/processes/shell.ts";
import type { Testbed } from "../../harness/processes/testbed.ts";
import { type OptionsOf, runTool, UsageError } from "../../src/cli/command-line.ts";
import { writeJsonFile } from "../../src/cli/json-files.ts";
import { compare } from "../availability/compare.ts";
import { describeFigures, doubtsOf, figuresOf } from "../checker/figures.ts";
import { RunSummary, SUMMARY_FILE } from "../history/format.ts";
import { readHistoryFile } from "../history/read-history.ts";
import { openRun } from "../history/run-folder.ts";
import type { Recorder } from "../recording/recorder.ts";
import { command, comparisonOf, folderName, list, plansOf } from "./options.ts";
import { Progress } from "./progress.ts";
import { type RunResult, run } from "./run.ts";
import type { RunPlan } from "./tiers.ts";

/**
 * 0: all runs count and no problem was found. 1: a problem was found. 2: a run does not count, or
 * the tools failed.
 */
const EXIT = { fine: 0, found: 1, invalid: 2, interrupted: 130 } as const;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Marks all runs of this command as belonging together. */
const BATCH = randomUUID();

/** Returns the exit code. */
async function main(options: OptionsOf<typeof command>): Promise<number> {
  if (options.list) {
    process.stdout.write(list());
    return EXIT.fine;
  }

  if (options.compare !== undefined) {
    // The servers end with this process.
    for (const name of SIGNALS) process.on(name, () => process.exit(EXIT.interrupted));
    const print = (line: string) => process.stdout.write(`${line}\n`);
    return EXIT[await compare(comparisonOf(options, options.compare), print)];
  }

  const plans = await plansOf(options);
  const interruption = new AbortController();

  // Faults must be healed even if the terminal or the reader of a pipe has gone.
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners("error").on("error", () => interruption.abort());
  }
  for (const name of SIGNALS) {
    process.on(name, () => {
      if (!interruption.signal.aborted) {
        process.stdout.write(
          `\n${name}: faults are healed, and what the run has started or created is removed.\n`,
        );
      }
      interruption.abort();
    });
  }

  let worst: number = EXIT.fine;
  for (const [index, plan] of plans.entries()) {
    if (interruption.signal.aborted) break;
    const title = plans.length > 1 ? `run ${index + 1} of ${plans.length}: ` : "";
    const exitCode = await runAndReport(plan, resolve(options.out), title, interruption.signal);
    worst = Math.max(worst, exitCode);
  }
  return interruption.signal.aborted ? EXIT.interrupted : worst;
}

/** Makes one run in a new folder below `out`, and prints its summary. Returns its exit code. */
async function runAndReport(
  plan: RunPlan,
  out: string,
  title: string,
  signal: AbortSignal,
): Promise<number> {
  const directory = join(out, folderName(plan.seed));
  const progress = new Progress();
  progress.say(`${title}${plan.command}`);
  progress.say(`folder: ${relative(process.cwd(), directory)}`);
  const started = (recorder: Recorder, cluster: Testbed): void => progress.watch(recorder, cluster);

  let result: RunResult;
  try {
    result = await run({
      plan,
      batch: BATCH,
      directory,
      signal,
      say: (text) => progress.say(text),
      started,
    });
  } catch (error) {
    progress.end();
    if (signal.aborted) return EXIT.interrupted;
    if (error instanceof UsageError) throw error;
    process.stdout.write(`The run failed: ${(error as Error).stack ?? error}\n`);
    return EXIT.invalid;
  }

  progress.end();
  const { findings, mishaps, skipped, interrupted } = result;
  if (interrupted) {
    process.stdout.write("Interrupted: the history has no end, so it cannot get a verdict.\n");
    return EXIT.interrupted;
  }

  writeJsonFile(RunSummary, join(directory, SUMMARY_FILE), {
    command: plan.command,
    findings,
    mishaps,
    skipped,
  });

  const { historyFile, manifest } = openRun(directory);
  const history = readHistoryFile(historyFile);
  const figures = figuresOf(history, manifest);
  const doubts = [
    ...mishaps,
    ...doubtsOf(history, manifest, figures).map(({ summary }) => summary),
  ];

  const under = out === resolve("runs") ? "" : ` -- --under ${quoted(out)}`;
  const lines = [
    describeFigures(figures),
    ...findings.map((finding) => `FOUND: ${finding}`),
    ...doubts.map((doubt) => `The run cannot show that all is well: ${doubt}`),
    `Now: npm run check:linearizability${under}`,
  ];
  process.stdout.write(`${lines.join("\n")}\n`);

  if (findings.length > 0 && mishaps.length === 0) return EXIT.found;
  return doubts.length > 0 ? EXIT.invalid : EXIT.fine;
}

await runTool(command, main);
// Sockets of abandoned clients would keep the process alive.
process.exit();
