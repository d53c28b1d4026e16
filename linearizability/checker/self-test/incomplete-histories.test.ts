/**
 * Histories that are not the whole story: lines leave out fields, znodes are older than the first
 * line, or other clients write too. What is missing must not be taken for a violation.
 */
import { describe, expect, test } from "vitest";
import { readHistoryLines } from "../../history/read-history.ts";
import { checkHistory } from "../check-history.ts";
import { checkLinearizability } from "../index.ts";

type Fields = Record<string, unknown>;

/** A request and its answer, still without their id. */
type Call = readonly [request: Fields, end: Fields];

const call = (proc: number, op: string, args: Fields, end: Fields = {}): Call => [
  { kind: "invoke", proc, op, args },
  { kind: "ok", ...end },
];

const refused = (err: string, zxid?: number) => ({ kind: "fail", err, zxid });
const LOST = { kind: "info", err: "CONNECTIONLOSS" };

/** Puts calls and single lines one after the other, and numbers the calls. */
function historyOf(steps: readonly (Call | Fields)[], firstId = 1): Fields[] {
  let id = firstId - 1;
  return steps.flatMap((step) => {
    if (!Array.isArray(step)) return [step as Fields];
    id++;
    return step.map((line: Fields) => ({ ...line, id }));
  });
}

const judge = (...steps: (Call | Fields)[]) => checkLinearizability(historyOf(steps));

describe("a watch that fires properly", () => {
  const WHERE = { proc: 2, session: "0x100002", conn: 1 };

  const historyWith = (onRequests: Fields, onEvent: Fields, type = "dataChanged") => {
    const read = (watch: boolean, zxid: number, data: string): Call => [
      { kind: "invoke", ...onRequests, op: "getData", args: { path: "/a", watch } },
      { kind: "ok", zxid, res: { data } },
    ];
    const writer = onRequests["proc"] === undefined ? { session: "0x100001" } : { proc: 1 };
    const write = (op: string, zxid: number, data: string): Call => [
      { kind: "invoke", ...writer, op, args: { path: "/a", data } },
      { kind: "ok", zxid },
    ];
    const event = { kind: "event", ...onEvent, type, path: "/a" };
    return [write("create", 1, "0"), read(true, 1, "0"), write("setData", 2, "1"), event]
      .concat([read(false, 2, "1")] as never)
      .map((step) => step as Call | Fields);
  };

  const subsets = [[], ["proc"], ["session"], ["conn"], ["proc", "conn"], ["session", "conn"]];
  const without = (fields: string[]) =>
    Object.fromEntries(Object.entries(WHERE).filter(([name]) => !fields.includes(name)));

  test.each(subsets.flatMap((requests) => subsets.map((event) => ({ requests, event }))))(
    "is no violation if the requests lack $requests, and the event lacks $event",
    ({ requests, event }) => {
      expect(judge(...historyWith(without(requests), without(event))).violations).toEqual([]);
    },
  );

  test.each(["conn", "session"])("is still judged if only the event lacks its %s", (field) => {
    expect(judge(...historyWith(WHERE, without([field]))).verdict).toBe("valid");
    expect(judge(...historyWith(WHERE, without([field]), "deleted")).verdict).toBe("violation");
  });
});

describe("znodes that are older than the history", () => {
  const CASES: Record<string, (zxid: (n: number) => number | undefined) => Call[]> = {
    "a create below one": (at) => [
      call(1, "create", { path: "/old/a", data: "" }, { zxid: at(7) }),
    ],
    "a create of one": (at) => [
      call(1, "create", { path: "/old", data: "" }, refused("NODEEXISTS", at(7))),
      call(1, "sync", {}, { zxid: at(7) }),
    ],
    "a delete, and then a create": (at) => [
      call(1, "delete", { path: "/old" }, { zxid: at(7) }),
      call(1, "create", { path: "/old", data: "" }, { zxid: at(8) }),
    ],
    "a delete, and the Stat of its successor": (at) => [
      call(1, "delete", { path: "/old" }, { zxid: at(7) }),
      call(1, "create", { path: "/old", data: "" }, { zxid: at(8) }),
      call(1, "exists", { path: "/old" }, { zxid: at(8), res: { stat: { czxid: 8 } } }),
    ],
    "a list with one": (at) => [
      call(1, "getChildren", { path: "/" }, { zxid: at(6), res: { children: ["zookeeper", "x"] } }),
    ],
    "a sequence that does not begin at 0": (at) => [
      call(
        1,
        "create",
        { path: "/n-", data: "", mode: "persistentSequential" },
        { zxid: at(7), res: { path: "/n-0000000041" } },
      ),
    ],
    "a value that an unanswered create has not written": (at) => [
      call(1, "create", { path: "/old", data: "new" }, LOST),
      call(2, "getData", { path: "/old" }, { zxid: at(7), res: { data: "old" } }),
    ],
    "a multi on one": (at) => [
      call(
        1,
        "multi",
        { ops: [{ op: "check", args: { path: "/old", version: 4 } }] },
        { zxid: at(7) },
      ),
    ],
  };

  test.each(Object.entries(CASES))("%s is valid with zxids, and that is said", (_, calls) => {
    const { verdict, sentence } = judge(...calls((zxid) => zxid));
    expect(verdict).toBe("valid");
    expect(sentence).toContain("before the history began");
  });

  test.each(Object.entries(CASES))("%s is no violation without zxids", (_, calls) => {
    expect(judge(...calls(() => undefined)).violations).toEqual([]);
  });

  test("their answers must still agree with each other", () => {
    const { violations } = judge(
      call(1, "setData", { path: "/old", data: "1", version: 6 }, { zxid: 7 }),
      call(2, "setData", { path: "/old", data: "2", version: 6 }, { zxid: 20 }),
    );
    expect(violations.map(({ guarantee }) => guarantee)).toEqual(["linearizable writes"]);
  });

  test("the other znodes are still searched", () => {
    const { verdict } = judge(
      call(1, "getData", { path: "/old" }, { res: { data: "x" } }),
      call(1, "create", { path: "/new", data: "1" }),
      call(1, "getData", { path: "/new" }, { res: { data: "2" } }),
    );
    expect(verdict).toBe("violation");
  });
});

test("an event whose watch was cut off is no violation, and the verdict names it", () => {
  const steps = [
    call(1, "create", { path: "/a", data: "" }, { zxid: 7 }),
    { kind: "event", proc: 2, type: "created", path: "/a" },
  ];
  expect(checkLinearizability(historyOf(steps)).verdict).toBe("violation");
  expect(checkLinearizability(historyOf(steps, 40)).sentence).toMatch(/^unknown.*1 event/);
});

test.each([
  [undefined, "unknown"],
  [false, "violation"],
])("an event after a read with watch %s: %s", (watch, verdict) => {
  const result = judge(
    call(1, "create", { path: "/a", data: "" }, { zxid: 1 }),
    call(2, "exists", { path: "/a", watch }, { zxid: 1 }),
    call(1, "delete", { path: "/a" }, { zxid: 2 }),
    { kind: "event", proc: 2, type: "deleted", path: "/a" },
  );
  expect(result.verdict).toBe(verdict);
});

test.each([
  [undefined, "unknown"],
  ["persistent", "violation"],
])("a node with the mode %s that ends with its session: %s", (mode, verdict) => {
  const result = judge(
    call(1, "create", { path: "/a", data: "", mode }),
    call(1, "closeSession", {}),
    call(2, "sync", {}),
    call(2, "exists", { path: "/a" }, refused("NONODE")),
  );
  expect(result.verdict).toBe(verdict);
});

test("a guess about one znode hides no violation on another", () => {
  const { verdict } = judge(
    call(1, "create", { path: "/a", data: "" }),
    call(1, "setData", { path: "/a", data: "1" }, refused("BADVERSION")),
    call(1, "create", { path: "/b", data: "1" }),
    call(1, "getData", { path: "/b" }, { res: { data: "2" } }),
  );
  expect(verdict).toBe("violation");
});

test("answers whose requests were cut off are skipped", () => {
  const rest = historyOf([call(1, "create", { path: "/a", data: "" }, { zxid: 9 })], 8);
  const lines = [{ kind: "ok", id: 6, zxid: 7 }, rest[0]!, { kind: "ok", id: 7 }, rest[1]!];
  expect(checkLinearizability(lines).verdict).toBe("valid");
});

test("an answer that contradicts the default of an argument makes the verdict unknown", () => {
  const { verdict, doubts } = judge(
    call(1, "create", { path: "/a", data: "" }),
    call(1, "setData", { path: "/a", data: "1" }, refused("BADVERSION")),
  );
  expect(verdict).toBe("unknown");
  expect(doubts[0]!.summary).toContain("leave out the field version");
});

describe("beside clients that are not recorded", () => {
  const judgeShared = (...steps: (Call | Fields)[]) =>
    checkHistory(readHistoryLines(historyOf(steps)), {
      logs: null,
      tickTimeMs: 2000,
      isShared: true,
    });

  const stat = (czxid: number, mzxid: number, version: number) => ({
    czxid,
    mzxid,
    version,
    cversion: 0,
  });
  const created = call(1, "create", { path: "/a", data: "0" }, { zxid: 10 });
  const set = call(1, "setData", { path: "/a", data: "1" }, { zxid: 11 });
  const read = (zxid: number, data: string, ofNode: Fields) =>
    call(2, "getData", { path: "/a" }, { zxid, res: { data, stat: ofNode } });

  test.each([
    ["a value that a txn in between may have written", read(20, "2", stat(10, 15, 2)), "valid"],
    ["another value without a txn in between", read(11, "2", {}), "violation"],
    ["another value with the same mzxid", read(20, "2", stat(10, 11, 1)), "violation"],
    ["an older mzxid", read(20, "0", stat(10, 10, 0)), "violation"],
    ["a newer mzxid with an older version", read(20, "2", stat(10, 15, 0)), "violation"],
    ["an mzxid that is newer than the answer", read(20, "2", stat(10, 21, 2)), "violation"],
    ["a znode that is gone", call(2, "exists", { path: "/a" }, refused("NONODE", 20)), "unknown"],
  ])("%s", (_, answer, verdict) => {
    expect(judgeShared(created, set, answer).verdict).toBe(verdict);
  });

  test("a recorded change must still fire a watch, and another client's change may", () => {
    const watch = call(2, "exists", { path: "/a", watch: true }, { zxid: 10 });
    const event = { kind: "event", proc: 2, type: "dataChanged", path: "/a" };
    const later = call(2, "sync", {}, { zxid: 20 });

    expect(judgeShared(created, watch, event, later).verdict).toBe("valid");
    expect(judgeShared(created, watch, set, later).violations[0]?.anomaly).toBe("lost event");
  });
});
