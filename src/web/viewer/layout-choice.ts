/**
 * Chooses the drawing that a pane of the viewer shows. The box of a state with states inside can be
 * open or closed, and the build has computed a layout for each combination. `room` is the size of
 * the pane in px.
 */
import { isWithin, type Layout, type View } from "./chart-data.ts";
import { isOpen } from "./picture.tsx";

/** In px. */
export interface Size {
  readonly width: number;
  readonly height: number;
}

/** Below this scale, text is hard to read. */
const MIN_LEGIBLE_SCALE = 0.85;

/** Below this scale, even the names of states are. */
const MIN_RECOGNIZABLE_SCALE = 0.6;

/** A small chart is not enlarged further. */
const MAX_SCALE = 1.3;

/** The scale at which the whole layout is seen. */
export function scaleToFit(layout: Layout, room: Size): number {
  return Math.min(MAX_SCALE, room.width / layout.width, room.height / layout.height);
}

/** Like `scaleToFit` if the text is then legible. Otherwise only the width is made to fit. */
export function scaleToRead(layout: Layout, room: Size): number {
  const fitting = scaleToFit(layout, room);
  return fitting >= MIN_LEGIBLE_SCALE ? fitting : Math.min(1, room.width / layout.width);
}

/** Beside the panel of details, the text stays legible, even if the chart must then be panned. */
export function scaleToInspect(layout: Layout, room: Size): number {
  return Math.max(MIN_LEGIBLE_SCALE, scaleToRead(layout, room));
}

/**
 * For a running chart, in which it matters more to see where the active state lies than to read
 * every label. Like `scaleToRead`, but the whole layout is shown even if its text is small.
 */
export function scaleToFollow(layout: Layout, room: Size): number {
  const fitting = scaleToFit(layout, room);
  return fitting >= MIN_RECOGNIZABLE_SCALE ? fitting : scaleToRead(layout, room);
}

/** Whether any layout of the view shows the inside of this state. */
export function canOpen({ layouts }: View, path: string): boolean {
  return layouts.some(({ boxes }) => boxes.some((box) => box.path === path && isOpen(box)));
}

/** Whether any layout of the view shows this state as a closed box. */
export function canClose({ layouts }: View, path: string): boolean {
  return layouts.some(({ boxes }) =>
    boxes.some((box) => box.path === path && box.shape === "closed"),
  );
}

/** The paths of the closed boxes. */
export function closedIn({ boxes }: Layout): string[] {
  return boxes.filter(({ shape }) => shape === "closed").map(({ path }) => path);
}

/** `closed` without the boxes that hide one of the states. */
export function revealing(closed: readonly string[], states: readonly string[]): string[] {
  return closed.filter((box) => !states.some((state) => state !== box && isWithin(state, box)));
}

/** The boxes that are closed when a view is opened in a pane of its own. */
export function closedAtFirst(view: View, { height }: Size): readonly string[] {
  if (view.closedAtFirst.length > 0) return view.closedAtFirst;

  // The width is left out, because it changes with the panel of details.
  const room = { width: Number.POSITIVE_INFINITY, height };
  return closedIn(view.opensWhole ? layoutShowing(view, [], room) : view.layouts[0]!);
}

/** Of the layouts with these boxes closed, the one for a pane of its own. */
export function layoutForScreen(view: View, closed: readonly string[], room: Size): Layout {
  const matching = layoutsWith(view, closed);
  if (!view.opensWhole) return matching[0]!;

  const flattestFirst = matching.sort((a, b) => a.height - b.height);
  return firstLegible(flattestFirst, { ...room, height: Number.POSITIVE_INFINITY });
}

/** Of the layouts with these boxes closed, the first that is legible in `room`. */
export function layoutWith(view: View, closed: readonly string[], room: Size): Layout {
  return firstLegible(layoutsWith(view, closed), room);
}

/** The layouts in which these boxes are closed and all others open. */
function layoutsWith(view: View, closed: readonly string[]): Layout[] {
  const canToggle = (path: string): boolean => canOpen(view, path) && canClose(view, path);
  const matches = ({ boxes }: Layout): boolean =>
    boxes.every(
      ({ path, shape }) => (shape === "closed") === closed.includes(path) || !canToggle(path),
    );

  return view.layouts.filter(matches);
}

/**
 * The legible layout with the most states that shows `states`. If none is legible, the one with the
 * largest text.
 */
export function layoutShowing(view: View, states: readonly string[], room: Size): Layout {
  const hides = (layout: Layout): boolean => {
    const closed = closedIn(layout).filter((path) => canOpen(view, path));
    return revealing(closed, states).length < closed.length;
  };

  const mostDetailedFirst = view.layouts
    .filter((layout) => !hides(layout))
    .sort((a, b) => b.boxes.length - a.boxes.length);
  return firstLegible(mostDetailedFirst, room);
}

/** The layout with all boxes open that is best to read at this width. */
export function openLayout(view: View, width: number): Layout {
  return layoutWith(view, [], { width, height: Number.POSITIVE_INFINITY });
}

/** The first layout that is legible in `room`, or else the one with the largest text. */
function firstLegible(layouts: readonly Layout[], room: Size): Layout {
  const legible = layouts.find((layout) => scaleToFit(layout, room) >= MIN_LEGIBLE_SCALE);
  if (legible !== undefined) return legible;

  return layouts.reduce((best, layout) =>
    scaleToFit(layout, room) > scaleToFit(best, room) ? layout : best,
  );
}
