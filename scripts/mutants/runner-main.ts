/**
 * A process that runs one generated check after the other. Once it is warm, it is five times as
 * fast as a new one.
 */
import { generatedChecks } from "./generated-checks.ts";
import type { Order, Trial } from "./runners.ts";
import { switches } from "./switches.ts";

Error.stackTraceLimit = 0;
const checks = generatedChecks(Number(process.argv[2]));
const atLoad = [...switches.reached];

process.on("message", async ({ check, active }: Order) => {
  Object.assign(switches, { active: new Set(active), reached: new Set(atLoad) });
  const startMs = performance.now();
  const passed = check === null || (await checks.get(check)!().catch(() => false));
  process.send!({
    passed,
    reached: [...switches.reached],
    ms: performance.now() - startMs,
  } satisfies Trial);
});
