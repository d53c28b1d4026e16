/** One view of a chart. The reader zooms and pans it, and opens and closes its boxes. */
import { select } from "d3-selection";
import { zoom, zoomIdentity, zoomTransform } from "d3-zoom";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import {
  type Area,
  type Arrow,
  type Box,
  type Chart,
  isWithin,
  type Transition,
  type View,
} from "./atlas.ts";
import {
  canClose,
  canOpen,
  closedIn,
  layoutShowing,
  layoutWith,
  revealing,
  type Size,
  scaleToFit,
  scaleToRead,
} from "./layout-choice.ts";
import { isOpen, Picture } from "./picture.tsx";

/** A state, or the transitions of an arrow. */
export type Subject = { readonly state: string } | { readonly transitions: readonly Transition[] };

export interface PaneProps {
  readonly view: View;
  readonly chart: Chart;
  /** The innermost states of a running chart, and those that the reader has walked to. */
  readonly active: readonly string[];
  readonly walked: readonly string[];
  readonly selected: Subject | null;
  /** The transitions that take what another pane has sent. */
  readonly marked: readonly Transition[];
  /**
   * Whether it closes boxes by itself to keep the text legible. Otherwise it begins with the
   * overview.
   */
  readonly isCramped: boolean;
  /** Whether the wheel scrolls the page instead of the chart. With Ctrl it zooms. */
  readonly scrolls: boolean;
  choose(subject: Subject): void;
}

const ZOOM_STEP = 1.3;
const PAN_PX = 60;

export function Pane({
  view,
  chart,
  active,
  walked,
  selected,
  marked,
  isCramped,
  scrolls,
  choose,
}: PaneProps) {
  const svg = useRef<SVGSVGElement>(null);
  const room = useSize(svg);
  const chosen = selected !== null && "transitions" in selected ? selected.transitions : [];
  const chosenState = selected !== null && "state" in selected ? [selected.state] : [];
  const single = chosen.length === 1 ? chosen : [];
  const wanted = [
    ...active,
    ...walked,
    ...chosenState,
    ...[...single, ...marked].map(({ from }) => from),
  ];
  // A box that the reader has closed stays closed until something else in it must be seen.
  const [byHand, setByHand] = useState<{
    readonly closed: readonly string[];
    readonly wanted: readonly string[];
  }>();
  const news = wanted.filter((path) => !byHand?.wanted.includes(path));
  const closed = revealing(byHand?.closed ?? closedIn(view.layouts[0]!), news);
  const layout =
    isCramped && !byHand
      ? layoutShowing(view, wanted, room)
      : layoutWith(view, closed, isCramped ? room : null);

  const canToggle = (box: Box): boolean =>
    box.shape === "closed" || (isOpen(box) && canClose(view, box.path));
  const toggle = ({ path, shape }: Box): void => {
    const others = closedIn(layout).filter((it) => it !== path);
    if (canOpen(view, path)) {
      setByHand({ closed: shape === "closed" ? others : [...others, path], wanted });
    }
    // The inside of a role has a view of its own.
    else {
      choose({ state: chart.states.find((state) => state.path === path)?.initial ?? path });
    }
  };

  const [transform, setTransform] = useState(zoomIdentity);
  const firstScale = isCramped ? scaleToFit : scaleToRead;
  /** How the scale follows the room; null once the reader has zoomed. */
  const scaling = useRef<typeof scaleToFit | null>(firstScale);
  const zoomer = useMemo(
    () =>
      zoom<SVGSVGElement, unknown>()
        .scaleExtent([0.1, 6])
        .clickDistance(4)
        .filter((event: MouseEvent) => (event.type === "wheel" ? event.ctrlKey : !event.button))
        .on("zoom", (event) => {
          if (event.sourceEvent?.type === "wheel") scaling.current = null;
          setTransform(event.transform);
        }),
    [],
  );
  const surface = () => select(svg.current as SVGSVGElement);
  /** A chart that is longer than the room keeps the line that is at its top. */
  const show = (scaleOf: typeof scaleToFit): void => {
    const scale = scaleOf(layout, room);
    const before = zoomTransform(svg.current!);
    const spare = room.height - scale * layout.height;
    const y = spare >= 0 ? spare / 2 : Math.max(spare, Math.min(0, (before.y / before.k) * scale));
    zoomer.transform(
      surface(),
      zoomIdentity.translate((room.width - scale * layout.width) / 2, y).scale(scale),
    );
    scaling.current = scaleOf;
  };
  const showAll = () => show(scaleToFit);
  const zoomBy = (factor: number) => () => {
    scaling.current = null;
    zoomer.scaleBy(surface(), factor);
  };
  /** Brings an area that is out of sight to the middle. */
  const reveal = ([left, top, width, height]: Area): void => {
    const now = zoomTransform(svg.current!);
    const shift = (from: number, length: number, size: number): number =>
      from + length * now.k > 0 && from < size ? 0 : (size / 2 - from) / now.k;
    zoomer.translateBy(
      surface(),
      shift(now.applyX(left), width, room.width),
      shift(now.applyY(top), height, room.height),
    );
  };
  const panBy = (x: number, y: number) => () =>
    zoomer.translateBy(surface(), x / transform.k, y / transform.k);
  useLayoutEffect(() => void surface().call(zoomer).on("dblclick.zoom", null), [zoomer]);
  useLayoutEffect(() => show(scaling.current ?? firstScale), [layout]);
  // The details take room from the pane. A reader who has zoomed in keeps that place.
  useLayoutEffect(() => void (scaling.current && show(scaling.current)), [room]);
  const keys: Readonly<Record<string, () => void>> = {
    "+": zoomBy(ZOOM_STEP),
    "=": zoomBy(ZOOM_STEP),
    "-": zoomBy(1 / ZOOM_STEP),
    "0": showAll,
    ArrowLeft: panBy(PAN_PX, 0),
    ArrowRight: panBy(-PAN_PX, 0),
    ArrowUp: panBy(0, PAN_PX),
    ArrowDown: panBy(0, -PAN_PX),
  };

  /** A state without a box of its own is represented by the box that contains it. */
  const boxOf = (path: string) => layout.boxes.findLast((box) => isWithin(path, box.path));
  const followed = boxOf(walked[0] ?? chosenState[0] ?? chosen[0]?.from ?? active[0] ?? "");
  useLayoutEffect(() => void (followed && reveal(followed.area)), [followed, room]);
  const drawn = new Set(
    layout.arrows.flatMap(({ transitions }) => transitions.map((at) => chart.transitions[at])),
  );
  const statesByClass = {
    active,
    walked,
    selected: chosenState,
    // An arrow that begins or ends at the border of a box does not show its states.
    end: chosen.flatMap(({ from, to }) => [from, to ?? from]),
    marked: marked.filter((it) => !drawn.has(it) || it.from.includes(".")).map(({ from }) => from),
  };
  const box = (it: Box) => {
    const classes = Object.entries(statesByClass).filter(([, paths]) =>
      paths.some((path) => boxOf(path) === it),
    );
    const open = canToggle(it) ? () => toggle(it) : undefined;
    return {
      ...button(it.path, () => choose({ state: it.path }), open),
      class: classes.map(([name]) => name).join(" "),
      onFocus: () => reveal(it.area),
      "aria-current": classes.some(([name]) => name === "active" || name === "walked"),
    };
  };
  const arrow = (it: Arrow) => {
    const transitions = it.transitions.map((at) => chart.transitions[at] as Transition);
    const classes = Object.entries({ selected: chosen, marked }).filter(([, all]) =>
      transitions.some((one) => all.includes(one)),
    );
    const events = [...new Set(transitions.map(({ event }) => event))].join(", ");
    return {
      ...button(`${events} to ${transitions[0]?.to}`, () => choose({ transitions })),
      onFocus: ({ currentTarget }: FocusEvent) =>
        (currentTarget as Element).matches(":focus-visible") && reveal(it.label!.area),
      class: classes.map(([name]) => name).join(" "),
    };
  };

  return (
    <div class="pane">
      {/* biome-ignore lint/a11y/useSemanticElements: a drawing cannot be a fieldset. */}
      <svg
        ref={svg}
        class="overview"
        role="group"
        aria-label={active.length === 0 ? view.name : `${view.name}: ${active.join(", ")}`}
        tabindex={0}
        onKeyDown={(event) => press(keys, event)}
        onWheel={({ ctrlKey, deltaX, deltaY }) => ctrlKey || scrolls || panBy(-deltaX, -deltaY)()}
      >
        <g transform={String(transform)}>
          <Picture layout={layout} controls={{ box, arrow }} />
          {layout.boxes.filter(canToggle).map((it) => (
            <g
              key={it.path}
              class="toggle"
              transform={`translate(${it.area[0] + it.area[2] - 2} ${it.area[1] + 2})`}
              {...button(`${isOpen(it) ? "Close" : "Open"} ${it.path}`, () => toggle(it))}
            >
              <circle r={7} />
              <path d={isOpen(it) ? "M-4 0h8" : "M-4 0h8M0 -4v8"} />
            </g>
          ))}
        </g>
      </svg>
      <b class="caption">{view.name}</b>
      <div class="zoom">
        <button type="button" aria-label="Zoom out" title="Zoom out (−)" onClick={keys["-"]}>
          −
        </button>
        <button type="button" aria-label="Zoom in" title="Zoom in (+)" onClick={keys["+"]}>
          +
        </button>
        <button type="button" title="Show the whole chart (0)" onClick={showAll}>
          Fit
        </button>
      </div>
    </div>
  );
}

/** Attributes that make a part of the drawing a button. The space bar does `second`. */
function button(name: string, first: () => void, second?: () => void) {
  return {
    role: "button" as const,
    tabindex: 0,
    "aria-label": name,
    onClick: first,
    onKeyDown: (event: KeyboardEvent) => press({ Enter: first, " ": second ?? first }, event),
  };
}

function press(keys: Readonly<Record<string, () => void>>, event: KeyboardEvent): void {
  const action = keys[event.key];
  if (action === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  action();
}

function useSize(element: { readonly current: Element | null }): Size {
  const [size, setSize] = useState<Size>({ width: 1, height: 1 });
  useLayoutEffect(() => {
    const observed = element.current as Element;
    const measure = (): void => {
      const { width, height } = observed.getBoundingClientRect();
      setSize((known) =>
        known.width === width && known.height === height ? known : { width, height },
      );
    };
    measure();
    const observer = new ResizeObserver(measure);
    observer.observe(observed);
    return () => observer.disconnect();
  }, [element]);
  return size;
}
