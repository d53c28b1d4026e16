/**
 * The script that runs in a report's page. It draws all operations of the run on a time axis, with
 * one lane per client, and lets the reader move and zoom. `lanes.ts` prepares the data, which the
 * page contains as gzipped JSON.
 */
// biome-ignore-all lint/a11y: The page's buttons and tables offer the same without a pointer.

import { tickStep, ticks } from "d3-array";
import { render } from "preact";
import { useRef, useState } from "preact/hooks";
import { escapeLines } from "../../src/common/untrusted-text.ts";
import { escapeAllText } from "../../src/web/viewer/escaped-text.ts";
import type { LanesData } from "./lanes.ts";

// The layout, in units of the SVG's view box.
const WIDTH = 1240;
const LEFT = 54;
const RIGHT = WIDTH - 8;
const ROW_HEIGHT = 16;
const HEADER_HEIGHT = 40;

/** The names of the colours, by an operation's outcome. */
const OUTCOMES = ["info", "ok", "fail"];

/** With more events in view, their lines are faint. */
const FEW_EVENTS = 40;

/** If more operations or events are in view, only a sample is drawn. */
const MAX_DRAWN = 6000;

/** In µs. */
type Period = readonly [from: number, to: number];

/** The report of a history without times has none. */
const container = document.getElementById("lanes");
let data: LanesData;

function clock(us: number, digits: number): string {
  return data.isTimed ? `${(us / 1e6).toFixed(digits)} s` : `line ${Math.round(us / 1000)}`;
}

function xOf([from, to]: Period, us: number): number {
  return LEFT + ((us - from) / (to - from)) * (RIGHT - LEFT);
}

/** The visible part of a period as attributes of a rectangle. */
function extent(
  view: Period,
  from: number,
  to: number,
  minWidth = 1,
): { x: number; width: number } {
  const x = Math.max(LEFT, xOf(view, from));
  return { x, width: Math.max(minWidth, Math.min(RIGHT, xOf(view, to)) - x) };
}

/** The time under the pointer. */
function timeAt([from, to]: Period, { currentTarget, clientX }: MouseEvent): number {
  const { left, width } = (currentTarget as Element).getBoundingClientRect();
  return from + ((((clientX - left) / width) * WIDTH - LEFT) / (RIGHT - LEFT)) * (to - from);
}

/** The overview of the whole run, the controls, and the lanes of the period in view. */
function Timeline() {
  const [view, setView] = useState(data.focus);
  const [from, to] = view;

  /** The time under the pointer when its button was pressed. */
  const held = useRef(0);

  const show = (begin: number, end: number): void => {
    const length = Math.max(200, Math.min(end - begin, data.endUs * 1.02));
    const start = Math.max(-length * 0.02, Math.min(begin, data.endUs - length));
    setView([start, start + length]);
  };
  const move = (us: number): void => show(from + us, to + us);
  const zoom = (factor: number, at = (from + to) / 2): void =>
    show(at - (at - from) * factor, at + (to - at) * factor);

  // Of the operations without an answer, only those of the violation stay in view.
  const inView = data.ops.filter(
    ([, , asked, end, , , isHighlighted]) =>
      asked <= to && (end < 0 ? isHighlighted || asked >= from : end >= from),
  );
  const ops = sampleOf(inView, ([, , , , , , isHighlighted]) => isHighlighted === 1);
  const zoomHint = ops.length < inView.length ? " (zoom in to see all)" : "";

  // The height of a lane depends on the operations in view.
  const rows = data.lanes.map(() => 0);
  for (const [lane, us] of [...data.events, ...data.hops]) {
    if (us >= from && us <= to) rows[lane] = 1;
  }
  for (const [lane, row] of ops) rows[lane] = Math.max(rows[lane]!, row + 1);
  const tops = [HEADER_HEIGHT];
  for (const count of rows) tops.push(tops.at(-1)! + (count && count * ROW_HEIGHT + 9));

  return (
    <>
      <svg
        class="strip"
        viewBox={`0 0 ${WIDTH} 46`}
        onClick={(event) => move(timeAt([0, data.endUs], event) - (from + to) / 2)}
      >
        <Strip view={view} />
      </svg>
      <div class="controls">
        <button onClick={() => zoom(0.5)}>closer</button>
        <button onClick={() => zoom(2)}>farther</button>
        <button onClick={() => show(...data.focus)}>{container!.dataset["home"]}</button>
        <button onClick={() => show(0, data.endUs)}>the whole run</button>
        {Boolean(data.sights?.length) && (
          <select
            value=""
            onChange={({ currentTarget }) => show(...(JSON.parse(currentTarget.value) as Period))}
          >
            <option value="" disabled>
              go to a fault or violation
            </option>
            {data.sights!.map(([name, ...period]) => (
              <option value={JSON.stringify(period)}>{name}</option>
            ))}
          </select>
        )}
        <output>
          {`${inView.length} operations in view${zoomHint}, ${clock(from, 3)} to ${clock(to, 3)}`}
        </output>
      </div>
      <svg
        class="lanes"
        viewBox={`0 0 ${WIDTH} ${tops.at(-1)! + 6}`}
        onWheel={(event) => {
          event.preventDefault();
          zoom(event.deltaY > 0 ? 1.25 : 0.8, timeAt(view, event));
        }}
        onPointerDown={(event) => {
          held.current = timeAt(view, event);
          event.currentTarget.setPointerCapture(event.pointerId);
        }}
        onPointerMove={(event) => {
          if (event.buttons === 1) move(held.current - timeAt(view, event));
        }}
      >
        <Background view={view} tops={tops} />
        <Operations view={view} tops={tops} ops={ops} />
      </svg>
    </>
  );
}

/** The whole run: faults, leaders, the number of operations, and the part that is in view. */
function Strip({ view }: { view: Period }) {
  const span = (from: number, to: number, minWidth?: number) =>
    extent([0, data.endUs], from, to, minWidth);
  const maxCount = Math.max(1, ...data.strip);
  const sectionUs = data.endUs / data.strip.length;

  return (
    <>
      {data.bands.map(([from, to]) => (
        <rect class="band" {...span(from, to)} height={44} />
      ))}
      {data.reigns.map(([from, to, server]) => (
        <rect fill={`var(--server${server % 6})`} {...span(from, to)} y={40} height={4}>
          <title>server {server} leads</title>
        </rect>
      ))}
      {data.strip.map((count, i) => (
        <rect
          class="density"
          {...span(i * sectionUs, (i + 1) * sectionUs)}
          y={38 - (count / maxCount) * 36}
          height={(count / maxCount) * 36}
        />
      ))}
      <rect class="view" {...span(...view, 3)} height={44} />
    </>
  );
}

interface Layout {
  readonly view: Period;
  /** The upper edges of the lanes, and the lower edge of the last one. */
  readonly tops: readonly number[];
}

/** Faults, times, the names of the clients, and their servers. */
function Background({ view, tops }: Layout) {
  const [from, to] = view;
  const bottom = tops.at(-1)! + 6;
  const digits = Math.max(0, 6 - Math.floor(Math.log10(tickStep(from, to, 8))));

  const bands = data.bands.map(([begin, end, name]) => {
    const { x, width } = extent(view, begin, end, 2);
    return (
      end >= from &&
      begin <= to && (
        <g>
          <rect class="band" x={x} y={18} width={width} height={bottom - 18}>
            <title>{name}</title>
          </rect>
          {width > 40 && (
            <text class="bandname" x={x + 3} y={29}>
              {name.slice(0, width / 6)}
            </text>
          )}
        </g>
      )
    );
  });

  const times = ticks(from, to, 8).map(
    (us) =>
      (data.isTimed || us % 1000 === 0) && (
        <g transform={`translate(${xOf(view, us)})`}>
          <line class="grid" y1={16} y2={bottom} />
          <text class="tick" y={11}>
            {clock(us, digits)}
          </text>
        </g>
      ),
  );

  const lanes = data.lanes.map((name, lane) => {
    if (tops[lane + 1] === tops[lane]) return null;

    const y = tops[lane + 1]! - 7;
    const hops = data.hops.filter(([own]) => own === lane);
    return (
      <g>
        <text class="client" x={6} y={tops[lane]! + 12}>
          {name}
        </text>
        <line class="grid" x2={WIDTH} y1={y + 4} y2={y + 4} />
        {hops.map(([, begin, server], i) => {
          const end = hops[i + 1]?.[1] ?? data.endUs;
          const { x, width } = extent(view, begin, end);
          return (
            end >= from &&
            begin <= to && (
              <rect
                fill={server ? `var(--server${server % 6})` : "var(--line)"}
                x={x}
                y={y}
                width={width}
                height={4}
              >
                <title>{server ? `connected to server ${server}` : "not connected"}</title>
              </rect>
            )
          );
        })}
      </g>
    );
  });

  return <>{[bands, times, lanes]}</>;
}

/** Operations as bars, and watch events as dots with a line from their cause. */
function Operations({ view, tops, ops }: Layout & Pick<LanesData, "ops">) {
  const [from, to] = view;
  const boxes = new Map(
    ops.map((op) => {
      const [lane, row, asked, end] = op;
      return [
        op,
        {
          ...extent(view, asked, end < 0 ? asked + (to - from) / 12 : end, 1.5),
          y: tops[lane]! + row * ROW_HEIGHT + 1,
        },
      ];
    }),
  );

  const bars = [...boxes].map(
    ([[lane, , asked, end, outcome, server, isHighlighted, words], box]) => {
      const answer = data.isTimed ? `after ${((end - asked) / 1000).toFixed(2)} ms` : clock(end, 6);
      const ending = end < 0 ? "no response" : `response ${answer}`;
      const times = `asked ${clock(asked, 6)}, ${ending}`;

      return (
        <g>
          <rect
            class={isHighlighted ? "op few" : "op"}
            fill={`var(--${OUTCOMES[outcome]})`}
            {...box}
            height={ROW_HEIGHT - 3}
            rx={2}
          >
            <title>
              {`${data.lanes[lane]}: ${words}\n${times}${server ? `, server ${server}` : ""}`}
            </title>
          </rect>
          {box.width > 60 && (
            <text class="words" x={box.x + 4} y={box.y + 10}>
              {words.slice(0, (box.width - 6) / 5.6)}
            </text>
          )}
        </g>
      );
    },
  );

  const events = sampleOf(data.events.filter(([, us]) => us >= from && us <= to));
  const dots = events.map(([lane, us, cause, name]) => {
    const x = xOf(view, us);
    const y = tops[lane]! + 3;
    const box = boxes.get(data.ops[cause]!);

    return (
      <g>
        {box && (
          <line
            class={events.length < FEW_EVENTS ? "arrow" : "arrow faint"}
            x1={Math.min(box.x + box.width, x)}
            y1={box.y + 7}
            x2={x}
            y2={y}
          />
        )}
        <circle class="event" cx={x} cy={y} r={3}>
          <title>{`event ${name} at ${clock(us, 6)}`}</title>
        </circle>
      </g>
    );
  });
  return <>{[bars, dots]}</>;
}

/** Thins a list out to about MAX_DRAWN items. Those for which `stays` is true are always kept. */
function sampleOf<T>(all: readonly T[], stays: (item: T) => boolean = () => false): T[] {
  const every = Math.ceil(all.length / MAX_DRAWN);
  return all.filter((item, at) => at % every === 0 || stays(item));
}

escapeAllText(escapeLines);

if (container !== null) {
  const bytes = Uint8Array.fromBase64(container.dataset["lanes"]!);
  void new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip")))
    .json()
    .then((unpacked: LanesData) => {
      data = unpacked;
      render(<Timeline />, container);
    });
}
