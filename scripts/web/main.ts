/**
 * `npm run lab`: builds the lab, in which an ensemble runs in the browser, and prints its location.
 */
import { pathToFileURL } from "node:url";
import { ensureBuilt, inCheckout } from "../../harness/checkout.ts";
import { commandLine, runTool } from "../../src/cli/command-line.ts";

const command = commandLine(
  "npm run lab --",
  "Builds a single web page in which an ensemble runs, and prints its path.",
);

await runTool(command, () => {
  ensureBuilt("pages");
  console.log(`open ${pathToFileURL(inCheckout("build/web/lab.html"))}`);
  return 0;
});
