import { execa, execaSync } from "execa";
import { test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { unless } from "../../harness/processes/installed.ts";

const installed = !execaSync("promtool", ["--version"], { reject: false }).failed;

test.skipIf(!installed)(
  `alerts judge each ensemble by itself${unless(installed, "promtool")}`,
  async () => {
    await execa("promtool", ["test", "rules", inCheckout("test/alerts/ensembles.yml")]);
  },
);
