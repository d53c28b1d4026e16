import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import { copyBuildWith } from "../mutants/edited-build.ts";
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
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-mutant-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const name of ["node_modules", "package.json"]) symlinkSync(inCheckout(name), join(directory, name));
  copyBuildWith(mutant, join(directory, "build"), ["spec", "src", "model-tests"]);
  const load = (path: string) => import(join(directory, `build/model-tests/${path}.js`));
  const edited = { ...(await load("simulator/hostile-disks")), ...(await load("models/storage-search")) };
  const campaign = async () => {
    for (let seed = 1; seed <= 100; seed++) await edited[mutant.run](seed);
  };
  await expect(campaign()).rejects.toThrow(
    /has a gap|tree never existed|has lost|has deleted|Not all serve|is damaged at/,
  );
});
