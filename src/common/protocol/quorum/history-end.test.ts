import fc from "fast-check";
import { expect, test } from "vitest";
import { RELATIONS } from "../../../../spec/ensemble/histories.ts";
import type { SessionId, Zxid } from "../../../../spec/vocabulary.ts";
import { decodeVerdict, encodeVerdict, historyIn, historyLine } from "./history-end.ts";

const zxid = fc.maxSafeNat().map((value) => value as Zxid);
const stampFields = {
  zxid,
  timeMs: fc.maxSafeInteger(),
  sessionId: fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map((value) => value as SessionId),
};

test("a leader reads the end of a history as its learner has written it", () => {
  const path = fc.string({ unit: "grapheme" }).map((name) => `/${name}`);
  const end = fc.record({
    origin: fc.constantFrom("ensemble", "standalone", "restored"),
    lastTxn: fc.option(fc.record(stampFields)),
    lastChange: fc.option(fc.record({ ...stampFields, sessionId: fc.constant(null), path })),
  });

  fc.assert(
    fc.property(end, (it) => {
      expect(historyIn(historyLine(it))).toEqual(it);
    }),
  );
});

test("a learner reads a verdict as its leader has written it", () => {
  const verdict = fc.record({
    lastShared: fc.option(zxid),
    epochEnds: fc.option(fc.integer({ min: 1, max: 3 }).map((n) => Buffer.alloc(16 * n, n))),
    comparison: fc.option(
      fc.record({
        relation: fc.constantFrom(...RELATIONS),
        isEstablished: fc.boolean(),
        lastKept: fc.option(fc.record(stampFields)),
      }),
    ),
  });

  fc.assert(
    fc.property(verdict, (it) => {
      expect(decodeVerdict(encodeVerdict(it))).toEqual(it);
    }),
  );
});

test("any bytes are a verdict", () => {
  fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      expect(() => decodeVerdict(Buffer.from(bytes))).not.toThrow();
    }),
  );
});
