/** Fixed crowds, which have harmed a server before or are typical of large installations. */

import { type Crowd, MAX_VALUE_BYTES } from "./crowd.ts";

const WATCH_STORM: Crowd = {
  servers: 1,
  clients: 1000,
  moment: "signal",
  operation: { kind: "exists", count: 1000, outstanding: 1000, watch: true },
};

const LARGE_VALUE_HERD: Crowd = {
  servers: 1,
  clients: 1000,
  moment: "writes",
  watches: { kind: "data", nodes: 1 },
  operation: { kind: "getData", count: 1, outstanding: 1, size: MAX_VALUE_BYTES, watch: true },
};

const LARGE_WRITES: Crowd = {
  servers: 1,
  clients: 1000,
  moment: "signal",
  operation: { kind: "setData", count: 1, outstanding: 1, size: MAX_VALUE_BYTES },

  // This crowd tests the server's memory. A slow machine needs half a minute to send its gigabyte,
  // and the last clients hear nothing until then, because their pings are behind their writes.
  sessionTimeoutMs: 90_000,
  settings: ["maxSessionTimeout=90000"],
};

const MILLION_WATCHES = {
  servers: 1,
  clients: 1000,
  watches: { kind: "data", nodes: 1000 },
  operation: { kind: "nothing" },
} as const;

const MANY_SESSIONS = { servers: 1, clients: 10_000, moment: "signal", ephemerals: 1 } as const;

const ONE_CLIENT = { servers: 1, clients: 1, moment: "signal" } as const;

/** About the most clients that the sizing guide allows to return at once with short sessions. */
const FAILOVER_BESIDE_EVENTS: Crowd = {
  servers: 3,
  clients: 3000,
  moment: "follower-fails",
  ephemerals: 1,
  hasShortSessions: true,
  operation: { kind: "nothing" },
  background: { clients: 1, kind: "setData", outstanding: 1, watchers: 2000 },
};

const ON_SLOW_DISK = { servers: 3, syncMs: 400, moment: "signal", hasShortSessions: true } as const;

export const NAMED_CROWDS: Readonly<Record<string, Crowd>> = {
  "watch-storm": WATCH_STORM,
  "watch-storm-ensemble": { ...WATCH_STORM, servers: 3 },
  "return-to-busy": {
    servers: 1,
    clients: 500,
    moment: "reconnect",
    operation: { kind: "nothing" },
    background: { clients: 20, kind: "getData", outstanding: 10_000 },
  },
  "fleet-returns": {
    servers: 1,
    clients: 10_000,
    moment: "reconnect",
    operation: { kind: "getData", count: 40, outstanding: 1, size: 200 },
  },
  "fleet-starts-tls": {
    servers: 3,
    clients: 1500,
    tls: true,
    moment: "start",
    ephemerals: 1,
    operation: { kind: "nothing" },
  },
  "large-value-herd": LARGE_VALUE_HERD,
  "large-value-herd-tls": { ...LARGE_VALUE_HERD, tls: true },
  "events-of-multi": { ...MILLION_WATCHES, moment: "multi" },
  "events-of-writes": { ...MILLION_WATCHES, moment: "writes" },
  "events-of-session-end": { ...MILLION_WATCHES, moment: "session-end" },
  "sessions-close": { ...MANY_SESSIONS, operation: { kind: "close" } },
  "sessions-expire": { ...MANY_SESSIONS, operation: { kind: "expire" } },
  "large-multi": {
    ...ONE_CLIENT,
    servers: 3,
    operation: { kind: "multi", count: 1, outstanding: 1, size: 65_000 },

    // As in docs/guide/clickhouse.md.
    settings: ["zoetrope.keeperExtensions=true", "jute.maxbuffer=16777216"],
    knownBug: {
      what: "If one txn takes the servers seconds, they send the owners of ephemeral nodes away.",
      causes: ["bystanders lost connections"],
    },
  },
  "large-writes": LARGE_WRITES,
  "large-writes-tls": { ...LARGE_WRITES, tls: true },
  "medium-writes": {
    servers: 1,
    clients: 10_000,
    moment: "signal",
    operation: { kind: "setData", count: 1, outstanding: 1, size: 16_000 },
  },
  "leader-fails": {
    servers: 3,
    clients: 2000,
    moment: "leader-fails",
    watches: { kind: "data", nodes: 100 },
    ephemerals: 1,
    operation: { kind: "getChildren", count: 1, outstanding: 1, size: 1000, watch: true },
  },
  "follower-fails-beside-events": FAILOVER_BESIDE_EVENTS,
  "follower-fails-throttled": {
    ...FAILOVER_BESIDE_EVENTS,
    cpuShare: 0.25,
    clients: 1000,
    background: { clients: 1, kind: "setData", outstanding: 1, watchers: 500 },
  },
  "follower-fails-tls": {
    ...FAILOVER_BESIDE_EVENTS,
    tls: true,
    cpuShare: 0.5,
    clients: 200,
    background: { clients: 1, kind: "setData", outstanding: 1, watchers: 100 },
  },
  "writes-on-slow-disk": {
    ...ON_SLOW_DISK,
    clients: 80,
    operation: { kind: "setData", count: 1, outstanding: 1, size: 500_000 },
  },
  "multis-on-slow-disk": {
    ...ON_SLOW_DISK,
    servers: 1,
    hasShortSessions: false,
    clients: 10,
    operation: { kind: "multi", count: 1, outstanding: 1, size: 10_000 },
  },
  "events-beside-readers": {
    servers: 1,
    cpuShare: 0.5,
    clients: 100,
    moment: "multi",
    watches: { kind: "recursive", nodes: 4000 },
    readers: 1000,
    hasShortSessions: true,
    operation: { kind: "nothing" },
  },
  "events-throttled": { ...MILLION_WATCHES, servers: 3, cpuShare: 0.5, moment: "session-end" },
  "shared-events": {
    ...MILLION_WATCHES,
    moment: "multi",
    watches: { kind: "recursive", nodes: 5000 },
  },
  "follower-behind": {
    servers: 3,
    clients: 300,
    isAtOneFollower: true,
    moment: "writes",
    watches: { kind: "recursive", nodes: 1000, rounds: 60 },
    operation: { kind: "nothing" },
    knownBug: {
      what: "A follower that is far behind its leader sends the owners of ephemeral nodes away.",
      causes: ["bystanders lost connections", "long wait"],
    },
  },
  "lists-behind-writes": {
    servers: 3,
    clients: 400,
    isAtOneFollower: true,
    moment: "signal",
    operation: { kind: "getChildren", count: 1, outstanding: 1, size: 50_000, behind: "create" },
  },
  "reads-behind-syncs": {
    servers: 3,
    clients: 1000,
    moment: "signal",
    operation: { kind: "getData", count: 30, outstanding: 30, size: 15_000, behind: "sync" },
  },
  "busy-reads": {
    ...ONE_CLIENT,
    operation: { kind: "getData", count: 1_000_000, outstanding: 10_000, size: 1 },
  },
  "busy-writes": {
    ...ONE_CLIENT,
    operation: { kind: "setData", count: 200_000, outstanding: 10_000, size: 1 },
  },
};
