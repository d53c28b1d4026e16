import { beforeAll, describe, expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { checkTraces, type TraceSource } from "./check.ts";
import { TraceRecorder } from "./recorder.ts";
import { disk, packet, step, Tampered, txn } from "./tampering.ts";
import { RULES, type Rule, type Violation } from "./violation.ts";

/** Traces of three servers with one leader and twenty sequential writes. */
let recorded: readonly TraceSource[];

beforeAll(async () => {
  const recorder = new TraceRecorder();
  const ensemble = new ScenarioEnsemble({
    seed: 4,
    servers: 3,
    tickTimeMs: 200,
    traced: recorder.traced,
  });
  ensemble.start();

  const zk = ensemble.client();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);
  for (let i = 0; i < 20; i++) await ensemble.get(zk.create(`/n${i}`));
  await ensemble.get(zk.close());
  await ensemble.run(1000);

  recorded = recorder.sources();
});

interface Traces {
  readonly leader: Tampered;
  readonly follower: Tampered;
  readonly other: Tampered;
  /** A write in the middle of the trace. */
  readonly zxid: number;
}

function freshTraces(): Traces {
  const traces = recorded.map((source) => new Tampered(source));
  const leads = (trace: Tampered) =>
    trace.lines.some((line) => line[1] === "step" && line[5] === "leading.broadcast");
  const leader = traces.find(leads) as Tampered;
  const [follower, other] = traces.filter((trace) => trace !== leader) as [Tampered, Tampered];
  return { leader, follower, other, zxid: 2 ** 32 + 11 };
}

function verdict({ leader, follower, other }: Traces): Violation | null {
  return checkTraces([leader.source(), follower.source(), other.source()]).violation;
}

test("unchanged traces are accepted, and reading and writing them changes nothing", () => {
  expect(checkTraces(recorded)).toMatchObject({ servers: 3, lives: 3, violation: null });
  expect(verdict(freshTraces())).toBeNull();
});

/** Description of the change, the rule that must detect it, and the change itself. */
type Tampering = readonly [description: string, rule: Rule, tamper: (traces: Traces) => void];

const TAMPERINGS: readonly Tampering[] = [
  [
    "an ack that its follower never sent",
    "sent",
    ({ follower, zxid }) => {
      follower.remove(follower.find(packet("out", "ACK", zxid)));
    },
  ],
  [
    "a commit that its leader never sent",
    "sent",
    ({ leader, zxid }) => {
      leader.removeAll(packet("out", "COMMIT", zxid));
    },
  ],
  [
    "ACKEPOCH leaves before acceptedEpoch is written",
    "asked-for",
    ({ follower }) => {
      follower.move(
        follower.find(packet("out", "ACKEPOCH")),
        follower.find(disk("EPOCH_WRITTEN", "acceptedEpoch")),
      );
    },
  ],
  [
    "NEWLEADER is acknowledged before currentEpoch is written",
    "asked-for",
    ({ follower }) => {
      follower.move(
        follower.find(packet("out", "ACK", 2 ** 32)),
        follower.find(disk("EPOCH_WRITTEN", "currentEpoch")),
      );
    },
  ],
  [
    "an epoch file is never written",
    "caused",
    ({ follower }) => {
      follower.remove(follower.find(disk("EPOCH_WRITTEN", "currentEpoch")));
    },
  ],
  [
    "a learner that never introduced itself has joined",
    "caused",
    ({ leader }) => {
      const event = { type: "LEARNER_JOINED", from: 9, voter: true, acceptedEpoch: 0 };
      leader.change(leader.find(step("peer", "LEARNER_JOINED")), 4, event);
    },
  ],
  [
    "a step of recovery is missing",
    "chart-from",
    ({ follower }) => {
      follower.remove(follower.find(step("recovery", "LISTED")));
    },
  ],
  [
    "the step out of a phase is missing",
    "caused",
    ({ follower }) => {
      follower.remove(follower.find(step("peer", "HISTORY_LOGGED")));
    },
  ],
  [
    "a phase is skipped",
    "chart-step",
    ({ follower }) => {
      const at = follower.find(step("peer", "NEWLEADER"));
      follower.change(at, 5, "following.broadcast");
      follower.lines.splice(at + 1, follower.find(step("peer", "UPTODATE")) - at);
    },
  ],
  [
    "an election decided for somebody else",
    "chart-step",
    ({ follower }) => {
      const at = follower.find(step("peer", "ELECTED"));
      const [, chart, from, event] = (follower.lines[at] as readonly unknown[]).slice(1);
      follower.change(at, 5, "leading.discovery.awaitingFollowers");
      follower.change(at, 4, event);
      expect(chart).toBe("peer");
      expect(from).toBe("looking.voting");
    },
  ],
  [
    "an epoch is accepted that the leader has not named",
    "acted-on",
    ({ follower }) => {
      follower.change(follower.find(step("peer", "LEADERINFO")), 4, {
        type: "LEADERINFO",
        epoch: 2,
      });
    },
  ],
  [
    "a packet is passed over",
    "acted-on",
    ({ follower }) => {
      follower.remove(follower.find(step("peer", "NEWLEADER")));
    },
  ],
  [
    "proposals arrive before the plan",
    "acted-on",
    ({ follower, zxid }) => {
      follower.move(
        follower.find(packet("in", "PROPOSAL", zxid)),
        follower.find(packet("in", "DIFF")),
      );
    },
  ],
  [
    "a looking server logs",
    "admitted",
    ({ follower, zxid }) => {
      follower.move(follower.find(txn("log", zxid)), follower.find(step("peer", "ELECTED")));
    },
  ],
  [
    "a request is forwarded before the broadcast phase",
    "admitted",
    ({ follower }) => {
      follower.insert(follower.find(packet("in", "NEWLEADER")), "out", "leader", "REQUEST", -1);
    },
  ],
  [
    "NEWLEADER is not sent",
    "asked-for",
    ({ leader }) => {
      leader.remove(leader.find(packet("out", "NEWLEADER")));
    },
  ],
  [
    "UPTODATE is sent twice",
    "asked-for",
    ({ leader }) => {
      const at = leader.find(packet("out", "UPTODATE"));
      leader.insert(at, ...(leader.lines[at] as readonly unknown[]).slice(1));
    },
  ],
  [
    "a vote that the chart did not cast",
    "asked-for",
    ({ follower }) => {
      follower.change(
        follower.find((line) => line[1] === "vote"),
        4,
        7,
      );
    },
  ],
  [
    "an event that no state lists",
    "expected",
    ({ follower }) => {
      follower.insert(
        follower.find(packet("in", "NEWLEADER")),
        "unexpected",
        "peer",
        "looking",
        "NEWLEADER",
      );
    },
  ],
  [
    "LOG_APPENDED before the disk has answered",
    "disk-answered",
    ({ follower, zxid }) => {
      const told = follower.find(disk("LOG_APPENDED", zxid));
      const answer = follower.lines.findLastIndex(
        (line, index) => index < told && line[1] === "done",
      );
      follower.move(answer, told + 1);
    },
  ],
  [
    "a group of the log that is written and not fsynced",
    "disk-answered",
    ({ follower, zxid }) => {
      const write = follower.find((line) => line[1] === "ask", follower.find(txn("log", zxid)));
      follower.change(write, 5, false);
    },
  ],
  [
    "an epoch is told of before its file has its name",
    "disk-answered",
    ({ follower }) => {
      const written = follower.find(disk("EPOCH_WRITTEN", "acceptedEpoch"));
      const rename = follower.lines.findLastIndex(
        (line, index) => index < written && line[1] === "ask" && line[4] === "snap/acceptedEpoch",
      );
      follower.change(rename, 4, "snap/elsewhere");
      follower.change(rename, 3, "disk.write");
    },
  ],
  [
    "a line of another kind",
    "readable",
    ({ follower }) => {
      follower.insert(9, "guess", 7);
    },
  ],
];

describe("changed traces are refused", () => {
  test.each(TAMPERINGS.map(([description, rule, tamper]) => ({ description, rule, tamper })))(
    "$description: $rule",
    ({ rule, tamper }) => {
      const tampered = freshTraces();
      tamper(tampered);
      const violation = verdict(tampered);
      expect(violation).toMatchObject({ rule });
      expect(violation?.line).toBeGreaterThan(1);
      expect(violation?.found).not.toBe(violation?.expected);
    },
  );

  test("a removed line is detected by the line numbers", () => {
    const [first, ...others] = recorded as [TraceSource, ...TraceSource[]];
    const lines = [...first.lines];
    lines.splice(40, 1);
    expect(checkTraces([{ file: first.file, lines }, ...others]).violation).toEqual({
      rule: "numbered",
      file: first.file,
      line: 41,
      found: "line 42",
      expected: "line 41",
    });
  });

  test("every rule has detected at least one change", () => {
    const caught = new Set<string>(["numbered", ...TAMPERINGS.map(([, rule]) => rule)]);
    expect(Object.keys(RULES).filter((rule) => !caught.has(rule))).toEqual([]);
  });
});
