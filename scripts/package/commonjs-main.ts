/** The step of `npm pack` that adds CommonJS modules and their types to `build/`. */
import { commandLine, runTool } from "../../src/cli/command-line.ts";
import { writeCommonJs } from "./commonjs.ts";

const command = commandLine(
  "npm run prepare --",
  "Writes the types and the CommonJS modules of the package to build/.",
);

await runTool(command, async () => {
  await writeCommonJs();
  return 0;
});
