import { describe, expect, test } from "vitest";
import { HistoryError } from "../../history/history-error.ts";
import { checkForeign } from "./check-foreign.ts";
import { parseEdnHistory, printEdn } from "./edn.ts";
import { Mistakes } from "./events.ts";

function kv(...events: string[]): string {
  return events.map((event) => `{${event}}\n`).join("");
}

describe("a key-value store", () => {
  const append = [
    ':process 0, :type :invoke, :f :append, :key "a", :value "x"',
    ':process 1, :type :invoke, :f :append, :key "a", :value "y"',
    ':process 1, :type :ok, :f :append, :key "a", :value "y"',
    ':process 0, :type :ok, :f :append, :key "a", :value "x"',
  ];
  const get = (value: string): string[] => [
    ':process 2, :type :invoke, :f :get, :key "a", :value nil',
    `:process 2, :type :ok, :f :get, :key "a", :value "${value}"`,
  ];
  const judge = (...events: string[]) => checkForeign(kv(...events), "kv", "edn");

  test("accepts concurrent appends in either order, if all reads agree", () => {
    expect(judge(...append, ...get("xy")).verdict).toBe("valid");
    expect(judge(...append, ...get("yx")).verdict).toBe("valid");
    const { verdict, why } = judge(...append, ...get("yx"), ...get("xy"));
    expect(verdict).toBe("violation");
    expect(why.join("\n")).toContain('process 2: get → "xy" (line 7) cannot follow them');
  });

  test("checks each key separately", () => {
    const put = ['"b"', '"a"'].flatMap((key) => [
      `:process 3, :type :invoke, :f :put, :key ${key}, :value "1"`,
      `:process 3, :type :ok, :f :put, :key ${key}, :value "1"`,
    ]);
    expect(judge(...put, ...get("1"))).toMatchObject({
      verdict: "valid",
      partitions: 2,
      operations: 3,
    });
    expect(judge(...put, ...get("")).verdict).toBe("violation");
  });

  test("accepts that an unanswered operation took effect then, later or never", () => {
    const lost = ':process 5, :type :invoke, :f :append, :key "a", :value "z"';
    expect(judge(...append, lost, ...get("xy"), ...get("xyz")).verdict).toBe("valid");
    expect(judge(...append, lost, ...get("xyz"), ...get("xy")).verdict).toBe("violation");
    expect(judge(lost, ...append, ...get("zyx")).verdict).toBe("valid");
  });
});

describe("a register", () => {
  const judge = (...lines: string[]) =>
    checkForeign(lines.join("\n"), "register", "jepsen").verdict;

  const ok = (f: string, asked: string, answer = asked) => [
    `0 :invoke :${f} ${asked}`,
    `0 :ok :${f} ${answer}`,
  ];

  test.each([
    ["9007199254740992", "9007199254740993"],
    ["1", '"1"'],
    [":a", '":a"'],
    ["nil", "false"],
  ])("tells %s from %s, as a value and as a key", (one, other) => {
    const writes = [...ok("write", one), ...ok("write", other)];
    expect(judge(...writes, ...ok("read", "nil", other))).toBe("valid");
    expect(judge(...writes, ...ok("read", "nil", one))).toBe("violation");
    const keys = [...ok("cas", `[${one} [nil 5]]`), ...ok("write", `[${other} 6]`)];
    expect(judge(...keys, ...ok("read", `[${one} nil]`, `[${one} 5]`))).toBe("valid");
    expect(judge(...keys, ...ok("read", `[${one} nil]`, `[${one} 6]`))).toBe("violation");
  });

  test("can begin with a value", () => {
    const verdictAfter = (value: string) =>
      checkForeign(ok("read", "nil", value).join("\n"), "register", "jepsen", 0).verdict;
    expect(verdictAfter("0")).toBe("valid");
    expect(verdictAfter("0N")).toBe("valid");
    expect(verdictAfter("nil")).toBe("violation");
  });

  test.each([
    [ok("write", "1.5"), "line 1: the value of :write must be"],
    [ok("read", "nil", "#{1}"), "line 2: the value of :read must be"],
    [ok("write", "1", "2"), "line 2: expected the end of the operation of line 1"],
    [ok("read", "[1 nil]", "[2 nil]"), "line 2: expected the end"],
    [[...ok("write", "[1 2]"), ...ok("read", "nil", "[1 2]")], "line 3: expected [key value]"],
    [["0 :invoke :add 1", "0 :info :add 1"], "line 1: the model register knows"],
    [["0 :invoke :read nil", "0 :okay :read 1"], "line 2: expected a process"],
  ])("refuses %j", (lines, sentence) => expect(() => judge(...lines)).toThrow(sentence));

  test("accepts a cas only if it matches the value, and takes a failed one as not happened", () => {
    const write = ["0 :invoke :write 3", "0 :ok :write 3"];
    expect(judge(...write, "1 :invoke :cas [3 4]", "1 :ok :cas [3 4]")).toBe("valid");
    expect(judge(...write, "1 :invoke :cas [2 4]", "1 :ok :cas [2 4]")).toBe("violation");
    expect(
      judge(...write, "1 :invoke :cas [3 4]", "1 :fail :cas [3 4]", ...ok("read", "nil", "3")),
    ).toBe("valid");
    expect(
      judge(...write, "1 :invoke :cas [3 4]", "1 :fail :cas [3 4]", ...ok("read", "nil", "4")),
    ).toBe("violation");
    expect(judge(...write, "1 :invoke :cas [2 4]", "1 :fail :cas [2 4]")).toBe("valid");
  });

  test("is initially empty, and reads that timed out are ignored", () => {
    expect(judge("0 :invoke :read nil", "0 :ok :read nil")).toBe("valid");
    expect(judge("0 :invoke :read nil", "0 :ok :read 1")).toBe("violation");
    expect(judge("0 :invoke :read nil", "0 :fail :read :timed-out")).toBe("unknown");
  });

  test("accepts a vector of maps that contains nemesis events", () => {
    const history =
      `[{:type :invoke, :f :write, :value 1, :process 0, :time 10, :index 0}
      {:type :info, :f :start, :process :nemesis, :value nil} ; a comment
      {:type :ok, :f :write, :value 1, :process 0}
      #jepsen.history.Op{:type :invoke, :f :cas, :value [1 2], :process 0} ` +
      "{:type :ok, :f :cas, :value [1 2], :process 0}]";
    expect(checkForeign(history, "register", "edn")).toMatchObject({
      verdict: "valid",
      operations: 2,
    });
  });
});

test("an invalid history causes an error with the line number", () => {
  expect(() => checkForeign("{:process 0 :type :invoke :f", "kv", "edn")).toThrow(HistoryError);
  expect(() => checkForeign("\n17", "kv", "edn")).toThrow("line 2: expected a map");
  expect(() => checkForeign("1 :ok :read nil", "register", "jepsen")).toThrow("has not invoked");
  expect(() =>
    checkForeign("1 :invoke :read nil\n1 :invoke :read nil", "register", "jepsen"),
  ).toThrow("begins another operation");
  expect(() => checkForeign("1 :invoke :jump 3\n1 :ok :jump 3", "register", "jepsen")).toThrow(
    "not :jump",
  );
});

test("an event in EDN has the line in which it begins, and its strings may contain brackets", () => {
  const text =
    '; [a comment}\n[{:process 0, :type :invoke,\n :f :put, :value "]}("} {:process 0, ' +
    ":type :ok, :f :put, :value (1 :a)}] ; end";
  expect(parseEdnHistory(text, new Mistakes())).toMatchObject([
    { line: 2, value: "]}(" },
    { line: 3, value: [1, Symbol.for(":a")] },
  ]);
  expect(printEdn([1, Symbol.for(":a"), "b", null])).toBe('[1 :a "b" nil]');
});

test("all mistakes of a file are named at once", () => {
  const lines = ["0 :invoke :write 1.5", "0 :ok :write 1.5", "1 :invoke :jump 3", "nonsense"];
  expect(() => checkForeign(lines.join("\n"), "register", "jepsen")).toThrow(
    /^line 1: the value.*\nline 3: the model register knows.*\nline 4: expected a process/,
  );
});

describe("a value that nobody wrote is a violation, however many operations timed out", () => {
  const lost = (f: string, fields: (i: number) => string) =>
    Array.from({ length: 60 }, (_, i) => `:process ${i}, :type :invoke, :f :${f}, ${fields(i)}`);
  const answered = (f: string, asked: string, answer: string) => [
    `:process 99, :type :invoke, :f :${f}, ${asked}`,
    `:process 99, :type :ok, :f :${f}, ${answer}`,
  ];

  test.for([
    ["read", ":value nil", ":value 77"],
    ["cas", ":value [77 1]", ":value [77 1]"],
  ] as const)("in a %s of a register", ([f, asked, answer]) => {
    const text = kv(...lost("write", (i) => `:value ${i}`), ...answered(f, asked, answer));
    const { verdict, why } = checkForeign(text, "register", "edn");
    expect(verdict).toBe("violation");
    expect(why[0]).toContain("nobody wrote");
  });

  test("in a store", () => {
    const appends = lost("append", (i) => `:key "a", :value "<${i}>"`);
    const get = answered("get", ':key "a", :value nil', ':key "a", :value "<3><77><4>"');
    expect(checkForeign(kv(...appends, ...get), "kv", "edn").why[0]).toContain("nobody wrote");
  });
});

test("a history that needs a long search has no value that nobody wrote", () => {
  const events = Array.from({ length: 25_000 }, (_, i) => [
    `:process 0, :type :invoke, :f :${i % 3 === 0 ? "put" : "append"}, :key "a", :value "${i}"`,
    `:process 0, :type :ok, :f :${i % 3 === 0 ? "put" : "append"}, :key "a", :value "${i}"`,
  ]).flat();
  const get = [
    ':process 0, :type :invoke, :f :get, :key "a", :value nil',
    ':process 0, :type :ok, :f :get, :key "a", :value "24999"',
  ];
  expect(checkForeign(kv(...events) + kv(...get), "kv", "edn").verdict).toBe("valid");
});

test("long values that differ only at their ends are different states", () => {
  const [a, b] = ["a", "b"].map((end) => `${"x".repeat(1000)}${end}`);
  const appends = (type) =>
    [a, b].map(
      (value, i) => `:process ${i}, :type :${type}, :f :append, :key "k", :value "${value}"`,
    );
  const verdictOf = (value) => {
    const get = [
      ':process 9, :type :invoke, :f :get, :key "k", :value nil',
      `:process 9, :type :ok, :f :get, :key "k", :value "${value}"`,
    ];
    return checkForeign(kv(...appends("invoke"), ...appends("ok"), ...get), "kv", "edn").verdict;
  };

  expect([a + b, b + a, a + a].map(verdictOf)).toEqual(["valid", "valid", "violation"]);
});
