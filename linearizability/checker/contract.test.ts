/**
 * What a history may leave out, and what its header says of the tree (docs/history-format.md). The
 * checker believes both, and guesses nothing.
 */
import { describe, expect, test } from "vitest";
import { checkLinearizability } from "./index.ts";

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
function historyOf(steps: readonly (Call | Fields)[]): Fields[] {
  let id = 0;
  return steps.flatMap((step) => {
    if (!Array.isArray(step)) return [step as Fields];
    id++;
    return step.map((line: Fields) => ({ ...line, id }));
  });
}

const header = (fields: Fields) => ({
  kind: "header",
  format: "zoetrope-history",
  version: 1,
  ...fields,
});
const NOT_EMPTY = header({ beginsEmpty: false });

const judge = (...steps: (Call | Fields)[]) => checkLinearizability(historyOf(steps));

describe("a watch that fires properly", () => {
  const WHERE = { proc: 2, session: "0x100002", conn: 1 };

  const historyWith = (onRequests: Fields, onEvent: Fields, type = "dataChanged") => {
    const read = (watch: boolean, zxid: number, data: string): Call => [
      { kind: "invoke", ...onRequests, op: "getData", args: { path: "/a", watch } },
      { kind: "ok", zxid, res: { data } },
    ];
    const other: Fields = { proc: 1, session: "0x100001", conn: 1 };
    const writer = Object.fromEntries(Object.keys(onRequests).map((name) => [name, other[name]]));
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

  test.for(subsets)("is judged if all lines lack the same fields (%#)", (fields) => {
    const where = without(fields);
    expect(judge(...historyWith(where, where)).verdict).toBe("valid");
    expect(judge(...historyWith(where, where, "deleted")).verdict).toBe("violation");
  });

  test.each(["proc", "session", "conn"])("is refused if only some lines have %s", (field) => {
    expect(() => judge(...historyWith(WHERE, without([field])))).toThrow(
      /:7:.*line 1 does(?! not)/,
    );
    expect(() => judge(...historyWith(without([field]), WHERE))).toThrow(/:7:.*line 1 does not/);
  });
});

test("a true event may follow the response to closeSession, as it does in Apache ZooKeeper", () => {
  const judgeEvent = (type: string) =>
    judge(
      call(1, "create", { path: "/a", data: "0" }, { zxid: 1 }),
      call(2, "getData", { path: "/a", watch: true }, { zxid: 1, res: { data: "0" } }),
      call(2, "closeSession", {}, { zxid: 2 }),
      call(1, "setData", { path: "/a", data: "1" }, { zxid: 3 }),
      { kind: "event", proc: 2, type, path: "/a" },
    );

  expect(judgeEvent("dataChanged").violations).toEqual([]);
  expect(judgeEvent("deleted").verdict).toBe("violation");
});

test("an unanswered multi may create a znode and change it", () => {
  const ops = [
    { op: "create", args: { path: "/a", data: "first" } },
    { op: "setData", args: { path: "/a", data: "second" } },
  ];
  const stat = { czxid: 1, mzxid: 1, version: 1 };
  const { verdict } = judge(
    call(1, "multi", { ops }, LOST),
    call(2, "getData", { path: "/a" }, { zxid: 1, res: { data: "second", stat } }),
  );
  expect(verdict).toBe("valid");
});

test("a sequential create in a multi may have an ACL that hides its event", () => {
  const verdictWith = (id: string) => {
    const acl = [{ scheme: id === "anyone" ? "world" : "digest", id, perms: 31 }];
    const ops = [
      { op: "create", args: { path: "/n-", data: "", mode: "persistentSequential", acl } },
    ];
    const path = "/n-0000000001";
    const read = call(2, "exists", { path }, { zxid: 2, res: { stat: { czxid: 2 } } });
    return judge(
      call(1, "create", { path: "/first", data: "" }, { zxid: 1 }),
      call(2, "addWatch", { path, mode: "persistent" }, { zxid: 1 }),
      call(1, "multi", { ops }, { zxid: 2, res: { results: [{ op: "create", path }] } }),
      read,
      read,
    ).verdict;
  };

  expect(verdictWith("ann:secret")).toBe("valid");
  expect(verdictWith("anyone")).toBe("violation");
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
    const { verdict, sentence } = judge(NOT_EMPTY, ...calls((zxid) => zxid));
    expect(verdict).toBe("valid");
    expect(sentence).toContain("before the history began");
  });

  test.each(Object.entries(CASES))("%s cannot be judged without zxids", (_, calls) => {
    expect(judge(NOT_EMPTY, ...calls(() => undefined)).verdict).toBe("unknown");
  });

  test("their answers must still agree with each other", () => {
    const { violations } = judge(
      NOT_EMPTY,
      call(1, "setData", { path: "/old", data: "1", version: 6 }, { zxid: 7 }),
      call(2, "setData", { path: "/old", data: "2", version: 6 }, { zxid: 20 }),
    );
    expect(violations.map(({ guarantee }) => guarantee)).toEqual(["linearizable writes"]);
  });

  test("are a violation if the header does not announce them", () => {
    const read = call(1, "getData", { path: "/old" }, { zxid: 7, res: { data: "x" } });
    expect(judge(read).verdict).toBe("violation");
  });
});

const create = (end: Fields = {}) => call(1, "create", { path: "/a", data: "" }, end);
const adding = (fields: Fields, [request, end]: Call): Call => [{ ...request, ...fields }, end];
const missed = (proc: number) => call(proc, "exists", { path: "/a" }, refused("NONODE"));

test.each<[string, (Call | Fields)[], RegExp]>([
  ["a zxid in only one answer", [create({ zxid: 1 }), missed(1)], /:4:.*zxid.*line 2 does(?! not)/],
  ["a time in only one line", [adding({ t: 5 }, create())], /:2:.*line 1 does(?! not)/],
  ["a session only in an answer", [create({ session: "0x1" })], /:2:.*invoke lines do not/],
  ["an answer without a request", [{ kind: "ok", id: 0 }, create()], /:1:.*no such operation/],
  ["a default in a complete history", [header({ complete: true }), create()], /:2:.*args.mode/],
  ["a misspelt argument", [call(1, "exists", { path: "/a", wach: true })], /:1:.*wach/],
  [
    "a session that two procs share",
    [create(), missed(2)].map((step) => adding({ session: "0x1" }, step)),
    /:3:.*belongs to proc 1/,
  ],
])("%s is a format error that names the line", (_, steps, message) => {
  expect(() => judge(...steps)).toThrow(message);
});

test("an argument that is left out has its default, whatever the answer suggests", () => {
  const write = call(1, "setData", { path: "/a", data: "1" }, refused("BADVERSION"));
  expect(judge(create(), write).verdict).toBe("violation");
});

describe("beside clients that are not recorded", () => {
  const judgeShared = (...steps: (Call | Fields)[]) =>
    judge(header({ hasOtherWriters: true }), ...steps);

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

test.for(["0x0a", "0xA"])("the session %s is the same as 0xa", (spelling) => {
  const sync = (proc: number, session: string): Call => [
    { kind: "invoke", proc, session, op: "sync" },
    { kind: "ok" },
  ];
  expect(() => judge(sync(1, "0xa"), sync(2, spelling))).toThrow("0xa belongs to proc 1");
});

test("a misspelt field of the header is refused", () => {
  expect(() => judge(header({ beginEmpty: false }))).toThrow("a header has no such field");
});

describe("without zxids", () => {
  const create = (proc: number, path: string, end: Fields = {}) =>
    call(proc, "create", { path, data: "" }, end);

  test.each([
    ["a", "b"],
    ["b", "a"],
  ])("a list that has the new %s and lacks %s is blamed for the latter", (again, lacking) => {
    const { violations } = judge(
      create(1, "/p"),
      create(1, `/p/${again}`),
      create(1, `/p/${lacking}`),
      call(1, "delete", { path: `/p/${again}` }),
      call(2, "sync", { path: "/" }),
      create(1, `/p/${again}`),
      call(2, "getChildren", { path: "/p" }, { res: { children: [again] } }),
    );

    expect(violations).toMatchObject([{ expected: `a list with /p/${lacking}` }]);
  });

  test("an unanswered create may have lacked its parent, although a later write took effect", () => {
    const first = create(1, "/none/a", LOST);
    const second = create(1, "/b", LOST);
    const { verdict } = judge(
      { ...first[0], id: 101 },
      { ...second[0], id: 102 },
      { ...first[1], id: 101 },
      { ...second[1], id: 102 },
      call(2, "exists", { path: "/b" }),
      call(2, "exists", { path: "/none/a" }, refused("NONODE")),
    );

    expect(verdict).toBe("valid");
  });

  test("a sequential node of a multi can be the parent for which a create fails", () => {
    const args = { path: "/e", data: "", mode: "ephemeralSequential" };
    const results = [{ path: "/e0000000000" }];
    const { verdict } = judge(
      call(1, "multi", { ops: [{ op: "create", args }] }, { res: { results } }),
      create(1, "/e0000000000/a", refused("NOCHILDRENFOREPHEMERALS")),
    );

    expect(verdict).toBe("valid");
  });
});
