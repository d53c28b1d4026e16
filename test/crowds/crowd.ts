/** The description of a crowd, and the generator that draws one from a seed. */

import { Random } from "../../src/testing/random.ts";
import type { KnownFault, Machine } from "./case.ts";

/** What makes all clients act at the same time. */
export const MOMENTS = {
  start: "start",
  signal: "get a signal",
  reconnect: "return after their connections have broken",
  "follower-fails": "return after their follower was killed",
  "leader-fails": "return after their leader was killed",
  writes: "are woken by pipelined writes",
  multi: "are woken by one multi",
  "session-end": "are woken by the end of one session",
} as const;

export type Moment = keyof typeof MOMENTS;

/** What each client does at that moment. */
type Operation =
  | { readonly kind: "nothing" | "close" | "expire" }
  /** All clients try to create one node, and the losers watch it. */
  | { readonly kind: "lock"; readonly handovers: number }
  | Requests;

export interface Requests {
  readonly kind: "exists" | "getData" | "getChildren" | "setData" | "create" | "multi";

  /** The number of requests of each client. */
  readonly count: number;

  /** How many of them may be unanswered. With 1, a client waits for each answer. */
  readonly outstanding: number;

  /** The bytes of the value, the children in the list, or the creates in the multi. */
  readonly size?: number;

  /** Whether a read sets a watch. */
  readonly watch?: boolean;

  /** A request that is sent just before these. "create" adds a child to the list. */
  readonly behind?: "sync" | "create";
}

/** The watches that each client holds. The moments that wake clients change all `nodes`. */
export interface Watches {
  /** "children" and "recursive" are one watch on the parent. The others are one for each node. */
  readonly kind: "data" | "children" | "persistent" | "recursive";
  readonly nodes: number;

  /** How often they are all changed; default: once. It is for watches that fire repeatedly. */
  readonly rounds?: number;
}

/** Other clients, which keep the servers busy before and during the moment. */
export interface Background {
  readonly clients: number;
  readonly kind: "getData" | "setData";
  readonly outstanding: number;

  /** The number of further clients, which have a recursive watch on the node that these use. */
  readonly watchers?: number;
}

export interface Crowd extends Machine {
  readonly servers: 1 | 3;
  readonly clients: number;
  readonly moment: Moment;
  readonly operation: Operation;
  readonly watches?: Watches | undefined;

  /** The number of ephemeral nodes that each client owns. */
  readonly ephemerals?: number;

  readonly background?: Background | undefined;

  /** The number of further clients, which each have an unrelated watch, and read at the moment. */
  readonly readers?: number;

  /** Whether there is also an observer, which takes its part of the clients. */
  readonly hasObserver?: boolean;

  /** Whether the whole crowd is at one follower. Otherwise it is spread over all servers. */
  readonly isAtOneFollower?: boolean;

  /** Whether all these clients use TLS. */
  readonly tls?: boolean;

  /** Additional lines for zoo.cfg. */
  readonly settings?: readonly string[];

  /** Whether the sessions have a timeout of 10 s instead of 30 s. */
  readonly hasShortSessions?: boolean;

  /** Replaces the 30 s of sessions that are not short. `maxSessionTimeout` must allow it. */
  readonly sessionTimeoutMs?: number;

  readonly knownBug?: KnownFault;
}

/** The largest value. It leaves room for the rest of a request in 1 MiB. */
export const MAX_VALUE_BYTES = 1_000_000;

/**
 * The most work that all clients of a drawn crowd cause together. So a crowd takes seconds, and
 * what it stores fits into a small container.
 */
export const MAX_WORK = {
  watches: 1_000_000,
  reads: 500_000,
  readBytes: 1_000_000_000,
  listedChildren: 10_000_000,
  writes: 50_000,
  writtenBytes: 200_000_000,
  nodes: 50_000,
} as const;

const MAX_CLIENTS = 10_000;

/** One process plays all clients, and it needs some ms for each handshake. */
const MAX_TLS_CLIENTS = 1500;

/** That process could not bring more clients back within a short session timeout. */
const MAX_SHORT_SESSIONS = 4000;
const MAX_SHORT_TLS_SESSIONS = 150;

const MAX_REQUESTS_OF_CLIENT = 1000;
const MAX_WATCHED_NODES = 1000;
const MAX_CHILDREN = 50_000;
const MAX_CREATES_OF_MULTI = 10_000;

const MAX_READERS = 1000;
const MAX_WATCHERS_OF_WRITER = 2000;

/** The usual machine, one with a slow disk, and a throttled container. */
const MACHINES: readonly Machine[] = [{}, {}, { syncMs: 400 }, { cpuShare: 0.25 }];

/** A weak machine gets fewer clients, and this part of their requests, so that it can keep up. */
const WEAK_MACHINE_SCALE = 0.2;
const MAX_CLIENTS_OF_WEAK_MACHINE = 1000;

/** With a slow disk, a client waits for only this many writes, one after another. */
const MAX_SLOW_ROUNDS = 5;

const BACKGROUNDS: readonly Background[] = [
  { clients: 20, kind: "getData", outstanding: 10_000 },
  { clients: 5, kind: "setData", outstanding: 1000 },
  { clients: 200, kind: "getData", outstanding: 1 },
  { clients: 200, kind: "setData", outstanding: 1 },
];

export const wakesClients = (moment: Moment): boolean =>
  moment === "writes" || moment === "multi" || moment === "session-end";

export const killsServer = (moment: Moment): boolean =>
  moment === "leader-fails" || moment === "follower-fails";

/** The same seed always gives the same crowd. */
export function drawCrowd(seed: number): Crowd {
  const random = Random.of(seed, "crowd");
  const machine = random.pick(MACHINES);
  const scale = scaleOf(machine);
  const clients = drawSize(random, 10, scale < 1 ? MAX_CLIENTS_OF_WEAK_MACHINE : MAX_CLIENTS);
  const moment = random.pick(Object.keys(MOMENTS) as Moment[]);
  const operation = drawOperation(random, clients, machine);
  const servers = killsServer(moment) || random.chance(0.5) ? 3 : 1;

  // The check sees that sessions have expired when their nodes are gone.
  const hasEphemerals = operation.kind === "expire" || random.chance(0.5);
  const maxEphemerals = Math.min(100, (MAX_WORK.nodes * scale) / clients);

  // A client that returns sets its watches again, which is much more work than firing them.
  const hasWatches = wakesClients(moment) || random.chance(0.5);
  const maxWatches = MAX_WORK.watches * (wakesClients(moment) ? 1 : scale);

  const crowd: Crowd = {
    ...machine,
    servers,
    hasObserver: servers === 3 && random.chance(0.3),
    clients,
    moment,
    operation,
    watches: hasWatches ? drawWatches(random, maxWatches / clients) : undefined,
    ephemerals: hasEphemerals ? drawSize(random, 1, maxEphemerals) : 0,
    background: random.chance(0.6) ? drawBackground(random, scale) : undefined,
    readers: random.chance(0.4) ? drawSize(random, 100, MAX_READERS) : 0,
    tls: clients <= MAX_TLS_CLIENTS * scale && random.chance(0.3),
  };

  const { readers = 0, background, tls } = crowd;
  const allClients = clients + readers + (background?.clients ?? 0) + (background?.watchers ?? 0);
  const mayBeShort = tls ? allClients <= MAX_SHORT_TLS_SESSIONS : clients <= MAX_SHORT_SESSIONS;
  return { ...crowd, hasShortSessions: mayBeShort && random.chance(0.7) };
}

function scaleOf({ syncMs, cpuShare }: Machine): number {
  return syncMs === undefined && cpuShare === undefined ? 1 : WEAK_MACHINE_SCALE;
}

function drawBackground(random: Random, scale: number): Background {
  if (random.chance(0.5)) return random.pick(BACKGROUNDS);

  const watchers = drawSize(random, 100, MAX_WATCHERS_OF_WRITER * scale);
  return { clients: 1, kind: "setData", outstanding: 1, watchers };
}

function drawWatches(random: Random, maxNodes: number): Watches {
  return {
    kind: random.pick(["data", "children", "persistent", "recursive"] as const),
    nodes: drawSize(random, 1, Math.min(MAX_WATCHED_NODES, maxNodes)),
  };
}

function drawOperation(random: Random, clients: number, machine: Machine): Operation {
  const kind = random.weighted({
    exists: 2,
    getData: 3,
    getChildren: 3,
    setData: 3,
    create: 2,
    multi: 2,
    lock: 1,
    close: 1,
    expire: 1,
    nothing: 1,
  });

  const part = (total: number): number => (total * scaleOf(machine)) / clients;
  const maxRounds = machine.syncMs === undefined ? MAX_REQUESTS_OF_CLIENT : MAX_SLOW_ROUNDS;

  /** Draws a size and a count, so that all clients together stay within both totals. */
  const drawRequests = (totalRequests: number, totalSize = totalRequests, maxSize = 1) => {
    const size = drawSize(random, 1, Math.min(maxSize, part(totalSize)));
    const maxCount = part(Math.min(totalRequests, totalSize / size));
    const count = drawSize(random, 1, Math.min(MAX_REQUESTS_OF_CLIENT, maxCount));
    return { size, count, outstanding: count > maxRounds || random.chance(0.6) ? count : 1 };
  };

  const { reads, readBytes, listedChildren, writes, writtenBytes, nodes } = MAX_WORK;
  const watch = random.chance(0.5);
  switch (kind) {
    case "exists":
      return { kind, watch, ...drawRequests(reads) };
    case "getData":
      return { kind, watch, ...drawRequests(reads, readBytes, MAX_VALUE_BYTES) };
    case "getChildren":
      return { kind, watch, ...drawRequests(reads, listedChildren, MAX_CHILDREN) };
    case "setData":
      return { kind, ...drawRequests(writes, writtenBytes, MAX_VALUE_BYTES) };
    case "create":
      return { kind, ...drawRequests(nodes) };
    case "multi":
      return { kind, ...drawRequests(writes, nodes, MAX_CREATES_OF_MULTI) };
    case "lock":
      return { kind, handovers: drawSize(random, 1, Math.min(100, maxRounds, part(writes))) };
    default:
      return { kind };
  }
}

/**
 * Draws a whole number from `min` to `max`. Harm is most likely at the limits, so a quarter of the
 * results are the maximum. Among the others, each order of magnitude is equally likely.
 */
function drawSize(random: Random, min: number, max: number): number {
  const size = random.chance(0.25) ? max : min * (max / min) ** random.next();
  return Math.max(min, Math.floor(size));
}

/** Says in one sentence what the crowd does. */
export function describeCrowd(crowd: Crowd): string {
  const { servers, clients, moment, operation, watches, ephemerals, background } = crowd;
  const parts = [`${quantity(clients, "client")} of ${quantity(servers, "server")}`];

  if (crowd.hasObserver) parts.push("and an observer");
  if (crowd.syncMs) parts.push(`where a sync of the disk takes ${crowd.syncMs} ms`);
  if (crowd.cpuShare) parts.push(`where a server has ${crowd.cpuShare} of a core`);
  if (crowd.isAtOneFollower) parts.push("all at one follower");
  if (crowd.hasShortSessions) parts.push("with short sessions");
  if (crowd.tls) parts.push("with TLS");
  if (watches) parts.push(`with ${watches.kind} watches on ${quantity(watches.nodes, "node")}`);
  if (watches?.rounds) parts.push(`which change ${watches.rounds} times`);
  if (ephemerals) parts.push(`with ${quantity(ephemerals, "ephemeral node")} each`);
  parts.push(MOMENTS[moment], `and ${describeOperation(operation)}`);

  if (background) {
    const { kind, outstanding } = background;
    parts.push(`while ${background.clients} others keep ${outstanding} ${kind} outstanding`);
    if (background.watchers) parts.push(`for ${quantity(background.watchers, "watcher")}`);
  }
  if (crowd.readers) parts.push(`beside ${quantity(crowd.readers, "reader")} with other watches`);
  return parts.join(", ");
}

function describeOperation(operation: Operation): string {
  switch (operation.kind) {
    case "nothing":
      return "do nothing else";
    case "close":
      return "close their sessions";
    case "expire":
      return "let their sessions expire";
    case "lock":
      return `compete for a lock that is taken ${quantity(operation.handovers, "time")}`;
    default:
      return describeRequests(operation);
  }
}

function describeRequests({ kind, count, outstanding, size = 0, watch, behind }: Requests): string {
  const sizes = {
    exists: "of absent nodes",
    getData: `of ${quantity(size, "byte")}`,
    getChildren: `of ${quantity(size, "name")}`,
    setData: `of ${quantity(size, "byte")}`,
    create: "of ephemeral nodes",
    multi: `of ${quantity(size, "create")}`,
  };

  const words = [`each send ${count.toLocaleString("en")} ${kind} ${sizes[kind]}`];
  if (watch) words.push("with a watch");
  if (behind) words.push(`behind a ${behind}`);
  if (count > 1) words.push(`(${outstanding.toLocaleString("en")} at a time)`);
  return words.join(" ");
}

function quantity(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}
