/** All nemeses by name. "everything" combines all of them. */
import { CLIENT_NEMESES } from "./clients.ts";
import { DAMAGE_NEMESES } from "./damage.ts";
import { DISK_NEMESES } from "./disks.ts";
import { HISTORY_NEMESES } from "./histories.ts";
import { LINK_NEMESES } from "./links.ts";
import { MEMBERSHIP_NEMESES } from "./membership.ts";
import type { Nemesis } from "./nemesis.ts";
import { OPERATOR_NEMESES } from "./operator.ts";
import { PARTITION_NEMESES } from "./partitions.ts";
import { POWER_NEMESES } from "./power.ts";
import { PROCESS_NEMESES } from "./processes.ts";

export const NEMESES: readonly Nemesis[] = [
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

export const EVERYTHING = "everything";
/** A run without faults. */
export const NONE = "none";
