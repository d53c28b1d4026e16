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
};

const MILLION_WATCHES = {
  servers: 1,
  clients: 1000,
  watches: { kind: "data", nodes: 1000 },
  operation: { kind: "nothing" },
} as const;

const MANY_SESSIONS = { servers: 1, clients: 10_000, moment: "signal", ephemerals: 1 } as const;

const ONE_CLIENT = { servers: 1, clients: 1, moment: "signal" } as const;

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
    knownFault: {
      what: "A busy server accepts connections so slowly that a new client waits for many seconds.",
      causes: ["long wait"],
    },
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
    knownFault: {
      what: "A long txn delays the confirmations of sessions, so other clients are disconnected.",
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
  "follower-fails-beside-events": {
    servers: 3,
    clients: 4000,
    moment: "follower-fails",
    ephemerals: 1,
    hasShortSessions: true,
    operation: { kind: "nothing" },
    background: { clients: 1, kind: "setData", outstanding: 1, watchers: 2000 },
    knownFault: {
      what: "A server that keeps sending watch events admits returning clients too slowly.",
      causes: ["crowd lost sessions", "crowd lost connections", "long wait"],
    },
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
