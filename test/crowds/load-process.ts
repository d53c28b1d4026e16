/**
 * The load of one case, in a process of its own, so that it cannot delay the bystanders:
 * `node load-process.js NAME TARGET`. TARGET has the servers' ports as JSON.
 *
 * When all requests are done, the process sends its report to its parent and exits, which closes
 * all its connections.
 */

import { constants, setPriority } from "node:os";
import { sleep } from "../../harness/processes/until.ts";
import type { Target } from "./case.ts";
import { findCase } from "./cases.ts";

// The parent runs at the highest priority, which this process has inherited.
setPriority(constants.priority.PRIORITY_NORMAL);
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

const ports = JSON.parse(targetJson) as Omit<Target, "prepared">;
const report = await testCase.sendLoad({ ...ports, prepared });

// The last wait of the bystanders ends before the connections close.
await sleep(200);
process.send?.(report, () => process.exit(0));
