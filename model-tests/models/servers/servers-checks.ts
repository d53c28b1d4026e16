/** MC12: the bounds that are searched. s3 leads at first; A is at s1 unless stated. */
import type { Check } from "../../checker/check.ts";
import { crash, freeze, giveUp, partition, reset, stallDisk, stallLink, stop, transfer } from "./faults.ts";
import { type ServersBounds, serversModel } from "./servers-model.ts";

const IDS = [1, 2, 3];
/** Shorter than a server keeps its clients without a leader, longer than an election. */
const SHORT_MS = 400;
/** Longer than a session timeout and than syncLimit. */
const LONG_MS = 12_000;
/** The clients' scripts end within this time if nothing fails, and so does an election with its synchronization. */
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
const atOnce = (...faults: ServersBounds["stages"][number]["faults"]) =>
  faults.map((fault) => ({ faults: [fault], withinMs: 0 }));

export const ANY_FAULT: ServersBounds = {
  name: "any fault",
  A: WRITES,
  B: { at: 2, calls: [["set /a"], ["sync", "get /a"]] },
  stages: [
    {
      withinMs: BUSY_MS,
      faults: [
        ...IDS.flatMap((id) => [crash(id, 10), crash(id, SHORT_MS), freeze(id, SHORT_MS), freeze(id, LONG_MS)]),
        ...IDS.flatMap((id) => [stallDisk(id, LONG_MS), partition([`s${id}`], LONG_MS), stop(id)]),
        ...[reset("s1", "s3"), reset("s2", "s3"), reset("A", "s1"), giveUp("A"), transfer(1), transfer(2)],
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

export const TWO_CRASHES: ServersBounds = {
  name: "two crashes",
  A: ONE_WRITE,
  B: READS,
  stages: [
    { withinMs: 6, faults: [crash(3, SHORT_MS)] },
    { withinMs: BUSY_MS, faults: [crash(1, 10), crash(2, 10), crash(2, 3000), reset("s1", "s2"), giveUp("A")] },
  ],
  goals: ["a kept connection's write is submitted again", "the next history answers a kept connection's write"],
};

/** s1 is left alone for longer than it may keep its client. */
export const LEADERLESS: ServersBounds = {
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
export const SAME_EPOCH: ServersBounds = {
  name: "same epoch",
  A: ONE_WRITE,
  B: READS,
  stages: [
    ...atOnce(stallDisk(2, 100), stallDisk(3, 100)),
    { withinMs: 120, faults: [reset("s1", "s3"), reset("A", "s1")] },
  ],
  goals: ["an unanswered write takes effect"],
};

/** Only s1 logs A's write, and the others may elect a leader without s1. */
export const TRUNCATION: ServersBounds = {
  name: "truncation",
  A: ONE_WRITE,
  B: READS,
  stages: [
    ...atOnce(stallDisk(3, 20), stallLink("s3", "s2", 20)),
    { withinMs: 6, faults: [crash(3, 10)] },
    { withinMs: BUSY_MS, faults: [freeze(1, SHORT_MS), stallLink("s1", "s2", SHORT_MS)] },
  ],
  goals: ["TRUNC"],
};

/** s1 misses writes, some of them its own client's. */
export const SNAPSHOT: ServersBounds = {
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
export const LATE_WRITE: ServersBounds = {
  name: "late write",
  A: ONE_WRITE,
  B: READS,
  stages: [
    { withinMs: 1, faults: [freeze(1, SHORT_MS), stallLink("s1", "s3", SHORT_MS)] },
    { withinMs: 2, faults: [giveUp("A")] },
    { withinMs: 12, faults: [crash(3, 10), giveUp("A")] },
  ],
  goals: ["a client moves", "an unanswered write takes effect"],
};

/** The holder of the lock is on the wrong side of a partition, while events keep coming. */
const cutOff = (at: number): ServersBounds => ({
  name: at === 3 ? "lock at the leader" : "lock at a follower",
  A: { at, calls: [["follow /a"]] },
  B: { at: 2, calls: [], repeats: ["set /a", 500] },
  lastsMs: 1100,
  stages: [
    {
      withinMs: 1100,
      faults: [
        partition(["A"], 6000),
        partition(["A"], 6000, "outgoing"),
        partition(["A", `s${at}`], LONG_MS),
        partition(["A", `s${at}`], 6000, "outgoing"),
        partition(["A", `s${at}`], 6000, "noticed"),
      ],
    },
  ],
  goals: ["the lock passes to the other client"],
});
export const LOCK_AT_FOLLOWER = cutOff(1);
export const LOCK_AT_LEADER = cutOff(3);

/** The others have elected a new leader, and the old one does not know it. */
export const DEPOSED: ServersBounds = {
  name: "deposed leader",
  A: { at: 3, calls: [["sync"]], repeats: ["sync", 150] },
  B: { at: 2, calls: [["set /a"]], repeats: ["set /a", 100] },
  stages: [{ withinMs: 4, faults: [partition(["A", "s3"], 1500, "noticed")] }],
  goals: [],
};

export const TRANSFER: ServersBounds = {
  name: "transfer",
  A: { at: 3, calls: ONE_WRITE.calls },
  B: READS,
  stages: [
    { withinMs: 1, faults: [transfer(1), stop(3)] },
    { withinMs: 30, faults: [...IDS.map((id) => crash(id, 10)), stallDisk(1, SHORT_MS)] },
  ],
  goals: ["s1 leads", "TRUNC"],
};

const reconfig = (name: string, calls: ServersBounds["B"]["calls"]): ServersBounds => ({
  name,
  config: "reconfigEnabled=true\nskipACL=yes\nstandaloneEnabled=false",
  A: { at: 1, calls: [["set /a"], ["set /a"], ["set /a"]] },
  B: { at: 2, calls },
  stages: [
    { withinMs: BUSY_MS, faults: IDS.flatMap((id) => [crash(id, 10), crash(id, SHORT_MS), stallDisk(id, SHORT_MS)]) },
  ],
  goals: ["a reconfig is committed", "the next epoch completes a reconfig"],
});
export const SHRINK = reconfig("reconfig to one", [["remove s2"], ["remove s1"]]);
const WITHOUT_LEADER = reconfig("reconfig without the leader", [["remove s3"]]);
export const OTHER_ROLE = reconfig("reconfig of a role", [["demote s1"], ["promote s1"], ["demote s1"]]);

export function serversBoundsText({ stages }: ServersBounds): string {
  return stages.map(({ faults }) => [...new Set(faults.map(({ kind }) => kind))].join("|")).join(", then ");
}

export const SERVERS_CHECKS: readonly Check[] = [
  ANY_FAULT,
  TWO_CRASHES,
  LEADERLESS,
  SAME_EPOCH,
  TRUNCATION,
  SNAPSHOT,
  LATE_WRITE,
  LOCK_AT_FOLLOWER,
  LOCK_AT_LEADER,
  DEPOSED,
  TRANSFER,
  SHRINK,
  WITHOUT_LEADER,
  OTHER_ROLE,
].map((bounds) => ({
  name: `servers/${bounds.name}`,
  bounds: serversBoundsText(bounds),
  length: "quick",
  load: async () => serversModel(bounds),
}));
