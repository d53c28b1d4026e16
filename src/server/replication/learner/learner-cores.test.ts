import { describe, expect, test } from "vitest";
import { makeZxid, NO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { LearnerBroadcast } from "./learner-broadcast.ts";
import { LearnerHistory } from "./learner-history.ts";

const z = (counter: number, epoch = 1) => makeZxid(epoch, counter);
const ENTRY = Buffer.from("entry");
const short = (zxid: Zxid) => zxid % 2 ** 32;

function history(lastLogged = z(0)) {
  const out: string[] = [];
  const it = new LearnerHistory({
    lastLogged,
    log: (zxid) => out.push(`log ${short(zxid)}`),
    deliver: (zxid) => out.push(`deliver ${short(zxid)}`),
    logged: () => out.push("logged"),
    broken: (reason) => out.push(reason),
  });
  return { it, out: () => out.splice(0) };
}

describe("the history of a synchronization", () => {
  test("is neither logged nor applied before NEWLEADER", () => {
    const { it, out } = history();
    it.proposal(z(1), ENTRY);
    it.commit(z(1));
    expect(out()).toEqual([]);
    it.logCommitted();
    expect(out()).toEqual(["log 1", "deliver 1"]);
    it.appended(z(1));
    expect(out()).toEqual(["logged"]);
  });

  // ZOOKEEPER-4394: uncommitted txns must be found by a COMMIT that follows NEWLEADER.
  test("does not log uncommitted proposals, but remembers them and their commits", () => {
    const { it, out } = history();

    it.proposal(z(1), ENTRY);
    it.commit(z(1));
    it.proposal(z(2), ENTRY);
    it.logCommitted();
    it.appended(z(1));
    expect(out()).toEqual(["log 1", "deliver 1", "logged"]);

    it.commit(z(2));
    it.proposal(z(3), ENTRY);
    expect(it.takeRest()).toMatchObject({
      entries: [{ zxid: z(2) }, { zxid: z(3) }],
      committed: 1,
    });
  });

  test("is complete at once if it is empty", () => {
    const { it, out } = history();
    it.logCommitted();
    expect(out()).toEqual(["logged"]);
  });

  // ZOOKEEPER-3104: a proposal that was in progress at the end of the history
  // transfer is sent with the history and again as a live packet.
  test("accepts the same proposal twice", () => {
    const { it, out } = history();
    it.proposal(z(1), ENTRY);
    it.commit(z(1));
    it.proposal(z(1), ENTRY);
    it.commit(z(1));
    it.logCommitted();
    expect(out()).toEqual(["log 1", "deliver 1"]);
  });

  test("rejects a gap, and a commit out of order", () => {
    const gap = history();
    gap.it.proposal(z(2), ENTRY);
    expect(gap.out()).toEqual([
      "the leader proposed transaction 0x100000002, which is not the next one after 0x100000000",
    ]);
    const order = history();
    order.it.proposal(z(1), ENTRY);
    order.it.proposal(z(2), ENTRY);
    order.it.commit(z(2));
    expect(order.out()).toEqual([
      "the leader committed transaction 0x100000002, but 0x100000001 is the next one to commit",
    ]);
  });

  test("can continue with the first txn of a later epoch", () => {
    const { it, out } = history(z(7));
    it.inform(z(1, 3), ENTRY);
    it.logCommitted();
    expect(out()).toEqual(["log 1", "deliver 1"]);
  });
});

function broadcast(lastDelivered = NO_ZXID) {
  const out: string[] = [];
  const it = new LearnerBroadcast({
    lastDelivered: () => lastDelivered,
    log: (zxid) => out.push(`log ${short(zxid)}`),
    deliver: (zxid) => out.push(`deliver ${short(zxid)}`),
    ack: (zxid) => out.push(`ack ${short(zxid)}`),
    broken: (reason) => out.push(reason),
  });
  return { it, out: () => out.splice(0) };
}

describe("a learner's broadcast phase", () => {
  test("acknowledges each proposal only when it is durable", () => {
    const { it, out } = broadcast();
    for (const counter of [1, 2, 3]) it.proposal(z(counter), ENTRY);
    expect(out()).toEqual(["log 1", "log 2", "log 3"]);
    it.appended(z(2));
    expect(out()).toEqual(["ack 1", "ack 2"]);
  });

  test("applies a commit before its own disk has the proposal, because a quorum has it", () => {
    const { it, out } = broadcast();
    it.proposal(z(1), ENTRY);
    it.commit(z(1));
    expect(out()).toEqual(["log 1", "deliver 1"]);
    it.appended(z(1));
    expect(out()).toEqual(["ack 1"]);
  });

  test("reports a missing proposal and does not log the following ones", () => {
    const { it, out } = broadcast();
    it.proposal(z(1), ENTRY);
    it.proposal(z(3), ENTRY);
    expect(out()).toEqual([
      "log 1",
      "the leader proposed transaction 0x100000003, which is not the next one after 0x100000001",
    ]);
  });

  describe.each(["proposal", "inform"] as const)("the first %s after the history", (packet) => {
    test.each([
      ["is the next txn of the epoch", z(5)],
      ["begins a later epoch", z(1, 3)],
    ])("is logged if it %s", (_, zxid) => {
      const { it, out } = broadcast(z(4));
      it[packet](zxid, ENTRY);
      expect(out()).toContain(`log ${short(zxid)}`);
    });

    test.each([
      ["a txn of the epoch", z(6)],
      ["the first txn of a later epoch", z(2, 3)],
    ])("is refused if it leaves out %s", (_, zxid) => {
      const { it, out } = broadcast(z(4));
      it[packet](zxid, ENTRY);
      expect(out()).toEqual([expect.stringMatching(/not the next one|out of order/)]);
    });
  });

  // Acknowledged and applied txns are removed from the start of the lists occasionally.
  test("acknowledges and applies thousands of proposals once each, and still notices a missing one", () => {
    const { it, out } = broadcast();
    const told: string[] = [];

    for (let counter = 1; counter <= 5000; counter++) {
      it.proposal(z(counter), ENTRY);
      if (counter % 1250 !== 0) continue;
      it.appended(z(counter));
      for (let done = counter - 1249; done <= counter; done++) it.commit(z(done));
      told.push(...out());
    }

    const numbers = Array.from({ length: 5000 }, (_, i) => i + 1);
    expect(told.filter((line) => line.startsWith("ack"))).toEqual(
      numbers.map((counter) => `ack ${counter}`),
    );
    expect(told.filter((line) => line.startsWith("deliver"))).toEqual(
      numbers.map((counter) => `deliver ${counter}`),
    );

    it.proposal(z(5002), ENTRY);
    expect(out()).toEqual([
      "the leader proposed transaction 0x10000138a, which is not the next one after 0x100001388",
    ]);
  });

  test("reports commits that do not match the proposals", () => {
    const { it, out } = broadcast();
    it.proposal(z(1), ENTRY);
    it.proposal(z(2), ENTRY);
    out();
    it.commit(z(2));
    expect(out()).toEqual([
      "the leader committed transaction 0x100000002, but 0x100000001 is the next one to commit",
    ]);
  });

  test("returns txns that are logged but not committed when the role ends", () => {
    const { it } = broadcast();
    for (const counter of [1, 2, 3]) it.proposal(z(counter), ENTRY);
    it.commit(z(1));
    expect(it.takeUncommitted().map(({ zxid }) => short(zxid))).toEqual([2, 3]);
  });
});
