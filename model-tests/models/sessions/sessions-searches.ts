/**
 * The searches `sessions/…`. In each, time passes without a limit, and messages and commits take
 * any time, unless its bounds say otherwise. Each allows one further event (`FURTHER`).
 */
import type { Search } from "../../model-checker/search.ts";
import { type SessionSearch, sessionsModel } from "./sessions-model.ts";
import { TICK_MS, TIMEOUT_MS } from "./vocabulary.ts";

const AT_FOLLOWER = { servers: 2, session: "owner", at: 1 } as const;
const THREE_SERVERS = { servers: 3, session: "reader", at: 3, delays: "no delays" } as const;
const LOCAL = { servers: 2, session: "local", at: 1 } as const;

const SEARCHES: readonly SessionSearch[] = [
  {
    ...AT_FOLLOWER,
    name: "leases",
    budget: { pings: 1, events: 1 },
    goals: ["the session expires", "output waits for a lease", "a confirmation names the session"],
  },
  {
    ...AT_FOLLOWER,
    name: "leases in a failover",
    budget: { pings: 1, elections: 1 },
    goals: ["the session expires", "output waits for a lease"],
  },
  {
    ...AT_FOLLOWER,
    name: "late timers",
    hasLateTimers: true,
    budget: { pings: 1, events: 1 },
    goals: ["the session expires", "output waits for a lease", "a confirmation names the session"],
  },
  {
    ...AT_FOLLOWER,
    name: "late timers under an older leader",
    hasLateTimers: true,
    namesExpired: false,
    budget: { pings: 1, events: 1 },
    goals: ["the session expires", "output waits for a lease"],
  },
  {
    ...AT_FOLLOWER,
    name: "two sessions",
    hasLateTimers: true,
    delays: "messages to the leader are not delayed",
    lastsMs: TIMEOUT_MS + TICK_MS,
    budget: { pings: 1, events: 1, bystanderPings: 1 },
    besideFurther: 2,
    goals: ["the session expires", "too many sessions expire to be named"],
  },
  {
    ...AT_FOLLOWER,
    name: "responses",
    budget: { writes: 1 },
    goals: ["the session expires", "output waits for a lease"],
  },
  {
    ...AT_FOLLOWER,
    name: "orders",
    budget: { orders: 1 },
    goals: ["the session expires"],
  },
  {
    ...AT_FOLLOWER,
    name: "moves",
    lastsMs: 0,
    writeKinds: ["set", "close"],
    budget: { writes: 1, moves: 2, elections: 1 },
    besideFurther: 2,
    goals: ["a late write is rejected"],
  },
  {
    ...AT_FOLLOWER,
    name: "abandoned connection",
    lastsMs: 0,
    movesTo: 1,
    budget: { writes: 2, moves: 1, dials: 1 },
    besideFurther: 2,
    goals: [],
  },
  {
    ...AT_FOLLOWER,
    name: "move within a snapshot",
    lastsMs: 0,
    budget: { moves: 1, dials: 1, snapshots: 1 },
    besideFurther: 2,
    goals: ["a write behind a ConnectRequest is committed"],
  },
  {
    ...AT_FOLLOWER,
    name: "move to the leader",
    movesTo: 2,
    budget: { moves: 1 },
    goals: ["the session expires", "a client is answered before its move"],
  },
  {
    ...AT_FOLLOWER,
    name: "move to a follower",
    at: 2,
    movesTo: 1,
    budget: { moves: 1 },
    goals: ["the session expires", "a client is answered before its move"],
  },
  {
    name: "standalone",
    servers: 1,
    session: "owner",
    at: 1,
    askedMs: 2 * TIMEOUT_MS,
    budget: { pings: 1, moves: 1, restarts: 1, blocks: 1 },
    besideFurther: 2,
    goals: ["the session expires"],
  },
  {
    name: "standalone moves",
    servers: 1,
    session: "owner",
    at: 1,
    lastsMs: 0,
    writeKinds: ["set", "close"],
    budget: { writes: 2, moves: 2, restarts: 1, blocks: 1 },
    goals: [],
  },
  {
    ...LOCAL,
    name: "move to a server that is behind",
    at: 2,
    lastsMs: 0,
    askedMs: 2 * TIMEOUT_MS,
    writeKinds: ["lock"],
    budget: { writes: 1, moves: 1, elections: 1 },
    besideFurther: 2,
    goals: ["a local session is upgraded"],
  },
  {
    name: "move before the session is known",
    servers: 2,
    session: "reader",
    at: 2,
    followersAreBehind: true,
    lastsMs: 0,
    askedMs: 2 * TIMEOUT_MS,
    budget: { moves: 1, elections: 1 },
    goals: [],
  },
  {
    ...THREE_SERVERS,
    name: "floor",
    budget: { preVotes: 2, elections: 1 },
    besideFurther: 2,
    goals: ["the session expires"],
  },
  {
    ...THREE_SERVERS,
    name: "floor and a restart",
    budget: { preVotes: 1, elections: 2, restarts: 1 },
    besideFurther: 1,
    goals: ["the session expires", "a third leader has a floor"],
  },
  {
    ...LOCAL,
    name: "upgrade",
    delays: "only the leader's messages are delayed",
    movesTo: 1,
    writeKinds: ["lock"],
    budget: { writes: 1, moves: 1 },
    goals: ["a local session is upgraded", "the session expires"],
  },
  {
    ...LOCAL,
    name: "upgrade with late timers",
    hasLateTimers: true,
    delays: "only messages are delayed",
    lastsMs: TIMEOUT_MS + TICK_MS,
    movesTo: 1,
    writeKinds: ["lock"],
    budget: { writes: 1, moves: 1 },
    besideFurther: 1,
    goals: ["a local session is upgraded", "the session expires"],
  },
  {
    ...LOCAL,
    name: "upgrade after an abandoned move",
    at: 2,
    lastsMs: 0,
    writesEarly: true,
    writeKinds: ["lock"],
    budget: { writes: 2, moves: 2 },
    besideFurther: 2,
    goals: ["a local session is upgraded"],
  },
  {
    ...LOCAL,
    name: "local session and roles",
    lastsMs: 0,
    writeKinds: ["set", "lock"],
    budget: { writes: 1, moves: 1, relinks: 2 },
    besideFurther: 2,
    goals: ["a write takes another way", "a local session is upgraded"],
  },
];

function boundsText(search: SessionSearch): string {
  const { servers, session, at, budget, lastsMs, delays, movesTo, besideFurther } = search;
  const parts = Object.entries(budget).map(([kind, count]) => `${kind} ≤ ${count}`);
  const where = servers === 1 ? "a standalone server" : `s${at} of ${servers} servers`;
  if (movesTo !== undefined) parts.push(`moves only to s${movesTo}`);
  if (search.followersAreBehind) parts.push("followers lack the session at first");
  if (search.writesEarly) parts.push("writes behind a ConnectRequest");
  if (besideFurther !== undefined) parts.push(`besideFurther ≤ ${besideFurther}`);
  if (search.hasLateTimers) parts.push("no timers at s1");
  if (lastsMs !== undefined) parts.push(`for ${lastsMs} ms`);
  if (delays !== undefined) parts.push(delays);
  return `${session} at ${where}, ${parts.join(", ")}`;
}

export const SESSIONS_SEARCHES: readonly Search[] = SEARCHES.map((search) => ({
  name: `sessions/${search.name}`,
  bounds: boundsText(search),
  length: "quick",
  load: async () => sessionsModel(search),
}));
