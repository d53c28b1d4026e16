/** `npm run package`: writes the other npm packages. `npm pack` makes the main one. */
import { Argument } from "@commander-js/extra-typings";
import { commandLine, runTool } from "../../src/cli/command-line.ts";
import { writeAliases } from "./aliases.ts";
import { writeClientPackage } from "./client.ts";
import { writeToolsPackage } from "./tools.ts";

const WRITERS = { client: writeClientPackage, tools: writeToolsPackage, aliases: writeAliases };

const command = commandLine(
  "npm run package --",
  `Writes packages that are ready to be published. The package zoetrope itself is made by npm pack.

  client: the package zoetrope-client, which has the client and its recipes, without servers. The
  folder build in the directory is replaced.

  tools: the package zoetrope-tools, which has the fault run, the checker and the bench.

  aliases: two small packages that replace node-zookeeper-client and zookeeper.`,
)
  .addArgument(
    new Argument("<which>", "what to write").choices(["client", "tools", "aliases"] as const),
  )
  .argument("<directory>", "where to write it");

await runTool(command, async (which, directory) => {
  await WRITERS[which](directory);
  return 0;
});
