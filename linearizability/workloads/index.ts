/**
 * The list of all workloads: what clients do while `npm run faults` or the simulator injects
 * faults. workload-context.ts defines what a workload is.
 */

import { bank } from "./bank.ts";
import { containers } from "./containers.ts";
import { election } from "./election.ts";
import { handover } from "./handover.ts";
import { keeper } from "./keeper.ts";
import { limits } from "./limits.ts";
import { lock } from "./lock.ts";
import { permissions } from "./permissions.ts";
import { pipeline } from "./pipeline.ts";
import { queue } from "./queue.ts";
import { readOnly } from "./read-only.ts";
import { register } from "./register.ts";
import { sessions } from "./sessions.ts";
import { set } from "./set.ts";
import { watch } from "./watch.ts";
import type { Workload } from "./workload-context.ts";

export const WORKLOADS: readonly Workload[] = [
  register,
  set,
  queue,
  lock,
  election,
  bank,
  watch,
  pipeline,
  sessions,
  limits,
  containers,
  permissions,
  readOnly,
  handover,
  keeper,
];
