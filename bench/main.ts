/**
 * `npm run bench`: checks whether costs have changed since the recorded commit, or prints tables of
 * all speeds.
 */
import { runTool } from "../src/cli/command-line.ts";
import { compareRevisions, recordRevision } from "./comparison/command.ts";
import { measure } from "./measure.ts";
import { benchOptions, command } from "./options.ts";
import { measureRunning } from "./running-ensemble.ts";

const interrupted = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => interrupted.abort());
}

await runTool(command, (given) => {
  const options = benchOptions(given);
  if (options.kind === "connect") return measureRunning(options, interrupted.signal);
  // Exits normally, so that servers are stopped and their files removed.
  interrupted.signal.addEventListener("abort", () => process.exit(1));
  switch (options.kind) {
    case "compare":
      return compareRevisions(options);
    case "record":
      return recordRevision(options);
    case "measure":
      return measure(options);
  }
});
