/** Chooses which of a view's layouts a pane shows. */
import { isWithin, type Layout, type View } from "./atlas.ts";
import { isOpen } from "./picture.tsx";

export interface Size {
  readonly width: number;
  readonly height: number;
}

/** Below this scale, text is hard to read. */
const LEGIBLE = 0.85;
/** A small chart is not enlarged further. */
const LARGEST = 1.3;

/** The scale at which the whole layout is seen. */
export function scaleToFit(layout: Layout, room: Size): number {
  return Math.min(LARGEST, room.width / layout.width, room.height / layout.height);
}

/** The same if that is legible. Otherwise only the whole width is seen. */
export function scaleToRead(layout: Layout, room: Size): number {
  const whole = scaleToFit(layout, room);
  return whole >= LEGIBLE ? whole : Math.min(1, room.width / layout.width);
}

export function canOpen({ layouts }: View, path: string): boolean {
  return layouts.some(({ boxes }) => boxes.some((box) => box.path === path && isOpen(box)));
}

export function canClose({ layouts }: View, path: string): boolean {
  return layouts.some(({ boxes }) =>
    boxes.some((box) => box.path === path && box.shape === "closed"),
  );
}

export function closedIn({ boxes }: Layout): string[] {
  return boxes.filter(({ shape }) => shape === "closed").map(({ path }) => path);
}

/** `closed` without the boxes that hide one of the states. */
export function revealing(closed: readonly string[], states: readonly string[]): string[] {
  return closed.filter((box) => !states.some((state) => state !== box && isWithin(state, box)));
}

/**
 * The layout in which these boxes are closed and all others open. Of several, the first that is
 * legible in `room`, if given.
 */
export function layoutWith(view: View, closed: readonly string[], room: Size | null): Layout {
  const agrees = ({ boxes }: Layout): boolean =>
    boxes.every(
      ({ path, shape }) => (shape === "closed") === closed.includes(path) || !canToggle(path),
    );
  const canToggle = (path: string): boolean => canOpen(view, path) && canClose(view, path);
  const agreeing = view.layouts.filter(agrees);
  return room === null ? (agreeing[0] as Layout) : firstLegible(agreeing, room);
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
  const showing = view.layouts.filter((layout) => !hides(layout));
  return firstLegible(
    showing.sort((a, b) => b.boxes.length - a.boxes.length),
    room,
  );
}

function firstLegible(layouts: readonly Layout[], room: Size): Layout {
  return (
    layouts.find((layout) => scaleToFit(layout, room) >= LEGIBLE) ??
    layouts.reduce((best, layout) =>
      scaleToFit(layout, room) > scaleToFit(best, room) ? layout : best,
    )
  );
}
