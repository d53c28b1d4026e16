/**
 * Queues release what has left them at once: a txn may be as large as a megabyte, and thousands may
 * follow each other.
 */
import { expect, test } from "vitest";
import { areCollected } from "../../../harness/are-collected.ts";
import { type ServerId, type SessionId, ZERO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { makeTxn } from "../../common/protocol/txn.ts";
import { PendingRequest, RequestQueue } from "../requests/connection/request-queue.ts";
import { LeaderBroadcast } from "./leader/leader-broadcast.ts";
import { LearnerBroadcast } from "./learner/learner-broadcast.ts";

const COUNT = 3;

test("a leader keeps no committed proposal", async () => {
  const self = 1 as ServerId;
  const options = { openedBy: "standalone", log: { append: () => {} }, deliver: () => {} } as const;
  const broadcast = new LeaderBroadcast(self, { voters: [self] }, ZERO_ZXID, options);

  const propose = (): WeakRef<object> => {
    const zxid = broadcast.nextZxid();
    const txn = makeTxn(0n as SessionId, 0, zxid, 0, { type: OpCode.error, err: 0 }, null);
    broadcast.propose({ zxid, txn, entry: Buffer.alloc(10), proposedAtMs: 0 });
    return new WeakRef(txn);
  };

  const txns = Array.from({ length: COUNT + 1 }, propose);
  broadcast.appended(COUNT as Zxid);
  expect(await areCollected(txns)).toEqual([true, true, true, false]);
  expect(broadcast.outstandingCount).toBe(1);
});

test("a learner keeps no committed proposal", async () => {
  const nothing = (): void => {};
  const broadcast = new LearnerBroadcast({
    lastDelivered: () => ZERO_ZXID,
    log: nothing,
    deliver: nothing,
    ack: nothing,
    broken: nothing,
  });

  const propose = (_: unknown, at: number): WeakRef<object> => {
    const entry = Buffer.alloc(10);
    broadcast.proposal((at + 1) as Zxid, entry);
    return new WeakRef(entry);
  };

  const entries = Array.from({ length: COUNT + 1 }, propose);
  for (let zxid = 1; zxid <= COUNT; zxid++) broadcast.commit(zxid as Zxid);
  expect(await areCollected(entries)).toEqual([true, true, true, false]);
  expect(broadcast.state.proposals).toHaveLength(1);
});

test("an answered request does not refer to later ones", () => {
  const queue = new RequestQueue();
  const requests = Array.from(
    { length: COUNT },
    (_, xid) => new PendingRequest(xid, OpCode.setData, 0),
  );
  for (const request of requests) queue.push(request);
  queue.shift();
  expect(requests[0]?.next).toBeNull();
  expect(queue.head).toBe(requests[1]);
});
