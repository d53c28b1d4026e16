import { expect, test } from "vitest";
import type { Effect } from "../../../common/io/inputs-and-effects.ts";
import { Timers } from "../../../common/io/timers.ts";
import {
  EARLY_LEARNERS,
  EarlyLearners,
  MAX_INTRODUCTION_BYTES,
  MAX_WAIT_MS,
} from "./early-learners.ts";

const REMOTE = { host: "127.0.0.1", port: 40_000 };

function looking() {
  const effects: Effect[] = [];
  const did: string[] = [];
  const early = new EarlyLearners({
    ports: { open: (port) => did.push(`open ${port}`), close: (port) => did.push(`close ${port}`) },
    effects: () => effects,
    timers: new Timers((id, delayMs) => did.push(`${id} ${delayMs}`)),
  });
  early.open();
  return { early, effects, did };
}

test("what a learner sends during the election is kept until the server leads", () => {
  const { early, effects, did } = looking();
  expect(early.accepted(7, REMOTE)).toBe(true);

  early.data(7, Buffer.from("in"));
  early.data(7, Buffer.from("fo"));
  expect(early.take()).toEqual([{ socket: 7, remote: REMOTE, received: Buffer.from("info") }]);
  expect(effects).toEqual([]);
  expect(did).toEqual([
    "open quorum",
    `${EARLY_LEARNERS} ${MAX_WAIT_MS}`,
    `${EARLY_LEARNERS} null`,
  ]);

  // The port stays open for the leader.
  early.close();
  expect(did).not.toContain("close quorum");
});

test("it is disconnected when another server leads, or when the election takes long", () => {
  const { early, effects, did } = looking();
  early.accepted(7, REMOTE);
  early.refuse();
  expect(effects.at(-1)).toEqual({ type: "socket.destroy", socket: 7 });
  early.accepted(8, REMOTE);
  early.close();
  expect(effects.at(-1)).toEqual({ type: "socket.destroy", socket: 8 });
  expect(did.at(-1)).toBe("close quorum");
  expect(early.accepted(9, REMOTE)).toBe(false);
  expect(early.take()).toBeNull();
});

test("a learner that has left, or that sends more than an introduction, does not wait", () => {
  const { early, effects } = looking();
  for (const socket of [7, 8, 9]) early.accepted(socket, REMOTE);
  // Nothing is paused: the end of a paused connection is not noticed.
  expect(effects).toEqual([]);
  early.closed(7);
  early.data(8, Buffer.alloc(MAX_INTRODUCTION_BYTES + 1));
  expect(effects).toEqual([{ type: "socket.destroy", socket: 8 }]);
  expect(early.take()?.map(({ socket }) => socket)).toEqual([9]);
});
