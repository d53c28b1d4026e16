/**
 * Lays out the detailed picture of a chart with ELK, the Eclipse Layout Kernel. It turns states
 * into nested nodes with the size of their text, and reads back where ELK has placed the boxes,
 * lines and labels. All coordinates are in px, from the top left corner of the picture.
 */
import type { ElkExtendedEdge, ElkNode, ElkPoint } from "elkjs/lib/elk-api.js";
import { type Emphasis, isWithin } from "../../src/web/viewer/chart-data.ts";
import { ANYWHERE } from "../../src/web/viewer/picture.tsx";
import type { DrawnChart, DrawnEdge, DrawnState } from "./chart-model.ts";
import { BOX_PADDING, type Content, labelContent, stateContent } from "./content.ts";
import type { Coverage } from "./coverage.ts";
import { backEdges } from "./direction.ts";
import { layOut } from "./elk.ts";
import { widthOf } from "./text.ts";

export interface Rect {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

export interface PlacedState extends Rect, Emphasis {
  readonly state: DrawnState;
  readonly depth: number;
  readonly content: Content;

  /** A taller part of the box, at its right side (overview/side-by-side.ts). */
  readonly wing?: Rect;
}

export interface PlacedEdge extends Emphasis {
  /** Undefined for the arrow from an initial dot. */
  readonly edge: DrawnEdge | undefined;
  readonly points: readonly ElkPoint[];
  readonly label: (Rect & { readonly content: Content }) | undefined;

  /** Whether the arrow ends beside its state, at its label. */
  readonly isShort?: true;
}

/** A finished layout. The overviews (overview/) have the same shape. */
export interface Placed {
  readonly width: number;
  readonly height: number;
  readonly states: readonly PlacedState[];

  /** The dots that point to initial states. */
  readonly dots: readonly Rect[];

  /**
   * Start points of transitions from a state to its own descendants, which apply in any of its
   * states. In an overview they have text.
   */
  readonly anywhere: readonly (Rect & { readonly content?: Content })[];

  readonly edges: readonly PlacedEdge[];

  /** The text above an overview. */
  readonly caption?: Rect & { readonly content: Content };
}

/** Maximum widths of text in px. */
const WIDTHS = { box: 240, label: 200 };

const DOT_SIZE = 14;
const MARGIN = 16;

const OPTIONS: Readonly<Record<string, string>> = {
  "elk.algorithm": "layered",
  "elk.direction": "DOWN",
  "elk.hierarchyHandling": "INCLUDE_CHILDREN",
  "elk.edgeRouting": "ORTHOGONAL",
  "elk.json.shapeCoords": "ROOT",
  "elk.json.edgeCoords": "ROOT",
  "elk.spacing.nodeNode": "24",
  "elk.spacing.edgeNode": "14",
  "elk.spacing.edgeEdge": "12",
  "elk.spacing.edgeLabel": "4",
  "elk.layered.spacing.nodeNodeBetweenLayers": "28",
  "elk.layered.spacing.edgeNodeBetweenLayers": "14",
  "elk.layered.spacing.edgeEdgeBetweenLayers": "12",
  "elk.layered.nodePlacement.strategy": "NETWORK_SIMPLEX",
  "elk.layered.thoroughness": "5",
  "elk.padding": `[top=${MARGIN},left=${MARGIN},bottom=${MARGIN},right=${MARGIN}]`,
};

/**
 * Runs the layout twice: the heading of a box with children is first wrapped like other text, then
 * to the width that the children need.
 */
export async function place(figure: DrawnChart, coverage: Coverage): Promise<Placed> {
  const first = await arrange(figure, coverage, () => WIDTHS.box);
  const room = new Map(
    first.states.map(({ state, width }) => [state.path, width - 2 * BOX_PADDING]),
  );
  return arrange(figure, coverage, (path) => Math.max(WIDTHS.box, room.get(path) ?? 0));
}

/** @param headerWidth gives the width to which the heading of a box with children is wrapped */
async function arrange(
  figure: DrawnChart,
  coverage: Coverage,
  headerWidth: (path: string) => number,
): Promise<Placed> {
  const states = new Map<string, { state: DrawnState; depth: number; content: Content }>();
  const labels = new Map<string, DrawnLabel>();
  const edges: ElkExtendedEdge[] = [];
  const fromAnywhere = new Set(figure.edges.filter(isInward).map(({ from }) => from));

  const nodeOf = (state: DrawnState, depth: number): ElkNode => {
    const id = `state ${state.path}`;
    const isLeaf = state.children.length === 0;
    const content = stateContent(state, isLeaf ? WIDTHS.box : headerWidth(state.path), coverage);
    states.set(id, { state, depth, content });
    if (isLeaf) return { id, width: Math.max(content.width, 90), height: content.height + 4 };

    const children: ElkNode[] = [];
    if (fromAnywhere.has(state.path)) children.push(anywhereNode(state.path));
    for (const target of state.initial) {
      children.push(dotNode(state.path));
      edges.push(initialEdge(state.path, target));
    }
    children.push(...state.children.map((child) => nodeOf(child, depth + 1)));

    return {
      id,
      children,
      layoutOptions: {
        "elk.padding": `[top=${content.height + 14},left=14,bottom=14,right=14]`,
        "elk.nodeSize.constraints": "MINIMUM_SIZE",
        // The height comes first: for "top-down", ELK rotates the figure but not this option.
        "elk.nodeSize.minimum": `(${content.height},${content.width})`,
      },
    };
  };
  const roots = [nodeOf(figure.root, 0)];
  const back = backEdges(
    figure.edges,
    [...states.values()].map(({ state }) => state),
  );

  for (const [index, edge] of figure.edges.entries()) {
    const content = labelContent(edge, WIDTHS.label, coverage);
    const source = isInward(edge) ? `anywhere ${edge.from}` : `state ${edge.from}`;
    const target = `state ${edge.to}`;

    // ELK decides about directions only if there are cycles. Edges that point up are passed in
    // reverse, so that there are none.
    const isReversed = back.has(edge);
    labels.set(`edge ${index}`, { edge, content, isReversed });
    edges.push(
      isReversed
        ? labelledEdge(index, target, source, content)
        : labelledEdge(index, source, target, content),
    );
  }

  const graph = await layOut({ id: "figure", children: roots, edges }, OPTIONS);
  return collect(graph, states, labels);
}

/** Whether the edge leads from a state to one of its own descendants. */
function isInward({ from, to }: DrawnEdge): boolean {
  return from !== to && isWithin(to, from);
}

/** Puts a node into the top layer of its box. */
const FIRST = { "elk.layered.layering.layerConstraint": "FIRST" };

function anywhereNode(path: string): ElkNode {
  return {
    id: `anywhere ${path}`,
    width: Math.ceil(widthOf(ANYWHERE, "note")) + 20,
    height: 24,
    layoutOptions: FIRST,
  };
}

function dotNode(path: string): ElkNode {
  return { id: `dot ${path}`, width: DOT_SIZE, height: DOT_SIZE, layoutOptions: FIRST };
}

function initialEdge(path: string, target: string): ElkExtendedEdge {
  const layoutOptions = { "elk.layered.priority.straightness": "10" };
  return {
    id: `initial ${path}`,
    sources: [`dot ${path}`],
    targets: [`state ${target}`],
    layoutOptions,
  };
}

function labelledEdge(
  index: number,
  source: string,
  target: string,
  { width, height }: Content,
): ElkExtendedEdge {
  const layoutOptions = { "elk.edgeLabels.inline": "true", "elk.edgeLabels.placement": "CENTER" };
  return {
    id: `edge ${index}`,
    sources: [source],
    targets: [target],
    labels: [{ id: `label ${index}`, text: " ", width, height, layoutOptions }],
  };
}

interface DrawnLabel {
  readonly edge: DrawnEdge;
  readonly content: Content;

  /** Whether the edge was passed to ELK from target to source. */
  readonly isReversed: boolean;
}

type States = ReadonlyMap<string, { state: DrawnState; depth: number; content: Content }>;
type Labels = ReadonlyMap<string, DrawnLabel>;

/** Reads ELK's result. The ids of its nodes and edges say what each of them stands for. */
function collect(graph: ElkNode, states: States, labels: Labels): Placed {
  const placed: PlacedState[] = [];
  const dots: Rect[] = [];
  const anywhere: Rect[] = [];

  const visit = (node: ElkNode): void => {
    const rect = rectOf(node);
    const known = states.get(node.id);
    if (known !== undefined) {
      placed.push({ ...rect, ...known });
    } else if (node.id.startsWith("dot ")) {
      dots.push(rect);
    } else {
      anywhere.push(rect);
    }
    for (const child of node.children ?? []) visit(child);
  };
  for (const child of graph.children ?? []) visit(child);

  return {
    width: Math.ceil(graph.width ?? 0),
    height: Math.ceil(graph.height ?? 0),
    states: placed,
    dots,
    anywhere,
    edges: (graph.edges ?? []).map((edge) => placedEdge(edge, labels)),
  };
}

function placedEdge(edge: ElkExtendedEdge, labels: Labels): PlacedEdge {
  const points = (edge.sections ?? []).flatMap(({ startPoint, bendPoints, endPoint }) => [
    startPoint,
    ...(bendPoints ?? []),
    endPoint,
  ]);

  const drawn = labels.get(edge.id);
  const [label] = edge.labels ?? [];
  return {
    edge: drawn?.edge,
    points: drawn?.isReversed ? points.reverse() : points,
    label:
      drawn === undefined || label === undefined
        ? undefined
        : { ...rectOf(label), content: drawn.content },
  };
}

function rectOf({ x = 0, y = 0, width = 0, height = 0 }: Partial<Rect>): Rect {
  return { x, y, width, height };
}
