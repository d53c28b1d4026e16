/**
 * The HTML page that `npm run bench` writes for a comparison of two revisions. It begins with the
 * three headlines. All figures follow, and then the history.
 */
import { barX, gridX, ruleX, ruleY, text } from "@observablehq/plot";
import { bundle } from "../../harness/pages/bundle.ts";
import { Legend, Section, Table } from "../../harness/pages/document.tsx";
import { Plot } from "../../harness/pages/plot.ts";
import { Data, stylesOf } from "../../harness/pages/viewer-document.tsx";
import type { PastRun } from "../history/history.ts";
import { Trend } from "../history/trend.tsx";
import { benchDocument } from "../report/page.tsx";
import type { Cause, Change, Comparison, Verdict } from "../results.ts";
import { headlinesOf } from "./headlines.ts";
import {
  causeTitle,
  cells,
  conclusionOf,
  FUNCTIONS_HEAD,
  functionCells,
  functionsNote,
  HEAD,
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
export async function comparisonPage(
  comparison: Comparison,
  history: readonly PastRun[],
): Promise<string> {
  const { now, before, changes, cause } = comparison;
  const code = cause && (await flameGraphCode());

  const heading = headlinesOf(changes).map(({ heading, verdict, details }) => (
    <>
      <h1 class={verdict}>{heading}</h1>
      <p class="details">{details.join(" ")}</p>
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
      <Trend history={history} />
    </>,
  );
}

async function flameGraphCode() {
  // The library imports its style sheet, which the bundler cannot take.
  const main = "bench/profile/flame-graph-main.ts";
  const code = await bundle(main, { moduleTypes: { ".css": "empty" } });
  return { ...code, style: stylesOf("node_modules/d3-flame-graph/dist/d3-flamegraph.css") };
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
        marginLeft={240}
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
            stroke: "var(--card)",
            strokeWidth: 8,
          }),
        ]}
      />
    </>
  );
}
