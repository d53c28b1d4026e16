import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { withEditedBuild } from "../mutants/edited-build.ts";
import * as runs from "./hostile-disks.ts";

const FIRST_SEED = Number(process.env["TEST_SEED"] ?? 1);
const SEEDS = Array.from({ length: Number(process.env["HOSTILE_SEEDS"] ?? 100) }, (_, i) => FIRST_SEED + i);

describe.for(Object.entries(runs))("%s", ([, run]) => {
  test.each(SEEDS)("repeat with TEST_SEED=%i HOSTILE_SEEDS=1", run);
});

test.for([
  {
    rule: "a DIFF may skip the end of an epoch",
    run: "damage",
    file: "src/server/persistence/log/log-reader.js",
    before: "previous === last",
    after: "true",
  },
  {
    rule: "a replay may skip the end of an epoch",
    run: "damage",
    file: "src/server/persistence/log/log-replay.js",
    before: "skipsTxns ||",
    after: "",
  },
  {
    rule: "a learner obeys every TRUNC and SNAP",
    run: "oldVolumes",
    file: "spec/ensemble/committed-txns.js",
    before: "kept >= committed",
    after: "true",
  },
  {
    rule: "a power failure leaves a prefix",
    run: "powerFailures",
    file: "src/server/persistence/log/log-replay.js",
    before: "lacksSector(tail, length)",
    after: "false",
  },
] as const)("generated checks fail if $rule", { timeout: 300_000 }, async (mutant) => {
  const edited = await withEditedBuild(mutant, async (build) => {
    const load = (path: string) => import(join(build, `model-tests/${path}.js`));
    return { ...(await load("simulator/hostile-disks")), ...(await load("models/storage-search")) };
  });
  const campaign = async () => {
    for (let seed = 1; seed <= 100; seed++) await edited[mutant.run](seed);
  };
  await expect(campaign()).rejects.toThrow(
    /has a gap|tree never existed|has lost|has deleted|Not all serve|is damaged at/,
  );
});
