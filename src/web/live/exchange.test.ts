import { expect, test } from "vitest";
import {
  type Arrow,
  broadcastBetween,
  exchangeOf,
  inRows,
  lastElection,
  type MessageRecord,
  type MessagesAnswer,
  recentRows,
} from "./exchange.ts";

const EPOCH = 2 ** 32;
const end = (
  self: number,
  way: "to" | "from",
  peer: number,
  name: string,
  atMs: number,
  zxid = 5,
): MessageRecord => ({
  self,
  peer,
  sent: way === "to",
  name,
  zxid,
  count: 1,
  atMs,
});
const arrowsOf = (records: readonly MessageRecord[]): readonly Arrow[] =>
  exchangeOf(records, []).arrows;
const brief = (arrows: readonly Arrow[]): string[] =>
  arrows.map(({ from, to, name, sentMs, arrivesMs, isUnconfirmed }) =>
    [
      `${from.at(-1)}→${to.at(-1)}`,
      name,
      `${sentMs}-${arrivesMs}`,
      ...(isUnconfirmed ? ["unconfirmed"] : []),
    ].join(" "),
  );

test("both ends of a message are one arrow", () => {
  const records = [
    end(1, "to", 2, "votes for 1", 10),
    end(1, "to", 2, "votes for 1", 300),
    end(2, "from", 1, "votes for 1", 12),
    end(2, "from", 1, "votes for 1", 301),
  ];
  expect(brief(arrowsOf(records))).toEqual(["1→2 votes for 1 10-12", "1→2 votes for 1 300-301"]);
});

test("the clocks of two servers are compared by their messages", () => {
  // The clock of server 2 is 40 ms ahead; each message takes 1 ms.
  const records = [
    end(1, "to", 2, "votes for 1", 10),
    end(2, "from", 1, "votes for 1", 51),
    end(2, "to", 1, "votes for 2", 52),
    end(1, "from", 2, "votes for 2", 13),
  ];

  const { arrows, marks } = exchangeOf(records, [
    { lane: "Server 2", atMs: 54, text: "broadcast" },
  ]);
  expect(brief(arrows)).toEqual(["1→2 votes for 1 10-11", "2→1 votes for 2 12-13"]);
  expect(marks).toEqual([{ lane: "Server 2", atMs: 14, text: "broadcast" }]);
});

test("a message never arrives before it was sent, whatever the clocks say", () => {
  const records = [end(1, "to", 2, "UPTODATE", 10), end(2, "from", 1, "UPTODATE", 7)];
  expect(brief(arrowsOf(records))).toEqual(["1→2 UPTODATE 10-10"]);
});

test("a message is unconfirmed if its receiver is read and does not know it", () => {
  const records = [
    end(1, "to", 2, "votes for 1", 10),
    end(1, "to", 3, "votes for 1", 10),
    end(1, "from", 3, "votes for 3", 11),
    end(2, "to", 1, "votes for 2", 900),
    end(1, "from", 2, "votes for 2", 901),
  ];
  expect(brief(arrowsOf(records))).toEqual([
    "1→2 votes for 1 10-10 unconfirmed",
    "1→3 votes for 1 10-10",
    "3→1 votes for 3 11-11",
    "2→1 votes for 2 900-901",
  ]);
});

const answer = (
  atMs: number,
  counter: number,
  unacked: number,
  requests: number,
): MessagesAnswer => ({
  server: 1,
  monotonic_ms: atMs,
  messages_written: 0,
  messages: [],
  last_proposed: EPOCH + counter,
  last_committed: EPOCH + counter - unacked,
  learners: [
    { id: 2, kind: "participant", unacked_txns: unacked, requests },
    { id: 3, kind: "observer", unacked_txns: 0, requests: 0 },
  ],
});

test("proposals, acks and commits between two answers of the leader are counted", () => {
  const arrows = broadcastBetween(
    answer(1000, 10, 0, 3),
    answer(2000, 10_010, 10, 8),
    (atMs) => atMs,
  );

  expect(
    arrows.map(
      ({ from, to, name, detail }) => `${from.at(-1)}→${to.at(-1)} ${name} ${detail ?? ""}`,
    ),
  ).toEqual([
    "2→1 REQUEST ×5 ",
    "1→2 PROPOSAL ×10,000 0x10000271a",
    "2→1 ACK ×9,990 0x100002710",
    "1→2 COMMIT ×9,990 0x100002710",
    "1→3 INFORM ×9,990 0x100002710",
  ]);

  for (const { sentMs } of arrows) {
    expect(sentMs).toBeGreaterThan(1000);
    expect(sentMs).toBeLessThan(2000);
  }

  expect(broadcastBetween(answer(1000, 10, 0, 3), answer(2000, 10, 0, 3), (atMs) => atMs)).toEqual(
    [],
  );
});

test("after a failover, only the commits of the new epoch are counted", () => {
  const namesBetween = (before: MessagesAnswer, after: MessagesAnswer): string[] =>
    broadcastBetween(before, after, (atMs) => atMs).map(({ name }) => name);

  // A new leader has proposed nothing, and its last txn is of the epoch before.
  const elected = { ...answer(1000, 7, 0, 0), last_proposed: 2 * EPOCH };
  const proposing = { ...answer(2000, EPOCH + 3, 3, 0), last_committed: EPOCH + 7 };
  const committing = answer(3000, EPOCH + 3, 0, 0);

  expect(namesBetween(elected, proposing)).toEqual(["PROPOSAL ×3"]);
  expect(namesBetween(proposing, committing)).toEqual(["ACK ×3", "COMMIT ×3", "INFORM ×3"]);
  expect(namesBetween(answer(500, 7, 0, 0), committing)).toEqual([]);
});

test("the last election reaches from the votes to the end of the synchronization", () => {
  const records = [
    end(1, "from", 2, "LEADERINFO", 48_000, EPOCH),
    end(1, "to", 3, "votes for 1", 50_000),
    end(1, "from", 3, "votes for 3", 50_003),
    end(1, "from", 3, "LEADERINFO", 50_004, 2 * EPOCH),
    end(1, "from", 3, "UPTODATE", 50_020, -1),
    // A server that joins later.
    end(1, "from", 2, "votes for 2", 55_000),
    end(3, "to", 2, "LEADERINFO", 55_010, 2 * EPOCH),
  ];
  const marks = [
    { lane: "Server 1", atMs: 50_021, text: "broadcast" },
    { lane: "Server 1", atMs: 48_001, text: "broadcast" },
  ];

  const election = lastElection(arrowsOf(records), marks);
  expect(election).toMatchObject({
    epoch: 2,
    fromMs: 50_000,
    toMs: 50_020,
    marks: [{ atMs: 50_021 }],
  });
  expect(election?.messages.map(({ name }) => name)).toEqual([
    "votes for 1",
    "votes for 3",
    "LEADERINFO",
    "UPTODATE",
  ]);

  expect(lastElection([], marks)).toBeNull();
});

test("the last election keeps its votes if a follower's clock puts its answers before the leader's question", () => {
  const records = [
    end(1, "to", 3, "votes for 3", 10),
    end(1, "to", 3, "ACKEPOCH", 11),
    end(1, "to", 3, "ACK", 12, EPOCH),
    end(3, "to", 1, "LEADERINFO", 13, EPOCH),
  ];
  expect(lastElection(arrowsOf(records), [])?.messages).toHaveLength(4);
});

test("in rows, a server receives, enters its state and then sends, each at its own height", () => {
  const records = [
    end(2, "to", 1, "LEADERINFO", 5, EPOCH),
    end(1, "from", 2, "LEADERINFO", 6, EPOCH),
    end(1, "to", 2, "ACK", 10, EPOCH),
    end(2, "from", 1, "ACK", 11, EPOCH),
    end(2, "to", 1, "UPTODATE", 11),
    end(1, "from", 2, "UPTODATE", 12),
  ];
  const mark = { lane: "Server 2", atMs: 11, text: "broadcast" };
  const { messages, marks, ticks, count } = inRows(lastElection(arrowsOf(records), [mark])!);

  expect(messages.map(({ name, sentMs, arrivesMs }) => [name, sentMs, arrivesMs])).toEqual([
    ["LEADERINFO", 0, 1],
    ["ACK", 2, 3],
    ["UPTODATE", 5, 6],
  ]);
  expect(marks[0]?.atMs).toBe(4);
  expect(count).toBe(7);
  expect(ticks.map(({ atMs }) => atMs)).toEqual([0, 1, 2, 3, 6]);
});

test("in rows, a message of which only one end is known arrives after it was sent", () => {
  const election = lastElection(arrowsOf([end(1, "from", 2, "LEADERINFO", 20, EPOCH)]), []);
  expect(inRows(election!).messages).toMatchObject([{ sentMs: 0, arrivesMs: 1 }]);
});

test("each recent message has a row of its own, however fast a handshake is", () => {
  const arrows = arrowsOf([
    end(1, "to", 2, "votes for 2", 10),
    end(1, "to", 2, "FOLLOWERINFO", 5000),
    end(2, "to", 1, "LEADERINFO", 5000),
    end(1, "to", 2, "ACKEPOCH", 5001),
  ]);
  const mark = { lane: "Server 1", atMs: 5000, text: "discovery" };

  expect(recentRows(arrows, [mark], 1000, String)).toMatchObject({
    marks: [{ atMs: 0 }],
    messages: [1, 2, 3].map((row) => ({ sentMs: row, arrivesMs: row })),
    ticks: [
      { atMs: 0, text: "5000" },
      { atMs: 3, text: "5001" },
    ],
  });
});
