/** The loads under which `npm run bench` compares two revisions, each on three servers. */
import type { TurnsJob, TurnsLoad } from "../load/jobs/job.ts";
import type { Work } from "../load/requests.ts";

export const SERVERS = 3;

/**
 * Requests a second at which latency is measured. The machine is then mostly idle, so a request
 * seldom waits for a core, and no other request ends a needless wait early.
 */
export const FIXED_RATE = 2000;

const READ_HEAVY: Work = { kind: "mix", readPercent: 90, valueBytes: 1024, nodes: 1000 };

const MIXED_SIZES: Work = {
  ...READ_HEAVY,
  root: "/bench-mixed-sizes",
  valueBytes: 1000,
  maxValueBytes: 300_000,
  nodes: 100,
};

/** The load of the README's table: so many requests are in progress that no server is idle. */
const SATURATING: TurnsLoad = {
  work: READ_HEAVY,
  sessions: 60,
  outstanding: 50,
  ratePerSecond: null,
  rounds: 16,
  turnMs: 100,
};

/** Saturates the servers with other requests than those of the headlines. */
function other(kind: Work["kind"], outstanding: number): TurnsLoad {
  return { ...SATURATING, work: { ...READ_HEAVY, kind, readPercent: 0 }, outstanding };
}

export const LOADS = {
  throughput: SATURATING,

  // A limit that follows the clock, such as a throttle or a disk's credits, recovers while an
  // ensemble is frozen. So it shows only in a long turn, which is less precise.
  sustained: { ...SATURATING, rounds: 1, turnMs: 2500 },

  reads: { ...SATURATING, work: { ...READ_HEAVY, readPercent: 100 }, rounds: 20, turnMs: 50 },

  // Large values take other ways through a server than small ones.
  "mixed-sizes": { ...SATURATING, work: MIXED_SIZES, outstanding: 10, rounds: 12 },

  latency: { ...SATURATING, ratePerSecond: FIXED_RATE, rounds: 24, turnMs: 150 },

  // A saturated server has other work while it waits for a timer, its disk or a peer. So waiting
  // shows only with few clients: here one on each follower, with one request at a time.
  "round-trip": {
    ...SATURATING,
    sessions: 2,
    outstanding: 1,
    rounds: 48,
    turnMs: 40,
    sparesLeader: true,
  },

  getChildren: other("list", 2),
  setData: other("mix", 10),
  "create-and-delete": other("ephemerals", 10),
  multi: other("multi", 5),
} as const satisfies Record<string, TurnsLoad>;

export type LoadName = keyof typeof LOADS;

export const LOAD_NAMES = Object.keys(LOADS) as LoadName[];

/** The loads that run by default. */
export const HEADLINE_LOADS: readonly LoadName[] = [
  "throughput",
  "sustained",
  "reads",
  "mixed-sizes",
  "latency",
  "round-trip",
];

/**
 * Beside what the loads use, each ensemble has idle sessions with watches, and 10,000 znodes that
 * nobody reads. They cost a good server nothing, but reveal a cost that grows with their number.
 */
export const BYSTANDERS: TurnsJob["bystanders"] = { sessions: 240, paths: 100, pathLength: 20 };
export const UNREAD_NODES: Work = { ...READ_HEAVY, kind: "children" };
