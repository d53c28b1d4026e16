/**
 * Puts load on real server processes over real sockets, and reports the results as tables, JSON and
 * a page, with a comparison to another system.
 */
import { writeFileSync } from "node:fs";
import { UsageError } from "../src/cli/command-line.ts";
import { writeJsonFile } from "../src/cli/json-files.ts";
import type { MeasureOptions } from "./options.ts";
import { CHECKOUT, resultFile } from "./paths.ts";
import { hottest } from "./profile.ts";
import { goalsOf, goalsTable } from "./report/goals.ts";
import { clock, Progress } from "./report/progress.ts";
import { table } from "./report/table.ts";
import { BenchResult, thisMachine } from "./results.ts";
import { estimate, generatorCheck, generatorNote, runAll } from "./run.ts";
import { chosen, type Scenario } from "./scenarios.ts";
import { type System, zoetrope, zookeeper } from "./systems/system.ts";

const OURS = "zoetrope";

/** @returns the exit code: 1 if a scenario failed */
export async function measure(options: MeasureOptions): Promise<number> {
  const scenarios = chosen(options.set, options.only).filter(
    ({ kind }) => kind === "load" || !options.tls,
  );
  if (scenarios.length === 0) {
    throw new UsageError(`No scenario is named like ${options.only.join(" or ")}.`);
  }
  const date = new Date().toISOString();
  const out = resultFile(options.out, date);
  const profileDir = options.profile ? `${out}.profiles` : null;
  const systems = systemsOf(options, profileDir);
  say(systems.map(({ name, title }) => `${name}: ${title}`).join("\n"));
  const seconds = estimate(scenarios, systems.length, options);
  say(`${scenarios.length} scenarios, about ${clock(seconds)} minutes`);
  const progress = new Progress(seconds);
  const measurements = await runAll(scenarios, systems, options, progress);
  progress.end();
  const names = systems.map(({ name }) => name);
  say(`\n${table(scenarios, names, measurements)}`);
  const note = generatorNote(measurements, OURS);
  if (note !== "") say(`\n${note}`);
  if (options.generatorCheck) say(`\n${generatorCheck(measurements)}`);
  const hasGoals =
    (names[1] === "zookeeper" && options.set !== "read-heavy") ||
    options.set === "goals" ||
    options.set === "large";
  const goalSet = options.tls
    ? "tls"
    : options.set === "large" || options.set === "everyday"
      ? options.set
      : "usual";
  const goals = hasGoals ? goalsOf(measurements, OURS, "zookeeper", goalSet) : [];
  if (goals.some(({ met }) => met !== null)) say(`\n${goalsTable(goals)}`);
  await writeResult(out, { date, machine: thisMachine(), systems, measurements, goals }, scenarios);
  if (profileDir !== null) say(hottest(profileDir));
  return Number(process.exitCode ?? 0);
}

export async function writeResult(
  out: string,
  result: BenchResult,
  scenarios: readonly Scenario[],
): Promise<void> {
  writeJsonFile(BenchResult, out, result, 1);
  const html = out.replace(/(\.json)?$/, ".html");
  const { page } = await import("./report/page.tsx");
  writeFileSync(html, page({ ...result, scenarios }));
  say(`\nWritten: ${out}\n         ${html}`);
}

function systemsOf(
  { peer, serverBuild, plantedSlowdown, tls }: MeasureOptions,
  profileDir: string | null,
): System[] {
  const ours = zoetrope(CHECKOUT, {
    name: OURS,
    profileDir,
    build: serverBuild,
    plantedPercent: plantedSlowdown,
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
