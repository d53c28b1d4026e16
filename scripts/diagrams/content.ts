/**
 * The text of a detailed diagram: what stands in the box of a state, and in the label of an edge.
 * The text is wrapped and measured here, so that the layout knows the size of each box. All sizes
 * are in px.
 */

import type { CoverageSource } from "../../src/web/viewer/chart-data.ts";
import type { DrawnEdge, DrawnState, DrawnTransition } from "./chart-model.ts";
import type { Coverage } from "./coverage.ts";
import { LINE_HEIGHT, type Line, NBSP, type Span, type Style, widthOf, wrap } from "./text.ts";

/**
 * The parts of a box from top to bottom. "behaviour" has entry, exit and the transitions that stay
 * in the state. "hot" has the frequent events that the chart only passes to a handler.
 */
type BlockKind = "title" | "description" | "behaviour" | "hot";

export interface Row {
  readonly line: Line;

  /** Set on the first row of a transition with known coverage: the checks that have taken it. */
  readonly taken: readonly CoverageSource[] | undefined;
}

export interface Block {
  readonly kind: BlockKind;
  readonly rows: readonly Row[];
}

/** Text with the size that it needs, including padding. */
export interface Content {
  readonly blocks: readonly Block[];
  readonly width: number;
  readonly height: number;
}

export const BOX_PADDING = 10;

/** Space above and below the rows of a block in px. */
export const BLOCK_PADDING = 5;

export const TITLE_HEIGHT = 28;
export const LABEL_PADDING = 5;

/** Label at the right end of the block with hot events. */
export const HOT_MARK = "hot";

const INDENT = 12;
const NO_ROWS: readonly Row[] = [];

export function stateContent(state: DrawnState, maxWidth: number, coverage: Coverage): Content {
  const blocks = blocksOf(state, maxWidth, coverage).filter(({ rows }) => rows.length > 0);

  // The room that is needed to the right of each kind of block.
  const extraWidth = {
    title: state.kind === "final" ? END_WIDTH : 0,
    description: 0,
    behaviour: 0,
    hot: HOT_WIDTH,
  };

  const widths = blocks.flatMap(({ kind, rows }) =>
    rows.map(({ line }) => lineWidth(line) + extraWidth[kind]),
  );

  return {
    blocks,
    width: Math.ceil(Math.max(...widths)) + 2 * BOX_PADDING,
    height: blocks.reduce((sum, block) => sum + blockHeight(block), 0),
  };
}

export function labelContent(edge: DrawnEdge, maxWidth: number, coverage: Coverage): Content {
  const rows = transitionRows(edge.transitions, maxWidth, coverage);
  const width = Math.max(0, ...rows.map(({ line }) => lineWidth(line)));
  return {
    blocks: [{ kind: "behaviour", rows }],
    width: Math.ceil(width) + 2 * LABEL_PADDING,
    height: rows.length * LINE_HEIGHT + 2 * LABEL_PADDING,
  };
}

export function blockHeight({ kind, rows }: Block): number {
  return kind === "title" ? TITLE_HEIGHT : rows.length * LINE_HEIGHT + 2 * BLOCK_PADDING;
}

const HOT_WIDTH = Math.ceil(widthOf(HOT_MARK, "hot")) + 12;

/** Width for the bull's eye at the right end of a final state's title. */
const END_WIDTH = 26;

const lineWidth = ({ indent, width }: Line): number => indent + width;

function blocksOf(state: DrawnState, maxWidth: number, coverage: Coverage): Block[] {
  const behaviour = [
    ...actionRows("entry", state.entry, maxWidth),
    ...actionRows("exit", state.exit, maxWidth),
    ...transitionRows(state.internal, maxWidth, coverage),
    ...wordRows("ignores", state.ignored, maxWidth),
  ];

  const hot = state.hot.flatMap((transition) =>
    rowsOf(
      [
        { ...span("trigger", transition.trigger), source: transition.source },
        span("handler", `→${NBSP}${transition.handler}`),
        ...(transition.checks === undefined
          ? []
          : [span("keyword", `which${NBSP}checks`), span("guard", `[${transition.checks}]`)]),
      ],
      maxWidth - HOT_WIDTH,
      takenByAll([transition], coverage),
    ),
  );

  const title = state.kind === "history" ? `${state.title} (history)` : state.title;
  return [
    { kind: "title", rows: rowsOf([span("title", title)], Number.POSITIVE_INFINITY) },
    {
      kind: "description",
      rows: rowsOf([span("text", state.description)], maxWidth, undefined, 0),
    },
    { kind: "behaviour", rows: behaviour },
    { kind: "hot", rows: hot },
  ];
}

/** Writes transitions as `EVENT [guard] / effects`, each followed by its description. */
function transitionRows(
  transitions: readonly DrawnTransition[],
  maxWidth: number,
  coverage: Coverage,
): readonly Row[] {
  return groupByBehaviour(transitions).flatMap((group) => {
    const [first] = group;
    const { guard, effects, assigns, description, leaves, targetsItself } = first;

    const spans: Span[] = group.map((transition, index) =>
      triggerSpan(transition, index < group.length - 1 ? "," : ""),
    );
    if (guard !== "") spans.push(...guardSpans(first));
    if (effects.length > 0) spans.push(span("effect", listed("/", effects)));
    if (assigns.length > 0) spans.push(span("assignment", assigns.map(unbroken).join(", ")));
    if (effects.length + assigns.length === 0 && !leaves && !targetsItself) {
      spans.push(span("keyword", "ignored"));
    }
    if (targetsItself) spans.push(span("keyword", "and enters again"));

    return [
      ...rowsOf(spans, maxWidth, takenByAll(group, coverage)),
      ...descriptionRows(description, maxWidth),
    ];
  });
}

/** Transitions that are shown together count as taken only by the checks that took them all. */
function takenByAll(
  group: readonly DrawnTransition[],
  coverage: Coverage,
): readonly CoverageSource[] | undefined {
  const [taken, ...others] = group.map(({ key }) => coverage.taken(key));
  if (others.includes(undefined)) return undefined;
  return taken?.filter((source) => others.every((other) => other?.includes(source)));
}

/** Groups transitions that differ only in their event. */
function groupByBehaviour(
  transitions: readonly DrawnTransition[],
): [DrawnTransition, ...DrawnTransition[]][] {
  const groups = new Map<string, [DrawnTransition, ...DrawnTransition[]]>();
  for (const transition of transitions) {
    const { guard, guardOrder, effects, assigns, description, targetsItself } = transition;
    const meaning = JSON.stringify([
      guard,
      guardOrder,
      effects,
      assigns,
      description,
      targetsItself,
    ]);

    const group = groups.get(meaning);
    if (group === undefined) {
      groups.set(meaning, [transition]);
    } else {
      group.push(transition);
    }
  }
  return [...groups.values()];
}

function triggerSpan({ trigger, source }: DrawnTransition, comma: string): Span {
  return trigger === ""
    ? span("keyword", `at${NBSP}once${comma}`)
    : { ...span("trigger", unbroken(trigger) + comma), source };
}

/** "(2) [mayReconnect]" is the second guard to be evaluated. "else" is no guard. */
function guardSpans({ guard, guardOrder }: DrawnTransition): Span[] {
  if (guard === "else") return [span("keyword", guard)];

  const order = guardOrder === 0 ? [] : [span("keyword", `(${guardOrder})`)];
  return [...order, span("guard", unbroken(`[${guard}]`))];
}

/** Prevents line breaks. */
function unbroken(text: string): string {
  return text.replaceAll(" ", NBSP);
}

function descriptionRows(description: string, maxWidth: number): readonly Row[] {
  if (description === "") return NO_ROWS;
  const rows = rowsOf([span("note", description)], maxWidth - INDENT, undefined, 0);
  return rows.map(({ line, taken }) => ({ line: { ...line, indent: INDENT }, taken }));
}

function actionRows(word: string, effects: readonly string[], maxWidth: number): readonly Row[] {
  if (effects.length === 0) return NO_ROWS;
  return rowsOf([span("keyword", word), span("effect", listed("/", effects))], maxWidth);
}

function wordRows(word: string, events: readonly string[], maxWidth: number): readonly Row[] {
  return events.length === 0
    ? NO_ROWS
    : rowsOf([span("keyword", `${word} ${events.join(", ")}`)], maxWidth);
}

/** "/ a, b c": prevents line breaks after the slash and before an effect's constant. */
function listed(mark: string, effects: readonly string[]): string {
  return `${mark}${NBSP}${effects.map(unbroken).join(", ")}`;
}

function rowsOf(
  spans: readonly Span[],
  maxWidth: number,
  taken?: readonly CoverageSource[],
  indent = INDENT,
): readonly Row[] {
  return wrap(spans, maxWidth, indent).map((line, index) => ({
    line,
    taken: index === 0 ? taken : undefined,
  }));
}

function span(style: Style, text: string): Span {
  return { style, text };
}
