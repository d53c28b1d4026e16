import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Sender } from "../../../spec/ensemble/histories.ts";
import type { SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { JuteError } from "./jute/jute-reader.ts";
import { decodeSender, encodeSender, parseLineage, txnId } from "./lineage-text.ts";

const LAST = 0x2_0000_0005 as Zxid;

const SENDER: Sender = {
  lineage: {
    periods: [
      { writer: "standalone", first: 1 as Zxid, last: 9 as Zxid, id: txnId(5, 6n as SessionId) },
      { writer: "leader", first: 0x2_0000_0001 as Zxid, last: LAST, id: "a.b" },
    ],
    lastChange: 7 as Zxid,
    lastTxnId: txnId(-(2 ** 53), -1n as SessionId),
  },
  finding: "other",
  isEstablished: false,
  mayLag: true,
};

test("what a leader says of itself arrives unchanged", () => {
  expect(decodeSender(encodeSender(SENDER), LAST)).toEqual(SENDER);
});

test("a packet without a lineage is rejected", () => {
  expect(() => decodeSender(null, LAST)).toThrow("is missing");
});

test("a lineage that does not end at the packet's zxid is corrupt", () => {
  expect(() => decodeSender(encodeSender(SENDER), 9 as Zxid)).toThrow("corrupt");
});

test("after any change of a byte, the data is rejected or still names a lineage", async () => {
  const original = encodeSender(SENDER);
  const change = fc.tuple(fc.nat(original.length - 1), fc.nat(255));

  await fc.assert(
    fc.property(change, ([at, value]) => {
      const data = Buffer.from(original);
      data[at] = value;
      try {
        expect(decodeSender(data, LAST).lineage.periods.at(-1)?.last).toBe(LAST);
      } catch (error) {
        if (!(error instanceof JuteError)) throw error;
      }
    }),
    { numRuns: 1000 },
  );
});

test.for<[string, string[]]>([
  ["no end", ["leader 1 2 a"]],
  ["a period that ends before it begins", ["leader 2 1 a", "end 0 none"]],
  ["periods that overlap", ["leader 1 5 a", "leader 5 6 b", "end 0 none"]],
  ["a change after the last txn", ["leader 1 2 a", "end 3 none"]],
  ["a zxid that is too large", ["leader 1 ffffffffffffff a", "end 0 none"]],
  ["an unknown writer", ["stranger 1 2 a", "end 0 none"]],
])("a lineage with %s is rejected", ([, lines]) => {
  expect(parseLineage(lines)).toBeNull();
});
