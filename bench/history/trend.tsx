/** The sections of the bench's page that show its history: plots over the commits, and a table. */
import { dot, line, link, ruleY } from "@observablehq/plot";
import { sort, union } from "d3-array";
import {
  Figure,
  htmlDocument,
  Legend,
  Section,
  Swatch,
  Table,
} from "../../harness/pages/document.tsx";
import { Plot } from "../../harness/pages/plot.ts";
import { FIGURES, HEADLINES } from "../comparison/figures.ts";
import { percent } from "../comparison/statistics.ts";
import { BENCH_STYLE } from "../report/page.tsx";
import { inUnit } from "../report/table.ts";
import { nameOfMachine, type PastFigure, type PastRun } from "./history.ts";

const MACHINE_COLOURS = ["var(--blue)", "var(--orange)", "var(--good)", "var(--soft)"];

/** The axis has room for the names of this many commits. */
const MAX_TICKS = 6;

/** The figures that the table has a column for, by the column's heading. */
const COLUMNS = {
  "90 % reads": "throughput, 90 % reads",
  "reads only": "throughput, reads only",
  "read p50": "latency of reads, p50",
  "read p99": "latency of reads, p99",
  "write p50": "latency of writes, p50",
  "write p99": "latency of writes, p99",
};

interface Props {
  /** Oldest first. */
  readonly history: readonly PastRun[];

  /** The colour of a run's machine. */
  colourOf(run: PastRun): string;
}

/** The history alone, as a self-contained HTML document for the site. */
export function trendPage(history: readonly PastRun[]): string {
  return htmlDocument(
    { title: "Zoetrope bench: the history", style: BENCH_STYLE },
    <main>
      <Trend history={history} />
    </main>,
  );
}

export function Trend({ history }: Pick<Props, "history">) {
  const machines = [...union(history.map(({ machine }) => nameOfMachine(machine)))];
  const colourOf = ({ machine }: PastRun): string =>
    MACHINE_COLOURS[machines.indexOf(nameOfMachine(machine)) % MACHINE_COLOURS.length]!;

  return (
    <>
      <Plots history={history} colourOf={colourOf} />
      <Runs history={history} colourOf={colourOf} />
    </>
  );
}

/** The short hash, with a + if the servers were not exactly that commit's. */
function nameOfCommit({ commit, wasChanged }: PastRun): string {
  return `${commit?.hash.slice(0, 8) ?? "no commit"}${wasChanged ? "+" : ""}`;
}

/** The run's place on the horizontal axis. */
function placeOf(run: PastRun): string {
  return `${nameOfCommit(run)}\n${(run.commit ?? run).date.slice(0, 10)}`;
}

/** Such as "210,000/s (-1.2 %)". */
function textOf({ value, unit, compared }: PastFigure): string {
  return `${inUnit(value, unit)}${compared ? ` (${percent(compared.change)})` : ""}`;
}

/** A plot for each figure of the headlines that some run has measured. */
function Plots({ history, colourOf }: Props) {
  const runs = sort(history, (run) => (run.commit ?? run).date);
  const machines = new Map(runs.map((run) => [nameOfMachine(run.machine), colourOf(run)]));

  // The ticks are counted from the right, so that the newest commit always has one.
  const places = [...union(runs.map(placeOf))];
  const step = Math.ceil(places.length / MAX_TICKS);
  const ticks = places.filter((_, at) => (places.length - 1 - at) % step === 0);

  const plots = FIGURES.filter(({ group }) => HEADLINES.includes(group)).map(({ name, unit }) => {
    const points = runs.flatMap((run) => {
      const figure = run.figures.find((it) => it.name === name && Number.isFinite(it.value));
      const machine = nameOfMachine(run.machine);
      return figure ? { ...figure, place: placeOf(run), machine, colour: colourOf(run) } : [];
    });
    if (points.length === 0) return null;

    const before = ({ compared }: PastFigure) => compared?.before;
    const isWorse = ({ compared }: PastFigure) => compared?.verdict === "worse";
    return (
      <Figure caption={`${name} (${unit === "/s" ? "higher" : "lower"} is better)`}>
        <Plot
          width={590}
          height={230}
          marginBottom={44}
          marginLeft={80}
          x={{ type: "point", domain: places, ticks, label: null }}
          y={{ label: null, grid: true, nice: true, ticks: 4, tickFormat: (y) => inUnit(y, unit) }}
          marks={[
            ruleY([0]),
            line(points, { x: "place", y: "value", z: "machine", stroke: "colour" }),
            link(points, { x: "place", y1: before, y2: "value", stroke: "var(--soft)" }),
            dot(points, { x: "place", y: before, stroke: "var(--soft)", fill: "var(--card)" }),
            dot(points, { x: "place", y: "value", stroke: "var(--bad)", r: 8, filter: isWorse }),
            dot(points, { x: "place", y: "value", fill: "colour", r: 4, title: textOf }),
          ]}
        />
      </Figure>
    );
  });

  return (
    <Section
      title="History"
      note={
        "A filled dot is a run, and each machine has its own line. The hollow dot is the commit " +
        "that ran beside it. Only the distance between the two is due to the code; the machine's " +
        "speed moves both. A red ring marks a confirmed slowdown, and + a commit with changes."
      }
    >
      <Legend entries={[...machines]} />
      <div class="columns">{plots}</div>
    </Section>
  );
}

function Runs({ history, colourOf }: Props) {
  const rows = history.toReversed().map((run) => {
    const figures = Object.values(COLUMNS).map((name) => {
      const figure = run.figures.find((it) => it.name === name);
      const isWorse = figure?.compared?.verdict === "worse";
      return figure && <span class={isWorse ? "bad" : undefined}>{textOf(figure)}</span>;
    });

    const when = (
      <div class="figure" title={nameOfMachine(run.machine)}>
        <Swatch colour={colourOf(run)} />
        {run.date.slice(0, 16).replace("T", " ")}
        {run.wasBusy && <div>on a busy machine</div>}
      </div>
    );
    return { cells: [when, nameOfCommit(run), run.comparedWith?.slice(0, 8), ...figures] };
  });

  return (
    <Section
      title="All runs"
      note="The newest comes first. A percentage is the change from the commit that ran beside it."
    >
      <Table
        head={["date (UTC)", "commit", "beside", ...Object.keys(COLUMNS)]}
        rows={rows}
        numbersFrom={3}
      />
    </Section>
  );
}
