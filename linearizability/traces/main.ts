/**
 * `npm run check:linearizability -- --only-traces FILE…`: checks that real servers have behaved as
 * their charts say, from the traces that they wrote, one file per server (see check.ts).
 */
import { existsSync } from "node:fs";
import { performance } from "node:perf_hooks";
import { commandLine, type OptionsOf, runTool, UsageError } from "../../src/cli/command-line.ts";
import { readLines } from "../../src/cli/json-files.ts";
import { formatTable } from "../../src/cli/table.ts";
import { checkTraces } from "./check.ts";
import { formatViolation, RULES } from "./violation.ts";

const command = commandLine(
  "npm run check:linearizability -- --only-traces",
  `Checks the traces of one ensemble, one file per server, against the charts. A server writes
  its trace with zoetrope.traceFile=PATH in its zoo.cfg. Stop the servers first.

  Exit code: 0 accepted, 1 rejected, 2 wrong usage.`,
)
  .argument("[files...]", "the traces")
  .option("--rules", "list the rules that a trace must follow");

function main(files: readonly string[], { rules }: OptionsOf<typeof command>): number {
  if (rules) {
    process.stdout.write(`${formatTable(Object.entries(RULES)).join("\n")}\n`);
    return 0;
  }

  if (files.length === 0) throw new UsageError("No file is given.");
  const missing = files.find((file) => !existsSync(file));
  if (missing !== undefined) throw new UsageError(`There is no file ${missing}.`);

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
    `accepted: ${lines} lines of ${servers} servers (${lives} lives) in ` +
      `${(tookMs / 1000).toFixed(1)} s, ${perSecond} lines/s\n`,
  );
  return 0;
}

await runTool(command, main);
