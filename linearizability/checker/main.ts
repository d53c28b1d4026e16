/** `npm run check:linearizability`: judges runs of `npm run faults`, and histories of other systems. */

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { Option } from "@commander-js/extra-typings";
import { execaSync } from "execa";
import { commandLine, type OptionsOf, runTool, UsageError } from "../../src/cli/command-line.ts";
import { FileFormatError, OperatingError } from "../../src/common/errors.ts";
import { newestRun, openRun, reportPath } from "../history/run-folder.ts";
import { type ForeignReport, writeForeignReport } from "../report/foreign/index.ts";
import { writeReport } from "../report/index.ts";
import type { Result } from "./check-history.ts";
import { checkRun, EXIT_CODES, type Judgement } from "./check-run.ts";
import { checkForeign, type Foreign } from "./foreign/check-foreign.ts";
import { labelledLine, linesOf } from "./print.ts";
import { measureSpeed } from "./speed.ts";

const PATIENCE_S = 5;
const FAULTS = fileURLToPath(new URL("../run/main.js", import.meta.url));

const DEFAULT_FORMATS = { register: "jepsen", kv: "edn" } as const;

const command = commandLine(
  "npm run check:linearizability --",
  `Checks runs of npm run faults: the given ones, or the newest in runs/. If there is no run, it starts a smoke run first.

  Exit code: 0 valid, 1 violation, 2 unknown: no answer, vacuous, cut off, A and B disagree, or the harness failed.`,
)
  .argument("[runs...]", "run folders, or only history files (implies --black-box)")
  .option("--under <dir>", "directory in which the newest run is searched", "runs")
  .option("--black-box", "use only what clients saw, not the servers' logs")
  .option("--no-traces", "do not check the servers' traces")
  .option("--speed", "measure the speed: a million operations for algorithm A, 50,000 on 250 keys for B")
  .optionsGroup("Histories of other systems; each file is checked by search:")
  .addOption(new Option("--model <name>", "what the operations act on").choices(["register", "kv"]))
  .addOption(
    new Option(
      "--format <name>",
      'jepsen, the default for register: lines like "3 :invoke :cas [1 2]", ended by :ok, :fail or :info; ' +
        "edn, the default for kv: maps with :process, :type, :f (:get, :put, :append), :key, :value",
    ).choices(["jepsen", "edn"]),
  );

type Options = OptionsOf<typeof command>;

async function main(paths: readonly string[], options: Options): Promise<number> {
  const { model, format, under } = options;
  if (model === undefined && format !== undefined) throw new UsageError("--format needs --model.");
  if (model !== undefined && paths.length === 0) throw new UsageError("No file is given.");
  if (options.speed) return measureSpeed(print);
  if (model !== undefined)
    return worst(paths, (file) => foreign(file, { model, format: format ?? DEFAULT_FORMATS[model] }));
  const runs = paths.length > 0 ? paths : [newestRun(under) ?? smokeRun(under)];
  return worst(runs, async (path) => (path === null ? "unknown" : one(path, options)));
}

async function one(path: string, { blackBox, traces }: Options): Promise<Result> {
  print(path);
  try {
    const run = openRun(path);
    if (run.manifest.command !== "") print(labelledLine("made by", run.manifest.command));
    const judgement = checkRun(run, { traces, progress: progressOf(), ...(blackBox ? { box: "black" } : {}) });
    const lines = linesOf(judgement);
    print(lines.slice(0, -1).join("\n"));
    print(`report: ${await report(judgement, run.folder === null ? `${path}.report` : reportPath(run.folder))}`);
    print(lines.at(-1)!);
    return judgement.verdict;
  } catch (error) {
    return harness(error);
  }
}

/** Progress is shown only for large histories; small ones are judged at once. */
function progressOf(): (text: string) => void {
  const started = performance.now();
  return (text) => {
    const seconds = (performance.now() - started) / 1000;
    if (seconds > PATIENCE_S) process.stderr.write(`  … ${seconds.toFixed(0)} s: ${text}\n`);
  };
}

/** If the page cannot be written, the verdict is still reported. */
async function report(judgement: Judgement, folder: string): Promise<string> {
  try {
    return await writeReport(judgement, folder);
  } catch (error) {
    return `none, ${(error as Error).message}`;
  }
}

async function foreign(file: string, kind: Foreign): Promise<Result> {
  const started = performance.now();
  try {
    const { broken, ...judged } = checkForeign(readFileSync(file, "utf8"), kind.model, kind.format);
    const { verdict, operations, partitions, why } = judged;
    const took = (performance.now() - started).toFixed(0);
    print(`${file}: ${verdict} (${kind.model}, ${operations} operations, ${partitions} keys, ${took} ms)`);
    if (broken === null) {
      for (const line of why) print(`  ${line}`);
      return verdict;
    }
    const { page, story } = await foreignReport(file, kind, { ...judged, broken });
    for (const line of story) print(`  ${line}`);
    print(`report: ${page}`);
    return verdict;
  } catch (error) {
    print(file);
    return harness(error);
  }
}

async function foreignReport(...[file, kind, verdict]: Parameters<typeof writeForeignReport>): Promise<ForeignReport> {
  try {
    return await writeForeignReport(file, kind, verdict);
  } catch (error) {
    return { page: `none, ${(error as Error).message}`, story: verdict.why };
  }
}

/** Returns null if the run failed. */
function smokeRun(under: string): string | null {
  print(`There is no run under ${under}: making one, npm run faults -- --tier smoke.`);
  execaSync(process.execPath, [FAULTS, "--tier", "smoke", "--out", under], { stdio: "inherit", reject: false });
  const run = newestRun(under);
  if (run === null) print("No run came of it.");
  return run;
}

/** A missing or unreadable history is not evidence; other errors are faults of the checker. */
function harness(error: unknown): Result {
  const isBadInput = error instanceof OperatingError || error instanceof FileFormatError;
  if (!isBadInput && !(error instanceof Error && "syscall" in error)) throw error;
  print(`DOUBT harness: ${error.message}\nverdict: unknown, harness`);
  return "unknown";
}

/** Judges one after the other, and returns the exit code. */
async function worst<T>(inputs: readonly T[], judge: (input: T) => Promise<Result>): Promise<number> {
  const results: Result[] = [];
  for (const input of inputs) results.push(await judge(input));
  if (results.includes("violation")) return EXIT_CODES.violation;
  return results.includes("unknown") ? EXIT_CODES.unknown : EXIT_CODES.valid;
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

await runTool(command, async (paths, options) => {
  try {
    return await main(paths, options);
  } catch (error) {
    if (error instanceof UsageError) throw error;
    // A fault of the checker is not a violation.
    process.stderr.write(`${(error as Error).stack ?? error}\n`);
    return EXIT_CODES.unknown;
  }
});
