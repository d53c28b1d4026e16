/**
 * The text above the picture of an overview: the chart's rule, and what its colours and styles
 * mean. The viewer shows both elsewhere, so that the chart has the whole height.
 */
import { ROW_HEIGHT } from "../../../src/web/viewer/picture.tsx";
import type { Placed, Rect } from "../layout.ts";
import { type Span, wrap } from "../text.ts";
import type { Annotations } from "./annotations.ts";
import { contentOf } from "./labels.ts";

/** Sizes in px. Longer lines are hard to read. */
const MAX_WIDTH = 680;
const MARGIN = 8;

/** Moves the picture down, and puts the caption above it. */
export function withCaption(
  placed: Placed,
  { rule, normalWay, givingUp, comparedWith }: Annotations,
): Placed {
  const key = [
    normalWay && "Bold: the normal way.",
    givingUp && "Grey: the ways to give up.",
    comparedWith && `Yellow: differs from the ${comparedWith}.`,
    rule &&
      "In brackets: guards that run, in the order of their numbers. In italics: explanations.",
    rule && "Events come from the network (blue), the disk (purple) or a timer (red).",
    rule && "Only the detailed picture has all events that leave the state as it is.",
  ].filter((sentence) => sentence !== undefined);

  const paragraphs: Span[] = [];
  if (rule !== undefined) paragraphs.push({ style: "remark", text: rule });
  if (key.length > 0) paragraphs.push({ style: "faint", text: key.join(" ") });
  if (paragraphs.length === 0) return placed;

  const room = Math.min(MAX_WIDTH, placed.width - 2 * MARGIN);
  const lines = paragraphs.flatMap((paragraph) => wrap([paragraph], room));
  const content = contentOf(lines, 0, lines.length * ROW_HEIGHT);
  const caption = { x: MARGIN, y: MARGIN, width: content.width, height: content.height, content };

  return { ...movedDown(placed, content.height + 2 * MARGIN), caption };
}

function movedDown(placed: Placed, distance: number): Placed {
  const down = <T extends Pick<Rect, "y">>(thing: T): T => ({ ...thing, y: thing.y + distance });
  return {
    width: placed.width,
    height: placed.height + distance,
    states: placed.states.map(down),
    dots: placed.dots.map(down),
    anywhere: placed.anywhere.map(down),
    edges: placed.edges.map((edge) => ({
      ...edge,
      points: edge.points.map(down),
      label: edge.label && down(edge.label),
    })),
  };
}
