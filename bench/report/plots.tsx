/**
 * The plots on the page of a bench run, drawn with Observable Plot. Each component is a section of
 * the page, or nothing if the run has no data for it. A system is one of the compared kinds of
 * servers, such as Zoetrope or Apache ZooKeeper.
 */
import { areaY, axisFx, barX, dot, line, rectX, ruleX, ruleY, text } from "@observablehq/plot";
import type { ComponentProps } from "preact";
import { Figure, Legend, Section } from "../../harness/pages/document.tsx";
import { Plot } from "../../harness/pages/plot.ts";
import { CURVES, type Curve, pointName, SIZES } from "../growth-curves.ts";
import { median } from "../measurement.ts";
import type { LoadMeasurement, Measurement } from "../results.ts";
import { type Scenario, serversText } from "../scenarios.ts";
import { duration, eventsOf, figureOf, inUnit, loadsOf, thousands } from "./table.ts";

export interface Run {
  readonly scenarios: readonly Scenario[];
  readonly systems: readonly string[];
  readonly measurements: readonly Measurement[];
}

const COLOURS = ["var(--blue)", "var(--soft)", "var(--orange)", "var(--good)"];
const WIDE = { width: 1200, marginLeft: 64, marginTop: 36, marginBottom: 44 };

/** The scenarios that get a plot of their percentiles, in this order. */
const LATENCY = [/-at5000-/, /-1x1-/, /-60x1-/, /-churn/];

const PERCENTILES = [50, 90, 99, 99.9, 99.99, 99.999];

export function colourOf(systems: readonly string[], system: string): string {
  return COLOURS[systems.indexOf(system)]!;
}

/** A section with a legend that shows the colour of each system. */
function Compared({
  systems,
  children,
  ...head
}: Pick<Run, "systems"> & ComponentProps<typeof Section>) {
  return (
    <Section {...head}>
      <Legend entries={systems.map((system) => [system, colourOf(systems, system)])} />
      {children}
    </Section>
  );
}

/**
 * Like the figure in the ZooKeeper paper: from all writes to all reads, for each size of ensemble.
 */
export function ThroughputByReads({ scenarios, systems, measurements }: Run) {
  const points = scenarios.flatMap((scenario) => {
    // Only the pipelined mixes of reads and writes, such as "3-60x50-r90".
    if (scenario.kind !== "load" || !/^\d-[56]0x50-r\d+$/.test(scenario.name)) return [];
    return systems.flatMap((system) => {
      const rate = median(
        loadsOf(measurements, scenario.name, system).map((run) => run.operationsPerSecond),
      );
      return Number.isFinite(rate)
        ? { system, servers: scenario.servers, reads: scenario.work.readPercent, rate }
        : [];
    });
  });
  if (points.length === 0) return null;

  const place = { fx: "servers", x: "reads", y: "rate" };
  return (
    <Compared
      systems={systems}
      title="Throughput by share of reads"
      note="Each session has 50 requests in progress, with values of 1 KB."
    >
      <Plot
        {...WIDE}
        height={400}
        // The percentages are spaced evenly, since the interesting range is above 90 %.
        x={{ type: "point", label: "share of reads", tickFormat: (percent) => `${percent} %` }}
        y={{ label: "operations per second", tickFormat: "~s", grid: true, nice: true }}
        color={{ domain: systems, range: COLOURS }}
        marks={[
          axisFx({ label: null, fontWeight: 600, tickFormat: serversText }),
          ruleY([0]),
          line(points, { ...place, z: "system", stroke: "system", strokeWidth: 2, sort: "reads" }),
          dot(points, {
            ...place,
            fill: "system",
            r: 4,
            title: (point) => `${point.system}: ${thousands(point.rate)} per second`,
          }),
        ]}
      />
    </Compared>
  );
}

/** A system that answers less than this share of the offered load is overloaded. */
const KEEPS_UP = 0.95;

const LATENCIES = [
  { caption: "Reads, p50", kind: "readLatency", rank: "p50" },
  { caption: "Reads, p99", kind: "readLatency", rank: "p99" },
  { caption: "Writes, p50", kind: "writeLatency", rank: "p50" },
  { caption: "Writes, p99", kind: "writeLatency", rank: "p99" },
] as const;

/** The latencies of reads and of writes, over the scenarios with a fixed rate. */
export function LatencyByLoad({ scenarios, systems, measurements }: Run) {
  const points = scenarios.flatMap((scenario) => {
    if (scenario.kind !== "load" || scenario.ratePerSecond === null) {
      return [];
    }

    const rate = scenario.ratePerSecond;
    return systems.flatMap((system) => {
      const runs = loadsOf(measurements, scenario.name, system);
      const ms = LATENCIES.map(
        ({ kind, rank }) => median(runs.map((run) => run[kind]?.[rank] ?? Number.NaN)) / 1000,
      );
      const keepsUp = median(runs.map((run) => run.operationsPerSecond)) >= KEEPS_UP * rate;
      return runs.length === 0 ? [] : { system, rate, keepsUp, ms };
    });
  });

  const rates = [...new Set(points.map(({ rate }) => rate))];
  if (rates.length < 2) return null;

  const figures = LATENCIES.map(({ caption }, at) => {
    const y = ({ ms }: (typeof points)[number]) => ms[at]!;
    return (
      <Figure caption={caption}>
        <Plot
          {...WIDE}
          width={590}
          height={320}
          x={{
            type: "log",
            label: "offered requests per second",
            ticks: rates,
            tickFormat: thousands,
            inset: 12,
          }}
          y={{
            type: "log",
            label: "latency (ms)",
            ticks: 8,
            tickFormat: ",~f",
            grid: true,
            inset: 8,
          }}
          color={{ domain: systems, range: COLOURS }}
          marks={[
            line(points, { x: "rate", y, z: "system", stroke: "system", strokeWidth: 2 }),
            dot(points, {
              x: "rate",
              y,
              fill: "system",
              title: (point) => `${point.system}: ${duration(y(point) * 1000)}`,
            }),
            dot(points, {
              x: "rate",
              y,
              stroke: "system",
              r: 7,
              filter: ({ keepsUp }) => !keepsUp,
            }),
          ]}
        />
      </Figure>
    );
  });
  return (
    <Compared
      systems={systems}
      title="Latency by offered load"
      note={
        "Requests arrive independently at a fixed mean rate (open loop), with 90 % reads of " +
        "1 KB. A read that waits behind a write of its own session counts as a read. A ring " +
        "marks overload, where latency grows for as long as the load lasts."
      }
    >
      <div class="columns">{figures}</div>
    </Compared>
  );
}

/**
 * The latency by percentile. The scale counts the nines (p90, p99, p99.9), which gives the tail as
 * much space as the middle, as in HdrHistogram's plots.
 */
export function Latencies({ scenarios, systems, measurements }: Run) {
  const nines = (percent: number): number => -Math.log10(1 - Math.min(percent, 99.9999) / 100);
  const ticks = new Map(PERCENTILES.map((percent) => [nines(percent), `p${percent}`]));

  const wanted = LATENCY.flatMap((pattern) => scenarios.filter(({ name }) => pattern.test(name)));
  const figures = wanted.flatMap(({ name, title }) => {
    const points = systems.flatMap((system) => {
      const curve = medianCurve(loadsOf(measurements, name, system));
      return curve.map((point) => ({ system, x: nines(point.percent), ...point }));
    });
    if (points.length === 0) return [];

    const place = { x: "x", y: ({ micros }: { micros: number }) => Math.max(1, micros) / 1000 };
    return (
      <Figure caption={title}>
        <Plot
          {...WIDE}
          width={590}
          height={320}
          x={{
            label: "percentile",
            ticks: [...ticks.keys()],
            tickFormat: (x) => ticks.get(x),
            inset: 6,
          }}
          y={{
            type: "log",
            label: "latency (ms)",
            ticks: 8,
            tickFormat: ",~f",
            grid: true,
            inset: 8,
          }}
          color={{ domain: systems, range: COLOURS }}
          marks={[
            line(points, { ...place, z: "system", stroke: "system", strokeWidth: 2 }),
            dot(points, {
              ...place,
              fill: "system",
              title: (point) => `${point.system}: ${duration(point.micros)}`,
            }),
          ]}
        />
      </Figure>
    );
  });
  if (figures.length === 0) return null;

  return (
    <Compared
      systems={systems}
      title="Latency percentiles"
      note={
        "On the percentile axis, p90, p99 and p99.9 are equally far apart. A fixed load is " +
        "sent on schedule whatever the server does. These curves mix reads and writes."
      }
    >
      <div class="columns">{figures.slice(0, 4)}</div>
    </Compared>
  );
}

/** The median at each percentile that all runs contain. */
function medianCurve(runs: readonly LoadMeasurement[]): { percent: number; micros: number }[] {
  return (runs[0]?.curve ?? []).flatMap(([percent]) => {
    const values = runs.flatMap((run) => run.curve.find(([other]) => other === percent)?.[1] ?? []);
    return values.length < runs.length ? [] : { percent, micros: median(values) };
  });
}

/** By the unit of a figure: the divisor that gives the unit of its axis, and that unit. */
const AXES = { bytes: [2 ** 20, "MB"], µs: [1000, "ms"], ms: [1000, "s"] } as const;

/** Memory, latency and start times by the number of znodes. */
export function Growth({ systems, measurements }: Run) {
  const measured = eventsOf(measurements, "growth");
  if (measured.length === 0) return null;

  const figures = (Object.keys(CURVES) as Curve[]).map((curve) => {
    const [divisor, label] = AXES[CURVES[curve]];
    const points = systems.flatMap((system) =>
      SIZES.flatMap((nodes) => {
        const point = figureOf(measured, system, pointName(curve, nodes));
        return point === null
          ? []
          : { system, nodes, y: point.value / divisor, text: inUnit(point.value, point.unit) };
      }),
    );

    const place = { x: "nodes", y: "y" };
    return (
      <Figure caption={curve}>
        <Plot
          {...WIDE}
          width={590}
          height={320}
          x={{ type: "log", label: "znodes", ticks: SIZES, tickFormat: "~s", inset: 8 }}
          y={{ type: "log", label, ticks: 8, tickFormat: ",~f", grid: true, inset: 8 }}
          color={{ domain: systems, range: COLOURS }}
          marks={[
            line(points, { ...place, z: "system", stroke: "system", strokeWidth: 2 }),
            dot(points, {
              ...place,
              fill: "system",
              title: (point) => `${point.system}: ${point.text}`,
            }),
          ]}
        />
      </Figure>
    );
  });

  return (
    <Compared
      systems={systems}
      title="By tree size"
      note={
        "One server, znodes of 100 bytes. " +
        "The p99 is that of 10,000 requests per second, a tenth of them writes. " +
        "Before the restart, every fifth znode is written."
      }
    >
      <div class="columns">{figures}</div>
    </Compared>
  );
}

/** For each system, the rate of acknowledged writes around the kill of its leader. */
export function Failovers({ systems, measurements }: Run) {
  const plots = eventsOf(measurements, "failover").flatMap(({ system, timeline, figures }) => {
    if (timeline === undefined) return [];

    const { counts, bucketMs, fromMs } = timeline;
    const rates = counts.map((count) => (count * 1000) / bucketMs);
    const steps = {
      x: (_: number, i: number) => (fromMs + i * bucketMs) / 1000,
      y: rates,
      curve: "step-after",
    } as const;

    const gaps = figures
      .filter(({ name }) => name === "next acknowledged write")
      .map(({ value }) => value / 1000);
    const annotation = {
      frameAnchor: "top",
      fill: "var(--bad)",
      stroke: "var(--card)",
      fontWeight: 600,
    } as const;

    return (
      <Plot
        {...WIDE}
        height={220}
        x={{ label: "time since the kill (s)" }}
        y={{
          label: `${system}: acknowledged writes per second`,
          ticks: 3,
          tickFormat: "~s",
          grid: true,
          nice: true,
        }}
        marks={[
          rectX(gaps, { x1: 0, x2: gaps, fill: "var(--band)", fillOpacity: 0.6 }),
          areaY(rates, { ...steps, fill: colourOf(systems, system), fillOpacity: 0.18 }),
          line(rates, { ...steps, stroke: colourOf(systems, system), strokeWidth: 1.2 }),
          ruleX([0], { stroke: "var(--bad)", strokeDasharray: "4 3" }),
          text(["kill -9"], { ...annotation, x: 0, dx: -6, textAnchor: "end" }),
          text(gaps, {
            ...annotation,
            x: gaps,
            dx: 6,
            textAnchor: "start",
            text: (seconds) => `next write after ${duration(seconds * 1e6)}`,
          }),
        ]}
      />
    );
  });
  if (plots.length === 0) return null;

  return (
    <Section
      title="During a failover"
      note={
        "60 sessions write continuously; the leader is killed with kill -9 at 0. In the shaded " +
        "period, no write is acknowledged."
      }
    >
      {plots}
    </Section>
  );
}

/** A bar for each load and system. */
export function CpuPerOperation({ scenarios, systems, measurements }: Run) {
  const bars = scenarios.flatMap((scenario) => {
    // With one request at a time, other activities of a server would dominate.
    if (scenario.kind !== "load" || scenario.sessions * scenario.outstanding <= 1) return [];

    return systems.flatMap((system) => {
      const runs = loadsOf(measurements, scenario.name, system);
      const micros = median(runs.map((run) => run.cpuMicrosPerOperation));
      return Number.isFinite(micros) ? [{ title: scenario.title, system, micros }] : [];
    });
  });
  if (bars.length === 0) return null;

  const place = { fy: "title", y: "system", x: "micros" };
  return (
    <Compared
      systems={systems}
      title="CPU per operation"
      note="CPU time of all servers together per operation. The axis has a square-root scale."
    >
      <Plot
        {...WIDE}
        height={bars.length * 22 + 50}
        marginTop={6}
        marginLeft={330}
        marginRight={70}
        // With square roots, both 1 µs and 100 µs are visible.
        x={{ type: "sqrt", label: "CPU time per operation (µs)", grid: true }}
        y={{ domain: systems, axis: null }}
        fy={{ domain: bars.map(({ title }) => title), axis: "left", label: null, padding: 0.25 }}
        color={{ domain: systems, range: COLOURS }}
        marks={[
          barX(bars, { ...place, fill: "system" }),
          text(bars, {
            ...place,
            dx: 6,
            textAnchor: "start",
            text: ({ micros }) => duration(micros),
          }),
        ]}
      />
    </Compared>
  );
}
