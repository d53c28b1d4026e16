/**
 * Draws zab.svg, which is Zab on one screen: a box for each phase, with one sentence and with the
 * packets of the simulated failover in that phase. Sizes are in px.
 */
import type { ComponentChild } from "preact";
import { drawLeftAligned, ROW_HEIGHT, rect } from "../../../src/web/viewer/picture.tsx";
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

const WIDTH = 830;
const BOX = { left: 8, width: 774, padding: 12 };
const TEXT_WIDTH = 440;
const FOLLOWER_X = 500;
const LEADER_X = 750;

/** The bold arrows from one phase to the next. */
const NEXT = { x: 60, length: 30 };
const MESSAGE_HEIGHT = 22;

const INTRODUCTION =
  "Zab keeps the servers' logs equal. Each leader has its own epoch. Each write has a zxid, " +
  "which is its epoch and a counter. A quorum is a majority of the voting servers, and a " +
  "server's history is all the writes in its log.";

const GIVING_UP =
  "In any phase: a server that loses its leader or its quorum begins a new election.";

export function summarySvg(failover: Failover): string {
  const parts: ComponentChild[] = [];

  const introduction = paragraph(TEXT_WIDTH, { style: "effect", text: INTRODUCTION });
  let y = 16 + introduction.length * ROW_HEIGHT;
  parts.push(
    drawLeftAligned(introduction, BOX.left + BOX.padding, 8),
    laneName("follower", FOLLOWER_X, y - 20),
    laneName("leader", LEADER_X, y - 20),
  );

  const middles: number[] = [];
  for (const { phase, steps } of stepsByPhase(failover)) {
    const { height, drawing } = phaseBox(phase, exchangeIn(steps), y);
    parts.push(drawing);
    middles.push(y + height / 2);
    y += height;

    if (phase.endsWhen !== undefined) {
      parts.push(arrowToNext(phase.endsWhen, y));
      y += NEXT.length;
    }
  }

  const note = line({ style: "faint", text: GIVING_UP });
  const noteLeft = WIDTH - 22 - (note[0]?.width ?? 0);
  parts.push(waysBack(middles), drawLeftAligned(note, noteLeft, y + 6));

  return svgFile({ title: "The four phases of Zab", width: WIDTH, height: y + 28 }, parts);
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
  return !isBroadcast && ["PROPOSAL", "COMMIT"].includes(name) ? "the missing writes" : name;
}

function phaseBox(phase: Phase, turns: readonly Turn[], top: number) {
  const sentence = paragraph(TEXT_WIDTH, { style: "effect", text: phase.sentence });
  const inRaft = paragraph(TEXT_WIDTH, { style: "faint", text: `In Raft: ${phase.inRaft}.` });

  const textHeight = 46 + (sentence.length + inRaft.length) * ROW_HEIGHT;
  const height = Math.max(textHeight, turns.length * MESSAGE_HEIGHT + 14);
  const left = BOX.left + BOX.padding;

  const firstArrowY = top + (height - turns.length * MESSAGE_HEIGHT) / 2 + 18;
  const arrows = turns.map(({ isFromLeader, names }, row) => {
    const [fromX, toX] = isFromLeader ? [LEADER_X, FOLLOWER_X] : [FOLLOWER_X, LEADER_X];
    const label = line({ style: "event", source: "wire", text: names.join(", ") });
    return messageArrow(fromX, toX, firstArrowY + row * MESSAGE_HEIGHT, label);
  });

  const drawing = [
    rect([BOX.left, top, BOX.width, height], "box odd", 8),
    drawLeftAligned(line(phaseTitle(phase.name)), left, top + 11),
    drawLeftAligned(sentence, left, top + 31),
    drawLeftAligned(inRaft, left, top + 36 + sentence.length * ROW_HEIGHT),
    [FOLLOWER_X, LEADER_X].map((x) => lifeline(x, top + 6, top + height - 6)),
    arrows,
  ];
  return { height, drawing };
}

function arrowToNext(condition: string, top: number) {
  const path = `M${NEXT.x} ${top}v${NEXT.length}`;
  return [
    <path class="edge normal" marker-end="url(#tip-normal)" d={path} />,
    drawLeftAligned(line({ style: "guard", text: condition }), NEXT.x + 12, top + 8),
  ];
}

/** The grey arrow from each later phase back to the first. `middles` has the y of each box. */
function waysBack([first, ...later]: readonly number[]) {
  const border = BOX.left + BOX.width;
  const outside = WIDTH - 22;
  const fromEach = later.map((y) => `M${border} ${y}H${outside}`).join("");
  const path = `${fromEach}V${first}H${border}`;
  return <path class="edge givingUp" marker-end="url(#tip-givingUp)" d={path} />;
}
