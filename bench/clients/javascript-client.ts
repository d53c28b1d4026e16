/**
 * Measures one client for `npm run bench -- --clients`, in a process of its own so that its CPU
 * time is known. `javascript-client.js CLIENT ADDRESS KIND OUTSTANDING FOLDER` prints the speed as
 * JSON.
 */

import { sleep } from "../../harness/processes/until.ts";
import { type Connect, DATA_BYTES, DRIVERS, MEASURED_MS, type Speed, WARM_MS } from "./drivers.ts";

const [name = "", address = "", kind, outstanding, folder = ""] = process.argv.slice(2);
const driver = await (DRIVERS[name] as Connect)(address, folder);
const data = Buffer.alloc(DATA_BYTES, "x");
const request = kind === "get" ? () => driver.get() : () => driver.set(data);

// Each loop keeps one request outstanding.
let answered = 0;
let isRunning = true;
const loops = Array.from({ length: Number(outstanding) }, async () => {
  while (isRunning) {
    await request();
    answered++;
  }
});

await sleep(WARM_MS);
const before = { answered, cpu: process.cpuUsage(), at: performance.now() };
await sleep(MEASURED_MS);

const operations = answered - before.answered;
const { user, system } = process.cpuUsage(before.cpu);
const speed: Speed = {
  perSecond: (operations * 1000) / (performance.now() - before.at),
  cpuPerOperation: (user + system) / operations,
};

isRunning = false;
await Promise.all(loops);
await driver.close();
process.stdout.write(`${JSON.stringify(speed)}\n`, () => process.exit());
