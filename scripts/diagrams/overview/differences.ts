/** Marks how the picture of one role differs from that of a similar one. */
import { nameOf } from "../../../src/web/viewer/chart-data.ts";
import type { Content } from "../content.ts";
import type { Placed, PlacedEdge } from "../layout.ts";

/** Marks each state and arrow whose words are not in the other picture. */
export function withDifferences(placed: Placed, other: Placed): Placed {
  const otherStates = new Set(other.states.map(({ content }) => wordsOf(content)));
  const otherArrows = new Set(other.edges.map(arrowWords));

  return {
    ...placed,
    // An open box has only its name, and the name of the role always differs.
    states: placed.states.map((box) =>
      box.state.children.length > 0 || otherStates.has(wordsOf(box.content))
        ? box
        : { ...box, differs: true },
    ),
    edges: placed.edges.map((edge) =>
      otherArrows.has(arrowWords(edge)) ? edge : { ...edge, differs: true },
    ),
  };
}

function arrowWords({ edge, label }: PlacedEdge): string {
  return edge === undefined || label === undefined
    ? ""
    : `${nameOf(edge.to)} ${wordsOf(label.content)}`;
}

/** The text without its white space, which depends on where the lines are broken. */
function wordsOf({ blocks }: Content): string {
  const spans = blocks.flatMap(({ rows }) => rows).flatMap(({ line }) => line.spans);
  return spans.map(({ text }) => text.replaceAll(/\s/g, "")).join("");
}
