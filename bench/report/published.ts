/**
 * The Markdown that `npm run bench -- --publish` writes into the documentation, from one run beside
 * Apache ZooKeeper. The README gets a short table. The page of evidence gets all rows, and the
 * warm-ups.
 */
import { readFileSync } from "node:fs";
import { greatest, least } from "d3-array";
import { inCheckout } from "../../harness/checkout.ts";
import { markdownTable } from "../../harness/doc-tables.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { required } from "../../src/common/assert.ts";
import { median } from "../measurement.ts";
import {
  APACHE,
  APACHE_TUNED,
  type BenchResult,
  FLOOR,
  type LoadMeasurement,
  type Measurement,
  OURS,
  type Unit,
} from "../results.ts";
import { SCENARIOS } from "../scenarios.ts";
import { eventsOf, inUnit, loadsOf, WARM_UP_HEAD, warmUpRows } from "./table.ts";

interface Row {
  readonly what: string;

  /** More is better for "/s", and less for all other units. */
  readonly unit: Unit;

  /** Returns the values of one system, in the order in which they were measured. */
  readonly read: (all: readonly Measurement[], system: string) => number[];
}

function underLoad(
  what: string,
  scenario: string,
  unit: Unit = "/s",
  value = (run: LoadMeasurement) => run.operationsPerSecond,
): Row {
  return { what, unit, read: (all, system) => loadsOf(all, scenario, system).map(value) };
}

/** The p50 and p99 of reads and of writes, at a fixed rate with 90 % reads. */
function latencies(rate: number): Row[] {
  const kinds = { read: "readLatency", write: "writeLatency" } as const;

  return Object.entries(kinds).flatMap(([name, kind]) =>
    (["p50", "p99"] as const).map((rank) =>
      underLoad(
        `${name} latency, ${rank}, at ${inUnit(rate, "/s")}`,
        `3-at${rate}-r90`,
        "µs",
        (run) => run[kind]?.[rank] ?? Number.NaN,
      ),
    ),
  );
}

function ofEvent(what: string, scenario: string, unit: Unit, name: string): Row {
  const read: Row["read"] = (all, system) =>
    eventsOf(all, scenario)
      .flatMap((event) => (event.system === system ? event.figures : []))
      .flatMap((figure) => (figure.name === name ? figure.value : []));
  return { what, unit, read };
}

/** The README has these rows, and the row in which Zoetrope does worst. */
const HEADLINES: readonly Row[] = [
  underLoad("90 % reads, pipelined", "3-60x50-r90"),
  underLoad("writes, pipelined", "3-60x50-r0"),
  underLoad("90 % reads, pipelined, 40 KB values", "3-60x50-r90-40k"),
  underLoad("90 % reads, one at a time", "3-60x1-r90"),
  ...latencies(5000),
  ofEvent("memory, 1 million znodes of 100 B", "memory", "bytes", "1,000,000 znodes, in use"),
  ofEvent("memory, 1,000 znodes of 100 B", "memory", "bytes", "1,000 znodes, in use"),
];

const OTHERS: readonly Row[] = [
  underLoad("reads, pipelined", "3-60x50-r100"),
  underLoad("writes of a single session, one at a time", "3-1x1-r0"),
  underLoad("60 clients: connect, create 100 B, close", "3-churn"),
  ...latencies(1000),
  ofEvent("memory, 1,000 znodes, just started", "memory", "bytes", "1,000 znodes, just started"),
  underLoad("50 % reads, pipelined", "3-60x50-r50"),
  underLoad(
    "CPU time of a request, at 1,000 requests/s",
    "3-at1000-r90",
    "µs",
    (run) => run.cpuMicrosPerOperation,
  ),
  ofEvent("CPU time of 3 idle servers, each second", "idle-servers", "ms", "CPU per second"),
];

/** Runs of the bench differ by about this factor, so a smaller lead is not claimed. */
const NOISE = 1.15;

/** What a reader must know of the README's rows. The home page of the site shows it too. */
const SHORT_CAPTION = `\
The loads use 60 sessions and, unless stated, 1 KB values. "Pipelined" means 50 outstanding requests
per session. Memory is measured on a standalone server, with a small heap for the tuned Apache.
`;

const CAPTION = `\
The loads have 60 sessions and values of 1 KB, unless the row says otherwise. "Pipelined" means 50
requests in progress in each session; most applications send one at a time. Latency is measured with
90 % reads and independent arrivals. All servers were warmed up for each rate. Memory is that of a
standalone server, for which the tuned Apache has a small heap instead of its fast one.
`;

const HEAD = ["what", "Zoetrope", "Apache", "Apache, tuned", "vs. the better Apache"];

/** The major version of Node in the container image. */
export function shippedNodeVersion(): string {
  const containerfile = readFileSync(inCheckout("deploy/Containerfile"), "utf8");
  const version = /^ARG BASE=\S*node:(\d+)/m.exec(containerfile)?.[1];
  return required(version, "deploy/Containerfile names a Node image as its base.");
}

/**
 * Returns the generated text by the path of its page.
 * @throws UsageError if the run lacks a row, or would not be fair for another reason
 */
export function publishedTables(result: BenchResult) {
  const { date, machine, systems, measurements } = result;
  const compared = [...HEADLINES, ...OTHERS].map((row) => compare(row, measurements));
  refuseIfUnfair(result);

  const [ours, apache] = systems.map(({ title }) => title);
  const run =
    `One run on ${date.slice(0, 10)}: ${ours}, and ${apache}. ` +
    `Three servers and the load shared ${machine.cores} cores.`;

  const worst = least(compared, ({ lead }) => lead);
  const short = compared.filter((row, at) => at < HEADLINES.length || row === worst);

  return {
    "README.md": [
      `${run}\n`,
      markdownTable([HEAD, ...short.map(({ cells }) => cells)]),
      SHORT_CAPTION,
    ].join("\n"),
    "docs/evidence/benchmarks.md": [
      `${run}\n`,
      markdownTable([
        [...HEAD, "range of the rounds", "the floor"],
        ...compared.map(({ cells, range, floor }) => [...cells, range, floor]),
      ]),
      CAPTION,
      "These were the rates during the warm-ups, and afterwards. The systems warm up at different",
      "times, so only the last column compares them.\n",
      markdownTable([WARM_UP_HEAD, ...warmUpRows(SCENARIOS, measurements)]),
    ].join("\n"),
  };
}

function refuseIfUnfair({ machine, systems, measurements }: BenchResult): void {
  const cold = measurements.find((it) => it.kind === "warm-up" && !it.isComplete);
  if (cold !== undefined) throw refusal(`${cold.system} was not yet warm in ${cold.scenario}`);

  if (!/^Zoetrope [0-9a-f]+,/.test(systems[0]?.title ?? "")) {
    throw refusal("its servers were not those of a commit. Commit your changes, and repeat it");
  }

  const shipped = shippedNodeVersion();
  if (!machine.node.startsWith(`v${shipped}.`)) {
    throw refusal(
      `it used Node ${machine.node}, but the image has Node ${shipped}. ` +
        "Repeat it with that version first in the PATH",
    );
  }
}

function refusal(reason: string): UsageError {
  return new UsageError(`This run cannot be published, because ${reason}.`);
}

/** The *lead* is the factor by which Zoetrope is better. It is below 1 if Zoetrope is worse. */
function compare({ what, unit, read }: Row, all: readonly Measurement[]) {
  const valuesOf = (system: string): number[] => {
    const values = read(all, system);
    if (!(median(values) > 0)) throw refusal(`it has not measured "${what}" on ${system}`);
    return values;
  };
  const ours = valuesOf(OURS);
  const apaches = [valuesOf(APACHE), valuesOf(APACHE_TUNED)];

  const merit = (value: number) => (unit === "/s" ? value : 1 / value);
  const best = greatest(apaches, (values) => merit(median(values)))!;
  const lead = merit(median(ours)) / merit(median(best));

  const leads = ours.map((value, round) => merit(value) / merit(best[round] ?? Number.NaN));
  const extremes = [Math.min(...leads), Math.max(...leads)].map((it) => it.toFixed(2));

  const show = (values: number[]): string => inUnit(significant(median(values)), unit);
  const floor = read(all, FLOOR);
  return {
    lead,
    cells: [what, ...[ours, ...apaches].map(show), leadText(lead, leads)],
    range: leads.length > 1 ? extremes.join(" to ") : "",
    floor: floor.length > 0 ? show(floor) : "",
  };
}

const significant = (value: number) => Number(value.toPrecision(3));

/** A lead must exceed the noise, and hold in every round. A loss is shown however it came about. */
function leadText(lead: number, leadsOfRounds: readonly number[]): string {
  const isCertain = lead >= NOISE && leadsOfRounds.every((it) => it > 1);
  if (isCertain) return `${lead.toFixed(1)} × better`;

  const loss = (1 / lead).toFixed(1);
  return Number(loss) > 1 ? `**${loss} × worse**` : "about equal";
}
