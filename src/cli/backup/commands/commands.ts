/**
 * The commands for data directories, as `src/cli/main.ts` runs them: `zoetrope backup`, `restore`,
 * `inspect`, `compare`, `cut`, `purge`, `salvage`, `rejoin` and `force-new-ensemble`.
 */

import { ZooKeeperError } from "../../../client/errors.ts";
import { StartError } from "../../../host/start-error.ts";
import { ConfigError } from "../../../server/config/config.ts";
import { EpochError } from "../../../server/persistence/new-history.ts";
import { type Runnable, runnable } from "../../command-line.ts";
import { stderr } from "../../output.ts";
import { Refusal } from "../refusal.ts";
import { backup, backupCommandLine } from "./backup.ts";
import { compare, compareCommandLine } from "./compare.ts";
import { cut, cutCommandLine } from "./cut.ts";
import { forceNewEnsemble, forceNewEnsembleCommandLine } from "./force-new-ensemble.ts";
import { inspect, inspectCommandLine } from "./inspect.ts";
import { purge, purgeCommandLine } from "./purge.ts";
import { rejoin, rejoinCommandLine } from "./rejoin.ts";
import { restore, restoreCommandLine } from "./restore.ts";
import { salvage, salvageCommandLine } from "./salvage.ts";

export const backupCommand = withErrorMessages(runnable(backupCommandLine, backup));
export const restoreCommand = withErrorMessages(runnable(restoreCommandLine, restore));
export const inspectCommand = withErrorMessages(runnable(inspectCommandLine, inspect));
export const cutCommand = withErrorMessages(runnable(cutCommandLine, cut));
export const purgeCommand = withErrorMessages(runnable(purgeCommandLine, purge));
export const salvageCommand = withErrorMessages(runnable(salvageCommandLine, salvage));
export const rejoinCommand = withErrorMessages(runnable(rejoinCommandLine, rejoin));
export const forceNewEnsembleCommand = withErrorMessages(
  runnable(forceNewEnsembleCommandLine, forceNewEnsemble),
);

/** Like diff, the command exits with 1 if there are differences, and with 2 if it fails. */
export const compareCommand = withErrorMessages(runnable(compareCommandLine, compare), 2);

/** Makes a command print an expected failure as one sentence, without a stack trace. */
export function withErrorMessages(command: Runnable, failureExitCode = 1): Runnable {
  return async (args) => {
    try {
      return await command(args);
    } catch (error) {
      if (!isExpected(error)) throw error;

      // The errors of the client already have their cause in their message.
      const reason = error.cause instanceof Error ? error.cause.message : "";
      const cause = error.message.includes(reason) ? "" : `: ${reason}`;
      stderr.print(`${error.message}${cause}\n`);
      return failureExitCode;
    }
  };
}

function isExpected(error: unknown): error is Error {
  const isOurs = [Refusal, EpochError, ConfigError, StartError, ZooKeeperError].some(
    (kind) => error instanceof kind,
  );

  // For example a directory that cannot be created, or a file without read permission.
  const isOfOperatingSystem = error instanceof Error && "syscall" in error;
  return isOurs || isOfOperatingSystem;
}
