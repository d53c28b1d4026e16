/** Elections and Zab together on real servers that elect with real votes. */
import { describe, expect, test, vi } from "vitest";
import { randomTrace } from "../../checker/random-walk.ts";
import { runMutant } from "../../checker/run-mutants.ts";
import { JOINED_MUTANTS } from "../../model-mutants/joined-mutants.ts";
import { type JoinedModel, joinedModel } from "../../models/joined/joined-model.ts";
import {
  BOTH,
  BREAK,
  CRASH,
  CRASH_AGAIN,
  LATE_WINNER,
  START,
} from "../../models/joined/joined-searches.ts";
import { replayJoined } from "./replay-file.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const WALKS = Number(process.env["REPLAY_WALKS"] ?? 2);
const STEPS = 80;

vi.setConfig({ testTimeout: 120_000 });

describe("random runs of the model, from the first vote on", () => {
  test.each(Object.entries({ START, LATE_WINNER, CRASH, CRASH_AGAIN, BREAK, BOTH }))(
    "%s",
    (_name, bounds) => {
      for (let seed = SEED; seed < SEED + WALKS; seed++) {
        const model = joinedModel({ bounds, liveness: false });
        const { steps, departedAt } = replayJoined(model, randomTrace(model, seed, STEPS));
        const last = departedAt === null ? [] : steps.slice(-3);
        expect(
          last,
          `TEST_SEED=${seed} REPLAY_WALKS=1 npx vitest run model-tests/conformance/replay/joined`,
        ).toEqual([]);
      }
    },
  );
});

/** The model needs seconds to find it. */
const SLOW = "joined: a server votes with its accepted epoch";

test.each(JOINED_MUTANTS.filter(({ name }) => name !== SLOW))(
  "$name: real servers leave its trace",
  async (mutant) => {
    const { model, counterexample } = await runMutant(mutant);
    const { steps, departedAt } = replayJoined(model as JoinedModel, counterexample?.trace ?? []);
    expect(departedAt).not.toBeNull();
    // The mutant changes or omits a notification, which shows in a vote.
    expect(steps.at(-1)?.differences.some((text) => /vote: /.test(text))).toBe(true);
  },
);
