/**
 * Measures and wraps the text of diagrams without a browser, so that boxes fit it. The tables have
 * the advance widths of Arial and the metrically identical Helvetica and Liberation Sans, in
 * thousandths of the font size.
 */

import type { EventSource } from "../../spec/event-sources.ts";
import { TEXT_SIZE } from "../../src/web/viewer/picture.tsx";

/**
 * "guard" is only for guards that run, which stand in brackets. Words that only explain are in
 * italics: "remark" in overviews, and "text" and "note" in detailed pictures.
 */
export type Style =
  | "title"
  | "text"
  | "note"
  | "trigger"
  | "guard"
  | "effect"
  | "keyword"
  | "assignment"
  | "handler"
  | "hot"
  | "name"
  | "event"
  | "remark"
  | "faint";

/** A piece of text in one style. */
export interface Span {
  readonly text: string;
  readonly style: Style;

  /** Source of an event, which determines its colour. */
  readonly source?: EventSource | undefined;
}

/** One line of spans, and its width without indentation in px. */
export interface Line {
  readonly spans: readonly Span[];
  readonly indent: number;
  readonly width: number;

  /** For a row in a box: the keys of the transitions that it describes. */
  readonly keys?: readonly string[] | undefined;
}

export const LINE_HEIGHT = 16;

export const FONT_SIZE: Readonly<Record<Style, number>> = {
  title: 15,
  text: 12.5,
  note: 12,
  trigger: 12,
  guard: 12,
  effect: 12,
  keyword: 12,
  assignment: 12,
  handler: 12,
  hot: 12,
  name: TEXT_SIZE,
  event: TEXT_SIZE,
  remark: TEXT_SIZE,
  faint: TEXT_SIZE,
};

export const BOLD: ReadonlySet<Style> = new Set<Style>(["title", "trigger", "name"]);

// biome-ignore format: a table of the characters from space to tilde, sixteen in each row
const REGULAR_WIDTHS = [
  278, 278, 355, 556, 556, 889, 667, 191, 333, 333, 389, 584, 278, 333, 278, 278,
  556, 556, 556, 556, 556, 556, 556, 556, 556, 556, 278, 278, 584, 584, 584, 556,
  1015, 667, 667, 722, 722, 667, 611, 778, 722, 278, 500, 667, 556, 833, 722, 778,
  667, 778, 722, 667, 611, 722, 667, 944, 667, 667, 611, 278, 278, 278, 469, 556,
  333, 556, 556, 500, 556, 556, 278, 556, 556, 222, 222, 500, 222, 833, 556, 556,
  556, 556, 333, 500, 278, 556, 500, 722, 500, 500, 500, 334, 260, 334, 584,
];

// biome-ignore format: a table of the characters from space to tilde, sixteen in each row
const BOLD_WIDTHS = [
  278, 333, 474, 556, 556, 889, 722, 238, 333, 333, 389, 584, 278, 333, 278, 278,
  556, 556, 556, 556, 556, 556, 556, 556, 556, 556, 333, 333, 584, 584, 584, 611,
  975, 722, 722, 722, 722, 667, 611, 778, 722, 278, 556, 722, 611, 833, 722, 778,
  667, 778, 722, 667, 611, 722, 667, 944, 667, 667, 611, 333, 278, 333, 584, 556,
  333, 556, 611, 556, 611, 556, 333, 611, 611, 278, 278, 556, 278, 889, 611, 611,
  611, 611, 389, 556, 333, 611, 556, 778, 556, 556, 500, 389, 280, 389, 584,
];

/** The code of the first character in the tables. */
const SPACE_CODE = 32;

/** The width that is assumed for characters that are not in the tables. */
const DEFAULT_WIDTH = 1000;

/** Non-breaking space, as wide as a normal one. */
export const NBSP = "\u00a0";

/** The width of a text in px. */
export function widthOf(text: string, style: Style): number {
  const table = BOLD.has(style) ? BOLD_WIDTHS : REGULAR_WIDTHS;
  let thousandths = 0;
  for (const character of text) {
    const code = character === NBSP ? SPACE_CODE : character.charCodeAt(0);
    thousandths += table[code - SPACE_CODE] ?? DEFAULT_WIDTH;
  }
  return (thousandths * FONT_SIZE[style]) / 1000;
}

/**
 * Breaks spans at spaces into lines of at most `maxWidth` px; longer words are not broken. Lines
 * after the first are indented, to distinguish them from the next item.
 */
export function wrap(spans: readonly Span[], maxWidth: number, indent = 0): Line[] {
  const lines: Line[] = [];
  let line: Span[] = [];
  let width = 0;
  const endLine = () => {
    if (line.length > 0) {
      lines.push({ spans: line, width, indent: lines.length === 0 ? 0 : indent });
    }
    line = [];
    width = 0;
  };

  for (const { text, style, source } of spans) {
    const spaceWidth = widthOf(" ", style);
    for (const word of text.split(" ").filter((part) => part !== "")) {
      const wordWidth = widthOf(word, style);
      const room = maxWidth - (lines.length === 0 ? 0 : indent);
      if (width > 0 && width + spaceWidth + wordWidth > room) endLine();

      // Adjacent words that look the same share one span.
      const last = line.at(-1);
      if (last?.style === style && last.source === source) {
        line[line.length - 1] = { ...last, text: `${last.text} ${word}` };
      } else {
        line.push({ text: line.length === 0 ? word : ` ${word}`, style, source });
      }
      width += width === 0 ? wordWidth : spaceWidth + wordWidth;
    }
  }

  endLine();
  return lines;
}
