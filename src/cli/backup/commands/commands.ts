/**
 * The commands for data directories: `zoetrope backup`, `restore`, `inspect`, `compare`, `cut` and
 * `salvage`.
 */

import { ZooKeeperError } from "../../../client/errors.ts";
import { escapeLines } from "../../../common/untrusted-text.ts";
import { StartError } from "../../../host/start-error.ts";
import { ConfigError } from "../../../server/config/config.ts";
import { EpochError } from "../../../server/persistence/new-history.ts";
import { type Runnable, runnable } from "../../command-line.ts";
import { Refusal } from "../refusal.ts";
import { backup, backupCommandLine } from "./backup.ts";
import { compare, compareCommandLine } from "./compare.ts";
import { cut, cutCommandLine } from "./cut.ts";
import { inspect, inspectCommandLine } from "./inspect.ts";
import { purge, purgeCommandLine } from "./purge.ts";
import { restore, restoreCommandLine } from "./restore.ts";
import { salvage, salvageCommandLine } from "./salvage.ts";

export const backupCommand = withErrorMessages(runnable(backupCommandLine, backup));
export const restoreCommand = withErrorMessages(runnable(restoreCommandLine, restore));
export const inspectCommand = withErrorMessages(runnable(inspectCommandLine, inspect));
export const cutCommand = withErrorMessages(runnable(cutCommandLine, cut));
export const purgeCommand = withErrorMessages(runnable(purgeCommandLine, purge));
export const salvageCommand = withErrorMessages(runnable(salvageCommandLine, salvage));
/** Like diff, the command exits with 1 if there are differences. */
export const compareCommand = withErrorMessages(runnable(compareCommandLine, compare), 2);

/** Prints an expected failure as one sentence and exits with `failure`. */
function withErrorMessages(command: Runnable, failure = 1): Runnable {
  return async (args) => {
    try {
      return await command(args);
    } catch (error) {
      if (!isExpected(error)) throw error;
      const { cause } = error;
      process.stderr.write(
        escapeLines(`${error.message}${cause instanceof Error ? `: ${cause.message}` : ""}\n`),
      );
      return failure;
    }
  };
}

function isExpected(error: unknown): error is Error {
  const isOurs = [Refusal, EpochError, ConfigError, StartError, ZooKeeperError].some(
    (kind) => error instanceof kind,
  );
  // Errors of the operating system, such as a directory that cannot be created or a file without
  // read permission.
  return isOurs || (error instanceof Error && "syscall" in error);
}
