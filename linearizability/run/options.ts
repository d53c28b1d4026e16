/** The command line of `npm run faults`. */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { UsageError } from "../../src/cli/command-line.ts";
import type { SystemKind } from "../cluster/member.ts";
import { isBuild } from "../cluster/settings.ts";
import { EVERYTHING, NEMESES, NONE } from "../nemeses/index.ts";
import { WORKLOADS } from "../workloads/index.ts";
import { isTier, planRun, type RunPlan, TIERS, type Tier, tierPlans } from "./tiers.ts";

export interface FaultsOptions {
  readonly plans: readonly RunPlan[];
  readonly kind: SystemKind;
  /** Parent directory of run folders. */
  readonly out: string;
}

export const USAGE = `npm run faults -- [options]

Runs an ensemble of real processes under load, injects faults, and records what clients saw in runs/<time>-<seed>.
Check the record with: npm run check:linearizability

  --tier ${Object.keys(TIERS).join("|")}   a set of runs (default smoke)
  --workload a,b      instead of a tier: one run with these workloads
  --nemesis a,b       with these kinds of faults, one after the other ("${EVERYTHING}": all at once, "${NONE}": no faults)
  --seconds N         length of the load phase (default 60)
  --servers 3|5       (default 3)
  --seed N            repeats the schedule of an earlier run
  --load X            multiplies the rate of every workload (default 1)
  --peer zookeeper    tests Apache ZooKeeper instead, if it is installed
  --server-build DIR  tests servers of another build, such as an earlier one or one with a planted fault
  --out DIR           directory for the run folders (default runs)
  --list              shows the names of workloads and nemeses

${Object.entries(TIERS)
  .map(([name, { about }]) => `  ${name.padEnd(10)} ${about}`)
  .join("\n")}
`;

export function list(): string {
  const table = (items: readonly { readonly name: string; readonly about: string }[]): string =>
    items.map(({ name, about }) => `  ${name.padEnd(26)}${about}`).join("\n");
  return `Workloads\n${table(WORKLOADS)}\n\nNemeses\n${table(NEMESES)}\n`;
}

export function parseOptions(args: readonly string[]): FaultsOptions | "list" {
  const text = { type: "string" } as const;
  const flag = { type: "boolean" } as const;
  const options = {
    tier: text,
    workload: text,
    nemesis: text,
    seconds: text,
    servers: text,
    seed: text,
    load: text,
    peer: text,
    "server-build": text,
    out: text,
    list: flag,
  };
  const values: Record<string, unknown> = parseArgs({ args: [...args], options, strict: true }).values;
  if (values["list"] === true) return "list";
  const given = (name: string): string | undefined => values[name] as string | undefined;
  const seed = number("seed", given("seed") ?? String(1 + Math.floor(Math.random() * 1e6)), 0);
  const load = number("load", given("load") ?? "1", 0.01);
  const kind = systemOf(given("peer"));
  const out = given("out") ?? "runs";
  const serverBuild = buildOf(given("server-build"));
  const single = ["workload", "nemesis", "seconds", "servers"].some((name) => given(name) !== undefined);
  const tier = given("tier");
  if (tier !== undefined && !isTier(tier)) throw new UsageError(`--tier is one of ${Object.keys(TIERS).join(", ")}.`);
  if (tier !== undefined && single) throw new UsageError("A tier says itself what runs: leave the other options out.");
  if (!single) return { plans: tierPlans((tier ?? "smoke") as Tier, { seed, load, kind, serverBuild }), kind, out };
  const plan = planRun({
    seed,
    load,
    kind,
    serverBuild,
    servers: number("servers", given("servers") ?? "3", 1),
    seconds: number("seconds", given("seconds") ?? "60", 1),
    workloads: names("workload", given("workload"), WORKLOADS, ["register", "pipeline", "watch"]),
    nemeses: nemesisNames(given("nemesis")),
  });
  return { plans: [plan], kind, out };
}

function number(name: string, text: string, least: number): number {
  const value = Number(text);
  if (!Number.isFinite(value) || value < least)
    throw new UsageError(`--${name} is a number of at least ${least}, not ${text}.`);
  return value;
}

function systemOf(peer: string | undefined): SystemKind {
  if (peer === undefined || peer === "zoetrope") return "zoetrope";
  if (peer === "zookeeper") return "zookeeper";
  throw new UsageError(`--peer is zookeeper, not ${peer}.`);
}

function buildOf(directory: string | undefined): string | null {
  if (directory === undefined) return null;
  if (isBuild(directory)) return resolve(directory);
  throw new UsageError(
    `There is no build of a server in ${directory}: make one with tsc -p tsconfig.build.json --outDir.`,
  );
}

function names(
  option: string,
  text: string | undefined,
  known: readonly { readonly name: string }[],
  otherwise: readonly string[],
): readonly string[] {
  if (text === undefined) return otherwise;
  const asked = text === "all" ? known.map(({ name }) => name) : text.split(",");
  const unknown = asked.find((name) => !known.some((one) => one.name === name));
  if (unknown !== undefined) throw new UsageError(`There is no ${option} "${unknown}"; --list tells the names.`);
  return asked;
}

function nemesisNames(text: string | undefined): readonly string[] {
  const all = [...NEMESES, { name: EVERYTHING }, { name: NONE }];
  return names("nemesis", text, all, ["kill-leader", "pause-leader", "partition-leader"]);
}
