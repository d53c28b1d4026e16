/**
 * The mode of `npm run bench` that measures speed. It puts load on real server processes over real
 * sockets, and reports the results as tables, JSON and a page. With `--peer`, Apache ZooKeeper gets
 * the same load, as it comes and tuned, and so does the floor.
 */
import { systemOf } from "../harness/processes/system.ts";
import { UsageError } from "../src/cli/command-line.ts";
import { writeJsonFile } from "../src/cli/json-files.ts";
import { HAS_USAGE, NO_USAGE } from "./load/process-usage.ts";
import type { MeasureOptions } from "./options.ts";
import { CHECKOUT, resultFile } from "./paths.ts";
import { hottestFunctions } from "./profile/hottest.ts";
import { writeBeside } from "./report/files.ts";
import { clock, Progress } from "./report/progress.ts";
import { rankedTable, resultTables } from "./report/table.ts";
import { mediansOf } from "./report/trackers.ts";
import { APACHE_TUNED, BenchResult, OURS, thisMachine } from "./results.ts";
import { estimateSeconds, generatorNote, runAll } from "./run.ts";
import { type Scenario, scenariosOf, selectScenarios } from "./scenarios.ts";
import { apacheSystems } from "./systems/apache.ts";
import { floor, type MeasuredSystem, zoetrope } from "./systems/system.ts";
import { wideSurvey } from "./wide-survey.ts";
import "../harness/pages/jsx.ts";

/** @returns the exit code: 1 if a scenario failed */
export async function measure(options: MeasureOptions): Promise<number> {
  if (!HAS_USAGE) say(`${NO_USAGE} So are the scenarios that are not steady loads.`);

  const scenarios = scenariosFor(options).filter(
    ({ kind }) => kind === "load" || (HAS_USAGE && !options.tls),
  );
  if (scenarios.length === 0) {
    throw new UsageError(
      "These scenarios are not steady loads, so they run only on Linux, and without --tls.",
    );
  }

  const date = new Date().toISOString();
  const out = resultFile(options.out, date);
  const profileDir = options.profile ? `${out}.profiles` : null;
  const systems = systemsOf(options, profileDir);
  say(systems.map(({ name, title }) => `${name}: ${title}`).join("\n"));
  const seconds = estimateSeconds(scenarios, systems.length, options);
  if (options.set === "wide") say(`To repeat these sizes, add --seed ${options.seed}.`);
  say(`This takes about ${clock(seconds)} minutes.`);

  const progress = new Progress(seconds);
  const measurements = await runAll(scenarios, systems, options, progress);
  progress.end();

  const names = systems.map(({ name }) => name);
  say(`\n${resultTables(scenarios, names, measurements)}`);
  if (options.set === "wide" && names.length > 1) {
    say(`\n${rankedTable(scenarios, names, measurements)}`);
  }
  const note = generatorNote(measurements, OURS);
  if (note !== "") say(`\n${note}`);

  await writeResult(out, { date, machine: thisMachine(), systems, measurements }, scenarios);
  if (profileDir !== null) say(hottestFunctions(profileDir));
  return Number(process.exitCode ?? 0);
}

function scenariosFor({ set, only, seed }: MeasureOptions): readonly Scenario[] {
  if (set !== "wide") return only.length === 0 ? scenariosOf(set) : selectScenarios(only);

  const survey = wideSurvey(seed);
  return only.length === 0 ? survey : selectScenarios(only, survey);
}

/** Writes the result as JSON to `out`, and as a page beside it. */
export async function writeResult(
  out: string,
  result: BenchResult,
  scenarios: readonly Scenario[],
): Promise<void> {
  writeJsonFile(BenchResult, out, result, 1);

  const { resultPage } = await import("./report/page.tsx");
  writeBeside(out, resultPage({ ...result, scenarios }), mediansOf(result.measurements));
}

/** Our system, followed by those that `--peer` asks for, if any. */
function systemsOf(
  { set, peer, serverBuild, slowdown, tls }: MeasureOptions,
  profileDir: string | null,
): MeasuredSystem[] {
  const ours = zoetrope(CHECKOUT, {
    name: OURS,
    profileDir,
    build: serverBuild,
    slowdown,
  });
  const other = systemOf({ peer });
  if (other.kind !== "apache") return [ours];

  // The survey has so many loads that it has time only for the faster Apache.
  const peers = apacheSystems(other).filter(({ name }) => set !== "wide" || name === APACHE_TUNED);

  // The floor has no TLS.
  return [ours, ...peers, ...(tls ? [] : [floor()])];
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}
