/**
 * The mode of `npm run bench` that measures speed. It puts load on real server processes over real
 * sockets, and reports the results as tables, JSON and a page. With `--peer`, a second system gets
 * the same load: Apache ZooKeeper, or another checkout.
 */
import { writeFileSync } from "node:fs";
import { UsageError } from "../src/cli/command-line.ts";
import { writeJsonFile } from "../src/cli/json-files.ts";
import { HAS_USAGE, NO_USAGE } from "./load/process-usage.ts";
import type { MeasureOptions } from "./options.ts";
import { CHECKOUT, resultFile } from "./paths.ts";
import { hottestFunctions } from "./profile.ts";
import { type GoalSet, goalsOf, goalsTable } from "./report/goals.ts";
import { clock, Progress } from "./report/progress.ts";
import { resultTables } from "./report/table.ts";
import { BenchResult, thisMachine } from "./results.ts";
import { estimateSeconds, generatorCheck, generatorNote, runAll } from "./run.ts";
import { type Scenario, selectScenarios } from "./scenarios.ts";
import { type System, zoetrope, zookeeper } from "./systems/system.ts";

const OURS = "zoetrope";

/** @returns the exit code: 1 if a scenario failed */
export async function measure(options: MeasureOptions): Promise<number> {
  if (!HAS_USAGE) say(`${NO_USAGE} So are the scenarios that are no steady loads.`);

  const scenarios = selectScenarios(options.set, options.only).filter(
    ({ kind }) => kind === "load" || (HAS_USAGE && !options.tls),
  );
  if (scenarios.length === 0) {
    throw new UsageError(`No scenario of this set has ${options.only.join(" or ")} in its name.`);
  }

  const date = new Date().toISOString();
  const out = resultFile(options.out, date);
  const profileDir = options.profile ? `${out}.profiles` : null;
  const systems = systemsOf(options, profileDir);
  say(systems.map(({ name, title }) => `${name}: ${title}`).join("\n"));
  const seconds = estimateSeconds(scenarios, systems.length, options);
  say(`${scenarios.length} scenarios, about ${clock(seconds)} minutes`);

  const progress = new Progress(seconds);
  const measurements = await runAll(scenarios, systems, options, progress);
  progress.end();

  const names = systems.map(({ name }) => name);
  say(`\n${resultTables(scenarios, names, measurements)}`);
  const note = generatorNote(measurements, OURS);
  if (note !== "") say(`\n${note}`);
  if (options.generatorCheck) say(`\n${generatorCheck(measurements)}`);

  const hasGoals =
    (names[1] === "zookeeper" && options.set !== "read-heavy") ||
    options.set === "goals" ||
    options.set === "large";
  const goals = hasGoals ? goalsOf(measurements, OURS, "zookeeper", goalSetOf(options)) : [];
  if (goals.some(({ met }) => met !== null)) say(`\n${goalsTable(goals)}`);

  await writeResult(out, { date, machine: thisMachine(), systems, measurements, goals }, scenarios);
  if (profileDir !== null) say(hottestFunctions(profileDir));
  return Number(process.exitCode ?? 0);
}

function goalSetOf({ tls, set }: MeasureOptions): GoalSet {
  if (tls) return "tls";
  return set === "large" || set === "everyday" ? set : "usual";
}

/** Writes the result as JSON to `out`, and as a page beside it. */
export async function writeResult(
  out: string,
  result: BenchResult,
  scenarios: readonly Scenario[],
): Promise<void> {
  writeJsonFile(BenchResult, out, result, 1);

  const html = out.replace(/(\.json)?$/, ".html");
  const { resultPage } = await import("./report/page.tsx");
  writeFileSync(html, resultPage({ ...result, scenarios }));
  say(`\nWritten: ${out}\n         ${html}`);
}

/** Our system, followed by the one that `--peer` names, if any. */
function systemsOf(
  { peer, serverBuild, slowdown, tls }: MeasureOptions,
  profileDir: string | null,
): System[] {
  const ours = zoetrope(CHECKOUT, {
    name: OURS,
    profileDir,
    build: serverBuild,
    slowdown,
  });
  if (peer === null) return [ours];
  if (peer !== "zookeeper") return [ours, zoetrope(peer, { name: "peer" })];

  const theirs = zookeeper(tls);
  if (theirs === null) {
    throw new UsageError(
      "Apache ZooKeeper is not installed here (Debian: zookeeper; or set ZOOKEEPER_HOME).",
    );
  }
  return [ours, theirs];
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}
