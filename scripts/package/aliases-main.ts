/** `npm run package:aliases`: writes the packages that replace other clients. */
import { join, resolve } from "node:path";
import { filesOnly, runCommand, UsageError } from "../../src/cli/command-line.ts";
import { writeAliases } from "./aliases.ts";

const USAGE = `npm run package:aliases -- DIRECTORY

Writes two small packages into DIRECTORY, ready to be published. They replace node-zookeeper-client and zookeeper.`;

await runCommand(USAGE, (args) => {
  const [directory, ...more] = filesOnly(args);
  if (directory === undefined || more.length > 0) throw new UsageError("Which DIRECTORY? One is needed.");
  // Compiled to build/scripts/package.
  writeAliases(join(import.meta.dirname, "..", "..", ".."), resolve(directory));
  return 0;
});
