/** The list of all commands. A new command gets a file in this folder and an entry here. */
import type { Command } from "../command.ts";
import { ENSEMBLE_COMMANDS } from "./ensemble.ts";
import { CHART_COMMANDS, MESSAGE_COMMANDS } from "./inspection.ts";
import { MACHINE_COMMANDS } from "./machine.ts";
import { MONITOR_COMMANDS } from "./monitor.ts";
import { SESSION_COMMANDS } from "./sessions.ts";
import { STATISTICS_COMMANDS } from "./statistics.ts";
import { WATCH_COMMANDS } from "./watches.ts";

export const COMMANDS: readonly Command[] = [
  ...ENSEMBLE_COMMANDS,
  ...STATISTICS_COMMANDS,
  ...MONITOR_COMMANDS,
  ...MACHINE_COMMANDS,
  ...SESSION_COMMANDS,
  ...WATCH_COMMANDS,
  ...CHART_COMMANDS,
  ...MESSAGE_COMMANDS,
];
