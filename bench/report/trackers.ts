/**
 * Writes a run's figures in the formats of two services that track benchmarks in CI:
 * github-action-benchmark, and Bencher (version 1 of the Bencher Metric Format).
 */
import { writeFileSync } from "node:fs";
import { median } from "../measurement.ts";
import type { Figure, Measurement, Unit } from "../results.ts";
import { COLUMNS } from "./table.ts";

/**
 * For each unit: Bencher's measure, and the factor that leads to that measure's unit. Its built-in
 * "latency" is in nanoseconds. It creates other measures when it first sees them.
 */
const BENCHER_MEASURES: Readonly<Record<Unit, readonly [measure: string, factor: number]>> = {
  "/s": ["throughput", 1],
  µs: ["latency", 1e3],
  ms: ["latency", 1e6],
  s: ["latency", 1e9],
  bytes: ["bytes", 1],
  "×": ["ratio", 1],
  "": ["count", 1],
};

/** Writes the files, whose names begin with `stem`, and returns their paths. */
export function writeForTrackers(stem: string, figures: readonly Figure[]): string[] {
  // JSON has null for NaN, which one service reads as 0 and the other rejects.
  const measured = figures
    .filter(({ value }) => Number.isFinite(value))
    .map(({ name, unit, value }) => ({ name, unit, value }));

  const forBencher = measured.map(({ name, unit, value }) => {
    const [measure, factor] = BENCHER_MEASURES[unit];
    return [name, [{ measures: { [measure]: { value: value * factor } } }]];
  });

  // One step of github-action-benchmark knows only one direction.
  const files = {
    "bigger-is-better": measured.filter(({ unit }) => unit === "/s"),
    "smaller-is-better": measured.filter(({ unit }) => unit !== "/s"),
    bencher: Object.fromEntries(forBencher),
  };

  return Object.entries(files).map(([format, content]) => {
    const file = `${stem}.${format}.json`;
    writeFileSync(file, `${JSON.stringify(content, null, 1)}\n`);
    return file;
  });
}

/** The median of each figure over the rounds, named after its system and scenario. */
export function mediansOf(measurements: readonly Measurement[]): Figure[] {
  const all = measurements.flatMap((run) =>
    figuresOf(run).map((it) => ({ ...it, name: `${run.system}, ${run.scenario}: ${it.name}` })),
  );

  const rounds = Map.groupBy(all, ({ name }) => name).values();
  return rounds.map((own) => ({ ...own[0]!, value: median(own.map((it) => it.value)) })).toArray();
}

function figuresOf(run: Measurement): readonly Figure[] {
  if (run.kind === "warm-up") return [];
  if (run.kind === "event") return run.figures;

  return COLUMNS.flatMap(({ head, value, unit }) =>
    unit === undefined ? [] : { name: head, unit, value: value(run) ?? Number.NaN },
  );
}
