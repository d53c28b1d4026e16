import { commandLine, runTool } from "../../src/cli/command-line.ts";
import { HISTORY } from "../paths.ts";
import { recall, trend } from "./history.ts";

const command = commandLine(
  "npm run bench:history --",
  "Shows how the costs of requests have changed over the comparisons of npm run " +
    "bench on this machine.",
);

await runTool(command, () => {
  process.stdout.write(`${trend(recall(HISTORY))}\n`);
  return 0;
});
