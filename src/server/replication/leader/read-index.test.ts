import { describe, expect, test } from "vitest";
import type { ServerId, Zxid } from "../../../../spec/vocabulary.ts";
import { type PingedLink, ReadIndex } from "./read-index.ts";

const at = (zxid: number) => zxid as Zxid;

function readIndex(voters: number) {
  const links: PingedLink[] = [];
  for (let sid = 2; sid <= voters; sid++) {
    links.push({ sid: sid as ServerId, pingsSent: 0, pingsAnswered: 0 });
  }

  const quorum = { voters: Array.from({ length: voters }, (_, i) => (i + 1) as ServerId) };
  const completed: string[] = [];
  const it = new ReadIndex(
    1 as ServerId,
    { quorum },
    () => links,
    (link) => {
      link.pingsSent++;
    },
  );

  return {
    it,
    links,
    completed,
    answer: (index: number, committed = 0) => {
      const link = links[index] as PingedLink;
      link.pingsAnswered++;
      it.advance(at(committed));
    },
    sync: (name: string, after = 0, committed = 0) =>
      it.awaitSync(at(after), at(committed), () => completed.push(name)),
  };
}

test("a single voter completes a sync without asking others", () => {
  const { sync, completed } = readIndex(1);
  sync("a");
  sync("b");
  expect(completed).toEqual(["a", "b"]);
});

// ZOOKEEPER-1675: a deposed leader that does not know it yet answers a sync, and the read after it
// misses a committed write.
test("a sync waits until a quorum has answered a ping that was sent after it", () => {
  const { sync, answer, completed, links } = readIndex(3);
  (links[0] as PingedLink).pingsSent = 1; // a ping sent before the sync and not answered yet
  sync("a");
  expect(completed).toEqual([]);
  answer(0);
  expect(completed).toEqual([]);
  answer(0);
  expect(completed).toEqual(["a"]);
});

test("a sync that arrives during a round waits for the next one", () => {
  const { sync, answer, completed } = readIndex(3);
  sync("a");
  sync("b");
  answer(0);
  expect(completed).toEqual(["a"]);
  answer(0);
  expect(completed).toEqual(["a", "b"]);
});

test("a sync waits for the writes before it", () => {
  const { it, sync, answer, completed } = readIndex(3);
  sync("a", 7, 5);
  answer(0, 5);
  expect(completed).toEqual([]);
  it.advance(at(7));
  expect(completed).toEqual(["a"]);
});

test("syncs complete in the order of their arrival", () => {
  const { it, sync, answer, completed } = readIndex(3);
  sync("late", 9, 5);
  sync("early", 5, 5);
  answer(0, 5);
  answer(0, 5);
  expect(completed).toEqual([]);
  it.advance(at(9));
  expect(completed).toEqual(["late", "early"]);
});

test("a learner that joins during the round counts from its next ping on", () => {
  const { it, sync, answer, completed, links } = readIndex(3);
  const [, third] = links.splice(0);
  sync("a");
  links.push(third as PingedLink);
  (third as PingedLink).pingsSent++;
  it.pinged(third as PingedLink);
  answer(0);
  expect(completed).toEqual(["a"]);
});

const WAYS_TO_WAIT = {
  sync: (it: ReadIndex, complete: () => void) => it.awaitSync(at(0), at(0), complete),
  confirmation: (it: ReadIndex, complete: () => void) => it.confirm(at(0), complete),
};
const FLEET = 10_000;

// A fleet resumes its sessions, and each client has already sent a sync, which begins as soon as
// its session is confirmed. The stack must not grow with the size of the fleet.
describe.each(Object.entries(WAYS_TO_WAIT))("a %s that leads to another", (_, wait) => {
  test.for(Object.entries(WAYS_TO_WAIT))("a fleet of them, each followed by a %s", ([, next]) => {
    const { it, answer } = readIndex(3);
    const clients = Array.from({ length: FLEET }, (_, client) => client);
    const completed: number[] = [];
    for (const client of clients) wait(it, () => next(it, () => completed.push(client)));

    for (let round = 0; round < 4; round++) answer(0);
    expect(completed).toEqual(clients);
  });

  test("a long chain of them, at a single voter", () => {
    const { it } = readIndex(1);
    let left = FLEET;
    const waitAgain = (): void => {
      left--;
      if (left > 0) wait(it, waitAgain);
    };

    waitAgain();
    expect(left).toBe(0);
  });
});

test("a commit during the completion of a sync counts for the next sync", () => {
  const { it, sync, completed } = readIndex(1);
  it.awaitSync(at(1), at(0), () => it.advance(at(2)));
  sync("later", 2);

  it.advance(at(1));
  expect(completed).toEqual(["later"]);
});
