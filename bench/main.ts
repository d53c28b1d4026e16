/**
 * `npm run bench`, which has these modes:
 * - compare (the default): is the working tree slower than before the change?
 * - measure: prints tables of throughput and latency, also beside Apache ZooKeeper.
 * - connect: puts load on servers that are already running.
 * - publish: writes a result into the documentation.
 */
import { IS_PACKAGE } from "../harness/checkout.ts";
import { runTool, UsageError } from "../src/cli/command-line.ts";
import { compareRevisions } from "./comparison/command.ts";
import { measure } from "./measure.ts";
import { benchOptions, command } from "./options.ts";
import { publish } from "./report/publish.ts";
import { measureRunning } from "./running-ensemble.ts";

/** The exit code that shells give a program after Ctrl-C. */
const INTERRUPTED = 130;

const interrupted = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => interrupted.abort());
}

await runTool(command, (given) => {
  const options = benchOptions(given);

  // This mode handles an interruption itself, because it must first remove its znodes.
  if (options.kind === "connect") return measureRunning(options, interrupted.signal);

  if (IS_PACKAGE) {
    throw new UsageError(
      "Name your servers with --connect. To compare commits, or to start servers, the bench " +
        "needs a clone of Zoetrope's repository: run npm ci there, and then npm run bench.",
    );
  }

  // A normal exit runs the exit handlers, which stop the servers and remove their files.
  interrupted.signal.addEventListener("abort", () => process.exit(INTERRUPTED));
  switch (options.kind) {
    case "compare":
      return compareRevisions(options).catch(asNoResult);
    case "measure":
      return measure(options);
    case "publish":
      publish(options.file);
      return 0;
  }
});

// After an error, servers that were started would keep this process alive. They end with it.
process.stdout.write("", () => process.stderr.write("", () => process.exit()));

/** An uncaught error would exit with 1, which means that something has become slower. */
function asNoResult(error: Error): never {
  throw error instanceof UsageError
    ? error
    : new UsageError(`The bench has no result. ${error.message}`);
}
