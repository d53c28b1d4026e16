/**
 * The lab's picture of the ensemble: servers in a circle, the network as cables between them, two
 * clients, and messages in transit. A click selects a server, or cuts or fixes a cable.
 */

import { cableOf, type LabEnsemble, SHELL, WRITER } from "./lab-ensemble.ts";
import type { Message } from "./messages.ts";
import { type ServerStatus, serverStatus } from "./server-status.ts";

export interface StageProps {
  readonly ensemble: LabEnsemble;
  /** The id of the selected server. */
  readonly selected: number;
  /** Whether to show message names, which requires a slow pace. */
  readonly showsNames: boolean;
  select(server: number): void;
  toggleCable: CableProps["toggle"];
}

const WIDTH = 540;
const HEIGHT = 390;
const CENTER: Point = { x: 270, y: 200 };
const RADIUS: Point = { x: 205, y: 145 };
const CLIENTS: Readonly<Record<string, Point>> = {
  [WRITER]: { x: 40, y: 30 },
  [SHELL]: { x: 40, y: 365 },
};

/** Server 1 is at the top, the others follow clockwise. */
function positionOf(server: number, servers: number): Point {
  const angle = ((server - 1) / servers) * 2 * Math.PI - Math.PI / 2;
  return { x: CENTER.x + RADIUS.x * Math.cos(angle), y: CENTER.y + RADIUS.y * Math.sin(angle) };
}

/** The picture at the current simulated time. */
export function Stage({ ensemble, selected, showsNames, select, toggleCable }: StageProps) {
  const ids = ensemble.servers.map(({ id }) => id);
  const pairs = ids.flatMap((a) => ids.filter((b) => b > a).map((b): [number, number] => [a, b]));

  // The hosts of servers are named "s1", "s2", and so on.
  const positionOfHost = (host: string): Point =>
    CLIENTS[host] ?? positionOf(Number(host.slice(1)), ids.length);

  const { nowMs } = ensemble.clock;
  const inTransit = ensemble.messages.filter(
    (message) => message.sentMs <= nowMs && message.arrivesMs > nowMs,
  );

  return (
    <svg class="stage" viewBox={`0 0 ${WIDTH} ${HEIGHT}`}>
      <title>The ensemble</title>
      {pairs.map((between) => (
        <Cable
          key={cableOf(between)}
          between={between}
          from={positionOf(between[0], ids.length)}
          to={positionOf(between[1], ids.length)}
          isCut={ensemble.cutCables.has(cableOf(between))}
          toggle={toggleCable}
        />
      ))}
      {Object.entries(CLIENTS).map(([client, place]) => (
        <g key={client} class="shell">
          {ensemble.hostsServing(client).map((host) => (
            <Line key={host} class="shell-cable" from={place} to={positionOfHost(host)} />
          ))}
          <rect x={place.x - 34} y={place.y - 18} width={68} height={36} rx={6} />
          <text x={place.x} y={place.y + 5}>
            {client}
          </text>
        </g>
      ))}
      {inTransit.map((message) => (
        <MessageDot
          key={`${message.from}${message.to}${message.sentMs}${message.name}`}
          message={message}
          showsName={showsNames && !message.isRoutine}
          from={positionOfHost(message.from)}
          to={positionOfHost(message.to)}
          nowMs={nowMs}
        />
      ))}
      {ids.map((id) => (
        <Server
          key={id}
          id={id}
          status={serverStatus(ensemble, id)}
          at={positionOf(id, ids.length)}
          selected={id === selected}
          select={select}
        />
      ))}
    </svg>
  );
}

function Line({
  from,
  to,
  ...rest
}: {
  readonly from: Point;
  readonly to: Point;
  readonly class: string;
}) {
  return <line x1={from.x} y1={from.y} x2={to.x} y2={to.y} {...rest} />;
}

interface MessageDotProps {
  readonly message: Message;
  readonly showsName: boolean;
  readonly from: Point;
  readonly to: Point;
  readonly nowMs: number;
}

/** A message on its way from one host to another. */
function MessageDot({ message, showsName, from, to, nowMs }: MessageDotProps) {
  const progress = (nowMs - message.sentMs) / Math.max(0.001, message.arrivesMs - message.sentMs);
  if (message.isLost && progress > 0.5) return null;

  const x = from.x + (to.x - from.x) * progress;
  const y = from.y + (to.y - from.y) * progress;

  return (
    <g class={`flying ${message.protocol}`}>
      <circle cx={x} cy={y} r={message.isRoutine ? 2.5 : 5} />
      {showsName && (
        <text x={x + 8} y={y + 4}>
          {message.name}
        </text>
      )}
    </g>
  );
}

interface ServerProps {
  readonly id: number;
  readonly status: ServerStatus;
  readonly at: Point;
  readonly selected: boolean;
  select(server: number): void;
}

function Server({ id, status, at, selected, select }: ServerProps) {
  const choose = (): void => select(id);
  return (
    // biome-ignore lint/a11y/useSemanticElements: there is no button inside an SVG
    <g
      class={`server ${status.kind} ${selected ? "selected" : ""}`}
      role="button"
      tabIndex={0}
      aria-pressed={selected}
      aria-label={`Server ${id}: ${status.word}`}
      onClick={choose}
      onKeyDown={(event) => {
        if (event.key === "Enter" || event.key === " ") choose();
      }}
    >
      <circle cx={at.x} cy={at.y} r={46} />
      <text class="number" x={at.x} y={at.y - 6}>
        {id}
      </text>
      <text class="word" x={at.x} y={at.y + 14}>
        {status.word}
      </text>
      <text class="txn" x={at.x} y={at.y + 30}>
        {status.history}
      </text>
    </g>
  );
}

/** A position in the picture. */
export interface Point {
  readonly x: number;
  readonly y: number;
}

interface CableProps {
  readonly between: readonly [number, number];
  readonly from: Point;
  readonly to: Point;
  readonly isCut: boolean;
  /** Is called with the state that the cable is to have. */
  toggle(between: readonly [number, number], isCut: boolean): void;
}

function Cable({ between, from, to, isCut, toggle }: CableProps) {
  const ends = { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
  const hint = isCut ? "cut, plug it in" : "pull it";
  const name = `Cable between servers ${between[0]} and ${between[1]}: ${hint}`;
  const switchOver = (): void => toggle(between, !isCut);

  return (
    // biome-ignore lint/a11y/useSemanticElements: there is no button inside an SVG
    <g
      class={`cable ${isCut ? "cut" : ""}`}
      role="button"
      tabIndex={0}
      aria-pressed={isCut}
      aria-label={name}
      onClick={switchOver}
      onKeyDown={(event) => {
        if (event.key === "Enter" || event.key === " ") switchOver();
      }}
    >
      <title>{name}</title>
      <line class="grip" {...ends} />
      <line class="wire" {...ends} />
    </g>
  );
}
