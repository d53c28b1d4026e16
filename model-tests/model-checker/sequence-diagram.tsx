/**
 * A trace as a sequence diagram: one lane per server, time runs down, a box for each step, and an
 * arrow from the sending of a packet to its delivery.
 */

import type { PacketMove, StepChanges } from "./trace-changes.ts";

// Sizes in pixels. The notes to the right of the lanes say what each step has changed.
const LANE_WIDTH = 320;
const ROW_HEIGHT = 54;
const TOP = 8;
const NOTES_WIDTH = 470;
const BOX_HALF = 116;

/** The journey of one packet. */
interface Arrow extends PacketMove {
  /** Row of the step that sent the packet. */
  readonly sentAt: number;
  /** Whether the arrow starts at the box in that row; otherwise it starts at the lane. */
  readonly fromBox: boolean;
  /** Row of its delivery or loss; null if it is still in transit at the end. */
  readonly endedAt: number | null;
  readonly lost: boolean;
}

/** The CSS that a page with a `SequenceDiagram` needs. */
export const SEQUENCE_STYLE = `
.sequence svg { font-size: 11px; fill: var(--ink); }
.notes { fill: var(--soft); }
.names { position: sticky; top: 0; display: flex; text-align: center; background: var(--paper); }
.lane line { stroke: #c9d1da; stroke-width: 1.5; }
.step { text-anchor: middle; }
.step rect { fill: var(--card); stroke: var(--soft); }
.step.global rect { fill: #f3e3c3; }
.step.last rect { fill: #f8ddd6; stroke: var(--bad); }
.packet path { stroke: var(--blue); stroke-width: 1.4; }
.packet.lost path, #gone { stroke: var(--bad); }
.packet text, #head { fill: var(--blue); }
.packet text { font-size: 10.5px; stroke: var(--paper); stroke-width: 3; paint-order: stroke; }
`;

/** The whole diagram as SVG, below the names of its lanes. */
export function SequenceDiagram({
  lanes,
  steps,
}: {
  readonly lanes: readonly string[];
  readonly steps: readonly StepChanges[];
}) {
  const lanesWidth = lanes.length * LANE_WIDTH;
  const width = lanesWidth + NOTES_WIDTH;
  const height = TOP + steps.length * ROW_HEIGHT + 30;

  return (
    <div class="sequence">
      <div class="names" style={{ maxWidth: `${width}px` }}>
        {lanes.map((name) => (
          <b style={{ width: `${(100 * LANE_WIDTH) / width}%` }}>{name}</b>
        ))}
      </div>
      <svg
        viewBox={`0 0 ${width} ${height}`}
        width={width}
        height={height}
        aria-label="Sequence diagram"
      >
        <marker
          id="head"
          viewBox="0 0 8 8"
          refX="7"
          refY="4"
          markerWidth="8"
          markerHeight="8"
          orient="auto"
        >
          <path d="M0 0 8 4 0 8z" />
        </marker>
        <marker id="gone" viewBox="0 0 10 10" refX="5" refY="5" markerWidth="10" markerHeight="10">
          <path d="M1 1 9 9M9 1 1 9" stroke-width="2" />
        </marker>
        {lanes.map((_, lane) => (
          <g class="lane" transform={`translate(${laneX(lane)})`}>
            <line y1={0} y2={height - 10} />
          </g>
        ))}
        {arrowsOf(steps).map((arrow) => (
          <Packet {...arrow} rows={steps.length} />
        ))}
        {steps.map((step, row) => (
          <Step {...step} row={row} notesX={lanesWidth} isLast={row === steps.length - 1} />
        ))}
      </svg>
    </div>
  );
}

const laneX = (lane: number) => lane * LANE_WIDTH + LANE_WIDTH / 2;
const rowY = (row: number) => TOP + row * ROW_HEIGHT + ROW_HEIGHT / 2;

function stepClass({ lane, isLast }: { lane: number | null; isLast: boolean }): string {
  if (isLast) return "step last";
  return lane === null ? "step global" : "step";
}

/** The box of a step, and its notes. A step of the environment has no lane, and is centred. */
function Step({
  lane,
  text,
  facts,
  row,
  notesX,
  isLast,
}: StepChanges & { row: number; notesX: number; isLast: boolean }) {
  const x = lane === null ? notesX / 2 : laneX(lane);
  const y = rowY(row);

  // A row has room for three lines of notes.
  const notes = facts.map(({ name, from, to }) => `${name}: ${from} → ${to}`);
  const shown = notes.length > 3 ? [...notes.slice(0, 2), notes.slice(2).join("; ")] : notes;

  return (
    <>
      <g class={stepClass({ lane, isLast })}>
        <rect x={x - BOX_HALF} y={y - 12} width={BOX_HALF * 2} height={24} rx={5} />
        <text x={x} y={y + 4}>
          {clipped(`${row + 1}. ${text}`, 42)}
        </text>
      </g>
      {shown.map((note, i) => (
        <text class="notes" x={notesX + 12} y={y - (shown.length - 1) * 7 + i * 14 + 4}>
          {clipped(note, 76)}
        </text>
      ))}
    </>
  );
}

/** The arrow of a packet. If the packet is lost or still in transit, the arrow ends halfway. */
function Packet({
  from,
  to,
  packet,
  sentAt,
  fromBox,
  endedAt,
  lost,
  rows,
}: Arrow & { rows: number }) {
  const towards = to > from ? 1 : -1;
  const arrives = !lost && endedAt !== null;

  const x1 = laneX(from) + (fromBox ? towards * BOX_HALF : 0);
  const y1 = rowY(sentAt);
  const x2 = arrives ? laneX(to) - towards * BOX_HALF : (laneX(from) + laneX(to)) / 2;
  const y2 = endedAt === null ? rowY(rows - 1) + 24 : rowY(endedAt);

  let end = "none";
  if (arrives) end = "url(#head)";
  if (lost) end = "url(#gone)";

  return (
    <g class={lost ? "packet lost" : "packet"}>
      <path
        d={`M${x1} ${y1}L${x2} ${y2}`}
        stroke-dasharray={arrives ? "none" : "5 4"}
        marker-end={end}
      />
      <text x={x1 + towards * 6} y={y1 + 22} text-anchor={towards === 1 ? "start" : "end"}>
        {clipped(packet, 44)}
      </text>
    </g>
  );
}

/**
 * Matches the sending of each packet with its end. Channels are FIFO, so the oldest packet of a
 * channel ends first.
 */
function arrowsOf(steps: readonly StepChanges[]): Arrow[] {
  const arrows: Arrow[] = [];
  const underWay = new Map<string, Pick<Arrow, keyof PacketMove | "sentAt" | "fromBox">[]>();
  const queue = ({ from, to }: PacketMove) => {
    const key = `${from}>${to}`;
    const known = underWay.get(key) ?? [];
    underWay.set(key, known);
    return known;
  };

  steps.forEach((step, row) => {
    const end = (move: PacketMove, { lost }: { lost: boolean }) => {
      const sent = queue(move).shift();
      if (sent !== undefined) arrows.push({ ...sent, endedAt: row, lost });
    };

    for (const move of step.delivered) end(move, { lost: false });
    for (const move of step.lost) end(move, { lost: true });
    for (const move of step.sent) {
      queue(move).push({ ...move, sentAt: row, fromBox: step.lane === move.from });
    }
  });

  for (const rest of underWay.values()) {
    for (const sent of rest) arrows.push({ ...sent, endedAt: null, lost: false });
  }

  return arrows;
}

function clipped(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length - 1)}…`;
}
