/** Lets fast-check find a smaller schedule that violates the same property. */
import fc from "fast-check";
import type { Schedule } from "./schedule.ts";
import { type Outcome, simulate } from "./simulate.ts";

/**
 * Leaving out a strike changes the timing of all that follows, and with it whether a rare race happens. So a smaller
 * schedule gets several seeds before it counts as passing.
 */
const TRIES = 3;

/** Returns the smallest failing schedule that it has found within the time. */
export async function shrink(schedule: Schedule, outcome: Outcome, withinMs: number): Promise<Schedule> {
  const untilMs = performance.now() + withinMs;
  const { name } = outcome.failures[0]!;
  let smallest = schedule;
  const passes = async (parts: Partial<Schedule>): Promise<boolean> => {
    for (let tried = 0; tried < TRIES && performance.now() < untilMs; tried++) {
      const changed = { ...smallest, ...parts, seed: smallest.seed + tried };
      const strikes = changed.strikes.filter(({ atMs }) => atMs < changed.faultMs).sort((a, b) => a.atMs - b.atMs);
      const { failures } = await simulate({ ...changed, strikes });
      if (failures[0]?.name !== name) continue;
      smallest = { ...changed, strikes };
      return false;
    }
    return true;
  };
  /** `present`: the value that is known to fail. */
  const reduce = async <K extends keyof Schedule>(
    key: K,
    values: fc.Arbitrary<Schedule[K]>,
    present = smallest[key],
  ) => {
    const property = fc.asyncProperty(values, async (value) => value !== present && (await passes({ [key]: value })));
    await fc.check(property, { examples: [[present]], numRuns: 1 });
  };

  await passes({ strikes: schedule.strikes.filter((strike) => outcome.struck.includes(strike)) });
  for (let before = ""; before !== JSON.stringify(smallest) && performance.now() < untilMs; ) {
    before = JSON.stringify(smallest);
    await reduce("lasting", fc.constantFrom(null, smallest.lasting));
    await reduce("restores", fc.boolean());
    // Whole kinds of faults go first.
    for (const kind of new Set(smallest.strikes.map(({ nemesis }) => nemesis)))
      await passes({ strikes: smallest.strikes.filter(({ nemesis }) => nemesis !== kind) });
    // fast-check leaves out the first elements first, and the latest strikes disturb the rest least.
    const latestFirst = smallest.strikes.toReversed();
    await reduce("strikes", fc.subarray(latestFirst), latestFirst);
    const lastEndMs = Math.max(0, ...smallest.strikes.map(({ atMs, holdMs }) => atMs + holdMs + 1));
    if (lastEndMs < smallest.faultMs) await passes({ faultMs: lastEndMs });
    await reduce("workloads", fc.subarray([...smallest.workloads], { minLength: 1 }));
    await reduce("features", fc.subarray([...smallest.features]));
    await reduce("observers", fc.nat(smallest.observers));
    await reduce("voters", fc.constantFrom(Math.min(3, smallest.voters), smallest.voters));
  }
  return smallest;
}
