import { expect, test } from "vitest";
import type { Zxid } from "../../../../spec/vocabulary.ts";
import { PacketType } from "../../../common/protocol/quorum/quorum-packet.ts";
import { CommittedLog } from "../replica/committed-log.ts";
import { HistorySender } from "./history-sender.ts";

/**
 * The leader's reports about a transfer to a learner that is too far behind for the committed log.
 */
function toldAbout(readLog: "missing" | "foreign" | "whole" | "lost"): string[] {
  const told: string[] = [];
  const link = { congested: false, hold: () => {}, sendBulk: () => {}, sendRaw: () => {} };

  const sender = new HistorySender(link, {
    committedLog: new CommittedLog(),
    lastProcessed: () => 9 as Zxid,
    readLog: (_from, _to, visitor) => {
      const zxids = { missing: [], foreign: [8, 9], whole: [7, 8, 9], lost: [7, 8] }[readLog];
      for (const zxid of zxids) if (!visitor.entry(zxid as Zxid, Buffer.alloc(0))) break;
      if (readLog !== "foreign") visitor.end(readLog === "whole");
      return { resume: () => {}, cancel: () => {} };
    },
    mayKeepHistory: () => true,
    senderData: () => null,
    openSnapshot: () => ({ next: () => null, close: () => {} }),
    forward: () => {},
    sent: () => {},
    broken: () => told.push("broken"),
    scheduleMore: () => {},
    planChosen: (plan, upTo) => told.push(`${plan} ${upTo}`),
  });

  sender.start(7 as Zxid);
  return told;
}

test("synchronization from the log is reported as a DIFF", () => {
  expect(toldAbout("whole")).toEqual(["DIFF 9"]);
});

test("a learner for which the log is not usable gets a SNAP, which is reported", () => {
  expect(toldAbout("missing")).toEqual(["SNAP 9"]);
  expect(toldAbout("foreign")).toEqual(["SNAP 9"]);
});

test("a learner that received an incomplete history must reconnect", () => {
  expect(toldAbout("lost")).toEqual(["DIFF 9", "broken"]);
});

/**
 * The packets after txn 7 on a learner's link, if txns up to 9 are in the log and `more` are
 * committed while it is read.
 */
function sentWhile(more: number): number[] {
  const sent: number[] = [];
  const committedLog = new CommittedLog(2);
  let last = 9;
  const commit = (): void => committedLog.add(++last as Zxid, Buffer.alloc(0));

  const sender = new HistorySender(
    {
      congested: false,
      hold: () => {},
      sendBulk: (type, zxid) => void (type === PacketType.PROPOSAL && sent.push(zxid)),
      sendRaw: () => {},
    },
    {
      committedLog,
      lastProcessed: () => last as Zxid,
      readLog: (from, to, visitor) => {
        for (let zxid = from; zxid <= to; zxid++) visitor.entry(zxid, Buffer.alloc(0));
        while (last < 9 + more) commit();
        visitor.end(true);
        return { resume: () => {}, cancel: () => {} };
      },
      mayKeepHistory: () => true,
      senderData: () => null,
      openSnapshot: () => ({ next: () => null, close: () => {} }),
      forward: () => {},
      sent: () => {},
      broken: () => {},
      scheduleMore: () => {},
      planChosen: () => {},
    },
  );

  sender.start(7 as Zxid);
  return sent;
}

test.each([0, 1, 2, 3, 4, 7])(
  "no txn is skipped if %i txns are committed while the log is read",
  (more) => {
    expect(sentWhile(more)).toEqual(Array.from({ length: 2 + more }, (_, i) => 8 + i));
  },
);
