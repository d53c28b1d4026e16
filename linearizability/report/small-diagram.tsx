/**
 * Diagram of the few operations that show a violation: one lane per client, time runs down. The
 * order of requests and answers is correct, but distances are not to scale, so that all texts are
 * readable. The numbers are positions in the longest valid order.
 */

/** The margins in px, for the labels of moments and for the names of lanes. */
const LEFT = 92;
const TOP = 46;

/** Distance between two moments in px. */
const GAP = 22;

/** A bar is at least high enough for its lines of text and this margin, in px. */
const LINE_HEIGHT = 15;
const BAR_MARGIN = 13;

const PADDING = 10;

/** Average widths of letters in px; requests are bold. */
const BOLD_LETTER_WIDTH = 7.4;
const PLAIN_LETTER_WIDTH = 6.5;

const MAX_LABEL = 44;

/**
 * The input of the diagram. A moment is a number whose order matters, but not its distance to
 * others.
 */
export interface Drawing {
  readonly lanes: readonly { readonly name: string; readonly subtitle: string }[];
  readonly bars: readonly DrawnOperation[];
  readonly events: readonly DrawnEvent[];

  /** Text beside a moment. */
  readonly moments: ReadonlyMap<number, string>;
}

export interface DrawnOperation {
  readonly lane: number;
  readonly from: number;

  /** null if it was never answered. */
  readonly to: number | null;

  readonly outcome: "ok" | "fail" | "info";
  readonly isCulprit: boolean;

  /** Position in the valid order; null: it does not fit; undefined: unknown. */
  readonly place: number | null | undefined;

  /** Request, answer, and additional information. */
  readonly labels: readonly [string, string, string];

  /** A fourth line, which says what is wrong with the operation. */
  readonly remark?: string | undefined;

  readonly tip: string;
}

export interface DrawnEvent {
  readonly lane: number;
  readonly at: number;
  readonly name: string;
  readonly isCulprit: boolean;
  /** Index of the operation that caused it; -1 if there is none. */
  readonly cause: number;
}

interface Bar {
  readonly lane: number;

  /** Column beside overlapping operations of the same client. */
  column: number;

  /** Rows of the start and the end. */
  readonly from: number;
  readonly to: number;

  readonly width: number;
  readonly labels: readonly string[];
  readonly drawn: DrawnOperation;
}

/** Renders the drawing as SVG. */
export function SmallDiagram({ lanes, bars: operations, events, moments }: Drawing) {
  // Each distinct moment gets a row.
  const all = [
    ...operations.flatMap(({ from, to }) => [from, to ?? from]),
    ...events.map(({ at }) => at),
  ];
  const rows = [...new Set(all)].sort((a, b) => a - b);
  const bars = operations.map((drawn) => barOf(drawn, rows));
  const widths = lanes.map((_, lane) =>
    Math.max(
      150,
      ...bars.filter((bar) => bar.lane === lane).map(({ width }) => width),
      ...events
        .filter((event) => event.lane === lane)
        .map(({ name }) => name.length * PLAIN_LETTER_WIDTH + 30),
    ),
  );

  // Left edges of the lanes, and the right end.
  const xs = [LEFT];
  for (const [lane, columns] of stack(bars, lanes.length).entries()) {
    xs.push(xs.at(-1)! + columns * (widths[lane]! + PADDING) + PADDING);
  }

  const ys = spread(bars, events, rows);
  const width = xs.at(-1)! + 8;
  // Only operations without an answer extend beyond the last moment.
  const height = ys.at(bars.some(({ to }) => to === rows.length) ? -1 : -2)! + 14;

  return (
    <svg
      class="small-diagram"
      width={width}
      height={height}
      viewBox={`0 0 ${width} ${height}`}
      aria-label="The operations by client"
    >
      <marker
        id="tip"
        viewBox="0 0 8 8"
        refX="8"
        refY="4"
        markerWidth="7"
        markerHeight="7"
        orient="auto"
      >
        <path d="M0 0L8 4L0 8z" />
      </marker>
      {lanes.map(({ name, subtitle }, lane) => (
        <g transform={`translate(${xs[lane]})`}>
          <rect
            class={lane % 2 === 0 ? "lane" : "lane odd"}
            width={xs[lane + 1]! - xs[lane]! - 2}
            height={height}
          />
          <text class="client" x={PADDING} y={18}>
            {name}
          </text>
          <text class="small" x={PADDING} y={32}>
            {subtitle}
          </text>
        </g>
      ))}
      {rows.map((at, row) => (
        <g transform={`translate(0 ${ys[row]})`}>
          <text class="label" x={LEFT - 10} y={4}>
            {moments.get(at)}
          </text>
          <line class="grid" x1={LEFT} x2={xs.at(-1)! - 2} />
        </g>
      ))}
      {bars.map((bar) => (
        <g
          transform={
            `translate(${xs[bar.lane]! + PADDING + bar.column * (widths[bar.lane]! + PADDING)} ` +
            `${ys[bar.from]})`
          }
        >
          <Operation
            {...bar}
            width={Math.max(bar.width, widths[bar.lane]! - PADDING)}
            height={ys[bar.to]! - ys[bar.from]!}
          />
        </g>
      ))}
      {events.map(({ lane, at, name, isCulprit, cause }) => {
        const x = xs[lane]! + PADDING + 6;
        const y = ys[rows.indexOf(at)]!;
        const writer = bars[cause];
        const start = writer && {
          x1: xs[writer.lane]! + PADDING + (writer.lane > lane ? 0 : writer.width),
          y1: ys[writer.from]! + 40,
        };
        return (
          <g class="event">
            {start && <line class="arrow" {...start} x2={x} y2={y} marker-end="url(#tip)" />}
            <circle class={isCulprit ? "culprit" : undefined} cx={x} cy={y} r={isCulprit ? 8 : 5} />
            {isCulprit && (
              <text class="place" x={x} y={y + 4}>
                ✗
              </text>
            )}
            <text x={x + 12} y={y + 4}>
              {name}
            </text>
          </g>
        );
      })}
    </svg>
  );
}

function Operation({
  drawn: { outcome, isCulprit, place, tip },
  labels,
  width,
  height,
}: Bar & { height: number }) {
  return (
    <>
      <title>{tip}</title>
      <rect
        class={`bar ${outcome}${isCulprit ? " culprit" : ""}`}
        width={width}
        height={height}
        rx={4}
      />
      {["request", "answer", "small", "remark"].slice(0, labels.length).map((kind, at) => (
        <text class={kind} x={20} y={19 + LINE_HEIGHT * at}>
          {labels[at]}
        </text>
      ))}
      {place !== undefined && (
        <>
          <circle class={place === null ? "culprit" : undefined} cx={1} cy={13} r={10} />
          <text class="place" x={1} y={17}>
            {place ?? "✗"}
          </text>
        </>
      )}
    </>
  );
}

/** Measures the bar of an operation. `rows` are all moments in their order. */
function barOf(drawn: DrawnOperation, rows: readonly number[]): Bar {
  const labels = [...drawn.labels, drawn.remark ?? []].flat().map(shortened);
  return {
    drawn,
    lane: drawn.lane,
    column: 0,
    from: rows.indexOf(drawn.from),
    to: drawn.to === null ? rows.length : rows.indexOf(drawn.to),
    width:
      Math.ceil(
        Math.max(
          labels[0]!.length * BOLD_LETTER_WIDTH,
          labels[1]!.length * BOLD_LETTER_WIDTH,
          (labels[3]?.length ?? 0) * BOLD_LETTER_WIDTH,
          labels[2]!.length * PLAIN_LETTER_WIDTH,
        ),
      ) + 30,
    labels,
  };
}

function shortened(label: string): string {
  return label.length <= MAX_LABEL ? label : `${label.slice(0, MAX_LABEL - 1)}…`;
}

/**
 * Places overlapping operations of one client side by side. Returns the number of columns per lane.
 */
function stack(bars: readonly Bar[], lanes: number): number[] {
  return Array.from({ length: lanes }, (_, lane) => {
    const ends: number[] = [];
    for (const bar of bars.filter((one) => one.lane === lane)) {
      const free = ends.findIndex((end) => end < bar.from);
      bar.column = free < 0 ? ends.length : free;
      ends[bar.column] = bar.to;
    }
    return Math.max(1, ends.length);
  });
}

/** Vertical positions of the moments, with enough distance for the labels of all bars. */
function spread(
  bars: readonly Bar[],
  events: readonly DrawnEvent[],
  rows: readonly number[],
): number[] {
  // An event that arrives during an operation is written into its bar, below the labels.
  const spans = bars.flatMap(({ lane, from, to, labels }) => {
    const needs = labels.length * LINE_HEIGHT + BAR_MARGIN;
    const untilEvents = events
      .filter((event) => event.lane === lane)
      .map(({ at }) => ({ from, to: rows.indexOf(at), needs: needs + PADDING }))
      .filter((span) => from < span.to && span.to < to);
    return [{ from, to, needs }, ...untilEvents];
  });

  const gaps = new Array<number>(rows.length + 1).fill(GAP);
  for (const { from, to, needs } of spans.sort((a, b) => a.to - a.from - (b.to - b.from))) {
    const has = gaps.slice(from, to).reduce((sum, gap) => sum + gap, 0);
    if (has < needs) gaps[from]! += needs - has;
  }

  const y = [TOP];
  for (const gap of gaps) y.push(y.at(-1)! + gap);
  return y;
}
