/** The script of a comparison's page, which draws the differential flame graph in the browser. */
// @ts-expect-error The package has no types.
import flamegraph from "d3-flame-graph";
import { select } from "d3-selection";
import { escapeControls } from "../../src/common/untrusted-text.ts";
import type { FlameNode } from "../results.ts";

interface Drawn {
  readonly data: FlameNode;
}

const element = document.getElementById("flame-graph")!;
const root: FlameNode = JSON.parse(document.getElementById("flames")!.textContent!, (_, value) =>
  typeof value === "string" ? escapeControls(value) : value,
);

/** Red for growth and blue for loss. A call whose time has doubled has the full colour. */
function colourOf({ data: { value, delta } }: Drawn): string {
  const pale = Math.round(235 - 160 * Math.min(1, (2 * Math.abs(delta)) / value));
  return delta > 0 ? `rgb(245, ${pale}, ${pale})` : `rgb(${pale}, ${pale}, 245)`;
}

function labelOf({ data: { name, value, delta } }: Drawn): string {
  const before = (value - delta).toFixed(2);
  return `${name}: ${value.toFixed(2)} µs per request, before ${before} µs`;
}

const graph = flamegraph()
  .width(element.clientWidth)
  .inverted(true)
  // The file would crowd a box. It is shown when the pointer is on it.
  .getName(({ data }: Drawn) => data.name.replace(/ \(\S+:\d+\)$/, ""))
  .setColorMapper(colourOf)
  .setLabelHandler(labelOf);
select(element).datum(root).call(graph);
