/**
 * Histories for which trying all orders would take forever: the search must find a valid order, and
 * still reject invalid histories.
 */
import { expect, test } from "vitest";
import type { Line } from "../../history/format.ts";
import { historyOf, readHistoryLines } from "../../history/read-history.ts";
import { checkHistory } from "../check-history.ts";
import { LegalHistoryGenerator } from "../self-test/history-generator.ts";
import { type Actor, HistoryWriter } from "../self-test/history-writer.ts";
import { everything } from "../self-test/mixes.ts";
import { create } from "../self-test/requests.ts";
import { logOf } from "../self-test/txns.ts";
import { serverLogOf } from "../zxid-check/logs/server-log.ts";
import type { Entry } from "./problem.ts";
import { checkBySearch } from "./search.ts";
import { Search } from "./wgl.ts";

function setData(path: string, data: string) {
  return { op: "setData", args: { path, data, version: -1 } } as const;
}

function lists(historyWriter: HistoryWriter, children: number) {
  const writer = historyWriter.actor(1);
  const reader = historyWriter.actor(2);
  historyWriter.answer(historyWriter.ask(writer, create("/set", "", "persistent")));
  for (let i = 0; i < children; i++) {
    historyWriter.answer(historyWriter.ask(writer, create(`/set/${i}`, "", "persistent")));
  }
  historyWriter.answer(historyWriter.ask(reader, { op: "sync", args: { path: "/" } }));
  return historyWriter.answer(
    historyWriter.ask(reader, { op: "getChildren", args: { path: "/set" } }),
  );
}

/** The last reader's list without one child. */
function without(lines: readonly Line[], name: string): Line[] {
  return lines.map((line) => {
    if (line.kind !== "ok" || !("children" in line.res)) return line;
    return {
      ...line,
      res: { ...line.res, children: line.res.children.filter((child) => child !== name) },
    } as Line;
  });
}

test.each([20, 320])("a list of %i children is compared with each child", (children) => {
  const historyWriter = new HistoryWriter();
  lists(historyWriter, children);
  const lines = historyWriter.end();
  const { result, partitions } = checkBySearch(historyOf(lines));
  expect(result).toBe("valid");

  // Only a long list is split into partitions.
  if (children > 300) {
    expect(partitions).toBeGreaterThan(1);
  } else {
    expect(partitions).toBeLessThanOrEqual(1);
  }

  const missing = checkBySearch(historyOf(without(lines, "7")));
  expect(missing.result).toBe("invalid");
  expect(missing.stuck!.partition.name).toBe(children > 300 ? "/set/7" : "/set");
});

test("if a hundred concurrent writes are lost, the later answers determine how many took effect", () => {
  for (const happened of [0, 1, 60, 100]) {
    const historyWriter = new HistoryWriter();
    const actor = historyWriter.actor(1);
    historyWriter.answer(historyWriter.ask(actor, create("/log", "", "persistent")));

    const lost = Array.from({ length: 100 }, (_, i) =>
      historyWriter.ask(actor, setData("/log", String(i))),
    );
    for (const asking of lost.slice(0, happened)) historyWriter.order(asking);
    historyWriter.lose(actor);
    historyWriter.connect(actor, 2);

    historyWriter.answer(historyWriter.ask(actor, setData("/log", "after")));
    const lines = historyWriter.end();
    expect(checkBySearch(historyOf(lines)).result).toBe("valid");

    // No number of lost writes explains a version that is higher by 200.
    const wrong = lines.map((line) => {
      if (line.kind !== "ok" || !("stat" in line.res) || line.res.stat === undefined) return line;
      const { stat } = line.res;
      return {
        ...line,
        res: { ...line.res, stat: { ...stat, version: stat.version! + 200 } },
      } as Line;
    });
    expect(checkBySearch(historyOf(wrong), { budgets: [20_000] }).result).not.toBe("valid");
  }
});

test("the lost writes of many clients are only counted, so that too many are reported without a long search", () => {
  for (const happened of [0, 17, 40]) {
    const historyWriter = new HistoryWriter();
    const reader = historyWriter.actor(1);
    historyWriter.answer(historyWriter.ask(reader, create("/log", "", "persistent")));
    const writers = Array.from({ length: 40 }, (_, i) => historyWriter.actor(2 + i));

    const lost = writers.map((writer, i) =>
      historyWriter.ask(writer, setData("/log", String(i % 20))),
    );
    for (const asking of lost.slice(0, happened)) historyWriter.order(asking);
    for (const writer of writers) historyWriter.lose(writer);

    historyWriter.answer(historyWriter.ask(reader, setData("/log", "after")));
    const lines = historyWriter.end();
    expect(checkBySearch(historyOf(lines), { budgets: [20_000] }).result).toBe("valid");

    // Forty lost writes and one more cannot make version 42.
    const wrong = lines.map((line) => {
      if (line.kind !== "ok" || !("stat" in line.res) || line.res.stat === undefined) return line;
      const { stat } = line.res;
      return stat.version === 0
        ? line
        : { ...line, res: { ...line.res, stat: { ...stat, version: 42 } } };
    });
    expect(checkBySearch(historyOf(wrong as Line[]), { budgets: [20_000] }).result).toBe("invalid");
  }
});

/** Ways in which a node comes or goes without an answer. Each does so only if `happens`. */
const UNANSWERED_CHANGES: Record<
  string,
  (historyWriter: HistoryWriter, actor: Actor, path: string, happens: boolean) => void
> = {
  "expired sessions": (historyWriter, actor, path, happens) => {
    historyWriter.answer(historyWriter.ask(actor, create(path, "", "ephemeral")));
    if (happens) historyWriter.expire(actor);
  },
  "lost creates": (historyWriter, actor, path, happens) => {
    const lost = historyWriter.ask(actor, create(path, "", "persistent"));
    if (happens) historyWriter.order(lost);
    historyWriter.lose(actor);
  },
  "lost deletes": (historyWriter, actor, path, happens) => {
    historyWriter.answer(historyWriter.ask(actor, create(path, "", "persistent")));
    const lost = historyWriter.ask(actor, { op: "delete", args: { path, version: -1 } });
    if (happens) historyWriter.order(lost);
    historyWriter.lose(actor);
  },
};

test.each(Object.entries(UNANSWERED_CHANGES))(
  "a final list decides which of a hundred %s took effect, without trying each subset",
  (_name, change) => {
    const historyWriter = new HistoryWriter();
    const reader = historyWriter.actor(1);
    historyWriter.answer(historyWriter.ask(reader, create("/set", "", "persistent")));
    historyWriter.answer(historyWriter.ask(reader, create("/set/kept", "", "persistent")));
    for (let i = 0; i < 100; i++) {
      change(historyWriter, historyWriter.actor(2 + i), `/set/${i}`, i % 3 !== 0);
    }

    historyWriter.answer(historyWriter.ask(reader, { op: "getChildren", args: { path: "/set" } }));
    const lines = historyWriter.end();
    const options = { budgets: [1000] };
    expect(checkBySearch(historyOf(lines), options).result).toBe("valid");
    expect(checkBySearch(historyOf(without(lines, "kept")), options).result).not.toBe("valid");
  },
);

test("znodes connected by multis are searched nearly as fast as separate ones", () => {
  const historyWriter = new HistoryWriter();
  const paths = Array.from({ length: 12 }, (_, i) => `/r${i}`);
  const maker = historyWriter.actor(1);
  for (const path of paths) {
    historyWriter.answer(historyWriter.ask(maker, create(path, "", "persistent")));
  }

  const sets = paths.map(
    (path) => ({ op: "setData", args: { path, data: "m", version: -1 } }) as const,
  );
  historyWriter.answer(historyWriter.ask(maker, { op: "multi", args: { ops: sets } }));

  // All requests are concurrent: one order of each pair is valid, and only the last one's version
  // shows which.
  const asked = paths.flatMap((path, i) =>
    ["x", "y"].map((data, j) =>
      historyWriter.ask(historyWriter.actor(2 + 2 * i + j), setData(path, data)),
    ),
  );
  for (const asking of asked) historyWriter.order(asking);
  for (const asking of asked.toReversed()) historyWriter.answer(asking);

  const lines = historyWriter.end();
  const { result, partitions } = checkBySearch(historyOf(lines), { budgets: [2000] });
  expect(result).toBe("valid");
  expect(partitions).toBe(1);

  const at = lines.findLastIndex((line) => line.kind === "ok");
  const last = lines[at] as Line & { kind: "ok"; res: { stat: { version: number } } };
  const stat = { ...last.res.stat, version: last.res.stat.version + 2 };
  const wrong = lines.with(at, { ...last, res: { ...last.res, stat } } as Line);
  expect(checkBySearch(historyOf(wrong), { budgets: [2000] }).result).toBe("invalid");
});

test("a lost write is not skipped if its version is read, even much later", () => {
  const lines: Line[] = [];
  const mix = { ...everything(60), weights: { set: 3, cas: 2, get: 6, multi: 0.3 } };
  const options = { seed: 4, mix, procs: 20, pipeline: 5, breaks: 0.001, expires: 0.1 };
  new LegalHistoryGenerator(options, (line) => lines.push(line)).run(6000);
  const { result, operations } = checkBySearch(historyOf(lines), { budgets: [10_000] });
  expect(result).toBe("valid");
  expect(operations).toBeGreaterThan(5000);
});

test("a search stops at its budget even if most attempts lead to known states", () => {
  const entry = {
    end: Number.POSITIVE_INFINITY,
    after: -1,
    afterLost: -1,
    prefix: -1,
    lane: -1,
    touches: [],
    previousTwin: -1,
  };

  // Thirty operations that can take effect in any order, and a thousand that never can.
  const entries = Array.from({ length: 1030 }, (_, op): Entry => {
    return { ...entry, op, call: op, optional: op < 30, pure: false };
  });

  const search = new Search(entries, {
    apply: (index) => index < 30,
    undo: () => {},
    high: 0,
    low: 0,
  });

  expect(search.run(1000)).toBe("open");
  expect(search.steps).toBe(100_000);
  expect(search.size).toBeLessThan(1000);
});

test("the order of the zxids is no excuse for writes that took effect against the clock", () => {
  const historyWriter = new HistoryWriter();
  const first = historyWriter.actor(1);
  const second = historyWriter.actor(2);
  historyWriter.answer(historyWriter.ask(first, create("/a", "", "persistent")));
  historyWriter.answer(historyWriter.ask(first, setData("/a", "x")));
  historyWriter.answer(historyWriter.ask(second, setData("/a", "x")));

  const lines = historyWriter.end();
  const options = { triesZxids: true, merges: false };
  expect(checkBySearch(historyOf(lines), options).result).toBe("valid");

  const [, earlier, later] = lines.filter((line) => line.kind === "ok");
  const { zxid, res } = earlier!;
  Object.assign(earlier!, { zxid: later!.zxid, res: later!.res });
  Object.assign(later!, { zxid, res });
  expect(checkBySearch(historyOf(lines), options).result).toBe("invalid");
});

/**
 * Twelve clients lose a sequential create each, of which ten take effect, in reverse order. That
 * order shows only at the end, when the nodes are read.
 */
function queueWithLostCreates() {
  const historyWriter = new HistoryWriter();
  const consumer = historyWriter.actor(1);
  const producers = Array.from({ length: 12 }, (_, i) => historyWriter.actor(i + 2));
  const enqueue = (data: string) => create("/q/", data, "persistentSequential");
  historyWriter.answer(historyWriter.ask(consumer, create("/q", "", "persistent")));

  const lost = producers.map((producer, i) => historyWriter.ask(producer, enqueue(`item ${i}`)));
  for (const request of lost.slice(2).reverse()) historyWriter.order(request);
  for (const producer of producers) historyWriter.lose(producer);

  historyWriter.answer(historyWriter.ask(consumer, enqueue("last")));
  for (let i = 0; i < 10; i++) {
    const args = { path: `/q/000000000${i}` };
    historyWriter.answer(historyWriter.ask(consumer, { op: "getData", args }));
  }
  return historyWriter;
}

test("with logs, the order of lost writes need not be guessed", () => {
  const historyWriter = queueWithLostCreates();
  const history = historyOf(historyWriter.end());
  const logs = [serverLogOf(1, [logOf(historyWriter.txns)])];
  const options = { logs, tickTimeMs: 2000, budgets: [1000] };

  expect(checkHistory(history, options).search?.result).toBe("valid");
});

test("a log is no excuse for a lost write that took effect before it was sent", () => {
  const historyWriter = new HistoryWriter();
  const writer = historyWriter.actor(1);
  const other = historyWriter.actor(2);
  historyWriter.answer(historyWriter.ask(writer, create("/a", "", "persistent")));
  const answer = historyWriter.answer(historyWriter.ask(other, setData("/a", "x")));
  historyWriter.ask(writer, setData("/a", "y"));
  historyWriter.lose(writer);

  // The answer and the log now say that the lost write came first.
  Object.assign(answer, { res: { stat: { version: 2 } } });
  const history = historyOf(historyWriter.end());
  const loggedZxids = Float64Array.of(-1, -1, history.operations.zxid[1]! - 0.5);

  const { result } = checkBySearch(history, { triesZxids: true, merges: false, loggedZxids });
  expect(result).toBe("invalid");
});

test("a lost multi that fails at its last operation changes nothing", () => {
  const historyWriter = new HistoryWriter();
  const writer = historyWriter.actor(1);
  const reader = historyWriter.actor(2);
  historyWriter.answer(historyWriter.ask(writer, create("/a", "", "persistent")));

  // The second write takes effect, so the server must have executed the multi before it.
  const ops = [setData("/a", "x"), { op: "check", args: { path: "/a", version: 7 } }] as const;
  historyWriter.order(historyWriter.ask(writer, { op: "multi", args: { ops } }));
  historyWriter.order(historyWriter.ask(writer, setData("/a", "y")));
  historyWriter.lose(writer);
  historyWriter.answer(historyWriter.ask(reader, { op: "getData", args: { path: "/a" } }));

  expect(checkBySearch(historyOf(historyWriter.end())).result).toBe("valid");
});

test("the attempts for one writer and one reader grow only with the number of operations", () => {
  const count = 2000;
  const entry = { optional: false, afterLost: -1, prefix: -1, touches: [], previousTwin: -1 };

  // Writes and reads alternate. Every read may be stale, so all have the same call.
  const entries = Array.from({ length: count }, (_, op): Entry => {
    const kind = op % 2 === 0 ? { call: 2 * op, lane: 0 } : { call: -1, lane: -1 };
    return {
      ...entry,
      ...kind,
      op,
      end: 2 * op + 1,
      after: Math.max(op - 2, -1),
      pure: op % 2 > 0,
    };
  });

  let applied = 0;
  const search = new Search(entries, {
    apply: (index) => index === applied && ++applied > 0,
    undo: () => applied--,
    high: 0,
    low: 0,
  });
  expect(search.run(count)).toBe("valid");
  expect(search.steps).toBeLessThan(10 * count);
});

test("a read of what nobody wrote there is a violation, however many writes timed out", () => {
  const write = (i: number) => ({
    kind: "invoke",
    id: 100 + i,
    proc: 100 + i,
    ...setData("/a", `${i}`),
  });
  const elsewhere = [setData("/a", "other"), create("/b", "nobody", "persistent")];
  const read = (id: number, data: string) => [
    { kind: "invoke", id, proc: 1, op: "getData", args: { path: "/a" } },
    { kind: "ok", id, res: { data } },
  ];
  const history = readHistoryLines([
    { kind: "invoke", id: 1, proc: 1, ...create("/a", "first", "persistent") },
    { kind: "ok", id: 1, res: { path: "/a" } },
    ...Array.from({ length: 60 }, (_, i) => write(i)),
    ...Array.from({ length: 20 }, (_, i) => read(200 + i, `${3 * i}`)).flat(),
    { kind: "invoke", id: 2, proc: 2, op: "multi", args: { ops: elsewhere } },
    ...read(300, "nobody"),
  ]);

  expect(checkHistory(history, { logs: [], tickTimeMs: 2000 }).violations).toMatchObject([
    { anomaly: "read of what was never written" },
  ]);
});
