import { join } from "node:path";
import { execaNode } from "execa";
import { expect, test } from "vitest";
import { withEditedBuild } from "../../model-tests/mutants/edited-build.ts";
import { DELETED_RULES } from "./deleted-rules.ts";

test.for(DELETED_RULES)("the refinement check objects unless $rule", { timeout: 1_800_000 }, async (rule) => {
  const { stdout } = await withEditedBuild(
    rule,
    (build) =>
      execaNode({
        reject: false,
      })`${join(build, "linearizability/simulation/churn-main.js")} --from ${rule.from} --seeds 1000`,
  );
  expect(stdout).toMatch(new RegExp(`s\\d, .*(: |names )(${rule.actions})\\b`));
});
