/** The command of the package zoetrope-tools. It starts one tool, as an npm script would. */
import { pathToFileURL } from "node:url";
import { Argument } from "@commander-js/extra-typings";
import { fileOf, TOOLS, type Tool } from "../../harness/tools.ts";
import { commandLine, runnable } from "../../src/cli/command-line.ts";
import { PRODUCT_VERSION } from "../../src/common/version.ts";

const command = commandLine(
  "npx zoetrope-tools",
  `Tests Zoetrope, Apache ZooKeeper, or a program that uses them. Each tool has --help.

  faults: runs an ensemble under load, injects faults, and records what clients saw.

  check:linearizability: checks such a record, and writes a report.

  replay: runs Zoetrope's servers again on the inputs that they recorded.

  bench: with --connect, measures the throughput and latency of running servers.`,
)
  .version(PRODUCT_VERSION)
  .addArgument(new Argument("<tool>").choices(Object.keys(TOOLS) as Tool[]))
  .argument("[arguments...]")
  .passThroughOptions();

const start = runnable(command, async (tool, args) => {
  process.argv.splice(2, Number.POSITIVE_INFINITY, ...args);
  await import(pathToFileURL(fileOf(TOOLS[tool])).href);
  return Number(process.exitCode ?? 0);
});

process.exitCode = await start(process.argv.slice(2));
