/**
 * Histories with the requests of ClickHouse Keeper. What the server did and answered is written by
 * hand in each case, so that the checker is not compared with the model that it uses itself.
 */
import { describe, expect, test } from "vitest";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { makeTxn } from "../../../src/common/protocol/txn.ts";
import type { KeeperOperation, Result, SubOperation } from "../../history/format.ts";
import { readHistoryLines } from "../../history/read-history.ts";
import { recordedValue } from "../../history/values.ts";
import { checkHistory, type Verdict } from "../check-history.ts";
import { serverLogOf } from "../zxid-check/logs/server-log.ts";
import { HistoryWriter, statRecord } from "./history-writer.ts";
import { type ClientRequest, create } from "./requests.ts";
import { logOf } from "./txns.ts";

/** One client, which begins by creating /a, /a/b and the ephemeral /a/e. */
class Scenario {
  readonly writer = new HistoryWriter();
  readonly #client = this.writer.actor(1);

  constructor() {
    this.ordinary(create("/a", "a", "persistent"));
    this.ordinary(create("/a/b", "b", "persistent"));
    this.ordinary(create("/a/e", "e", "ephemeral"));
  }

  /** A request with the right answer, or else with `res`. */
  ordinary(request: ClientRequest, res?: Result): this {
    const pending = this.writer.ask(this.#client, request);
    const answer = this.writer.answerAt(pending, this.writer.last);
    this.writer.deliver(pending, { ...answer, res: res ?? answer.res });
    return this;
  }

  /** A keeperMulti for which the server performs `done`. It fails if that fails. */
  write(ops: KeeperOperation[], done: SubOperation[], { isAnswered = true } = {}): this {
    const pending = this.writer.ask(this.#client, { op: "keeperMulti", args: { ops } });
    const performed = { ...pending, asked: { op: "multi", args: { ops: done } } } as const;
    const { zxid, err } = this.writer.answerAt(performed, this.writer.last);

    if (isAnswered) {
      this.writer.deliver(pending, { zxid, err, res: { results: ops.map(() => ({})) } });
    } else {
      this.writer.lose(this.#client);
    }
    return this;
  }

  /** Two writes without an answer, of which only the second takes effect. */
  lostPair(skipped: ClientRequest, executed: ClientRequest): this {
    this.writer.ask(this.#client, skipped);
    this.writer.order(this.writer.ask(this.#client, executed));
    this.writer.lose(this.#client);
    return this;
  }

  /** A request that the server answers by itself, with this result or error. */
  read(request: ClientRequest, answer: Result | string): this {
    const pending = this.writer.ask(this.#client, request);
    const outcome =
      typeof answer === "string" ? { err: answer, res: null } : { err: null, res: answer };
    this.writer.deliver(pending, { zxid: this.writer.last, ...outcome });
    return this;
  }

  judge({ hasLogs = true } = {}): Verdict {
    const logs = hasLogs ? [serverLogOf(1, [logOf(this.writer.txns)])] : null;
    const access = { skipAcl: false, enforceQuota: false };
    return checkHistory(readHistoryLines(this.writer.end()), { logs, tickTimeMs: 1000, access });
  }
}

const made = (path: string, data: string) => create(path, data, "persistent") as SubOperation;
const deleted = (path: string): SubOperation => ({ op: "delete", args: { path, version: -1 } });
const set = (path: string, data: string) =>
  ({ op: "setData", args: { path, data, version: -1 } }) as const;
const createIfNotExists = (path: string, data: string): KeeperOperation => ({
  op: "createIfNotExists",
  args: { path, data, mode: "persistent" },
});
const tryRemove = (path: string, version: number): KeeperOperation => ({
  op: "tryRemove",
  args: { path, version },
});
const removeRecursive = (path: string, limit: number): KeeperOperation => ({
  op: "removeRecursive",
  args: { path, limit },
});

const WHOLE_SUBTREE = ["/a/e", "/a/b", "/a"].map(deleted);

/** Makes a scenario's server fail with NODEEXISTS, NOTEMPTY or BADVERSION. */
const NODEEXISTS = [made("/a", "")];
const NOTEMPTY = [deleted("/a")];
const BADVERSION: SubOperation[] = [{ op: "check", args: { path: "/a", version: 7 } }];

/** The request, what a correct server does, and what a faulty one does. */
const WRITES: Record<string, [KeeperOperation[], SubOperation[], SubOperation[]]> = {
  "a recursive remove leaves nodes": [[removeRecursive("/a", 3)], WHOLE_SUBTREE, [deleted("/a/e")]],
  "a recursive remove exceeds its limit": [[removeRecursive("/a", 2)], NOTEMPTY, WHOLE_SUBTREE],
  "a recursive remove misses a child from its own multi": [
    [made("/a/b/c", "c"), removeRecursive("/a/b", 2)],
    [made("/a/b/c", "c"), deleted("/a/b/c"), deleted("/a/b")],
    [made("/a/b/c", "c")],
  ],
  "a createIfNotExists overwrites": [[createIfNotExists("/a", "x")], [], [set("/a", "x")]],
  "a createIfNotExists is refused": [[createIfNotExists("/a", "x")], [], NODEEXISTS],
  "a createIfNotExists does nothing": [[createIfNotExists("/n", "x")], [made("/n", "x")], []],
  "a tryRemove removes a wrong version": [[tryRemove("/a/b", 1)], [], [deleted("/a/b")]],
  "a tryRemove keeps the right version": [[tryRemove("/a/b", 0)], [deleted("/a/b")], []],
  "a checkNotExists lets a multi pass": [
    [{ op: "checkNotExists", args: { path: "/a", version: -1 } }],
    NODEEXISTS,
    [],
  ],
  "a checkStat lets a multi pass": [
    [{ op: "checkStat", args: { path: "/a", version: -1, stat: { numChildren: 1 } } }],
    BADVERSION,
    [],
  ],
};

describe.each([true, false])("a write (answered: %s)", (isAnswered) => {
  test.each(Object.entries(WRITES))("is a violation if %s", (_, [ops, right, wrong]) => {
    const valid = new Scenario().write(ops, right, { isAnswered }).judge();
    expect(valid).toMatchObject({ verdict: "valid", violations: [], doubts: [] });

    const { violations } = new Scenario().write(ops, wrong, { isAnswered }).judge();
    expect(violations.map(({ property }) => property)).toEqual(["C3 atomic multi"]);
  });
});

const list = (kind: "all" | "ephemeral", details = {}): ClientRequest => ({
  op: "filteredList",
  args: { path: "/a", kind, ...details },
});

const { writer: example } = new Scenario();
const statOf = (path: string) => statRecord(example.tree(example.last).stat(path)!);

/** The request, its right answer, and a wrong one. */
const READS: Record<string, [ClientRequest, Result | string, Result | string]> = {
  "a filtered list has a wrong child": [
    list("ephemeral"),
    { children: ["e"] },
    { children: ["b", "e"] },
  ],
  "a list is refused without a reason": [list("all"), { children: ["e", "b"] }, "NOAUTH"],
  "a list has a wrong Stat of the parent": [
    list("ephemeral"),
    { children: ["e"], stat: statOf("/a") },
    { children: ["e"], stat: { ...statOf("/a"), numChildren: 1 } },
  ],
  "a list has the data in another order than the names": [
    list("all", { withData: true }),
    { children: ["e", "b"], childData: ["e", "b"] },
    { children: ["e", "b"], childData: ["b", "e"] },
  ],
  "a list lacks the data": [
    list("ephemeral", { withData: true }),
    { children: ["e"], childData: ["e"] },
    { children: ["e"], childData: [] },
  ],
  "a list has the Stat of another child": [
    list("ephemeral", { withStat: true }),
    { children: ["e"], childStats: [statOf("/a/e")] },
    { children: ["e"], childStats: [statOf("/a/b")] },
  ],
  "a checkNotExists overlooks the node": [
    { op: "checkNotExists", args: { path: "/a", version: 0 } },
    "NODEEXISTS",
    {},
  ],
  "a checkStat refuses the right Stat": [
    { op: "checkStat", args: { path: "/a/e", version: 0, stat: statOf("/a/e") } },
    {},
    "BADVERSION",
  ],
};

test.each(Object.entries(READS))("a read is a violation if %s", (_, [request, right, wrong]) => {
  const valid = new Scenario().read(request, right).judge();
  expect(valid).toMatchObject({ verdict: "valid", violations: [], doubts: [] });

  const { violations } = new Scenario().read(request, wrong).judge();
  expect(violations.map(({ rule }) => rule)).toEqual(["5 reads"]);
});

test("a read that finds a child after its recursive remove is a violation", () => {
  const removed = () => new Scenario().write([removeRecursive("/a", 3)], WHOLE_SUBTREE);
  const exists = { op: "exists", args: { path: "/a/b" } } as const;

  expect(removed().read(exists, "NONODE").judge().verdict).toBe("valid");
  expect(removed().read(exists, {}).judge().verdict).toBe("violation");
});

describe.each([true, false])("a write without a txn (with logs: %s)", (hasLogs) => {
  const LONG = recordedValue(Buffer.alloc(2 ** 20))!;
  const SHORTER = recordedValue(Buffer.alloc(1_000_000))!;
  const writesOf = (data: string): ClientRequest[] => [
    create("/n", data, "persistent"),
    set("/a/b", data),
    { op: "multi", args: { ops: [set("/a", ""), made("/n", data)] } },
  ];

  const asksForFeatures = { op: "other", args: { name: "read of /keeper/feature_flags" } } as const;
  const ofClickHouse = () => new Scenario().read(asksForFeatures, {});
  const verdictOf = (scenario: Scenario) => scenario.judge({ hasLogs }).verdict;

  test("may get BADARGUMENTS if it is from ClickHouse and longer than jute.maxbuffer", () => {
    const ofKeeper = { op: "keeperMulti", args: { ops: [createIfNotExists("/n", LONG)] } } as const;
    for (const write of [...writesOf(LONG), ofKeeper]) {
      expect(verdictOf(ofClickHouse().read(write, "BADARGUMENTS"))).toBe("valid");
    }
  });

  test("may not if it is shorter, or from another client", () => {
    for (const write of writesOf(SHORTER)) {
      expect(verdictOf(ofClickHouse().read(write, "BADARGUMENTS"))).toBe("violation");
    }
    for (const write of writesOf(LONG)) {
      expect(verdictOf(new Scenario().read(write, "BADARGUMENTS"))).toBe("violation");
    }
  });

  test("may be lost before one that takes effect, but only if ClickHouse sent it", () => {
    const verdictAfter = (scenario: Scenario) =>
      verdictOf(
        scenario
          .lostPair(set("/a/b", LONG), set("/a/b", "second"))
          .ordinary({ op: "getData", args: { path: "/a/b" } }),
      );

    expect(verdictAfter(ofClickHouse())).toBe("valid");
    expect(verdictAfter(new Scenario())).toBe("violation");
  });
});

test.each([
  [-1, "valid"],
  [1, "violation"],
])("an unrecorded client's check of a missing node with version %i is %s", (version, verdict) => {
  const scenario = new Scenario();
  const stranger = scenario.writer.actor(2);
  scenario.writer.connect(stranger);

  // The session stays in the log, but its client is not recorded.
  scenario.writer.lines.pop();
  const { zxid, time } = scenario.writer.txns.at(-1)!;
  const txns = [{ type: OpCode.check, path: "/missing", version }];
  const next = (zxid + 1) as typeof zxid;
  scenario.writer.txns.push(
    makeTxn(stranger.session, 1, next, time, { type: OpCode.multi, txns }, null),
  );

  expect(scenario.judge().verdict).toBe(verdict);
});

describe("without logs", () => {
  const scenario = () =>
    new Scenario()
      .ordinary(create("/other", "x", "persistent"))
      .write([removeRecursive("/a/b", 1)], [deleted("/a/b")])
      .ordinary({ op: "exists", args: { path: "/a/b" } })
      .ordinary({ op: "getChildren", args: { path: "/a" } });

  test("the writes whose responses do not tell their effect are counted as left out", () => {
    const { verdict, caveats } = scenario().judge({ hasLogs: false });

    expect(verdict).toBe("valid");
    expect(caveats.map(({ leftOut }) => leftOut)).toContainEqual(
      expect.stringContaining("1 write whose responses do not say what they changed"),
    );
  });

  test("the other znodes are still judged", () => {
    const wrong = scenario().ordinary({ op: "getData", args: { path: "/other" } }, { data: "y" });
    expect(wrong.judge({ hasLogs: false }).verdict).toBe("violation");
  });
});
