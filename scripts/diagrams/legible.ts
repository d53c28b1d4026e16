/**
 * Finds what would make the layout of a chart hard to read: overlaps, truncated text, lines through
 * words. The overviews use it to choose among layouts, and a test to check all pictures.
 */
import type { ElkPoint } from "elkjs/lib/elk-api.js";
import type { Placed, PlacedEdge, PlacedState, Rect } from "./layout.ts";

/** Differences of sizes below this many px are due to rounding. */
const TOLERANCE = 0.01;

/** Returns one sentence for each problem. */
export function findFlaws(placed: Placed): string[] {
  const found: string[] = [];
  const boxes = placed.states.filter(({ state }) => state.children.length === 0);
  const labels = placed.edges.flatMap((edge) =>
    edge.label === undefined ? [] : [{ ...edge.label, edge }],
  );
  const solid = [
    ...boxes.map((box) => ({ rect: box as Rect, name: box.state.path })),
    ...labels.map((label) => ({ rect: label as Rect, name: nameOf(label.edge) })),
    ...[...placed.dots, ...placed.anywhere].map((rect) => ({ rect, name: "a marker" })),
  ];

  for (const [i, a] of solid.entries()) {
    for (const b of solid.slice(i + 1)) {
      if (overlap(a.rect, b.rect)) found.push(`${a.name} overlaps ${b.name}`);
    }
  }

  for (const box of placed.states) {
    const { state, content, width, height } = box;
    if (content.width > width + TOLERANCE) {
      found.push(`the text of ${state.path} is wider than its box`);
    }
    if (content.height > height + TOLERANCE) {
      found.push(`the text of ${state.path} is higher than its box`);
    }

    for (const inner of placed.states.filter((other) => isChild(box, other))) {
      if (!holds(box, inner) && !(box.wing && holds({ ...box, ...box.wing }, inner))) {
        found.push(`${inner.state.path} leaves the box around it, or covers its heading`);
      }
    }
  }

  for (const { content, edge, width, height } of labels) {
    const isCut = content.width > width + TOLERANCE || content.height > height + TOLERANCE;
    if (isCut) found.push(`the label of ${nameOf(edge)} is cut`);
  }

  for (const edge of placed.edges) {
    if (edge.points.length < 2) found.push(`${nameOf(edge)} has no line`);

    const others = [...boxes, ...labels.filter((label) => label.edge !== edge)];
    for (const other of others) {
      const name = "state" in other ? other.state.path : `the label of ${nameOf(other.edge)}`;
      if (crosses(edge.points, other)) found.push(`${nameOf(edge)} runs through ${name}`);
    }
  }

  return found;
}

function nameOf({ edge }: PlacedEdge): string {
  return edge === undefined ? "an initial arrow" : `${edge.from || "(anywhere)"} → ${edge.to}`;
}

function isChild({ state }: PlacedState, inner: PlacedState): boolean {
  return state.children.some(({ path }) => path === inner.state.path);
}

/** Whether the rectangle lies within the box, below its heading. */
function holds(outer: PlacedState, inner: Rect): boolean {
  return (
    inner.x >= outer.x &&
    inner.y >= outer.y + outer.content.height &&
    inner.x + inner.width <= outer.x + outer.width &&
    inner.y + inner.height <= outer.y + outer.height
  );
}

function overlap(a: Rect, b: Rect): boolean {
  return a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;
}

/** Whether an orthogonal line crosses the inside of the rectangle. */
function crosses(points: readonly ElkPoint[], { x, y, width, height }: Rect): boolean {
  const inside = { x: x + 1, y: y + 1, width: width - 2, height: height - 2 };
  return points.slice(1).some((to, index) => {
    const from = points[index] as ElkPoint;
    const left = Math.min(from.x, to.x);
    const top = Math.min(from.y, to.y);
    return overlap(
      { x: left, y: top, width: Math.abs(to.x - from.x), height: Math.abs(to.y - from.y) },
      inside,
    );
  });
}
