/**
 * Messages between servers as a sequence diagram, for the lab and the live page. Each server has a
 * lane (a vertical line), and time runs downwards.
 */
import { ticks as roundValues } from "d3-array";
import { useEffect, useRef, useState } from "preact/hooks";

/** An arrow from the lane `from` to the lane `to`. */
export interface LaneMessage {
  readonly from: string;
  readonly to: string;
  readonly name: string;
  /** Shown after the name where there is space for it. */
  readonly detail?: string;
  /** A CSS class, which gives the arrow its colour. */
  readonly kind: string;
  readonly sentMs: number;
  readonly arrivesMs: number;
  /** Whether the receiver has no record of it: it was lost, or its receiver was restarted since. */
  readonly isUnconfirmed?: boolean;
  /** Whether it is known not to arrive. Its arrow then ends in a cross, before the next lane. */
  readonly isLost?: boolean;
}

/** A dot with a text on a lane, for example where a server enters a phase. */
export interface LaneMark {
  readonly lane: string;
  readonly atMs: number;
  readonly text: string;
}

export interface LanesProps {
  /** The names of the lanes, from left to right. */
  readonly lanes: readonly string[];
  readonly messages: readonly LaneMessage[];
  readonly marks: readonly LaneMark[];
  /** The time axis at the left edge: round times in this format, or the given texts. */
  readonly timeText?: (atMs: number) => string;
  readonly ticks?: readonly { readonly atMs: number; readonly text: string }[];
  /** The time at the lower edge. */
  readonly nowMs: number;
  /** The time between the upper and the lower edge. */
  readonly windowMs: number;
  /** In px. */
  readonly height?: number;
  /**
   * Whether a message's name stands where it is sent, and not in the middle of its line. If no two
   * messages are sent at the same height, every name then has room.
   */
  readonly labelsAtSenders?: boolean;
}

// All sizes are in px.
const MIN_LANE_WIDTH = 70;
const MIN_LANE_WIDTH_FOR_DETAILS = 185;
const DEFAULT_HEIGHT = 620;
const HEADING_HEIGHT = 34;
const AXIS_WIDTH = 80;
const TEXT_HEIGHT = 12;

/** The mean width of a character. Names of packets are in capitals, and marks are bold. */
const CHARACTER_WIDTH = 7;

/** The distance between the centre of a mark and its text. */
const MARK_TEXT_OFFSET = 7;

/** The diagram, which fills the width of its parent element. */
export function Lanes({
  lanes,
  messages,
  marks,
  nowMs,
  windowMs,
  height = DEFAULT_HEIGHT,
  labelsAtSenders = false,
  ...axis
}: LanesProps) {
  const ticks =
    axis.ticks ??
    roundValues(nowMs - windowMs, nowMs, 6).map((atMs) => ({ atMs, text: axis.timeText?.(atMs) }));

  const svg = useRef<SVGSVGElement>(null);
  const [availableWidth, setAvailableWidth] = useState(0);
  useEffect(() => {
    const parent = svg.current?.parentElement;
    if (parent == null) return;

    const observer = new ResizeObserver(() => setAvailableWidth(parent.clientWidth));
    observer.observe(parent);
    return () => observer.disconnect();
  }, []);

  const laneWidth = Math.max(MIN_LANE_WIDTH, (availableWidth - AXIS_WIDTH) / lanes.length);
  const width = AXIS_WIDTH + laneWidth * lanes.length;
  const startMs = nowMs - windowMs;
  const x = (name: string): number => AXIS_WIDTH + laneWidth / 2 + lanes.indexOf(name) * laneWidth;
  const y = (atMs: number): number =>
    HEADING_HEIGHT + ((atMs - startMs) / windowMs) * (height - HEADING_HEIGHT);

  const visibleMessages = messages.filter(
    ({ from, to, sentMs, arrivesMs }) =>
      arrivesMs > startMs && sentMs <= nowMs && lanes.includes(from) && lanes.includes(to),
  );

  // Texts must not overlap. Those of marks claim their space first, and are drawn on top.
  const claimSpace = createTextPlacer();
  const drawnMarks = marks
    .filter((mark) => mark.atMs > startMs && mark.atMs <= nowMs && lanes.includes(mark.lane))
    .map((mark) => {
      const dot = { x: x(mark.lane), y: y(mark.atMs) };
      const textWidth = mark.text.length * CHARACTER_WIDTH;
      const isOnLeft = dot.x + MARK_TEXT_OFFSET + textWidth > width;
      const anchorX = isOnLeft ? dot.x - MARK_TEXT_OFFSET : dot.x + MARK_TEXT_OFFSET;

      return (
        <g key={`${mark.lane}${mark.atMs}${mark.text}`} class="mark">
          <circle cx={dot.x} cy={dot.y} r={4} />
          {claimSpace(isOnLeft ? anchorX - textWidth : anchorX, dot.y, mark.text) && (
            <text x={anchorX} y={dot.y + 4} text-anchor={isOnLeft ? "end" : "start"}>
              {mark.text}
            </text>
          )}
        </g>
      );
    });

  return (
    <svg
      ref={svg}
      class="lanes"
      width={width}
      height={height}
      viewBox={`0 0 ${width} ${height}`}
      role="img"
      aria-label="Messages between servers"
    >
      {lanes.map((name) => (
        <g key={name}>
          <line class="lane" x1={x(name)} x2={x(name)} y1={HEADING_HEIGHT} y2={height} />
          <text class="lane-name" x={x(name)} y={20}>
            {name}
          </text>
        </g>
      ))}
      <clipPath id="lanes-window">
        <rect x={0} y={HEADING_HEIGHT} width={width} height={height - HEADING_HEIGHT} />
      </clipPath>
      <g clip-path="url(#lanes-window)">
        {ticks.map(({ atMs, text }) => (
          <g key={atMs}>
            <line class="grid" x1={AXIS_WIDTH} x2={width} y1={y(atMs)} y2={y(atMs)} />
            <text class="tick" x={2} y={y(atMs) + 4}>
              {text}
            </text>
          </g>
        ))}
        {visibleMessages.map((message) => {
          const from = { x: x(message.from), y: y(message.sentMs) };
          const share = message.isLost ? laneWidth / 2 / Math.abs(x(message.to) - from.x) : 1;
          const to = {
            x: from.x + share * (x(message.to) - from.x),
            y: from.y + share * (y(message.arrivesMs) - from.y),
          };

          const fullText =
            message.detail === undefined ? message.name : `${message.name} ${message.detail}`;
          const text = laneWidth < MIN_LANE_WIDTH_FOR_DETAILS ? message.name : fullText;
          const halfWidth = (text.length * CHARACTER_WIDTH) / 2;
          const middle = labelsAtSenders
            ? {
                x: from.x + Math.sign(to.x - from.x) * (halfWidth + MARK_TEXT_OFFSET),
                y: from.y + 5,
              }
            : { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 };
          const left = middle.x - halfWidth;
          const hasArrived = !message.isLost && !message.isUnconfirmed;
          const fate = message.isLost ? "it is lost" : "it may not have arrived";
          const caveat = hasArrived ? "" : `; ${fate}`;

          return (
            <g
              key={`${message.from}${message.to}${message.sentMs}${message.name}`}
              class={`message ${message.kind} ${hasArrived ? "" : "unconfirmed"}`}
            >
              <title>{`${message.from} to ${message.to}: ${fullText}${caveat}`}</title>
              <line x1={from.x} y1={from.y} x2={to.x} y2={to.y} />
              {hasArrived && <circle cx={to.x} cy={to.y} r={2.5} />}
              {message.isLost && <path d={`M${to.x - 4} ${to.y - 4}l8 8m0 -8l-8 8`} />}
              {claimSpace(left, middle.y - 5, text) && (
                <text x={middle.x} y={middle.y - 2}>
                  {text}
                </text>
              )}
            </g>
          );
        })}
        {drawnMarks}
      </g>
    </svg>
  );
}

/**
 * Returns a function that claims the space for a text. It returns false if the text would overlap
 * an earlier one, and should be left out.
 */
function createTextPlacer(): (left: number, y: number, text: string) => boolean {
  const placed: { readonly left: number; readonly right: number; readonly y: number }[] = [];

  return (left, y, text) => {
    const right = left + text.length * CHARACTER_WIDTH;
    const overlaps = placed.some(
      (other) => Math.abs(other.y - y) < TEXT_HEIGHT && other.left < right && other.right > left,
    );
    if (overlaps) return false;

    placed.push({ left, right, y });
    return true;
  };
}
