import { expect, test } from "vitest";
import { ChartHistory } from "../../common/incidents/chart-history.ts";
import type { MessageRecord } from "./exchange.ts";
import { headlineOf } from "./headline.ts";
import { NOT_ASKED, type Status, UNREACHABLE } from "./source.ts";

/**
 * A server whose clock began at `beganMs`, and the times at which it took steps of its peer chart.
 */
function source(
  server: number,
  mode: string,
  beganMs: number,
  steps: readonly (readonly [number, string, string, reason?: string])[],
  messages: readonly (readonly [number, string, number])[] = [],
) {
  const chartHistory = new ChartHistory();
  let from = "following.broadcast";
  for (const [atMs, type, to, reason] of steps) {
    chartHistory.step({
      atMs: atMs - beganMs,
      server,
      chart: "peer",
      from,
      to,
      event: { type, reason },
    });
    from = to;
  }

  const messageRecords = () =>
    messages.map(([atMs, name, peer]) => ({ atMs, name, peer, sent: false }) as MessageRecord);
  const wallMs = (ms: number): number => beganMs + ms;
  return {
    chartHistory,
    completeSinceMs: 0,
    wallMs,
    formatTime: (ms: number) => String(wallMs(ms)),
    status: { server, mode } as Status,
    problem: null,
    messageRecords,
  };
}

const LOST = [
  [5003, "LEADER_LOST", "settling"],
  [5004, "SETTLED", "looking.voting"],
] as const;
const leader = source(3, "leader", 2000, [...LOST, [5040, "NEWLEADER_ACKED", "leading.broadcast"]]);

test("if a leader transferred the leadership, it is named as the cause, whatever the servers' clocks say", () => {
  const former = source(1, "follower", 1000, [[5005, "LEADERSHIP_TRANSFERRED", "settling"]]);
  const other = source(2, "follower", 0, LOST);

  for (const sources of [
    [former, other, leader],
    [leader, other, former],
  ]) {
    expect(headlineOf(sources)).toBe(
      "Server 3 has led since 5040. " +
        "The last election took place because server 1 began to look for a leader at 5005: " +
        "it transferred the leadership, as an operator had ordered or because it was stopped.",
    );
  }
});

test("a server that started later is not named as the cause of the election", () => {
  const late = source(1, "follower", 60_000, [
    [60_100, "RECOVERED", "recovering"],
    [60_200, "RECOVERED", "looking.voting"],
  ]);
  expect(headlineOf([late, leader])).toContain(
    "because server 3 began to look for a leader at 5003: it lost its leader",
  );
});

test("a leader that was stopped is named as the cause, although it does not answer any more", () => {
  const follower = source(2, "follower", 0, LOST, [
    [900, "UPTODATE", 1],
    [1000, "UPTODATE", 4],
    [5006, "votes for 3", 4],
  ]);
  expect(headlineOf([follower, leader])).toContain(
    "The last election took place because server 4, the leader, " +
      "was stopped or stepped down at 5003.",
  );
});

test("a leader that was killed is named as the cause: before and after its restart, and on a page opened later", () => {
  const follower = source(2, "follower", 0, LOST, [
    [1000, "UPTODATE", 4],
    [5006, "votes for 3", 3],
    [5600, "votes for 4", 4],
  ]);
  const killed = "because server 4, the leader, was killed or crashed at 5003.";
  const restarted = source(4, "follower", 5500, [[5590, "RECOVERED", "looking.voting"]]);
  expect(headlineOf([follower, leader, restarted])).toContain(killed);

  const survivor = source(2, "follower", 0, LOST, [[1000, "UPTODATE", 4]]);
  const down = { ...source(4, "leader", 0, []), problem: UNREACHABLE };
  for (const former of [down, { ...down, status: null }]) {
    expect(headlineOf([survivor, leader, former])).toContain(killed);
  }

  const looking = { ...survivor, status: { server: 2, mode: null } as Status };
  expect(headlineOf([looking, down])).toBe(
    `There is no leader, so no writes are accepted. The election began ${killed}`,
  );

  // Without a word from its machine, the page does not know that its process has ended.
  expect(headlineOf([survivor, leader])).toContain(
    "server 4, the leader, lost its connections at 5003, as if",
  );
});

test("a leader that fell silent is not said to be killed", () => {
  const lost = [
    5001,
    "LEADER_LOST",
    "settling",
    "nothing heard from the leader for 4000 ms",
  ] as const;
  const follower = source(2, "follower", 0, [lost], [[900, "UPTODATE", 4]]);
  const down = { ...source(4, "leader", 0, []), problem: UNREACHABLE };
  expect(headlineOf([follower, leader, down])).toContain(
    "server 4, the leader, fell silent, and was given up at 5001: it was paused",
  );
});

test("what the servers no longer remember is not guessed", () => {
  expect(headlineOf([source(3, "leader", 0, [])])).toBe("Server 3 leads.");

  const forgetful = { ...source(1, "follower", 0, []), completeSinceMs: 9000 };
  expect(headlineOf([forgetful, leader])).toBe("Server 3 has led since 5040.");
});

test("a leader that does not answer any more is not called the leader", () => {
  const stopped = {
    ...source(1, "leader", 0, [[100, "NEWLEADER_ACKED", "leading.broadcast"]]),
    problem: "The server does not respond.",
  };
  expect(headlineOf([stopped, leader])).toMatch(/^Server 3 has led/);
  expect(headlineOf([stopped])).toBe("No server responds.");

  const notAsked = { ...stopped, status: null, problem: NOT_ASKED };
  expect(headlineOf([notAsked])).toBe("Asking the servers …");

  // Another question was answered before that for the state, or the leader may be the one that has
  // not answered yet.
  expect(headlineOf([{ ...notAsked, problem: null }])).toBe("Asking the servers …");

  const looking = { ...leader, status: { server: 3, mode: null } as Status };
  expect(headlineOf([looking, notAsked])).toBe("Asking the servers …");
  expect(headlineOf([looking, stopped])).toMatch(
    /^There is no leader, so no writes are accepted\. The election began because server 3/,
  );
});

test("the followers that a leader has lost are named", () => {
  const alone = source(3, "", 0, [[9000, "QUORUM_LOST", "settling"]]);
  const down = [1, 2].map((id) => ({ ...source(id, "follower", 0, []), problem: UNREACHABLE }));
  expect(headlineOf([...down, alone])).toContain(
    "because servers 1 and 2 were stopped, killed or crashed, " +
      "and server 3 lost its quorum at 9000.",
  );
});

test("what a silent server has said about an earlier election is no cause, and a frozen leader does not lead", () => {
  const dead = { ...source(2, "follower", 0, LOST, [[1000, "UPTODATE", 4]]), problem: UNREACHABLE };
  const started = source(1, "", 60_000, [[60_100, "RECOVERED", "looking.voting"]]);
  expect(headlineOf([dead, started])).toBe("There is no leader, so no writes are accepted.");

  const frozen = source(1, "leader", 0, [[100, "NEWLEADER_ACKED", "leading.broadcast"]]);
  expect(headlineOf([frozen, leader])).toMatch(/^Server 3 has led/);

  const follower = {
    ...source(2, "follower", 0, []),
    status: { server: 2, mode: "follower", leader: 1 } as Status,
  };
  expect(headlineOf([{ ...frozen, problem: "hangs" }, follower])).toBe(
    "Server 1 was the leader, but does not respond to this page.",
  );
});
