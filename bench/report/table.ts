/**
 * Formats the bench's results as tables for a terminal: one line for each scenario and system, with
 * the ratio of ours to the best other system. The page uses the same functions to select
 * measurements and to format numbers.
 */

import { formatTable } from "../../src/cli/table.ts";
import { median } from "../measurement.ts";
import {
  type EventMeasurement,
  FLOOR,
  type LoadMeasurement,
  type Measurement,
  type Unit,
} from "../results.ts";
import type { Scenario } from "../scenarios.ts";
import { meansOfThirds } from "../warm-up.ts";

export interface Column {
  readonly head: string;

  /** Returns null if the value cannot be measured. */
  readonly value: (measurement: LoadMeasurement) => number | null;

  readonly show: (value: number) => string;

  /** The unit of the value, if it is one that trackers get (trackers.ts). */
  readonly unit?: Unit;
}

const MIB = 2 ** 20;

const MICROS = { show: duration, unit: "µs" } as const;

export const COLUMNS: readonly Column[] = [
  { head: "ops/s", value: (run) => run.operationsPerSecond, show: thousands, unit: "/s" },
  { head: "read p50", value: (run) => run.readLatency?.p50 ?? null, ...MICROS },
  { head: "read p99", value: (run) => run.readLatency?.p99 ?? null, ...MICROS },
  { head: "write p50", value: (run) => run.writeLatency?.p50 ?? null, ...MICROS },
  { head: "write p99", value: (run) => run.writeLatency?.p99 ?? null, ...MICROS },
  {
    head: "CPU/op",
    value: (run) => run.cpuMicrosPerOperation || null,
    show: (micros) => `${micros.toFixed(1)} µs`,
    unit: "µs",
  },
  {
    head: "RSS",
    value: (run) => Math.max(...run.serverMemory) / MIB || null,
    show: (mib) => `${mib.toFixed(0)} MB`,
  },
  {
    head: "stall",
    value: (run) => run.stalls?.longestMs ?? null,
    show: (ms) => `${ms.toFixed(0)} ms`,
  },
  { head: "steps/k", value: (run) => run.chartStepsPer1000, show: (steps) => steps.toFixed(2) },
  {
    head: "load CPU",
    value: (run) => run.generatorCpuShare,
    show: (share) => `${(share * 100).toFixed(0)} %`,
  },
];

/** Columns without a ratio, since they do not measure the system itself. */
const WITHOUT_RATIO = ["stall", "steps/k", "load CPU"];

/** The table of the steady loads, followed by that of the other scenarios (events). */
export function resultTables(
  scenarios: readonly Scenario[],
  systems: readonly string[],
  all: readonly Measurement[],
): string {
  return [loadTable(scenarios, systems, all), eventTable(scenarios, all)]
    .filter((text) => text !== "")
    .join("\n\n");
}

/** Medians over the runs. */
function loadTable(
  scenarios: readonly Scenario[],
  systems: readonly string[],
  all: readonly Measurement[],
): string {
  const peers = systems.filter((system) => system !== FLOOR);
  const measured = scenarios.filter(({ name }) =>
    peers.every((system) => loadsOf(all, name, system).length > 0),
  );
  if (measured.length === 0) return "";

  const rows = [["", ...COLUMNS.map(({ head }) => head)]];
  for (const { name, title } of measured) {
    const runs = peers.map((system) => loadsOf(all, name, system));
    rows.push(
      [title],
      ...runs.map((own, i) => [`  ${peers[i]}`, ...COLUMNS.map((column) => cell(column, own))]),
    );

    if (runs.length > 1) rows.push(["  ratio to the best other", ...ratios(runs)]);

    const ofFloor = loadsOf(all, name, FLOOR);
    if (ofFloor.length === 0) continue;
    rows.push(
      [`  ${FLOOR}`, ...COLUMNS.map((column) => cell(column, ofFloor))],
      ["  ratio to the floor", ...ratios([runs[0]!, ofFloor])],
    );
  }

  return formatTable(rows, { right: COLUMNS.map((_, i) => i + 1) }).join("\n");
}

/** Each figure that several systems have, beginning with the one in which ours compares worst. */
export function rankedTable(
  scenarios: readonly Scenario[],
  systems: readonly string[],
  all: readonly Measurement[],
): string {
  const compared = scenarios.flatMap((scenario) =>
    scenario.kind === "load" ? comparedLoad(scenario, systems, all) : comparedEvent(scenario, all),
  );

  const ranked = compared
    .filter(({ values }) => values.length > 1 && values.every(Number.isFinite))
    .map(({ title, unit, floor, values: [ours, ...others] }) => {
      const isRate = unit === "/s";
      const best = isRate ? Math.max(...others) : Math.min(...others);
      const lead = isRate ? ours! / best : best / ours!;
      const share = Number.isFinite(floor) ? `${Math.round((100 * ours!) / floor)} %` : "";
      return {
        lead,
        row: [title, inUnit(ours!, unit), inUnit(best, unit), `${lead.toFixed(2)} ×`, share],
      };
    })
    .sort((one, other) => one.lead - other.lead);

  const head = ["smallest lead first", systems[0]!, "best other", "as fast", "of the floor"];
  return formatTable([head, ...ranked.map(({ row }) => row)], { right: [1, 2, 3, 4] }).join("\n");
}

/** One figure of all systems, beginning with ours. */
interface Compared {
  readonly title: string;
  readonly unit: Unit;
  readonly values: readonly number[];

  /** The floor's rate, which is not among the `values`; NaN if it has none. */
  readonly floor: number;
}

function comparedLoad(
  { name, title }: Scenario,
  systems: readonly string[],
  all: readonly Measurement[],
): Compared[] {
  const rateOf = (system: string): number =>
    median(loadsOf(all, name, system).map((run) => run.operationsPerSecond));

  const values = systems.filter((system) => system !== FLOOR).map(rateOf);
  return [{ title, unit: "/s", values, floor: rateOf(FLOOR) }];
}

function comparedEvent({ name, title }: Scenario, all: readonly Measurement[]): Compared[] {
  const measured = eventsOf(all, name);

  return (measured[0]?.figures ?? []).map((figure) => ({
    title: `${title}: ${figure.name}`,
    unit: figure.unit,
    floor: Number.NaN,
    values: measured.map(
      ({ system }) => figureOf(measured, system, figure.name)?.value ?? Number.NaN,
    ),
  }));
}

/** The runs of one load scenario on one system. */
export function loadsOf(
  all: readonly Measurement[],
  scenario: string,
  system: string,
): LoadMeasurement[] {
  return all
    .filter((run) => run.kind === "load")
    .filter((run) => run.scenario === scenario && run.system === system);
}

/** The measurements of one event scenario, on all systems. */
export function eventsOf(all: readonly Measurement[], scenario: string): EventMeasurement[] {
  return all.filter((run) => run.kind === "event").filter((run) => run.scenario === scenario);
}

/** The median of a column's values over the runs, as text. */
export function cell({ value, show }: Column, runs: readonly LoadMeasurement[]): string {
  const values = runs.map(value).filter((number): number is number => Number.isFinite(number));
  return values.length === 0 ? "–" : show(median(values));
}

function ratios(runsBySystem: readonly LoadMeasurement[][]): string[] {
  return COLUMNS.map(({ head, value }) => {
    if (WITHOUT_RATIO.includes(head)) return "";

    const medians = runsBySystem.map((runs) => median(runs.map((run) => value(run) ?? Number.NaN)));
    return ratioToBest(medians, { isMoreBetter: head === "ops/s" });
  });
}

/** The first value divided by the best of the others; "" if there is nothing to divide by. */
function ratioToBest(
  [ours = Number.NaN, ...others]: readonly number[],
  { isMoreBetter }: { readonly isMoreBetter: boolean },
): string {
  const ratio = ours / (isMoreBetter ? Math.max(...others) : Math.min(...others));
  return others.length > 0 && Number.isFinite(ratio) ? `${ratio.toFixed(2)} ×` : "";
}

export const WARM_UP_HEAD = [
  "load",
  "system",
  "warm-up",
  "first third",
  "second third",
  "last third",
  "measured",
];

/** A row for each warm-up: its length, the mean rate of each third, and the rate afterwards. */
export function warmUpRows(
  scenarios: readonly Scenario[],
  all: readonly Measurement[],
): string[][] {
  return scenarios.flatMap(({ name, title }) => {
    const warmUps = all.filter((it) => it.kind === "warm-up").filter((it) => it.scenario === name);

    return warmUps.toReversed().map(({ system, seconds, rates, isComplete }, at) => {
      const measured = median(loadsOf(all, name, system).map((run) => run.operationsPerSecond));
      return [
        at === 0 ? title : "",
        system,
        `${Math.round(seconds)} s${isComplete ? "" : ", NOT WARM"}`,
        ...[...meansOfThirds(rates), measured].map((rate) => inUnit(rate, "/s")),
      ];
    });
  });
}

function eventTable(scenarios: readonly Scenario[], all: readonly Measurement[]): string {
  const lines: string[] = [];
  for (const { name, title } of scenarios) {
    const measured = eventsOf(all, name);
    if (measured.length === 0) continue;
    lines.push(title);

    const figures = [
      ...new Set(measured.flatMap((event) => event.figures.map((figure) => figure.name))),
    ];
    const systems = [...new Set(measured.map((event) => event.system))];
    const rows = figures.map((figure) => {
      const values = systems.map((system) => figureOf(measured, system, figure));
      const shown = values.map((result, i) =>
        result === null ? "" : `${systems[i]} ${inUnit(result.value, result.unit)}`,
      );

      const numbers = values.map((result) => result?.value ?? Number.NaN);
      return [figure, ...shown, ratioToBest(numbers, { isMoreBetter: values[0]?.unit === "/s" })];
    });

    lines.push(...formatTable(rows, { indent: 2 }));
  }
  return lines.join("\n");
}

/** The median of the figure with this name over a system's measurements; null if it has none. */
export function figureOf(
  measured: readonly EventMeasurement[],
  system: string,
  name: string,
): { value: number; unit: Unit } | null {
  const found = measured
    .filter((event) => event.system === system)
    .flatMap(({ figures }) => figures.filter((figure) => figure.name === name));
  const [first] = found;
  return first === undefined
    ? null
    : { value: median(found.map(({ value }) => value)), unit: first.unit };
}

/** Formats a value that is given in `unit`, in a unit that suits its size. */
export function inUnit(value: number, unit: Unit): string {
  if (unit === "µs") return duration(value);
  if (unit === "ms") return duration(value * 1000);
  if (unit === "bytes") {
    return value < MIB ? `${thousands(value)} B` : `${(value / MIB).toFixed(0)} MB`;
  }
  if (unit === "/s") return `${thousands(value)}/s`;

  const number = Number.isInteger(value) ? thousands(value) : value.toFixed(3);
  return unit === "" ? number : `${number} ${unit}`;
}

/** Rounds to an integer with separators, such as "12,500". */
export function thousands(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}

export function duration(micros: number): string {
  if (micros < 10) return `${micros.toFixed(1)} µs`;
  if (micros < 1000) return `${micros.toFixed(0)} µs`;

  const ms = micros / 1000;
  if (ms >= 1000) return `${(ms / 1000).toFixed(2)} s`;
  return `${ms < 10 ? ms.toFixed(2) : ms.toFixed(1)} ms`;
}
