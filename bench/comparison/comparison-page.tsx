import { barX, gridX, ruleX, ruleY } from "@observablehq/plot";
import { Section, Table } from "../../src/web/report/document.tsx";
import { Plot } from "../../src/web/report/plot.ts";
import { benchDocument } from "../report/page.tsx";
import type { Change, Comparison } from "../results.ts";
import { cells, conclusionOf, HEAD } from "./report.ts";

/** Larger changes are drawn like this one. */
const LARGEST = 0.3;
const COLOURS = { slower: "var(--bad)", faster: "var(--good)", same: "var(--blue)", undecided: "var(--blue)" };

export function comparisonPage(comparison: typeof Comparison.Type): string {
  const { now, before, changes } = comparison;
  const title = conclusionOf(changes).text.split("\n")[0]!;
  const known = changes.filter(({ error }) => Number.isFinite(error));
  return benchDocument(
    { ...comparison, title, about: [`now: ${now}`, `before: ${before}`] },
    <Section
      title="CPU time per request, now and before"
      note="Both ran side by side, in turns of a moment. The bar is the change, the thin line what it is sure to: right of the middle is slower."
    >
      <Table
        head={HEAD}
        numbersFrom={1}
        rows={changes.map((change) => ({ cells: cells(change), class: change.verdict }))}
      />
      <Plot
        width={1200}
        marginLeft={330}
        marginBottom={44}
        x={{
          domain: [-LARGEST, LARGEST],
          clamp: true,
          tickFormat: "+.0%",
          label: "change of the cost",
          labelAnchor: "center",
        }}
        y={{ domain: changes.map(({ name }) => name), label: null, padding: 0.4 }}
        marks={[
          gridX(),
          barX(known, { x1: 0, x2: "change", y: "name", fill: ({ verdict }: Change) => COLOURS[verdict] }),
          ruleY(known, {
            x1: (it) => it.change - 2 * it.error,
            x2: (it) => it.change + 2 * it.error,
            y: "name",
            stroke: "var(--ink)",
          }),
          ruleX([0]),
        ]}
      />
    </Section>,
  );
}
