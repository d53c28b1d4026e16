/**
 * `npm run faults -- --compare`: runs the same lasting faults (scenarios.ts) on real processes of
 * Zoetrope and of Apache ZooKeeper, and prints a table of how much each is disturbed. It reports if
 * Zoetrope has more elections than Apache, or loses a session, a write or the exclusion of a lock
 * that Apache keeps. Some scenarios mix both kinds of server, and compare that with Apache alone.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { Cluster } from "../../harness/processes/cluster.ts";
import { attachingLacks } from "../../harness/processes/disk/strace.ts";
import { defaultApache } from "../../harness/processes/installed.ts";
import type { ServerKind } from "../../harness/processes/launch.ts";
import { systemOf } from "../../harness/processes/system.ts";
import { prefixOf } from "../../harness/tools.ts";
import { formatTable } from "../../src/cli/table.ts";
import { messageOf } from "../../src/common/errors.ts";
import { type Measurement, measure, needlessDisturbances, USUAL_LIMITS } from "./measure.ts";
import type { Scenario } from "./scenarios.ts";

export interface ComparisonPlan {
  readonly scenarios: readonly Scenario[];
  readonly seed: number;
  readonly seconds: number;
  readonly servers: number;

  /** The directory of another build of Zoetrope; null for this one. */
  readonly serverBuild: string | null;

  /** The directory for the servers' logs and the table. */
  readonly directory: string;
}

const seconds = (ms: number): string => (ms / 1000).toFixed(1);

/** The columns of the table, by their headings. */
const COLUMNS: Readonly<Record<string, (measured: Measurement) => number | string>> = {
  elections: (measured) => measured.elections,
  disconnections: (measured) => measured.disconnections,
  "expired sessions": (measured) => measured.expired.length,
  "lost writes": (measured) => measured.lostWrites,
  "two holders": (measured) => seconds(measured.twoHoldersMs),
  "failed requests": (measured) => measured.failedRequests,
  "read wait": (measured) => seconds(measured.readWaitMs),
  "owner's read wait": (measured) => seconds(measured.ownersReadWaitMs),
  "write wait": (measured) => seconds(measured.writeWaitMs),
};

const LEGEND =
  "Two holders: the longest time, in seconds, for which a client was told that it held a lock " +
  "after another one had seen that lock free. " +
  "Read wait: the longest time in which some reader without an ephemeral node got no response. " +
  "Owner's read wait: the same for readers with one. " +
  "Write wait: the longest time in which no writer got one.";

/**
 * Runs all scenarios of the plan, and prints the table. Returns "found" if Zoetrope did worse
 * than Apache, and else "invalid" if something could not be compared.
 */
export async function compare(
  plan: ComparisonPlan,
  say: (line: string) => void,
): Promise<"fine" | "found" | "invalid"> {
  if (defaultApache.classPath === null) {
    say(
      "Apache ZooKeeper is not installed. " +
        "Install Java, and run: export ZOOKEEPER_HOME=$(.ci/fetch-apache)",
    );
    return "invalid";
  }

  mkdirSync(plan.directory, { recursive: true });
  say(`folder: ${relative(process.cwd(), plan.directory)}`);

  const rows = [[`Zoetrope : Apache ${defaultApache.version ?? ""}`, ...Object.keys(COLUMNS)]];
  const found: string[] = [];
  const invalid: string[] = [];
  for (const scenario of plan.scenarios) {
    const { name, about } = scenario;
    say(`${name}: ${about}, for ${plan.seconds} s`);

    // Both run at the same time, so that other work on this machine disturbs them alike.
    const [ours, theirs] = await Promise.all([
      attempt(plan, scenario, "zoetrope"),
      attempt(plan, scenario, "apache"),
    ]);

    const repeat =
      `${prefixOf("faults")} --compare ${name} --seed ${plan.seed} --seconds ${plan.seconds} ` +
      `--servers ${plan.servers}`;
    if (typeof theirs === "string") {
      invalid.push(`INVALID: ${name}: ${theirs}`);
    } else if (typeof ours === "string") {
      found.push(`FOUND: ${name}: ${ours}. To repeat it: ${repeat}`);
    } else {
      const cells = Object.values(COLUMNS).map((cell) => `${cell(ours)} : ${cell(theirs)}`);
      rows.push([name, ...cells]);
      found.push(
        ...needlessDisturbances(scenario, ours, theirs).map(
          (what) => `FOUND: ${name}: ${what}. To repeat it: ${repeat}`,
        ),
      );
    }
  }

  const report = [...formatTable(rows), "", LEGEND, ...found, ...invalid].join("\n");
  writeFileSync(join(plan.directory, "comparison.txt"), `${report}\n`);
  say(`\n${report}`);

  if (found.length > 0) return "found";
  return invalid.length > 0 ? "invalid" : "fine";
}

/** Measures one scenario on a new ensemble. If that fails, it returns a sentence that says why. */
async function attempt(
  plan: ComparisonPlan,
  scenario: Scenario,
  kind: ServerKind,
): Promise<Measurement | string> {
  const lack = scenario.needsSlowDisks ? attachingLacks() : null;
  if (lack !== null) return lack;

  const directory = join(plan.directory, scenario.name, kind);
  const nothing = (): void => {};
  const events = { started: nothing, ended: nothing, role: nothing };

  const { observers = 0, isApache = () => false } = scenario;
  const servers = plan.servers + observers;
  const apacheIds = Array.from({ length: servers }, (_, index) => index + 1).filter((id) =>
    isApache(id, plan.servers),
  );

  const cluster = await Cluster.start({
    ...plan,
    servers,
    observers,
    otherSystems: new Map(apacheIds.map((id) => [id, systemOf({ peer: "apache" })])),
    system: systemOf({
      peer: kind,
      ...(kind === "zoetrope" && plan.serverBuild !== null && { serverBuild: plan.serverBuild }),
    }),
    directory,
    settings: USUAL_LIMITS,
    events,
    facilities: [],
    prepare: nothing,
  });

  try {
    const measurement = await measure(cluster, scenario, plan.seed, plan.seconds * 1000);
    return cluster.crashes[0] ?? measurement;
  } catch (error) {
    return `${kind}: ${messageOf(error)}`;
  } finally {
    await cluster[Symbol.asyncDispose]();
    for (const { filesDir } of cluster.servers) rmSync(filesDir, { recursive: true, force: true });
  }
}
