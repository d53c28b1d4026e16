import { join } from "node:path";
import { expect, test } from "vitest";
import { withEditedBuild } from "../../model-tests/mutants/edited-build.ts";
import { SCENARIOS } from "../calm/scenarios.ts";
import { disturbances } from "./calm.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const SEEDS = Array.from({ length: Number(process.env["CALM_SEEDS"] ?? 2) }, (_, at) => SEED + at);

test.for(SCENARIOS)("$name", { timeout: 600_000 }, async ({ name }) => {
  for (const seed of SEEDS) {
    const repeat = `TEST_SEED=${seed} CALM_SEEDS=1 CALM_LOG=1 npx vitest run simulation/calm -t ${name}`;
    expect(await disturbances(name, seed).catch(String), repeat).toEqual([]);
  }
});

const CHART = "spec/suspicion/suspicion.machine.js";
const REPLICATION = "src/server/replication";
const CONNECTION = "src/server/requests/connection";

// biome-ignore format: one line per rule
test.for([
  ["the hold-off on slow disks", "slow-election", CHART, "WRITES_PER_ELECTION * context.writeMs", "0"],
  ["the hold-off after a false alarm", "pauses/each-leader", CHART, "falseAlarms * context.syncLimitMs", "0"],
  ["patience with a slow disk", "slow-disk/leader", CHART, "context.initLimitMs - STALLED_AFTER_MS", "0"],
  ["the distrust of unsteady peers", "blackouts", "spec/suspicion/cluster-view.js", "!view.unsteady.includes(id)", "true"],
  ["heartbeats in check quorum", "long-delay/txns", `${REPLICATION}/suspicion/suspicion.js`, "says?.hearsUs &&", "false &&"],
  ["the postponement of expiries", "pauses/long", `${REPLICATION}/leader/primary.js`, "!this.#hearsClients(nowMs)", "false"],
  ["the early answer to a move", "slow-move", `${CONNECTION}/session-opening.js`, "isAlive &&", "false &&"],
] as const)("a scenario fails without %s", { timeout: 600_000 }, async ([, name, file, before, after]) => {
  const edited = await withEditedBuild({ file, before, after }, (build) => import(join(build, "linearizability/simulation/calm.js")));
  let seed = 1;
  while (seed <= 6 && (await edited.disturbances(name, seed)).length === 0) seed++;
  expect(seed).toBeLessThanOrEqual(6);
});
