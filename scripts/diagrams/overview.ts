/**
 * Lays a chart out, so that every arrow begins and ends at its own states. It tries several
 * arrangements.
 */
import ELK from "elkjs/lib/elk.bundled.js";
import type { ElkExtendedEdge, ElkNode } from "elkjs/lib/elk-api.js";
import { isWithin } from "../../src/web/viewer/atlas.ts";
import { ANYWHERE, BOX_HEIGHT } from "../../src/web/viewer/picture.tsx";
import type { DrawnChart, DrawnEdge, DrawnState } from "./chart-model.ts";
import type { Content } from "./content.ts";
import { backEdges } from "./direction.ts";
import { closing, merged, stateAt, statesIn, waysToClose } from "./figures.ts";
import { labelOf, textOf, type Wording } from "./labels.ts";
import type { Placed, PlacedEdge, PlacedState, Rect } from "./layout.ts";
import { flaws } from "./legible.ts";
import { widthOf } from "./text.ts";

const PAGE_WIDTH = 1100;

interface Arrangement {
  readonly direction: "DOWN" | "RIGHT";
  /** Widest label in px. Longer names of events are broken after an underscore. */
  readonly label: number;
  readonly wording: Wording;
}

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

/**
 * The overview, which has all states and may be longer than a screen. Then, for the viewer, each
 * way to close boxes.
 * @param role path of the state that stays open; "" if there is none
 * @param standsBeside whether the viewer also shows it beside other charts
 */
export async function placeView(
  whole: DrawnChart,
  role: string,
  standsBeside: boolean,
): Promise<Placed[]> {
  const overview = await placeLegibly(whole, whole, FULL);
  const layouts = [overview];
  const isWide = standsBeside || role !== "" || overview.width > 4 * overview.height;
  // States stay near their places when a box is closed.
  const alike = overview.height > overview.width / 2 ? FULL.slice(1) : FULL;
  for (const closed of waysToClose(stateAt(whole.root, role))) {
    const figure = closing(whole, closed);
    if (closed.length > 0) layouts.push(await placeLegibly(figure, whole, alike));
    if (isWide) layouts.push(await placeLegibly(figure, whole, NARROW));
  }
  return layouts;
}

/**
 * The first that fits a page, or the narrowest. The build must not fail for the sake of a picture:
 * a test reports flaws.
 */
async function placeLegibly(
  figure: DrawnChart,
  whole: DrawnChart,
  arrangements: readonly Arrangement[],
) {
  const tried: Placed[] = [];
  for (const arrangement of arrangements) {
    const placed = await arrange(figure, whole, arrangement);
    if (placed.width <= PAGE_WIDTH && flaws(placed).length === 0) return placed;
    tried.push(placed);
  }
  return tried.sort((a, b) => flaws(a).length - flaws(b).length || a.width - b.width)[0]!;
}

async function arrange(
  figure: DrawnChart,
  whole: DrawnChart,
  { direction, label, wording }: Arrangement,
): Promise<Placed> {
  const all = statesIn(figure.root);
  const shown = merged(figure.edges.map((edge) => toInitial(figure, edge)));
  const back = backEdges(shown, all);
  const nodes = new Map<string, ElkNode & { children: ElkNode[]; edges: ElkExtendedEdge[] }>();
  const drawn = new Map<string, { readonly edge: DrawnEdge; readonly content: Content }>();
  const marker = (id: string, width: number, height: number): ElkNode => ({ id, width, height });

  const nodeOf = (state: DrawnState, depth: number): ElkNode => {
    const { width, height } = textOf(state, wording);
    if (state.children.length === 0) return marker(`state ${state.path}`, width, height);
    const [top, side] = depth === 0 ? [4, 4] : [BOX_HEIGHT + 2, 7];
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
    for (const target of state.initial) {
      node.children.push(marker(`dot ${state.path}`, 8, 8));
      node.edges.push({
        id: `initial ${state.path}`,
        sources: [`dot ${state.path}`],
        targets: [`state ${target}`],
      });
    }
    if (shown.some((edge) => isInward(edge) && edge.from === state.path)) {
      node.children.push(
        marker(`anywhere ${state.path}`, Math.ceil(widthOf(ANYWHERE, "note")) + 14, 20),
      );
    }
    node.children.push(...state.children.map((child) => nodeOf(child, depth + 1)));
    return node;
  };
  const root = nodeOf(figure.root, 0);

  for (const [index, edge] of shown.entries()) {
    const content = labelOf(whole, edge, label, wording);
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

  const states: PlacedState[] = [];
  const edges: PlacedEdge[] = [];
  const dots: Rect[] = [];
  const anywhere: Rect[] = [];
  const visit = (node: ElkNode, depth: number): void => {
    const state = all.find(({ path }) => node.id === `state ${path}`);
    if (state === undefined) {
      (node.id.startsWith("dot") ? dots : anywhere).push(rectOf(node));
    } else if (depth > 0) {
      states.push({ ...rectOf(node), state, depth, content: textOf(state, wording) });
    }
    for (const { id, sections = [], labels: [label] = [] } of node.edges ?? []) {
      const known = drawn.get(id);
      const points = sections.flatMap((it) => [
        it.startPoint,
        ...(it.bendPoints ?? []),
        it.endPoint,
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

function isInward({ from, to }: DrawnEdge): boolean {
  return isWithin(to, from);
}

/** The innermost state that contains both ends. */
function commonParent(edge: DrawnEdge): string {
  if (isInward(edge)) return edge.from;
  const from = edge.from.split(".");
  const to = edge.to.split(".");
  return from
    .slice(
      0,
      from.findIndex((name, depth) => name !== to[depth]),
    )
    .join(".");
}

/** An arrow to a state around its source leads to where that state begins. */
function toInitial(figure: DrawnChart, edge: DrawnEdge): DrawnEdge {
  const [initial] = stateAt(figure.root, edge.to).initial;
  return isWithin(edge.from, edge.to) && initial !== undefined
    ? toInitial(figure, { ...edge, to: initial })
    : edge;
}
