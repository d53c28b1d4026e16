/**
 * The HTML page that `npm run bench` writes for a comparison of two revisions. It shows the speed
 * of the commits in bench/baseline.json, the change of each cost with its uncertainty, and the
 * reasons for which earlier increases were accepted.
 */
import { barX, dot, gridX, line, ruleX, ruleY } from "@observablehq/plot";
import { Figure, Legend, Section, Table } from "../../src/web/report/document.tsx";
import { Plot } from "../../src/web/report/plot.ts";
import { benchDocument } from "../report/page.tsx";
import type { Change, Comparison, Recorded, Speed } from "../results.ts";
import { percent } from "./history.ts";
import { cells, conclusionOf, HEAD } from "./report.ts";
import { SPEED_LOAD } from "./speed.ts";

/** The plot ends at a change of 30 %. Larger changes are drawn at its edge. */
const MAX_DRAWN_CHANGE = 0.3;

const COLOURS = {
  slower: "var(--bad)",
  faster: "var(--good)",
  same: "var(--blue)",
  undecided: "var(--blue)",
};

/** Returns a self-contained HTML document. */
export function comparisonPage(comparison: typeof Comparison.Type, recorded: Recorded): string {
  const { now, before, changes, drifts, speeds } = comparison;
  const title = conclusionOf(changes, drifts).text.split("\n")[0]!;
  const known = changes.filter(({ error }) => Number.isFinite(error));

  return benchDocument(
    { ...comparison, title, about: [`now: ${now}`, `before: ${before}`] },
    <>
      <OverCommits recorded={recorded} speeds={speeds} />
      <Section
        title="CPU time per request, now and before"
        note={
          "Both ran side by side, in turns of a moment. " +
          "The change is estimated from adjacent turns, " +
          "and “now” is the cost before with that change. " +
          "The bar is the change, the thin line what it is sure to: right of the middle is slower."
        }
      >
        <Table
          head={HEAD}
          numbersFrom={1}
          rows={changes.map((change) => ({ cells: cells(change, drifts), class: change.verdict }))}
        />
        <Plot
          width={1200}
          marginLeft={330}
          marginBottom={44}
          x={{
            domain: [-MAX_DRAWN_CHANGE, MAX_DRAWN_CHANGE],
            clamp: true,
            tickFormat: "+.0%",
            label: "change of the cost",
            labelAnchor: "center",
          }}
          y={{ domain: changes.map(({ name }) => name), label: null, padding: 0.4 }}
          marks={[
            gridX(),
            barX(known, {
              x1: 0,
              x2: "change",
              y: "name",
              fill: ({ verdict }: Change) => COLOURS[verdict],
            }),
            ruleY(known, {
              x1: ({ change, error }) => change - 2 * error,
              x2: ({ change, error }) => change + 2 * error,
              y: "name",
              stroke: "var(--ink)",
            }),
            ruleX([0]),
          ]}
        />
      </Section>
      <Reasons recorded={recorded} />
    </>,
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
      <Table head={["commit", "beside the commit before", "reason"]} rows={rows} />
    </Section>
  );
}

/** The axis has room for the names of this many commits. */
const MAX_TICKS = 6;

const THIS_RUN = "this run, on this machine";
const SERIES_COLOURS = ["var(--orange)", "var(--blue)", "var(--good)", "var(--soft)", "var(--bad)"];

/**
 * Plots throughput and latency of the recorded commits and of this run. Each machine has a line of
 * its own, since figures of different machines cannot be compared.
 */
function OverCommits({
  recorded,
  speeds,
}: {
  readonly recorded: Recorded;
  readonly speeds: readonly Speed[];
}) {
  const nameOf = (revision: string): string => {
    const day = recorded.find((commit) => commit.revision === revision)?.committed.slice(0, 10);
    return revision.slice(0, 7) + (day === undefined ? "" : `\n${day}`);
  };
  const points = [
    ...recorded.map((commit) => ({
      ...commit,
      series: `recorded on ${commit.machine.cpu}, ${commit.machine.cores} cores`,
    })),
    ...speeds.map((speed) => ({ ...speed, series: THIS_RUN })),
  ].map((speed) => ({
    ...speed,
    commit: nameOf(speed.revision),
    p50: speed.p50Micros / 1000,
    p99: speed.p99Micros / 1000,
  }));

  const series = [...new Set([THIS_RUN, ...points.map((point) => point.series)])];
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
      title="Read-heavy load over the recorded commits"
      note={
        `${SPEED_LOAD} Each point is from a few seconds and varies with other work on the ` +
        "machine, so no verdict rests on it."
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
        <Figure caption="Latency: median, and 99th percentile (dashed)">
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
