import { expect, test } from "vitest";
import { MessageLog } from "./message-log.ts";

function log(capacity = 100) {
  let now = 0;
  return new MessageLog(capacity, () => now++);
}
const EPOCH = 2 ** 32;
const names = (messages: MessageLog, after = 0): string[] =>
  messages
    .since(after)
    .messages.map(
      ({ sent, peer, name, count }) => `${sent ? "to" : "from"} ${peer}: ${name} ${count}`,
    );

test("returns what was recorded after a number of messages", () => {
  const messages = log();
  messages.record("sent", 2, "votes for 1", 5);
  messages.record("received", 2, "votes for 2", 7);
  expect(messages.since(1)).toEqual({
    written: 2,
    messages: [{ atMs: 1, sent: false, peer: 2, name: "votes for 2", zxid: 7, count: 1 }],
  });
  expect(messages.since(2).messages).toEqual([]);
});

test("a number from before a restart returns everything", () => {
  const messages = log();
  messages.record("sent", 2, "votes for 1", 5);
  expect(messages.since(9).messages).toHaveLength(1);
});

test("the oldest messages are forgotten", () => {
  const messages = log(3);
  for (let i = 0; i < 20; i++) messages.record("sent", i, "votes for 1", 0);
  const kept = messages.since(0).messages.map(({ peer }) => peer);
  expect(kept.length).toBeGreaterThanOrEqual(3);
  expect(kept.length).toBeLessThanOrEqual(6);
  expect(kept.at(-1)).toBe(19);
});

test("a link's packets are recorded until UPTODATE; txns are counted", () => {
  const messages = log();
  let ended = 0;
  const link = messages.traceUntilUpToDate(
    () => 3,
    null,
    () => ended++,
  );

  link.received("LEADERINFO", EPOCH);
  link.received("DIFF", 9);
  for (const zxid of [7, 8, 9]) {
    link.received("PROPOSAL", zxid);
    link.received("COMMIT", zxid);
  }
  link.received("PING", 9);
  link.sent("ACK", EPOCH);
  expect(ended).toBe(0);

  link.received("UPTODATE", -1);
  expect(ended).toBe(1);

  expect(names(messages)).toEqual([
    "from 3: LEADERINFO 1",
    "from 3: DIFF 1",
    "from 3: PROPOSAL 3",
    "from 3: COMMIT 3",
    "to 3: ACK 1",
    "from 3: UPTODATE 1",
  ]);
  expect(messages.since(0).messages[2]?.zxid).toBe(9);
});

test("a learner's first packet is recorded under the name that it gives", () => {
  const messages = log();
  let sid = -1;
  const seen: string[] = [];
  const next = { received: (packet: string) => void seen.push(packet), sent: () => {} };
  const link = messages.traceUntilUpToDate(
    () => sid,
    next,
    () => {},
  );

  link.received("FOLLOWERINFO", 0);
  expect(names(messages)).toEqual([]);

  sid = 2;
  link.sent("LEADERINFO", EPOCH);
  expect(names(messages)).toEqual(["from 2: FOLLOWERINFO 1", "to 2: LEADERINFO 1"]);
  expect(seen).toEqual(["FOLLOWERINFO"]);
});
