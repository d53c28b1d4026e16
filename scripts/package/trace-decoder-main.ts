/** The step of `npm pack` that bundles the trace decoder; trace-decoder.ts explains why. */
import { commandLine, runTool } from "../../src/cli/command-line.ts";
import { bundleTraceDecoder } from "./trace-decoder.ts";

const command = commandLine(
  "node build/scripts/package/trace-decoder-main.js",
  "Bundles the trace decoder of `zoetrope explain` in build/ with the part of effect that it uses.",
);

await runTool(command, async () => {
  await bundleTraceDecoder();
  return 0;
});
