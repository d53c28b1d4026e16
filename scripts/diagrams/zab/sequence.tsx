/**
 * Draws sequence.svg: the simulated failover as a sequence diagram. Time runs down. Beside each
 * server's lifeline stand the states that its peer chart enters. Sizes are in px.
 */
import type { ComponentChild } from "preact";
import { counterOf, epochOf, type Zxid } from "../../../spec/vocabulary.ts";
import { nameOf } from "../../../src/web/viewer/chart-data.ts";
import {
  drawCentred,
  drawLeftAligned,
  ROW_HEIGHT,
  rect,
} from "../../../src/web/viewer/picture.tsx";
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
import { type Failover, HOSTS, type Message, type Step } from "./failover.ts";
import { stepsByPhase } from "./phases.ts";

const WIDTH = 900;
const MARGIN = 8;

/** The x of each host's lifeline. */
const LANES: Readonly<Record<string, number>> = {
  [HOSTS.client]: 150,
  [HOSTS.follower]: 330,
  [HOSTS.leader]: 620,
  [HOSTS.crashed]: 828,
};

/** The epoch of the leader that crashes. */
const OLD_EPOCH = 1;

const MESSAGE_HEIGHT = 23;
const MARK_HEIGHT = 18;

const INTRODUCTION =
  "A simulated run of the production code; time runs down. Server 3 was the leader and crashes. " +
  "Server 2 has missed the write 1.3 (epoch 1, counter 3), so server 1 wins the election " +
  "although its id is smaller. The boxes are the states of each server's chart. " +
  "Pings are left out.";

export function sequenceSvg(failover: Failover): string {
  const introduction = paragraph(WIDTH - 100, { style: "remark", text: INTRODUCTION });
  const namesTop = 2 * MARGIN + introduction.length * ROW_HEIGHT;
  const linesTop = namesTop + 2 * ROW_HEIGHT + 4;

  const rows = new Rows(linesTop + 4);
  for (const [host, { state }] of Object.entries(failover.before)) {
    rows.add({ kind: "state", host, chart: "peer", to: state });
  }
  const crashY = rows.bottom + 20;
  rows.endSection();

  const bands = stepsByPhase(failover).map(({ phase, steps }, index) => {
    const top = rows.bottom;
    rows.beginSection();
    for (const step of withVotesFirst(steps)) rows.add(step);
    rows.endSection();

    return [
      rect([0, top, WIDTH, rows.bottom - top], index % 2 === 0 ? "odd" : "paper"),
      drawLeftAligned(line(phaseTitle(phase.name)), MARGIN, top + 9),
    ];
  });

  const lanes = Object.keys(failover.before).map((host) => {
    const x = LANES[host] as number;
    return [
      laneName(`server ${host.slice(1)}`, x, namesTop),
      lastZxidOf(failover, host, namesTop + ROW_HEIGHT),
      lifeline(x, linesTop, host === HOSTS.crashed ? crashY : rows.bottom),
    ];
  });

  // The client's lifeline begins at its call, and leaves the room above to the states.
  const clientX = LANES[HOSTS.client] as number;
  const clientTop = (rows.firstCallY ?? rows.bottom) - 6;
  const client = [
    laneName("client", clientX, clientTop - ROW_HEIGHT - 2),
    lifeline(clientX, clientTop, rows.bottom),
  ];

  const title = "An election, the handshake and one write";
  return svgFile({ title, width: WIDTH, height: rows.bottom }, [
    drawLeftAligned(introduction, MARGIN, MARGIN),
    bands,
    lanes,
    client,
    crash(LANES[HOSTS.crashed] as number, crashY),
    rows.parts,
  ]);
}

/** Gives each step its place from the top down. */
class Rows {
  readonly parts: ComponentChild[] = [];

  /** The y of the client's first call. */
  firstCallY: number | undefined;

  /** Whether the follower has acknowledged the leader's history. It does so twice. */
  #isHistoryAcked = false;

  /** The y of the last message. */
  #messageY: number;

  /** By host: the y below its last mark. Marks of different hosts may stand side by side. */
  readonly #marksEnd = new Map<string, number>();

  constructor(top: number) {
    this.#messageY = top;
  }

  get bottom(): number {
    return Math.max(this.#messageY, ...this.#marksEnd.values());
  }

  beginSection(): void {
    this.#messageY = this.bottom + 3;
  }

  endSection(): void {
    this.#messageY = this.bottom + 9;
  }

  add(step: Step): void {
    if (step.kind === "state") {
      if (step.chart === "peer") this.#mark(step.host, stateText(step.to), "state");
    } else if (step.kind === "log") {
      this.#mark(step.host, [{ style: "event", source: "disk", text: "writes its log" }], null);
    } else {
      this.#message(step);
    }
  }

  #message(message: Message): void {
    // The label of a call stands where the marks do, so it needs a row of its own.
    const belowMarks = this.bottom + (message.kind === "call" ? MESSAGE_HEIGHT : 6);
    const y = Math.max(this.#messageY + MESSAGE_HEIGHT, belowMarks);
    this.#messageY = y;
    if (message.kind === "call") this.firstCallY ??= y;

    const acksHistory =
      message.kind === "packet" && message.name === "ACK" && counterOf(message.zxid) === 0;
    const label = line(...textOf(message, { isRepeated: acksHistory && this.#isHistoryAcked }));
    this.#isHistoryAcked ||= acksHistory;

    const [fromX, toX] = [message.from, message.to].map((host) => LANES[host] as number);
    this.parts.push(messageArrow(fromX as number, toX as number, y, label));
  }

  /** Puts words beside a lifeline, at its outer side. `frame` is the CSS class of their box. */
  #mark(host: string, spans: Span[], frame: string | null): void {
    const top = Math.max(this.#messageY + 3, this.#marksEnd.get(host) ?? 0);
    this.#marksEnd.set(host, top + MARK_HEIGHT + 3);

    const text = line(...spans);
    const width = (text[0]?.width ?? 0) + 12;
    const x = LANES[host] as number;
    const lefts: Readonly<Record<string, number>> = {
      [HOSTS.follower]: x - width - 4,
      [HOSTS.leader]: x + 4,
    };

    const area = [lefts[host] ?? x - width / 2, top, width, MARK_HEIGHT] as const;
    this.parts.push(frame !== null && rect(area, frame, 6), drawCentred(text, area));
  }
}

/**
 * The server that adopts the deciding vote sends it on and takes its role in one step. The vote is
 * drawn first, because it is the reason.
 */
function withVotesFirst(steps: readonly Step[]): Step[] {
  const isRole = (step: Step): boolean => step.kind === "state" && step.to.startsWith("following");
  const lastVote = steps.findLastIndex(({ kind }) => kind === "vote");
  const early = steps.slice(0, lastVote + 1);

  return [
    ...early.filter((step) => !isRole(step)),
    ...early.filter(isRole),
    ...steps.slice(lastVote + 1),
  ];
}

/** The role and the innermost state. The phase between them is the picture's heading. */
function stateText(path: string): Span[] {
  const [role = ""] = path.split(".");
  const name: Span = { style: "name", text: nameOf(path) };
  return role === path ? [name] : [{ style: "effect", text: `${role} ›` }, name];
}

const zxidText = (zxid: Zxid): string => `${epochOf(zxid)}.${counterOf(zxid)}`;

function textOf(message: Message, { isRepeated }: { isRepeated: boolean }): Span[] {
  const named = (text: string): Span => ({ style: "event", source: "wire", text });

  if (message.kind === "call") return [named(message.text)];
  if (message.kind === "packet") {
    const meaning = isRepeated ? "(the protocol repeats it; it is ignored)" : meaningOf(message);
    return [named(message.name), { style: "remark", text: meaning }];
  }

  const { leader, peerEpoch, zxid } = message.vote;
  const detail = `(epoch ${peerEpoch}, zxid ${zxidText(zxid)}, id ${leader})`;
  return [named(`vote for server ${leader}`), { style: "remark", text: detail }];
}

/** What a packet says. Those of the handshake carry an epoch in their zxid. */
function meaningOf({ name, zxid }: { name: string; zxid: Zxid }): string {
  switch (name) {
    case "FOLLOWERINFO":
      return `(I have accepted epoch ${epochOf(zxid)})`;
    case "LEADERINFO":
      return `(the new epoch is ${epochOf(zxid)})`;
    case "ACKEPOCH":
      return `(I promise; my last zxid is ${zxidText(zxid)})`;
    case "DIFF":
      return `(you lack writes up to ${zxidText(zxid)})`;
    case "NEWLEADER":
      return `(epoch ${epochOf(zxid)} begins with this history)`;
    case "UPTODATE":
      return "(a quorum has it; serve clients)";
    case "REQUEST":
      return "(the client's write)";
    case "ACK":
      return counterOf(zxid) === 0
        ? "(I have the history on disk)"
        : `${zxidText(zxid)} (I have it on disk)`;
    default:
      return epochOf(zxid) === OLD_EPOCH
        ? `${zxidText(zxid)} (part of the history)`
        : zxidText(zxid);
  }
}

function lastZxidOf({ before }: Failover, host: string, top: number) {
  const zxid = before[host]?.lastZxid;
  if (zxid === undefined) return null;

  const text = line({ style: "faint", text: `last zxid ${zxidText(zxid)}` });
  return drawCentred(text, [LANES[host] as number, top, 0, ROW_HEIGHT]);
}

/** The cross at which a lifeline ends. */
function crash(x: number, y: number) {
  const text = line({ style: "event", source: "clock", text: "crashes" });
  return [
    <path class="edge normal" d={`M${x - 6} ${y - 6}l12 12m0 -12l-12 12`} />,
    drawCentred(text, [x, y + 8, 0, ROW_HEIGHT]),
  ];
}
