/**
 * Draws a statechart as SVG, from a layout in which all positions are already computed. The
 * interactive viewer and the files in docs/charts use this same drawing.
 */
import type { ComponentChild } from "preact";
import {
  type Area,
  type Arrow,
  type Box,
  type Emphasis,
  type Layout,
  type Marker,
  nameOf,
  type Row,
  type TextLine,
} from "./chart-data.ts";

export const FONT_FAMILY = "Arial, Helvetica, 'Liberation Sans', sans-serif";

/** These sizes are in px. The layout is computed with them too. */
export const TEXT_SIZE = 12;
export const ROW_HEIGHT = 14;
export const BOX_HEIGHT = 24;

/** Space at both sides of a state's name in px. */
export const NAME_PADDING = 7;

/** The distances from the top of a row to its baseline, and from the top of a box to its name. */
const BASELINE = 11;
const NAME_TOP = (BOX_HEIGHT - ROW_HEIGHT) / 2;

/** The space between a row and the border of its box, in px. */
const ROW_INSET = 2;

/** The label at the start of an arrow that applies in all states of a box. */
export const ANYWHERE = "in any\u00a0state";

/** The size of an arrow's tip in px, by the way that the arrow belongs to. */
const TIP_SIZES = { other: 7, normal: 10, givingUp: 6 };

/** CSS for a colour in both schemes. Programs that do not know `light-dark()` use the light one. */
export const paint = (property: string, light: string, dark: string): string =>
  `${property}:${light};${property}:light-dark(${light},${dark})`;

const TEXT_FILL = paint("fill", "#16202c", "#e6ebf1");
const GREY_FILL = paint("fill", "#66717d", "#8f9ba8");
const GREY_STROKE = paint("stroke", "#9aa5b1", "#66727f");
const OUTLINED =
  ".overview .state,.overview .box,.overview .anywhere,.overview .edge,.overview .inner";

/** The style sheet of the drawing. It is compact because every SVG file contains it. */
export const PICTURE_STYLE = `
.overview text{font:${TEXT_SIZE}px ${FONT_FAMILY};white-space:pre;${TEXT_FILL}}
.overview .name{font-weight:bold}
.overview .wire{${paint("fill", "#1455a0", "#86b6ff")}}
.overview .disk{${paint("fill", "#6a35a8", "#c9a4f7")}}
.overview .clock{${paint("fill", "#b42318", "#f5978d")}}
.overview .guard{${paint("fill", "#8a4b08", "#e9b872")}}
.overview .remark,.overview .faint{font-style:italic}
.overview .remark{${paint("fill", "#3d4a58", "#bcc7d3")}}
.overview .paper,.overview .state,.overview .anywhere{${paint("fill", "#fff", "#10161d")}}
.overview .odd{${paint("fill", "#eef3f8", "#1b232d")}}
.overview .even{${paint("fill", "#dfe8f1", "#26313e")}}
${OUTLINED}{${paint("stroke", "#4a6178", "#93a5b8")};stroke-width:1.2}
.overview .edge,.overview .inner,.overview .grip{fill:none}
.overview .anywhere,.overview .region{stroke-dasharray:4 3}
.overview .dot,.overview marker{${paint("fill", "#4a6178", "#93a5b8")}}
.overview .normal{${paint("stroke", "#16202c", "#e6ebf1")};stroke-width:1.8}
.overview .edge.normal{stroke-width:2.8}
.overview #tip-normal{${TEXT_FILL}}
.overview .givingUp:is(.edge,.state){${GREY_STROKE}}
.overview .faint,.overview text.givingUp tspan,.overview #tip-givingUp{${GREY_FILL}}
.overview rect.differs{${paint("fill", "#fff0a8", "#4d4210")}}`;

/** What the viewer adds to the drawing. */
export interface Controls {
  /** Attributes of the group of a state, and of a group that stands for transitions. */
  box(box: Box): { readonly class: string };

  /** `area` is that of the arrow's label, or of a row. */
  transitions(indexes: readonly number[], area: Area): object;
}

/** The content of an SVG element of the class "overview". */
export function Picture({
  layout,
  controls,
  keysOf,
}: {
  readonly layout: Layout;
  readonly controls?: Controls;

  /** The keys of an arrow's transitions, if the picture is to have them as an attribute. */
  readonly keysOf?: (arrow: Arrow) => readonly string[];
}) {
  const { width, height, boxes, arrows, dots, anywhere, caption } = layout;
  const openBoxes = boxes.filter(isOpen);

  // The children of a parallel state are its regions, and get dashed borders.
  const parallelPaths = openBoxes
    .filter(({ shape }) => shape === "parallel")
    .map(({ path }) => path);
  const isRegion = ({ path }: Box): boolean =>
    parallelPaths.some((parent) => path === `${parent}.${nameOf(path)}`);

  // The background of an area depends on the number of open boxes around it.
  const shadeAt = ([x, y]: Area): string =>
    shadeOf(
      openBoxes.filter(({ area, wing = area }) => contains(area, x, y) || contains(wing, x, y))
        .length,
    );

  return (
    <>
      {Object.entries(TIP_SIZES).map(([way, size]) => drawTip(`tip-${way}`, size))}
      {rect([0, 0, width, height], "paper")}
      {caption && drawLeftAligned(caption.lines, caption.area[0], caption.area[1])}
      {openBoxes.map((box) => (
        <g key={box.path} class={controls?.box(box).class}>
          {drawFrame(box, `box ${shadeAt(box.area)}${isRegion(box) ? " region" : ""}`)}
        </g>
      ))}
      {arrows.map((arrow) => (
        <g
          key={arrow.line}
          data-transitions={keysOf?.(arrow).join() || undefined}
          {...(arrow.label && controls?.transitions(arrow.transitions, arrow.label.area))}
        >
          {controls && <path class="grip" d={arrow.line} />}
          {drawArrow(arrow, arrow.label && shadeAt(arrow.label.area))}
        </g>
      ))}
      {dots.map(([x, y, size]) => (
        <circle class="dot" cx={x + size / 2} cy={y + size / 2} r={size / 2} />
      ))}
      {anywhere.map((marker) => drawMarker(marker, controls))}
      {boxes.map((box) => {
        // A button must not lie inside another one.
        const isButton = (row: Row): boolean =>
          controls !== undefined && row.transitions.length > 0;
        const rows = rowsIn(box);

        return [
          <g key={box.path} data-state={box.path} {...controls?.box(box)}>
            {drawState(box, { shade: shadeAt(box.area), isRegion: isRegion(box) })}
            {rows.filter((row) => !isButton(row)).map((row) => drawRow(row, undefined, box))}
          </g>,
          rows.filter(isButton).map((row) => drawRow(row, controls, box)),
        ];
      })}
    </>
  );
}

/** Whether the states inside the box are drawn. */
export function isOpen({ shape }: Box): boolean {
  return shape === "open" || shape === "parallel";
}

function contains([left, top, width, height]: Area, x: number, y: number): boolean {
  return x >= left && x < left + width && y >= top && y < top + height;
}

/** The CSS class of the background at a depth of nesting. */
function shadeOf(depth: number): string {
  if (depth === 0) return "paper";
  return depth % 2 === 1 ? "odd" : "even";
}

function drawFrame({ area, wing }: Box, style: string): ComponentChild {
  if (wing === undefined) return rect(area, style, 8);

  const [left, top, , height] = area;
  const [x, y, width] = wing;
  return <path class={style} d={`M${left} ${top}H${x}V${y}h${width}V${top + height}H${left}z`} />;
}

/** The rows of a box or a marker, each with the area of its lines. */
export function rowsIn({ area: [x, y, width], rows = [] }: Box | Marker) {
  let top = y + NAME_TOP + ROW_HEIGHT + 1;
  return rows.map((row) => {
    const area: Area = [x + ROW_INSET, top, width - 2 * ROW_INSET, row.lines.length * ROW_HEIGHT];
    top += area[3];
    return { ...row, area };
  });
}

function drawMarker(marker: Marker, controls: Controls | undefined): ComponentChild {
  const { area, heading, rows } = marker;
  return [
    rect(area, "anywhere", 10),
    drawHeading(area, heading, { isAlone: rows.length === 0 }),
    rowsIn(marker).map((row) => drawRow(row, controls)),
  ];
}

/** With `controls`, the row is a button for its transitions. */
function drawRow(
  { area, lines, transitions }: Row & { readonly area: Area },
  controls: Controls | undefined,
  emphasis?: Emphasis,
): ComponentChild {
  const text = drawLeftAligned(lines, area[0] - ROW_INSET + NAME_PADDING, area[1], emphasis);
  if (controls === undefined) return text;

  return (
    <g {...controls.transitions(transitions, area)}>
      {rect(area, "row", 4)}
      {text}
    </g>
  );
}

/**
 * Draws the box and the name of a state. The frame of an open box is drawn earlier, below arrows.
 */
function drawState(
  box: Box,
  { shade, isRegion }: { shade: string; isRegion: boolean },
): ComponentChild {
  const { path, shape, area, nameWidth, rows = [] } = box;
  const [x, y, width, height] = area;
  const name: TextLine = { width: nameWidth, spans: [[nameOf(path), "name"]] };

  // An arrow to an inner state may cross the heading, so the name gets a background.
  if (isOpen(box)) {
    return [
      rect([x + NAME_PADDING - 2, y + 4, nameWidth + 4, BOX_HEIGHT - 8], shade),
      drawLeftAligned([name], x + NAME_PADDING, y + NAME_TOP),
    ];
  }

  // A closed box looks like a stack of two, and a final state has a double border.
  return [
    shape === "closed" && rect([x + 3, y + 3, width, height], "state", 8),
    rect(area, withEmphasis(isRegion ? "state region" : "state", box), 8),
    shape === "final" && rect([x + 3, y + 3, width - 6, height - 6], "inner", 5),
    drawHeading(area, name, { isAlone: rows.length === 0 }, box),
  ];
}

/** A heading is centred if it stands alone in its box. */
function drawHeading(
  area: Area,
  heading: TextLine,
  { isAlone }: { readonly isAlone: boolean },
  emphasis?: Emphasis,
): ComponentChild {
  if (isAlone) return drawCentred([heading], area, emphasis);
  return drawLeftAligned([heading], area[0] + NAME_PADDING, area[1] + NAME_TOP, emphasis);
}

/** @param shade the CSS class of the background behind the label */
function drawArrow(arrow: Arrow, shade = ""): ComponentChild {
  const { line, label, way = "other", differs, isShort } = arrow;
  const edge = (
    <path class={withEmphasis("edge", arrow)} marker-end={`url(#tip-${way})`} d={line} />
  );
  if (label === undefined) return edge;

  const [x, y] = label.area;
  return [
    edge,
    rect(label.area, differs ? "differs" : shade),
    isShort
      ? drawLeftAligned(label.lines, x + 3, y + 1, arrow)
      : drawCentred(label.lines, label.area, arrow),
  ];
}

/** The tip of an arrow, which paths refer to by this id. `size` is in px. */
export function drawTip(id: string, size: number): ComponentChild {
  const dimensions = { markerWidth: size, markerHeight: size, markerUnits: "userSpaceOnUse" };
  return (
    <marker id={id} viewBox="0 0 10 10" refX="8" refY="5" orient="auto" {...dimensions}>
      <path d="M0 0.8 L9.5 5 L0 9.2 z" />
    </marker>
  );
}

function withEmphasis(cssClass: string, { way, differs }: Emphasis): string {
  return [cssClass, way, differs && "differs"].filter((name) => name !== undefined).join(" ");
}

/** Draws the lines in the middle of the area. */
export function drawCentred(
  lines: readonly TextLine[],
  [x, y, width, height]: Area,
  emphasis?: Emphasis,
): ComponentChild {
  const top = y + (height - lines.length * ROW_HEIGHT) / 2;
  return lines.map((line, index) =>
    drawLine(line, x + (width - line.width) / 2, top + index * ROW_HEIGHT, emphasis),
  );
}

/** Draws the lines below and to the right of a point. */
export function drawLeftAligned(
  lines: readonly TextLine[],
  left: number,
  top: number,
  emphasis?: Emphasis,
): ComponentChild {
  return lines.map((line, index) =>
    drawLine(line, left + (line.indent ?? 0), top + index * ROW_HEIGHT, emphasis),
  );
}

/** A line has its measured width, so that it fits in any font. */
function drawLine({ width, spans }: TextLine, left: number, top: number, emphasis?: Emphasis) {
  return (
    <text
      class={emphasis?.way === "givingUp" ? "givingUp" : undefined}
      x={tenths(left)}
      y={tenths(top + BASELINE)}
      textLength={width}
      lengthAdjust="spacingAndGlyphs"
    >
      {spans.map(([text, style]) => (
        <tspan class={style}>{text}</tspan>
      ))}
    </text>
  );
}

export function rect([x, y, width, height]: Area, style: string, radius?: number): ComponentChild {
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

/** Rounds to a tenth of a pixel, which keeps the SVG files small and stable. */
export function tenths(px: number): number {
  return Math.round(px * 10) / 10;
}
