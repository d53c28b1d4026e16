/**
 * `npm run check:linearizability -- --only-traces FILE…`: checks that real servers have behaved as
 * their charts say, from the traces that they wrote, one file per server (see check.ts).
 */
import { existsSync, statSync } from "node:fs";
import { UsageError } from "../../src/cli/command-line.ts";
import { formatTable } from "../../src/cli/table.ts";
import { readLines } from "../../src/cli/text-files.ts";
import { checkTraces } from "./check.ts";
import { formatViolation, RULES } from "./violation.ts";

/** Prints the rules that a trace must follow. */
export function printTraceRules(): void {
  process.stdout.write(`${formatTable(Object.entries(RULES)).join("\n")}\n`);
}

/**
 * Prints the verdict on the traces of one ensemble, and returns the exit code: 0 if they are
 * accepted, and 1 if not.
 */
export function checkTraceFiles(files: readonly string[]): number {
  if (files.length === 0)
    throw new UsageError("No file was given. Name the trace files of the servers.");
  const missing = files.find((file) => !existsSync(file));
  if (missing !== undefined) throw new UsageError(`There is no file ${missing}.`);

  const folder = files.find((file) => statSync(file).isDirectory());
  if (folder !== undefined) {
    throw new UsageError(
      `${folder} is a folder. Name the traces, or leave out --only-traces to check a run.`,
    );
  }

  const startMs = performance.now();
  const { lines, servers, lives, violation } = checkTraces(
    files.map((file) => ({ file, lines: readLines(file) })),
  );
  const tookMs = performance.now() - startMs;

  if (violation !== null) {
    process.stdout.write(`${formatViolation(violation)}\nrefused after ${lines} lines\n`);
    return 1;
  }

  const perSecond = Math.round((lines / tookMs) * 1000);
  process.stdout.write(
    `accepted: ${lines} lines of ${servers} servers (${lives} starts) in ` +
      `${(tookMs / 1000).toFixed(1)} s, ${perSecond} lines/s\n`,
  );
  return 0;
}
