/** Compares the session models with real clients and servers step by step. */
import { afterEach, describe, expect, test, vi } from "vitest";
import { decodeJson } from "../../../src/cli/json-files.ts";
import { SessionTracker } from "../../../src/server/sessions/session-tracker.ts";
import { randomTrace } from "../../checker/random-walk.ts";
import { ReplayFile } from "../../checker/replay-file.schema.ts";
import { type MutantResult, runMutant } from "../../checker/run-mutants.ts";
import { CLIENT_CHECKS } from "../../models/client-checks.ts";
import { CLIENTS_GO_ON, type SessionModel } from "../../models/sessions/session-model.ts";
import { SESSION_MUTANTS } from "../../mutants/session-mutants.ts";
import { replayFile, replayLines } from "./replay-file.ts";
import { SessionReplay } from "./session-replay.ts";
import type { ReplayResult } from "./zab-replay.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const WALKS = Number(process.env["REPLAY_WALKS"] ?? 20);
const STEPS = 60;

vi.setConfig({ testTimeout: 120_000 });

afterEach(() => {
  vi.restoreAllMocks();
});

const MODELS = CLIENT_CHECKS.filter(({ name }) => /MC[678]/.test(name));

async function walked(load: () => Promise<unknown>, seed: number): Promise<ReplayResult> {
  const model = (await load()) as SessionModel;
  return new SessionReplay(model).run(randomTrace(model, seed, STEPS));
}

describe("random runs of the models with moved and expired sessions, incomplete packets and new leaders", () => {
  test.each(MODELS)("$name", async ({ load }) => {
    for (let seed = SEED; seed < SEED + WALKS; seed++) {
      const { steps, departedAt } = await walked(load, seed);
      const last = departedAt === null ? [] : steps.slice(-3);
      expect(last, `TEST_SEED=${seed} REPLAY_WALKS=1 npx vitest run model-tests/conformance/replay`).toEqual([]);
    }
  });

  test("a leader that does not check who owns a session is detected", async () => {
    vi.spyOn(SessionTracker.prototype, "check").mockReturnValue(0);
    const mutant = SESSION_MUTANTS.find(({ killer }) => killer === "OneOwner") as (typeof SESSION_MUTANTS)[number];
    // Real servers with the mutant's bug must follow its trace to the end.
    const { model, counterexample } = await runMutant(mutant);
    const { departedAt } = new SessionReplay(model as SessionModel).run(counterexample?.trace ?? []);
    expect(departedAt).toBeNull();
  });
});

describe("a mutant's counterexample", () => {
  const traceOf = ({ counterexample, mutant }: MutantResult) => {
    if (counterexample === null) throw new Error(`${mutant.name} has survived.`);
    return counterexample;
  };

  /** The model needs seconds to find these; `npm run check:mutants -- --diagrams DIR` writes all. */
  const slow = ["WritesInOrder", "NoWatchIsLost", "ZxidNeverFalls"];
  // The property that clients can always continue has no trace.
  const safety = SESSION_MUTANTS.filter(({ killer }) => killer !== CLIENTS_GO_ON && !slow.includes(killer));

  test.each(safety)("$name: real servers do not follow it", async (mutant) => {
    const result = await runMutant(mutant);
    const { departedAt } = new SessionReplay(result.model as SessionModel).run(traceOf(result).trace);
    expect(departedAt).not.toBeNull();
  });

  test("can be replayed from its file, and the difference is reported", async () => {
    const mutant = SESSION_MUTANTS.find(({ name }) => name.startsWith("M25")) as (typeof SESSION_MUTANTS)[number];
    const { property, kind, ordinals } = traceOf(await runMutant(mutant));
    const text = JSON.stringify({ check: `${mutant.name} ${property}`, property, kind, ordinals });
    const lines = replayLines(await replayFile(decodeJson(ReplayFile, text, "M25.json", 1)));
    // The write after the close is refused.
    expect(lines.at(-2)).toMatch(/real servers: log: .*1 error"\], not .*1 write \/e"\]/);
    expect(lines.at(-1)).toMatch(/depart from the mutant at step 12/);
  });
});
