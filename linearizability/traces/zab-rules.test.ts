import { expect, test } from "vitest";
import { type Epoch, makeZxid, NO_ZXID, type ServerId } from "../../spec/vocabulary.ts";
import { LogPosition } from "./log-position.ts";
import type { Refuse } from "./violation.ts";
import { ZabRules } from "./zab-rules.ts";

const LAST = makeZxid(2 as Epoch, 7);

/** The rules for a server that has promised epoch 3, and still has the history of epoch 2. */
function interruptedFollower(): ZabRules {
  const refuse: Refuse = (rule, found, expected) => {
    throw new Error(`${rule}: ${found}; expected ${expected}`);
  };
  const disk = new LogPosition({}, refuse);
  disk.replaced(LAST);

  const rules = new ZabRules(1 as ServerId, disk, refuse);
  Object.assign(rules.epochs, { acceptedEpoch: 3, currentEpoch: 2 });
  return rules;
}

test("a server may vote and promise with what is on its disk", () => {
  const rules = interruptedFollower();

  expect(() => rules.votes(2, LAST)).not.toThrow();
  expect(() => rules.votes(2, NO_ZXID)).not.toThrow();
  expect(() => rules.promises(3)).not.toThrow();
});

test("a vote with the acceptedEpoch is rejected", () => {
  expect(() => interruptedFollower().votes(3, LAST)).toThrow("its file currentEpoch, which is 2");
});

test("a vote with another zxid than the last one is rejected", () => {
  const earlier = makeZxid(2 as Epoch, 6);

  expect(() => interruptedFollower().votes(2, earlier)).toThrow("0x200000007, the last one");
});

test("a promise that is not on the disk is rejected", () => {
  expect(() => interruptedFollower().promises(4)).toThrow("its file acceptedEpoch, which is 3");
});

test("an ack of NEWLEADER before currentEpoch is written is rejected", () => {
  const newLeader = makeZxid(3 as Epoch, 0);

  expect(() => interruptedFollower().acceptsHistory(newLeader)).toThrow("says-what-it-has");
});
