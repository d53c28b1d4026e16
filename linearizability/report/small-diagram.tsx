/**
 * Diagram of the few operations that show a violation: one lane per client, time runs down. The order of requests and
 * answers is correct, but distances are not to scale, so that all texts are readable. The numbers are positions in the
 * longest valid order.
 */
import { escaped, line, n, rect, text } from "./numbers.ts";

const LEFT = 92;
const TOP = 46;
/** Distance between two moments in px. */
const GAP = 22;
/** Minimum height of a bar in px, for three lines of text. */
const LEAST = 58;
const PADDING = 10;
/** Average widths of letters in px; requests are bold. */
const BOLD = 7.4;
const PLAIN = 6.5;
const MAX_LABEL = 44;

/** Moments are numbers whose order matters, not their distances. */
export interface Drawing {
  readonly lanes: readonly { readonly name: string; readonly note: string }[];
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

export function smallDiagram(drawing: Drawing): string {
  return new Diagram(drawing).draw();
}

class Diagram {
  readonly #drawing: Drawing;
  /** Moments by row. */
  readonly #rows: readonly number[];
  readonly #bars: readonly Bar[];
  readonly #y: readonly number[];
  /** Left edges of the lanes, and the right end. */
  readonly #x: number[] = [LEFT];
  readonly #widths: number[];

  constructor(drawing: Drawing) {
    const { bars, events, lanes } = drawing;
    this.#drawing = drawing;
    const moments = new Set([...bars.flatMap(({ from, to }) => [from, to ?? from]), ...events.map(({ at }) => at)]);
    this.#rows = [...moments].sort((a, b) => a - b);
    this.#bars = bars.map((bar) => this.#bar(bar));
    const columns = stack(this.#bars, lanes.length);
    this.#widths = lanes.map((_, lane) =>
      Math.max(150, ...this.#bars.filter((bar) => bar.lane === lane).map(({ width }) => width)),
    );
    for (const [lane, width] of this.#widths.entries()) {
      this.#x.push(this.#x.at(-1)! + columns[lane]! * (width + PADDING) + PADDING);
    }
    this.#y = spread(this.#bars, this.#rows.length);
  }

  draw(): string {
    const width = this.#x.at(-1)! + 8;
    // Only operations without an answer extend beyond the last moment.
    const isOpen = this.#bars.some(({ to }) => to === this.#rows.length);
    const height = (isOpen ? this.#y.at(-1)! : this.#y.at(-2)!) + 14;
    const parts = [
      this.#lanes(height),
      ...this.#bars.map((bar) => this.#drawBar(bar)),
      ...this.#drawing.events.map((event) => this.#event(event)),
    ];
    return `<svg class="small-diagram" width="${n(width)}" height="${n(height)}" viewBox="0 0 ${n(width)} ${n(height)}">
<defs><marker id="tip" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="7" markerHeight="7" orient="auto"><path d="M0 0L8 4L0 8z"/></marker></defs>
${parts.join("\n")}</svg>`;
  }

  #bar(drawn: DrawnOperation): Bar {
    const labels = drawn.labels.map(shortened);
    return {
      drawn,
      lane: drawn.lane,
      column: 0,
      from: this.#rows.indexOf(drawn.from),
      to: drawn.to === null ? this.#rows.length : this.#rows.indexOf(drawn.to),
      width: Math.max(labels[0]!.length * BOLD, labels[1]!.length * PLAIN, labels[2]!.length * PLAIN) + 30,
      labels,
    };
  }

  #lanes(height: number): string {
    const parts = this.#drawing.lanes.map(({ name, note }, lane) => {
      const [x, end] = [this.#x[lane]!, this.#x[lane + 1]!];
      return [
        rect([x, 0, end - x - 2, height], lane % 2 === 0 ? "lane" : "lane odd"),
        text(x + PADDING, 18, "client", name),
        text(x + PADDING, 32, "small", note),
      ].join("");
    });
    const marks = this.#rows.map((at, row) => {
      const y = this.#y[row]!;
      const when = this.#drawing.moments.get(at);
      const tick = when === undefined ? "" : text(LEFT - 10, y + 4, "label", when);
      return tick + line([LEFT, y, this.#x.at(-1)! - 2, y], "grid");
    });
    return parts.join("") + marks.join("");
  }

  #drawBar({ lane, column, from, to, width, labels, drawn }: Bar): string {
    const { outcome, isCulprit, place, tip } = drawn;
    const x = this.#x[lane]! + PADDING + column * (this.#widths[lane]! + PADDING);
    const [top, bottom] = [this.#y[from]!, this.#y[to]!];
    const wide = Math.max(width, this.#widths[lane]! - PADDING);
    const bar = rect([x, top, wide, bottom - top], `bar ${outcome}${isCulprit ? " culprit" : ""}`, tip, `rx="4"`);
    const words = ["request", "answer", "small"].map((kind, at) => text(x + 20, top + 19 + 15 * at, kind, labels[at]!));
    if (place === undefined) return [bar, ...words].join("");
    return [
      bar,
      ...words,
      `<circle class="place${place === null ? " culprit" : ""}" cx="${n(x + 1)}" cy="${n(top + 13)}" r="10"/>`,
      `<text class="placenumber" x="${n(x + 1)}" y="${n(top + 17)}">${place ?? "✗"}</text>`,
    ].join("");
  }

  /** A dot in the watcher's lane, and an arrow from the write that caused the event. */
  #event({ lane, at, name, isCulprit, cause }: DrawnEvent): string {
    const [x, y] = [this.#x[lane]! + PADDING + 6, this.#y[this.#rows.indexOf(at)]!];
    const writer = this.#bars[cause];
    const parts: string[] = [];
    if (writer !== undefined) {
      const isRight = writer.lane > lane;
      const from = isRight ? this.#x[writer.lane]! + PADDING : this.#x[writer.lane]! + PADDING + writer.width;
      parts.push(line([from, this.#y[writer.from]! + 40, x, y], "arrow", `marker-end="url(#tip)"`));
    }
    const kind = isCulprit ? "event culprit" : "event";
    parts.push(`<circle class="${kind}" cx="${n(x)}" cy="${n(y)}" r="5"><title>${escaped(name)}</title></circle>`);
    return parts.join("") + text(x + 10, y + 4, "eventname", name);
  }
}

function shortened(label: string): string {
  return label.length <= MAX_LABEL ? label : `${label.slice(0, MAX_LABEL - 1)}…`;
}

/** Places overlapping operations of one client side by side. Returns the number of columns per lane. */
function stack(bars: readonly Bar[], lanes: number): number[] {
  return Array.from({ length: lanes }, (_, lane) => {
    const ends: number[] = [];
    for (const bar of bars.filter((one) => one.lane === lane)) {
      const free = ends.findIndex((end) => end < bar.from);
      bar.column = free < 0 ? ends.length : free;
      ends[bar.column] = bar.to;
    }
    return ends.length;
  });
}

/** Vertical positions of the moments, with enough distance for the labels of all bars. */
function spread(bars: readonly Bar[], rows: number): number[] {
  const gaps = new Array<number>(rows + 1).fill(GAP);
  for (const { from, to } of [...bars].sort((a, b) => a.to - a.from - (b.to - b.from))) {
    const has = gaps.slice(from, to).reduce((sum, gap) => sum + gap, 0);
    if (has < LEAST) gaps[to - 1]! += LEAST - has;
  }
  const y = [TOP];
  for (const gap of gaps) y.push(y.at(-1)! + gap);
  return y;
}
