/**
 * The HTML page that `npm run bench` writes for a comparison of two revisions. It begins with the
 * verdicts on throughput and latency. The costs follow, then the commits in bench/baseline.json
 * with the reasons for which they were accepted.
 */
import { barX, dot, gridX, line, ruleX, ruleY } from "@observablehq/plot";
import { Figure, htmlDocument, Legend, Section, Table } from "../../harness/pages/document.tsx";
import { Plot } from "../../harness/pages/plot.ts";
import { BENCH_STYLE, benchDocument } from "../report/page.tsx";
import type { Change, Comparison, Recorded } from "../results.ts";
import { isSpeed } from "./figures.ts";
import { percent } from "./history.ts";
import { READ_HEAVY_LOAD } from "./read-heavy.ts";
import { COSTS_NOTE, cells, conclusionOf, detailsOf, HEAD, headingOf } from "./report.ts";
import { SPEED_LOAD } from "./speed.ts";
import { intervalOf } from "./statistics.ts";

/** The plot extends to a change of 30 % to 100 %. Larger changes are drawn at its edge. */
const MIN_EXTENT = 0.3;
const MAX_EXTENT = 1;

const COLOURS = {
  slower: "var(--bad)",
  faster: "var(--good)",
  same: "var(--blue)",
  undecided: "var(--soft)",
};

/** Returns a self-contained HTML document. */
export function comparisonPage(comparison: typeof Comparison.Type, recorded: Recorded): string {
  const { now, before, changes, drifts } = comparison;
  const costs = changes.filter((change) => !isSpeed(change));

  const heading = changes.filter(isSpeed).map((speed) => (
    <>
      <h1 class={speed.verdict}>{headingOf(speed)}</h1>
      <p class="details">{detailsOf(speed)}</p>
    </>
  ));
  const about = [`now: ${now}`, `before: ${before}`, `load: ${READ_HEAVY_LOAD}`];

  return benchDocument(
    { ...comparison, heading, about },
    <>
      <Section title="All changes, with their 95 % confidence intervals">
        {conclusionOf(changes, drifts).map((text) => (
          <div>{text}</div>
        ))}
        <Intervals changes={changes} />
      </Section>
      <Section title="CPU time and memory" note={COSTS_NOTE.join(" ")}>
        <Table
          head={HEAD}
          numbersFrom={1}
          rows={costs.map((cost) => ({ cells: cells(cost, drifts), class: cost.verdict }))}
        />
      </Section>
      <OverCommits recorded={recorded} />
      <Reasons recorded={recorded} />
    </>,
  );
}

/** The recorded commits alone, as a self-contained HTML document for the site. */
export function baselinesPage(recorded: Recorded): string {
  return htmlDocument(
    { title: "Zoetrope bench: the recorded commits", style: BENCH_STYLE },
    <main>
      <OverCommits recorded={recorded} />
      <Reasons recorded={recorded} />
      <Steps recorded={recorded} />
    </main>,
  );
}

/** Lists every change that was measured between two recorded commits, newest first. */
function Steps({ recorded }: { readonly recorded: Recorded }) {
  const rows = recorded.toReversed().flatMap(({ revision, committed, changes, worse }) =>
    changes.map(({ name, change }, at) => ({
      cells: [
        at === 0 ? `${revision.slice(0, 7)}, ${committed.slice(0, 10)}` : "",
        name,
        <span class={worse?.names.includes(name) ? "bad" : undefined}>{percent(change)}</span>,
      ],
      class: at === 0 ? "" : "continued",
    })),
  );

  return (
    <Section
      title="Each baseline beside the one before"
      note={
        "For throughput, more is better. All other figures are latency, CPU time or memory, so " +
        "less is better. Red figures were accepted as worse, for the reasons above."
      }
    >
      <Table head={["commit", "figure", "change"]} numbersFrom={2} rows={rows} />
    </Section>
  );
}

/** Plots each change as a bar in the colour of its verdict, and its interval as a line. */
function Intervals({ changes }: { readonly changes: readonly Change[] }) {
  const known = changes.filter(({ error }) => Number.isFinite(error));
  const ends = known.flatMap(intervalOf).map(Math.abs);
  const extent = Math.min(Math.max(MIN_EXTENT, ...ends), MAX_EXTENT);

  return (
    <>
      <Legend
        entries={[
          ["worse", COLOURS.slower],
          ["better", COLOURS.faster],
          ["unchanged", COLOURS.same],
          ["undecided", COLOURS.undecided],
        ]}
      />
      <Plot
        width={1200}
        marginLeft={200}
        marginBottom={44}
        x={{
          domain: [-extent, extent],
          clamp: true,
          tickFormat: "+.0%",
          label:
            "change from before to now (higher is better for throughput, lower for all others)",
          labelAnchor: "center",
          labelArrow: "none",
        }}
        y={{ domain: changes.map(({ name }) => name), label: null, padding: 0.4 }}
        marks={[
          gridX(),
          barX(known, {
            x1: 0,
            x2: "change",
            y: "name",
            fill: ({ verdict }: Change) => COLOURS[verdict],
            fillOpacity: 0.7,
          }),
          ruleY(known, {
            x1: (change: Change) => intervalOf(change)[0],
            x2: (change: Change) => intervalOf(change)[1],
            y: "name",
            stroke: "var(--ink)",
          }),
          ruleX([0]),
        ]}
      />
    </>
  );
}

/** Lists the recorded commits that increased a cost, each with the reason that was given. */
function Reasons({ recorded }: { readonly recorded: Recorded }) {
  const rows = recorded.flatMap(({ revision, changes, worse }) => {
    const costs = changes
      .filter(({ name }) => worse?.names.includes(name))
      .map(({ name, change }) => <div>{`${name}: ${percent(change)}`}</div>);
    return worse === undefined ? [] : { cells: [revision.slice(0, 7), costs, worse.reason] };
  });
  if (rows.length === 0) return null;

  return (
    <Section
      title="Why costs have grown"
      note="A commit that is worse becomes the baseline only with a reason."
    >
      <Table head={["commit", "change from the previous commit", "reason"]} rows={rows} />
    </Section>
  );
}

/** The axis has room for the names of this many commits. */
const MAX_TICKS = 6;

const SERIES_COLOURS = ["var(--orange)", "var(--blue)", "var(--good)", "var(--soft)", "var(--bad)"];

/**
 * Plots throughput and latency of the recorded commits. Each machine has a line of its own, since
 * figures of different machines cannot be compared.
 */
function OverCommits({ recorded }: { readonly recorded: Recorded }) {
  const points = recorded.map((speed) => ({
    ...speed,
    series: `recorded on ${speed.machine.cpu}, ${speed.machine.cores} cores`,
    commit: `${speed.revision.slice(0, 7)}\n${speed.committed.slice(0, 10)}`,
    p50: speed.p50Micros / 1000,
    p99: speed.p99Micros / 1000,
  }));

  const series = [...new Set(points.map((point) => point.series))];
  const colours = series.map((_, at) => SERIES_COLOURS[at % SERIES_COLOURS.length] as string);

  // The ticks are counted from the right, so that the newest commit always has one.
  const commits = [...new Set(points.map(({ commit }) => commit))];
  const ticks = commits.filter(
    (_, at) => (commits.length - 1 - at) % Math.ceil(commits.length / MAX_TICKS) === 0,
  );

  const shared = {
    width: 590,
    height: 270,
    marginTop: 30,
    marginBottom: 56,
    marginLeft: 50,
    x: { type: "point", domain: commits, ticks, label: "commit" },
    color: { domain: series, range: colours },
  } as const;

  const curve = (y: "operationsPerSecond" | "p50" | "p99") => {
    const known = points.filter((point) => Number.isFinite(point[y]));
    return [
      line(known, {
        x: "commit",
        y,
        z: "series",
        stroke: "series",
        strokeWidth: 2,
        strokeDasharray: y === "p99" ? "4 4" : "none",
      }),
      dot(known, {
        x: "commit",
        y,
        fill: "series",
        r: 4,
        title: (point) => point[y].toLocaleString("en"),
      }),
    ];
  };

  return (
    <Section
      title="Earlier baselines, under a heavier load"
      note={
        `${SPEED_LOAD} Each point was measured for a few seconds and varies with other work on ` +
        "the machine, so no verdict uses these points."
      }
    >
      <Legend entries={series.map((name, at) => [name, colours[at] as string])} />
      <div class="columns">
        <Figure caption="Throughput">
          <Plot
            {...shared}
            y={{ label: "operations per second", tickFormat: "~s", grid: true, nice: true }}
            marks={[ruleY([0]), curve("operationsPerSecond")]}
          />
        </Figure>
        <Figure caption="Latency: p50 (solid) and p99 (dashed)">
          <Plot
            {...shared}
            y={{
              type: "log",
              label: "latency (ms)",
              ticks: 5,
              tickFormat: ",~f",
              grid: true,
              nice: true,
            }}
            marks={[curve("p50"), curve("p99")]}
          />
        </Figure>
      </div>
    </Section>
  );
}
