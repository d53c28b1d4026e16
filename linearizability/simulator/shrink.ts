/** Lets fast-check find a smaller schedule that violates the same rule. */
import fc from "fast-check";
import type { Schedule } from "./schedule.ts";
import { type Outcome, simulate } from "./simulate.ts";

/** Returns the smallest failing schedule that it has found within the time. */
export async function shrink(
  schedule: Schedule,
  outcome: Outcome,
  withinMs: number,
): Promise<Schedule> {
  const untilMs = performance.now() + withinMs;
  let smallest = schedule;
  const passes = async (parts: Partial<Schedule>): Promise<boolean> => {
    // Any change shifts all later delays, and with them a rare race. So slightly different ones are
    // tried too.
    for (const factor of [1, 0.9, 1.1]) {
      if (performance.now() > untilMs) break;
      const changed = {
        ...smallest,
        ...parts,
        networkMs: factor === 1 ? smallest.networkMs : schedule.networkMs * factor,
      };
      const { failures, steps } = await simulate(changed);
      if (failures[0]?.name !== outcome.failures[0]!.name) continue;
      smallest = { ...changed, steps: changed.steps.slice(0, steps + 1) };
      return false;
    }
    return true;
  };
  await passes({});
  for (let before = ""; before !== JSON.stringify(smallest); ) {
    before = JSON.stringify(smallest);
    for (const key of ["endings", "thresholds", "steps", "features"] as const) {
      const present: unknown[] = [...smallest[key]];
      const property = fc.asyncProperty(
        fc.subarray(present),
        async (part) => part !== present && (await passes({ [key]: part })),
      );
      await fc.check(property, { examples: [[present]], numRuns: 1 });
    }
    if (smallest.lasting !== null) await passes({ lasting: null });
    if (smallest.observers > 0) await passes({ observers: smallest.observers - 1 });
    if (smallest.clients > 1) await passes({ clients: smallest.clients - 1 });
    if (smallest.voters > 3) await passes({ voters: 3 });
  }
  return smallest;
}
