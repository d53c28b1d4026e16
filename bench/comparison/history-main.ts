/**
 * `npm run bench -- --history`: prints the trend of the comparisons that were made on this machine.
 */
import { commandLine, runTool } from "../../src/cli/command-line.ts";
import { HISTORY } from "../paths.ts";
import { formatTrend, readHistory } from "./history.ts";

const command = commandLine(
  "npm run bench -- --history",
  "Shows how throughput, latency and costs have changed " +
    "over the comparisons of npm run bench on this machine.",
);

await runTool(command, () => {
  process.stdout.write(`${formatTrend(readHistory(HISTORY))}\n`);
  return 0;
});
