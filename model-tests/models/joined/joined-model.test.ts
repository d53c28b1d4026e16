import { expect, test, vi } from "vitest";
import { explore } from "../../checker/explorer.ts";
import { verdictOf } from "../../checker/report.ts";
import { runMutant } from "../../checker/run-mutants.ts";
import { JOINED_MUTANTS, JOINED_PARTS } from "../../mutants/joined-mutants.ts";
import { PRODUCTION } from "../zab/server/member.ts";
import { LIVE_CRASH, LIVENESS } from "../zab/zab-checks.ts";
import { zabModel } from "../zab/zab-model.ts";
import { START } from "./joined-checks.ts";
import { joinedModel } from "./joined-model.ts";

vi.setConfig({ testTimeout: 120_000 });

test("servers that start together elect a leader and serve, whatever the order of messages", () => {
  const report = explore(joinedModel({ bounds: { ...START, rounds: 2 } }));
  expect(verdictOf(report)).toBe("holds");
  expect(report).toMatchObject({ distinct: 78_556, generated: 309_521, depth: 49 });
});

/** Takes seconds; `npm run check:mutants` runs it. */
const SLOW = "M40 a server votes with its accepted epoch";

test.for(JOINED_MUTANTS.filter(({ name }) => name !== SLOW))(
  "$name is killed by $killer, on its shortest trace",
  async (mutant) => {
    expect(await runMutant(mutant)).toMatchObject({ killed: true });
  },
);

test("with an oracle instead of elections, wrong notifications to an election are not detected", () => {
  const parts = { ...PRODUCTION, ...JOINED_PARTS.leaderSilent };
  expect(explore(zabModel({ bounds: LIVE_CRASH, parts, properties: LIVENESS }), { symmetry: true }).violations).toEqual(
    [],
  );
});
