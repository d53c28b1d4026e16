/** config and reconfig: the ensemble's configuration (GetConfigCommand, ReconfigCommand). */
import { readFileSync } from "node:fs";
import { BadArguments, type ReconfigOptions } from "../index.ts";
import type { Command } from "./command.ts";
import type { Arguments } from "./line-syntax.ts";
import { CliError } from "./line-syntax.ts";
import { statText } from "./output-format.ts";

export const config: Command = {
  usage: "[-c] [-w] [-s]",
  options: "cws",
  words: 0,
  async run(scope, args) {
    const { data, stat } = await scope.zk.getConfig(args.has("w") ? scope.watcher : undefined);
    const text = data === null ? "null" : data.toString();
    const shown = args.has("c") ? clientAddresses(text) : text;
    scope.show({ config: shown, stat }, () => `${shown}\n${args.has("s") ? statText(stat) : ""}`);
  },
};

/** Version and client addresses, in the format of ConfigUtils.getClientConfigStr. */
function clientAddresses(text: string): string {
  const version = /^version=(.*)$/m.exec(text)?.[1] ?? "";
  const addresses = [...text.matchAll(/^server\.\d+=([^;\n]*)(?:;(.*))?$/gm)].map(
    ([, , client = ""]) => client,
  );
  return `${version} ${addresses.join(",")}`;
}

export const reconfig: Command = {
  usage:
    "[-s] [-v version] [[-file path] | [-members serverID=host:port1:port2;port3[,...]*]] | " +
    "[-add serverId=host:port1:port2;port3[,...]]* [-remove serverId[,...]*]",
  options: "sv:|file:|members:|add:|remove:",
  words: 0,
  async run(scope, args) {
    const change = changeOf(args, `reconfig ${this.usage}`);
    const { data, stat } = await scope.zk.reconfig(change).catch((error: unknown) => {
      if (error instanceof BadArguments) {
        scope.complain(
          "If you may change the configuration, the leader's log says why this is refused.",
        );
      }
      throw error;
    });
    const text = String(data);
    scope.show(
      { config: text, stat },
      () => `Committed new configuration:\n${text}\n${args.has("s") ? statText(stat) : ""}`,
    );
  },
};

function changeOf(args: Arguments, usage: string): ReconfigOptions {
  const isWhole = args.has("file") || args.has("members");
  const isChange = args.has("add") || args.has("remove");
  if (!isWhole && !isChange) throw new CliError(usage);
  const version = args.value("v");
  if (version !== undefined && !/^[0-9a-f]+$/i.test(version)) {
    throw new CliError("-v must be followed by a long (configuration version)");
  }
  if (isWhole && isChange) {
    throw new CliError(
      "Can't use -file or -members together with -add or -remove (mixing incremental and " +
        "non-incremental modes is not allowed)",
    );
  }
  if (args.has("file") && args.has("members")) {
    throw new CliError("Can't use -file and -members together (conflicting non-incremental modes)");
  }
  const list = (name: string) => args.value(name)?.toLowerCase().split(",");
  const joining = list("add");
  const leaving = list("remove");
  const members = args.has("file") ? membersOf(args.value("file") as string) : list("members");
  return {
    ...(joining === undefined ? {} : { joining }),
    ...(leaving === undefined ? {} : { leaving }),
    ...(members === undefined ? {} : { members }),
    ...(version === undefined ? {} : { fromVersion: Number.parseInt(version, 16) }),
  };
}

function membersOf(file: string): string[] {
  try {
    return readFileSync(file, "utf8")
      .split("\n")
      .map((line) => line.trim())
      .filter((line) => /^(server|group|weight)\./.test(line));
  } catch (error) {
    throw new CliError(`Error processing ${file}: ${(error as Error).message}`);
  }
}
