/** `npm run package -- client`: writes the npm package that has only the client and its recipes. */
import { commandLine, runTool } from "../../src/cli/command-line.ts";
import { writeClientPackage } from "./client.ts";

const command = commandLine(
  "npm run package -- client",
  "Writes the package zoetrope-client, ready to be published: " +
    "the client and its recipes, without servers.",
).argument("<directory>", "where to write it; its folder build is replaced");

await runTool(command, async (directory) => {
  await writeClientPackage(directory);
  return 0;
});
