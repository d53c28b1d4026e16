/**
 * The command `npm run check -- zab`. It tests how one real server process, of Zoetrope or Apache
 * ZooKeeper, speaks Zab. Zoetrope's own code plays its four peers (play.ts), along generated paths
 * that choose the order of packets and faults (paths.ts). Zab's invariants judge the server's
 * packets and files (judge.ts).
 */
import { randomInt } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { InvalidArgumentError, Option } from "@commander-js/extra-typings";
import { serverPorts } from "../../../harness/processes/ports.ts";
import { SYSTEM_OPTIONS, type System, systemOf } from "../../../harness/processes/system.ts";
import {
  atLeast,
  commandLine,
  integer,
  type OptionsOf,
  runTool,
} from "../../../src/cli/command-line.ts";
import { formatTable } from "../../../src/cli/table.ts";
import { quoted } from "../../../src/common/untrusted-text.ts";
import { Random } from "../../../src/testing/random.ts";
import { type Finding, SENTENCES } from "./judge.ts";
import { STEP_NAMES, STEPS, type Step, Tour, walk } from "./paths.ts";
import { type Played, play } from "./play.ts";
import { shorten } from "./shorten.ts";
import { SERVER } from "./switchboard.ts";

/** One path visits this many steps that the search has not taken yet. */
const TARGETS_OF_A_PATH = 20;
const PROGRESS_MS = 30_000;

/** Of a long row of packets, a transcript shows only this many at the beginning and at the end. */
const PACKETS_IN_A_ROW = 8;

/**
 * The numbers of the issues in Apache ZooKeeper's tracker that have these symptoms. They only label
 * a finding: no path and no invariant depends on them.
 */
const REPORTS: Readonly<Record<string, number>> = {
  "It drops its leader after NEWLEADER and a COMMIT": 4394,
  "It stores currentEpoch before the history": 4643,
  "It acknowledges NEWLEADER before the history is in its files": 4646,
  "It acknowledges a txn before NEWLEADER": 4685,
  "Its DIFF leaves out txns that its log has": 4925,
  "After an interrupted TRUNC, its vote is ahead of its files": 5094,
};

const command = commandLine(
  "npm run check -- zab",
  "Runs one real server among four peers that Zoetrope's charts play over TCP. " +
    "Paths generated from the charts choose the order of the\n" +
    "  packets, with a broken link or a crash at each step. " +
    "The server's packets and files are checked against Zab's invariants.\n" +
    "  --peer takes a list here, as in: npm run check -- zab --peer 3.9.1,3.9.3\n\n" +
    "  Exit code: 0 nothing was found, 1 something was, " +
    "2 wrong usage, or the server does not start.",
)
  .addOption(SYSTEM_OPTIONS.peer)
  .addOption(SYSTEM_OPTIONS.command)
  .addOption(SYSTEM_OPTIONS.serverBuild)
  .option(
    "--seconds <n>",
    "how long to search each system (default: " +
      "until every step has been taken once, which takes some minutes)",
    atLeast(1),
  )
  .addOption(
    new Option("--paths <n>", "plays this many paths, however long they take")
      .argParser(integer(1))
      .conflicts("seconds"),
  )
  .option("--seed <n>", "seed of the paths (default: a random one)", integer(0))
  .option(
    "--shrink-seconds <n>",
    "how long to look for a shorter path to each finding",
    atLeast(0),
    40,
  )
  .addOption(
    new Option("--path <steps>", "plays only this path, and shows its packets")
      .argParser(pathIn)
      .conflicts(["seconds", "paths", "seed"]),
  )
  .option(
    "--out <dir>",
    "directory for the transcript and the server's log of each finding",
    "runs",
  )
  .addHelpText(
    "after",
    `\nSteps:\n${formatTable(Object.entries(STEPS), { indent: 2 }).join("\n")}`,
  );
type Options = OptionsOf<typeof command>;

/** Returns the exit code. */
async function main(options: Options): Promise<number> {
  const systems = (options.peer ?? "zoetrope")
    .split(",")
    .map((peer) => systemOf({ ...options, peer }));
  const ports = await serverPorts(SERVER);

  // The server ends with this process.
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(name, () => process.exit(130));

  const rows: string[][] = [];
  for (const system of systems) {
    const played = options.path && (await play(system, ports, options.path));
    if (played) console.log(transcriptOf(played));
    const findings =
      played?.findings ?? (await search(system, (steps) => play(system, ports, steps), options));
    rows.push(
      ...findings.map((finding) => [
        system.name,
        finding.invariant,
        finding.symptom,
        reportOf(system, finding),
      ]),
    );
    if (findings.length === 0) rows.push([system.name, "no violation"]);
  }

  console.log(`\n${formatTable(rows).join("\n")}`);
  const hasFindings = rows.some((row) => row.length > 2);
  return hasFindings ? 1 : 0;
}

/**
 * Plays paths until every step has been taken, or for as long as the options say. Each new
 * finding is shortened, printed and saved.
 */
async function search(
  system: System,
  run: (steps: Iterable<Step>) => Promise<Played>,
  options: Options,
): Promise<Finding[]> {
  const { seed = randomInt(1e6), seconds, shrinkSeconds, out } = options;
  const random = new Random(seed);
  let tour = new Tour(random);
  const findings: Finding[] = [];
  const counts = new Map<string, number>();
  let tours = 1;
  let paths = 0;
  let spentMs = 0;

  const totals = () =>
    `Tour ${tours}: ${tour.size - tour.left} of ${tour.size} steps are taken, ` +
    `in ${paths} paths and ${Math.round(spentMs / 1000)} s.`;

  console.log(
    `${system.name}: npm run check -- zab ${quoted(...system.args, "--seed", String(seed))}`,
  );
  const progress = setInterval(() => console.log(totals()), PROGRESS_MS).unref();

  const isDone = (): boolean => {
    if (options.paths !== undefined) return paths >= options.paths;
    return seconds === undefined ? tour.left === 0 : spentMs >= seconds * 1000;
  };

  while (!isDone()) {
    if (tour.left === 0) {
      tour = new Tour(random);
      tours++;
    }

    const startMs = performance.now();
    const played = await run(tour.path(TARGETS_OF_A_PATH));
    spentMs += performance.now() - startMs;
    paths++;
    for (const [name, count] of played.counts) counts.set(name, (counts.get(name) ?? 0) + count);

    const newFindings = played.findings.filter(
      ({ symptom }) => !findings.some((known) => known.symptom === symptom),
    );
    for (const { symptom } of newFindings) {
      const shortest = await shorten(played, symptom, run, shrinkSeconds * 1000);
      const finding = shortest.findings.find((candidate) => candidate.symptom === symptom)!;
      findings.push(finding);

      const systemName = system.name.replaceAll(/[^\w.]+/g, "-").slice(0, 40);
      const file = join(out, `zab-${systemName}-${seed}-${findings.length}.txt`);
      const text = [
        `VIOLATION of ${finding.invariant} after ${Math.round(spentMs / 1000)} s: ` +
          `${SENTENCES[finding.invariant]}`,
        `  ${symptom}. ${finding.detail} ${reportOf(system, finding)}`,
        `  replay: npm run check -- zab ${quoted(...system.args, "--path", shortest.path.join())}`,
      ].join("\n");
      mkdirSync(out, { recursive: true });
      writeFileSync(
        file,
        `${text}\n\n${transcriptOf(shortest)}\n\nThe server's log:\n${shortest.log}`,
      );
      console.log(`\n${text}\n  packets and log: ${file}\n`);
    }
  }

  clearInterval(progress);
  console.log(
    `${totals()}\nEvaluated: ` +
      `${[...counts].map(([name, count]) => `${name} ${count.toLocaleString("en")}`).join(", ")}.`,
  );
  return findings;
}

/** A reference to Apache's issue with this symptom; empty if there is none. */
const reportOf = ({ kind }: System, { symptom }: Finding): string =>
  kind === "apache" && symptom in REPORTS ? `(as in ZOOKEEPER-${REPORTS[symptom]})` : "";

/** The steps and packets of a play as text, with long rows of packets abridged. */
function transcriptOf({ transcript }: Played): string {
  const kept = `((?: {4}it .*\\n){${PACKETS_IN_A_ROW}})`;
  return `${transcript.join("\n")}\n`
    .replaceAll(new RegExp(`${kept}(?: {4}it .*\\n){2,}${kept}`, "g"), "$1    …\n$2")
    .trimEnd();
}

/** Parses the argument of --path. */
function pathIn(text: string): Step[] {
  const steps = text.split(",") as Step[];
  const unknown = steps.find((step) => !STEP_NAMES.includes(step));
  if (unknown !== undefined) {
    throw new InvalidArgumentError(`There is no step "${unknown}"; --help lists them.`);
  }

  const { path } = walk(steps);
  const at = steps.findIndex((step, index) => step !== path[index]);
  if (at >= 0) {
    throw new InvalidArgumentError(
      `Step ${at + 1}, ${steps[at]}, is not possible after those before it.`,
    );
  }
  return steps;
}

await runTool(command, main);
