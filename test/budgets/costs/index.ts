/**
 * All cases of the check `budgets`: valid requests that cost far more than their size
 * suggests. Each case is sent by one client, or by a peer, and must not affect other clients.
 */

import { ACCESS } from "./access.ts";
import { CONNECTIONS } from "./connections.ts";
import { MONITORING } from "./monitoring.ts";
import { READS } from "./reads.ts";
import { WATCHES } from "./watches.ts";
import { WRITES } from "./writes.ts";

export type { Cost, Target as Place } from "./cost.ts";

export const COSTS = [...READS, ...WRITES, ...ACCESS, ...WATCHES, ...CONNECTIONS, ...MONITORING];
