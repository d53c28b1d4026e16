/**
 * Shrinks the schedule of a failing simulated run: it looks for one with fewer steps, features,
 * clients and servers that violates the same rule. fast-check chooses the parts to leave out.
 */
import * as fc from "fast-check";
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

  /** Tries `smallest` with these changes. If the run still fails, it becomes the new `smallest`. */
  const passes = async (parts: Partial<Schedule>): Promise<boolean> => {
    // Any change shifts all later delays, and can so hide a rare race. Therefore slightly different
    // network delays are tried too.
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

  // The first try only drops the steps after the failure.
  await passes({});

  let previous = "";
  while (previous !== JSON.stringify(smallest)) {
    previous = JSON.stringify(smallest);

    // fast-check gets the whole list as an example that is known to fail, and shrinks it.
    // Without its default plugins, it does not report that failure.
    for (const key of ["endings", "settings", "thresholds", "steps", "features"] as const) {
      const whole: unknown[] = [...(smallest[key] ?? [])];
      const property = fc.property(
        fc.subarray(whole),
        async (part) => part !== whole && (await passes({ [key]: part })),
      );
      await fc.assert(property, { examples: [[whole]], numRuns: 1, noDefaultPlugins: true });
    }

    if (smallest.lasting !== null) await passes({ lasting: null });
    if (smallest.observers > 0) await passes({ observers: smallest.observers - 1 });
    if (smallest.clients > 1) await passes({ clients: smallest.clients - 1 });
    if (smallest.groups !== undefined) await passes({ groups: undefined });
    if (smallest.voters > 3 && smallest.groups === undefined) await passes({ voters: 3 });
  }

  return smallest;
}
