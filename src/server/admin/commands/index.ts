/**
 * The list of all commands for operators. The four-letter words (`echo srvr | nc ...`) and the
 * AdminServer (`/commands/srvr`) both look up their commands here.
 *
 * To add a command, define it with `query` or `mutation` in the file of its subject, and add it to
 * the list at the end of that file.
 */
import type { Command } from "../command.ts";
import { ENSEMBLE_COMMANDS } from "./ensemble.ts";
import { INSPECTION_COMMANDS } from "./inspection.ts";
import { MACHINE_COMMANDS } from "./machine.ts";
import { MONITOR_COMMANDS } from "./monitor.ts";
import { SESSION_COMMANDS } from "./sessions.ts";
import { STATISTICS_COMMANDS } from "./statistics.ts";
import { SUBTREE_COMMANDS } from "./subtrees.ts";
import { WATCH_COMMANDS } from "./watches.ts";

/** Every command, whether it has a four-letter word, a JSON form, or both. */
export const COMMANDS: readonly Command[] = [
  ...ENSEMBLE_COMMANDS,
  ...STATISTICS_COMMANDS,
  ...MONITOR_COMMANDS,
  ...MACHINE_COMMANDS,
  ...SESSION_COMMANDS,
  ...SUBTREE_COMMANDS,
  ...WATCH_COMMANDS,
  ...INSPECTION_COMMANDS,
];
