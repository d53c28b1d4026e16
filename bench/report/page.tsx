/**
 * The self-contained HTML page that `npm run bench` writes for a measurement of speed: the plots
 * first, then all numbers.
 */
import type { ComponentChildren } from "preact";
import {
  type DocumentParts,
  htmlDocument,
  REPORT_STYLE,
  Section,
  Swatch,
  Table,
} from "../../harness/pages/document.tsx";
import type { BenchResult, Machine } from "../results.ts";
import {
  CpuPerOperation,
  colourOf,
  Failovers,
  Growth,
  Latencies,
  LatencyByLoad,
  type Run,
  ThroughputByReads,
} from "./plots.tsx";
import {
  COLUMNS,
  cell,
  eventsOf,
  figureOf,
  inUnit,
  loadsOf,
  WARM_UP_HEAD,
  warmUpRows,
} from "./table.ts";

/** The style sheet of the bench's pages. */
export const BENCH_STYLE = `${REPORT_STYLE}
:root { color-scheme: light dark; }
tr.continued td { border: 0; padding-top: 0; }
td .figure { white-space: nowrap; }
h1.worse { color: var(--bad); }
h1.better { color: var(--good); }
h1 + p.details { margin-bottom: 18px; font-size: 17px; }
tr.worse td { color: var(--bad); font-weight: 600; }
tr.better td { color: var(--good); font-weight: 600; }
`;

interface Head {
  /** What the page begins with. */
  readonly heading: ComponentChildren;

  readonly date: string;
  readonly machine: Machine;

  /** One line about each system. */
  readonly about: readonly string[];

  /** The page's script with its style, if it has one. */
  readonly code?: Omit<DocumentParts, "title"> | null;
}

/** The frame of the bench's pages, with a header that says when and where the run was made. */
export function benchDocument(
  { heading, date, machine, about, code }: Head,
  body: ComponentChildren,
): string {
  const where =
    `${date.slice(0, 16).replace("T", " ")} UTC · ${machine.cpu}, ${machine.cores} cores, ` +
    `Linux ${machine.kernel}`;

  return htmlDocument(
    {
      title: `Zoetrope bench, ${date.slice(0, 10)}`,
      ...code,
      style: BENCH_STYLE + (code?.style ?? ""),
    },
    <main>
      <header>
        {heading}
        {[where, ...about].map((line) => (
          <p>{line}</p>
        ))}
      </header>
      {body}
    </main>,
  );
}

/** Returns the HTML of the page. Sections for which the run has no data are left out. */
export function resultPage(result: BenchResult & Pick<Run, "scenarios">): string {
  const run = { ...result, systems: result.systems.map(({ name }) => name) };
  return benchDocument(
    {
      ...result,
      heading: <h1>Zoetrope bench</h1>,
      about: result.systems.map(({ name, title }) => `${name}: ${title}`),
    },
    <>
      <ThroughputByReads {...run} />
      <LatencyByLoad {...run} />
      <Latencies {...run} />
      <Growth {...run} />
      <Failovers {...run} />
      <CpuPerOperation {...run} />
      <Loads {...run} />
      <WarmUps {...run} />
      <Events {...run} />
    </>,
  );
}

function WarmUps({ scenarios, measurements }: Run) {
  const rows = warmUpRows(scenarios, measurements).map((cells) => ({ cells }));
  if (rows.length === 0) return null;

  return (
    <Section
      title="Warm-ups"
      note="Before it was measured, each system ran each load until its rate stopped rising."
    >
      <Table head={WARM_UP_HEAD} rows={rows} numbersFrom={2} />
    </Section>
  );
}

/** Rows of a table, of which only the first shows the title. */
function titled(title: string, rows: readonly (readonly ComponentChildren[])[]) {
  return rows.map((cells, i) =>
    i === 0 ? { cells: [title, ...cells] } : { cells: ["", ...cells], class: "continued" },
  );
}

/** The table of the steady loads, with a row for each scenario and system. */
function Loads({ scenarios, systems, measurements }: Run) {
  const rows = scenarios.flatMap(({ name, title }) => {
    const measured = systems.filter((system) => loadsOf(measurements, name, system).length > 0);
    const cellsOf = (system: string) => [
      [<Swatch colour={colourOf(systems, system)} />, system],
      ...COLUMNS.map((column) => cell(column, loadsOf(measurements, name, system))),
    ];
    return titled(title, measured.map(cellsOf));
  });
  if (rows.length === 0) return null;

  return (
    <Section
      title="Load"
      note={
        "Each value is the median of all rounds. CPU/op is the CPU time per operation, of all " +
        "servers together. Stall is the longest pause of any server's event loop. Steps/k is " +
        "the number of statechart steps per 1,000 requests. Load CPU is the share of one core " +
        "that the load generator used."
      }
    >
      <Table head={["", "", ...COLUMNS.map(({ head }) => head)]} rows={rows} numbersFrom={2} />
    </Section>
  );
}

/** The table of the other scenarios, with a row for each figure and a column for each system. */
function Events({ scenarios, systems, measurements }: Run) {
  const rows = scenarios.flatMap(({ name, title }) => {
    const measured = eventsOf(measurements, name);
    const figures = [
      ...new Set(measured.flatMap((event) => event.figures.map((figure) => figure.name))),
    ];
    const valuesOf = (figure: string) =>
      systems
        .map((system) => figureOf(measured, system, figure))
        .map((result) => result && inUnit(result.value, result.unit));

    return titled(
      title,
      figures.map((figure) => [figure, ...valuesOf(figure)]),
    );
  });
  if (rows.length === 0) return null;

  return (
    <Section title="Events">
      <Table head={["", "", ...systems]} rows={rows} numbersFrom={2} />
    </Section>
  );
}
