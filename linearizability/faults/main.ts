/**
 * The command `npm run faults`: it injects faults into ensembles of real processes under load, and
 * records what the clients see, in one folder per run. `npm run check:linearizability` judges these
 * records afterwards.
 */
import { randomUUID } from "node:crypto";
import { join, relative, resolve } from "node:path";
import { commandOf } from "../../harness/tools.ts";
import { type OptionsOf, runTool, UsageError } from "../../src/cli/command-line.ts";
import { writeJsonFile } from "../../src/cli/json-files.ts";
import { compare } from "../availability/compare.ts";
import { describeFigures, doubtsOf, figuresOf } from "../checker/run/figures.ts";
import { RunSummary, SUMMARY_FILE } from "../history/format.ts";
import { readHistoryFile } from "../history/read-history.ts";
import { openRun } from "../history/run-folder.ts";
import { command, comparisonOf, folderName, list, plansOf } from "./options.ts";
import { Progress } from "./progress.ts";
import { type RunOptions, type RunResult, run } from "./run.ts";
import { NeverServed, RunFailure } from "./run-failure.ts";
import type { RunPlan } from "./tiers.ts";

/**
 * A command that has left a record exits with 0 whatever the record shows, so that the checker runs
 * after `&&` and gives the verdict. Only `--compare`, which leaves no record, judges by itself: 1
 * means that it has found a problem, and 2 that its measurements do not count.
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

  // A signal from the terminal also ends the servers that a run has started. But in front of a
  // running ensemble, it is the usual way to end the recording of a program.
  const finish = new AbortController();
  const finishesBySignal = plans.every(({ program, system }) => program && system.kind === "given");

  for (const name of SIGNALS) {
    process.on(name, () => {
      if (finishesBySignal) {
        if (!finish.signal.aborted) process.stdout.write(`\n${name}: the recording ends.\n`);
        finish.abort();
        return;
      }

      if (!interruption.signal.aborted) {
        process.stdout.write(
          `\n${name}: the run stops. It undoes its faults, and removes what it ` +
            "started or created.\n",
        );
      }
      interruption.abort();
    });
  }

  const out = resolve(options.out);
  for (const [index, plan] of plans.entries()) {
    if (interruption.signal.aborted) break;
    const title = plans.length > 1 ? `run ${index + 1} of ${plans.length}: ` : "";
    const failure = await runAndReport(plan, out, title, {
      signal: interruption.signal,
      finish: finish.signal,
    });
    if (failure?.cause instanceof NeverServed) break;
  }
  return interruption.signal.aborted ? EXIT.interrupted : EXIT.fine;
}

/**
 * Makes one run in a new folder below `out`, and prints its summary. Returns why the run has ended
 * early; null if it was complete, or was interrupted.
 */
async function runAndReport(
  plan: RunPlan,
  out: string,
  title: string,
  { signal, finish }: Pick<RunOptions, "signal" | "finish">,
): Promise<RunFailure | null> {
  const directory = join(out, folderName(plan.seed));
  const progress = new Progress();
  progress.say(`${title}${plan.command}`);
  progress.say(`folder: ${relative(process.cwd(), directory)}`);

  const outcome = await tryRun({
    plan,
    batch: BATCH,
    directory,
    signal,
    finish,
    say: (text) => progress.say(text),
    started: (recorder, cluster) => progress.watch(recorder, cluster),
  }).finally(() => progress.end());

  const hasFailed = outcome instanceof RunFailure;
  if (hasFailed ? signal.aborted : outcome.interrupted) {
    process.stdout.write("Interrupted: the history has no end, so it cannot get a verdict.\n");
    return null;
  }

  // If the folder cannot be written, this throws, and the checker does not judge an older run.
  writeJsonFile(RunSummary, join(directory, SUMMARY_FILE), {
    command: plan.command,
    ...(hasFailed
      ? { findings: outcome.crashes, failure: outcome.message }
      : { findings: outcome.findings, mishaps: outcome.mishaps, skipped: outcome.skipped }),
    program: hasFailed ? undefined : outcome.program,
  });

  const under = out === resolve("runs") ? [] : ["--under", out];
  const lines = [
    ...(hasFailed ? describeFailure(outcome) : describeResult(outcome, directory)),
    `To check the recorded run, use: ${commandOf("check:linearizability", ...under)}`,
  ];
  process.stdout.write(`${lines.join("\n")}\n`);
  return hasFailed ? outcome : null;
}

/**
 * Makes a run, and returns the error that ends it instead of throwing it.
 * @throws UsageError
 */
async function tryRun(options: RunOptions): Promise<RunResult | RunFailure> {
  // An error in a callback would end this process. It stops the run instead, as Ctrl-C does.
  const uncaught = new AbortController();
  const stop = (error: unknown): void => uncaught.abort(error);
  process.on("uncaughtException", stop);

  try {
    const signal = AbortSignal.any([options.signal, uncaught.signal]);
    const result = await run({ ...options, signal });
    return uncaught.signal.aborted
      ? new RunFailure(uncaught.signal.reason, result.findings)
      : result;
  } catch (error) {
    if (error instanceof UsageError && !options.signal.aborted) throw error;
    if (uncaught.signal.aborted) return new RunFailure(uncaught.signal.reason);
    return error instanceof RunFailure ? error : new RunFailure(error);
  } finally {
    process.off("uncaughtException", stop);
  }
}

function describeFailure({ cause, message, crashes }: RunFailure): string[] {
  const isBug = cause instanceof Error && !(cause instanceof NeverServed);
  return [
    ...crashes.map((crash) => `FOUND: ${crash}`),
    `The run failed: ${isBug ? cause.stack : message}`,
  ];
}

function describeResult({ findings, mishaps, program }: RunResult, directory: string): string[] {
  const { historyFile, manifest } = openRun(directory);
  const history = readHistoryFile(historyFile);
  const figures = figuresOf(history, manifest, program);
  const doubts = [
    ...mishaps,
    ...doubtsOf(history, manifest, figures).map(({ summary }) => summary),
  ];

  return [
    describeFigures(figures),
    ...(program?.ending
      ? [`The program ${program.failure ? "FAILED" : "ended"} with ${program.ending}.`]
      : []),
    ...findings.map((finding) => `FOUND: ${finding}`),
    ...(program?.problem ? [program.problem] : doubts).map(
      (doubt) => `This run is not conclusive: ${doubt}`,
    ),
  ];
}

await runTool(command, main);
// Sockets of abandoned clients would keep the process alive.
process.exit();
