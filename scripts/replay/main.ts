/** `npm run replay`: runs the servers of a fault run again, on their recorded inputs. */
import { Option } from "@commander-js/extra-typings";
import { prefixOf } from "../../harness/tools.ts";
import { commandLine, integer, runTool } from "../../src/cli/command-line.ts";
import "../../linearizability/steps/transitions.ts";
import "../../harness/pages/jsx.ts";

const command = commandLine(
  prefixOf("replay"),
  `Runs the servers of a fault run again in this process, on the inputs that they recorded. It
  prints the step that has caused the first violation of the run's report, and the steps that led to
  it. If you have changed the code since the run, it prints the first step whose effects differ. For
  a run without a violation, it only compares the effects.

  Exit code: 0 all effects are the recorded ones, 1 they differ, 2 the run cannot be replayed.`,
)
  .argument("[runs...]", "folders of runs; default: the latest runs")
  .option("--violation <n>", "follow the nth violation of the report", integer(1), 1)
  .option(
    "--transitions",
    "print the transitions of the charts in all steps, not only the wrong one",
  )
  .addOption(
    new Option(
      "--code <which>",
      "the code to run (default: the checkout's if it has made the run, and else the recorded one)",
    ).choices(["checkout", "recorded"]),
  )
  .option("--inspect", "wait for a debugger, and stop before the wrong or the differing step")
  .option("--step <name>", "with --inspect: stop before this step instead, such as 2.1.4711")
  .addOption(
    new Option("--for-report", "print the transitions as JSON, and write traces").hideHelp(),
  )
  .addOption(new Option("--has-recorded-code", "these modules are the recorded ones").hideHelp());

await runTool(command, async (runs, options) => {
  // The server's modules are loaded only now, when their hot handlers are watched.
  const { replayRuns } = await import("./command.ts");
  return replayRuns(runs, options);
});
