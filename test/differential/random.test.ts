/**
 * Executes random scripts on our server and a running Apache ZooKeeper: all clients must receive the same after every
 * step, including all fields of each Stat. A failure prints its seed: `TEST_SEED=… npx vitest run
 * test/differential/random`.
 */
import fc from "fast-check";
import { afterAll, beforeAll, describe, test } from "vitest";
import { apacheVersion, unless } from "../../linearizability/cluster/installed.ts";
import { Sides } from "./peers.ts";
import { play } from "./random-run.ts";
import { scripts } from "./random-steps.ts";

const installed = apacheVersion?.startsWith("3.8.") ?? false;
const SEED = Number(process.env["TEST_SEED"] ?? 8421);
const SCRIPTS = Number(process.env["DIFFERENTIAL_SCRIPTS"] ?? 120);
const ACTS = 40;

describe.skipIf(!installed)(`random scripts on both servers${unless(installed, "Apache ZooKeeper 3.8")}`, () => {
  let sides: Sides;

  beforeAll(async () => {
    // Only answers are compared, so the disk does not matter.
    sides = await Sides.start(["forceSync=no"]);
  }, 90_000);

  afterAll(() => sides?.end());

  test(`${SCRIPTS} scripts`, { timeout: 60_000 + SCRIPTS * 200 }, async () => {
    let roots = 0;
    const same = fc.asyncProperty(scripts(ACTS), (script) => play(sides.peers, `/r${roots++}`, script));
    await fc.assert(same, { seed: SEED, numRuns: SCRIPTS, endOnFailure: true });
  });
});
