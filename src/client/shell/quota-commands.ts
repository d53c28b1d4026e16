/**
 * setquota, listquota and delquota, as in zkCli (SetQuotaCommand, ListQuotaCommand,
 * DelQuotaCommand).
 */
import { NodeExists, NoNode, type ZooKeeper } from "../index.ts";
import { childPath } from "../paths.ts";
import type { Command } from "./command.ts";
import { CliError } from "./line-syntax.ts";

const ROOT = "/zookeeper/quota";
const LIMITS = "zookeeper_limits";
const STATS = "zookeeper_stats";

/**
 * Fields by their options. Exceeded soft limits are only reported by the server, hard limits are
 * enforced (enforceQuota).
 */
const FIELDS = { n: "count", b: "bytes", N: "countHardLimit", B: "byteHardLimit" } as const;
type Limits = Record<(typeof FIELDS)[keyof typeof FIELDS], string>;

export const setquota: Command = {
  usage: "-n|-b|-N|-B val path",
  options: "n:b:N:B:",
  words: 0,
  async run(scope, args) {
    const option = (Object.keys(FIELDS) as (keyof typeof FIELDS)[]).find((letter) =>
      args.has(letter),
    );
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
    if (path.startsWith(ROOT)) return scope.complain(`cannot set a quota under the path: ${ROOT}`);
    if ((await scope.zk.exists(path)) === null) throw new CliError(`${path} does not exist.`);
    await refuseNested(scope.zk, path);
    await write(scope.zk, path, FIELDS[option], value);
    const unit = option.toLowerCase() === "n" ? "count" : "bytes";
    const present = await presentUse(scope.zk, path, unit);
    if (Number(value) >= 0 && Number(value) < present) {
      scope.complain(
        `[Warning]: the ${unit} quota you create is less than the existing ${unit}:${present}`,
      );
    }
  },
};

/** The number of nodes, or the length of their data, that the server has counted below `path`. */
async function presentUse(zk: ZooKeeper, path: string, unit: "count" | "bytes"): Promise<number> {
  const { data } = await zk.getData(`${ROOT}${path}/${STATS}`);
  return Number(new RegExp(`${unit}=(\\d+)`).exec(String(data))?.[1] ?? 0);
}

export const listquota: Command = {
  usage: "path",
  options: "",
  words: 1,
  async run(scope, args) {
    const [path] = args.words as [string];
    const limits = `${ROOT}${path}/${LIMITS}`;
    scope.complain(`absolute path is ${limits}`);
    try {
      const quota = String((await scope.zk.getData(limits)).data);
      const stat = String((await scope.zk.getData(`${ROOT}${path}/${STATS}`)).data);
      scope.show(
        { quota, stat },
        () => `Output quota for ${path} ${quota}\nOutput stat for ${path} ${stat}\n`,
      );
    } catch (error) {
      if (!(error instanceof NoNode)) throw error;
      scope.complain(`quota for ${path} does not exist.`);
    }
  },
};

export const delquota: Command = {
  usage: "[-n|-b|-N|-B] path",
  options: "nbNB",
  words: 1,
  async run(scope, args) {
    const [path] = args.words as [string];
    if ((await scope.zk.exists(`${ROOT}${path}/${LIMITS}`)) === null) {
      return scope.print(`Quota does not exist for ${path}\n`);
    }
    const option = (Object.keys(FIELDS) as (keyof typeof FIELDS)[]).find((letter) =>
      args.has(letter),
    );
    if (option !== undefined) return write(scope.zk, path, FIELDS[option], "-1");
    for (const name of [LIMITS, STATS]) await scope.zk.delete(`${ROOT}${path}/${name}`);
    // Also deletes the ancestors that have no other children.
    for (let at = ROOT + path; at !== ROOT; at = at.slice(0, at.lastIndexOf("/"))) {
      if ((await scope.zk.getChildren(at)).length > 0) return;
      await scope.zk.delete(at);
    }
  },
};

/** Quotas cannot be nested. */
async function refuseNested(zk: ZooKeeper, path: string): Promise<void> {
  for (let end = path.indexOf("/", 1); end > 0; end = path.indexOf("/", end + 1)) {
    const above = path.slice(0, end);
    if ((await zk.exists(`${ROOT}${above}/${LIMITS}`)) !== null) {
      throw new CliError(`${path} has a parent ${above} which has a quota`);
    }
  }
  const visit = async (below: string): Promise<void> => {
    const children = await zk
      .getChildren(ROOT + below)
      .catch((error: unknown): readonly string[] => {
        if (error instanceof NoNode) return [];
        throw error;
      });
    if (below !== path && children.includes(LIMITS)) {
      throw new CliError(`${path} has a child ${below} which has a quota`);
    }
    for (const name of children) {
      if (name !== LIMITS && name !== STATS) await visit(childPath(below, name));
    }
  };
  await visit(path);
}

async function write(
  zk: ZooKeeper,
  path: string,
  field: keyof Limits,
  value: string,
): Promise<void> {
  const node = `${ROOT}${path}/${LIMITS}`;
  const found = await zk.getData(node).catch((error: unknown) => {
    if (error instanceof NoNode) return null;
    throw error;
  });
  const text = formatLimits({ ...parseLimits(String(found?.data ?? "")), [field]: value });
  if (found !== null) {
    await zk.setData(node, text);
    return;
  }
  for (let end = path.indexOf("/", 1); ; end = path.indexOf("/", end + 1)) {
    await zk.create(ROOT + (end < 0 ? path : path.slice(0, end))).catch(unlessExists);
    if (end < 0) break;
  }
  await zk.create(node, text);
  await zk.create(`${ROOT}${path}/${STATS}`, "count=0,bytes=0");
}

function parseLimits(text: string): Limits {
  const value = (name: string): string =>
    new RegExp(`(?:^|[,;])${name}=(-?\\d+)`).exec(text)?.[1] ?? "-1";
  return {
    count: value("count"),
    bytes: value("bytes"),
    countHardLimit: value("countHardLimit"),
    byteHardLimit: value("byteHardLimit"),
  };
}

/** The format of StatsTrack; older servers read only the part before the second `=`. */
function formatLimits({ count, bytes, countHardLimit, byteHardLimit }: Limits): string {
  return `count=${count},bytes=${bytes}=;byteHardLimit=${byteHardLimit};countHardLimit=${countHardLimit}`;
}

function unlessExists(error: unknown): void {
  if (!(error instanceof NodeExists)) throw error;
}
