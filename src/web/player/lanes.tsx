/** Messages between servers as a sequence diagram: one lane per server, time runs down. */
import { ticks as roundValues } from "d3-array";
import { useEffect, useRef, useState } from "preact/hooks";

export interface LaneMessage {
  readonly from: string;
  readonly to: string;
  readonly name: string;
  /** Shown after the name where there is space for it. */
  readonly detail?: string;
  readonly kind: string;
  readonly sentMs: number;
  readonly arrivesMs: number;
  /** Whether the receiver has no record of it: it was lost, or its receiver was restarted since. */
  readonly isUnconfirmed?: boolean;
}

export interface LaneMark {
  readonly lane: string;
  readonly atMs: number;
  readonly text: string;
}

export interface LanesProps {
  readonly lanes: readonly string[];
  readonly messages: readonly LaneMessage[];
  readonly marks: readonly LaneMark[];
  /** The time axis at the left edge: round times in this format, or the given texts. */
  readonly timeText?: (atMs: number) => string;
  readonly ticks?: readonly { readonly atMs: number; readonly text: string }[];
  /** The time at the lower edge. */
  readonly nowMs: number;
  readonly windowMs: number;
  /** In px. */
  readonly height?: number;
}

/** Minimum width of a lane in px. */
const LANE = 70;
/** A lane of this width has space for details. */
const WIDE_LANE = 185;
const HEIGHT = 620;
const TOP = 34;
/** Width of the time axis in px. */
const AXIS = 80;
/** Height of a text and mean width of a character in px. */
const LINE = 12;
const CHARACTER = 5.8;
const BOLD_CHARACTER = 6.8;

export function Lanes({
  lanes,
  messages,
  marks,
  nowMs,
  windowMs,
  height = HEIGHT,
  ...axis
}: LanesProps) {
  const ticks =
    axis.ticks ??
    roundValues(nowMs - windowMs, nowMs, 6).map((atMs) => ({ atMs, text: axis.timeText?.(atMs) }));
  const place = useRef<SVGSVGElement>(null);
  const [available, setAvailable] = useState(0);
  useEffect(() => {
    const around = place.current?.parentElement;
    if (around == null) return;
    const observer = new ResizeObserver(() => setAvailable(around.clientWidth));
    observer.observe(around);
    return () => observer.disconnect();
  }, []);
  const lane = Math.max(LANE, (available - AXIS) / lanes.length);
  const width = AXIS + lane * lanes.length;
  const x = (name: string): number => AXIS + lane / 2 + lanes.indexOf(name) * lane;
  const y = (atMs: number): number =>
    TOP + ((atMs - (nowMs - windowMs)) / windowMs) * (height - TOP);
  const seen = messages.filter(
    ({ from, to, sentMs, arrivesMs }) =>
      arrivesMs > nowMs - windowMs && sentMs <= nowMs && lanes.includes(from) && lanes.includes(to),
  );
  const hasRoom = texts();
  // Their texts have precedence over the names of messages, and are drawn above them.
  const phases = marks
    .filter(
      (mark) => mark.atMs > nowMs - windowMs && mark.atMs <= nowMs && lanes.includes(mark.lane),
    )
    .map((mark) => {
      const at = { x: x(mark.lane), y: y(mark.atMs) };
      const length = mark.text.length * BOLD_CHARACTER;
      const isLeft = at.x + 7 + length > width;
      return (
        <g key={`${mark.lane}${mark.atMs}${mark.text}`} class="mark">
          <circle cx={at.x} cy={at.y} r={4} />
          {hasRoom(isLeft ? at.x - 7 - length : at.x + 7, at.y, mark.text) && (
            <text
              x={isLeft ? at.x - 7 : at.x + 7}
              y={at.y + 4}
              text-anchor={isLeft ? "end" : "start"}
            >
              {mark.text}
            </text>
          )}
        </g>
      );
    });
  return (
    <svg
      ref={place}
      class="lanes"
      width={width}
      height={height}
      viewBox={`0 0 ${width} ${height}`}
      role="img"
      aria-label="Messages between servers"
    >
      {lanes.map((name) => (
        <g key={name}>
          <line class="lane" x1={x(name)} x2={x(name)} y1={TOP} y2={height} />
          <text class="lane-name" x={x(name)} y={20}>
            {name}
          </text>
        </g>
      ))}
      <clipPath id="lanes-window">
        <rect x={0} y={TOP} width={width} height={height - TOP} />
      </clipPath>
      <g clip-path="url(#lanes-window)">
        {ticks.map(({ atMs, text }) => (
          <g key={atMs}>
            <line class="grid" x1={AXIS} x2={width} y1={y(atMs)} y2={y(atMs)} />
            <text class="tick" x={2} y={y(atMs) + 4}>
              {text}
            </text>
          </g>
        ))}
        {seen.map((message) => {
          const from = { x: x(message.from), y: y(message.sentMs) };
          const to = { x: x(message.to), y: y(message.arrivesMs) };
          const middle = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 };
          const full =
            message.detail === undefined ? message.name : `${message.name} ${message.detail}`;
          const text = lane < WIDE_LANE ? message.name : full;
          const left = middle.x - (text.length * CHARACTER) / 2;
          return (
            <g
              key={`${message.from}${message.to}${message.sentMs}${message.name}`}
              class={`message ${message.kind} ${message.isUnconfirmed ? "unconfirmed" : ""}`}
            >
              <title>
                {`${message.from} to ${message.to}: ` +
                  `${full}${message.isUnconfirmed ? "; it may not have arrived" : ""}`}
              </title>
              <line x1={from.x} y1={from.y} x2={to.x} y2={to.y} />
              {!message.isUnconfirmed && <circle cx={to.x} cy={to.y} r={2.5} />}
              {hasRoom(left, middle.y - 5, text) && (
                <text x={middle.x} y={middle.y - 2}>
                  {text}
                </text>
              )}
            </g>
          );
        })}
        {phases}
      </g>
    </svg>
  );
}

/**
 * @returns a function that tells whether a text fits at a place, and remembers it if so; others are
 * omitted
 */
function texts(): (left: number, y: number, text: string) => boolean {
  const placed: { readonly left: number; readonly right: number; readonly y: number }[] = [];
  return (left, y, text) => {
    const right = left + text.length * CHARACTER;
    if (placed.some((it) => Math.abs(it.y - y) < LINE && it.left < right && it.right > left)) {
      return false;
    }
    placed.push({ left, right, y });
    return true;
  };
}
