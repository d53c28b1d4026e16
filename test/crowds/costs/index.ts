/**
 * The costs of the check `crowds`: valid requests that cost far more than their size suggests. Each
 * cost is sent by one client, or by a peer, and must not affect other clients.
 */

import { exists } from "../../../harness/wire/raw-requests.ts";
import { type Case, type LoadReport, noLosses, type Target } from "../case.ts";
import { Tally } from "../tally.ts";
import { ACCESS } from "./access.ts";
import { CONNECTIONS } from "./connections.ts";
import { type Cost, MIB } from "./cost.ts";
import { CountingClient } from "./counting-client.ts";
import { MONITORING } from "./monitoring.ts";
import { READS } from "./reads.ts";
import { WATCHES } from "./watches.ts";
import { WRITES } from "./writes.ts";

export const COSTS = [...READS, ...WRITES, ...ACCESS, ...WATCHES, ...CONNECTIONS, ...MONITORING];

/** The memory of the machine must not influence the result. */
const SETTINGS = [`zoetrope.clientMemory=${512 * MIB}`, `zoetrope.watchMemory=${256 * MIB}`];

/** The sum of all memory limits, and the same amount for garbage that V8 has not collected yet. */
const MAX_GROWTH_BYTES = 1024 * MIB;

const SETTLE_MS = 1000;
const SESSION_TIMEOUT_MS = 30_000;

export function caseOfCost(cost: Cost): Case {
  return {
    ...cost,
    servers: cost.servers ?? 1,
    settings: [...SETTINGS, ...(cost.settings ?? [])],
    memoryLimit: { kind: "growth", bytes: MAX_GROWTH_BYTES },
    settleMs: SETTLE_MS,
    sendLoad: (target) => sendCost(cost, target),
  };
}

async function sendCost(cost: Cost, target: Target): Promise<LoadReport> {
  const { expects = {}, sessionTimeoutMs = SESSION_TIMEOUT_MS } = cost;
  const tally = new Tally();
  const clients: CountingClient[] = [];

  const open = async () => {
    const client = new CountingClient(target.clientPort, tally);
    const isGranted = await client.openSession({ timeOut: sessionTimeoutMs });
    if (!isGranted) throw new Error("The server did not open a session.");

    setInterval(() => client.ping(), sessionTimeoutMs / 3);
    clients.push(client);
    return client;
  };
  await cost.sendRequests(target, open, tally);

  // One more request on each connection brings in the events or the close that are on their way.
  for (const client of clients) {
    client.socket.resume();
    await client.call([exists("/")]);
  }

  return { ...noLosses(), wasLate: false, wrongResults: tally.differencesFrom(expects) };
}
