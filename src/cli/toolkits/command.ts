/**
 * `zoetrope toolkit NAME …`: the tools in Apache ZooKeeper's `bin/` that read logs and snapshots,
 * with their options and their output, because runbooks call them and search what they print. The
 * scripts of the same names in our `bin/` run this command.
 */
import { withErrorMessages } from "../backup/commands/commands.ts";
import { commandLine, type Runnable, runnable, UsageError } from "../command-line.ts";
import { comparerCommand } from "./snapshot-comparer.ts";
import { snapshotCommand } from "./snapshot-formatter.ts";
import { summaryCommand } from "./snapshot-summary.ts";
import { txnLogCommand } from "./txn-log.ts";

const TOOLKITS: Readonly<Record<string, Runnable>> = {
  zkTxnLogToolkit: txnLogCommand,
  zkSnapShotToolkit: snapshotCommand,
  zkSnapshotRecursiveSummaryToolkit: summaryCommand,
  zkSnapshotComparer: comparerCommand,
};

const NAMES = Object.keys(TOOLKITS).join(", ");

const command = commandLine(
  "zoetrope toolkit",
  `Reads logs and snapshots like the script of this name in Apache ZooKeeper. zoetrope inspect and
  zoetrope compare can do more.`,
)
  .argument("<name>", NAMES)
  .argument("[arguments...]")
  .passThroughOptions();

export const toolkitCommand = withErrorMessages(
  runnable(command, (name, args) => {
    if (Object.hasOwn(TOOLKITS, name)) return TOOLKITS[name]!(args);
    throw new UsageError(
      `There is no toolkit ${JSON.stringify(name)}. The toolkits are: ${NAMES}.`,
    );
  }),
);
