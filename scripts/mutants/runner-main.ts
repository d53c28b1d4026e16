/**
 * A worker process of `npm run mutation-score`. Each message names a check and the mutants to
 * switch on, and the answer says whether the check has passed. The process is reused, because once
 * it is warm it is five times as fast as a new one.
 */
import { generatedChecks } from "./generated-checks.ts";
import type { CheckRequest, CheckResult } from "./runners.ts";
import { switches } from "./switches.ts";

Error.stackTraceLimit = 0;
const checks = generatedChecks(Number(process.argv[2]));

/** The mutants in code that has run while the modules were loaded. Every check reaches them. */
const reachedAtLoad = [...switches.reached];

process.on("message", async ({ check, active }: CheckRequest) => {
  switches.active = new Set(active);
  switches.reached = new Set(reachedAtLoad);

  const startMs = performance.now();
  const passed = check === null || (await checks.get(check)!().catch(() => false));
  process.send!({
    passed,
    reached: [...switches.reached],
    ms: performance.now() - startMs,
  } satisfies CheckResult);
});
