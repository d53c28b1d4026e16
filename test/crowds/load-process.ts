/**
 * The load of one case, in a process of its own, so that it cannot delay the bystanders:
 * `node load-process.ts NAME TARGET`. TARGET has the servers' ports as JSON.
 *
 * When all requests are done, the process sends its report to its parent and exits, which closes
 * all its connections.
 */

import { sleep } from "../../harness/processes/until.ts";
import { type LoadReport, noLosses, type Target } from "./case.ts";
import { findCase } from "./cases.ts";

process.on("disconnect", () => process.exit(1));

const [name, targetJson] = process.argv.slice(2) as [string, string];
const testCase = findCase(name);
if (testCase === undefined) throw new Error(`There is no case ${name}`);

/** Lets the server calm down, and tells the parent to discard the waits that it has measured. */
async function prepared(): Promise<void> {
  await sleep(1000);
  process.send?.("prepared");
  await sleep(100);
}

/** A load throws if it gets a result with which it cannot go on. */
function reportOfFailure(error: unknown): LoadReport {
  return { ...noLosses(), wasLate: false, wrongResults: [`The load has stopped. ${error}`] };
}

const ports = JSON.parse(targetJson) as Omit<Target, "prepared">;
const report = await testCase.sendLoad({ ...ports, prepared }).catch(reportOfFailure);

// The last wait of the bystanders ends before the connections close.
await sleep(200);
process.send?.(report, () => process.exit(0));
