/** `npm run tool -- NAME`: the commands that are too rare for an npm script of their own. */
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { formatTable } from "../../src/cli/table.ts";
import { TOOLS } from "./tools.ts";

const summaries = [...TOOLS].map(([name, [, summary]]) => [name, summary]);
const command = commandLine("npm run tool --", "Runs a development tool. Each has its own --help.")
  .argument("[name]")
  .argument("[arguments...]")
  .passThroughOptions()
  .addHelpText("after", ["\nTools:", ...formatTable(summaries, { indent: 2 })].join("\n"));

await runTool(command, async (name, args) => {
  const [main] = TOOLS.get(name ?? command.help()) ?? [];
  if (main === undefined) throw new UsageError(`There is no tool named ${name}.`);
  // A tool reads the arguments of the process and sets its exit code.
  process.argv = [...process.argv.slice(0, 2), ...args];
  await import(`../../${main.replace(/\.ts$/, ".js")}`);
  return Number(process.exitCode ?? 0);
});
