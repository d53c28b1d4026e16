/**
 * The layouts of a view's overview, which is the simplified picture of a chart. Each is the first
 * of several arrangements that fits a page and is legible.
 *
 * The web viewer can close a box to hide the states inside, and it cannot compute layouts. So there
 * is also a layout for each combination of closed boxes, a narrow one for small panes, and a flat
 * one for a chart that must fit on a screen.
 *
 * This file is the entry to its folder. A picture is made in these steps:
 * 1. ../views.ts and ../figures.ts cut the *figure* from the chart: the states and edges to show.
 * 2. arrows.ts turns the edges into arrows, and labels.ts writes the text of arrows and boxes. Both
 *    follow annotations.ts.
 * 3. arrangement.ts gives everything its place. The result is a *layout*, of the type `Placed`.
 * 4. side-by-side.ts and differences.ts change the layout, and so does caption.ts for a file.
 * 5. ../chart-data.ts turns it into the data from which the viewer and svg.tsx draw.
 */
import type { DrawnChart } from "../chart-model.ts";
import { stateAt, waysToClose, withClosedStates } from "../figures.ts";
import type { Placed } from "../layout.ts";
import { findFlaws } from "../legible.ts";
import { MESSAGES } from "../messages.ts";
import { figureOfView, VIEWS, type View } from "../views.ts";
import { ANNOTATIONS, type Annotations } from "./annotations.ts";
import { type Arrangement, arrange } from "./arrangement.ts";
import { withDifferences } from "./differences.ts";
import { withPhaseBesideColumn } from "./side-by-side.ts";

/** In px. */
const PAGE_WIDTH = 1100;

function arrangement(direction: Arrangement["direction"], label: number): Arrangement {
  return { direction, widths: { row: 430, normalLabel: 330, label } };
}

/** The arrangements for a whole page. Each list is in the order in which they are tried. */
const DOWN_ONLY = [arrangement("DOWN", 200), arrangement("DOWN", 140)];
const DOWN_FIRST = [...DOWN_ONLY, arrangement("RIGHT", 110)];
const RIGHT_FIRST = [arrangement("RIGHT", 190), ...DOWN_FIRST];

/** For a chart that stands beside others, or in a column of a page. */
const NARROW: readonly Arrangement[] = [110, 150, 200].map((label) => ({
  direction: "DOWN",
  widths: { row: 220, normalLabel: 230, label },
}));

/** For a screen, which has more width than height to spare. */
const FLAT: readonly Arrangement[] = [
  { direction: "DOWN", widths: { row: 600, normalLabel: 520, label: 300 } },
  ...DOWN_ONLY,
];

/** For a chart of which one phase stands beside the others. */
const TWO_COLUMNS: readonly Arrangement[] = [
  { direction: "DOWN", widths: { row: 230, normalLabel: 250, label: 150 } },
];

/**
 * Returns the overview, which has all states and may be longer than a screen. It is followed by the
 * viewer's layouts for each way to close boxes.
 */
export async function layoutsOf(view: View): Promise<Placed[]> {
  const whole = figureOfView(view, { isOverview: true });
  const annotations = ANNOTATIONS[view.name] ?? {};
  const place = (closed: readonly string[], arrangements: readonly Arrangement[]) =>
    placeLegibly(withClosedStates(whole, closed), whole, annotations, arrangements);

  // A normal way runs from the top down.
  const hasNormalWay = annotations.normalWay !== undefined;
  const overview = await place([], hasNormalWay ? DOWN_ONLY : RIGHT_FIRST);

  // A tall overview is not first tried from left to right, so that states stay near their places
  // when a box is closed.
  let whenClosed = overview.height > overview.width / 2 ? DOWN_FIRST : RIGHT_FIRST;
  if (hasNormalWay) whenClosed = DOWN_ONLY;

  const standsBeside = MESSAGES.some(([from]) => from === view.name);
  const needsNarrow = standsBeside || view.role !== "" || overview.width > 4 * overview.height;

  const layouts: Placed[] = [];
  const combinations = annotations.staysOpen ? [[]] : waysToClose(stateAt(whole.root, view.role));
  for (const closed of combinations) {
    layouts.push(closed.length === 0 ? overview : await place(closed, whenClosed));
    if (needsNarrow) layouts.push(await place(closed, NARROW));

    const { besideColumn } = annotations;
    if (besideColumn !== undefined && !closed.includes(besideColumn)) {
      layouts.push(withPhaseBesideColumn(await place(closed, TWO_COLUMNS), besideColumn));
    } else if (annotations.opensWhole) {
      layouts.push(await place(closed, FLAT));
    }
  }

  // The two views have the same boxes, so their layouts are in the same order.
  const other = VIEWS.find(({ name }) => name === annotations.comparedWith);
  if (other === undefined) return layouts;

  const others = await layoutsOf(other);
  return layouts.map((placed, index) => withDifferences(placed, others[index] as Placed));
}

/**
 * Returns the first layout that fits a page and has no flaws. Otherwise it returns the narrowest of
 * those with the fewest flaws: the build must not fail for the sake of a picture, and a test
 * reports flaws.
 */
async function placeLegibly(
  figure: DrawnChart,
  whole: DrawnChart,
  annotations: Annotations,
  arrangements: readonly Arrangement[],
): Promise<Placed> {
  const tried: Placed[] = [];
  for (const arrangement of arrangements) {
    const placed = await arrange(figure, whole, annotations, arrangement);
    if (placed.width <= PAGE_WIDTH && findFlaws(placed).length === 0) return placed;
    tried.push(placed);
  }
  return tried.sort((a, b) => findFlaws(a).length - findFlaws(b).length || a.width - b.width)[0]!;
}
