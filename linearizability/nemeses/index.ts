/**
 * The list of all nemeses, the kinds of faults that `npm run faults` and the simulator can inject.
 * nemesis.ts defines what a nemesis is.
 */
import { inChartState } from "./chart-states.ts";
import { CLIENT_NEMESES } from "./clients.ts";
import { DAMAGE_NEMESES } from "./damage.ts";
import { DISK_NEMESES } from "./disks.ts";
import { HISTORY_NEMESES } from "./histories.ts";
import { LINK_NEMESES } from "./links.ts";
import { lostProposals } from "./lost-proposals.ts";
import { MEMBERSHIP_NEMESES } from "./membership.ts";
import type { Nemesis } from "./nemesis.ts";
import { OPERATOR_NEMESES } from "./operator.ts";
import { deposedIdleLeader, PARTITION_NEMESES, silentFollowers } from "./partitions.ts";
import { POWER_NEMESES } from "./power.ts";
import { PROCESS_NEMESES } from "./processes.ts";

/** The nemeses that also work in the simulator. */
export const SIMULATED_NEMESES: readonly Nemesis[] = [
  ...PROCESS_NEMESES,
  ...PARTITION_NEMESES,
  ...LINK_NEMESES,
  ...DISK_NEMESES,
  ...POWER_NEMESES,
  ...DAMAGE_NEMESES,
  ...HISTORY_NEMESES,
  ...CLIENT_NEMESES,
  ...MEMBERSHIP_NEMESES,
  ...OPERATOR_NEMESES,
];

/** The simulator reaches the moments of the last four by itself, with its own timing of faults. */
export const NEMESES: readonly Nemesis[] = [
  ...SIMULATED_NEMESES,
  inChartState,
  lostProposals,
  silentFollowers,
  deposedIdleLeader,
];

/** In place of a name on the command line: all nemeses that fit together, at the same time. */
export const EVERYTHING = "everything";

/** In place of a name on the command line: a run without faults. */
export const NONE = "none";
