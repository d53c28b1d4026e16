/**
 * Draws a statechart as SVG, from a layout in which all positions are already computed. The
 * interactive viewer and the files in docs/charts use this same drawing.
 */
import type { ComponentChild } from "preact";
import { type Area, type Arrow, type Box, type LabelLine, type Layout, nameOf } from "./atlas.ts";

export const FONT_FAMILY = "Arial, Helvetica, 'Liberation Sans', sans-serif";

/** These sizes are in px. The layout is computed with them too. */
export const TEXT_SIZE = 12;
export const ROW_HEIGHT = 14;
export const BOX_HEIGHT = 24;

/** Space at both sides of a state's name in px. */
export const NAME_PADDING = 7;

/** The label at the start of an arrow that applies in all states of a box. */
export const ANYWHERE = "in any\u00a0state";

const ARROWHEAD = {
  markerWidth: 7,
  markerHeight: 7,
  markerUnits: "userSpaceOnUse",
  orient: "auto",
};

/** CSS for a colour in both schemes. Programs that do not know `light-dark()` use the light one. */
const paint = (property: string, light: string, dark: string): string =>
  `${property}:${light};${property}:light-dark(${light},${dark})`;

const TEXT_FILL = paint("fill", "#16202c", "#e6ebf1");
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
.overview .paper,.overview .state,.overview .anywhere{${paint("fill", "#fff", "#10161d")}}
.overview .odd{${paint("fill", "#eef3f8", "#1b232d")}}
.overview .even{${paint("fill", "#dfe8f1", "#26313e")}}
${OUTLINED}{${paint("stroke", "#4a6178", "#93a5b8")};stroke-width:1.2}
.overview .edge,.overview .inner,.overview .grip{fill:none}
.overview .anywhere,.overview .region{stroke-dasharray:4 3}
.overview .dot,.overview marker{${paint("fill", "#4a6178", "#93a5b8")}}`;

/** What the viewer adds to the drawing. */
export interface Controls {
  /** Attributes of a state's or an arrow's group. */
  box(box: Box): { readonly class: string };
  arrow(arrow: Arrow): object;
}

/** The content of an SVG element of the class "overview". */
export function Picture({
  layout,
  controls,
}: {
  readonly layout: Layout;
  readonly controls?: Controls;
}) {
  const { width, height, boxes, arrows, dots, anywhere } = layout;
  const openBoxes = boxes.filter(isOpen);

  // The children of a parallel state are its regions, and get dashed borders.
  const parallelPaths = openBoxes
    .filter(({ shape }) => shape === "parallel")
    .map(({ path }) => path);
  const isRegion = ({ path }: Box): boolean =>
    parallelPaths.some((parent) => path === `${parent}.${nameOf(path)}`);

  // The background of an area depends on the number of open boxes around it.
  const shadeAt = ([x, y]: Area): string =>
    shadeOf(openBoxes.filter(({ area }) => contains(area, x, y)).length);

  return (
    <>
      <marker id="tip" viewBox="0 0 10 10" refX="9" refY="5" {...ARROWHEAD}>
        <path d="M0 0.8 L9.5 5 L0 9.2 z" />
      </marker>
      {rect([0, 0, width, height], "paper")}
      {openBoxes.map((box) => (
        <g key={box.path} class={controls?.box(box).class}>
          {rect(box.area, `box ${shadeAt(box.area)}${isRegion(box) ? " region" : ""}`, 8)}
        </g>
      ))}
      {arrows.map((arrow) => (
        <g key={arrow.line} {...(arrow.label && controls?.arrow(arrow))}>
          {controls && <path class="grip" d={arrow.line} />}
          <path class="edge" marker-end="url(#tip)" d={arrow.line} />
          {arrow.label && [
            rect(arrow.label.area, shadeAt(arrow.label.area)),
            drawText(arrow.label.lines, arrow.label.area),
          ]}
        </g>
      ))}
      {dots.map(([x, y, size]) => (
        <circle class="dot" cx={x + size / 2} cy={y + size / 2} r={size / 2} />
      ))}
      {anywhere.map((area) => [
        rect(area, "anywhere", 10),
        drawText([[area[2] - 14, [ANYWHERE, "note"]]], area),
      ])}
      {boxes.map((box) => (
        <g key={box.path} data-state={box.path} {...controls?.box(box)}>
          {drawState(box, { shade: shadeAt(box.area), isRegion: isRegion(box) })}
        </g>
      ))}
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

/**
 * Draws the box and the name of a state. The frame of an open box is drawn earlier, below arrows.
 */
function drawState(
  box: Box,
  { shade, isRegion }: { shade: string; isRegion: boolean },
): ComponentChild {
  const { path, shape, area, nameWidth } = box;
  const [x, y, width, height] = area;
  const name = drawText(
    [[nameWidth, [nameOf(path), "name"]]],
    [x, y, nameWidth + 2 * NAME_PADDING, BOX_HEIGHT],
  );

  // An arrow to an inner state may cross the heading, so the name gets a background.
  if (isOpen(box)) {
    return [rect([x + NAME_PADDING - 2, y + 4, nameWidth + 4, BOX_HEIGHT - 8], shade), name];
  }

  // A closed box looks like a stack of two, and a final state has a double border.
  return [
    shape === "closed" && rect([x + 3, y + 3, width, height], "state", 8),
    rect(area, isRegion ? "state region" : "state", 8),
    shape === "final" && rect([x + 3, y + 3, width - 6, height - 6], "inner", 5),
    name,
    box.rows?.map((row, index) =>
      drawText(
        [row],
        [x + NAME_PADDING, y + BOX_HEIGHT - 4 + index * ROW_HEIGHT, row[0], ROW_HEIGHT],
      ),
    ),
  ];
}

/** Centres the lines in the area. Each has its measured width, so that it fits in any font. */
function drawText(lines: readonly LabelLine[], [x, y, width, height]: Area): ComponentChild {
  const firstBaseline = y + (height - lines.length * ROW_HEIGHT) / 2 + 11;
  return lines.map(([length, ...spans], index) => (
    <text
      x={tenths(x + (width - length) / 2)}
      y={tenths(firstBaseline + index * ROW_HEIGHT)}
      textLength={length}
      lengthAdjust="spacingAndGlyphs"
    >
      {spans.map(([text, style]) => (
        <tspan class={style}>{text}</tspan>
      ))}
    </text>
  ));
}

function rect([x, y, width, height]: Area, style: string, radius?: number): ComponentChild {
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
