/** Valid histories cause no violations in either algorithm, with logs or without. */
import { expect, test } from "vitest";
import type { Line } from "../../history/format.ts";
import { historyOf } from "../../history/read-history.ts";
import { checkHistory, type Verdict } from "../check-history.ts";
import { checkBySearch } from "../search/search.ts";
import { serverLogOf } from "../zxid-check/logs/server-log.ts";
import { checkByZxids } from "../zxid-check/zxid-check.ts";
import { type GeneratorOptions, LegalHistoryGenerator } from "./history-generator.ts";
import { everything } from "./mixes.ts";
import { play, type Twin } from "./script.ts";
import { logOf } from "./txns.ts";

const TICK_MS = 1000;
const FIRST_SEED = Number(process.env["TEST_SEED"] ?? 1);

const seeds = (length: number): number[] => Array.from({ length }, (_, at) => FIRST_SEED + at);

function generateRun(options: GeneratorOptions, operations: number) {
  const lines: Line[] = [];
  const generator = new LegalHistoryGenerator(options, (line) => lines.push(line));
  generator.run(operations);
  return { history: historyOf(lines), logs: [serverLogOf(1, [logOf(generator.txns)])] };
}

function optionsOf(seed: number): GeneratorOptions {
  const mix = everything(1 + (seed % 3));
  const load = { mix, procs: 2 + (seed % 4), pipeline: 1 + (seed % 5) };
  return { seed, ...load, breaks: 0.02, expires: 0.3, finalReads: true };
}

function alarms({ violations, doubts }: Pick<Verdict, "violations" | "doubts">): string[] {
  return [
    ...violations.map(({ anomaly, summary }) => `${anomaly}: ${summary}`),
    ...doubts.map(({ summary }) => summary),
  ];
}

test("a hundred valid histories with broken connections and expired sessions cause no false alarm", () => {
  for (const seed of seeds(100)) {
    const { history, logs } = generateRun(optionsOf(seed), 150);
    expect(history.ending).toBe("whole");
    const verdict = checkHistory(history, { logs, tickTimeMs: TICK_MS });
    expect(alarms(verdict), `TEST_SEED=${seed}`).toEqual([]);
    expect(verdict.search!.operations).toBeGreaterThan(40);
  }
});

test("with logs, the search needs no budget beyond that of its hints", () => {
  for (const seed of seeds(100)) {
    const options = optionsOf(seed);
    const mix = { ...options.mix, weights: { ...options.mix.weights, multiCheckingLast: 3 } };
    const { history, logs } = generateRun({ ...options, mix, breaks: 0.1 }, 150);

    const verdict = checkHistory(history, { logs, tickTimeMs: TICK_MS, budgets: [] });
    expect(alarms(verdict), `TEST_SEED=${seed}`).toEqual([]);
  }
});

test("a hundred valid histories cause no violation if other clients may have written too", () => {
  for (const seed of seeds(100)) {
    const { history } = generateRun(optionsOf(seed), 150);
    const verdict = checkHistory(
      { ...history, hasOtherWriters: true },
      { logs: null, tickTimeMs: TICK_MS },
    );
    expect(alarms(verdict), `TEST_SEED=${seed}`).toEqual([]);
  }
});

test("two hundred valid histories without logs cause no false alarm", () => {
  for (const seed of seeds(200)) {
    const { history } = generateRun({ ...optionsOf(seed), writesReturn: true }, 150);
    const verdict = checkByZxids(history, { logs: null, tickTimeMs: TICK_MS });
    expect(alarms(verdict), `TEST_SEED=${seed}`).toEqual([]);
  }
});

test("without logs, the orders of all znodes are merged into one, with zxids or without", () => {
  // Without logs, the search gives up on a few such histories (docs/known-limits.md). It must
  // decide the first ones, and must never call any invalid.
  const lastDecidedSeed = 40;

  for (const seed of seeds(lastDecidedSeed)) {
    const accepted = seed <= lastDecidedSeed ? ["valid"] : ["valid", "unknown"];
    const { history } = generateRun({ ...optionsOf(seed), writesReturn: true }, 400);
    for (const triesZxids of [true, false]) {
      const { result, skipped } = checkBySearch(history, { triesZxids });
      const label = `TEST_SEED=${seed}, triesZxids ${triesZxids}`;
      expect(result, label).toBeOneOf(accepted);
      expect(skipped, label).toEqual([]);
    }
  }
});

test("without zxids, a session that sees one write must see the earlier write to another znode", () => {
  const script =
    "1 create /a 0\n1 create /ready 0\n1 set /a x as w\n1 set /ready x\n2 get /ready\n" +
    "2 get /a ! @w-1";
  const verdictOf = (twin: Twin) =>
    checkHistory(historyOf(play(script, twin).lines), {
      logs: null,
      tickTimeMs: TICK_MS,
      only: "search",
    }).verdict;
  expect(verdictOf("legal")).toBe("valid");
  expect(verdictOf("bad")).toBe("violation");
});
