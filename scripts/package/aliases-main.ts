/**
 * `npm run package -- aliases`: writes the packages that stand in for two other ZooKeeper clients.
 */
import { commandLine, runTool } from "../../src/cli/command-line.ts";
import { writeAliases } from "./aliases.ts";

const command = commandLine(
  "npm run package -- aliases",
  "Writes two small packages, ready to be published. " +
    "They replace node-zookeeper-client and zookeeper.",
).argument("<directory>", "where to write them");

await runTool(command, (directory) => {
  writeAliases(directory);
  return 0;
});
