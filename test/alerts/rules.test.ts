import { execa, execaSync } from "execa";
import { test } from "vitest";
import { unless } from "../../linearizability/cluster/installed.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";

const installed = !execaSync("promtool", ["--version"], { reject: false }).failed;

test.skipIf(!installed)(
  `alerts judge each ensemble by itself${unless(installed, "promtool")}`,
  async () => {
    await execa("promtool", ["test", "rules", inCheckout("test/alerts/ensembles.yml")]);
  },
);
