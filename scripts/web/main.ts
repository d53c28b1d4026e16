/**
 * `npm run lab`: builds the web pages, and prints the location of the lab, in which an ensemble
 * runs in the browser. Every build runs this too.
 */
import { pathToFileURL } from "node:url";
import { inCheckout } from "../../harness/checkout.ts";
import { commandLine, runTool } from "../../src/cli/command-line.ts";
import { writePages } from "./build.ts";

const command = commandLine(
  "npm run lab --",
  "Builds a single web page in which an ensemble runs, and prints its path.",
);

await runTool(command, async () => {
  await writePages(inCheckout("build/web"));
  console.log(`open ${pathToFileURL(inCheckout("build/web/lab.html"))}`);
  return 0;
});
