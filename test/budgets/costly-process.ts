/**
 * The client of the check `budgets` that sends expensive requests, in a process of its own:
 * `node costly-process.js NAME TARGET`. NAME selects one case of costs/, and TARGET has the
 * servers' ports as JSON.
 *
 * When all requests are done, the process reports the errors that it got to its parent and exits,
 * which closes all its connections.
 */

import { constants, setPriority } from "node:os";
import { sleep } from "../../harness/processes/until.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import { COSTS, type Place } from "./costs/index.ts";

const SESSION_TIMEOUT_MS = 10_000;

// The parent runs at the highest priority, which this process has inherited.
setPriority(constants.priority.PRIORITY_NORMAL);

const [name, targetJson] = process.argv.slice(2) as [string, string];
const cost = COSTS.find((candidate) => candidate.name === name);
if (cost === undefined) throw new Error(`There is no cost ${name}`);
const target = JSON.parse(targetJson) as Omit<Place, "prepared">;

const clients: TcpClient[] = [];

/** The number of replies by error code. */
const errors = new Map<number, number>();

/** Lets the server calm down, and tells the parent to discard the waits that it has measured. */
async function prepared(): Promise<void> {
  await sleep(1000);
  process.send?.("prepared");
  await sleep(100);
}

async function openClient(): Promise<TcpClient> {
  const client = new TcpClient(target.clientPort);
  client.onReply = ({ err }) => {
    if (err !== 0) errors.set(err, (errors.get(err) ?? 0) + 1);
  };
  setInterval(() => client.ping(), SESSION_TIMEOUT_MS / 3);

  // A server may refuse the session, which counts as an ended connection.
  await client.openSession({ timeOut: SESSION_TIMEOUT_MS });
  clients.push(client);
  return client;
}

await cost.sendRequests({ ...target, prepared }, openClient);

// The last wait of the well-behaved client ends before the connections close.
await sleep(200);

const ended = clients.filter((client) => client.closed).length;
process.send?.({ errors: [...errors], connections: clients.length, ended }, () => process.exit(0));
