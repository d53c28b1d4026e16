/** The commands for data directories: `zoetrope backup`, `restore`, `inspect`, `compare` and `cut`. */

import { ZooKeeperError } from "../../../client/errors.ts";
import { escapeLines } from "../../../common/untrusted-text.ts";
import { StartError } from "../../../host/start-error.ts";
import { ConfigError } from "../../../server/config/config.ts";
import { EpochError } from "../../../server/persistence/new-history.ts";
import { Refusal } from "../refusal.ts";
import { backup } from "./backup.ts";
import { compare } from "./compare.ts";
import { cut } from "./cut.ts";
import { inspect } from "./inspect.ts";
import { restore } from "./restore.ts";

/** Throws TypeError for wrong arguments, as parseArgs does. */
type ArchiveCommand = (args: readonly string[]) => Promise<number>;

export const backupCommand = withErrorMessages(backup);
export const restoreCommand = withErrorMessages(restore);
export const inspectCommand = withErrorMessages(inspect);
export const cutCommand = withErrorMessages(cut);
/** Like diff, the command exits with 1 if there are differences. */
export const compareCommand = withErrorMessages(compare, 2);

/** Prints an expected failure as one sentence and exits with `failure`, or with 2 if the arguments are wrong. */
function withErrorMessages(command: ArchiveCommand, failure = 1): ArchiveCommand {
  return async (args) => {
    try {
      return await command(args);
    } catch (error) {
      const isUsage = error instanceof TypeError && "code" in error;
      if (!isUsage && !isExpected(error)) throw error;
      const { cause } = error;
      process.stderr.write(escapeLines(`${error.message}${cause instanceof Error ? `: ${cause.message}` : ""}\n`));
      return isUsage ? 2 : failure;
    }
  };
}

function isExpected(error: unknown): error is Error {
  const isOurs = [Refusal, EpochError, ConfigError, StartError, ZooKeeperError].some((kind) => error instanceof kind);
  // Errors of the operating system, such as a directory that cannot be created or a file without read permission.
  return isOurs || (error instanceof Error && "syscall" in error);
}
