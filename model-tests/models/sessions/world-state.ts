/** A state of the session models: production parts, the packets between them, and data for the invariants. */

import type { LoggedTxn } from "../../../spec/invariants/session.invariants.ts";
import type { WatchKind } from "../../../src/client/watches.ts";
import type { ClientEvent } from "./client-core.ts";
import type { LeaderEvent } from "./leader-core.ts";
import type { PartState } from "./replayed-part.ts";
import type { PlainRequest, ServerEvent } from "./server-core.ts";

/** A TCP connection between a client and a server, FIFO in both directions. */
export interface Wire {
  readonly socket: number;
  readonly client: number;
  readonly server: number;
  /** Whether the server has accepted it. */
  readonly open: boolean;
  /** Frames in transit to the server, and to the client. */
  readonly up: readonly string[];
  readonly down: readonly string[];
  /** The client has disconnected: its frames may still arrive, but it receives nothing more. */
  readonly cut: boolean;
  /** The server has closed the connection after its last frame. */
  readonly ended: boolean;
  readonly asked: readonly number[];
  readonly answered: readonly number[];
}

export interface LogEntry extends LoggedTxn {
  readonly hex: string;
  /** Equal only for equal entries. */
  readonly key: string;
}

export interface ClientState {
  readonly part: PartState<ClientEvent>;
  readonly phase: string;
  readonly session: string;
  /** Number of operations of the script that were called. */
  readonly called: number;
  readonly waiting: number;
  readonly seenZxid: number;
  readonly wentBack: boolean;
  readonly watches: readonly { readonly path: string; readonly kind: WatchKind; readonly since: number }[];
  readonly late: boolean;
  /** Zxid of the last event on this connection. */
  readonly lastEvent: number;
  readonly disordered: boolean;
  readonly toldMoved: boolean;
  readonly honest: boolean;
  readonly surplus: boolean;
  readonly wrongKind: boolean;
}

export interface ServerState {
  readonly part: PartState<ServerEvent>;
  /** Number of log entries it has applied. */
  readonly applied: number;
  /** Requests and questions about sessions in transit to the leader. */
  readonly toLeader: readonly (PlainRequest | { readonly session: string; readonly timeout: number })[];
  /** The leader's answers about sessions; each arrives when the server has applied so many entries. */
  readonly answers: readonly { readonly session: string; readonly valid: boolean; readonly after: number }[];
}

export interface SessionState {
  readonly clients: readonly ClientState[];
  readonly servers: readonly ServerState[];
  readonly leader: PartState<LeaderEvent>;
  readonly log: readonly LogEntry[];
  readonly committed: number;
  readonly wires: readonly Wire[];
  readonly epoch: number;
  /** Present time in ticks, and the time at which this leader started. */
  readonly now: number;
  readonly ledSince: number;
  /** By session: when the leader last received a sign of life, and its owner. */
  readonly heard: Readonly<Record<string, number>>;
  readonly owners: Readonly<Record<string, number>>;
  readonly spent: { readonly breaks: number; readonly leaders: number; readonly others: number; readonly torn: number };
}

export function clientOf(state: SessionState, i: number): ClientState {
  return state.clients[i] as ClientState;
}

export function serverOf(state: SessionState, s: number): ServerState {
  return state.servers[s] as ServerState;
}

/** The client's present connection. */
export function wireOf({ wires }: SessionState, i: number): number | null {
  return wires.find(({ client, cut }) => client === i && !cut)?.socket ?? null;
}

export function withClient(state: SessionState, i: number, change: Partial<ClientState>): SessionState {
  return { ...state, clients: state.clients.map((client, at) => (at === i ? { ...client, ...change } : client)) };
}

export function withServer(state: SessionState, s: number, change: Partial<ServerState>): SessionState {
  return { ...state, servers: state.servers.map((server, at) => (at === s ? { ...server, ...change } : server)) };
}

export function withWire(
  state: SessionState,
  socket: number | null,
  change: (wire: Wire) => Partial<Wire>,
): SessionState {
  return { ...state, wires: state.wires.map((wire) => (wire.socket === socket ? { ...wire, ...change(wire) } : wire)) };
}

/**
 * Equal only for equal states. Parts that a step does not change are shared between states, so their keys are computed
 * once.
 */
export function keyOf(state: SessionState): string {
  const { committed, epoch, now, ledSince } = state;
  return [
    ...state.clients.map(keyOfClient),
    ...state.servers.map(keyOfServer),
    state.leader.hash,
    keyOfLog(state.log),
    ...state.wires.map(keyOfPlain),
    keyOfPlain(state.heard),
    keyOfPlain(state.owners),
    keyOfPlain(state.spent),
    `${committed} ${epoch} ${now} ${ledSince}`,
  ].join("\n");
}

const keyOfClient = remembered((client: ClientState) => JSON.stringify({ ...client, part: client.part.hash }));
const keyOfServer = remembered((server: ServerState) => JSON.stringify({ ...server, part: server.part.hash }));
const keyOfLog = remembered((log: SessionState["log"]) => log.map(({ key }) => key).join());
const keyOfPlain = remembered(JSON.stringify);

function remembered<T extends object>(make: (value: T) => string): (value: T) => string {
  const known = new WeakMap<T, string>();
  return (value) => {
    const key = known.get(value) ?? make(value);
    known.set(value, key);
    return key;
  };
}
