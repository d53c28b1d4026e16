/** `npm run lab`: builds the pages and prints the location of the one with the ensemble. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { noArguments, runCommand } from "../../src/cli/command-line.ts";
import { ROOT, writePages } from "./build.ts";

const USAGE = `npm run lab

Builds a single web page in which an ensemble runs, and prints its path.`;

await runCommand(USAGE, async (args) => {
  noArguments(args);
  const folder = join(ROOT, "build", "web");
  await writePages(folder);
  process.stdout.write(`open ${pathToFileURL(join(folder, "lab.html")).href}\n`);
  return 0;
});
