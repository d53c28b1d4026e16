/**
 * The costs of the check `crowds`: valid requests that cost far more than their size suggests. Each
 * cost is sent by one client, or by a peer, and must not affect other clients.
 */

import { TcpClient } from "../../../harness/wire/tcp-client.ts";
import { type Case, type LoadReport, MAX_WAIT_MS, noLosses, type Target } from "../case.ts";
import { ACCESS } from "./access.ts";
import { CONNECTIONS } from "./connections.ts";
import { type Cost, MIB } from "./cost.ts";
import { MONITORING } from "./monitoring.ts";
import { READS } from "./reads.ts";
import { WATCHES } from "./watches.ts";
import { WRITES } from "./writes.ts";

export const COSTS = [...READS, ...WRITES, ...ACCESS, ...WATCHES, ...CONNECTIONS, ...MONITORING];

/** The budget of a cost that does not state its own. */
const BUDGET_MS = 100;

/** The memory of the machine must not influence the result. */
const SETTINGS = [`zoetrope.clientMemory=${512 * MIB}`, `zoetrope.watchMemory=${256 * MIB}`];

/** The sum of all memory limits, and the same amount for garbage that V8 has not collected yet. */
const MAX_GROWTH_BYTES = 1024 * MIB;

const SETTLE_MS = 5000;
const SESSION_TIMEOUT_MS = 10_000;

export function caseOfCost(cost: Cost): Case {
  const ms = cost.budget?.ms ?? BUDGET_MS;

  return {
    ...cost,
    servers: cost.servers ?? 1,
    settings: [...SETTINGS, ...(cost.settings ?? [])],
    limits: {
      // A new session takes several steps, so a budget below the general limit does not apply.
      waits: { read: ms, write: ms, ping: ms, connect: Math.max(ms, MAX_WAIT_MS) },
      memory: { kind: "growth", bytes: MAX_GROWTH_BYTES },
      mayRefuseLoad: true,
    },
    settleMs: SETTLE_MS,
    sendLoad: (target) => sendCost(cost, target),
  };
}

async function sendCost(cost: Cost, target: Target): Promise<LoadReport> {
  const losses = noLosses();

  await cost.sendRequests(target, async () => {
    const client = new TcpClient(target.clientPort);
    client.onReply = ({ err }) => {
      if (err !== 0) losses.errors[err] = (losses.errors[err] ?? 0) + 1;
    };
    client.onLost = () => losses.disconnections++;
    setInterval(() => client.ping(), SESSION_TIMEOUT_MS / 3);

    // A server may refuse the session, which counts as a disconnection.
    await client.openSession({ timeOut: SESSION_TIMEOUT_MS });
    return client;
  });

  return { ...losses, wasLate: false };
}
