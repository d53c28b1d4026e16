/**
 * A pane of the viewer: the interactive drawing of one statechart. The reader zooms and pans it,
 * selects states and arrows, and opens and closes the boxes of states that have states inside. The
 * pane computes no positions: it chooses among the layouts that its view brings along.
 */
import { select } from "d3-selection";
import { zoom, zoomIdentity, zoomTransform } from "d3-zoom";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import {
  type Area,
  type Box,
  type Chart,
  isIgnored,
  isTested,
  isWithin,
  type Layout,
  type Transition,
  type View,
} from "./chart-data.ts";
import {
  canClose,
  canOpen,
  closedAtFirst,
  closedIn,
  layoutForScreen,
  layoutShowing,
  layoutWith,
  openLayout,
  revealing,
  type Size,
  scaleToFit,
  scaleToFollow,
  scaleToInspect,
  scaleToRead,
} from "./layout-choice.ts";
import { NotationButton } from "./notation.tsx";
import { isOpen, Picture, rowsIn } from "./picture.tsx";

/** What the reader can select: a state, or the transitions of an arrow. */
export type Subject = { readonly state: string } | { readonly transitions: readonly Transition[] };

export interface PaneProps {
  readonly view: View;
  readonly chart: Chart;
  /** The innermost active states of a running chart. */
  readonly active: readonly string[];
  /** The innermost states that the reader has reached by firing events. */
  readonly walked: readonly string[];
  readonly selected: Subject | null;
  /** The transitions that can receive what the selection in another pane sends. */
  readonly marked: readonly Transition[];
  /**
   * Whether the pane has little room, and closes boxes by itself to keep the text legible.
   * Otherwise it does so only at first, and then leaves the boxes to the reader.
   */
  readonly isCramped: boolean;
  /** Whether the wheel scrolls the page instead of the chart. With Ctrl it zooms. */
  readonly scrolls: boolean;
  /** Whether arrows and boxes are coloured by whether the model-based tests take them. */
  readonly showsCoverage: boolean;
  /** Whether all boxes are open, and the pane is as tall as its chart. */
  readonly showsAll: boolean;
  choose(subject: Subject): void;
}

/** The boxes that the reader has left closed, and the states that had to be visible then. */
interface ManualChoice {
  readonly closed: readonly string[];
  readonly wanted: readonly string[];

  /** The box that the reader has just opened. */
  readonly opened?: string;
}

/** The action for each value of `KeyboardEvent.key`. */
type KeyActions = Readonly<Record<string, () => void>>;

const ZOOM_STEP = 1.3;
const PAN_PX = 60;

/** The space that is left between an opened box and the edge of the pane. */
const MARGIN_PX = 12;

/** Draws one view of a chart, with buttons for zooming. */
export function Pane({
  view,
  chart,
  active,
  walked,
  selected,
  marked,
  isCramped,
  scrolls,
  showsCoverage,
  showsAll,
  choose,
}: PaneProps) {
  const svg = useRef<SVGSVGElement>(null);
  const room = useSize(svg);

  const selectedTransitions =
    selected !== null && "transitions" in selected ? selected.transitions : [];
  const selectedStates = selected !== null && "state" in selected ? [selected.state] : [];

  // These states must not be hidden in a closed box.
  const soleTransition = selectedTransitions.length === 1 ? selectedTransitions : [];
  const wanted = [
    ...active,
    ...walked,
    ...selectedStates,
    ...[...soleTransition, ...marked].map(({ from }) => from),
  ];

  // A box that the reader has closed stays closed until something else in it must be seen. The
  // active state must always be seen.
  const [manual, setManual] = useState<ManualChoice>();
  const newlyWanted = wanted.filter((path) => !manual?.wanted.includes(path));
  const closedBefore = manual?.closed ?? closedAtFirst(view, room);
  const closed = revealing(closedBefore, [...newlyWanted, ...active]);

  // If there is room, a box that was opened for a selection stays open after it.
  useLayoutEffect(() => {
    const isMeasured = room.height > 1;
    if (!isCramped && isMeasured && closed.length < closedBefore.length) {
      setManual({ closed, wanted });
    }
  });

  // The panel of details takes room from the pane, but a click must not rearrange the chart.
  const roomWithoutPanel = useRef(room);
  if (selected === null || room.width > roomWithoutPanel.current.width) {
    roomWithoutPanel.current = room;
  }

  const chooseLayout = (): Layout => {
    if (showsAll) return openLayout(view, room.width);
    if (!isCramped) return layoutForScreen(view, closed, roomWithoutPanel.current);

    // If the wheel scrolls the chart and not the page, the chart may be longer than its pane.
    const roomForLayout = scrolls ? room : { ...room, height: Number.POSITIVE_INFINITY };
    if (!manual) return layoutShowing(view, wanted, roomForLayout);
    return layoutWith(view, closed, roomForLayout);
  };
  const layout = chooseLayout();
  const wholeHeight = layout.height * Math.min(1, room.width / layout.width);

  const mustStayOpen = ({ path }: Box): boolean =>
    showsAll || active.some((state) => isWithin(state, path));
  const canToggle = (box: Box): boolean =>
    box.shape === "closed" || (isOpen(box) && canClose(view, box.path) && !mustStayOpen(box));
  const toggle = ({ path, shape }: Box): void => {
    if (canOpen(view, path)) {
      const others = closedIn(layout).filter((other) => other !== path);
      setManual(
        shape === "closed"
          ? { closed: others, wanted, opened: path }
          : { closed: [...others, path], wanted },
      );
    } else {
      // The inside of a role has a view of its own, to which selecting an inner state leads.
      choose({ state: chart.states.find((state) => state.path === path)?.initial ?? path });
    }
  };

  const scaleAtRest = selected === null || isCramped ? scaleToRead : scaleToInspect;
  const { transform, keys, reveal, revealWhole, panBy } = useZoom(
    svg,
    layout,
    room,
    scrolls ? scaleToFollow : scaleAtRest,
    { leavesSwipesToPage: showsAll },
  );

  /** A state without a box of its own is represented by the box that contains it. */
  const boxOf = (path: string) => layout.boxes.findLast((box) => isWithin(path, box.path));

  // The labels of arrows and the rows of boxes, by the transitions that they stand for.
  const drawn = useMemo(() => areasOfTransitions(chart, layout), [chart, layout]);

  // Keep the most interesting arrow or state in sight.
  const [followedTransition] = selectedStates.length > 0 ? [] : [...selectedTransitions, ...marked];
  const followedState =
    selectedStates[0] ?? followedTransition?.from ?? walked[0] ?? active[0] ?? "";
  const followed =
    (followedTransition && drawn.get(followedTransition)) ?? boxOf(followedState)?.area;
  useLayoutEffect(() => {
    if (followed === undefined) return;

    reveal(followed);
    if (showsAll) scrollIntoFrame(svg.current!, followed);
  }, [followed, room]);

  useLayoutEffect(() => {
    const opened = layout.boxes.find(({ path }) => path === manual?.opened);
    if (opened !== undefined) revealWhole(opened.area);
  }, [manual]);

  // A click must not move what it is aimed at.
  const revealingForKeyboard =
    (area: Area) =>
    ({ currentTarget }: FocusEvent): void => {
      if ((currentTarget as Element).matches(":focus-visible")) reveal(area);
    };

  const statesByClass = {
    active,
    walked,
    selected: selectedStates,
    // An arrow that begins or ends at the border of a box does not show its states.
    end: selectedTransitions.flatMap(({ from, to }) => [from, to ?? from]),
    marked: marked
      .filter((transition) => !drawn.has(transition) || transition.from.includes("."))
      .map(({ from }) => from),
  };

  const boxAttributes = (box: Box) => {
    const classes = Object.entries(statesByClass)
      .filter(([, paths]) => paths.some((path) => boxOf(path) === box))
      .map(([name]) => name);
    if (showsCoverage) {
      const isInside = (it: Transition): boolean =>
        !drawn.has(it) && !isIgnored(it) && boxOf(it.from) === box;
      classes.push(coverageClass(chart.transitions.filter(isInside)));
    }

    const onSpace = canToggle(box) ? () => toggle(box) : undefined;

    return {
      ...buttonAttributes(box.path, () => choose({ state: box.path }), onSpace),
      class: classes.join(" "),
      onFocus: revealingForKeyboard(box.area),
      "aria-current": classes.includes("active") || classes.includes("walked"),
    };
  };

  const transitionAttributes = (indexes: readonly number[], area: Area) => {
    const transitions = indexes.map((index) => chart.transitions[index] as Transition);
    const classes = Object.entries({ selected: selectedTransitions, marked })
      .filter(([, members]) => transitions.some((transition) => members.includes(transition)))
      .map(([name]) => name);
    if (showsCoverage) classes.push(coverageClass(transitions));

    const events = [...new Set(transitions.map(({ event }) => event))].join(", ");
    const { from, to } = transitions[0]!;
    const label = to === undefined ? `${events} in ${from || chart.id}` : `${events} to ${to}`;

    return {
      ...buttonAttributes(label, () => choose({ transitions })),
      onFocus: revealingForKeyboard(area),
      class: classes.join(" "),
    };
  };

  return (
    <div class="pane" style={showsAll ? { height: `${Math.ceil(wholeHeight)}px` } : {}}>
      {/* biome-ignore lint/a11y/useSemanticElements: a drawing cannot be a fieldset. */}
      <svg
        ref={svg}
        class="overview"
        role="group"
        aria-label={active.length === 0 ? view.name : `${view.name}: ${active.join(", ")}`}
        tabindex={0}
        onKeyDown={(event) => handleKey(keys, event)}
        onWheel={({ ctrlKey, deltaX, deltaY }) => {
          if (!ctrlKey && !scrolls) panBy(-deltaX, -deltaY);
        }}
      >
        <g transform={String(transform)}>
          <Picture
            layout={layout}
            controls={{ box: boxAttributes, transitions: transitionAttributes }}
          />
          {layout.boxes.filter(canToggle).map((box) => (
            <g
              key={box.path}
              class="toggle"
              transform={`translate(${box.area[0] + box.area[2] - 2} ${box.area[1] + 2})`}
              {...buttonAttributes(`${isOpen(box) ? "Close" : "Open"} ${box.path}`, () =>
                toggle(box),
              )}
            >
              <circle r={7} />
              <path d={isOpen(box) ? "M-4 0h8" : "M-4 0h8M0 -4v8"} />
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
        <button type="button" title="Show the whole chart (0)" onClick={keys["0"]}>
          Fit
        </button>
        {scrolls && <NotationButton rule={view.rule} />}
      </div>
    </div>
  );
}

function areasOfTransitions(
  chart: Chart,
  { arrows, boxes, anywhere }: Layout,
): Map<Transition, Area> {
  const labels = arrows.flatMap(({ transitions, label }) =>
    label === undefined ? [] : { transitions, area: label.area },
  );
  return new Map(
    [...labels, ...[...boxes, ...anywhere].flatMap(rowsIn)].flatMap(({ transitions, area }) =>
      transitions.map((index) => [chart.transitions[index]!, area] as const),
    ),
  );
}

/** The CSS class that says how many of these transitions the model-based tests take. */
function coverageClass(transitions: readonly Transition[]): string {
  if (transitions.length === 0) return "";

  const taken = transitions.filter(isTested);
  if (taken.length === transitions.length) return "tested";
  return taken.length === 0 ? "untested" : "partlyTested";
}

/**
 * Scrolls the frame around a pane until an area of the drawing is in sight. Unlike
 * `scrollIntoView`, it leaves the page where the reader has it.
 */
function scrollIntoFrame(svg: SVGSVGElement, [, top, , height]: Area): void {
  const frame = svg.closest(".panes")!;
  const offset = svg.getBoundingClientRect().top - frame.getBoundingClientRect().top;
  const start = offset + zoomTransform(svg).applyY(top);
  const end = offset + zoomTransform(svg).applyY(top + height);

  const isInSight = start >= 0 && end <= frame.clientHeight;
  if (!isInSight) frame.scrollTop += Math.min(start, (start + end - frame.clientHeight) / 2);
}

/** Chooses the scale of a layout in a pane of a given size. */
type Scaling = typeof scaleToFit;

/**
 * Zooming and panning of the drawing, with d3-zoom. Until the reader zooms, the scale follows the
 * size of the pane. A transform of d3 has the offset `x`, `y` and the scale `k`.
 */
function useZoom(
  svg: { readonly current: SVGSVGElement | null },
  layout: Layout,
  room: Size,
  defaultScaling: Scaling,
  { leavesSwipesToPage }: { readonly leavesSwipesToPage: boolean },
) {
  const [transform, setTransform] = useState(zoomIdentity);

  /** How the scale follows the room; "manual" once the reader has zoomed. */
  const mode = useRef<"default" | "fit" | "manual">("default");

  const surface = () => select(svg.current as SVGSVGElement);
  const zoomer = useMemo(
    () =>
      zoom<SVGSVGElement, unknown>()
        .scaleExtent([0.1, 6])
        .clickDistance(4)
        .on("zoom", (event) => {
          if (event.sourceEvent?.type === "wheel") mode.current = "manual";
          setTransform(event.transform);
        }),
    [],
  );

  // A pane may fill the screen of a phone. One finger must then scroll the page, and two pan.
  zoomer.filter((event: MouseEvent & TouchEvent) => {
    if (event.type === "touchstart") return !leavesSwipesToPage || event.touches.length > 1;
    return event.type === "wheel" ? event.ctrlKey : !event.button;
  });

  /** Centres the chart. One that is taller than the pane keeps the line that is at its top. */
  const rescale = (isFitted = mode.current === "fit"): void => {
    const scale = (isFitted ? scaleToFit : defaultScaling)(layout, room);
    const before = zoomTransform(svg.current!);
    const spareHeight = room.height - scale * layout.height;
    const sameTop = Math.min(0, (before.y / before.k) * scale);

    const x = (room.width - scale * layout.width) / 2;
    const y = spareHeight >= 0 ? spareHeight / 2 : Math.max(spareHeight, sameTop);
    zoomer.transform(surface(), zoomIdentity.translate(x, y).scale(scale));
    mode.current = isFitted ? "fit" : "default";
  };

  const zoomBy = (factor: number): void => {
    mode.current = "manual";
    zoomer.scaleBy(surface(), factor);
  };

  /** Moves the drawing by a distance in px of the screen. */
  const panBy = (x: number, y: number): void =>
    zoomer.translateBy(surface(), x / transform.k, y / transform.k);

  /** Brings an area to the middle unless all of it is in sight, or as much as can be. */
  const reveal = ([left, top, width, height]: Area): void => {
    const current = zoomTransform(svg.current!);
    const shift = (start: number, length: number, paneLength: number): number => {
      const end = start + length * current.k;
      if (end - start > paneLength) return end > 0 && start < paneLength ? 0 : -start / current.k;

      const isInSight = start >= 0 && end <= paneLength;
      return isInSight ? 0 : (paneLength - start - end) / 2 / current.k;
    };

    zoomer.translateBy(
      surface(),
      shift(current.applyX(left), width, room.width),
      shift(current.applyY(top), height, room.height),
    );
  };

  /** Scrolls as little as possible to show all of an area. Of one too tall, it shows the top. */
  const revealWhole = ([, top, , height]: Area): void => {
    const current = zoomTransform(svg.current!);
    const spaceAbove = current.applyY(top) - MARGIN_PX;
    const spaceBelow = room.height - current.applyY(top + height) - MARGIN_PX;

    const shift = Math.max(-spaceAbove, Math.min(0, spaceBelow));
    zoomer.translateBy(surface(), 0, shift / current.k);
  };

  useLayoutEffect(() => {
    surface().call(zoomer).on("dblclick.zoom", null);
  }, [zoomer]);
  useLayoutEffect(() => rescale(), [layout]);

  // The panel of details takes room from the pane. A reader who has zoomed in keeps that place.
  useLayoutEffect(() => {
    if (mode.current !== "manual") rescale();
  }, [room, defaultScaling]);

  const keys: KeyActions = {
    "+": () => zoomBy(ZOOM_STEP),
    "=": () => zoomBy(ZOOM_STEP),
    "-": () => zoomBy(1 / ZOOM_STEP),
    "0": () => rescale(true),
    ArrowLeft: () => panBy(PAN_PX, 0),
    ArrowRight: () => panBy(-PAN_PX, 0),
    ArrowUp: () => panBy(0, PAN_PX),
    ArrowDown: () => panBy(0, -PAN_PX),
  };
  return { transform, keys, reveal, revealWhole, panBy };
}

/** Attributes that make a part of the drawing a button. The space bar may have its own action. */
function buttonAttributes(label: string, onActivate: () => void, onSpace = onActivate) {
  return {
    role: "button" as const,
    tabindex: 0,
    "aria-label": label,
    onClick: onActivate,
    onKeyDown: (event: KeyboardEvent) => handleKey({ Enter: onActivate, " ": onSpace }, event),
  };
}

/** Runs the action of a key, unless a modifier makes it a shortcut of the browser. */
function handleKey(keys: KeyActions, event: KeyboardEvent): void {
  const action = keys[event.key];
  if (action === undefined || event.ctrlKey || event.metaKey || event.altKey) return;

  event.preventDefault();
  action();
}

/** The current size of an element. It stays the same object until the size changes. */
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
