import { expect, test } from "vitest";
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
