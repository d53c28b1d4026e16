import { expect, test } from "vitest";
import { casesInTurn } from "../../harness/shard.ts";
import { SCENARIOS } from "../../linearizability/availability/scenarios.ts";
import { disturbances } from "./simulated.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const length = Number(process.env["AVAILABILITY_SEEDS"] ?? 2);
const SEEDS = Array.from({ length }, (_, index) => SEED + index);

// The simulator has none of Apache's servers.
const UNMIXED = SCENARIOS.filter(({ isApache }) => isApache === undefined);

test.for(casesInTurn(UNMIXED))("$name", async ({ name }) => {
  for (const seed of SEEDS) {
    const repeat =
      `TEST_SEED=${seed} AVAILABILITY_SEEDS=1 AVAILABILITY_LOG=1 ` +
      `npx vitest run availability/simulated -t ${name}`;
    expect(await disturbances(name, seed).catch(String), repeat).toEqual([]);
  }
});
