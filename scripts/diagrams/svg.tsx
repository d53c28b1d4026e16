/**
 * Draws the detailed picture of a chart as a self-contained SVG file. The positions of all boxes,
 * lines and labels come from the layout, and the text is already wrapped. Each small function below
 * returns the SVG elements for one part of the picture.
 */

import type { ElkPoint } from "elkjs/lib/elk-api.js";
import type { ComponentChild } from "preact";
import { renderToString } from "preact-render-to-string";
import type { EventSource } from "../../spec/event-sources.ts";
import {
  type CoverageSource,
  SOURCE_WORDS,
  STALE_COVERAGE,
} from "../../src/web/viewer/chart-data.ts";
import { ANYWHERE, FONT_FAMILY, tenths } from "../../src/web/viewer/picture.tsx";
import {
  BLOCK_PADDING,
  type Block,
  BOX_PADDING,
  blockHeight,
  type Content,
  HOT_MARK,
  LABEL_PADDING,
  type Row,
  TITLE_HEIGHT,
} from "./content.ts";
import type { Placed, PlacedEdge, PlacedState, Rect } from "./layout.ts";
import { BOLD, FONT_SIZE, LINE_HEIGHT, type Line, type Span, type Style, widthOf } from "./text.ts";

/** Colours of text by its style. */
const TEXT_COLOURS: Readonly<Record<Style, string>> = {
  title: "#16202c",
  text: "#3d4a58",
  note: "#5b6875",
  trigger: "#16202c",
  guard: "#8a4b08",
  effect: "#0b6470",
  keyword: "#5b6875",
  assignment: "#4b4a9c",
  handler: "#7a3b00",
  hot: "#c07f1c",
  name: "#16202c",
  event: "#16202c",
  remark: "#3d4a58",
  faint: "#5b6875",
};

/** Colours of events by their source. */
const SOURCE_COLOURS: Readonly<Record<EventSource, string>> = {
  wire: "#1455a0",
  disk: "#6a35a8",
  clock: "#b42318",
  inside: "#16202c",
};

function textRule(style: Style): string {
  const weight = BOLD.has(style) ? ";font-weight:bold" : "";
  return `.${style}{font-size:${FONT_SIZE[style]}px;fill:${TEXT_COLOURS[style]}${weight}}`;
}

const STYLE = [
  `text{font-family:${FONT_FAMILY};white-space:pre}`,
  ...(Object.keys(TEXT_COLOURS) as Style[]).map(textRule),
  ".note,.text{font-style:italic}",
  ...Object.entries(SOURCE_COLOURS).map(([source, colour]) => `.${source}{fill:${colour}}`),
  ".state{fill:#fff;stroke:#33475b;stroke-width:1.3}",
  ".chart{fill:#fbfcfd;stroke:#33475b;stroke-width:1.3}",
  ".even{fill:#f1f5f9;stroke:#33475b;stroke-width:1.3}",
  ".odd{fill:#fbfcfd;stroke:#33475b;stroke-width:1.3}",
  ".region{stroke-dasharray:5 4}",
  ".inner{fill:none;stroke:#33475b;stroke-width:1}",
  ".bar{fill:#dfe8f0}",
  ".compartment{fill:#fdf0d9}",
  ".plain{stroke:none}",
  ".anywhere{fill:#fff;stroke:#7d8c9a;stroke-width:1.2}",
  ".rule{stroke:#c9d3dc;stroke-width:1}",
  ".edge{fill:none;stroke:#4a6178;stroke-width:1.4}",
  ".label{fill:#fff;stroke:#dbe3ea;stroke-width:1}",
  ".dot{fill:#16202c}",
  ".taken{fill:#2e8b57}",
  ".walked{fill:#d98e04}",
  ".tested{fill:#2f7fd1}",
  ".missed{fill:#c43b3b}",
].join("\n");

/** Begins a line at each shape. The files are committed, and their changes should be readable. */
export function inLines(markup: string): string {
  return markup.replace(/(?=<(rect|path|text)[ >])/g, "\n");
}

interface DetailOptions {
  /** The view of index.html that the names of states link to, if there is one. */
  readonly view?: string;

  /** Adds a line below the chart which says so. */
  readonly hasStaleCoverage?: boolean;
}

export function detailSvg(placed: Placed, title: string, options: DetailOptions = {}): string {
  const { view, hasStaleCoverage = false } = options;
  const { width } = placed;
  const height = placed.height + (hasStaleCoverage ? 2 * LINE_HEIGHT : 0);

  // Boxes first, parents before children; then lines; then text, so that no line crosses a word.
  const picture = (
    <svg
      xmlns="http://www.w3.org/2000/svg"
      width={width}
      height={height}
      viewBox={`0 0 ${width} ${height}`}
      role="img"
    >
      <title>{title}</title>
      <style>{STYLE}</style>
      <marker
        id="arrow"
        viewBox="0 0 10 10"
        refX="9"
        refY="5"
        markerWidth="8"
        markerHeight="8"
        orient="auto"
      >
        <path d="M0 0.8 L9.5 5 L0 9.2 z" fill="#4a6178" />
      </marker>
      <rect width={width} height={height} fill="#fff" />
      {placed.states.map((each) => each.state.children.length > 0 && box(each))}
      {placed.edges.map(line)}
      {placed.dots.map(dot)}
      {placed.anywhere.map(pill)}
      {placed.states.map((each) =>
        stateText(each, view && `index.html#${view}/${each.state.path}`),
      )}
      {placed.edges.map(label)}
      {hasStaleCoverage && staleNotice(placed.height + LINE_HEIGHT)}
    </svg>
  );

  return `${inLines(renderToString(picture))}\n`;
}

function staleNotice(y: number) {
  const text = `The dots that show coverage are ${STALE_COVERAGE}.`;
  return (
    <text class="note" {...fitted(BOX_PADDING, y, widthOf(text, "note"))}>
      {text}
    </text>
  );
}

/** The background of a state with children. */
function box({ state, depth, ...area }: PlacedState) {
  const region = state.kind === "parallel" ? " region" : "";
  return [rect(area, `${shadeOf(depth)}${region}`, 10), titleBar(area)];
}

function shadeOf(depth: number): string {
  if (depth === 0) return "chart";
  return depth % 2 === 0 ? "even" : "odd";
}

/** The text of a state. A state without children also gets its box here, above the lines. */
function stateText({ state, depth, content, ...area }: PlacedState, link: string | undefined) {
  const text = blocks(content.blocks, area, link);
  if (state.children.length > 0) {
    // Transitions to inner states may cross the heading, behind its text.
    return [backing(content, shadeOf(depth), area), text];
  }

  if (state.kind !== "final") return [rect(area, "state", 10), text];
  return [rect(area, "state", 10), rect(inset(area, 3), "inner", 7.5), bullsEye(area), text];
}

/** Covers lines behind each row of a heading. */
function backing(content: Content, shade: string, { x, y }: Rect) {
  const parts: ComponentChild[] = [];
  let top = y;
  for (const block of content.blocks) {
    const first = block.kind === "title" ? top + 5 : top + BLOCK_PADDING;
    for (const [index, { line }] of block.rows.entries()) {
      const area = {
        x: x + BOX_PADDING - 2,
        y: first + index * LINE_HEIGHT,
        width: line.indent + line.width + 4,
        height: LINE_HEIGHT,
      };
      parts.push(rect(area, block.kind === "title" ? "bar" : `${shade} plain`));
    }
    top += blockHeight(block);
  }
  return parts;
}

/** The symbol of a final state. */
function bullsEye({ x, y, width }: Rect) {
  const at = { cx: tenths(x + width - 17), cy: tenths(y + 14) };
  return [<circle class="inner" {...at} r="6.5" />, <circle class="dot" {...at} r="3.8" />];
}

/** The arguments of a command in an SVG path. */
function coordinates(...values: readonly number[]): string {
  return values.map((value) => tenths(value)).join(" ");
}

/** A bar behind the title, with the rounded upper corners of the box. */
function titleBar({ x, y, width }: Rect) {
  const radius = 9.3;
  const left = x + 0.7;
  const right = x + width - 0.7;
  const bottom = y + TITLE_HEIGHT - 1;
  const top = y + 0.7;

  const path =
    `M${coordinates(left, bottom)}V${tenths(top + radius)}` +
    `Q${coordinates(left, top, left + radius, top)}H${tenths(right - radius)}` +
    `Q${coordinates(right, top, right, top + radius)}V${tenths(bottom)}z`;
  return <path class="bar" d={path} />;
}

/** Draws the blocks of text in a box from top to bottom. `link` is the target of the title. */
function blocks(all: readonly Block[], { x, y, width }: Rect, link: string | undefined) {
  const parts: ComponentChild[] = [];
  let top = y;

  for (const [index, block] of all.entries()) {
    const height = blockHeight(block);
    if (block.kind === "hot") {
      parts.push(
        rect({ x: x + 4, y: top + 1, width: width - 8, height: height - 2 }, "compartment", 4),
      );
      const right = x + width - BOX_PADDING;
      parts.push(word(HOT_MARK, "hot", "end", right, top + BLOCK_PADDING + 12));
    } else if (index > 1) {
      parts.push(<path class="rule" d={`M${coordinates(x + 6, top)}H${tenths(x + width - 6)}`} />);
    }

    const first = block.kind === "title" ? top + 19 : top + BLOCK_PADDING + 12;
    const text = rows(block.rows, x + BOX_PADDING, first);
    parts.push(block.kind === "title" && link !== undefined ? <a href={link}>{text}</a> : text);
    top += height;
  }
  return parts;
}

function rows(all: readonly Row[], x: number, firstBaseline: number) {
  return all.map(({ line, taken }, index) => {
    const baseline = firstBaseline + index * LINE_HEIGHT;
    return [textLine(line, x + line.indent, baseline), mark(taken, x - 6, baseline - 4)];
  });
}

/**
 * The CSS class for a transition's coverage. Green: taken in simulated runs. Blue: in generated
 * tests of real objects or by the model checker. Amber: only in random walks. Red: never.
 */
function coverageClass(taken: readonly CoverageSource[]): string {
  if (taken.includes("run")) return "taken";
  if (taken.includes("path") || taken.includes("model")) return "tested";
  return taken.length > 0 ? "walked" : "missed";
}

/** The dot before a transition that shows its coverage; nothing if there is no data. */
function mark(taken: readonly CoverageSource[] | undefined, x: number, y: number) {
  if (taken === undefined) return null;

  const words =
    taken.length === 0
      ? "never taken"
      : `taken in ${taken.map((source) => SOURCE_WORDS[source]).join(", ")}`;

  return (
    <circle class={coverageClass(taken)} cx={tenths(x)} cy={tenths(y)} r="3">
      <title>{words}</title>
    </circle>
  );
}

function line({ points }: PlacedEdge) {
  return (
    points.length > 0 && <path class="edge" marker-end="url(#arrow)" d={roundedPath(points)} />
  );
}

function label({ label: placed }: PlacedEdge) {
  if (placed === undefined) return null;
  const { content, ...area } = placed;
  const all = content.blocks.flatMap((block) => block.rows);
  return [rect(area, "label", 4), rows(all, area.x + LABEL_PADDING, area.y + LABEL_PADDING + 12)];
}

function dot({ x, y, width, height }: Rect) {
  return (
    <circle
      class="dot"
      cx={tenths(x + width / 2)}
      cy={tenths(y + height / 2)}
      r={tenths(width / 2)}
    />
  );
}

/** Sets the width of a text to its measured one, so that it fits its box in any font. */
function fitted(x: number, y: number, width: number) {
  return {
    x: tenths(x),
    y: tenths(y),
    textLength: tenths(width),
    lengthAdjust: "spacingAndGlyphs",
  };
}

function word(text: string, style: Style, anchor: "middle" | "end", x: number, y: number) {
  return (
    <text class={style} text-anchor={anchor} {...fitted(x, y, widthOf(text, style))}>
      {text}
    </text>
  );
}

function textLine({ spans, width }: Line, x: number, y: number) {
  const only = spans.length === 1 ? spans[0] : undefined;
  return (
    <text class={only && classOf(only)} {...fitted(x, y, width)}>
      {only?.text ?? spans.map((span) => <tspan class={classOf(span)}>{span.text}</tspan>)}
    </text>
  );
}

function classOf({ style, source }: Span): string {
  return source === undefined ? style : `${style} ${source}`;
}

/** The marker at which the transitions begin that apply anywhere in a box. */
function pill(area: Rect) {
  return [
    rect(area, "anywhere", 12),
    word(ANYWHERE, "note", "middle", area.x + area.width / 2, area.y + 16),
  ];
}

function rect({ x, y, width, height }: Rect, style: string, radius?: number) {
  return (
    <rect
      class={style}
      x={tenths(x)}
      y={tenths(y)}
      width={tenths(width)}
      height={tenths(height)}
      rx={radius}
    />
  );
}

function inset({ x, y, width, height }: Rect, by: number): Rect {
  return { x: x + by, y: y + by, width: width - 2 * by, height: height - 2 * by };
}

/** The SVG path of an orthogonal line with rounded corners. */
export function roundedPath(points: readonly ElkPoint[]): string {
  const [first, ...rest] = points as readonly [ElkPoint, ...ElkPoint[]];
  let path = `M${coordinates(first.x, first.y)}`;
  let before = first;
  for (const [index, point] of rest.entries()) {
    const after = rest[index + 1];
    if (after === undefined) {
      path += `L${coordinates(point.x, point.y)}`;
    } else {
      const from = towards(point, before);
      const to = towards(point, after);
      path += `L${coordinates(from.x, from.y)}Q${coordinates(point.x, point.y, to.x, to.y)}`;
    }
    before = point;
  }
  return path;
}

/** The point up to 6 px from the corner towards its neighbour. */
function towards(corner: ElkPoint, neighbour: ElkPoint): ElkPoint {
  const dx = neighbour.x - corner.x;
  const dy = neighbour.y - corner.y;
  const length = Math.hypot(dx, dy);
  const part = length === 0 ? 0 : Math.min(6, length / 2) / length;
  return { x: corner.x + dx * part, y: corner.y + dy * part };
}
