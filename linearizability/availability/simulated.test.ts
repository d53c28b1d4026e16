import { expect, test } from "vitest";
import { disturbances } from "../simulator/availability.ts";
import { SCENARIOS } from "./scenarios.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 1);
const SEEDS = Array.from({ length: Number(process.env["CALM_SEEDS"] ?? 2) }, (_, at) => SEED + at);

test.for(SCENARIOS)("$name", { timeout: 600_000 }, async ({ name }) => {
  for (const seed of SEEDS) {
    const repeat = `TEST_SEED=${seed} CALM_SEEDS=1 CALM_LOG=1 npx vitest run simulation/calm -t ${name}`;
    expect(await disturbances(name, seed).catch(String), repeat).toEqual([]);
  }
});
