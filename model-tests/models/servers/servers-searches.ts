/**
 * The searches `servers/…`: scripts for races that the simulator finds late or cannot produce.
 *
 * Each runs whole servers, s1 to s3, of which s3 leads at first. Client A holds /lock, and client B
 * waits for it; `at` is a client's first server, and `calls` are its batches of requests. Each of
 * the `stages` adds one of its faults at every point within its time (see servers-model.ts).
 */
import type { Search } from "../../model-checker/search.ts";
import {
  crash,
  freeze,
  giveUp,
  lateConnection,
  partition,
  reset,
  stallDisk,
  stallElectionLink,
  stallLink,
  stallQuorumLink,
  stop,
  transfer,
} from "./faults.ts";
import type { Call } from "./scripted-client.ts";
import { type ServersBounds, serversModel } from "./servers-model.ts";

const IDS = [1, 2, 3];

/** Shorter than a server keeps its clients without a leader, longer than an election. */
const SHORT_MS = 400;

/** Longer than a session timeout and than syncLimit. */
const LONG_MS = 12_000;

/**
 * The clients' scripts end within this time if nothing fails, and so does an election with its
 * synchronization.
 */
const BUSY_MS = 40;

const WRITES = {
  at: 1,
  calls: [
    ["set /a", "set /a", "get /a"],
    ["sync", "set /a"],
  ],
} as const;
const ONE_WRITE = { at: 1, calls: [["set /a"], ["get /a", "set /a"]] } as const;
const READS = { at: 2, calls: [["get /a"]] } as const;

/** Stages that inject these faults one after the other, without any time between them. */
const atOnce = (...faults: ServersBounds["stages"][number]["faults"]) =>
  faults.map((fault) => ({ faults: [fault], withinMs: 0 }));

/**
 * As beside Apache's servers. Heartbeats hide some faults, because they replace a leader early and
 * decide elections.
 */
const withoutHeartbeats = (bounds: ServersBounds): ServersBounds => ({
  ...bounds,
  name: `${bounds.name}, no heartbeats`,
  config: `${bounds.config ?? ""}\nzoetrope.suspectAfter=0`,
});

export const ANY_FAULT: ServersBounds = {
  name: "any fault",
  A: WRITES,
  B: { at: 2, calls: [["set /a"], ["sync", "get /a"]] },
  stages: [
    {
      withinMs: BUSY_MS,
      faults: [
        ...IDS.flatMap((id) => [
          crash(id, 10),
          crash(id, SHORT_MS),
          freeze(id, SHORT_MS),
          freeze(id, LONG_MS),
        ]),
        ...IDS.flatMap((id) => [stallDisk(id, LONG_MS), partition([`s${id}`], LONG_MS), stop(id)]),
        reset("s1", "s3"),
        reset("s2", "s3"),
        reset("A", "s1"),
        giveUp("A"),
        transfer(1),
        transfer(2),
      ],
    },
  ],
  goals: [
    "DIFF",
    "a kept connection's write is submitted again",
    "the next history answers a kept connection's write",
    "a client moves",
    "an unanswered write takes effect",
    "s1 leads",
  ],
};

/** s1 is left alone for longer than it may keep its client. */
const LEADERLESS: ServersBounds = {
  name: "no quorum",
  A: ONE_WRITE,
  B: READS,
  stages: [
    ...atOnce(crash(2, 2500)),
    { withinMs: BUSY_MS, faults: [crash(3, 2500), partition(["s3"], 2500, "noticed")] },
  ],
  goals: ["a client moves"],
};

/** s1 loses its leader and finds it again, while A's write is not committed. */
const SAME_EPOCH: ServersBounds = {
  name: "same epoch",
  A: ONE_WRITE,
  B: READS,
  stages: [
    ...atOnce(stallDisk(2, 100), stallDisk(3, 100)),
    { withinMs: 120, faults: [reset("s1", "s3"), reset("A", "s1")] },
  ],
  goals: ["an unanswered write takes effect"],
};

/** s1 misses writes, some of them its own client's. */
const SNAPSHOT: ServersBounds = {
  name: "snapshot",
  config: "commitLogCount=1",
  snapshots: true,
  A: { at: 1, calls: [["get /a"], ["set /a"]] },
  B: {
    at: 2,
    calls: [
      ["set /a", "set /a", "set /a"],
      ["set /a", "set /a"],
    ],
  },
  stages: [
    { withinMs: 3, faults: [stallLink("s3", "s1", SHORT_MS)] },
    { withinMs: BUSY_MS, faults: [crash(3, 10), reset("s1", "s3")] },
  ],
  goals: ["SNAP"],
};

/** A's write is held up at its old server or behind it, while A goes on elsewhere. */
const LATE_WRITE: ServersBounds = {
  name: "late write",
  A: ONE_WRITE,
  B: READS,
  stages: [
    {
      withinMs: 1,
      faults: [freeze(1, SHORT_MS), stallLink("s1", "s3", SHORT_MS)],
    },
    { withinMs: 2, faults: [giveUp("A")] },
    { withinMs: 12, faults: [crash(3, 10), giveUp("A")] },
  ],
  goals: ["a client moves", "an unanswered write takes effect"],
};

/**
 * A's write reaches its first server after that has applied the move, and found the connection
 * idle.
 */
const IDLE_CONNECTION: ServersBounds = {
  name: "idle connection",
  A: ONE_WRITE,
  B: READS,
  stages: [{ withinMs: 6, faults: [lateConnection("A", "current", 2500)] }],
  goals: ["a client moves"],
};

/**
 * The suspicion chart with the election: the leader freezes, and a follower is slow at any point of
 * what follows.
 */
const FROZEN_LEADER: ServersBounds = {
  name: "frozen leader",
  A: ONE_WRITE,
  B: READS,
  leader: { replacedWithinMs: 2000 },
  stages: [
    ...atOnce(freeze(3, 2100)),
    {
      withinMs: 700,
      faults: [freeze(1, SHORT_MS), freeze(2, SHORT_MS), stallLink("s2", "s1", SHORT_MS)],
    },
  ],
  goals: [],
};

/** One follower misses the leader, while something else is slow. */
const FALSE_ALARM: ServersBounds = {
  name: "false alarm",
  A: ONE_WRITE,
  B: READS,
  leader: "stays",
  stages: [
    ...atOnce(stallLink("s3", "s1", 1500)),
    { withinMs: 700, faults: [freeze(2, 1500), freeze(3, 300), stallDisk(3, 3000)] },
  ],
  goals: [],
};

/** With the default `suspectAfter`, the leader fails at any point between two heartbeats. */
const PATIENT_FAILOVER: ServersBounds = {
  name: "failover by default",
  config: "zoetrope.suspectAfter=2000",
  A: { at: 1, calls: [], repeats: ["set /a", 300] },
  B: READS,
  lastsMs: 600,
  leader: { replacedWithinMs: 3000 },
  stages: [{ withinMs: 600, faults: [freeze(3, 3100), partition(["s3"], 3100, "outgoing")] }],
  goals: [],
};

/** Only the election connections of the leader fail. */
const SILENT_ELECTION_PORT: ServersBounds = {
  name: "silent election port",
  A: { at: 3, calls: [] },
  B: { at: 3, calls: [] },
  leader: "stays",
  stages: [
    ...atOnce(stallElectionLink("s3", "s1", 2000), stallElectionLink("s3", "s2", 2000)),
    { withinMs: 700, faults: [reset("s1", "s2"), freeze(3, 300)] },
  ],
  goals: [],
};

/**
 * The leader is cut off from its followers, and goes on answering B, which owns no node. One of the
 * followers may leave it for another reason than suspicion, and may still be the next leader.
 */
const READER_AT_OLD_LEADER: ServersBounds = {
  name: "reader at the old leader",
  config: "syncLimit=8",
  keepsSessions: true,
  A: { at: 1, calls: [] },
  B: { at: 3, calls: [] },
  stages: [
    ...["s1", "s2"].flatMap((follower) =>
      atOnce(stallLink("s3", follower, LONG_MS), stallLink(follower, "s3", LONG_MS)),
    ),
    { withinMs: 300, faults: [crash(1, 10), crash(2, 10), freeze(1, SHORT_MS)] },
  ],
  goals: ["a client moves"],
};

/** The client is answered before its move is committed, while its old write is still under way. */
const EARLY_ANSWER: ServersBounds = {
  name: "early answer",
  A: ONE_WRITE,
  B: READS,
  stages: [
    ...atOnce(stallDisk(2, 300), stallDisk(3, 300)),
    { withinMs: 1, faults: [freeze(1, 900)] },
    ...atOnce(giveUp("A")),
    { withinMs: 310, faults: [crash(3, 10), crash(2, 10), reset("s2", "s3"), giveUp("A")] },
  ],
  goals: ["a client moves", "an unanswered write takes effect"],
};

/** The holder of the lock is on the wrong side of a partition, while events keep coming. */
const LOCK_AT_FOLLOWER: ServersBounds = {
  name: "lock at a follower",
  A: { at: 1, calls: [["follow /a"]] },
  B: { at: 2, calls: [], repeats: ["set /a", 500] },
  lastsMs: 1100,
  stages: [
    {
      withinMs: 1100,
      faults: [
        partition(["A"], 6000),
        partition(["A"], 6000, "outgoing"),
        partition(["A", "s1"], LONG_MS),
        partition(["A", "s1"], 6000, "outgoing"),
        partition(["A", "s1"], 6000, "noticed"),
      ],
    },
  ],
  goals: ["the lock passes to the other client"],
};

const TRANSFER: ServersBounds = {
  name: "transfer",
  A: { at: 3, calls: ONE_WRITE.calls },
  B: READS,
  stages: [
    { withinMs: 1, faults: [transfer(1), stop(3)] },
    { withinMs: 30, faults: [...IDS.map((id) => crash(id, 10)), stallDisk(1, SHORT_MS)] },
  ],
  // A successor that misses the election loses its extra txn with the next leader's snapshot.
  goals: ["s1 leads", "SNAP"],
};

const RECONFIGS = "reconfigEnabled=true\nskipACL=yes\nstandaloneEnabled=false";

const reconfig = (name: string, calls: ServersBounds["B"]["calls"]): ServersBounds => ({
  name,
  config: RECONFIGS,
  A: { at: 1, calls: [["set /a"], ["set /a"], ["set /a"]] },
  B: { at: 2, calls },
  stages: [
    {
      withinMs: BUSY_MS,
      faults: [
        ...IDS.flatMap((id) => [crash(id, 10), crash(id, SHORT_MS), stallDisk(id, SHORT_MS)]),
        giveUp("A"),
      ],
    },
  ],
  goals: ["a reconfig is committed", "the next epoch completes a reconfig"],
});
const WITHOUT_LEADER = reconfig("reconfig without the leader", [["remove s3"]]);
const OTHER_ROLE = reconfig("reconfig of a role", [["demote s1"], ["promote s1"], ["demote s1"]]);

/** The old configuration has no quorum without a server that becomes an observer. */
const demotion = (name: string, call: Call, ...downMs: number[]): ServersBounds => ({
  ...reconfig(name, [[call]]),
  stages: [{ withinMs: BUSY_MS, faults: IDS.flatMap((id) => downMs.map((ms) => crash(id, ms))) }],
});
const FOLLOWERS_DEMOTED = demotion("reconfig demotes followers", "demote s1 and s2", 10);
const DEMOTED_WITHOUT_HEARTBEATS = withoutHeartbeats(FOLLOWERS_DEMOTED);
const LEADER_DEMOTED = demotion("reconfig demotes the leader", "demote s2 and s3", 10, SHORT_MS);

const REMOVED_LEADER_TRANSFERS: ServersBounds = {
  ...WITHOUT_LEADER,
  name: "reconfig and transfer",
  stages: [{ withinMs: BUSY_MS, faults: [transfer(1), stop(3)] }],
  goals: ["a reconfig is committed", "s1 leads"],
};

/** A moves while the leader may propose nothing more, and its last server still has its write. */
const MOVE_AT_REMOVED_LEADER: ServersBounds = {
  ...WITHOUT_LEADER,
  name: "reconfig and move",
  A: { at: 1, calls: [["get /a"], ["get /a"], ["set /a"], ["get /a"], ["get /a"]] },
  stages: [{ withinMs: 8, faults: [giveUp("A")] }],
  goals: ["a reconfig is committed", "a client moves"],
};

const IDLE = { at: 2, calls: [] } as const;
const TWO_WRITES = [["set /a"], ["set /a"]] as const;
/**
 * The first read is lost with its connection, so the write is sent right behind the next
 * ConnectRequest.
 */
const EAGER = {
  at: 1,
  habit: "eager",
  calls: [["get /a"], ["set /a"], ["get /a", "set /a"]],
} as const;
const NO_COMMITS = atOnce(stallDisk(2, SHORT_MS), stallDisk(3, SHORT_MS));
/** A's first request has arrived at its server. */
const A_LEAVES = { fromMs: 1, withinMs: 1, faults: [giveUp("A")] };

/** A moves while the leader holds requests back for a transfer. */
const MOVE_IN_TRANSFER: ServersBounds = {
  name: "move during a transfer",
  A: ONE_WRITE,
  B: READS,
  stages: [
    ...atOnce(freeze(1, 900)),
    A_LEAVES,
    ...atOnce(stallDisk(2, 100)),
    { withinMs: 30, faults: [transfer(2)] },
  ],
  goals: ["a client moves"],
};

/** C asks for a session, which waits for a quorum. */
const NEW_SESSION: ServersBounds = {
  name: "new session",
  A: IDLE,
  B: IDLE,
  C: { at: 1, afterMs: 0, calls: [["set /a"]] },
  stages: [...NO_COMMITS, { withinMs: 8, faults: [reset("s1", "s3"), crash(3, 10)] }],
  goals: [],
};

/** s2 finds A's ConnectRequest, with a write behind it, when A has long gone on elsewhere. */
const LATE_CONNECTION: ServersBounds = {
  name: "late connection",
  A: EAGER,
  B: { at: 3, calls: [] },
  stages: [
    { withinMs: 0, faults: [lateConnection("A", "next", 1500), lateConnection("A", "next", 1)] },
    ...atOnce(giveUp("A")),
    { withinMs: BUSY_MS, faults: [freeze(2, 1500), crash(3, 10)] },
  ],
  goals: ["a client moves"],
};

/** s1 and its observer hear their clients, but not the leader. */
const CUT_OFF: ServersBounds = {
  name: "server cut off",
  observer: "at s1",
  A: { at: 4, next: [3], calls: [] },
  B: { at: 1, next: [3], calls: [] },
  lastsMs: 4500,
  stages: [{ withinMs: 1100, faults: [stallLink("s3", "s1", 4500), stallLink("s4", "s1", 4500)] }],
  goals: ["a client moves"],
};

// ---- observers

/** s1 waits for the answers to its own sync and to its observer's, between which C has written. */
const OBSERVERS_SYNC: ServersBounds = {
  name: "sync of an observer",
  observer: "at s1",
  A: { at: 4, calls: [], repeats: ["sync", 100] },
  B: { at: 1, calls: [["sync"]] },
  C: { at: 3, afterMs: 10, calls: [["set /a"]] },
  lastsMs: 20,
  stages: [{ withinMs: 6, faults: [stallLink("s3", "s1", SHORT_MS)] }],
  goals: ["the observer learns from a follower"],
};

/**
 * A's write is held up while A moves between the observer and its master, which are one server to
 * the leader.
 */
const LATE_AT_OBSERVER: ServersBounds = {
  name: "late write of an observer",
  observer: "at s1",
  A: { ...ONE_WRITE, at: 4, next: [1, 2] },
  B: READS,
  stages: [
    { withinMs: 1, faults: [freeze(4, SHORT_MS), stallLink("s4", "s1", SHORT_MS)] },
    { withinMs: 2, faults: [giveUp("A")] },
  ],
  goals: ["the observer learns from a follower", "a client moves"],
};

const NEW_MASTER: ServersBounds = {
  name: "new master",
  observer: "leaving the leader",
  A: { at: 4, calls: [["set /a"], ["set /a", "sync"], ["set /a"]] },
  B: { at: 4, calls: [["get /a"], ["set /a"], ["set /a"]] },
  stages: [
    ...atOnce(stallDisk(2, 100), stallDisk(3, 100)),
    { withinMs: 110, faults: [crash(3, 10), reset("s4", "s3"), stallLink("s4", "s3", 5500)] },
  ],
  goals: ["the observer changes its master"],
};

// ---- local sessions: A's is upgraded by its lock, if that is allowed

const LOCAL_SESSIONS = "localSessionsEnabled=true";
const UPGRADES = `${LOCAL_SESSIONS}\nlocalSessionsUpgradingEnabled=true`;

/** B's session has no moves. B comes back while its write waits for a quorum. */
const LOCAL: ServersBounds = {
  name: "local session",
  config: LOCAL_SESSIONS,
  A: IDLE,
  B: { ...ONE_WRITE, next: [1, 1], habit: "renumbers" },
  stages: [
    ...NO_COMMITS,
    { withinMs: 6, faults: [reset("B", "s1"), giveUp("B"), reset("s1", "s3"), crash(3, 10)] },
  ],
  goals: ["a local session is resumed"],
};

/** B's write waits at the observer's last master, while the observer goes on with another. */
const LOCAL_AT_OBSERVER: ServersBounds = {
  name: "local session at an observer",
  config: UPGRADES,
  observer: "at s1",
  A: IDLE,
  B: { ...ONE_WRITE, at: 4, next: [4, 4], repeats: ["get /a", 50] },
  stages: [
    ...atOnce(stallLink("s1", "s3", 3500)),
    { withinMs: 6, faults: [reset("s4", "s1"), giveUp("B")] },
    ...atOnce(stallLink("s4", "s2", 2100)),
  ],
  goals: ["a local session is resumed", "the observer changes its master"],
};

/** The reads delay the first write until the other client's reconfig has been proposed. */
const LATE_WRITES = [["get /a"], ["get /a"], ...TWO_WRITES, ...TWO_WRITES] as const;

/**
 * B's write is on its way to the leader, while B's server becomes an observer. That finds its
 * master only after it has disconnected its clients.
 */
const LOCAL_AND_SLOW_DEMOTION: ServersBounds = {
  name: "local session and slow demotion",
  config: `${LOCAL_SESSIONS}\n${RECONFIGS}`,
  observer: "at s1",
  A: { at: 2, calls: [["demote s1"]] },
  B: { at: 1, next: [1, 1], calls: LATE_WRITES },
  stages: [
    ...atOnce(stallQuorumLink("s1", "s3", 3500)),
    { withinMs: BUSY_MS, faults: [stallLink("s2", "s1", 2200)] },
  ],
  goals: ["a reconfig is committed"],
};

/**
 * B gives up its connection to the master s1, and asks the observer for its local session. The
 * leader refuses that. Two writes of the old connection reach s1 late. The first is passed on
 * before the refusal has come back, and the second after it, because it waits for a sync.
 */
const LOCAL_AT_MASTER: ServersBounds = {
  name: "local session at a master",
  config: LOCAL_SESSIONS,
  observer: "at s1",
  A: IDLE,
  B: { at: 1, next: [4, 1], calls: [["get /a"], ["set /a", "sync", "set /a"]] },
  stages: [
    { withinMs: 1, faults: [lateConnection("B", "current", 2200)] },
    { fromMs: 1950, withinMs: 2050, faults: [stallLink("s1", "s3", SHORT_MS)] },
  ],
  goals: ["the observer learns from a follower"],
};

/** Two connections of B's session reach s1 in the wrong order. */
const LATE_LOCAL: ServersBounds = {
  name: "late local connection",
  config: UPGRADES,
  A: { at: 3, calls: [] },
  B: { ...EAGER, next: [1, 1] },
  lastsMs: 4500,
  stages: [...atOnce(lateConnection("B", "next", 1500)), { withinMs: 6, faults: [giveUp("B")] }],
  goals: ["a local session is resumed"],
};

/** s1 learns late of the upgrade of B's session, perhaps from a snapshot. */
const UPGRADE: ServersBounds = {
  name: "upgrade",
  config: `${UPGRADES}\ncommitLogCount=1`,
  snapshots: true,
  A: IDLE,
  B: { at: 1, next: [1, 2], calls: [["take /b", "set /a", "set /a"], ["get /a"], ["take /b"]] },
  stages: [
    { withinMs: 1, faults: [stallLink("s3", "s1", SHORT_MS)] },
    { withinMs: 8, faults: [crash(3, 10), reset("s1", "s3"), giveUp("B")] },
  ],
  goals: ["a local session is upgraded", "SNAP"],
};

/**
 * A transfer of the leadership waits for the stalled disk of s2, so the leader holds the upgrade of
 * B's session back. Meanwhile s1 reconnects to the leader, and treats the session as local again.
 * Then s1 loses its link a second time, and gets the upgrade in a snapshot.
 */
const HELD_UPGRADE: ServersBounds = {
  ...UPGRADE,
  name: "held upgrade",
  A: { at: 3, calls: [["set /a"], ["set /a", "set /a", "set /a"]] },
  B: { at: 1, next: [1, 1, 1, 1], calls: [["get /a"], ["take /b"], ["get /a"], ["take /b"]] },
  stages: [
    ...atOnce(stallDisk(2, 1200)),
    { fromMs: 1, withinMs: 1, faults: [transfer(2)] },
    { fromMs: 2, withinMs: 3, faults: [reset("s1", "s3")] },
    { fromMs: 12, withinMs: BUSY_MS, faults: [stallLink("s3", "s1", 1400)] },
    ...atOnce(reset("s1", "s3")),
  ],
};

// ---- read-only mode

const READ_ONLY_MODE = "readonlymode.enabled=true";
const READER = { at: 1, next: [], calls: [["get /a", "delete /none", "sync"]] } as const;

/**
 * Only s1 logs A's write, and is then left alone, perhaps after it has begun to lead with that
 * write.
 */
const READ_ONLY: ServersBounds = {
  name: "read-only",
  config: READ_ONLY_MODE,
  A: { at: 1, calls: [["set /a"]] },
  B: IDLE,
  C: { ...READER, afterMs: 8000 },
  lastsMs: 8100,
  stages: [
    ...atOnce(stallDisk(3, 20), stallLink("s3", "s2", 20)),
    { fromMs: 3, withinMs: 3, faults: [crash(3, 9000)] },
    { withinMs: BUSY_MS, faults: [crash(2, 9000)] },
  ],
  goals: ["a client reads without a leader"],
};

/** The others go on writing. */
const READ_ONLY_MINORITY: ServersBounds = {
  name: "read-only minority",
  config: READ_ONLY_MODE,
  A: ONE_WRITE,
  B: { at: 2, calls: [], repeats: ["set /a", 1000] },
  C: { ...READER, afterMs: 8000 },
  lastsMs: 8100,
  stages: [{ withinMs: 6, faults: [partition(["s1", "C"], 9000)] }],
  goals: ["a client reads without a leader"],
};

// ---- Apache's leader, which confirms a session at once and records no move

/** A comes back while its write waits for a quorum, and its next write has the same xid. */
const SAME_XID: ServersBounds = {
  name: "Apache, same xid",
  apacheEpoch: 1,
  A: { at: 1, next: [1, 1], habit: "renumbers", calls: TWO_WRITES },
  B: IDLE,
  stages: [
    ...NO_COMMITS,
    { withinMs: 6, faults: [reset("A", "s1"), giveUp("A"), reset("s1", "s3")] },
  ],
  goals: ["an unanswered write takes effect"],
};

/** A moves while its write waits for a quorum. */
const APACHE_MOVE: ServersBounds = {
  name: "Apache, slow move",
  apacheEpoch: 1,
  A: { at: 1, calls: TWO_WRITES },
  B: IDLE,
  stages: [...NO_COMMITS, { fromMs: 2, withinMs: 6, faults: [giveUp("A")] }],
  goals: ["a client moves", "an unanswered write takes effect"],
};

const APACHE_LOCAL: ServersBounds = {
  ...LOCAL,
  name: "Apache, local session",
  apacheEpoch: 1,
  stages: [...NO_COMMITS, { withinMs: 6, faults: [reset("B", "s1"), giveUp("B")] }],
};

const APACHE_LOCAL_AT_MASTER: ServersBounds = {
  ...LOCAL_AT_MASTER,
  name: "Apache, local session at a master",
  apacheEpoch: 1,
};

/** A leaves the frozen s1, and cannot reach the next leader before s1 does. */
const AFTER_APACHE: ServersBounds = {
  name: "Apache, next epoch",
  apacheEpoch: 1,
  A: ONE_WRITE,
  B: READS,
  stages: [
    ...atOnce(freeze(1, SHORT_MS)),
    A_LEAVES,
    { withinMs: BUSY_MS, faults: [partition(["A"], 1000)] },
    ...atOnce(crash(3, 10)),
  ],
  goals: ["a client moves"],
};

/** The same, but s1 sleeps through the whole epoch of Apache's leader. */
const MISSED_EPOCH: ServersBounds = {
  name: "Apache, missed epoch",
  apacheEpoch: 2,
  A: ONE_WRITE,
  B: READS,
  stages: [
    ...atOnce(freeze(1, 900)),
    A_LEAVES,
    ...atOnce(crash(3, 10)),
    { fromMs: 200, withinMs: SHORT_MS, faults: [partition(["A"], 1000)] },
    ...atOnce(crash(3, 10)),
  ],
  goals: ["a client moves"],
};

const APACHES_OBSERVER: ServersBounds = {
  ...LATE_AT_OBSERVER,
  name: "Apache, observer",
  apacheEpoch: 1,
};

/** A moves from the master to its observer, and its write reaches the master afterwards. */
const APACHES_FOLLOWER: ServersBounds = {
  ...APACHES_OBSERVER,
  name: "Apache, move to an observer",
  A: { ...ONE_WRITE, next: [4, 2] },
  stages: [{ withinMs: 6, faults: [lateConnection("A", "current", 2500)] }],
};

/** The frozen observer wakes up among Apache's servers, and A has moved to its master. */
const APACHE_MASTER: ServersBounds = {
  ...LATE_AT_OBSERVER,
  name: "Apache, master",
  apacheEpoch: 2,
  apacheMasters: true,
  stages: [
    ...atOnce(freeze(4, 900)),
    { ...A_LEAVES, faults: [crash(3, 3000)] },
    { fromMs: 200, withinMs: 600, faults: [giveUp("A")] },
  ],
};

function serversBoundsText({ stages }: ServersBounds): string {
  return stages
    .map(({ faults }) => [...new Set(faults.map(({ kind }) => kind))].join("|"))
    .join(", then ");
}

export const SERVERS_SEARCHES: readonly Search[] = [
  ANY_FAULT,
  LEADERLESS,
  SAME_EPOCH,
  SNAPSHOT,
  LATE_WRITE,
  LOCK_AT_FOLLOWER,
  TRANSFER,
  OTHER_ROLE,
  DEMOTED_WITHOUT_HEARTBEATS,
  LEADER_DEMOTED,
  REMOVED_LEADER_TRANSFERS,
  MOVE_AT_REMOVED_LEADER,
  MOVE_IN_TRANSFER,
  NEW_SESSION,
  LATE_CONNECTION,
  CUT_OFF,
  OBSERVERS_SYNC,
  NEW_MASTER,
  LOCAL,
  LOCAL_AT_OBSERVER,
  LOCAL_AND_SLOW_DEMOTION,
  LOCAL_AT_MASTER,
  LATE_LOCAL,
  UPGRADE,
  HELD_UPGRADE,
  READ_ONLY,
  READ_ONLY_MINORITY,
  SAME_XID,
  APACHE_MOVE,
  APACHE_LOCAL,
  APACHE_LOCAL_AT_MASTER,
  AFTER_APACHE,
  MISSED_EPOCH,
  APACHES_OBSERVER,
  APACHES_FOLLOWER,
  APACHE_MASTER,
  FROZEN_LEADER,
  FALSE_ALARM,
  PATIENT_FAILOVER,
  SILENT_ELECTION_PORT,
  READER_AT_OLD_LEADER,
  EARLY_ANSWER,
  IDLE_CONNECTION,
].map((bounds) => ({
  name: `servers/${bounds.name}`,
  bounds: serversBoundsText(bounds),
  length: "quick",
  load: async () => serversModel(bounds),
}));
