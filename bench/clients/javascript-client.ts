/**
 * One client in a process of its own: `javascript-client.js CLIENT ADDRESS KIND OUTSTANDING FOLDER`
 * prints its speed as JSON.
 */

import { sleep } from "../../linearizability/cluster/until.ts";
import { type Connect, DATA_BYTES, DRIVERS, MEASURED_MS, type Speed, WARM_MS } from "./drivers.ts";

const [name = "", address = "", kind, outstanding, folder = ""] = process.argv.slice(2);
const driver = await (DRIVERS[name] as Connect)(address, folder);
const data = Buffer.alloc(DATA_BYTES, "x");
const request = kind === "get" ? () => driver.get() : () => driver.set(data);

let answered = 0;
let running = true;
const loops = Array.from({ length: Number(outstanding) }, async () => {
  while (running) {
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
running = false;
await Promise.all(loops);
await driver.close();
process.stdout.write(`${JSON.stringify(speed)}\n`, () => process.exit());
