/** Draws an overview as a self-contained SVG file, light or dark as the reader's system prefers. */
import { renderToString } from "preact-render-to-string";
import type { Content } from "./content.ts";
import { ANYWHERE, type Placed, type PlacedEdge, type PlacedState, type Rect } from "./layout.ts";
import { BOX_HEIGHT, ROW_HEIGHT } from "./overview.ts";
import { dot, inLines, rect, rounded, textLine, word } from "./svg.tsx";
import { FONT_FAMILY, FONT_SIZE } from "./text.ts";

const STYLE = `
.overview{--paper:#fff;--ink:#16202c;--line:#4a6178;--odd:#eef3f8;--even:#dfe8f1;--wire:#1455a0;--disk:#6a35a8;--clock:#b42318;--guard:#8a4b08}
@media (prefers-color-scheme:dark){.overview{--paper:#12171d;--ink:#e6ebf1;--line:#93a5b8;--odd:#1b232d;--even:#26313e;--wire:#86b6ff;--disk:#c9a4f7;--clock:#f5978d;--guard:#e9b872}}
.overview text{font:${FONT_SIZE.event}px ${FONT_FAMILY};white-space:pre;fill:var(--ink)}
.overview .name{font-size:${FONT_SIZE.name}px;font-weight:bold}
${["wire", "disk", "clock", "guard"].map((name) => `.overview .${name}{fill:var(--${name})}`).join("")}
.overview .paper,.overview .state,.overview .anywhere{fill:var(--paper)}
.overview .odd{fill:var(--odd)}.overview .even{fill:var(--even)}
.overview .state,.overview .box,.overview .anywhere,.overview .edge,.overview .inner{stroke:var(--line);stroke-width:1.2}
.overview .edge,.overview .inner{fill:none}.overview .anywhere{stroke-dasharray:3 2}
.overview .dot,.overview marker{fill:var(--line)}`;

export function overviewSvg(placed: Placed, title: string): string {
  const { width, height, states, edges } = placed;
  const boxes = states.filter(({ state }) => state.children.length > 0);
  const picture = (
    <svg
      xmlns="http://www.w3.org/2000/svg"
      class="overview"
      width={width}
      height={height}
      viewBox={`0 0 ${width} ${height}`}
      role="img"
    >
      <title>{title}</title>
      <style>{STYLE}</style>
      <marker id="tip" viewBox="0 0 10 10" refX="9" refY="5" markerWidth="6" markerHeight="6" orient="auto">
        <path d="M0 0.8 L9.5 5 L0 9.2 z" />
      </marker>
      {rect({ x: 0, y: 0, width, height }, "paper")}
      {boxes.map((box) => (
        <g data-state={box.state.path}>{rect(box, `box ${shadeOf(box.depth)}`, 8)}</g>
      ))}
      {edges.map(({ points }) => (
        <path class="edge" marker-end="url(#tip)" d={rounded(points)} />
      ))}
      {placed.dots.map(dot)}
      {placed.anywhere.map((it) => [
        rect(it, "anywhere", 10),
        word(ANYWHERE, "note", "middle", it.x + it.width / 2, it.y + 14),
      ])}
      {states.map(state)}
      {edges.map((edge) => label(edge, boxes))}
    </svg>
  );
  return `${inLines(renderToString(picture))}\n`;
}

function shadeOf(depth: number): string {
  if (depth === 0) return "paper";
  return depth % 2 === 1 ? "odd" : "even";
}

function state({ state: { path, children, kind, description, figure }, depth, content, ...area }: PlacedState) {
  const { x, y, width, height } = area;
  // An arrow to an inner state may cross the heading, behind its name.
  const behind = { x: x + 5, y: y + 4, width: content.width - 10, height: BOX_HEIGHT - 8 };
  return (
    <g data-state={path}>
      <title>{description}</title>
      {figure !== undefined && rect({ ...area, x: x + 3, y: y + 3 }, "state", 8)}
      {children.length > 0 ? rect(behind, shadeOf(depth)) : rect(area, "state", 8)}
      {kind === "final" && rect({ x: x + 3, y: y + 3, width: width - 6, height: height - 6 }, "inner", 5)}
      {rows(content, { ...area, width: content.width }, y + 16.5)}
    </g>
  );
}

function label({ label: placed }: PlacedEdge, boxes: readonly PlacedState[]) {
  if (placed === undefined) return null;
  const around = boxes.filter(({ x, y, width, height }) => {
    return placed.x >= x && placed.x < x + width && placed.y >= y && placed.y < y + height;
  });
  return [rect(placed, shadeOf(around.length)), rows(placed.content, placed, placed.y + 12)];
}

function rows({ blocks }: Content, { x, width }: Rect, firstBaseline: number) {
  const lines = blocks.flatMap((block) => block.rows.map(({ line }) => line));
  return lines.map((line, index) => textLine(line, x + (width - line.width) / 2, firstBaseline + index * ROW_HEIGHT));
}
