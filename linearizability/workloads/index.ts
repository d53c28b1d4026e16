/**
 * The list of all workloads: what clients do while `npm run faults` or the simulator injects
 * faults. workload-context.ts defines what a workload is.
 */

import { bank } from "./bank.ts";
import { election } from "./election.ts";
import { generated, keeper } from "./generated/generated.ts";
import { handover } from "./handover.ts";
import { limits } from "./limits.ts";
import { lock } from "./lock.ts";
import { queue } from "./queue.ts";
import { readOnly } from "./read-only.ts";
import { register } from "./register.ts";
import type { Workload } from "./workload-context.ts";

export const WORKLOADS: readonly Workload[] = [
  generated,
  register,
  queue,
  lock,
  election,
  bank,
  limits,
  readOnly,
  handover,
  keeper,
];
