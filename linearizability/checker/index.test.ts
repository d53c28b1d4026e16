/** Histories as other people write them: short, by hand, and with many fields left out. */
import { expect, test } from "vitest";
import { checkLinearizability, HistoryError, type Summary } from "./index.ts";

type Fields = Record<string, unknown>;

let lastId = 0;

/** A request and its end, which is `ok` unless `end` says otherwise. */
function call(proc: number, op: string, args: Fields, end: Fields = {}): [Fields, Fields] {
  const id = ++lastId;
  return [
    { kind: "invoke", id, proc, op, args },
    { kind: "ok", id, ...end },
  ];
}

const LOST = { kind: "info", err: "CONNECTIONLOSS" };
const NONODE = { kind: "fail", err: "NONODE" };

const create = (proc: number, path: string, data: string, mode?: string) =>
  call(proc, "create", { path, data, mode });
const set = (proc: number, path: string, data: string, end?: Fields) =>
  call(proc, "setData", { path, data }, end);
const get = (proc: number, path: string, data: string) =>
  call(proc, "getData", { path }, { res: { data } });
const sync = (proc: number) => call(proc, "sync", {});

/** All requests are sent before the first of them ends. */
const pipelined = (...calls: [Fields, Fields][]) =>
  [0, 1].flatMap((at) => calls.map((one) => one[at]!));
const on = (conn: number, lines: Fields[]) => lines.map((line) => ({ ...line, conn }));

/** If a test gives one of these fields, the other lines get it too, as the format requires. */
function check(...parts: Fields[][]): Summary {
  const lines = [...create(1, "/a", "0"), ...create(1, "/ready", "no"), ...parts.flat()];
  const has = (field: string) => lines.some((line) => field in line);

  const completed = lines.map((line) => ({
    ...(has("zxid") && { zxid: -1 }),
    ...(has("conn") && line["kind"] === "invoke" && { conn: 1 }),
    ...(has("session") && line["kind"] === "invoke" && { session: `0x${line["proc"]}` }),
    ...line,
  }));
  return checkLinearizability(completed);
}

const rowOf = ({ guarantees }: Summary, name: string): string | undefined =>
  guarantees.flatMap(({ checked }) => checked).find((row) => row.name === name)?.result;

test("a violation has its usual name, and says what the answer should have been", () => {
  const result = check(
    set(1, "/a", "new"),
    set(1, "/ready", "yes"),
    get(2, "/ready", "yes"),
    get(2, "/a", "0"),
  );

  expect(result.violations).toMatchObject([
    {
      guarantee: "FIFO client order",
      summary:
        'Client 2 read /a = "0" after it had seen /ready = "yes". ' +
        'But client 1 wrote /a = "new" before /ready, so "new" was expected.',
      alternatives: ["consistent reads", "durability"],
    },
  ]);
  expect(rowOf(result, "durability")).toBe("POSSIBLY BROKEN, instead of FIFO client order");
});

test("later answers tell a stale read from a lost write", () => {
  const stale = () => [set(1, "/a", "new"), sync(2), get(2, "/a", "0")];
  const verdictAfter = (data: string) => check(...stale(), sync(3), get(3, "/a", data)).sentence;

  expect(verdictAfter("new")).toBe("violation of read after sync: stale read after sync");
  expect(verdictAfter("0")).toMatch(/^violation of durability: lost write/);
});

test("unanswered writes are a prefix only on one connection, which must be known", () => {
  const writes = () => [set(1, "/a", "new", LOST), set(1, "/ready", "yes", LOST)] as const;
  const verdictOf = (lines: Fields[]) =>
    check(lines, sync(2), get(2, "/ready", "yes"), get(2, "/a", "0"));
  const [first, second] = writes();

  expect(verdictOf(on(1, pipelined(...writes()))).verdict).toBe("violation");
  expect(verdictOf([...on(1, first), ...on(2, second)]).verdict).toBe("valid");
  expect(verdictOf(writes().flat()).verdict).toBe("valid");

  const unknown = verdictOf(pipelined(...writes()));
  expect(unknown.sentence).toMatch(/^unknown.*record the field conn/);
  expect(rowOf(unknown, "FIFO client order")).toMatch(/^partly checked: The checker cannot tell/);
});

test("a write that has timed out was executed if a later request on its connection is answered", () => {
  const timedOut = set(1, "/a", "new", { kind: "info", err: "OPERATIONTIMEOUT" });
  expect(check(on(1, timedOut), on(1, get(1, "/a", "0"))).sentence).toMatch(/^violation of FIFO/);
});

test("a row holds only if it had something to check, and all of that was checked", () => {
  const plain = check(sync(2));
  expect(rowOf(plain, "FIFO client order")).toBe("holds");
  for (const name of ["ephemeral nodes", "atomic multi", "read after sync", "watch delivery"]) {
    expect(rowOf(plain, name), name).toBe("not exercised");
  }
  expect(plain.sentence).toMatch(/^valid.*Not checked: .*session lifetime.*\(no logs\)/);
  expect(rowOf(check(create(1, "/e", "", "ephemeral")), "ephemeral nodes")).toBe("holds");

  const stat = { version: 0, numChildren: 7 };
  const withStat = check(call(2, "exists", { path: "/a" }, { res: { stat } }));
  expect(rowOf(withStat, "consistent reads")).toMatch(
    /^partly checked: all but the fields of Stats/,
  );
  expect(withStat.sentence).toContain("Not checked: the fields of Stats other than the version");
});

test.each([
  ["a watch", call(2, "exists", { path: "/a", watch: true }), "1 watch and 0 events"],
  ["an ACL", call(2, "getACL", { path: "/a" }, { res: { acl: [] } }), "1 ACL request"],
  ["a node from before the history", get(2, "/older", "x"), "created /older"],
  ["a parent from before the history", create(2, "/older/child", "x"), "created /older"],
])("%s cannot be judged without zxids, and the verdict says so", (_, lines, leftOut) => {
  expect(check(lines).sentence).toMatch(new RegExp(`^unknown, not checked.*${leftOut}`));
});

test("an answer on a connection that was lost puts the connections in doubt", () => {
  const writes = (conn: number) => [
    on(1, set(1, "/a", "new", LOST)),
    on(conn, set(1, "/ready", "yes")),
  ];
  const verdictOf = (conn: number) => check(...writes(conn), sync(2), get(2, "/a", "0")).verdict;
  expect(verdictOf(1)).toBe("unknown");
  expect(verdictOf(2)).toBe("valid");
});

test("an ephemeral node that is seen after its session's reported expiry leaves a doubt", () => {
  const verdictOf = (end?: Fields) =>
    check(
      create(3, "/e", "", "ephemeral"),
      set(3, "/a", "1", { kind: "fail", err: "SESSIONEXPIRED" }),
      sync(2),
      call(2, "exists", { path: "/e" }, end),
    );

  expect(verdictOf(NONODE).verdict).toBe("valid");
  expect(verdictOf().verdict).toBe("unknown");
  expect(rowOf(verdictOf(), "ephemeral nodes")).toMatch(/^partly checked: An ephemeral node/);
});

test("no write succeeds in a closed session", () => {
  const lines = [...call(3, "closeSession", {}), ...set(3, "/a", "1")];
  expect(check(lines).verdict).toBe("valid");
  expect(check(lines.map((line) => ({ ...line, session: "0x3" }))).sentence).toBe(
    "violation of session lifetime: write in a closed session",
  );
});

test.each([
  [set(1, "/a", "1", { zxid: 9 }), "the order of the zxids (some responses have none)"],
  [set(1, "/a", "1", { kind: "fail", err: "BADARGUMENTS" }), "the errors BADARGUMENTS were right"],
])("a valid verdict names what it has believed: %#", (lines, leftOut) => {
  expect(check(lines).sentence).toContain(leftOut);
});

test("a misspelt argument does not get its default", () => {
  expect(() => check(call(1, "delete", { path: "/a", verison: 3 }))).toThrow(
    "args.verison: delete has no such argument",
  );
});

test("a container may go when it is empty, and not before", () => {
  const start = () => [create(1, "/c", "", "container"), create(1, "/c/x", "")];
  const isGone = () => call(1, "exists", { path: "/c" }, NONODE);

  expect(check(...start(), call(1, "delete", { path: "/c/x" }), isGone()).verdict).toBe("valid");
  expect(check(...start(), isGone()).verdict).toBe("violation");
});

test("all mistakes of a history are named at once", () => {
  const lines = [
    { kind: "invoke", id: 1, proc: -1, op: "setData", args: { path: "a" } },
    { kind: "fail", id: 1, proc: 1, err: "NoNode" },
    { kind: "ok", id: 7 },
  ];
  const problems = [
    "history:1: field proc: expected a non-negative integer, got -1",
    expect.stringMatching(/^history:1: field args.path: expected a string starting with "\/"/),
    "history:1: field args.data: is missing",
    expect.stringMatching(/^history:2: field err: expected the name of an error/),
    "history:3: field id: this line ends the operation with the id 7, " +
      "but no such operation is in progress",
  ];

  expect(() => checkLinearizability(lines)).toThrow(HistoryError);
  expect(() => checkLinearizability(lines)).toThrow(expect.objectContaining({ problems }));
});

test("a write that ignores its version is explained with the version that the znode had", () => {
  const version = (number: number) => ({ zxid: number + 1, res: { stat: { version: number } } });
  const { violations } = checkLinearizability([
    ...call(1, "create", { path: "/a", data: "0" }, { zxid: 1 }),
    ...set(1, "/a", "x", version(1)),
    ...call(2, "setData", { path: "/a", data: "y", version: 0 }, version(2)),
  ]);

  expect(violations[0]?.summary).toBe(
    `Client 2's write of "y" to /a (only if its version is 0) succeeded. But it should have ` +
      `failed with BADVERSION. The last change of /a was client 1's write of "x" to /a, which ` +
      "made it version 1.",
  );
});

test("a read from the future is explained with its write, even if that has no answer", () => {
  const { violations } = checkLinearizability([
    ...call(1, "create", { path: "/a", data: "x" }, { zxid: 1 }),
    ...call(1, "getData", { path: "/a" }, { zxid: 2, res: { data: "y" } }),
    ...set(1, "/a", "y", LOST),
  ]);

  expect(violations[0]?.summary).toBe(
    `Client 1 read "y" from /a. But client 1's write of "y" to /a was sent only after that read.`,
  );
});
