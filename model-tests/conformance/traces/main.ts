/** `npm run check:traces -- FILE…`: replays the traces of one ensemble, one file per server, through the charts. */
import { existsSync } from "node:fs";
import { performance } from "node:perf_hooks";
import { runCommand, UsageError } from "../../../src/cli/command-line.ts";
import { checkTraces } from "./check.ts";
import { readLines } from "./read-lines.ts";
import { formatViolation, RULES } from "./violation.ts";

const USAGE = `npm run check:traces -- FILE…

Checks the traces of one ensemble, one file per server, against the charts. A server writes its trace with zoetrope.traceFile=PATH in its
zoo.cfg. Stop the servers first.

  --rules   list the rules that a trace must follow

Exit code: 0 accepted, 1 rejected, 2 wrong usage.`;

function main(args: readonly string[]): number {
  if (args.includes("--rules")) {
    for (const [rule, sentence] of Object.entries(RULES)) process.stdout.write(`${rule.padEnd(20)} ${sentence}\n`);
    return 0;
  }
  const option = args.find((arg) => arg.startsWith("-"));
  if (option !== undefined) throw new UsageError(`There is no option ${option}.`);
  if (args.length === 0) throw new UsageError("Which FILE?");
  const missing = args.find((file) => !existsSync(file));
  if (missing !== undefined) throw new UsageError(`There is no file ${missing}.`);
  const startMs = performance.now();
  const { lines, servers, lives, violation } = checkTraces(args.map((file) => ({ file, lines: readLines(file) })));
  const tookMs = performance.now() - startMs;
  if (violation !== null) {
    process.stdout.write(`${formatViolation(violation)}\nrefused after ${lines} lines\n`);
    return 1;
  }
  const perSecond = Math.round((lines / tookMs) * 1000);
  process.stdout.write(
    `accepted: ${lines} lines of ${servers} servers (${lives} lives) in ${(tookMs / 1000).toFixed(1)} s, ${perSecond} lines/s\n`,
  );
  return 0;
}

await runCommand(USAGE, main);
