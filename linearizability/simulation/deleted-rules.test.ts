import { join } from "node:path";
import { execaNode } from "execa";
import { expect, test } from "vitest";
import { withEditedBuild } from "../../model-tests/mutants/edited-build.ts";
import { DELETED_RULES } from "./deleted-rules.ts";

test.for(DELETED_RULES)("the refinement check objects unless $rule", { timeout: 900_000 }, async (rule) => {
  const { stdout } = await withEditedBuild(
    rule,
    (build) =>
      execaNode({
        reject: false,
      })`${join(build, "linearizability/simulation/churn-main.js")} --from ${rule.from} --seeds 500`,
  );
  expect(stdout).toMatch(new RegExp(`s\\d, .*(: |names )(${rule.actions})\\b`));
});
