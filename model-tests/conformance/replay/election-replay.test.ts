/** Compares the election model with real election roles step by step. */
import { describe, expect, test, vi } from "vitest";
import { randomTrace } from "../../checker/random-walk.ts";
import { runMutant } from "../../checker/run-mutants.ts";
import { ELECTION_MUTANTS } from "../../model-mutants/election-mutants.ts";
import type { ElectionModel } from "../../models/election/election-model.ts";
import { ELECTION_SEARCHES } from "../../models/election/election-searches.ts";
import { ElectionReplay } from "./election-replay.ts";
import { occursOnRealServers, replayFile, replayLines } from "./replay-file.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const WALKS = Number(process.env["REPLAY_WALKS"] ?? 20);
const STEPS = 60;

vi.setConfig({ testTimeout: 120_000 });

describe("random runs of the model", () => {
  test.each(ELECTION_SEARCHES)("$name", async ({ load }) => {
    const model = (await load()) as ElectionModel;
    for (let seed = SEED; seed < SEED + WALKS; seed++) {
      const { steps, departedAt } = new ElectionReplay(model).run(randomTrace(model, seed, STEPS));
      const last = departedAt === null ? [] : steps.slice(-3);
      expect(
        last,
        `TEST_SEED=${seed} REPLAY_WALKS=1 npx vitest run model-tests/conformance/replay/election`,
      ).toEqual([]);
    }
  });
});

/** An unreachable goal has no trace, and L1 and E6 fail only at the end of theirs. */
const TRACED = ELECTION_MUTANTS.filter(({ killer }) => !/^E[67]/.test(killer));

test.each(TRACED)("$name: real election roles do not follow the mutant's trace", async (mutant) => {
  const { counterexample } = await runMutant(mutant);
  const { property, kind, ordinals } = counterexample!;
  const file = { check: `${mutant.name} ${property}`, property, kind, ordinals };
  const replayed = await replayFile(file);
  expect(occursOnRealServers(replayed), replayLines(replayed).join("\n")).toBe(false);
  expect(replayed.steps.at(-1)?.differences).not.toEqual([]);
});
