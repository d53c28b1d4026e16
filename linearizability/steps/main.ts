/** The process that checks the steps of one run, and prints the result as JSON (launch.ts). */
import { commandLine, runTool } from "../../src/cli/command-line.ts";
import { openRun } from "../history/run-folder.ts";
import "./transitions.ts";

const command = commandLine(
  "node linearizability/steps/main.ts",
  "Checks the recorded steps of a run's servers. npm run check:linearizability starts this.",
).argument("<run>", "the folder of a run");

await runTool(command, async (run) => {
  // The server's modules are loaded only now, when their hot handlers are watched.
  const { checkSteps } = await import("./step-check.ts");

  process.stdout.write(`${JSON.stringify(checkSteps(openRun(run)))}\n`);
  return 0;
});
