/**
 * The shell's commands config and reconfig, which show and change the members of the ensemble, as
 * in zkCli (GetConfigCommand, ReconfigCommand).
 */
import { readFileSync } from "node:fs";
import { BadArguments, type ReconfigOptions } from "../index.ts";
import type { Command } from "./command.ts";
import { type Arguments, CliError } from "./line-syntax.ts";
import { statText } from "./output-format.ts";

/** Prints the configuration; with `-c` only its version and the addresses for clients. */
export const config: Command = {
  usage: "[-c] [-w] [-s]",
  options: "cws",
  minWords: 0,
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

  // The address for clients follows the first semicolon: `server.1=host:2888:3888;host:2181`.
  const servers = [...text.matchAll(/^server\.\d+=[^;\n]*(?:;([^;\n]*))?/gm)];
  const addresses = servers.map(([, clientAddress = ""]) => clientAddress);
  return `${version} ${addresses.join(",")}`;
}

/** Replaces all members (`-file`, `-members`), or adds and removes some (`-add`, `-remove`). */
export const reconfig: Command = {
  usage:
    "[-s] [-v version] [[-file path] | [-members serverID=host:port1:port2;port3[,...]*]] | " +
    "[-add serverId=host:port1:port2;port3[,...]]* [-remove serverId[,...]*]",
  options: "sv:|file:|members:|add:|remove:",
  minWords: 0,
  maxWords: 0,
  async run(scope, args) {
    const change = changeOf(args, `reconfig ${this.usage}`);
    const { data, stat } = await scope.zk.reconfig(change).catch((error: unknown) => {
      if (error instanceof BadArguments) {
        scope.printErrorLine(
          "If you may change the configuration, the leader's log says why this was rejected.",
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

/** Checks the options of `reconfig`, and converts them to the argument of `zk.reconfig`. */
function changeOf(args: Arguments, usage: string): ReconfigOptions {
  const replacesAll = args.has("file") || args.has("members");
  const isIncremental = args.has("add") || args.has("remove");
  if (!replacesAll && !isIncremental) throw new CliError(usage);

  const version = args.value("v");
  if (version !== undefined && !/^[0-9a-f]+$/i.test(version)) {
    throw new CliError("-v must be followed by a long (configuration version)");
  }

  if (replacesAll && isIncremental) {
    throw new CliError(
      "Can't use -file or -members together with -add or -remove " +
        "(mixing incremental and non-incremental modes is not allowed)",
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

/** Reads the lines about members from a file in the format of zoo.cfg. */
function membersOf(file: string): string[] {
  try {
    const members = readFileSync(file, "utf8")
      .split("\n")
      .map((line) => line.trim())
      .filter((line) => /^(server|group|weight)\./.test(line));
    if (members.length > 0) return members;

    throw new Error("it has no line server.N=…, or it is not in UTF-8, such as a file in UTF-16");
  } catch (error) {
    throw new CliError(`Error processing ${file}: ${(error as Error).message}`);
  }
}
