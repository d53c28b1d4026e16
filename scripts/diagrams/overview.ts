/**
 * Lays out the overview of a chart, its simplified picture, with ELK (the Eclipse Layout Kernel).
 * It tries several arrangements, and takes the first that fits a page and is legible.
 *
 * The web viewer can close a box to hide the states inside, and it cannot run ELK. So there is also
 * a layout for each combination of closed boxes.
 */
import ELK from "elkjs/lib/elk.bundled.js";
import type { ElkExtendedEdge, ElkNode } from "elkjs/lib/elk-api.js";
import { isWithin } from "../../src/web/viewer/atlas.ts";
import { ANYWHERE, BOX_HEIGHT } from "../../src/web/viewer/picture.tsx";
import type { DrawnChart, DrawnEdge, DrawnState } from "./chart-model.ts";
import type { Content } from "./content.ts";
import { backEdges } from "./direction.ts";
import { mergeEdges, stateAt, statesIn, waysToClose, withClosedStates } from "./figures.ts";
import { labelOf, textOf, type Wording } from "./labels.ts";
import type { Placed, PlacedEdge, PlacedState, Rect } from "./layout.ts";
import { findFlaws } from "./legible.ts";
import { widthOf } from "./text.ts";

const PAGE_WIDTH = 1100;

interface Arrangement {
  readonly direction: "DOWN" | "RIGHT";

  /** Widest label in px. Longer names of events are broken after an underscore. */
  readonly label: number;

  readonly wording: Wording;
}

/** The arrangements with guards and actions, in the order in which they are tried. */
const FULL: readonly Arrangement[] = [
  { direction: "RIGHT", label: 190, wording: "actions" },
  { direction: "DOWN", label: 200, wording: "actions" },
  { direction: "DOWN", label: 140, wording: "actions" },
  { direction: "RIGHT", label: 110, wording: "actions" },
];

/** For a role or a wide chart that stands beside others, or in a column of a page. */
const NARROW: readonly Arrangement[] = [
  { direction: "DOWN", label: 90, wording: "events" },
  { direction: "DOWN", label: 150, wording: "events" },
  { direction: "DOWN", label: 200, wording: "events" },
];

const elk = new ELK.default();

const SPACING = {
  "elk.algorithm": "layered",
  "elk.edgeRouting": "ORTHOGONAL",
  "elk.spacing.nodeNode": "10",
  "elk.spacing.edgeNode": "9",
  "elk.spacing.edgeEdge": "7",
  "elk.spacing.edgeLabel": "1",
  "elk.layered.spacing.nodeNodeBetweenLayers": "10",
  "elk.layered.spacing.edgeNodeBetweenLayers": "8",
  "elk.layered.spacing.edgeEdgeBetweenLayers": "6",
  "elk.layered.nodePlacement.strategy": "NETWORK_SIMPLEX",
};

interface ViewOptions {
  /** The path of the state that always stays open; "" if there is none. */
  readonly role: string;

  /** Whether the viewer also shows the chart beside others. */
  readonly standsBeside: boolean;
}

/**
 * Returns the overview, which has all states and may be longer than a screen. It is followed by the
 * viewer's layouts for each way to close boxes.
 */
export async function placeView(
  whole: DrawnChart,
  { role, standsBeside }: ViewOptions,
): Promise<Placed[]> {
  const overview = await placeLegibly(whole, whole, FULL);
  const layouts = [overview];
  const isWide = standsBeside || role !== "" || overview.width > 4 * overview.height;

  // A tall overview is not first tried from left to right, so that states stay near their places
  // when a box is closed.
  const similar = overview.height > overview.width / 2 ? FULL.slice(1) : FULL;

  for (const closed of waysToClose(stateAt(whole.root, role))) {
    const figure = withClosedStates(whole, closed);
    if (closed.length > 0) layouts.push(await placeLegibly(figure, whole, similar));
    if (isWide) layouts.push(await placeLegibly(figure, whole, NARROW));
  }
  return layouts;
}

/**
 * Returns the first layout that fits a page and has no flaws. Otherwise it returns the narrowest of
 * those with the fewest flaws: the build must not fail for the sake of a picture, and a test
 * reports flaws.
 */
async function placeLegibly(
  figure: DrawnChart,
  whole: DrawnChart,
  arrangements: readonly Arrangement[],
) {
  const tried: Placed[] = [];
  for (const arrangement of arrangements) {
    const placed = await arrange(figure, whole, arrangement);
    if (placed.width <= PAGE_WIDTH && findFlaws(placed).length === 0) return placed;
    tried.push(placed);
  }
  return tried.sort((a, b) => findFlaws(a).length - findFlaws(b).length || a.width - b.width)[0]!;
}

/** @param whole the chart of which `figure` may hide some states */
async function arrange(
  figure: DrawnChart,
  whole: DrawnChart,
  { direction, label, wording }: Arrangement,
): Promise<Placed> {
  const all = statesIn(figure.root);
  const shown = mergeEdges(figure.edges.map((edge) => toInitial(figure, edge)));
  const back = backEdges(shown, all);
  const nodes = new Map<string, ElkNode & { children: ElkNode[]; edges: ElkExtendedEdge[] }>();
  const drawn = new Map<string, { readonly edge: DrawnEdge; readonly content: Content }>();
  const leafNode = (id: string, width: number, height: number): ElkNode => ({ id, width, height });

  const nodeOf = (state: DrawnState, depth: number): ElkNode => {
    const { width, height } = textOf(state, wording);
    if (state.children.length === 0) return leafNode(`state ${state.path}`, width, height);

    const top = depth === 0 ? 4 : BOX_HEIGHT + 2;
    const side = depth === 0 ? 4 : 7;
    const node = {
      id: `state ${state.path}`,
      children: [] as ElkNode[],
      edges: [] as ElkExtendedEdge[],
      layoutOptions: {
        ...SPACING,
        "elk.direction": direction,
        "elk.padding": `[top=${top},left=${side},bottom=${side},right=${side}]`,
        "elk.nodeSize.constraints": "MINIMUM_SIZE",
        // In a joint layout from the top down, ELK rotates the figure but not this option.
        "elk.nodeSize.minimum": direction === "DOWN" ? `(0,${width})` : `(${width},0)`,
      },
    };
    nodes.set(state.path, node);

    // Beside its children, a box has a dot that points to the initial state, and a marker at which
    // the transitions begin that apply anywhere in the box.
    for (const target of state.initial) {
      node.children.push(leafNode(`dot ${state.path}`, 8, 8));
      node.edges.push({
        id: `initial ${state.path}`,
        sources: [`dot ${state.path}`],
        targets: [`state ${target}`],
      });
    }
    if (shown.some((edge) => isInward(edge) && edge.from === state.path)) {
      node.children.push(
        leafNode(`anywhere ${state.path}`, Math.ceil(widthOf(ANYWHERE, "note")) + 14, 20),
      );
    }

    node.children.push(...state.children.map((child) => nodeOf(child, depth + 1)));
    return node;
  };
  const root = nodeOf(figure.root, 0);

  for (const [index, edge] of shown.entries()) {
    const content = labelOf(whole, edge, label, wording);

    // Edges that point up are passed to ELK in reverse, so that its graph has no cycles.
    const ends = [`${isInward(edge) ? "anywhere" : "state"} ${edge.from}`, `state ${edge.to}`];
    const [source, target] = back.has(edge) ? ends.reverse() : ends;

    const layoutOptions = { "elk.edgeLabels.inline": "true", "elk.edgeLabels.placement": "CENTER" };
    const labels = [
      {
        id: `label ${index}`,
        text: " ",
        width: content.width,
        height: content.height,
        layoutOptions,
      },
    ];

    drawn.set(`edge ${index}`, { edge, content });
    nodes
      .get(commonParent(edge))
      ?.edges.push({ id: `edge ${index}`, sources: [source!], targets: [target!], labels });
  }

  const layoutOptions = {
    "elk.hierarchyHandling": "INCLUDE_CHILDREN",
    "elk.json.shapeCoords": "ROOT",
    "elk.json.edgeCoords": "ROOT",
  };
  const graph: ElkNode = await elk.layout(root, { layoutOptions });

  // The ids of ELK's nodes and edges say what each of them stands for.
  const states: PlacedState[] = [];
  const edges: PlacedEdge[] = [];
  const dots: Rect[] = [];
  const anywhere: Rect[] = [];
  const visit = (node: ElkNode, depth: number): void => {
    const state = all.find(({ path }) => node.id === `state ${path}`);
    if (state === undefined) {
      const markers = node.id.startsWith("dot") ? dots : anywhere;
      markers.push(rectOf(node));
    } else if (depth > 0) {
      states.push({ ...rectOf(node), state, depth, content: textOf(state, wording) });
    }

    for (const { id, sections = [], labels: [label] = [] } of node.edges ?? []) {
      const known = drawn.get(id);
      const points = sections.flatMap(({ startPoint, bendPoints = [], endPoint }) => [
        startPoint,
        ...bendPoints,
        endPoint,
      ]);
      edges.push({
        edge: known?.edge,
        points: known && back.has(known.edge) ? points.reverse() : points,
        label: known && label && { ...rectOf(label), content: known.content },
      });
    }

    for (const child of node.children ?? []) visit(child, depth + 1);
  };
  visit(graph, 0);

  return {
    width: Math.ceil(graph.width ?? 0),
    height: Math.ceil(graph.height ?? 0),
    states,
    edges,
    dots,
    anywhere,
  };
}

function rectOf({ x = 0, y = 0, width = 0, height = 0 }: Partial<Rect>): Rect {
  return { x, y, width, height };
}

/** Whether the edge leads from a state to one of its own descendants. */
function isInward({ from, to }: DrawnEdge): boolean {
  return isWithin(to, from);
}

/** The innermost state that contains both ends. */
function commonParent(edge: DrawnEdge): string {
  if (isInward(edge)) return edge.from;

  const from = edge.from.split(".");
  const to = edge.to.split(".");
  const firstDifference = from.findIndex((name, depth) => name !== to[depth]);
  return from.slice(0, firstDifference).join(".");
}

/** An arrow to an ancestor of its source is drawn to that ancestor's initial state. */
function toInitial(figure: DrawnChart, edge: DrawnEdge): DrawnEdge {
  const [initial] = stateAt(figure.root, edge.to).initial;
  return isWithin(edge.from, edge.to) && initial !== undefined
    ? toInitial(figure, { ...edge, to: initial })
    : edge;
}
