/** Lays a chart out: for one screen of the viewer, and with its actions for a page. It tries several arrangements. */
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
const SCREEN = { width: 1280, height: 720 };
/** A role shows all its states, even if the viewer must shrink them. */
const ROOM_OF_ROLE = { width: 1600, height: 900 };
/** The height in px that is left below the viewer's bar. */
const VIEWER_HEIGHT = 684;

type Direction = "DOWN" | "RIGHT";

interface Arrangement {
  /**
   * By depth. With one, all levels are laid out together. With several, each box is laid out by itself, and an arrow
   * that leaves it begins at its border, with a label that names its source.
   */
  readonly directions: readonly Direction[];
  /** Widest label in px. Longer names of events are broken after an underscore. */
  readonly label: number;
  /** The same between the outermost states, if it differs. */
  readonly outerLabel?: number;
  /** Whether only the arrows between the outermost states name their guards. */
  readonly terse?: true;
  readonly wording?: Wording;
}

/** The plainer ones first. */
const ARRANGEMENTS: readonly Arrangement[] = [
  { directions: ["RIGHT"], label: 190 },
  { directions: ["DOWN"], label: 190 },
  { directions: ["DOWN", "DOWN"], label: 190 },
  { directions: ["DOWN", "RIGHT", "DOWN"], label: 125, outerLabel: 900, terse: true },
  { directions: ["DOWN"], label: 400, terse: true },
  { directions: ["RIGHT", "DOWN"], label: 110 },
  { directions: ["RIGHT", "DOWN", "RIGHT", "DOWN"], label: 125 },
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

/** For a role or a wide chart that stands beside others, or in a column of a page. */
const NARROW: Arrangement = { directions: ["DOWN", "DOWN"], label: 125, outerLabel: 250, terse: true };

/**
 * The overview, then a layout for each other way to close boxes, for the viewer. They have the overview's arrangement
 * where that is legible, so that states stay near their places when a box is opened.
 * @param role path of the state that stays open; "" if there is none
 * @throws Error if no overview fits the screen, or no arrangement is legible
 */
export async function placeView(whole: DrawnChart, role: string): Promise<Placed[]> {
  const overview = await placeOverview(whole, role === "" ? SCREEN : ROOM_OF_ROLE);
  const layouts = [overview.placed];
  const isWide = role !== "" || overview.placed.width > 4 * overview.placed.height;
  for (const closed of waysToClose(stateAt(whole.root, role))) {
    const figure = closing(whole, closed);
    if (String(closed) !== String(overview.closed))
      layouts.push(await placeLegibly(figure, whole, [overview.arrangement, ...ARRANGEMENTS]));
    if (isWide) layouts.push(await placeLegibly(figure, whole, [NARROW, ...ARRANGEMENTS]));
  }
  return layouts;
}

/** For a page, which can be long: no box is closed for want of room, and every arrow begins and ends at its own states. */
export async function placeInFull(whole: DrawnChart): Promise<Placed> {
  const tried: Placed[] = [];
  for (const [direction, label] of [
    ["RIGHT", 190],
    ["DOWN", 200],
    ["DOWN", 140],
    ["RIGHT", 110],
  ] as const)
    tried.push(await arrange(whole, whole, { directions: [direction], label, wording: "actions" }));
  const legible = tried.filter((placed) => flaws(placed).length === 0);
  return legible.find(({ width }) => width <= PAGE_WIDTH) ?? legible.sort((a, b) => a.width - b.width)[0] ?? tried[0]!;
}

/** If no arrangement fits the screen, it closes the innermost boxes and tries again. */
async function placeOverview(whole: DrawnChart, room: typeof SCREEN) {
  const depthOf = ({ path }: DrawnState): number => (path === "" ? 0 : path.split(".").length);
  const states = statesIn(whole.root);
  for (let depth = Math.max(...states.map(depthOf)); depth > 0; depth--) {
    const closed = states.filter((it) => it.children.length > 0 && depthOf(it) === depth).map(({ path }) => path);
    const fitting = [];
    for (const arrangement of ARRANGEMENTS) {
      const placed = await arrange(closing(whole, closed), whole, arrangement);
      const [flaw] = flaws(placed);
      if (placed.width > room.width || placed.height > room.height || flaw !== undefined) continue;
      if (placed.width <= SCREEN.width && placed.height <= VIEWER_HEIGHT) return { placed, arrangement, closed };
      fitting.push({ placed, arrangement, closed });
    }
    if (fitting[0] !== undefined) return fitting[0];
  }
  // The build must not fail for the sake of a picture. A test reports it.
  return { placed: await arrange(whole, whole, NARROW), arrangement: NARROW, closed: [] };
}

async function placeLegibly(figure: DrawnChart, whole: DrawnChart, arrangements: readonly Arrangement[]) {
  for (const arrangement of arrangements) {
    const placed = await arrange(figure, whole, arrangement);
    if (flaws(placed).length === 0) return placed;
  }
  return arrange(figure, whole, NARROW);
}

async function arrange(
  figure: DrawnChart,
  whole: DrawnChart,
  { directions, label, outerLabel = label, terse, wording = "guards" }: Arrangement,
): Promise<Placed> {
  const isFlat = directions.length === 1;
  const all = statesIn(figure.root);
  const shown = merged(
    figure.edges.map((edge) => (isFlat ? toInitial(figure, edge) : lifted(toInitial(figure, edge)))),
  );
  const back = backEdges(shown, all);
  const nodes = new Map<string, ElkNode & { children: ElkNode[]; edges: ElkExtendedEdge[] }>();
  const drawn = new Map<string, { readonly edge: DrawnEdge; readonly content: Content }>();
  const marker = (id: string, width: number, height: number): ElkNode => ({ id, width, height });

  const nodeOf = (state: DrawnState, depth: number): ElkNode => {
    const { width, height } = textOf(state, wording);
    if (state.children.length === 0) return marker(`state ${state.path}`, width, height);
    const [top, side] = depth === 0 ? [4, 4] : [BOX_HEIGHT + 2, 7];
    const direction = directions[Math.min(depth, directions.length - 1)] as string;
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
        "elk.nodeSize.minimum": isFlat && direction === "DOWN" ? `(0,${width})` : `(${width},0)`,
      },
    };
    nodes.set(state.path, node);
    for (const target of state.initial) {
      node.children.push(marker(`dot ${state.path}`, 8, 8));
      node.edges.push({ id: `initial ${state.path}`, sources: [`dot ${state.path}`], targets: [`state ${target}`] });
    }
    if (shown.some((edge) => isInward(edge) && edge.from === state.path))
      node.children.push(marker(`anywhere ${state.path}`, Math.ceil(widthOf(ANYWHERE, "note")) + 14, 20));
    node.children.push(...state.children.map((child) => nodeOf(child, depth + 1)));
    return node;
  };
  const root = nodeOf(figure.root, 0);

  for (const [index, edge] of shown.entries()) {
    const leavesRole = directions.length > 1 && !edge.from.includes(".");
    const content = labelOf(whole, edge, leavesRole ? outerLabel : label, terse && !leavesRole ? "events" : wording);
    const ends = [`${isInward(edge) ? "anywhere" : "state"} ${edge.from}`, `state ${edge.to}`];
    const [source, target] = back.has(edge) ? ends.reverse() : ends;
    const layoutOptions = { "elk.edgeLabels.inline": "true", "elk.edgeLabels.placement": "CENTER" };
    const labels = [{ id: `label ${index}`, text: " ", width: content.width, height: content.height, layoutOptions }];
    drawn.set(`edge ${index}`, { edge, content });
    nodes.get(commonParent(edge))?.edges.push({ id: `edge ${index}`, sources: [source!], targets: [target!], labels });
  }

  const layoutOptions = {
    "elk.hierarchyHandling": isFlat ? "INCLUDE_CHILDREN" : "SEPARATE_CHILDREN",
    "elk.json.shapeCoords": "ROOT",
    "elk.json.edgeCoords": "ROOT",
  };
  const graph: ElkNode = await elk.layout(root, { layoutOptions });

  const [states, edges, dots, anywhere]: [PlacedState[], PlacedEdge[], Rect[], Rect[]] = [[], [], [], []];
  const visit = (node: ElkNode, depth: number): void => {
    const state = all.find(({ path }) => node.id === `state ${path}`);
    if (state === undefined) (node.id.startsWith("dot") ? dots : anywhere).push(rectOf(node));
    else if (depth > 0) states.push({ ...rectOf(node), state, depth, content: textOf(state, wording) });
    for (const { id, sections = [], labels: [label] = [] } of node.edges ?? []) {
      const known = drawn.get(id);
      const points = sections.flatMap((it) => [it.startPoint, ...(it.bendPoints ?? []), it.endPoint]);
      edges.push({
        edge: known?.edge,
        points: known && back.has(known.edge) ? points.reverse() : points,
        label: known && label && { ...rectOf(label), content: known.content },
      });
    }
    for (const child of node.children ?? []) visit(child, depth + 1);
  };
  visit(graph, 0);
  return { width: Math.ceil(graph.width ?? 0), height: Math.ceil(graph.height ?? 0), states, edges, dots, anywhere };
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
  const [from, to] = [edge.from.split("."), edge.to.split(".")];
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
  return isWithin(edge.from, edge.to) && initial !== undefined ? toInitial(figure, { ...edge, to: initial }) : edge;
}

/** The same arrow between the two boxes, side by side, that contain its ends. */
function lifted(edge: DrawnEdge): DrawnEdge {
  const parent = commonParent(edge);
  const depth = parent === "" ? 1 : parent.split(".").length + 1;
  const [from, to] = [edge.from, edge.to].map((path) => path.split(".").slice(0, depth).join("."));
  return { ...edge, from: from!, to: to! };
}
