/** `npm run package:client`: writes the package that holds the client alone. */
import { join, resolve } from "node:path";
import { filesOnly, runCommand, UsageError } from "../../src/cli/command-line.ts";
import { writeClientPackage } from "./client.ts";

const USAGE = `npm run package:client -- DIRECTORY

Writes the package zoetrope-client into DIRECTORY, ready to be published: the client and its recipes, without servers.
Replaces DIRECTORY/dist.`;

await runCommand(USAGE, async (args) => {
  const [directory, ...more] = filesOnly(args);
  if (directory === undefined || more.length > 0) throw new UsageError("Which DIRECTORY? One is needed.");
  // Compiled to build/scripts/package.
  await writeClientPackage(join(import.meta.dirname, "..", "..", ".."), resolve(directory));
  return 0;
});
