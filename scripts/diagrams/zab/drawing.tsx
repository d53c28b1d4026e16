/** What the two introductory pictures share: their style, text and arrows. Sizes are in px. */
import type { ComponentChild } from "preact";
import { renderToString } from "preact-render-to-string";
import type { TextLine } from "../../../src/web/viewer/chart-data.ts";
import {
  drawCentred,
  drawTip,
  PICTURE_STYLE,
  paint,
  ROW_HEIGHT,
  rect,
  tenths,
} from "../../../src/web/viewer/picture.tsx";
import { textLineOf } from "../chart-data.ts";
import { inLines } from "../svg.tsx";
import { type Span, widthOf, wrap } from "../text.ts";

const STYLE = `${PICTURE_STYLE}
.overview .title{font-size:15px;font-weight:bold}
.overview .lifeline{${paint("stroke", "#9aa5b1", "#66727f")};stroke-width:1.5}`;

interface Frame {
  readonly title: string;
  readonly width: number;
  readonly height: number;

  /** How much the picture is enlarged where it has room. */
  readonly scale?: number;
}

/** A self-contained SVG file. It is light or dark, as the reader's system prefers. */
export function svgFile(
  { title, width, height, scale = 1 }: Frame,
  content: ComponentChild,
): string {
  const picture = (
    <svg
      xmlns="http://www.w3.org/2000/svg"
      class="overview"
      width={tenths(width * scale)}
      height={tenths(height * scale)}
      viewBox={`0 0 ${width} ${height}`}
      role="img"
    >
      <title>{title}</title>
      <style>{`:root.overview{color-scheme:light dark}${STYLE}`}</style>
      {drawTip("tip-other", 8)}
      {drawTip("tip-normal", 10)}
      {drawTip("tip-givingUp", 8)}
      {rect([0, 0, width, height], "paper")}
      {content}
    </svg>
  );
  return `${inLines(renderToString(picture))}\n`;
}

/** Breaks a paragraph into lines. */
export function paragraph(maxWidth: number, ...spans: Span[]): TextLine[] {
  return wrap(spans, maxWidth).map(textLineOf);
}

/** A single line. */
export function line(...spans: Span[]): TextLine[] {
  return paragraph(Number.POSITIVE_INFINITY, ...spans);
}

/** A horizontal arrow between two lifelines, with its label above it. */
export function messageArrow(fromX: number, toX: number, y: number, label: TextLine[]) {
  const left = Math.min(fromX, toX);
  return [
    <path class="edge" marker-end="url(#tip-other)" d={`M${fromX} ${y}H${toX}`} />,
    drawCentred(label, [left, y - ROW_HEIGHT - 2, Math.abs(toX - fromX), ROW_HEIGHT]),
  ];
}

export function lifeline(x: number, top: number, bottom: number) {
  return <path class="lifeline" d={`M${x} ${tenths(top)}V${tenths(bottom)}`} />;
}

/** A bold name, centred above a lifeline. */
export function laneName(text: string, x: number, top: number) {
  const width = widthOf(text, "name");
  return drawCentred(line({ style: "name", text }), [x - width / 2, top, width, ROW_HEIGHT]);
}

/** The phases have no numbers, because the Zab paper does not count the election. */
export function phaseTitle(name: string): Span {
  return { style: "title", text: `${name.charAt(0).toUpperCase()}${name.slice(1)}` };
}
