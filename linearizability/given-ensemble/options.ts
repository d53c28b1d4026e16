/**
 * Checks the options of `npm run faults` that describe a "given" ensemble, one that somebody else
 * has started: `--connect`, and those that say how to inject faults and where the servers' data is.
 */
import { basename } from "node:path";
import { argsOf } from "../../harness/processes/shell.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { parseConnectString } from "../../src/client/connection/connect-string.ts";
import { messageOf } from "../../src/common/errors.ts";
import { ACTIONS, type AdapterOptions, adapterOf } from "./adapter.ts";
import { filesIn, type Given } from "./given-ensemble.ts";

interface GivenOptions extends AdapterOptions {
  readonly connect?: string;
  readonly dataDirs?: readonly string[];
}

/**
 * The ensemble that the options describe; null if there is no `--connect`.
 * @throws UsageError
 */
export async function givenOf(options: GivenOptions): Promise<Given | null> {
  const { connect, adapter, containers, dataDirs } = options;
  const args = argsOf({
    connect,
    adapter,
    containers,
    "data-dirs": dataDirs,
    ...Object.fromEntries(ACTIONS.map((action) => [action, options[action]])),
  });
  if (connect === undefined) {
    if (args.length > 0) throw new UsageError(`${args[0]} needs --connect.`);
    return null;
  }

  const { servers, chroot } = orUsageError(() => parseConnectString(connect));
  if ([containers, dataDirs].some((list) => list !== undefined && list.length !== servers.length)) {
    throw new UsageError(
      `--containers and --data-dirs need one entry for each of the ${servers.length} ` +
        "addresses, in their order.",
    );
  }

  if (dataDirs !== undefined && chroot !== "") {
    throw new UsageError("--data-dirs needs a connect string without a chroot.");
  }
  for (const dataDir of dataDirs ?? []) {
    const files = orUsageError(() => filesIn(dataDir));
    if (!files.some((file) => basename(file).startsWith("snapshot."))) {
      throw new UsageError(
        `There is no snapshot below ${dataDir}. ` +
          "Name a folder that contains the server's dataDir and dataLogDir.",
      );
    }
  }

  const addresses = servers.map(({ host, port }, index) => ({ id: index + 1, host, port }));
  return {
    kind: "given",
    addresses,
    chroot,
    adapter: await adapterOf(options),
    dataDirs: dataDirs ?? [],
    args,
  };
}

function orUsageError<T>(attempt: () => T): T {
  try {
    return attempt();
  } catch (error) {
    throw new UsageError(messageOf(error));
  }
}
