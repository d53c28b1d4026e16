/**
 * Draws Zab on one screen: a box for each phase, with one sentence and with the packets of the
 * simulated failover in that phase. There is one picture for wide screens, and one for phones.
 * Sizes are in px.
 */
import type { ComponentChild } from "preact";
import { drawLeftAligned, ROW_HEIGHT, rect } from "../../../src/web/viewer/picture.tsx";
import type { Span } from "../text.ts";
import {
  laneName,
  lifeline,
  line,
  messageArrow,
  paragraph,
  phaseTitle,
  svgFile,
} from "./drawing.tsx";
import { type Failover, HOSTS, type Step } from "./failover.ts";
import { type Phase, stepsByPhase } from "./phases.ts";

/** Where the parts of a picture stand. */
export interface Format {
  readonly width: number;
  readonly scale: number;

  /** The width of a phase's box, and of the text in it. */
  readonly boxWidth: number;
  readonly textWidth: number;

  /** The lifelines, and whether they stand below the text or beside it. */
  readonly followerX: number;
  readonly leaderX: number;
  readonly hasPacketsBelow: boolean;
}

export const WIDE: Format = {
  width: 830,
  scale: 1,
  boxWidth: 800,
  textWidth: 440,
  followerX: 500,
  leaderX: 760,
  hasPacketsBelow: false,
};

/** A page on a phone of 360 px leaves about 300 px for a picture, which is then not reduced. */
export const NARROW: Format = {
  width: 300,
  scale: 1.25,
  boxWidth: 280,
  textWidth: 262,
  followerX: 38,
  leaderX: 252,
  hasPacketsBelow: true,
};

const BOX_LEFT = 2;
const TEXT_LEFT = 12;

/** The bold arrows from one phase to the next. */
const NEXT_X = 24;
const MESSAGE_HEIGHT = 22;

const INTRODUCTION =
  "Zab keeps the servers' logs equal. Each leader has its own epoch. Each write has a zxid, " +
  "which is its epoch and a counter. A quorum is a majority of the voting servers, and a " +
  "server's history is all the writes in its log.";

const GIVING_UP =
  "Grey arrow: in any phase, a server that loses its leader or its quorum begins a new election.";

const MISSING_WRITES = "missing writes";

const NOTATION = "In brackets: guards that the servers run.";

export function summarySvg(failover: Failover, format: Format): string {
  const { width, scale, boxWidth } = format;
  const parts: ComponentChild[] = [];
  const fullWidth = boxWidth - TEXT_LEFT;

  const introduction = paragraph(fullWidth, { style: "remark", text: INTRODUCTION });
  parts.push(drawLeftAligned(introduction, TEXT_LEFT, 8));
  let y = 16 + introduction.length * ROW_HEIGHT;

  const middles: number[] = [];
  for (const { phase, steps } of stepsByPhase(failover)) {
    const box = phaseBox(phase, exchangeIn(steps), y, format);
    parts.push(box.drawing);
    middles.push(y + box.height / 2);
    y += box.height;

    if (phase.endsWhen !== undefined) {
      const arrow = arrowToNext(phase.endsWhen, y, format);
      parts.push(arrow.drawing);
      y += arrow.height;
    }
  }

  const notes = paragraph(fullWidth, { style: "faint", text: `${GIVING_UP} ${NOTATION}` });
  parts.push(waysBack(middles, format), drawLeftAligned(notes, TEXT_LEFT, y + 6));

  const height = y + 14 + notes.length * ROW_HEIGHT;
  return svgFile({ title: "The four phases of Zab", width, height, scale }, parts);
}

/** What one side sends before the other answers. */
interface Turn {
  readonly isFromLeader: boolean;
  readonly names: string[];
}

/** The messages of a phase. Of the broadcast these are the packets of the client's write. */
function exchangeIn(steps: readonly Step[]): Turn[] {
  const firstCall = steps.findIndex(({ kind }) => kind === "call");

  const turns: Turn[] = [];
  for (const step of steps.slice(Math.max(0, firstCall))) {
    if (step.kind !== "vote" && step.kind !== "packet") continue;

    const isFromLeader = step.from === HOSTS.leader;
    const name = step.kind === "vote" ? "vote" : nameOfPacket(step.name, firstCall >= 0);
    const last = turns.at(-1);
    if (last?.isFromLeader !== isFromLeader) {
      turns.push({ isFromLeader, names: [name] });
    } else if (!last.names.includes(name)) {
      last.names.push(name);
    }
  }

  // Votes go back and forth until they agree. One of each side is enough here.
  return turns[0]?.names[0] === "vote" ? turns.slice(0, 2) : turns;
}

/** Before the broadcast, these packets only carry a history, and no quorum is asked about them. */
function nameOfPacket(name: string, isBroadcast: boolean): string {
  return !isBroadcast && ["PROPOSAL", "COMMIT"].includes(name) ? MISSING_WRITES : name;
}

function phaseBox(phase: Phase, turns: readonly Turn[], top: number, format: Format) {
  const { boxWidth, textWidth, hasPacketsBelow } = format;
  const sentence = paragraph(textWidth, { style: "remark", text: phase.sentence });
  const inRaft = paragraph(textWidth, { style: "faint", text: `In Raft: ${phase.inRaft}.` });
  const textHeight = 42 + (sentence.length + inRaft.length) * ROW_HEIGHT;

  const packetsOffset = hasPacketsBelow ? textHeight : 6;
  const packets = exchange(phase, turns, top + packetsOffset, format);
  const height = Math.max(textHeight, packetsOffset + packets.height) + 6;

  const drawing = [
    rect([BOX_LEFT, top, boxWidth, height], "box odd", 8),
    drawLeftAligned(line(phaseTitle(phase.name)), TEXT_LEFT, top + 11),
    drawLeftAligned(sentence, TEXT_LEFT, top + 31),
    drawLeftAligned(inRaft, TEXT_LEFT, top + 36 + sentence.length * ROW_HEIGHT),
    packets.drawing,
  ];
  return { height, drawing };
}

/** The two named lifelines, and the packets between them. */
function exchange({ sendsWhen }: Phase, turns: readonly Turn[], top: number, format: Format) {
  const { followerX, leaderX } = format;
  const height = ROW_HEIGHT + turns.length * MESSAGE_HEIGHT;

  const arrows = turns.map(({ isFromLeader, names }, row) => {
    const [fromX, toX] = isFromLeader ? [leaderX, followerX] : [followerX, leaderX];
    const label = names.map((name, index): Span => {
      const text = index < names.length - 1 ? `${name},` : name;
      if (name === MISSING_WRITES) return { style: "remark", text };
      return { style: "event", source: "wire", text };
    });
    if (sendsWhen && names.includes(sendsWhen.packet)) label.unshift(guardSpan(sendsWhen.guard));
    return messageArrow(fromX, toX, top + 8 + (row + 1) * MESSAGE_HEIGHT, line(...label));
  });

  const lanes = Object.entries({ follower: followerX, leader: leaderX }).map(([name, x]) => [
    laneName(name, x, top),
    lifeline(x, top + ROW_HEIGHT + 2, top + height),
  ]);
  return { height, drawing: [lanes, arrows] };
}

function arrowToNext(
  { guard, meaning }: NonNullable<Phase["endsWhen"]>,
  top: number,
  format: Format,
) {
  const left = NEXT_X + 12;
  const label = paragraph(format.boxWidth - left, guardSpan(guard), {
    style: "remark",
    text: meaning,
  });

  const height = 14 + label.length * ROW_HEIGHT;
  const drawing = [
    <path class="edge normal" marker-end="url(#tip-normal)" d={`M${NEXT_X} ${top}v${height}`} />,
    drawLeftAligned(label, left, top + 7),
  ];
  return { height, drawing };
}

function guardSpan(guard: string): Span {
  return { style: "guard", text: `[${guard}]` };
}

/** The grey arrow from each later phase back to the first. `middles` has the y of each box. */
function waysBack([first, ...later]: readonly number[], { width, boxWidth }: Format) {
  const border = BOX_LEFT + boxWidth;
  const fromEach = later.map((y) => `M${border} ${y}H${width - 3}`).join("");
  const path = `${fromEach}V${first}H${border}`;
  return <path class="edge givingUp" marker-end="url(#tip-givingUp)" d={path} />;
}
