/**
 * The HTML page that `npm run bench` writes for a comparison of two revisions. It begins with the
 * three headlines. All figures follow, and then the history of the recorded commits.
 */
import { barX, dot, gridX, line, ruleX, ruleY, text } from "@observablehq/plot";
import { inCheckout } from "../../harness/checkout.ts";
import { bundle } from "../../harness/pages/bundle.ts";
import { Figure, htmlDocument, Legend, Section, Table } from "../../harness/pages/document.tsx";
import { Plot } from "../../harness/pages/plot.ts";
import { Data, stylesOf } from "../../harness/pages/viewer-document.tsx";
import { BENCH_STYLE, benchDocument } from "../report/page.tsx";
import type { Baseline, Cause, Change, Comparison, Verdict } from "../results.ts";
import { FIGURES, HEADLINES } from "./figures.ts";
import {
  causeTitle,
  cells,
  conclusionOf,
  FUNCTIONS_HEAD,
  functionCells,
  functionsNote,
  HEAD,
  headlinesOf,
  intervalText,
  notesOf,
} from "./report.ts";
import { percent } from "./statistics.ts";

/** The plot extends to a change of 30 % to 100 %. A larger one ends at the edge, with its value. */
const MIN_EXTENT = 0.3;
const MAX_EXTENT = 1;

const COLOURS: Readonly<Record<Verdict, string>> = {
  worse: "var(--bad)",
  better: "var(--good)",
  "not-worse": "var(--blue)",
  undecided: "var(--soft)",
};

const colourOf = ({ verdict }: { readonly verdict: Verdict }) => COLOURS[verdict];

/** Returns a self-contained HTML document. */
export async function comparisonPage(comparison: Comparison, baseline: Baseline): Promise<string> {
  const { now, before, changes, cause } = comparison;
  const code = cause && (await flameGraphCode());

  const heading = headlinesOf(changes).map(({ heading, verdict, meaning }) => (
    <>
      <h1 class={verdict}>{heading}</h1>
      <p class="details">{meaning}</p>
    </>
  ));

  return benchDocument(
    { ...comparison, code, heading, about: [`now: ${now}`, `before: ${before}`] },
    <>
      <Section title="All figures" note={notesOf(changes).join(" ")}>
        <Table
          head={HEAD}
          numbersFrom={1}
          rows={changes.map((change) => ({ cells: cells(change), class: change.verdict }))}
        />
        {conclusionOf(changes).map((sentence) => (
          <p>{sentence}</p>
        ))}
      </Section>
      {cause && <Profile {...cause} />}
      <Section title="The changes, with their 95 % confidence intervals">
        <Intervals changes={changes} />
      </Section>
      <History {...baseline} />
    </>,
  );
}

async function flameGraphCode() {
  // The library imports its style sheet, which the bundler cannot take.
  const main = inCheckout("bench/profile/flame-graph-main.ts");
  const code = await bundle(main, { moduleTypes: { ".css": "empty" } });
  return { ...code, style: stylesOf("node_modules/d3-flame-graph/dist/d3-flamegraph.css") };
}

/** The recorded commits alone, as a self-contained HTML document for the site. */
export function historyPage(baseline: Baseline): string {
  return htmlDocument(
    { title: "Zoetrope bench: the recorded commits", style: BENCH_STYLE },
    <main>
      <History {...baseline} />
    </main>,
  );
}

/** The cause of a slowdown. The page's script draws the flame graph. */
function Profile(cause: Cause) {
  const rows = cause.functions.map((grown) => ({ cells: functionCells(grown) }));

  return (
    <>
      <Section title={causeTitle(cause)}>
        {[...cause.findings, functionsNote(cause)].map((sentence) => (
          <p>{sentence}</p>
        ))}
        {rows.length > 0 && <Table head={FUNCTIONS_HEAD} rows={rows} />}
      </Section>
      <Section
        title="Differential flame graph"
        note={
          "Each box is a function, with the functions that it calls below it. Its width is its " +
          "time now. Red takes longer per request than before, and blue less. Click a box to zoom."
        }
      >
        <div id="flame-graph" />
        <Data id="flames" json={JSON.stringify(cause.flames)} />
      </Section>
    </>
  );
}

/** Plots each change as a bar in the colour of its verdict, and its interval as a line. */
function Intervals({ changes }: { readonly changes: readonly Change[] }) {
  const ends = changes.flatMap(({ low, high }) => [-low, high]).filter(Number.isFinite);
  const extent = Math.min(Math.max(MIN_EXTENT, ...ends), MAX_EXTENT);
  const tooLong = changes.filter(({ change, high }) => change > extent || high > extent);

  return (
    <>
      <Legend entries={Object.entries(COLOURS)} />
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
          barX(changes, { x1: 0, x2: "change", y: "name", fill: colourOf, fillOpacity: 0.7 }),
          ruleY(changes, { x1: "low", x2: "high", y: "name", stroke: "var(--ink)" }),
          ruleX([0]),
          text(tooLong, {
            x: extent,
            y: "name",
            text: (change: Change) => `${percent(change.change)} (${intervalText(change)}) ▸`,
            textAnchor: "end",
            fill: "var(--ink)",
            stroke: "var(--paper)",
          }),
        ]}
      />
    </>
  );
}

/** The axis has room for the names of this many commits. */
const MAX_TICKS = 6;

/** Plots each figure of the headlines over the recorded commits, and lists the reasons. */
function History({ reference, recorded }: Baseline) {
  const points = recorded.flatMap(({ revision, committed, changes }) => {
    const commit = `${revision.slice(0, 7)}\n${committed.slice(0, 10)}`;
    return changes.map((change) => ({ ...change, commit, ratio: 1 + change.change }));
  });
  if (points.length === 0) return null;

  // The ticks are counted from the right, so that the newest commit always has one.
  const commits = [...new Set(points.map(({ commit }) => commit))];
  const ticks = commits.filter(
    (_, at) => (commits.length - 1 - at) % Math.ceil(commits.length / MAX_TICKS) === 0,
  );

  const plots = FIGURES.filter(({ group }) => HEADLINES.includes(group)).map(({ name, unit }) => {
    const own = points.filter((point) => point.name === name);
    return (
      <Figure caption={`${name} (${unit === "/s" ? "higher" : "lower"} is better)`}>
        <Plot
          width={590}
          height={250}
          marginTop={30}
          marginBottom={44}
          marginLeft={50}
          x={{ type: "point", domain: commits, ticks, label: null }}
          y={{ label: "ratio to the reference", grid: true, nice: true }}
          marks={[
            ruleY([1]),
            line(own, { x: "commit", y: "ratio", stroke: "var(--soft)" }),
            ruleX(own, {
              x: "commit",
              y1: ({ low }) => 1 + low,
              y2: ({ high }) => 1 + high,
              stroke: colourOf,
              strokeWidth: 2,
            }),
            dot(own, {
              x: "commit",
              y: "ratio",
              fill: colourOf,
              r: 4,
              title: (point) => `${percent(point.change)} (${intervalText(point)})`,
            }),
          ]}
        />
      </Figure>
    );
  });

  return (
    <>
      <Section
        title="History: the recorded commits"
        note={
          `Each commit alternated with the same reference commit, ${reference.slice(0, 7)}, so ` +
          "the speed of the machine cancels out. A ratio of 1 means the same as the reference. " +
          "The vertical lines are 95 % confidence intervals. " +
          "The reasons for losses are listed below."
        }
      >
        <Legend entries={Object.entries(COLOURS)} />
        <div class="columns">{plots}</div>
      </Section>
      <Reasons recorded={recorded} />
    </>
  );
}

/** Lists the recorded commits that were accepted with a reason. */
function Reasons({ recorded }: Pick<Baseline, "recorded">) {
  const rows = recorded.flatMap(({ revision, changes, reason }) => {
    const worse = changes
      .filter(({ verdict }) => verdict === "worse")
      .map(({ name, change }) => <div class="figure">{`${name}: ${percent(change)}`}</div>);
    return reason === undefined ? [] : { cells: [revision.slice(0, 7), worse, reason] };
  });
  if (rows.length === 0) return null;

  return (
    <Section
      title="What is worse than the reference, and why"
      note="A commit that is worse is recorded only with a reason."
    >
      <Table head={["commit", "change from the reference", "reason"]} rows={rows} />
    </Section>
  );
}
