/**
 * `npm run replay-counterexample`: executes a counterexample of the model checker step by step on
 * real servers, to tell a bug of the product from a flaw of the model.
 */

import { existsSync } from "node:fs";
import { commandLine, runTool, UsageError } from "../../../src/cli/command-line.ts";
import { readJsonFile } from "../../../src/cli/json-files.ts";
import { ReplayFile } from "../../checker/replay-file.schema.ts";
import { occursOnRealServers, replayFile, replayLines } from "./replay-file.ts";
import { ReplayError } from "./zab-replay.ts";

const command = commandLine(
  "npm run replay-counterexample --",
  `Repeats the steps of a counterexample on real servers, and reports the first step at which
  they behave differently. npm run check:models -- NAME --diagrams DIR writes the files.

  Exit code: 0 the violation does not occur on real servers, 1 it does, 2 wrong usage or a model
  that cannot be replayed.`,
).argument("<files...>", "the replay files");

const say = (line: string): void => void process.stdout.write(`${line}\n`);

async function main(files: readonly string[]): Promise<number> {
  const missing = files.find((file) => !existsSync(file));
  if (missing !== undefined) throw new UsageError(`There is no file ${missing}.`);

  let found = false;
  for (const file of files) {
    const replayed = await replayFile(readJsonFile(ReplayFile, file));
    for (const line of replayLines(replayed)) say(line);
    found = found || occursOnRealServers(replayed);
  }
  return found ? 1 : 0;
}

await runTool(command, async (files) => {
  try {
    return await main(files);
  } catch (error) {
    if (error instanceof ReplayError) throw new UsageError(error.message);
    throw error;
  }
});
