/**
 * Makes a tall overview flat enough for a screen, by moving its tallest phase to the right of the
 * column. ELK cannot do that: it lays out all levels of a figure in one direction.
 *
 * The layout is cut into horizontal bands, and each band is moved as a whole. The arrows that cross
 * a cut, which all point down, get a detour through the gap between the two columns. The box of the
 * role gets a wing, so that it still contains all its phases and no other state.
 */
import type { ElkPoint } from "elkjs/lib/elk-api.js";
import { parentOf } from "../../../src/web/viewer/chart-data.ts";
import type { Placed, PlacedEdge, Rect } from "../layout.ts";

/** In px: the distance between parallel lines, and that of a frame from its content. */
const LANE = 7;
const PADDING = 7;

/** The margin of the picture. */
const MARGIN = 4;

/** The room for the tip of an arrow, and for the heading of the role. */
const ENTRANCE = 14;

type Band = "before" | "phase" | "after" | "belowRole";

const right = ({ x, width }: Rect): number => x + width;
const bottom = ({ y, height }: Rect): number => y + height;

/** @param path an open box that has nothing beside it in `placed` */
export function withPhaseBesideColumn(placed: Placed, path: string): Placed {
  const phase = placed.states.find(({ state }) => state.path === path)!;
  const role = placed.states.find(({ state }) => state.path === parentOf(path))!;

  const bandAt = (y: number): Band => {
    if (y < phase.y) return "before";
    if (y <= bottom(phase)) return "phase";
    return y <= bottom(role) ? "after" : "belowRole";
  };

  // The places at which arrows enter the phase, from right to left.
  const entrances = placed.edges
    .flatMap(({ points }) =>
      points.slice(1).filter(({ y }, at) => bandAt(y) === "phase" && points[at]!.y < phase.y),
    )
    .sort((a, b) => b.x - a.x);
  const lanes = entrances.length * LANE;

  const inColumn = partsOf(placed).filter((part) => part !== role && bandAt(part.y) !== "phase");
  const columnLeft = Math.min(...inColumn.map(({ x }) => x));
  const columnWidth = Math.max(...inColumn.map(right)) - columnLeft;
  const gapLeft = MARGIN + PADDING + columnWidth + 2 * PADDING;

  // The final states move from below the role to the top, since no line leads to them.
  const x = MARGIN + PADDING - columnLeft;
  const finalsHeight = placed.height - bottom(role);
  const phaseTop = MARGIN + lanes + ENTRANCE + PADDING;
  const offsets: Record<Band, ElkPoint> = {
    belowRole: { x, y: -bottom(role) - PADDING },
    before: { x, y: finalsHeight },
    after: { x, y: finalsHeight - phase.height + lanes + LANE },
    phase: { x: gapLeft + lanes - phase.x, y: phaseTop - phase.y },
  };

  const moved = <T extends ElkPoint>(part: T, band = bandAt(part.y)): T => ({
    ...part,
    x: part.x + offsets[band].x,
    y: part.y + offsets[band].y,
  });

  /** The points between the end of one band and the start of the next. */
  const detour = (from: ElkPoint, to: ElkPoint): ElkPoint[] => {
    const isEntering = bandAt(to.y) === "phase";
    const cut = { x: to.x, y: isEntering ? phase.y : bottom(phase) };
    const start = moved(cut, bandAt(from.y));
    const end = moved(cut, bandAt(to.y));

    const lane = isEntering ? entrances.indexOf(to) * LANE : 0;
    const startY = start.y + (isEntering ? lane : LANE);
    const endY = isEntering ? end.y - lanes + lane - LANE : end.y;
    return [
      { x: start.x, y: startY },
      { x: gapLeft + lane, y: startY },
      { x: gapLeft + lane, y: endY },
      { x: end.x, y: endY },
    ];
  };

  const movedEdge = (edge: PlacedEdge): PlacedEdge => ({
    ...edge,
    label: edge.label && moved(edge.label),
    points: edge.points.flatMap((point, at) => {
      const previous = edge.points[at - 1] ?? point;
      const crossesCut = bandAt(previous.y) !== bandAt(point.y);
      return [...(crossesCut ? detour(previous, point) : []), moved(point)];
    }),
  });

  const roleTop = role.y + offsets.before.y;
  const roleBottom = Math.max(
    bottom(role) + offsets.after.y,
    phaseTop + phase.height + LANE + PADDING,
  );
  const wingLeft = gapLeft - PADDING;
  const wingRight = right(moved(phase)) + PADDING;
  const widenedRole = {
    ...role,
    x: MARGIN,
    y: roleTop,
    width: wingLeft - MARGIN,
    height: roleBottom - roleTop,
    wing: { x: wingLeft, y: MARGIN, width: wingRight - wingLeft, height: roleBottom - MARGIN },
  };

  return {
    width: Math.ceil(wingRight + MARGIN),
    height: Math.ceil(roleBottom + MARGIN),
    states: placed.states.map((box) => (box === role ? widenedRole : moved(box))),
    edges: placed.edges.map(movedEdge),
    dots: placed.dots.map((dot) => moved(dot)),
    anywhere: placed.anywhere.map((marker) => moved(marker)),
  };
}

/** All that takes room in a layout. */
function partsOf({ states, edges, dots, anywhere }: Placed): Rect[] {
  const lines = edges.flatMap(({ label, points }) => [
    ...(label === undefined ? [] : [label]),
    ...points.map((point) => ({ ...point, width: 0, height: 0 })),
  ]);
  return [...states, ...lines, ...dots, ...anywhere];
}
