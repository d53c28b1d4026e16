/**
 * The process of the costly client: `node costly-process.js NAME PLACE`. Exits, and closes its connections, when all requests
 * are done.
 */

import { constants, setPriority } from "node:os";
import { sleep } from "../../linearizability/cluster/until.ts";
import { CostlyClient } from "./costly-client.ts";
import { COSTS, type Place } from "./costs/index.ts";

setPriority(constants.priority.PRIORITY_NORMAL);
const [name, place] = process.argv.slice(2) as [string, string];
const cost = COSTS.find((one) => one.name === name);
if (cost === undefined) throw new Error(`There is no cost ${name}`);
const { clientPort, ...others } = JSON.parse(place) as Place;
const clients: CostlyClient[] = [];
const prepared = async (): Promise<void> => {
  await sleep(1000);
  process.send?.("prepared");
  await sleep(100);
};
await cost.ask({ clientPort, ...others, prepared }, async () => {
  const client = await CostlyClient.open(clientPort);
  clients.push(client);
  return client;
});
// The last wait of the witness ends before the connections close.
await sleep(200);
const errors = new Map<number, number>();
for (const client of clients) for (const [err, count] of client.errors) errors.set(err, (errors.get(err) ?? 0) + count);
const ended = clients.filter((client) => client.ended).length;
process.send?.({ errors: [...errors], connections: clients.length, ended }, () => process.exit(0));
