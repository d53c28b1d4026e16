/** Everything that decides a simulated run. */
import * as S from "effect/Schema";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { MOVE_CXID, type Txn } from "../../src/common/protocol/txn.ts";
import { THRESHOLDS } from "../../src/common/threshold.ts";
import { STATES } from "./coverage.ts";
// Its modules declare the thresholds.
import "../../src/server/server.ts";
import { NEMESES } from "../nemeses/index.ts";
import { WORKLOADS } from "../workloads/index.ts";
import { ACTS } from "./acts.ts";
import { MIXES } from "./requests.ts";

/**
 * A leader sends a snapshot where it would read its log, as it does if the missing txns are many.
 */
export const PREFERS_SNAPSHOTS = "snapshots instead of the log";

/**
 * Snapshots take many turns, as those of large trees do, so that they contain parts of later txns.
 */
export const FUZZY_SNAPSHOTS = "fuzzy snapshots";

/** The servers begin shortly before an epoch whose number has other digits. */
export const OLD_ENSEMBLE = "an old ensemble";

/** The share of the runs that have each feature, and its lines of zoo.cfg. */
export const FEATURES: Readonly<Record<string, readonly [share: number, ...settings: string[]]>> = {
  "frequent snapshots": [0.3, "snapCount=30"],
  "constant snapshots": [0.2, "snapCount=6"],
  [FUZZY_SNAPSHOTS]: [0.5],
  "short memory of commits": [0.3, "commitLogCount=2"],
  [PREFERS_SNAPSHOTS]: [0.4, "commitLogCount=1"],
  "observers learn from followers": [0.75, "observerMasterPort=2191"],
  "the leader serves no clients": [0.05, "leaderServes=no"],
  "local sessions": [0.15, "localSessionsEnabled=true", "localSessionsUpgradingEnabled=true"],
  "sessions that stay local": [0.05, "localSessionsEnabled=true"],
  "read-only mode": [0.2, "readonlymode.enabled=true"],
  "observers wait before they reconnect": [
    0.1,
    "observer.reconnectDelayMs=50",
    "observer.election.DelayMs=50",
  ],
  "observers keep no log": [0.15, "syncEnabled=false"],
  "old files are purged": [0.2, "autopurge.purgeInterval=1"],
  "hasty suspicion": [0.15, "zoetrope.suspectAfter=150"],
  "syncLimit alone": [0.4, "zoetrope.suspectAfter=0"],
  "no digests": [0.1, "digest.enabled=false"],
  "gzip snapshots": [0.07, "snapshot.compression.method=gz"],
  "snappy snapshots": [0.07, "snapshot.compression.method=snappy"],
  "few outstanding requests": [0.1, "globalOutstandingLimit=5"],
  "throttled requests": [0.08, "request_throttle_max_requests=4"],
  "impatient throttle": [0.05, "request_throttle_max_requests=4", "throttled_op_wait_time=3"],
  "few identities": [0.1, "zoetrope.maxIdentities=2"],
  "few connections": [0.05, "maxClientCnxns=6"],
  "large requests are counted": [0.1, "largeRequestThreshold=40"],
  "small records": [0.15, "jute.maxbuffer=16384"],
  "times to live": [0.8, "extendedTypesEnabled=true"],
  "frequent removals": [0.7, "znode.container.checkIntervalMs=4"],
  "unused containers go": [0.3, "znode.container.maxNeverUsedIntervalMs=60"],
  "hard quotas": [0.7, "enforceQuota=true"],
  "no ACLs": [0.05, "skipACL=yes"],
  [OLD_ENSEMBLE]: [0.2],
};

/** What may follow when all servers serve again, in this order. */
export const ENDINGS = ["calm", "files", "clients vanish", "outage", "restore"] as const;

export const ACT_NAMES: readonly string[] = [
  ...Object.keys(ACTS),
  ...NEMESES.map(({ name }) => name),
];
export const AIMABLE: readonly string[] = NEMESES.filter(({ aimable }) => aimable).map(
  ({ name }) => name,
);
const AIMS = ["the leader", "the client's server", "the last to act", "any server"] as const;

/** The states of the peer chart between an election and the broadcast. */
export const PHASES = STATES.flatMap(
  (it) => /^peer: ((lead|follow)ing\.(discovery|synchronization).*)/.exec(it)?.[1] ?? [],
);

/**
 * A fault can end when such a txn is proposed, so that what it has delayed meets that txn under
 * way.
 */
export const CUES: Readonly<Record<string, (txn: Txn) => boolean>> = {
  "a move": ({ cxid }) => cxid === MOVE_CXID,
  "the end of a session": ({ type }) => type === OpCode.closeSession,
  "a new epoch": ({ zxid }) => zxid % 2 ** 32 === 1,
};

const Natural = S.Int.pipe(S.nonNegative());
const oneOf = (names: Iterable<string>) => S.Literal(...names);

const Step = S.Struct({
  /** Since the step before. */
  waitMs: S.NonNegative,
  /**
   * With this, the wait ends early: when all is well again, a server is in this state, or charts or
   * files have changed in so many turns.
   */
  until: S.optional(S.Union(oneOf(["recovery", ...PHASES]), Natural)),
  act: oneOf(ACT_NAMES),
  /** Counted from 0, and taken modulo the number of clients. */
  client: Natural,
  server: S.Union(S.Literal(...AIMS), Natural),
  holdMs: S.NonNegative,
  endsAt: S.optional(oneOf(Object.keys(CUES))),
  /** Decides the act's own choices. */
  seed: Natural,
});
export type Step = typeof Step.Type;

export const Schedule = S.Struct({
  steps: S.Array(Step),
  /** The acts from which steps are drawn. The servers have the settings that they need. */
  acts: S.Array(oneOf(ACT_NAMES)),
  /** The longest wait and fault of a step that is drawn. */
  longestMs: S.Positive,
  /** Whether the steps begin before the first election. */
  beginsCold: S.Boolean,
  /** After the steps, this fault hits as many servers as a quorum can spare, and stays. */
  lasting: S.NullOr(oneOf(AIMABLE)),
  endings: S.Array(S.Literal(...ENDINGS)),
  clients: S.Int.pipe(S.positive()),
  mix: S.Literal(...MIXES),
  /** They run production's client, and the history checker judges them too. */
  workloads: S.Array(oneOf(WORKLOADS.map(({ name }) => name))),
  features: S.Array(oneOf(Object.keys(FEATURES))),
  /** The thresholds that are lowered. */
  thresholds: S.Array(oneOf(THRESHOLDS.keys())),
  voters: S.Int.pipe(S.positive()),
  observers: Natural,
  tickTimeMs: S.Int.pipe(S.positive()),
  syncLimitTicks: S.Int.pipe(S.positive()),
  sessionMs: S.Int.pipe(S.positive()),
  /** The longest one-way delay and the longest disk operation without faults. */
  networkMs: S.Positive,
  diskMs: S.Positive,
  /**
   * Whether the servers' traces are replayed through the charts, which doubles the cost of a run.
   */
  checksTraces: S.Boolean,
  /** Decides delays, and the clients' habits. */
  seed: Natural,
});
export type Schedule = typeof Schedule.Type;

/**
 * A few lines for the ensemble, and one for each step. Clients are named by their hosts, from g2
 * on.
 */
export function describeSchedule(schedule: Schedule): string[] {
  const { voters, observers, clients, mix, tickTimeMs, syncLimitTicks, sessionMs, lasting } =
    schedule;
  const listed = (title: string, items: readonly string[]) =>
    items.length > 0 ? [`${title}: ${items.join(", ")}`] : [];
  return [
    `${voters} voters, ${observers} observers, ${clients} clients with ${mix} requests; ` +
      `tickTime ${tickTimeMs}, syncLimit ${syncLimitTicks}, sessions of ${sessionMs} ms`,
    ...listed("Features", schedule.features),
    ...listed("Lowered thresholds", schedule.thresholds),
    ...listed("Workloads", schedule.workloads),
    ...schedule.steps.map(({ waitMs, until, act, client, server, holdMs, endsAt }) => {
      const wait =
        `${waitMs.toFixed(1)} ` +
        `ms${until === undefined ? "" : ` or ${until}${typeof until === "string" ? "" : " turns"}`}`;
      return (
        `  after ${wait}: ${act} (g${2 + (client % clients)}, ` +
        `${typeof server === "number" ? "s" : ""}${server}, ` +
        `${holdMs} ms${endsAt ? ` or until ${endsAt}` : ""})`
      );
    }),
    ...listed("Then", [
      ...(lasting === null ? [] : [`${lasting} stays on a minority`]),
      ...schedule.endings,
    ]),
  ];
}
