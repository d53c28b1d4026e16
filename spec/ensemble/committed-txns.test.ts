import { expect, test } from "vitest";
import type { Epoch, Zxid } from "../vocabulary.ts";
import { refusalToReplace } from "./committed-txns.ts";

test.for([
  {
    who: "a leader of a later epoch",
    epoch: 3,
    zxid: 0x2_0000_0004,
    isObserver: false,
    obeys: false,
  },
  {
    who: "a second leader of the same epoch",
    epoch: 2,
    zxid: 0x1_0000_0009,
    isObserver: false,
    obeys: false,
  },
  {
    who: "a leader that has not applied it yet",
    epoch: 2,
    zxid: 0x2_0000_0004,
    isObserver: false,
    obeys: true,
  },
  {
    who: "an observer master that lags",
    epoch: 2,
    zxid: 0x1_0000_0009,
    isObserver: true,
    obeys: true,
  },
])("Apache takes back a committed txn as $who", ({ epoch, zxid, isObserver, obeys }) => {
  const order = { zxid: zxid as Zxid, epoch: epoch as Epoch, isObserver, lastShared: null };
  expect(refusalToReplace({ ...order, committed: 0x2_0000_0005 as Zxid }) === null).toBe(obeys);
});
