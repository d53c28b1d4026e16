/** A single error in a long valid history is shown by a few operations. */
import { expect, test } from "vitest";
import { makeZxid } from "../../spec/vocabulary.ts";
import { checkHistory } from "../checker/check-history.ts";
import { describeOp } from "../checker/findings/describe.ts";
import type { Violation } from "../checker/findings/violation.ts";
import { LegalHistoryGenerator } from "../checker/self-test/history-generator.ts";
import { everything } from "../checker/self-test/mixes.ts";
import { play } from "../checker/self-test/script.ts";
import type { Line } from "../history/format.ts";
import { historyOf } from "../history/read-history.ts";
import { minimise } from "./minimise.ts";

const OPTIONS = { logs: null, tickTimeMs: 1000 };

interface Loose {
  kind: string;
  op?: string;
  id: number;
  zxid: number;
  res: {
    data?: string;
    children?: string[];
    path?: string;
    stat?: { version: number; mzxid: number };
  };
}

type Plant = (line: Loose, asked: Loose) => boolean;

/** Each changes one late reply and returns whether that was possible. */
const PLANTS: Readonly<Record<string, Plant>> = {
  "a value that nobody wrote": ({ res }, { op }) => {
    if (op !== "getData") return false;
    res.data = "ghost";
    return true;
  },
  "a version that is skipped": ({ res }, { op }) => {
    if (op !== "setData") return false;
    res.stat!.version++;
    return true;
  },
  "a reply from long ago": (line, { op }) => {
    if (op !== "exists") return false;
    line.zxid -= 40;
    return true;
  },
  "a child that nobody made": ({ res }, { op }) => {
    if (op !== "getChildren") return false;
    res.children!.push("ghost");
    return true;
  },
  "a sequence number used twice": ({ res }, { op }) => {
    if (op !== "create" || !/n-\d+$/.test(res.path!)) return false;
    res.path = "/q/n-0000000000";
    return true;
  },
};

test.each(Object.entries(PLANTS))("%s", (name, plant) => {
  for (let seed = 1; seed <= 3; seed++) {
    const history = historyOf(planted(seed, plant));
    const { violations } = checkHistory(history, OPTIONS);
    const { proof, ops } = minimise(history, violations[0]!, OPTIONS);
    const again = checkHistory(historyOf(proof!.lines), OPTIONS);
    expect(again.violations.map(({ property }) => property)).toContain(violations[0]!.property);
    expect(ops).toContain(violations[0]!.ops[0]);
    // A counter is wrong only beside all that it counts.
    expect(proof!.ops.length).toBeLessThanOrEqual(/version|sequence/.test(name) ? 50 : 14);
  }
});

test("a wrong NOTEMPTY is shown with the child and the close that has removed it", () => {
  const script = `
    1 create /other 0
    1 create /p 0
    2 create /p/e 0 ephemeral
    1 set /other 1
    1 set /p 1
    2 close
    1 delete /p`;

  const { lines } = play(script, "legal");
  const last = lines.findLastIndex(({ kind }) => kind === "ok");
  const history = historyOf(
    lines.with(last, { ...lines[last], kind: "fail", err: "NOTEMPTY", res: undefined } as never),
  );

  const { proof } = minimise(history, checkHistory(history, OPTIONS).violations[0]!, OPTIONS);
  expect(proof!.ops.map((i) => describeOp(history.operations, i))).toEqual([
    'client 1: create /p "0" → ok',
    'client 2: create /p/e "0" ephemeral → ok',
    "client 2: closeSession → ok",
    "client 1: delete /p → NOTEMPTY",
  ]);
});

test("answers that follow from a wrong refusal are no further anomalies", () => {
  const { lines } = play(
    "1 create /p 0\n1 get /p watch\n1 delete /p v7\n1 ls /\n1 create /p/c 0\n1 get /p/c",
    "legal",
  );
  const history = historyOf(
    JSON.parse(JSON.stringify(lines).replace('"version":7', '"version":0')),
  );
  const { violations } = checkHistory(history, OPTIONS);
  expect(new Set(violations.map(({ ops }) => describeOp(history.operations, ops[0]!)))).toEqual(
    new Set(["client 1: delete /p if version 0 → BADVERSION"]),
  );
});

test("a violation in a log is shown with the write of its txn, and with no unrelated one", () => {
  const sets = Array.from({ length: 20 }, (_, value) => `1 set /a ${value + 1}`);
  const { lines } = play(["1 create /a 0", ...sets].join("\n"), "legal");
  const history = historyOf(lines);

  // The last ten writes become the first ten of a later epoch.
  const { zxid, count } = history.operations;
  const first = count - 10;
  for (let i = first; i < count; i++) zxid[i] = makeZxid(7, i - first + 1);

  const violation = { ops: [], line: -1, zxid: makeZxid(7, 1) } as unknown as Violation;
  const { ops } = minimise(history, violation, OPTIONS);
  expect(ops.map((i) => i - first)).toEqual([0]);
});

function planted(seed: number, plant: Plant): Line[] {
  const lines: Line[] = [];
  const generator = new LegalHistoryGenerator(
    { seed, mix: everything(3), procs: 4, pipeline: 3 },
    (line) => lines.push(line),
  );
  generator.run(500);

  const asked = new Map<number, Loose>();
  const loose = structuredClone(lines) as unknown as Loose[];
  for (const line of loose) if (line.kind === "invoke") asked.set(line.id, line);

  for (const line of loose.slice(loose.length / 2)) {
    if (line.kind === "ok" && plant(line, asked.get(line.id)!)) break;
  }
  return loose as unknown as Line[];
}
