import { expect, test, vi } from "vitest";
import { explore } from "../../checker/explorer.ts";
import { JOINED_PARTS } from "../../model-mutants/joined-mutants.ts";
import { PRODUCTION } from "../zab/server/member.ts";
import { zabModel } from "../zab/zab-model.ts";
import { LIVE_CRASH, LIVENESS } from "../zab/zab-searches.ts";

vi.setConfig({ testTimeout: 120_000 });

test("with an oracle instead of elections, wrong notifications to an election are not detected", () => {
  const parts = { ...PRODUCTION, ...JOINED_PARTS.leaderSilent };
  expect(
    explore(zabModel({ bounds: LIVE_CRASH, parts, properties: LIVENESS }), { symmetry: true })
      .violations,
  ).toEqual([]);
});
