/**
 * The process of the costly client: `node costly-process.js NAME PLACE`. Exits, and closes its
 * connections, when all requests are done.
 */

import { constants, setPriority } from "node:os";
import { sleep } from "../../linearizability/cluster/until.ts";
import { TcpClient } from "../../src/testing/support/tcp-client.ts";
import { COSTS, type Place } from "./costs/index.ts";

const TIMEOUT_MS = 10_000;

setPriority(constants.priority.PRIORITY_NORMAL);
const [name, place] = process.argv.slice(2) as [string, string];
const cost = COSTS.find((one) => one.name === name);
if (cost === undefined) throw new Error(`There is no cost ${name}`);
const { clientPort, ...others } = JSON.parse(place) as Place;
const clients: TcpClient[] = [];
/** The error codes of the answers, with their number. */
const errors = new Map<number, number>();
const prepared = async (): Promise<void> => {
  await sleep(1000);
  process.send?.("prepared");
  await sleep(100);
};
await cost.ask({ clientPort, ...others, prepared }, async () => {
  const client = new TcpClient(clientPort);
  client.onReply = ({ err }) => void (err !== 0 && errors.set(err, (errors.get(err) ?? 0) + 1));
  setInterval(() => client.ping(), TIMEOUT_MS / 3);
  // A server may refuse the session, which counts as an ended connection.
  await client.openSession({ timeOut: TIMEOUT_MS });
  clients.push(client);
  return client;
});
// The last wait of the well-behaved client ends before the connections close.
await sleep(200);
const ended = clients.filter((client) => client.closed).length;
process.send?.({ errors: [...errors], connections: clients.length, ended }, () => process.exit(0));
