/**
 * The shell's commands setquota, listquota and delquota, as in zkCli (SetQuotaCommand,
 * ListQuotaCommand, DelQuotaCommand).
 *
 * The protocol has no operations for quotas. The quota of `/a/b` is a pair of ordinary nodes under
 * `/zookeeper/quota/a/b`: clients write the limits to `zookeeper_limits`, and servers keep the
 * current use in `zookeeper_stats`.
 */

import { fallbackOn } from "../errors.ts";
import { NodeExists, NoNode, type ZooKeeper } from "../index.ts";
import { childPath } from "../paths.ts";
import type { Command } from "./command.ts";
import { type Arguments, CliError } from "./line-syntax.ts";

const ROOT = "/zookeeper/quota";
const LIMITS = "zookeeper_limits";
const STATS = "zookeeper_stats";

/** The value of a limit that is not set. */
const NO_LIMIT = "-1";

/**
 * The limit that each option stands for. A server only logs that a soft limit (lower case) is
 * exceeded. It enforces hard limits if `enforceQuota` is set.
 */
const FIELDS = { n: "count", b: "bytes", N: "countHardLimit", B: "byteHardLimit" } as const;

type LimitOption = keyof typeof FIELDS;
type Limits = Record<(typeof FIELDS)[LimitOption], string>;

/** The option that says which limit is meant; undefined if none was given. */
function limitOptionOf(args: Arguments): LimitOption | undefined {
  return (Object.keys(FIELDS) as LimitOption[]).find((letter) => args.has(letter));
}

/** Sets one limit, and warns if the subtree already exceeds it. */
export const setquota: Command = {
  usage: "-n|-b|-N|-B val path",
  options: "n:b:N:B:",
  exclusive: "nbNB",
  minWords: 0,
  maxWords: 1,
  async run(scope, args) {
    const option = limitOptionOf(args);
    if (option === undefined) {
      throw new CliError(
        "Missing required option: " +
          "[-n num soft quota, -b bytes soft quota, -N num hard quota, -B bytes hard quota]",
      );
    }

    const [path] = args.words;
    if (path === undefined) throw new CliError(`setquota ${this.usage}`);

    const value = args.value(option) ?? "";
    if (!/^[+-]?\d+$/.test(value)) {
      throw new CliError("NumberFormatException happens when parsing the option value");
    }

    if (path.startsWith(ROOT)) throw new CliError(`cannot set a quota under the path: ${ROOT}`);
    if ((await scope.zk.exists(path)) === null) throw new CliError(`${path} does not exist.`);
    await refuseNested(scope.zk, path);

    await writeLimit(scope.zk, path, FIELDS[option], value);

    const unit = option.toLowerCase() === "n" ? "count" : "bytes";
    const used = await currentUse(scope.zk, path, unit);
    if (Number(value) >= 0 && Number(value) < used) {
      scope.printErrorLine(
        `[Warning]: the ${unit} quota you create is less than the existing ${unit}:${used}`,
      );
    }
  },
};

/** The number of nodes, or the length of their data, that the server has counted below `path`. */
async function currentUse(zk: ZooKeeper, path: string, unit: "count" | "bytes"): Promise<number> {
  const { data } = await zk.getData(`${ROOT}${path}/${STATS}`);
  return Number(new RegExp(`${unit}=(\\d+)`).exec(String(data))?.[1] ?? 0);
}

/** Prints the limits and the current use. */
export const listquota: Command = {
  usage: "path",
  options: "",
  minWords: 1,
  async run(scope, args) {
    const [path] = args.words as [string];
    const limits = `${ROOT}${path}/${LIMITS}`;
    scope.printErrorLine(`absolute path is ${limits}`);

    try {
      const quota = String((await scope.zk.getData(limits)).data);
      const stat = String((await scope.zk.getData(`${ROOT}${path}/${STATS}`)).data);
      scope.show(
        { quota, stat },
        () => `Output quota for ${path} ${quota}\nOutput stat for ${path} ${stat}\n`,
      );
    } catch (error) {
      if (!(error instanceof NoNode)) throw error;
      scope.printErrorLine(`quota for ${path} does not exist.`);
    }
  },
};

/** Removes one limit, or without an option the whole quota. */
export const delquota: Command = {
  usage: "[-n|-b|-N|-B] path",
  options: "nbNB",
  exclusive: "nbNB",
  minWords: 1,
  maxWords: 1,
  async run(scope, args) {
    const [path] = args.words as [string];
    if ((await scope.zk.exists(`${ROOT}${path}/${LIMITS}`)) === null) {
      scope.print(`Quota does not exist for ${path}\n`);
      return;
    }

    const option = limitOptionOf(args);
    if (option !== undefined) {
      await writeLimit(scope.zk, path, FIELDS[option], NO_LIMIT);
      return;
    }

    for (const name of [LIMITS, STATS]) await scope.zk.delete(`${ROOT}${path}/${name}`);

    // Their ancestors are deleted too, as far as they have no other children.
    for (let node = ROOT + path; node !== ROOT; node = node.slice(0, node.lastIndexOf("/"))) {
      if ((await scope.zk.getChildren(node)).length > 0) return;
      await scope.zk.delete(node);
    }
  },
};

/**
 * Throws if an ancestor or a descendant of the path has a quota, because quotas cannot be nested.
 */
async function refuseNested(zk: ZooKeeper, path: string): Promise<void> {
  for (let end = path.indexOf("/", 1); end > 0; end = path.indexOf("/", end + 1)) {
    const above = path.slice(0, end);
    if ((await zk.exists(`${ROOT}${above}/${LIMITS}`)) !== null) {
      throw new CliError(`${path} has a parent ${above} which has a quota`);
    }
  }

  const visit = async (below: string): Promise<void> => {
    const children: readonly string[] = await zk
      .getChildren(ROOT + below)
      .catch(fallbackOn([NoNode], []));
    if (below !== path && children.includes(LIMITS)) {
      throw new CliError(`${path} has a child ${below} which has a quota`);
    }

    for (const name of children) {
      if (name !== LIMITS && name !== STATS) await visit(childPath(below, name));
    }
  };
  await visit(path);
}

/** Changes one limit and keeps the others. It creates the nodes of the quota if there are none. */
async function writeLimit(
  zk: ZooKeeper,
  path: string,
  field: keyof Limits,
  value: string,
): Promise<void> {
  const node = `${ROOT}${path}/${LIMITS}`;
  const found = await zk.getData(node).catch(fallbackOn([NoNode], null));
  const text = formatLimits({ ...parseLimits(String(found?.data ?? "")), [field]: value });

  if (found !== null) {
    await zk.setData(node, text);
    return;
  }

  // The path is mirrored below the root of the quotas, from the top down.
  for (let end = path.indexOf("/", 1); ; end = path.indexOf("/", end + 1)) {
    const prefix = end < 0 ? path : path.slice(0, end);
    await zk.create(ROOT + prefix).catch(fallbackOn([NodeExists], null));
    if (end < 0) break;
  }

  await zk.create(node, text);
  await zk.create(`${ROOT}${path}/${STATS}`, "count=0,bytes=0");
}

function parseLimits(text: string): Limits {
  const value = (name: string): string =>
    new RegExp(`(?:^|[,;])${name}=(-?\\d+)`).exec(text)?.[1] ?? NO_LIMIT;
  return {
    count: value("count"),
    bytes: value("bytes"),
    countHardLimit: value("countHardLimit"),
    byteHardLimit: value("byteHardLimit"),
  };
}

/**
 * The format of Apache ZooKeeper's StatsTrack. Older servers know no hard limits, and read only
 * what comes before the stray `=`.
 */
function formatLimits({ count, bytes, countHardLimit, byteHardLimit }: Limits): string {
  const soft = `count=${count},bytes=${bytes}`;
  const hard = `byteHardLimit=${byteHardLimit};countHardLimit=${countHardLimit}`;
  return `${soft}=;${hard}`;
}
