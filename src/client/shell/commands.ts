/**
 * The commands of the shell that use the connection: the common ones of zkCli, with its options,
 * output and error messages, because scripts depend on them.
 *
 * In each command, `options` has the letters of its options, with a colon after each that takes a
 * value. `minWords` is the number of positional arguments that it needs.
 */

import { FULL_VERSION } from "../../common/version.ts";
import {
  type Acl,
  type CreateOptions,
  ErrorCode,
  errorFor,
  type Watcher,
  type WatchType,
} from "../index.ts";
import type { Command, CommandScope } from "./command.ts";
import { type Arguments, CliError, parseBase64, parseInteger } from "./line-syntax.ts";
import { aclText, hexDump, jsonText, listText, parseAcl, statText } from "./output-format.ts";
import { delquota, listquota, setquota } from "./quota-commands.ts";
import { config, reconfig } from "./reconfig-commands.ts";
import { deleteSubtree, setAclOfSubtree, subtreeLines } from "./subtree.ts";
import { tree, watch } from "./view-commands.ts";

/** How many nodes `deleteall` deletes with one request, unless `-b` says otherwise. */
const DEFAULT_BATCH = 1000;

/**
 * Returns the watcher if the command asks for a watch: by `-w`, or by a second argument, as in the
 * deprecated form `get path watch`.
 */
function watcherIfWanted(
  scope: CommandScope,
  args: Arguments,
  name: string,
  usage: string,
): Watcher | undefined {
  if (args.words.length > 1) {
    scope.printErrorLine(
      `'${name} path [watch]' has been deprecated. Please use '${name} ${usage}' instead.`,
    );
    return scope.watcher;
  }
  return args.has("w") ? scope.watcher : undefined;
}

/** The value of `-v`; -1, which matches any version, without that option. */
const versionOf = (args: Arguments): number => parseInteger(args.value("v") ?? "-1");

const ls: Command = {
  usage: "[-s] [-w] [-R] path",
  options: "swR",
  exclusive: "sR",
  minWords: 1,
  async run(scope, args) {
    const [path] = args.words as [string];
    const watcher = watcherIfWanted(scope, args, "ls", "[-w] path");

    if (args.has("R")) {
      await scope.printAll(subtreeLines(scope.zk, path, watcher));
      return;
    }

    const { children, stat } = await scope.zk.getChildren2(path, watcher);
    const names = [...children].sort();
    if (scope.json) {
      const end = `],"stat":${jsonText(stat)}}\n`;
      await scope.printAll(listPieces('{"children":[', names, ",", end, JSON.stringify));
    } else {
      await scope.printAll(listPieces("[", names, ", ", "]\n"));
      if (args.has("s")) scope.print(statText(stat));
    }
  },
};

/** The text of a list in pieces, because millions of names should not be copied into one string. */
function* listPieces(
  start: string,
  names: readonly string[],
  separator: string,
  end: string,
  format = (name: string) => name,
): Generator<string> {
  yield start;
  for (const [at, name] of names.entries()) yield (at === 0 ? "" : separator) + format(name);
  yield end;
}

const get: Command = {
  usage: "[-s] [-w] [-b] [-x] path",
  options: "swbx",
  exclusive: "bx",
  minWords: 1,
  async run(scope, args) {
    const [path] = args.words as [string];
    const watcher = watcherIfWanted(scope, args, "get", "[-s] [-w] path");
    const { data, stat } = await scope.zk.getData(path, watcher);

    // For a node without data, zkCli formats the word "null".
    const text = dataText(data ?? Buffer.from("null"), args);
    scope.show(
      { data: data === null ? null : text, stat },
      () => `${text}\n${args.has("s") ? statText(stat) : ""}`,
    );
  },
};

/** Data as text, or with `-x` as a hex dump, or with `-b` in Base64. */
function dataText(data: Buffer, args: Arguments): string {
  if (args.has("x")) return hexDump(data);
  return data.toString(args.has("b") ? "base64" : "utf8");
}

const stat: Command = {
  usage: "[-w] path",
  options: "w",
  minWords: 1,
  async run(scope, args) {
    const [path] = args.words as [string];
    const found = await scope.zk.exists(path, watcherIfWanted(scope, args, "stat", "[-w] path"));
    if (found === null) throw errorFor(ErrorCode.NONODE, path);
    scope.show(found, () => statText(found));
  },
};

const set: Command = {
  usage: "[-s] [-v version] [-b] path data",
  options: "sv:b",
  minWords: 2,
  maxWords: 2,
  async run(scope, args) {
    const [path, text] = args.words as [string, string];
    const data = args.has("b") ? parseBase64(text) : text;
    const changed = await scope.zk.setData(path, data, versionOf(args));
    if (args.has("s")) scope.print(statText(changed));
  },
};

const create: Command = {
  usage: "[-s] [-e] [-c] [-t ttl] path [data] [acl]",
  options: "sect:",
  minWords: 1,
  maxWords: 3,
  async run(scope, args) {
    const [path, data, aclWord] = args.words as [string, string?, string?];
    const options = createOptions(args);
    const acl: readonly Acl[] | undefined = aclWord === undefined ? undefined : parseAcl(aclWord);

    const created = await scope.zk.create(
      path,
      data ?? null,
      acl === undefined ? options : { ...options, acl },
    );

    if (scope.json) {
      scope.show(created, () => "");
    } else {
      scope.printErrorLine(`Created ${created}`);
    }
  },
};

/** Converts the flags of `create`, and refuses those that contradict each other. */
function createOptions(args: Arguments): CreateOptions {
  const ephemeral = args.has("e");
  const sequential = args.has("s");
  const container = args.has("c");
  if (container && (ephemeral || sequential)) {
    throw new CliError(
      "-c cannot be combined with -s or -e. Containers cannot be ephemeral or sequential.",
    );
  }

  if (!args.has("t")) return { ephemeral, sequential, container };

  const ttlMs = Number(args.value("t"));
  if (!Number.isSafeInteger(ttlMs)) throw new CliError("-t argument must be a long value");
  if (ephemeral) throw new CliError("TTLs cannot be used with Ephemeral znodes");
  if (container) throw new CliError("TTLs cannot be used with Container znodes");
  return { sequential, ttlMs };
}

const del: Command = {
  usage: "[-v version] path",
  options: "v:",
  minWords: 1,
  maxWords: 2,
  commentFrom: 1,
  async run(scope, args) {
    const [path, oldVersion] = args.words as [string, string?];
    if (oldVersion !== undefined) {
      if (args.has("v")) throw new CliError("The version is given twice");
      scope.printErrorLine(
        "'delete path [version]' has been deprecated. " +
          "Please use 'delete [-v version] path' instead.",
      );
    }

    const version = args.has("v") ? versionOf(args) : parseInteger(oldVersion ?? "-1");
    await scope.zk.delete(path, version);
  },
};

const deleteall: Command = {
  usage: "path [-b batch size]",
  options: "b:",
  minWords: 1,
  maxWords: 1,
  async run(scope, args) {
    const [path] = args.words as [string];

    const batch = args.value("b") ?? String(DEFAULT_BATCH);
    if (!/^\d+$/.test(batch)) {
      throw new CliError("-b argument must be an int value");
    }

    // As in zkCli, 0 means that the nodes are deleted one by one.
    await deleteSubtree(scope, path, Math.max(1, Number(batch)));
  },
};

const sync: Command = {
  usage: "path",
  options: "",
  minWords: 1,
  async run(scope, args) {
    await scope.zk.sync(args.words[0]!);
    scope.print("Sync is OK\n");
  },
};

const getAcl: Command = {
  usage: "[-s] path",
  options: "s",
  minWords: 1,
  async run(scope, args) {
    const { acl, stat } = await scope.zk.getAcl(args.words[0]!);
    scope.show({ acl, stat }, () => aclText(acl) + (args.has("s") ? statText(stat) : ""));
  },
};

const setAcl: Command = {
  usage: "[-s] [-v version] [-R] path acl",
  options: "sv:R",
  exclusive: "sR",
  minWords: 2,
  maxWords: 2,
  async run(scope, args) {
    const [path, aclWord] = args.words as [string, string];
    const acl = parseAcl(aclWord);
    const version = versionOf(args);

    if (!args.has("R")) {
      const changed = await scope.zk.setAcl(path, acl, version);
      if (args.has("s")) scope.print(statText(changed));
      return;
    }

    await setAclOfSubtree(scope, path, acl, version);
  },
};

const addauth: Command = {
  usage: "scheme auth",
  options: "",
  minWords: 1,
  maxWords: 2,
  async run(scope, args) {
    const [scheme, auth] = args.words as [string, string?];
    await scope.zk.addAuth(scheme, auth ?? null);
  },
};

const addWatch: Command = {
  usage:
    "[-m mode] path # optional mode is one of [PERSISTENT, PERSISTENT_RECURSIVE] " +
    "- default is PERSISTENT_RECURSIVE",
  options: "m:",
  minWords: 1,
  async run(scope, args) {
    const mode = (args.value("m") ?? "PERSISTENT_RECURSIVE").toUpperCase();
    if (mode !== "PERSISTENT" && mode !== "PERSISTENT_RECURSIVE") {
      throw new CliError(`addWatch ${this.usage}`);
    }

    await scope.zk.addWatch(args.words[0]!, scope.watcher, {
      recursive: mode === "PERSISTENT_RECURSIVE",
    });
  },
};

const removewatches: Command = {
  usage: "path [-c|-d|-p|-r|-a] [-l]",
  options: "cdpral",
  exclusive: "cdpra",
  minWords: 1,
  async run(scope, args) {
    const type = watchTypeOf(args);
    await scope.zk.removeWatches(args.words[0]!, type, undefined, { local: args.has("l") });
  },
};

function watchTypeOf(args: Arguments): WatchType {
  if (args.has("c")) return "children";
  if (args.has("d")) return "data";
  if (args.has("p")) return "persistent";
  if (args.has("r")) return "persistentRecursive";
  return "any";
}

const getEphemerals: Command = {
  usage: "path",
  options: "",
  minWords: 0,
  async run(scope, args) {
    const paths = await scope.zk.getEphemerals(args.words[0]);
    scope.show(paths, () => `${listText(paths)}\n`);
  },
};

const getAllChildrenNumber: Command = {
  usage: "path",
  options: "",
  minWords: 1,
  async run(scope, args) {
    const count = await scope.zk.getAllChildrenNumber(args.words[0]!);
    scope.show(count, () => `${count}\n`);
  },
};

const whoami: Command = {
  usage: "",
  options: "",
  minWords: 0,
  async run(scope) {
    const identities = await scope.zk.whoAmI();
    const lines = identities.map(({ authScheme, user }) => `${authScheme}: ${user}\n`);
    scope.show(identities, () => `Auth scheme: User\n${lines.join("")}`);
  },
};

const version: Command = {
  usage: "",
  options: "",
  minWords: 0,
  async run(scope) {
    scope.print(`ZooKeeper CLI version: ${FULL_VERSION}\n`);
  },
};

const close: Command = {
  usage: "",
  options: "",
  minWords: 0,
  async run(scope) {
    await scope.zk.close();
  },
};

/** Commands that use the connection. The shell's own commands are in shell.ts. */
export const COMMANDS: Readonly<Record<string, Command>> = {
  addWatch,
  addauth,
  close,
  config,
  create,
  delete: del,
  deleteall,
  delquota,
  get,
  getAcl,
  getAllChildrenNumber,
  getEphemerals,
  listquota,
  ls,
  reconfig,
  removewatches,
  set,
  setAcl,
  setquota,
  stat,
  sync,
  tree,
  version,
  watch,
  whoami,
};
