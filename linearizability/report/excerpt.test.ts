/**
 * No excerpt of a valid history is a violation. Otherwise a report could show one that never
 * happened.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Random } from "../../src/testing/random.ts";
import { checkHistory } from "../checker/check-history.ts";
import { LegalHistoryGenerator } from "../checker/self-test/history-generator.ts";
import { everything, familyMix, smallMix } from "../checker/self-test/mixes.ts";
import type { Line } from "../history/format.ts";
import { historyOf } from "../history/read-history.ts";
import { Excerpts } from "./excerpt.ts";

const violationsOf = (lines: readonly Line[]) =>
  checkHistory(historyOf(lines), { logs: null, tickTimeMs: 1000, budgets: [2000] }).violations.map(
    ({ summary }) => summary,
  );

/** With this seed and `smallMix`, a delete is refused with NOTEMPTY, and its answer is lost. */
const LOST_DELETE_OF_A_PARENT = 1_336_213_230;

test.each([everything, smallMix, familyMix].map((mix) => [mix.name, mix] as const))(
  "%s",
  async (_, mix) => {
    const property = fc.property(fc.noShrink(fc.noBias(fc.nat())), (seed) => {
      const random = new Random(seed);
      const lines: Line[] = [];
      const load = {
        mix: mix(random.int(1, 3)),
        procs: random.int(2, 4),
        pipeline: random.int(1, 3),
      };
      new LegalHistoryGenerator(
        { seed, ...load, breaks: random.pick([0, 0.005, 0.02]), expires: 0.3 },
        (line) => lines.push(line),
      ).run(80);
      expect(violationsOf(lines), "the whole history").toEqual([]);

      const history = historyOf(lines);
      const excerpts = new Excerpts(history, random.chance(0.7));
      for (let left = 15; left > 0; left--) {
        const ops = Array.from({ length: random.pick([1, 2, 4, 10]) }, () =>
          random.below(history.operations.count),
        );
        const watcher =
          history.events.length > 0 && random.chance(0.3) ? random.pick(history.events) : undefined;
        const selection = { ops, isExact: random.chance(0.5), watcher };
        expect(violationsOf(excerpts.of(selection).lines), JSON.stringify(selection)).toEqual([]);
      }
    });
    const numRuns = Number(process.env["EXCERPT_RUNS"] ?? 30);
    await fc.assert(property, { numRuns, examples: [[LOST_DELETE_OF_A_PARENT]] });
  },
);
