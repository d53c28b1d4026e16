/**
 * Arranges the boxes and arrows of one overview with ELK, the Eclipse Layout Kernel.
 *
 * If the view has a normal way, its states stand in one column. ELK keeps an arrow straight on
 * request, but spreads the ends of all arrows evenly over a box. So it runs twice: the first run
 * finds the order of the ends at each box, and the second gets them at fixed places, with the
 * normal way in the middle.
 */
import type { ElkExtendedEdge, ElkNode, ElkPoint, ElkPort } from "elkjs/lib/elk-api.js";
import { isWithin, parentOf } from "../../../src/web/viewer/chart-data.ts";
import { BOX_HEIGHT } from "../../../src/web/viewer/picture.tsx";
import type { DrawnChart, DrawnState } from "../chart-model.ts";
import type { Content } from "../content.ts";
import { backEdges } from "../direction.ts";
import { layOut } from "../elk.ts";
import { statesIn } from "../figures.ts";
import type { Placed, PlacedEdge, PlacedState, Rect } from "../layout.ts";
import type { Annotations } from "./annotations.ts";
import { arrowsOf, meansGivingUp, normalBoxes, type OverviewArrow } from "./arrows.ts";
import { Labels, type Widths } from "./labels.ts";

export interface Arrangement {
  readonly direction: "DOWN" | "RIGHT";
  readonly widths: Widths;
}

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

/** Bold arrows have larger tips. */
const COLUMN_SPACING = { "elk.layered.spacing.nodeNodeBetweenLayers": "13" };

const ONE_LAYOUT_FOR_ALL_LEVELS = {
  "elk.hierarchyHandling": "INCLUDE_CHILDREN",
  "elk.json.shapeCoords": "ROOT",
  "elk.json.edgeCoords": "ROOT",
};

const STRAIGHT = { "elk.layered.priority.straightness": "1000" };
const LABEL_ON_LINE = { "elk.edgeLabels.inline": "true", "elk.edgeLabels.placement": "CENTER" };

/** Sizes in px. */
const DOT_SIZE = 8;
const SHORT_ARROW_LENGTH = 20;
const MIN_WIDTH_IN_COLUMN = 80;

/** A node of ELK without nodes inside: a box, and at its right side perhaps a short arrow. */
interface Cell {
  /** Undefined for the marker of what applies in any state of a box. */
  readonly state: DrawnState | undefined;
  readonly content: Content;
  readonly boxWidth: number;
  readonly short: { readonly arrow: OverviewArrow; readonly content: Content } | undefined;
}

/** The end of an arrow at a cell, which ELK calls a port. */
interface End {
  readonly id: string;
  readonly side: "NORTH" | "SOUTH";
  readonly isNormal: boolean;
}

interface Link {
  /** Undefined for the arrow from an initial dot. */
  readonly arrow: OverviewArrow | undefined;
  readonly content: Content | undefined;

  /** Whether it was passed to ELK from its target to its source. */
  readonly isReversed: boolean;

  /** The ids of the nodes at which ELK begins and ends it. */
  readonly nodes: readonly [source: string, target: string];
}

/** @param whole the chart of which `figure` may hide some states */
export async function arrange(
  figure: DrawnChart,
  whole: DrawnChart,
  annotations: Annotations,
  { direction, widths }: Arrangement,
): Promise<Placed> {
  const labels = new Labels(figure, whole, annotations, widths);
  const graph = new Graph(figure, annotations, labels, direction);

  const first = await layOut(graph.root, ONE_LAYOUT_FOR_ALL_LEVELS);
  if (!graph.hasColumn) return graph.read(first);

  graph.fixEnds(first);
  return graph.read(await layOut(graph.root, ONE_LAYOUT_FOR_ALL_LEVELS));
}

/** A figure as a graph for ELK. The ids of its nodes and edges say what each stands for. */
class Graph {
  readonly root: ElkNode;

  readonly #annotations: Annotations;
  readonly #labels: Labels;
  readonly #direction: Arrangement["direction"];
  readonly #states: readonly DrawnState[];
  readonly #arrows: readonly OverviewArrow[];
  readonly #column: readonly string[];

  readonly #nodes = new Map<string, ElkNode>();
  readonly #cells = new Map<string, Cell>();
  readonly #ends = new Map<string, End[]>();
  readonly #links = new Map<string, Link>();

  constructor(
    figure: DrawnChart,
    annotations: Annotations,
    labels: Labels,
    direction: Arrangement["direction"],
  ) {
    this.#annotations = annotations;
    this.#labels = labels;
    this.#direction = direction;
    this.#states = statesIn(figure.root);
    this.#arrows = arrowsOf(figure, annotations);
    this.#column = normalBoxes(figure, annotations);

    this.root = this.#addState(figure.root);
    this.#addArrows();
    if (this.hasColumn) this.#hangBelowColumn();
  }

  get hasColumn(): boolean {
    return this.#column.length > 0;
  }

  #addState(state: DrawnState): ElkNode {
    const { path, children, initial } = state;
    const content = this.#labels.ofState(state);
    if (children.length === 0) return this.#addCell(`state ${path}`, state, content, path);

    const top = path === "" ? 4 : BOX_HEIGHT + 2;
    const side = path === "" ? 4 : 7;
    const inner: ElkNode[] = [];
    const node = {
      id: `state ${path}`,
      children: inner,
      edges: [],
      layoutOptions: {
        ...SPACING,
        ...(this.hasColumn && COLUMN_SPACING),
        "elk.direction": this.#direction,
        "elk.padding": `[top=${top},left=${side},bottom=${side},right=${side}]`,
        "elk.nodeSize.constraints": "MINIMUM_SIZE",
        // In a joint layout from the top down, ELK rotates the figure but not this option.
        "elk.nodeSize.minimum":
          this.#direction === "DOWN" ? `(0,${content.width})` : `(${content.width},0)`,
      },
    };
    this.#nodes.set(node.id, node);

    const hasTransitionsFromAnywhere = this.#arrows.some(
      (arrow) => arrow.from === path && (arrow.isShort || isInward(arrow)),
    );
    if (hasTransitionsFromAnywhere || this.#labels.hasReactions(state)) {
      const marker = this.#labels.ofAnywhere(state);
      inner.push(this.#addCell(`anywhere ${path}`, undefined, marker, path));
    }

    inner.push(...children.map((child) => this.#addState(child)));

    // A dot points to the initial state. In a column, the arrows that enter a box do that, so only
    // the chart itself has a dot.
    const [first] = this.hasColumn && initial.length > 0 ? this.#column : initial;
    if (first !== undefined && (!this.hasColumn || path === "")) {
      inner.unshift({ id: `dot ${path}`, width: DOT_SIZE, height: DOT_SIZE });
      const nodes = [`dot ${path}`, `state ${first}`] as const;
      const link = { arrow: undefined, content: undefined, isReversed: false, nodes };
      this.#addLink(path, link, this.hasColumn);
    }
    return node;
  }

  /** @param path the state whose short arrow, if it has one, begins at this cell */
  #addCell(id: string, state: DrawnState | undefined, content: Content, path: string): ElkNode {
    const arrow = this.#arrows.find(({ from, isShort }) => isShort && from === path);
    const short = arrow && { arrow, content: this.#labels.ofArrow(arrow) };
    const boxWidth = Math.max(content.width, this.hasColumn ? MIN_WIDTH_IN_COLUMN : 0);
    this.#cells.set(id, { state, content, boxWidth, short });

    const node: ElkNode = {
      id,
      width: short === undefined ? boxWidth : boxWidth + SHORT_ARROW_LENGTH + short.content.width,
      height: Math.max(content.height, short?.content.height ?? 0),
      ...(this.hasColumn && { ports: [], layoutOptions: { "elk.portConstraints": "FIXED_SIDE" } }),
    };
    this.#nodes.set(id, node);
    return node;
  }

  #addArrows(): void {
    // The normal way is passed first, so that all of its arrows point down.
    const long = this.#arrows.filter(({ isShort }) => !isShort);
    const normal = long.filter(({ way }) => way === "normal");
    const others = long.filter(({ way }) => way !== "normal");
    const back = backEdges([...normal, ...others], this.#states);

    for (const arrow of long) {
      const source = `${isInward(arrow) ? "anywhere" : "state"} ${arrow.from}`;
      const target = `state ${arrow.to}`;

      // Arrows that point up are passed to ELK in reverse, so that its graph has no cycles.
      // Beside a column no line leads to a state that gives up, so that state can stand on top.
      const leadsBackIn = this.hasColumn && meansGivingUp(arrow.from, this.#annotations);
      const isReversed = back.has(arrow) && !leadsBackIn;
      const nodes = isReversed ? ([target, source] as const) : ([source, target] as const);
      const link = { arrow, content: this.#labels.ofArrow(arrow), isReversed, nodes };
      this.#addLink(commonParent(arrow), link, arrow.way === "normal");
    }
  }

  /** @param parent the path of the state in whose box ELK routes it */
  #addLink(parent: string, link: Link, isNormal: boolean): void {
    const id = `link ${this.#links.size}`;
    this.#links.set(id, link);

    const { content, nodes } = link;
    const edge: ElkExtendedEdge = {
      id,
      sources: [this.#addEnd(nodes[0], { id: `${id} source`, side: "SOUTH", isNormal })],
      targets: [this.#addEnd(nodes[1], { id: `${id} target`, side: "NORTH", isNormal })],
      ...(isNormal && { layoutOptions: STRAIGHT }),
    };
    if (content !== undefined) {
      const { width, height } = content;
      edge.labels = [{ id: `${id} label`, text: " ", width, height, layoutOptions: LABEL_ON_LINE }];
    }
    this.#nodes.get(`state ${parent}`)?.edges?.push(edge);
  }

  /** @returns the id at which ELK attaches the edge: the end's, or else the node's */
  #addEnd(nodeId: string, end: End): string {
    const ports = this.#nodes.get(nodeId)?.ports;
    if (ports === undefined) return nodeId;

    ports.push({ id: end.id, width: 0, height: 0, layoutOptions: { "elk.port.side": end.side } });
    this.#ends.set(nodeId, [...(this.#ends.get(nodeId) ?? []), end]);
    return end.id;
  }

  /**
   * ELK would put a cell without arrows beside the first state of its box, which makes the picture
   * wide. An edge that is not drawn puts it below the last state.
   */
  #hangBelowColumn(): void {
    const lowestByBox = new Map<string, string>();

    for (const [id, { state }] of this.#cells) {
      if (this.#ends.has(id)) continue;

      const box = state === undefined ? id.slice("anywhere ".length) : parentOf(state.path);
      const last = this.#column.findLast((path) => isWithin(path, box)) ?? "";
      const above = this.#states.find(
        ({ path }) => path !== "" && parentOf(path) === box && isWithin(last, path),
      );
      if (above === undefined) continue;

      const lowest = this.#deadEndIn(box) ?? above;
      const source = lowestByBox.get(box) ?? `state ${lowest.path}`;
      lowestByBox.set(box, id);
      this.#nodes.get(`state ${box}`)?.edges?.push({
        id: `hidden ${id}`,
        sources: [this.#addEnd(source, { id: `above ${id}`, side: "SOUTH", isNormal: false })],
        targets: [this.#addEnd(id, { id: `top of ${id}`, side: "NORTH", isNormal: false })],
      });
    }
  }

  /** A state beside the column at which lines only end. The room below it is free. */
  #deadEndIn(box: string): DrawnState | undefined {
    const long = this.#arrows.filter(({ isShort }) => !isShort);
    return this.#states.find(
      ({ path }) =>
        parentOf(path) === box &&
        !this.#column.includes(path) &&
        long.some(({ to }) => to === path) &&
        !long.some(({ from }) => from === path),
    );
  }

  /** Fixes the ends at each box in the order of this layout, with the normal way in the middle. */
  fixEnds(layout: ElkNode): void {
    const portsIn = (node: ElkNode): ElkPort[] => [
      ...(node.ports ?? []),
      ...(node.children ?? []).flatMap(portsIn),
    ];
    const xOf = new Map(portsIn(layout).map(({ id, x = 0 }) => [id, x]));

    for (const [id, { boxWidth }] of this.#cells) {
      const node = this.#nodes.get(id) as ElkNode;
      node.layoutOptions = { "elk.portConstraints": "FIXED_POS" };

      for (const side of ["NORTH", "SOUTH"]) {
        const ends = (this.#ends.get(id) ?? [])
          .filter((end) => end.side === side)
          .sort((a, b) => xOf.get(a.id)! - xOf.get(b.id)!);

        for (const [index, share] of sharesOfWidth(ends).entries()) {
          const port = node.ports?.find((candidate) => candidate.id === ends[index]?.id) as ElkPort;
          port.x = share * boxWidth;
          port.y = side === "NORTH" ? 0 : (node.height as number);
        }
      }
    }
  }

  /** Reads where ELK has placed everything. */
  read(layout: ElkNode): Placed {
    const nodesIn = (node: ElkNode): ElkNode[] => [node, ...(node.children ?? []).flatMap(nodesIn)];
    const nodes = nodesIn(layout);

    const boxes = new Map(nodes.map((node) => [node.id, this.#boxOf(node)]));
    const withId = (prefix: string) => nodes.filter(({ id }) => id.startsWith(prefix));

    const states = this.#states.slice(1).map((state): PlacedState => {
      const depth = state.path.split(".").length;
      const box = boxes.get(`state ${state.path}`) as Rect;
      return { ...box, state, depth, content: this.#labels.ofState(state), ...this.#wayOf(state) };
    });

    const anywhere = withId("anywhere ").map(({ id }) => ({
      ...(boxes.get(id) as Rect),
      content: (this.#cells.get(id) as Cell).content,
    }));

    const edges = [
      ...nodes.flatMap((node) => node.edges ?? []).flatMap((it) => this.#longArrow(it, boxes)),
      ...nodes.flatMap(({ id }) => this.#shortArrow(id, boxes.get(id) as Rect)),
    ];

    const { width, height } = rectOf(layout);
    const dots = withId("dot ").map(rectOf);
    return { width: Math.ceil(width), height: Math.ceil(height), states, edges, dots, anywhere };
  }

  #wayOf({ path }: DrawnState): Pick<PlacedState, "way"> {
    if (this.#column.includes(path)) return { way: "normal" };
    return meansGivingUp(path, this.#annotations) ? { way: "givingUp" } : {};
  }

  /** The box of a cell is at its left side, halfway down. */
  #boxOf(node: ElkNode): Rect {
    const rect = rectOf(node);
    const cell = this.#cells.get(node.id);
    if (cell === undefined) return rect;

    const { height } = cell.content;
    return { x: rect.x, y: rect.y + (rect.height - height) / 2, width: cell.boxWidth, height };
  }

  #longArrow(edge: ElkExtendedEdge, boxes: ReadonlyMap<string, Rect>): PlacedEdge[] {
    const link = this.#links.get(edge.id);
    if (link === undefined) return [];

    const points: ElkPoint[] = (edge.sections ?? []).flatMap(
      ({ startPoint, bendPoints = [], endPoint }) => [startPoint, ...bendPoints, endPoint],
    );

    // A cell may be higher than its box, and the line must reach the box.
    const [source, target] = link.nodes.map((id) => this.#ends.has(id) && boxes.get(id));
    if (source) points[0] = { x: points[0]!.x, y: source.y + source.height };
    if (target) points[points.length - 1] = { x: points.at(-1)!.x, y: target.y };

    const { arrow, content, isReversed } = link;
    const [label] = edge.labels ?? [];
    return [
      {
        edge: arrow,
        points: isReversed ? points.reverse() : points,
        label: content && label && { ...rectOf(label), content },
        ...(arrow?.way && { way: arrow.way }),
      },
    ];
  }

  #shortArrow(id: string, box: Rect): PlacedEdge[] {
    const short = this.#cells.get(id)?.short;
    if (short === undefined) return [];

    const { arrow, content } = short;
    const start = { x: box.x + box.width, y: box.y + box.height / 2 };
    const end = { x: start.x + SHORT_ARROW_LENGTH, y: start.y };
    const { width, height } = content;
    const label = { x: end.x, y: end.y - height / 2, width, height, content };
    return [{ edge: arrow, points: [start, end], label, way: "givingUp", isShort: true }];
  }
}

/** Where each end on one side of a box lies, from 0 (left) to 1 (right). */
function sharesOfWidth(ends: readonly End[]): number[] {
  const middle = ends.findIndex(({ isNormal }) => isNormal);
  return ends.map((_, index) => {
    if (middle < 0) return (index + 1) / (ends.length + 1);
    if (index <= middle) return (index + 1) / (middle + 1) / 2;
    return 0.5 + (index - middle) / (ends.length - middle) / 2;
  });
}

function rectOf({ x = 0, y = 0, width = 0, height = 0 }: Partial<Rect>): Rect {
  return { x, y, width, height };
}

/** Whether the arrow leads from a state to one of its own descendants. */
function isInward({ from, to, isShort }: OverviewArrow): boolean {
  return !isShort && isWithin(to, from);
}

/** The innermost state that contains both ends. */
function commonParent(arrow: OverviewArrow): string {
  if (isInward(arrow)) return arrow.from;

  const from = arrow.from.split(".");
  const to = arrow.to.split(".");
  const firstDifference = from.findIndex((name, depth) => name !== to[depth]);
  return from.slice(0, firstDifference).join(".");
}
