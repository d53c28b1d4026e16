/**
 * Compares the model checker's ensemble with real servers step by step. Both use the same roles;
 * the comparison verifies the model's disk, links and elections.
 */
import { afterEach, describe, expect, test, vi } from "vitest";
import { PacketType } from "../../../src/common/protocol/quorum/quorum-packet.ts";
import { PacketLink } from "../../../src/server/replication/packet-link.ts";
import { randomTrace } from "../../checker/random-walk.ts";
import { runMutant } from "../../checker/run-mutants.ts";
import { boundsText, zabModel } from "../../models/zab/zab-model.ts";
import { CRASH_AND_BREAK, THREE_TXNS } from "../../models/zab/zab-searches.ts";
import { MUTANTS } from "../../suite/searches.ts";
import { replayFile, replayLines } from "./replay-file.ts";
import { ReplayError, type ReplayResult, realBounds, ZabReplay } from "./zab-replay.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const WALKS = Number(process.env["REPLAY_WALKS"] ?? 6);
const STEPS = 80;

vi.setConfig({ testTimeout: 120_000 });

afterEach(() => {
  vi.restoreAllMocks();
});

function walked(bounds: typeof CRASH_AND_BREAK, seed: number): ReplayResult {
  const model = zabModel({ bounds });
  return new ZabReplay(realBounds(boundsText(bounds))).run(model, randomTrace(model, seed, STEPS));
}

describe("random runs of the model with crashes, broken links and new leaders", () => {
  test.each([
    ["a crash and a broken link", CRASH_AND_BREAK],
    ["three txns", THREE_TXNS],
  ])("%s", (_name, bounds) => {
    for (let seed = SEED; seed < SEED + WALKS; seed++) {
      const { steps, departedAt } = walked(bounds, seed);
      const last = departedAt === null ? [] : steps.slice(-3);
      expect(
        last,
        `TEST_SEED=${seed} REPLAY_WALKS=1 npx vitest run model-tests/conformance/replay`,
      ).toEqual([]);
    }
  });

  test("a server that reports another history than it has is detected", () => {
    // Changed in the real link, because the model uses the same roles.
    const { send } = PacketLink.prototype;
    vi.spyOn(PacketLink.prototype, "send").mockImplementation(function (
      this: PacketLink,
      type,
      zxid,
      ...more
    ) {
      send.call(this, type, type === PacketType.ACKEPOCH ? zxid + 1 : zxid, ...more);
    });
    const departed = Array.from({ length: 4 }, (_, i) => walked(CRASH_AND_BREAK, 1 + i).departedAt);
    expect(departed.some((at) => at !== null)).toBe(true);
  });
});

describe("a mutant's counterexample", () => {
  test("differs from real servers at the step where the mutant is wrong", async () => {
    const mutant = MUTANTS.find(
      ({ name }) => name === "zab: history is acknowledged and not applied",
    );
    if (mutant === undefined) throw new Error("The mutant is gone.");
    const { counterexample } = await runMutant(mutant);
    if (counterexample === null) throw new Error("The mutant has survived.");
    const { property, kind, ordinals } = counterexample;
    const file = { check: `${mutant.name} ${property}`, property, kind, ordinals };
    const replayed = await replayFile(file);
    expect(replayed.departedAt).toBe(counterexample.trace.length - 4);
    expect(replayed.steps.at(-1)?.text).toBe("s3 takes NEWLEADER(3) of s1");
    // A txn that was acknowledged is in the real server's tree.
    expect(replayed.steps.at(-1)?.differences).toContain("s3 has applied writes [1], not []");
    expect(replayLines(replayed).at(-1)).toContain(
      `depart from the mutant at step ${counterexample.trace.length - 3}:`,
    );
  });

  test("an unknown name, or a model without servers, is reported", async () => {
    await expect(
      replayFile({ check: "no such thing", property: "x", kind: "always", ordinals: [0] }),
    ).rejects.toThrow(ReplayError);
  });
});
